//! Writing a value that is already in effect changes nothing, and a file equals the same `--set`.

use super::{check_all, folder, is_thorough, numbered, numbers};
use sim_core::explain::number_kind;
use sim_core::{Changes, Library, Model, Scenario};
use sim_model::keys::tree::{Node, Span, TreeValue};
use sim_scenario::settings::different_settings;
use sim_scenario::{presets, reader, written};
use std::path::Path;

/// Keys whose value is one table of shares.
const MIXES: [&str; 5] = ["regions", "hardware", "stake", "clients", "mix"];

/// One value of a scenario.
struct Setting {
    /// The keys that lead to it.
    keys: Vec<String>,
    /// For each key, the choices in which it lies, as `Slots` for `committees`.
    choices: Vec<Vec<String>>,
    value: Node,
}

impl Setting {
    /// All values of a scenario. A list counts as one.
    fn all(scenario: &Node) -> Vec<Self> {
        let mut settings = Vec::new();
        Self { keys: Vec::new(), choices: Vec::new(), value: scenario.clone() }.collect(&mut settings);
        settings.retain(|setting| !["version", "base"].contains(&setting.keys[0].as_str()));
        settings
    }

    fn collect(self, settings: &mut Vec<Self>) {
        let (mut group, mut choices) = (&self.value, Vec::new());
        while let TreeValue::Variant(name, Some(fields)) = &group.value {
            choices.push(name.clone());
            group = fields;
        }
        if group.entries().is_empty() || self.keys.last().is_some_and(|key| MIXES.contains(&key.as_str())) {
            return settings.push(self);
        }
        for entry in group.entries() {
            let keys = [&self.keys[..], std::slice::from_ref(&entry.key)].concat();
            let choices = [&self.choices[..], std::slice::from_ref(&choices)].concat();
            Self { keys, choices, value: entry.value.clone() }.collect(settings);
        }
    }

    fn change(&self) -> String {
        format!("{}={}", self.keys.join("."), self.ron())
    }

    fn ron(&self) -> String {
        if self.value.value == TreeValue::Null {
            "None".to_owned()
        } else {
            self.value.to_ron().replace(": ()", ": None")
        }
    }

    /// A file that writes only this value over a preset. With `as_json`, its choices are objects, as JSON has them.
    fn file(&self, preset: &str, as_json: bool) -> String {
        let in_choice = |fields: String, name: &String| {
            if as_json { format!("{{ {name:?}: {fields} }}") } else { format!("{name}({fields})") }
        };
        let in_group = |value: String, (key, choices): (&String, &Vec<String>)| {
            choices.iter().rev().fold(format!("{{ {key:?}: {value} }}"), in_choice)
        };
        let root = self.keys.iter().zip(&self.choices).rev().fold(self.ron(), in_group);
        root.replacen('{', &format!(r#"{{ "version": 2, "base": {preset:?},"#), 1)
    }

    /// The same key with another value, if it is a number or a flag.
    fn changed(&self) -> Option<Self> {
        let value = match self.value.value {
            TreeValue::Bool(flag) => Node::new(TreeValue::Bool(!flag), Span::default()),
            _ => {
                let kind = number_kind(&self.keys.join("."))?;
                let number = kind.parse(&self.value).ok()?;
                kind.node(if number > 1 { number / 2 } else { number + 1 }, Span::default())
            }
        };
        Some(Self { keys: self.keys.clone(), choices: self.choices.clone(), value })
    }
}

/// The baseline of a scenario, unless it is refused.
fn resolved(text: &str, set: Option<String>, folder: &Path) -> Option<Model> {
    let changes = Changes { set: set.into_iter().collect(), ..Changes::default() };
    let library = Library { folder: folder.to_owned(), ..Library::default() };
    Scenario::parse(text, Path::new("case.ron"), &library, &changes).ok().map(|scenario| scenario.base)
}

/// How two resolved scenarios differ, if they do.
fn difference(what: &str, expected: Option<&Model>, actual: Option<&Model>) -> Option<String> {
    match (expected, actual) {
        _ if expected == actual => None,
        (Some(expected), Some(actual)) => Some(format!("{what}: {:?}", different_settings(expected, actual))),
        _ => Some(format!("{what}: only one of the two is refused")),
    }
}

/// The values of a resolved scenario that hold for all that they can apply to.
fn in_effect(model: &Model) -> Vec<Setting> {
    // On mainnet, stake gives 40 % of the nodes all 128 columns. Writing 8 columns or 25 % of supernodes therefore asks for another custody.
    const CUSTODY: [&str; 2] = ["chain.blobs.columns", "chain.blobs.supernodes"];
    // A further chain inherits these if they are written, and may have other values in effect.
    const INHERITED: [&str; 4] = ["chain", "consensus", "execution", "workload"];
    let mut settings = Setting::all(&reader::read(&written::file(model), 0).expect("well-formed"));
    settings.retain(|setting| !CUSTODY.contains(&setting.keys.join(".").as_str()));
    settings.retain(|setting| model.chains.len() == 1 || !INHERITED.contains(&setting.keys[0].as_str()));
    settings
}

#[test]
fn a_file_that_restates_its_preset_changes_nothing() {
    let mut differences = Vec::new();
    for preset in presets::all() {
        let load = |text: &str| resolved(text, None, Path::new(""));
        let plain = load(preset.scenario().text).expect("a valid preset");
        let mut whole = reader::read(preset.text, 0).expect("well-formed");
        let singly = Setting::all(&whole).into_iter().chain(in_effect(&plain));
        let base = Node::new(TreeValue::Text(preset.name.to_owned()), Span::default());
        sim_scenario::merge::set(&mut whole, "base", Span::default(), base).expect("a key");
        for text in singly.map(|setting| setting.file(preset.name, false)).chain([whole.to_ron()]) {
            differences.extend(difference(&text, Some(&plain), load(&text).as_ref()));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn a_file_equals_the_same_change_on_the_command_line() {
    let (mut differences, mut effective) = (Vec::new(), 0);
    for preset in presets::all() {
        let load = |text: &str, set| resolved(text, set, Path::new(""));
        let plain = load(preset.scenario().text, None).expect("a valid preset");
        for (index, setting) in in_effect(&plain).iter().filter_map(Setting::changed).enumerate() {
            let by_path = load(preset.scenario().text, Some(setting.change()));
            effective += usize::from(by_path.as_ref().is_some_and(|model| *model != plain));
            let text = setting.file(preset.name, index % 2 == 1);
            differences.extend(difference(&text, by_path.as_ref(), load(&text, None).as_ref()));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert!(effective > 50 * presets::all().count(), "only {effective} changes had an effect");
}

#[test]
fn setting_a_value_that_is_in_effect_changes_no_case() {
    let folder = folder();
    check_all(numbers().map(|number| numbered(number, folder.path())), |case, _| {
        let (text, stride) = (case.text(), if is_thorough() { 1 } else { 20 });
        let model = resolved(&text, None, folder.path()).ok_or("the case is refused")?;
        let restated = |setting: Setting| {
            // A preset's value may be too much for a case, which is an error only if it is written.
            let again = resolved(&text, Some(setting.change()), folder.path())?;
            difference(&setting.change(), Some(&model), Some(&again))
        };
        let settings = in_effect(&model).into_iter().skip(case.number as usize % stride).step_by(stride);
        let differences: Vec<String> = settings.filter_map(restated).collect();
        if differences.is_empty() { Ok(Vec::<()>::new()) } else { Err(differences.join("\n")) }
    });
}
