//! Studies that consist of shipped scenarios: a table of arms for each, and the assumptions behind the first.

use super::{Lab, Results, Study, table};
use anyhow::{Context, Result};
use sim_core::observe::figures;
use sim_core::observe::metrics::{self, Metric};
use sim_core::observe::outcome::Outcome;
use sim_core::scenario::plan::Plan;
use sim_core::scenario::tree::Sources;
use sim_core::scenario::{Changes, Scenario, Template};
use sim_core::simulation::experiment::Monitor;
use sim_core::sweep::replicated::{self, Probing, Replicated};
use sim_core::sweep::sensitivity::variations::{Kind, Variations};

/// A scenario of a study. Its name is that of its marker on the page.
struct Part {
    scenario: &'static str,
    seeds: u32,
    /// The columns, the headline first.
    metrics: &'static [&'static str],
    /// A plot of the first seed's report, which is saved beside the page under the scenario's name.
    plot: Option<&'static str>,
}

/// A page and its scenarios.
pub(super) struct Arms {
    page: &'static str,
    parts: &'static [Part],
    /// The blocks of the short runs behind its fingerprint. Deferred execution needs more.
    sample_blocks: u32,
}

pub(super) const ALL: [Arms; 3] = [
    Arms {
        page: "quickstart",
        sample_blocks: 2,
        parts: &[Part {
            scenario: "quickstart",
            seeds: 3,
            metrics: &["verified_p95_ms", "user_included_share", "gas_per_second"],
            plot: Some("time-breakdown"),
        }],
    },
    Arms {
        page: "slots",
        sample_blocks: 2,
        parts: &[
            Part { scenario: "shorter-slots", seeds: 6, metrics: PAYLOADS, plot: None },
            Part { scenario: "gas-limit-after-glamsterdam", seeds: 4, metrics: PAYLOADS, plot: None },
            Part {
                scenario: "payload-withheld",
                seeds: 4,
                metrics: &["empty_share", "gas_per_second", "user_included_p50_ms", "user_included_p95_ms"],
                plot: None,
            },
        ],
    },
    Arms {
        page: "monad",
        sample_blocks: 4,
        parts: &[Part {
            scenario: "monad",
            seeds: 5,
            metrics: &[
                "final_p50_ms",
                "block_interval_ms",
                "gas_per_second",
                "execution_utilisation",
                "stale_share",
            ],
            plot: None,
        }],
    },
];

const PAYLOADS: &[&str] =
    &["empty_share", "missed_votes_share", "gas_per_second", "arrived_p95_ms", "verified_p95_ms"];
/// An assumption is printed in bold if it changes the headline by more than this share.
const MATTERS: f64 = 0.25;

impl Part {
    fn load(&self, lab: &Lab, set: &[&str]) -> Result<Scenario> {
        let own = [format!("answer={:?}", self.metrics[0]), format!("run.replications={}", self.seeds)];
        let set = own.into_iter().chain(set.iter().map(ToString::to_string)).collect();
        Ok(Scenario::load_with(lab.scenario(self.scenario), &Changes { set, ..Changes::default() })?)
    }

    fn outcome(&self, found: &Replicated, columns: usize) -> Result<Outcome> {
        let metric = |name: &&str| metrics::find(name).with_context(|| format!("no metric {name}"));
        let metrics: Vec<&Metric> = self.metrics.iter().take(columns).map(metric).collect::<Result<_>>()?;
        Ok(Outcome::of(&metrics, &found.analysis.table.seeds, &found.arms))
    }

    /// The headline of the base with three times the nodes, and with each of the model's uncertain parameters changed.
    fn assumptions(&self, lab: &Lab) -> Result<String> {
        let mut scenario = self.load(lab, &["compare=[]"])?;
        let template = Template::load(&lab.scenario(self.scenario), Sources::default())?;
        let changed = |name: &str, change: &str| -> Result<Plan> {
            Ok(Plan { name: name.to_owned(), ..self.load(lab, &["compare=[]", change])?.base })
        };
        scenario.arms = vec![changed(
            "three times the nodes",
            &format!("nodes.count={}", 3 * scenario.base.nodes.count),
        )?];
        if scenario.base.network.connections.window_bytes > 0 {
            scenario.arms.push(changed("no connection window", "network.connections.window=None")?);
        }
        let uncertain = Variations::of(&template, &scenario.base).all.into_iter();
        let uncertain = uncertain
            .filter(|own| own.kind == Kind::Doubt && own.plan.nodes.count == scenario.base.nodes.count);
        scenario.arms.extend(uncertain.map(|own| Plan { name: own.name, ..own.plan }).collect::<Vec<_>>());
        let outcome = self.outcome(&run(lab, &scenario, Probing::Never)?, 1)?;
        let (mut rows, base) = (outcome.cells(), outcome.arms[0].estimates[0].mean);
        "assumption".clone_into(&mut rows[0][0]);
        for (row, arm) in rows[1..].iter_mut().zip(&outcome.arms).skip(1) {
            let change = arm.estimates[0].difference.zip(base);
            if change.is_none_or(|(difference, base)| difference.abs() > MATTERS * base) {
                row[0] = format!("**{}**", row[0]);
            }
        }
        Ok(markdown(rows))
    }
}

fn run(lab: &Lab, scenario: &Scenario, probing: Probing) -> Result<Replicated> {
    Ok(replicated::run(scenario, probing, lab.jobs, &Monitor::new(1 + scenario.arms.len()))?)
}

fn markdown(mut rows: Vec<Vec<String>>) -> String {
    let headings = rows.remove(0);
    table(&headings.iter().map(String::as_str).collect::<Vec<_>>(), rows)
}

impl Study for Arms {
    fn name(&self) -> &str {
        self.page
    }

    fn samples(&self, lab: &Lab) -> Result<Vec<Plan>> {
        let mut plans = Vec::new();
        for part in self.parts {
            plans.extend(
                part.load(lab, &[&format!("run.blocks={}", self.sample_blocks), "run.warm_up=1"])?
                    .plans()
                    .cloned(),
            );
        }
        Ok(plans)
    }

    fn run(&self, lab: &Lab) -> Result<Results> {
        let mut results = Results {
            parts: vec![("assumptions".to_owned(), self.parts[0].assumptions(lab)?)],
            seeds: "The first seed is the scenario's own, and the others are derived from it.".to_owned(),
            ..Results::default()
        };
        for part in self.parts {
            let found = run(lab, &part.load(lab, &[])?, Probing::Always)?;
            let (outcome, bottleneck) = (part.outcome(&found, usize::MAX)?, &found.analysis.bottleneck);
            let text = format!(
                "{}\n{} {}\n\n{} The base's digest with seed {} is `{}`.",
                markdown(outcome.cells()),
                bottleneck.verdict(),
                bottleneck.evidence(),
                outcome.precision(),
                outcome.seeds[0],
                found.records[0].digest
            );
            results.parts.push((part.scenario.to_owned(), text));
            if let Some(name) = part.plot {
                let figure = figures::all(&found.records).into_iter().find(|figure| figure.name == name);
                let figure = figure.with_context(|| format!("{} has no plot {name}", part.scenario))?;
                results.files.push((format!("{}.svg", part.scenario), figure.svg));
            }
        }
        Ok(results)
    }
}
