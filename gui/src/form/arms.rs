//! The arms of `compare` as they are typed: a name, and values by path as `--set` takes them.

use super::value;
use sim_scenario::overrides::{self, Override};
use sim_scenario::reader;
use sim_scenario::tree::Sources;

/// An arm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Arm {
    /// Its name.
    pub name: String,
    /// Paths with their values.
    pub changes: Vec<[String; 2]>,
}

/// The arms of a scenario's text; none if it cannot be read.
pub fn of(text: &str) -> Vec<Arm> {
    let file = reader::read(text, 0).ok();
    let arms = overrides::arms(file.as_ref().and_then(|file| file.get("compare")), &Sources::default());
    let change = |change: &Override| {
        // A text loses its quotes only if it is read back as the same.
        let is_plain =
            |text: &&str| ron(&change.path, text).is_ok_and(|ron| ron == value::written(&change.value));
        [
            change.path.clone(),
            change
                .value
                .as_text()
                .filter(is_plain)
                .map_or_else(|| value::written(&change.value), str::to_owned),
        ]
    };
    arms.into_iter()
        .flatten()
        .map(|arm| Arm { changes: arm.changes.iter().map(change).collect(), name: arm.name })
        .collect()
}

fn ron(path: &str, typed: &str) -> Result<String, String> {
    let change = Override::argument("--set", &format!("{path}={typed}"), &mut Sources::default());
    change.map(|change| value::written(&change.value)).map_err(|error| error.details().problem.clone())
}

impl Arm {
    /// The arm in RON. Changes with neither a path nor a value are left out.
    ///
    /// # Errors
    /// What is missing or cannot be read. Whether the scenario has these keys is checked later.
    pub fn ron(&self) -> Result<String, String> {
        let change = |[path, typed]: &[String; 2]| match (path.trim(), typed.trim()) {
            ("", _) => Err(format!("Enter the key that `{typed}` is for.")),
            (path, "") => Err(format!("Enter a value for {path}.")),
            (path, typed) => Ok(format!("{}: {}", value::quoted(path), ron(path, typed)?)),
        };
        let given = self.changes.iter().filter(|both| both.iter().any(|text| !text.trim().is_empty()));
        let changes = given.map(change).collect::<Result<Vec<_>, _>>()?;
        if self.name.trim().is_empty() {
            return Err("Enter a name.".to_owned());
        }
        Ok(format!("({}, {{ {} }})", value::quoted(self.name.trim()), changes.join(", ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_scenario::shipped::Shipped;

    #[test]
    fn every_shipped_arm_reads_back_as_it_was() {
        let arms: Vec<Arm> = Shipped::all().flat_map(|shipped| of(shipped.text)).collect();
        assert!(arms.len() > 100);
        for arm in arms {
            let again = of(&format!("(compare: [{}])", arm.ron().expect("it is complete")));
            let written = |arm: &Arm| arm.ron().expect("it is complete");
            assert_eq!(again.iter().map(written).collect::<Vec<_>>(), [written(&arm)]);
            assert_eq!((&again[0].name, again[0].changes.len()), (&arm.name, arm.changes.len()));
        }
    }
}
