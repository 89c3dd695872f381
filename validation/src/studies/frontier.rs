//! The study `mainnet-frontier`: the gas and the blobs that mainnet's nodes sustain, by execution speed and network.
//!
//! `find` moves one key and pools its seeds. This search moves two together, and gives each seed a frontier of its own.

use super::{Lab, Results, Study, markdown, with_interval};
use anyhow::Result;
use sim_core::{Changes, Model, Resources, Scenario, Simulation, summarise};
use sim_model::kernel::math;
use sim_model::kernel::stats::mean;
use sim_report::metrics;

const SEEDS: [u64; 3] = [1, 2, 3];
/// Factors on execution speed, and on bandwidth.
const FACTORS: [f64; 5] = [0.3, 1.0, 3.0, 10.0, 30.0];
const LATENCIES: [f64; 5] = [2.0, 1.0, 0.5, 0.25, 0.1];
const TODAY: &str = "today";
const FAST_KZG: &str = "10x faster KZG";
const AFTER_VOTING: &str = "execution after the vote";
const TODAYS_BLOBS: f64 = 21.0;

const FILE: &str = "mainnet-frontier.csv";
const DEADLINE_MS: f64 = 4_000.0;
/// Loads are powers of this factor, from a tenth of today's limits to the 8 MiB of a block.
const STEP: f64 = 1.25;
const POWERS: std::ops::RangeInclusive<i32> = -10..=14;

fn at_latency(latency: f64) -> String {
    if latency == 1.0 { TODAY.to_owned() } else { format!("{latency}x latency") }
}

/// What a search scales.
#[derive(Clone, Copy, PartialEq)]
enum Ray {
    Gas,
    Both,
    Blobs,
}

impl Ray {
    /// The gas and the blobs at a multiple of today's limits.
    fn load(self, factor: f64) -> [f64; 2] {
        [
            if self == Self::Blobs { 1e6 } else { 60e6 * factor },
            if self == Self::Gas { 0.0 } else { TODAYS_BLOBS * factor },
        ]
    }
}

/// Searches that differ in their execution speed.
struct Row {
    variant: String,
    set: Vec<String>,
    ray: Ray,
    bandwidth: f64,
    speeds: &'static [f64],
}

fn rows() -> Vec<Row> {
    const CORNERS: &[f64] = &[1.0, 10.0];
    let mut rows = Vec::new();
    let mut add = |variant: &str, set: Option<&str>, ray, bandwidths: &[f64], speeds| {
        let set: Vec<String> = set.map(str::to_owned).into_iter().collect();
        rows.extend(bandwidths.iter().map(|&bandwidth| Row {
            variant: variant.to_owned(),
            set: set.clone(),
            ray,
            bandwidth,
            speeds,
        }));
    };
    for ray in [Ray::Both, Ray::Gas, Ray::Blobs] {
        add(TODAY, None, ray, &FACTORS, &FACTORS[..]);
    }
    for latency in LATENCIES.into_iter().filter(|latency| *latency != 1.0) {
        add(
            &at_latency(latency),
            Some(&format!("network.latency_scale={latency}")),
            Ray::Both,
            &[1.0],
            &FACTORS,
        );
    }
    let kzg = r#"chain.data_columns=(verify: "370 us", verify_cell: "45 us", extend: "700 us", reconstruct: "34 ms")"#;
    add(FAST_KZG, Some(kzg), Ray::Both, CORNERS, CORNERS);
    add(AFTER_VOTING, Some("execution.pipeline=AfterVoting"), Ray::Both, CORNERS, CORNERS);
    rows
}

/// The load at which a rising delay meets the deadline, searched from a guess. It is `None` below the range, and its end above it.
fn crossing(guess: f64, delay_ms: impl Fn(f64) -> Result<f64>) -> Result<Option<f64>> {
    let load = |power: i32| math::pow(STEP, power.into());
    let mut power = ((math::ln(guess) / math::ln(STEP)).round() as i32).clamp(*POWERS.start(), *POWERS.end());
    let mut last_ms = delay_ms(load(power))?;
    let holds = last_ms <= DEADLINE_MS;
    loop {
        let next = if holds { power + 1 } else { power - 1 };
        if !POWERS.contains(&next) {
            return Ok(holds.then(|| load(power)));
        }
        let next_ms = delay_ms(load(next))?;
        if (next_ms <= DEADLINE_MS) != holds {
            return Ok(Some(
                load(power) + (load(next) - load(power)) * (DEADLINE_MS - last_ms) / (next_ms - last_ms),
            ));
        }
        (power, last_ms) = (next, next_ms);
    }
}

impl Row {
    fn model(&self, lab: &Lab, speed: f64, seed: u64, factor: f64) -> Result<Model> {
        let [gas, blobs] = self.ray.load(factor);
        let set = [
            format!("seed={seed}"),
            format!("execution.speed={speed}"),
            format!("network.bandwidth={}", self.bandwidth),
            format!("chain.gas_limit={:.1} Mgas", gas / 1e6),
            format!("chain.blobs.others={blobs:.0}"),
        ];
        let alone = ["compare=[]", "run.replications=1"].map(str::to_owned);
        let changes = Changes { set: [&alone[..], &self.set, &set].concat(), ..Changes::default() };
        Ok(Scenario::load_with(lab.scenario("gas-and-blobs"), &changes)?.base)
    }

    /// By speed and seed. A speed has none if a seed sustains nothing.
    fn limits(&self, lab: &Lab, resources: &Resources) -> Result<Vec<Vec<f64>>> {
        let (mut guess, mut limits) = (1.5, Vec::new());
        for speed in self.speeds {
            let mut seed_limits = Vec::new();
            for seed in SEEDS {
                let limit = crossing(guess, |factor| {
                    delay_ms(lab, resources, &self.model(lab, *speed, seed, factor)?)
                })?;
                guess = limit.unwrap_or(0.1);
                seed_limits.push(limit);
            }
            limits.push(seed_limits.into_iter().collect::<Option<_>>().unwrap_or_default());
        }
        Ok(limits)
    }

    /// A line of a table that `chain.frontier` reads.
    fn line(&self, speed: f64, factor: Option<f64>) -> String {
        let load = factor.map(|factor| self.ray.load(factor));
        let load = load
            .map_or(",,holds with none".to_owned(), |[gas, blobs]| format!("{blobs:.1},{:.1},", gas / 1e6));
        format!("{speed},{},{load}\n", self.bandwidth)
    }
}

const HEADINGS: &str = "speed,bandwidth,blobs,gas_limit_mgas,open\n";

/// A delay without a value counts as an hour.
fn delay_ms(lab: &Lab, resources: &Resources, model: &Model) -> Result<f64> {
    lab.stored(&("accepted_p95_ms", model), || {
        let mut simulation = Simulation::with_resources(model.clone(), resources)?;
        simulation.run()?;
        Ok(metrics::ACCEPTED_P95_MS.read(&summarise(&simulation.finish())).number().unwrap_or(3.6e6))
    })
}

pub(super) struct MainnetFrontier;

impl Study for MainnetFrontier {
    fn name(&self) -> &'static str {
        "mainnet-frontier"
    }

    fn markers(&self) -> Vec<&str> {
        vec!["both", "variants", "steady"]
    }

    fn samples(&self, lab: &Lab) -> Result<Vec<Model>> {
        Ok(vec![rows()[0].model(lab, 1.0, SEEDS[0], 0.2)?])
    }

    fn run(&self, lab: &Lab) -> Result<Results> {
        let (rows, resources) = (rows(), Resources::default());
        let limits = lab.each(&rows, |row| row.limits(lab, &resources))?;
        let (mut by_seed, mut built_in) = (format!("variant,seed,{HEADINGS}"), HEADINGS.to_owned());
        let mut longer = Vec::new();
        for (row, limits) in rows.iter().zip(&limits) {
            for (speed, factors) in row.speeds.iter().zip(limits) {
                for (at, seed) in SEEDS.iter().enumerate() {
                    by_seed +=
                        &format!("{},{seed},{}", row.variant, row.line(*speed, factors.get(at).copied()));
                }
                if row.variant == TODAY {
                    built_in += &row.line(*speed, mean(factors));
                }
                if let (TODAY, Ray::Both, Some(factor)) = (&*row.variant, row.ray, mean(factors)) {
                    let mut model = row.model(lab, *speed, 100 + longer.len() as u64, factor)?;
                    model.run.warm_up *= 4;
                    longer.push(model);
                }
            }
        }
        let later_s = lab.each(&longer, |model| Ok(delay_ms(lab, &resources, model)? / 1e3))?;
        let steady = format!(
            "Each of the {} limits of the first table was run with a new seed and four times the warm-up. The p95 was then {} s, and at most {:.1} s.",
            later_s.len(),
            with_interval(&later_s),
            later_s.iter().copied().fold(0.0, f64::max)
        );
        let table = |is_today: bool| {
            let shown = rows
                .iter()
                .zip(&limits)
                .filter(|(row, _)| row.ray == Ray::Both && (row.variant == TODAY) == is_today);
            let lines = shown.map(|(row, limits)| {
                let cell = |speed| {
                    row.speeds.iter().position(|known| *known == speed).map(|at| with_interval(&limits[at]))
                };
                let variant = if is_today { String::new() } else { format!("{}, ", row.variant) };
                [format!("{variant}{}x bandwidth", row.bandwidth)]
                    .into_iter()
                    .chain(FACTORS.map(|speed| cell(speed).unwrap_or_default()))
                    .collect()
            });
            let headings =
                [String::new()].into_iter().chain(FACTORS.map(|speed| format!("{speed}x speed"))).collect();
            markdown([headings].into_iter().chain(lines).collect())
        };
        Ok(Results {
            parts: self
                .markers()
                .into_iter()
                .map(str::to_owned)
                .zip([table(true), table(false), steady])
                .collect(),
            files: vec![
                (FILE.to_owned(), by_seed),
                ("../../sim-core/data/mainnet/frontier.csv".to_owned(), built_in),
            ],
            seeds: "The seeds are 1, 2 and 3.".to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_straight_delay_is_solved_exactly_from_either_side() {
        for guess in [0.01, 2.4, 100.0] {
            let limit = crossing(guess, |load| Ok(1_600.0 + 1_000.0 * load)).unwrap().unwrap();
            assert!((limit - 2.4).abs() < 1e-9, "{limit}");
        }
        assert_eq!(crossing(1.0, |_| Ok(4_001.0)).unwrap(), None);
    }
}
