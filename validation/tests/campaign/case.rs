//! A case: a preset at small size, with some features.

use super::features::{self, DIMENSIONS, OUTAGES, PRESETS};
use super::regressions::Stored;
use super::text;
use sim_core::{Changes, Library, Model, Scenario};
use sim_scenario::WarningKind;
use std::path::Path;

/// A case has this many nodes or up to three more, unless it has two dozen.
pub const NODE_COUNTS: [u32; 8] = [6, 7, 8, 9, 22, 23, 24, 25];

/// SplitMix64, so that the number of a case means the same draws in every version.
pub fn split_mix(seed: u64) -> impl Fn(u64) -> u64 {
    move |k| {
        let mut z = seed.wrapping_add(k.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15));
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }
}

#[derive(Clone)]
pub struct Case {
    /// Its seed, which also chooses its size, its times and the variants of its features.
    pub number: u64,
    /// In the order of their dimensions.
    pub features: Vec<&'static str>,
    /// They have equal stake.
    pub nodes: u32,
    pub blocks: u32,
    /// The node that is slow, if one is, and its stake.
    pub slow_node: (u32, u64),
    /// The first node that fails, if any does.
    pub failing: u32,
    /// When nodes fail and when they return, ms.
    pub outage_ms: [u64; 2],
    /// Interventions that a relation adds after those of the features.
    pub further: Vec<String>,
    /// The scenario of a regression case, which is not generated.
    pub stored: Option<Stored>,
}

impl Case {
    pub fn new(number: u64, features: Vec<&'static str>) -> Self {
        let random = split_mix(split_mix(0)(number));
        let below = |counter: u64, bound: u64| random(100 + counter) % bound;
        let has = |feature: &str| features.contains(&feature);
        // The preset of today's rollups has ten sequencers.
        let is_large = has("two dozen nodes")
            || has("on rollups-2026") && !has("sequenced rollups") && !has("based rollups");
        let nodes = NODE_COUNTS[4 * usize::from(is_large) + below(0, 4) as usize];
        let is_long = OUTAGES.iter().any(|outage| *outage != "one stays down" && has(outage));
        // Some outages last until the first blocks that they missed are closed.
        let extra_slots = if has("one returns") && below(7, 4) == 0 { 36 } else { 0 };
        let mut case = Self {
            number,
            nodes,
            // Aptos executes seven blocks late.
            blocks: if is_long {
                24
            } else if has("on aptos") {
                8
            } else {
                4
            } + below(2, 8) as u32
                + extra_slots,
            // The lowest number is the one that a careless rule would prefer.
            slow_node: ((below(3, 2) * below(4, nodes.into())) as u32, 1),
            failing: below(5, nodes.into()) as u32,
            outage_ms: [0; 2],
            features,
            further: Vec::new(),
            stored: None,
        };
        let slot_ms = case.slot_ms();
        let down_ms = 2 * slot_ms + below(1, 3 * slot_ms);
        let outage_ms = slot_ms / 40 + below(6, 3 * slot_ms) + u64::from(extra_slots) * slot_ms;
        case.outage_ms = [down_ms, down_ms + outage_ms];
        case
    }

    /// A case with random features. Those that the scenario refuses, or that have no effect in it, are left out.
    pub fn random(number: u64, folder: &Path) -> Self {
        let random = split_mix(split_mix(1)(number));
        let pick = |features: &[&'static str], counter: usize| {
            features[(random(counter as u64) % features.len() as u64) as usize]
        };
        let mut case = Self::new(number, vec![pick(PRESETS, 0)]);
        for (counter, dimension) in DIMENSIONS.iter().enumerate().skip(1) {
            // Faults hide what a healthy chain would show, so a dimension is left alone more often than not.
            let percent = if dimension.features.len() > 2 { 40 } else { 20 };
            if random(1_000 + counter as u64) % 100 < percent {
                case = case.adding(&[pick(dimension.features, counter)], folder).unwrap_or(case);
            }
        }
        case
    }

    /// The case with further features, if the scenario takes them and all its features have an effect.
    pub fn adding(&self, further: &[&'static str], folder: &Path) -> Option<Self> {
        let add = |features: Vec<&'static str>, feature: &&'static str| features::adding(&features, feature);
        let case = Self::new(self.number, further.iter().try_fold(self.features.clone(), add)?);
        case.refusal(folder).is_none().then_some(case)
    }

    /// The error of its scenario, or the warning that one of its features has no effect.
    pub fn refusal(&self, folder: &Path) -> Option<String> {
        let scenario = match self.scenario(folder) {
            Ok(scenario) => scenario,
            Err(error) => return Some(error),
        };
        let keys = self.features.iter().map(|feature| DIMENSIONS[features::dimension(feature)].key);
        let mut denials = scenario.warnings.iter().filter(|warning| warning.kind == WarningKind::NoEffect);
        denials.find(|warning| keys.clone().any(|key| is_within(key, &warning.path))).map(ToString::to_string)
    }

    pub fn has(&self, feature: &str) -> bool {
        self.features.contains(&features::named(feature))
    }

    pub fn has_any(&self, features: &[&str]) -> bool {
        features.iter().any(|feature| self.has(feature))
    }

    /// Its feature among these, or an empty name.
    pub fn among(&self, features: &[&'static str]) -> &'static str {
        features.iter().copied().find(|feature| self.has(feature)).unwrap_or_default()
    }

    /// The same case without these features.
    pub fn without(&self, features: &[&str]) -> Self {
        let mut case = self.clone();
        case.features.retain(|feature| !features.contains(feature));
        case
    }

    /// The same case with a further intervention.
    pub fn and(&self, at_ms: u64, change: &str) -> Self {
        let mut case = self.clone();
        case.further.push(format!(r#"(at: "{at_ms} ms", change: {change})"#));
        case
    }

    /// The nodes that `Kill` or `Partition` hit: half of them for a halt.
    pub fn failing_nodes(&self) -> Vec<u32> {
        let count = match self.among(OUTAGES) {
            "one returns" | "one stays down" => 1,
            "halt" | "halt and restart" => self.nodes.div_ceil(2),
            _ => 0,
        };
        (0..count).map(|n| (self.failing + n) % self.nodes).collect()
    }

    /// The scenario file. It needs the tables of [`text::write_tables`] beside it.
    pub fn text(&self) -> String {
        let generated = text::of(self);
        match &self.stored {
            Some(stored) => stored.text(&generated),
            None => generated,
        }
    }

    pub fn scenario(&self, folder: &Path) -> Result<Scenario, String> {
        let path = folder.join("case.ron");
        Scenario::parse(&self.text(), &path, &Library::of(&path), &Changes::default())
            .map_err(|error| error.to_string())
    }

    pub fn model(&self, folder: &Path) -> Result<Model, String> {
        self.scenario(folder).map(|scenario| scenario.base)
    }
}

/// Whether a key is `outer` or lies inside it.
pub fn is_within(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}
