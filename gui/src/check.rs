//! From a text to a scenario, or to what is wrong with it and where.

use crate::browser::{browser, instead};
use sim_core::link::needed_file;
use sim_core::sweep::replicated::estimated_cpu_s;
use sim_core::{Changes, Library, Model, Scenario, ScenarioError};
use sim_model::keys::tree::Node;
use sim_scenario::error::SourceLocation;
use sim_scenario::estimate::{MEMORY_VARIABLE, TooLarge, available_bytes, cpu_s, estimate};
use sim_scenario::written::written;
use std::path::Path;

/// An error or a warning in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Whether it prevents a run.
    pub fatal: bool,
    /// Line from 1; 0: nowhere in this text.
    pub line: u32,
    /// Column from 1, in characters.
    pub column: u32,
    /// The key that it is about; empty for the text as a whole.
    pub path: String,
    /// What is wrong and what is allowed.
    pub text: String,
    /// The suggested replacement for the word there.
    pub meant: Option<String>,
}

/// The result of checking a text.
#[derive(Debug)]
pub struct Checked {
    /// The scenario, if it can be run here.
    pub scenario: Option<Box<Scenario>>,
    /// Every value of its base, with the defaults filled in.
    pub in_effect: Option<Node>,
    /// Estimates of the CPU time of one run of its base, and of all its runs, s.
    pub cpu_s: Option<[f64; 2]>,
    /// The worst first.
    pub problems: Vec<Problem>,
    /// Why it cannot be run, in full.
    pub refusal: Option<String>,
}

/// An error without its place and its excerpt.
pub fn in_words(error: &ScenarioError) -> String {
    let (details, mut text) = (error.details(), String::new());
    if !details.path.is_empty() {
        text += &format!("{}: ", details.path);
    }
    text += &details.problem;
    if let Some(name) = &details.suggestion {
        text += &format!("; did you mean `{name}`?");
    }
    if !details.allowed.is_empty() {
        text += &format!(" Allowed: {}.", details.allowed.join(", "));
    }
    if let Some(help) = &details.help {
        text += &format!(" ({help})");
    }
    text
}

/// From this estimate on, a run gets a warning where the available memory is unknown, bytes.
const LARGE_BYTES: u64 = 2 << 30;

fn name(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// Checks that a model of the scenario at `path` can be run here.
///
/// # Errors
/// It is too large, in words.
pub fn fits(model: &Model, path: &Path) -> Result<(), String> {
    estimate(model).check(&model.name, available_bytes()).map_err(|error| match error {
        TooLarge::Memory { .. } if browser().is_some() => {
            format!("This run is too large for a browser: {error}. {}", instead(&name(path)))
        }
        _ => error.to_string(),
    })
}

fn refused(text: String, path: &Path, mut problems: Vec<Problem>) -> Checked {
    let refusal = Some(format!("{}: {text}", path.display()));
    problems.insert(0, Problem { fatal: true, line: 0, column: 0, path: String::new(), text, meant: None });
    Checked { scenario: None, in_effect: None, cpu_s: None, problems, refusal }
}

/// Reads a text as the file at `path`.
pub fn check(text: &str, path: &Path) -> Checked {
    let here = |place: &SourceLocation| place.source == path.display().to_string() && place.line > 0;
    let scenario = match Scenario::parse(text, path, &Library::of(path), &Changes::default()) {
        Ok(scenario) => scenario,
        Err(error) => {
            if let Some(file) = browser().and_then(|_| needed_file(text)) {
                let why =
                    format!("It reads `{file}`, and a browser cannot read files. {}", instead(&name(path)));
                return refused(why, path, Vec::new());
            }
            let details = error.details();
            let (line, column) =
                if here(&details.place) { (details.place.line, details.place.column) } else { (0, 0) };
            let mut text = String::new();
            if line == 0 {
                text += &format!("{}: ", details.place);
            }
            text += &in_words(&error);
            let (path, meant) = (details.path.clone(), details.suggestion.clone());
            let problem = Problem { fatal: true, line, column, path, text, meant };
            return Checked {
                scenario: None,
                in_effect: None,
                cpu_s: None,
                problems: vec![problem],
                refusal: Some(error.to_string()),
            };
        }
    };
    let mut problems = Vec::new();
    for warning in &scenario.warnings {
        let (line, column) =
            if here(&warning.place) { (warning.place.line, warning.place.column) } else { (0, 0) };
        let text = format!("{}: {}", warning.path, warning.message);
        problems.push(Problem { fatal: false, line, column, path: warning.path.clone(), text, meant: None });
    }
    if let Err(why) = fits(&scenario.base, path) {
        return refused(why, path, problems);
    }
    if available_bytes().is_none() && estimate(&scenario.base).memory_bytes > LARGE_BYTES {
        let text = format!(
            "This run needs over 2 GiB, and the available memory is unknown. Set {MEMORY_VARIABLE} to have it checked."
        );
        problems.push(Problem { fatal: false, line: 0, column: 0, path: String::new(), text, meant: None });
    }
    let cpu_s = Some([cpu_s(&scenario.base, false), estimated_cpu_s(&scenario)]);
    let in_effect = Some(written(&scenario.base));
    Checked { scenario: Some(Box::new(scenario)), in_effect, cpu_s, problems, refusal: None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_is_found_at_its_place_with_what_was_meant() {
        let text = "// Mine.\n(\n  version: 1,\n  nodes: (cuont: 60),\n)";
        let checked = check(text, Path::new("a.ron"));
        let problem = &checked.problems[0];
        assert!(checked.scenario.is_none() && problem.fatal);
        assert_eq!((problem.line, problem.column), (4, 11), "{problem:?}");
        assert_eq!(problem.meant.as_deref(), Some("count"));
        assert!(problem.text.contains("cuont"), "{}", problem.text);
        let sound = check(&text.replace("cuont", "count"), Path::new("a.ron"));
        assert!(sound.scenario.is_some() && sound.refusal.is_none(), "{:?}", sound.problems);
    }

    #[test]
    fn what_is_too_large_for_the_machine_is_refused_with_the_number() {
        let text = "(version: 1, nodes: (count: 9000000), run: (blocks: 900000))";
        let checked = check(text, Path::new("a.ron"));
        assert!(checked.scenario.is_none());
        let refusal = checked.refusal.expect("it is refused");
        assert!(refusal.contains("events") || refusal.contains("GiB"), "{refusal}");
    }
}
