//! Settings of a fleet that were changed from the live run. They can be reverted, or become an arm of the original scenario.

use crate::form::arms::Arm;
use crate::form::text;
use sim_core::live::format;
use sim_core::{Intervention, Model};
use sim_model::keys::units::{Duration, Real, TxRate};
use sim_scenario::save;
use std::collections::BTreeMap;

/// What can be changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Setting {
    /// The execution speed.
    Speed,
    /// The time between confirmations.
    BlockTime,
    /// The fleet's demand, or that of its economy.
    Demand,
}

impl Setting {
    /// All.
    pub const ALL: [Self; 3] = [Self::Speed, Self::BlockTime, Self::Demand];

    /// Its name.
    pub fn name(self, model: &Model, fleet: usize) -> &'static str {
        match self {
            Self::Speed => "speed",
            Self::BlockTime if self.path(model, fleet).ends_with("flashblock") => "flashblock",
            Self::BlockTime => "block time",
            Self::Demand if model.rollups[fleet].venue.is_none() => "demand",
            Self::Demand if model.economy.iter().all(|economy| economy.classes.is_empty()) => "all demand",
            Self::Demand => "rate of users",
        }
    }

    fn path(self, model: &Model, fleet: usize) -> String {
        let rollups = &model.rollups[fleet];
        let key = match self {
            Self::Speed => "execution.speed",
            Self::BlockTime if rollups.rules.soft_ns < rollups.rules.block_ns => "flashblock",
            Self::BlockTime => "block",
            Self::Demand if rollups.venue.is_some() => return "economy.demand.rate".to_owned(),
            Self::Demand => "demand.rate",
        };
        format!("rollups.{fleet}.{key}")
    }

    /// Its value in the smallest unit; `None` if the fleet has none.
    pub fn value(self, model: &Model, fleet: usize) -> Option<u64> {
        let rollups = model.rollups.get(fleet)?;
        match self {
            Self::Speed => Some(rollups.execution.speed_ppm),
            Self::BlockTime => (!rollups.is_based()).then_some(rollups.rules.soft_ns),
            Self::Demand if rollups.venue.is_some() => {
                let economy = model.economy.as_ref()?;
                // The key's rate is that before `demand_scale`.
                Some(economy.rate_milli_tps * 1_000_000 / economy.demand_scale_ppm.unwrap_or(1_000_000))
            }
            Self::Demand => Some(rollups.demand.rate_milli_tps),
        }
    }

    /// A value as a scenario writes it, without quotes.
    pub fn text(self, value: u64) -> String {
        match self {
            Self::Speed => Real(value).to_string(),
            Self::BlockTime => Duration(value).to_string(),
            Self::Demand => TxRate(value).to_string(),
        }
    }
}

/// Changes that have been written into a scenario's text.
#[derive(Clone, Debug)]
pub struct Variation {
    /// The text without them, and with them.
    pub before: String,
    pub after: String,
    /// The scenario's metric without them, in words, if the live run had measured it.
    pub former: Option<String>,
    /// By path: the value, and the change in words.
    pub(super) changes: BTreeMap<String, [String; 2]>,
    /// The same before the last change, and the run's interventions at that change.
    pub(super) earlier: Option<(Box<Self>, Vec<Intervention>)>,
}

impl Variation {
    /// None yet.
    pub fn of(text: &str) -> Self {
        Self {
            before: text.to_owned(),
            after: text.to_owned(),
            former: None,
            changes: BTreeMap::new(),
            earlier: None,
        }
    }

    /// The same with the metric's value before the changes.
    pub fn after_measuring(self, former: Option<String>) -> Self {
        Self { former, ..self }
    }

    /// The same with a setting doubled or halved. `model` is that of the text with the changes so far.
    ///
    /// # Errors
    /// The change does not apply to the text.
    pub fn with(
        mut self,
        model: &Model,
        fleet: usize,
        setting: Setting,
        doubles: bool,
    ) -> Result<Self, String> {
        let value = setting.value(model, fleet).ok_or("the fleet has no such setting")?;
        let (path, mut value) =
            (setting.path(model, fleet), if doubles { value.saturating_mul(2) } else { value / 2 });
        if path.ends_with("flashblock") {
            // A block is a whole number of flashblocks.
            let block_ns = model.rollups[fleet].rules.block_ns;
            let most = (block_ns / value.max(1)).clamp(1, 1_000_000);
            value = block_ns / (1..=most).rev().find(|parts| block_ns.is_multiple_of(*parts)).unwrap_or(1);
        }
        let value = setting.text(value);
        let ron = if setting == Setting::Speed { value.clone() } else { format!("{value:?}") };
        self.earlier = Some((Box::new(self.clone()), model.interventions.clone()));
        self.after = text::set(&self.after, &path, &ron)?;
        let whose = if path.starts_with("rollups") {
            format!("{}: ", format::name(&model.rollups[fleet].name))
        } else {
            String::new()
        };
        let words = format!("{whose}{} {value}", setting.name(model, fleet));
        self.changes.insert(path, [value, words]);
        Ok(self)
    }

    /// The run's interventions have been written into `text`. They stay when the changes are reverted.
    pub fn follow(&mut self, text: &str, model: &Model, interventions: &[Intervention]) {
        let with_interventions = || Model { interventions: interventions.to_vec(), ..model.clone() };
        if self.after != text
            && let Some(before) = save::with_interventions(&self.before, &with_interventions())
        {
            (self.before, self.after) = (before, text.to_owned());
        }
    }

    /// The text without the changes, and with an arm that makes them.
    ///
    /// # Errors
    /// The text cannot take an arm.
    pub fn as_arm(&self) -> Result<String, String> {
        let arm = Arm {
            name: format::line(
                &self.changes.values().map(|[_, words]| words.as_str()).collect::<Vec<_>>().join(", "),
                60,
            ),
            changes: self.changes.iter().map(|(path, [value, _])| [path.clone(), value.clone()]).collect(),
        };
        text::append(&self.before, "compare", &arm.ron()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::check;

    #[test]
    fn a_doubled_flashblock_still_divides_its_block() {
        let text =
            r#"(version: 2, base: "ideal-ethereum", rollups: [Fleet(block: "1 s", flashblock: "200 ms")])"#;
        let model = |text: &str| check(text, "a.ron".as_ref()).scenario.expect("it is sound").base;
        let varied = Variation::of(text).with(&model(text), 0, Setting::BlockTime, true);
        assert_eq!(model(&varied.expect("it is changed").after).rollups[0].rules.soft_ns, 500_000_000);
    }

    #[test]
    fn an_intervention_stays_in_the_base_when_the_changes_become_an_arm() {
        let text = r#"(version: 2, base: "ideal-ethereum", rollups: [Fleet()])"#;
        let scenario = |text: &str| check(text, "a.ron".as_ref()).scenario.expect("it is sound");
        let base = scenario(text).base;
        let varied = Variation::of(text).with(&base.clone(), 0, Setting::Speed, true);
        let mut varied = varied.expect("it is changed");
        let change = sim_core::Change::Latency { factor_ppm: 2_000_000 };
        let model =
            Model { interventions: vec![Intervention { at_ns: 7, change }], ..scenario(&varied.after).base };
        let text = save::with_interventions(&varied.after, &model).expect("it takes them");
        varied.follow(&text, &model, &model.interventions);
        let with_arm = scenario(&varied.as_arm().expect("it takes an arm"));
        assert_eq!((varied.after, &with_arm.base.interventions), (text, &model.interventions));
        let speeds = [&with_arm.base, &with_arm.arms[0]].map(|model| model.rollups[0].execution.speed_ppm);
        assert_eq!(speeds, [1_000_000, 2_000_000]);
    }
}
