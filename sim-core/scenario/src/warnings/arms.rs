//! The warnings of a scenario, from those of its base and its arms.
//!
//! A value has no effect only if it has none in every run that uses it. Any other warning stays if it holds for one run, and
//! names its runs unless it holds for all.

use super::{Message, WarningKind, denies};
use crate::error::Warning;
use crate::merge::is_scale;
use crate::overrides::Arm;
use crate::tree::Sources;
use sim_model::keys::tree::Node;
use sim_model::keys::units::Factor;
use sim_model::model::Model;
use sim_model::net::hosts::HostRule;

/// The most arms that a warning names.
const NAMED_MAX: usize = 3;

/// The baseline or an arm, resolved.
pub struct ResolvedArm {
    /// Its model.
    pub model: Model,
    /// The values from which that was resolved.
    pub tree: Node,
    /// Its warnings.
    pub warnings: Vec<Warning>,
}

/// The warnings of the baseline and its arms, each given once.
pub fn of_all(base: &ResolvedArm, arms: &[ResolvedArm]) -> Vec<Warning> {
    let runs = || std::iter::once(base).chain(arms);
    // Two runs may give different reasons why one value has no effect.
    let is_same = |a: &Warning, b: &Warning| {
        a == b
            || [a, b].iter().all(|warning| warning.kind == WarningKind::NoEffect)
                && (&a.place, &a.path) == (&b.place, &b.path)
    };
    let (mut seen, mut kept): (Vec<&Warning>, _) = (Vec::new(), Vec::new());
    for (first, warning) in runs().flat_map(|run| run.warnings.iter().map(move |warning| (run, warning))) {
        if seen.iter().any(|known| is_same(known, warning)) {
            continue;
        }
        seen.push(warning);
        // Values remember where they were written, so an arm's equals the baseline's only if the arm leaves it alone.
        let shares = |run: &ResolvedArm| run.tree.nearest(&warning.path) == first.tree.nearest(&warning.path);
        // The baseline's value is also what an arm that changes this very key is compared with.
        let group = warning.path.rsplit_once('.').map_or("", |(group, _)| group);
        let varies = |run: &ResolvedArm| {
            std::ptr::eq(first, base) && run.tree.nearest(group).span == base.tree.nearest(group).span
        };
        let uses = |run: &ResolvedArm| shares(run) || varies(run);
        let is_needed = |run: &ResolvedArm| uses(run) && !denies(&run.warnings, &warning.path);
        if warning.kind == WarningKind::NoEffect && runs().any(is_needed) {
            continue;
        }
        let holds = |run: &ResolvedArm| run.warnings.iter().any(|other| is_same(other, warning));
        let names: Vec<&str> =
            arms.iter().filter(|arm| holds(arm)).map(|arm| arm.model.name.as_str()).collect();
        let mut named = warning.clone();
        if !runs().all(holds) {
            named.message += &format!(" (in {})", listed(holds(base), &names));
        }
        kept.push(named);
    }
    kept
}

fn listed(with_base: bool, arms: &[&str]) -> String {
    let names: Vec<String> = arms.iter().take(NAMED_MAX).map(|name| format!("\"{name}\"")).collect();
    let arms = match arms.len() {
        0 => return "the baseline".to_owned(),
        1 => format!("the arm {}", names[0]),
        2..=NAMED_MAX => format!("the arms {}", names.join(", ")),
        all => format!("the arms {} and {} more", names.join(", "), all - NAMED_MAX),
    };
    if with_base { format!("the baseline and {arms}") } else { arms }
}

/// The warnings from comparing an arm with its base.
pub fn of_pair(base: &Model, model: &Model, arm: &Arm, sources: &Sources) -> Vec<Warning> {
    let mut messages = Vec::new();
    if (Model { name: base.name.clone(), ..model.clone() }) == *base {
        messages.push("this arm is the same as the baseline".into());
    }
    if model.seed != base.seed {
        messages.push("this arm has another seed, so it is not paired with the baseline".into());
    }
    if model.has_appeals_of(base) == Some(true)
        && arm.changes.iter().any(|change| change.path.ends_with(".users"))
    {
        messages.push("the venues are not today's, so the appeals stay fitted to the baseline's shares, and this arm's `users` are only where the solver starts".into());
    }
    if base.host.any(HostRule::differs) != model.host.any(HostRule::differs)
        && model.chains.iter().any(|chain| chain.consensus.executes())
        && !arm.changes.iter().any(|change| change.path.split('.').next() == Some("host"))
    {
        let text = "machines of a single hardware class are equal, so this arm also changes whether machines differ; write `host.machine_p90` to keep that the same";
        messages.push(WarningKind::Note.message(text));
    }
    let change = |path: &str| arm.changes.iter().find(|change| change.path == path);
    if change("network.latency").is_some_and(|latency| is_scale(&latency.value))
        && change("network.latency_scale").is_some()
    {
        let text = "this arm scales the latency by `network.latency` and by `network.latency_scale`; only the later one counts";
        messages.push(text.into());
    }
    let scales = [
        ("network.bandwidth", base.network.bandwidth_scale_ppm, model.network.bandwidth_scale_ppm),
        ("network.latency", base.network.latency_scale_ppm, model.network.latency_scale_ppm),
        ("execution.speed", base.chains[0].execution.speed_ppm, model.chains[0].execution.speed_ppm),
    ];
    for (what, before, after) in scales {
        if before != 1_000_000 && before != after {
            let (before, after) = (Factor(before), Factor(after));
            let text = format!("{what} becomes {after}: an arm's factor replaces the baseline's {before}");
            messages.push(WarningKind::Note.message(&text));
        }
    }
    let warning = |Message { kind, text }| Warning {
        place: sources.place(arm.span),
        path: format!("compare \"{}\"", arm.name),
        kind,
        message: text,
    };
    messages.into_iter().map(warning).collect()
}
