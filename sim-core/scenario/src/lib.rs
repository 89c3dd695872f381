//! Scenario files, and their resolution from a parsed spec into a model.
//!
//! ```text
//! text --reader--> tree --merge (preset < file < --set < arm)--> tree --de--> Spec --resolve--> Model
//! ```
//!
//! * [`spec`]: the file format. Each section is defined in one file of `sections`, or in [`consensus`].
//! * [`reader`], [`tree`], [`de`]: text to tree to types; every value keeps its line number.
//! * [`text_file`]: text decoding. [`template`]: a file merged over its preset, for overrides by path.
//! * [`merge`]: presets, overrides and arms.
//! * [`resolve`], [`library`]: defaults, names, files.
//! * [`shipped`]: built-in files, and the lookup of paths and names.
//! * `answer`: the main metric.
//! * [`save`]: writes interventions back into a file. [`rewrite`]: writes a changed tree back.
//! * [`tokens`]: the tokeniser. [`layout`]: the places of values in a text.
//! * [`describe`]: a model as prose. [`written`]: a model in scenario syntax.
//! * [`settings`], [`inputs`]: differences between two models, by scenario key and by model field.
//! * [`estimate`]: a run's cost.
//! * [`warnings`]: settings without effect. `contradictions`: incompatible settings.
//!
//! | file | job |
//! |---|---|
//! | `data.rs` | published tables, region mixes and hardware classes, compiled in, each with its source |
//! | `sections.rs` | lists what each section's file holds: keys, defaults, bounds, description and warnings |
//! | `sections/beacon.rs` | the keys of mainnet's mechanisms |
//! | `library/artifacts.rs`, `library/state_dump.rs`, `library/broadcast.rs` | read compiled contracts, initial states and Foundry's broadcast files |
//! | `estimate/run.rs` | the only model of a run's cost; `estimate/trials.rs` guesses what protocols do, and `sim-core`'s `cost` measures it |
//! | `hooks.rs` | what resolving asks of the metrics and of the engine |
//! | `registry.rs`, `extensions.rs` | the registered extensions; the reading of their parameters |
//!
//! This crate imports only `sim-model`, and promises nothing to other programs.
//! Invariants: parsing reads no file or environment variable. Resolving does, and copies the data
//! into the model, so a model is self-contained; it is stored with the results. No input causes a panic.

pub mod data;
pub mod answer;
pub mod consensus;
mod contradictions;
pub mod de;
pub mod describe;
pub mod error;
pub mod estimate;
pub mod extensions;
pub mod hooks;
pub mod inputs;
pub mod layout;
pub mod library;
pub mod merge;

pub mod overrides;
pub mod presets;
pub mod reader;
pub mod registry;
pub mod resolve;
pub mod rewrite;
pub mod save;
pub mod sections;
pub mod settings;
pub mod shipped;
pub mod spec;
pub mod tokens;
pub mod template;
pub mod text_file;
pub mod tree;
pub mod warnings;
pub mod written;

// The derived keys refer to `crate::keys`.
use sim_model::keys;

pub use error::{ScenarioError, Warning};
pub use library::Library;
pub use template::Template;
pub use warnings::WarningKind;

/// Extracts the question from the lines of a header comment.
pub fn question_of(comment: &[String]) -> Option<&str> {
    comment.iter().find_map(|line| line.strip_prefix("Question:")).map(str::trim)
}
