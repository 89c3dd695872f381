//! Scenario files, and their resolution from a parsed spec into a model.
//!
//! ```text
//! text --reader--> tree --merge (preset < file < --set < arm)--> tree --de--> Spec --resolve--> Model
//! ```
//!
//! * [`model`]: the complete description of one run. [`plan`]: the parameters of which it consists.
//! * [`spec`]: the file format. Each section is defined in one file of `sections`, or in [`consensus`].
//! * [`units`]: quantities with units, parsed exactly into integers.
//! * [`reader`], [`tree`], [`de`]: text to tree to types; every value keeps its line number.
//! * [`text_file`]: text decoding. [`template`]: a file merged over its preset, for overrides by path.
//! * [`merge`]: presets, overrides and arms. [`intervention`]: changes during a run.
//! * [`resolve`], [`library`], [`limits`]: defaults, names, files, bounds.
//! * [`shipped`]: built-in files, and the lookup of paths and names. [`link`]: a scenario in a URL.
//! * `answer`: the main metric. [`metrics`]: those that a scenario defines. [`notes`]: a file's question and notes.
//! * [`save`]: writes interventions back into a file. [`tokens`]: the tokeniser.
//! * [`describe`]: a model as prose. [`written`]: a model in scenario syntax.
//! * [`settings`], [`inputs`]: differences between two models, by scenario key and by model field.
//! * [`estimate`]: a run's cost. [`explain`]: help on keys.
//! * [`warnings`]: settings without effect. `contradictions`: incompatible settings.
//!
//! | file | job |
//! |---|---|
//! | `sections.rs` | lists what each section's file holds: keys, defaults, bounds, description and warnings |
//! | `sections/beacon.rs` | the keys of mainnet's mechanisms |
//! | `model/origin.rs` | the model of the base from whose equilibrium an arm continues, kept inside the arm's model so that it is self-contained |
//! | `model/frontier.rs` | limits a chain, while it is resolved, to what its validators sustain |
//! | `placement.rs` | the regions, hardware and roles of nodes, including the machines of rollups; followers are nodes outside the overlay |
//! | `population.rs` | evaluates selectors before a run |
//! | `downtime.rs` | which nodes are down, for the engine, the results and the warnings alike |
//! | `formula.rs` | reads expressions over a block |
//! | `metrics.rs` | checks the expressions of user-defined metrics against the tables' columns |
//! | `library/artifacts.rs`, `library/state_dump.rs`, `library/broadcast.rs` | read compiled contracts, initial states and Foundry's broadcast files |
//! | `estimate/run.rs` | the only model of a run's cost; `estimate/trials.rs` guesses what protocols do, and `simulation/cost/piece.rs` measures it |
//! | `hooks.rs` | what resolving asks of the metrics and of the engine |
//! | `registry.rs`, `extensions.rs` | the registered extensions; the reading of their parameters |
//! | `proposals.rs` | three dissemination protocols that are built-in extensions: `MeshAnnounce`, `Preamble` and `Rlnc` |
//!
//! May import all lower modules. Invariants: parsing reads no file or environment variable. Resolving does, and copies the data
//! into the model, so a model is self-contained; it is stored with the results. No input causes a panic.

pub(crate) mod answer;
pub(crate) mod churn;
pub mod consensus;
pub(crate) mod formula;
pub mod contracts;
mod contradictions;
pub mod de;
pub mod describe;
pub(crate) mod downtime;
pub mod error;
pub mod estimate;
pub mod explain;
mod extensions;
pub(crate) mod hooks;
pub mod inputs;
pub mod intervention;
pub mod library;
pub mod limits;
pub mod link;
pub mod merge;

pub mod model;
pub mod metrics;
pub mod notes;
pub mod overrides;
pub(crate) mod placement;
pub mod plan;
pub mod population;
pub mod presets;
mod proposals;
pub mod reader;
pub(crate) mod registry;
pub mod resolve;
pub mod save;
mod sections;
pub mod settings;
pub mod shipped;
pub mod spec;
pub mod tokens;
pub mod template;
pub mod text_file;
pub mod tree;
pub mod warnings;
pub mod written;

pub use crate::keys::units;
pub use error::{ScenarioError, Warning};
pub use library::Library;
pub use template::Template;
pub use warnings::WarningKind;

use model::Model;
use std::path::{Path, PathBuf};

use warnings::arms::Run;

/// A resolved scenario: the base run and the arms it is compared with.
///
/// Each arm differs from the base only by its overrides and has the same seed. Arms are therefore paired: they draw the same
/// random numbers and, unless the overrides change the workload, the same transactions.
#[derive(Clone, Debug, PartialEq)]
pub struct Scenario {
    /// Path of the file.
    pub path: PathBuf,
    /// Lines of the file's header comment, which states its question.
    pub comment: Vec<String>,
    /// Name of the preset it starts from.
    pub preset: String,
    /// The base run, named `base`.
    pub base: Model,
    /// The other arms, in the order of `compare`, then of `--vs`.
    pub arms: Vec<Model>,
    /// Warnings to check before trusting a result.
    pub warnings: Vec<Warning>,
    /// Name of its main metric, if it sets one.
    pub answer: Option<String>,
    /// The number of seeds with which `lightcone run` repeats every arm.
    pub replications: u32,
}

/// Overrides applied when a scenario is loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// `path=value` applied to the base, and so to every arm (`--set`); `compare=[..]` replaces the arms.
    pub set: Vec<String>,
    /// `path=value`, each a further arm (`--vs`).
    pub vs: Vec<String>,
    /// Replaces the seed (`--seed`).
    pub seed: Option<u64>,
}

impl Scenario {
    /// Resolves the base and the arms. `check_answer` refuses a main metric that none of their models can give.
    pub(crate) fn resolve(
        mut template: Template,
        path: &Path,
        changes: &Changes,
        check_answer: impl Fn(&str, &[&Model]) -> Result<(), String>,
    ) -> Result<Self, ScenarioError> {
        let arms = template.change_from_outside(changes)?;
        let answer = template.answer()?;
        let Template { tree, sources, preset, comment, library, hooks, .. } = template;

        let run = |name: &str, tree: tree::Node| {
            resolve::model(name, &tree, &sources, &library, hooks).map(|(model, warnings)| Run {
                model,
                tree,
                warnings,
            })
        };
        let base = run("base", tree)?;
        let (mut runs, mut of_pairs) = (Vec::new(), Vec::new());
        for arm in &arms {
            let mut changed = base.tree.clone();
            for change in &arm.changes {
                sections::metrics::check_unchanged(change, &sources)?;
                change.apply(&mut changed, &sources)?;
            }
            let arm_run = run(&arm.name, changed)?;
            of_pairs.extend(warnings::arms::of_pair(&base.model, &arm_run.model, arm, &sources));
            runs.push(arm_run);
        }
        let warnings = [warnings::arms::of_all(&base, &runs), of_pairs].concat();
        let Run { model: base, tree, .. } = base;
        let mut models: Vec<Model> = runs.into_iter().map(|run| run.model).collect();
        models.iter_mut().for_each(|model| model.set_origin(&base));
        let all: Vec<&Model> = models.iter().chain([&base]).collect();
        if let Some(Err(problem)) = answer.as_ref().map(|name| check_answer(name, &all)) {
            return Err(ScenarioError::at(&sources, tree.nearest("answer").span, "answer", problem));
        }
        // Resolving the base has checked its range.
        let replications =
            extensions::spec::<spec::Spec>(&tree, &sources, "")?.run.replications.unwrap_or(1) as u32;
        Ok(Self {
            path: path.to_path_buf(),
            comment,
            preset,
            base,
            arms: models,
            warnings,
            answer,
            replications,
        })
    }

    /// The model of the base run.
    pub fn model(&self) -> Model {
        self.base.clone()
    }

    /// The models of the base and the arms.
    pub fn models(&self) -> Vec<Model> {
        self.plans().cloned().collect()
    }

    /// The same, without copying them.
    pub fn plans(&self) -> impl Iterator<Item = &Model> {
        std::iter::once(&self.base).chain(&self.arms)
    }

    /// The header comment's line that starts with `Question:`, without that prefix.
    pub fn question(&self) -> Option<&str> {
        question_of(&self.comment)
    }
}

/// Extracts the question from the lines of a header comment.
pub fn question_of(comment: &[String]) -> Option<&str> {
    comment.iter().find_map(|line| line.strip_prefix("Question:")).map(str::trim)
}
