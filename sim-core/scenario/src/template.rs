//! A scenario merged over its preset and not yet resolved, to which overrides by path are applied.
//!
//! | file | job |
//! |---|---|
//! | `today.rs` | which changes keep an economy's fitted appeals |
//! | `small_l1.rs` | mainnet's defaults where the question is about rollups |
//! | `whole_epochs.rs` | the default length of a run that waits for finality |

mod small_l1;
mod whole_epochs;
mod today;

pub use today::Today;

use super::error::{ScenarioError, SourceLocation, Warning};
use super::library::Library;
use super::overrides::{self, Arm, Override};
use super::text_file::{self, TextFileError};
use super::tree::{SourceKind, Sources};
use super::{answer, merge, presets, reader, resolve, sections};
use crate::hooks::Hooks;
use sim_model::keys::tree::{Node, TreeValue, shorten};
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_model::model::metrics::{MetricDefinition, by_name};
use std::path::Path;
use std::sync::Arc;

/// A scenario as a tree, every preset filled in. Cheap to resolve repeatedly with other values.
#[derive(Clone, Debug)]
pub struct Template {
    /// Its values.
    pub tree: Node,
    /// The texts from which they come.
    pub sources: Sources,
    /// The arms as written.
    pub(super) compare: Option<Node>,
    /// Name of the preset it starts from.
    pub preset: String,
    /// The comment at the head of the file, line by line.
    pub comment: Vec<String>,
    /// What its names and paths refer to.
    pub library: Library,
    /// What resolving asks of the other crates.
    pub hooks: Hooks,
    /// How the results of a file of an earlier version have changed.
    pub upgraded: Vec<Warning>,
    /// The scenario that describes today: its own file without later changes, or the file that it is compared with.
    pub today: Arc<Today>,
}

impl Template {
    /// Reads a scenario's text; `sources` may already hold the texts that later changes come from.
    pub fn read(
        text: &str,
        path: &Path,
        library: &Library,
        mut sources: Sources,
        hooks: Hooks,
    ) -> Result<Self, ScenarioError> {
        let source = sources.add(SourceKind::File, path.display().to_string(), text);
        let mut file = read_tree(&sources, source)?;
        let upgraded = (hooks.upgrade)(&mut file, &sources)?;
        check_version(&file, &sources)?;
        let compare = merge::take(&mut file, "compare").map(|e| e.value);
        let (preset, defaults) = base_preset(&file, &mut sources)?;
        if let Some(scale) = file.find("network.latency_scale")
            && file.find("network.latency").is_some_and(merge::is_scale)
        {
            let problem = "the latency is scaled twice: by `latency` and by `latency_scale`";
            return Err(ScenarioError::at(&sources, scale.span, "network.latency_scale", problem));
        }
        let tree = merge::over(&defaults, &file);
        sources.preset = Some(defaults);
        let comment = reader::head_comment(text);
        let today = Arc::new(Today {
            tree: tree.clone(),
            sources: sources.clone(),
            library: library.clone(),
            preset: preset.clone(),
        });
        Ok(Self { tree, sources, compare, preset, comment, library: library.clone(), hooks, upgraded, today })
    }

    /// Applies a change written as `path=value`; `option` is what messages call it.
    ///
    /// # Errors
    /// The change is malformed or its path is invalid.
    pub fn set(&mut self, option: &str, text: &str) -> Result<(), ScenarioError> {
        let change = Override::argument(option, text, &mut self.sources)?;
        self.change(&change)
    }

    /// Applies a change permanently.
    ///
    /// # Errors
    /// The change's path is invalid.
    pub fn change(&mut self, change: &Override) -> Result<(), ScenarioError> {
        (self.hooks.check_change)(change, &self.sources)?;
        change.apply(&mut self.tree, &self.sources)
    }

    /// Applies external changes permanently; returns the arms that the scenario is then compared with.
    ///
    /// # Errors
    /// A change is malformed or its path is invalid; two arms have the same name.
    pub fn change_from_outside(&mut self, changes: &Changes) -> Result<Vec<Arm>, ScenarioError> {
        for text in changes.seed.map(|seed| format!("seed={seed}")).iter().chain(&changes.set) {
            let change = Override::argument("--set", text, &mut self.sources)?;
            if change.path == "compare" {
                self.compare = Some(change.value);
            } else {
                self.change(&change)?;
            }
        }
        let mut arms = overrides::arms(self.compare.as_ref(), &self.sources)?;
        for (number, text) in (1..).zip(&changes.vs) {
            let change = Override::argument("--vs", text, &mut self.sources)?;
            arms.push(Arm {
                name: overrides::name_of(text, number),
                span: change.span,
                changes: vec![change],
            });
        }
        for change in arms.iter().flat_map(|arm| &arm.changes) {
            (self.hooks.check_change)(change, &self.sources)?;
        }
        overrides::check_names(&arms, &self.sources)?;
        Ok(arms)
    }

    /// Name of the scenario's main metric, if it names one.
    ///
    /// # Errors
    /// The name is not a metric.
    pub fn answer(&self) -> Result<Option<String>, ScenarioError> {
        Ok(answer::of(&self.tree, &self.sources, self.hooks)?.map(|answer| answer.name))
    }

    /// The metrics that the scenario defines, which no arm or axis can change, and then those of its base's venues and classes.
    ///
    /// # Errors
    /// A definition is invalid.
    pub fn metrics(&self) -> Result<Vec<MetricDefinition>, ScenarioError> {
        let mut definitions = sections::metrics::resolve(&self.tree, &self.sources, self.hooks)?;
        // A base that cannot be resolved is reported when it is needed.
        let base = self.tree.get("economy").and_then(|_| self.resolve("base", &[]).ok());
        definitions.extend(base.iter().flat_map(|(model, _)| by_name::of_model(model)));
        Ok(definitions)
    }

    /// The value at a dotted path after some changes, if there is one.
    ///
    /// # Errors
    /// A change's path is invalid.
    pub fn value(&self, path: &str, changes: &[Override]) -> Result<Option<Node>, ScenarioError> {
        let mut tree = self.tree.clone();
        for change in changes {
            change.apply(&mut tree, &self.sources)?;
        }
        Ok(self.with_defaults(tree).find(path).cloned())
    }

    /// The model with further changes, called `name`, and its warnings.
    ///
    /// # Errors
    /// A value, or something that it names, is invalid; with its location.
    pub fn resolve(&self, name: &str, changes: &[Override]) -> Result<(Model, Vec<Warning>), ScenarioError> {
        let mut tree = self.tree.clone();
        for change in changes {
            (self.hooks.check_change)(change, &self.sources)?;
            sections::metrics::check_unchanged(change, &self.sources)?;
            change.apply(&mut tree, &self.sources)?;
        }
        let (mut model, warnings) = self.model(name, &tree)?;
        // The GUI's form also resolves changes that repair a scenario.
        if !changes.is_empty()
            && model.has_appeal()
            && !model.fits_appeal()
            && let Ok((base, _)) = self.model("base", &self.tree)
        {
            model.continue_from(&base);
        }
        Ok((model, [self.upgraded.clone(), warnings].concat()))
    }

    /// The model of its own tree, or of that tree with changes. Every route to a model leads through here.
    ///
    /// # Errors
    /// As [`Template::resolve`].
    pub fn model(&self, name: &str, tree: &Node) -> Result<(Model, Vec<Warning>), ScenarioError> {
        let resolve = |tree: &Node| {
            resolve::model(name, &self.with_defaults(tree.clone()), &self.sources, &self.library, self.hooks)
        };
        let (mut model, mut warnings) = resolve(tree)?;
        if !model.has_appeal() {
            return Ok((model, warnings));
        }
        let (sources, library, preset) = (self.sources.clone(), self.library.clone(), self.preset.clone());
        let mut changed = Today { tree: tree.clone(), sources, library, preset };
        let outdated = changed.outdated_preset(self.hooks);
        if let Some(fitted) = outdated.as_ref().and_then(|_| changed.clone().fitted()) {
            (model, warnings) = resolve(&fitted.tree)?;
            changed = fitted;
        }
        if model.fits_appeal() {
            let today = outdated.as_ref().unwrap_or(&self.today).assuming(&changed);
            // Where the changes first make the economy, they describe today.
            let today = today.and_then(|today| today.model(self.hooks)).or_else(|| changed.model(self.hooks));
            today.iter().for_each(|today| model.set_origin(today));
        }
        Ok((model, warnings))
    }

    /// A tree with the defaults that follow the question, which is the baseline's in every arm.
    fn with_defaults(&self, mut tree: Node) -> Node {
        if small_l1::applies(&self.tree, &self.preset, &self.sources, self.hooks) {
            small_l1::apply(&mut tree, &self.sources);
        }
        if whole_epochs::applies(&self.tree, &self.sources, self.hooks) {
            whole_epochs::apply(&mut tree, &self.sources);
        }
        tree
    }

    /// The preset's keys that have no effect in this scenario, each with the reason. They draw no warning, because the scenario
    /// does not set them.
    ///
    /// # Errors
    /// As [`Template::resolve`].
    pub fn dormant_keys(&self) -> Result<Vec<Warning>, ScenarioError> {
        let warnings_of = |template: &Self, audits_preset: bool| {
            let (_, all) = resolve::audited(
                "base",
                &template.tree,
                &template.sources,
                &template.library,
                template.hooks,
                audits_preset,
            )?;
            Ok::<_, ScenarioError>(all)
        };
        let text = format!(r#"(version: 2, base: "{}")"#, self.preset);
        let preset =
            Self::read(&text, Path::new(&self.preset), &self.library, Sources::default(), self.hooks)?;
        let (mut of_preset, mut warned, mut dormant) =
            (warnings_of(&preset, true)?, warnings_of(self, false)?, warnings_of(self, true)?);
        // Where the scenario's own warnings are cut off, the rest would pass for the preset's.
        let section = |warning: &Warning| warning.path.split('.').next().map(str::to_owned);
        let mut counts = std::collections::BTreeMap::new();
        warned.iter().for_each(|warning| *counts.entry(section(warning)).or_insert(0) += 1);
        dormant.retain(|warning| {
            counts.get(&section(warning)).is_none_or(|count| *count <= resolve::SECTION_WARNINGS_MAX)
        });
        for all in [&mut of_preset, &mut warned, &mut dormant] {
            all.retain(|warning| warning.kind == super::WarningKind::NoEffect);
        }
        dormant.retain(|warning| warned.iter().all(|other| other.path != warning.path));
        // With another reason, values that would matter in the preset may no longer do so.
        dormant.retain(|warning| {
            of_preset.iter().all(|other| (&other.path, &other.message) != (&warning.path, &warning.message))
        });
        Ok(dormant)
    }

    /// The texts all values come from.
    pub fn sources(&self) -> &Sources {
        &self.sources
    }
}

/// Text of a scenario or sweep file.
///
/// # Errors
/// It cannot be read, or is too long to be one.
pub fn read_text(path: &Path) -> Result<String, ScenarioError> {
    let refuse =
        |problem: String| ScenarioError::new(SourceLocation::whole(path.display().to_string()), "", problem);
    text_file::read(path, reader::MAX_BYTES as u64).map_err(|error| match error {
        TextFileError::Absent => {
            refuse(error.to_string()).help("`lightcone list` shows the scenarios there are")
        }
        _ => refuse(error.to_string()),
    })
}

/// The fields of the scenario in one of `sources`.
///
/// # Errors
/// The text is malformed, or no group of fields.
pub fn read_tree(sources: &Sources, source: u16) -> Result<Node, ScenarioError> {
    let node = reader::read(sources.text(source), source)
        .map_err(|e| ScenarioError::at(sources, e.span, "", e.problem))?;
    let node = match node.value {
        TreeValue::Variant(name, Some(inner)) if matches!(name.as_str(), "Spec" | "Scenario") => *inner,
        _ => node,
    };
    if matches!(node.value, TreeValue::Map(_)) {
        return Ok(node);
    }
    let problem = format!("found {}, expected a scenario: (version: 2, ...)", node.describe());
    Err(ScenarioError::at(sources, node.span, "", problem).help("`lightcone new` writes one to start from"))
}

fn check_version(file: &Node, sources: &Sources) -> Result<(), ScenarioError> {
    let Some(node) = file.get("version") else {
        let problem = "the version of the scenario format is missing";
        return Err(ScenarioError::at(sources, file.span, "version", problem).help("add `version: 2`"));
    };
    if node.value == TreeValue::Number("2".into()) {
        return Ok(());
    }
    let problem = format!("found {}; this program reads versions up to 2", node.describe());
    Err(ScenarioError::at(sources, node.span, "version", problem))
}

/// The preset named by `base`, as a tree.
fn base_preset(file: &Node, sources: &mut Sources) -> Result<(String, Node), ScenarioError> {
    let name = match file.get("base") {
        None => presets::DEFAULT,
        Some(node) => match &node.value {
            TreeValue::Null => presets::DEFAULT,
            TreeValue::Text(name) => name.as_str(),
            _ => {
                let problem = format!("found {}, expected the name of a preset in quotes", node.describe());
                let error = ScenarioError::at(sources, node.span, "base", problem);
                return Err(error.allowed("", presets::all().map(|p| p.name)));
            }
        },
    };
    let Some(preset) = presets::named(name) else {
        let span = file.nearest("base").span;
        let problem = format!("there is no preset `{}`", shorten(name));
        let error = ScenarioError::at(sources, span, "base", problem);
        return Err(error.allowed(name, presets::all().map(|p| p.name)));
    };
    let source = sources.add(SourceKind::Preset, format!("preset \"{name}\""), preset.text);
    let mut tree = read_tree(sources, source)?;
    if tree.get("base").is_some() {
        tree = merge::over(&base_preset(&tree, sources)?.1, &tree);
    }
    Ok((name.to_owned(), tree))
}
