//! The presets a scenario can start from. Compiled in: a preset is part of the program's version.

use super::shipped::Shipped;
use std::sync::LazyLock;

/// A complete set of values under a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScenarioPreset {
    /// Name, as given to `base`.
    pub name: &'static str,
    /// Its text: a scenario without arms that gives every field of every section, or names another preset as its `base`.
    pub text: &'static str,
}

/// The preset used when a scenario names none.
pub const DEFAULT: &str = "mainnet";

const ALL: &[ScenarioPreset] = &[
    ScenarioPreset { name: "broadcast", text: include_str!("../../data/presets/broadcast.ron") },
    ScenarioPreset { name: "ideal-ethereum", text: include_str!("../../data/presets/ideal-ethereum.ron") },
    ScenarioPreset {
        name: "ideal-glamsterdam",
        text: include_str!("../../data/presets/ideal-glamsterdam.ron"),
    },
    ScenarioPreset { name: "hotstuff", text: include_str!("../../data/presets/hotstuff.ron") },
    ScenarioPreset { name: "monad", text: include_str!("../../data/presets/monad.ron") },
    ScenarioPreset { name: "aptos", text: include_str!("../../data/presets/aptos.ron") },
    ScenarioPreset { name: "bsc", text: include_str!("../../data/presets/bsc.ron") },
    ScenarioPreset { name: "mainnet", text: include_str!("../../data/presets/mainnet.ron") },
    ScenarioPreset {
        name: "mainnet-glamsterdam",
        text: include_str!("../../data/presets/mainnet-glamsterdam.ron"),
    },
    ScenarioPreset { name: "rollups-2026", text: include_str!("../../data/presets/rollups-2026.ron") },
    ScenarioPreset {
        name: "solana-alpenglow",
        text: include_str!("../../data/presets/solana-alpenglow.ron"),
    },
];

/// All presets.
pub fn all() -> impl Iterator<Item = ScenarioPreset> {
    ALL.iter().copied()
}

/// A commented scenario to start from, for `new`.
pub const STARTER: &str = include_str!("../../data/presets/starter.ron");

/// The preset of that name.
pub fn named(name: &str) -> Option<ScenarioPreset> {
    all().find(|p| p.name == name)
}

impl ScenarioPreset {
    /// The scenario that runs it unchanged. Its own text would not, because that would be laid over the default preset.
    pub fn scenario(&self) -> Shipped {
        static TEXTS: LazyLock<Vec<String>> =
            LazyLock::new(|| all().map(|preset| preset.scenario_text()).collect());
        let text =
            all().zip(TEXTS.iter()).find(|(preset, _)| preset == self).map_or(self.text, |(_, text)| text);
        Shipped { name: self.name, text }
    }

    fn scenario_text(&self) -> String {
        let name = self.name;
        format!(
            "// Question: how does the preset {name} perform?\n\
             // Keys that you add override the preset's.\n\
             (\n  version: 2,\n  base: \"{name}\",\n)\n"
        )
    }

    /// Its description, from its header comment.
    pub fn description(&self) -> String {
        super::reader::head_comment(self.text).join(" ")
    }
}
