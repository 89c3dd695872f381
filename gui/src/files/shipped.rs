//! The shipped scenarios, as the GUI uses them.

use sim_scenario::presets;
pub use sim_scenario::shipped::Shipped;

/// The one that runs at first.
pub const FIRST: &str = "quickstart";

/// What a new scenario starts from: a short text with every section explained.
pub const TEMPLATE: Shipped = Shipped { name: "untitled", text: presets::STARTER };

/// The shipped scenarios, and then the presets.
pub fn all() -> impl Iterator<Item = Shipped> {
    Shipped::all().chain(presets::all().map(|preset| preset.scenario()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::check;
    use std::path::Path;

    #[test]
    fn a_preset_has_the_plan_of_a_scenario_that_only_names_it() {
        let model = |text: &str| check(text, Path::new("a.ron")).scenario.expect("a scenario").base;
        // The scenario `monad` comes before the preset of that name.
        for preset in presets::all() {
            let shown = all().filter(|scenario| scenario.name == preset.name).last().expect("it is listed");
            assert!(
                model(shown.text) == model(&format!(r#"(version: 2, base: "{}")"#, preset.name)),
                "{}",
                preset.name
            );
        }
    }

    #[test]
    fn what_comes_with_the_program_can_be_run_or_says_what_it_needs() {
        assert!(Shipped::named(FIRST).is_some());
        for shipped in all().chain([TEMPLATE]) {
            let checked = check(shipped.text, Path::new(shipped.name));
            let refusal = checked.refusal.unwrap_or_default();
            let fine = checked.scenario.is_some() || refusal.contains("LIGHTCONE_DATA");
            assert!(fine, "{}: {refusal}", shipped.name);
        }
    }
}
