//! Generated studies. A page in `docs/studies` or `validation/report` has hand-written text, and parts between markers that a [`Study`] writes:
//!
//! ```text
//! <!-- generated: NAME -->
//! <!-- end -->
//! ```
//!
//! `docs/studies/studies.ron` describes these parts. The README repeats a part under the marker `PAGE/NAME`, and sentences
//! [quote single values](quotes).
//!
//! The part `provenance` holds a fingerprint of the digests of a few short runs. A page is stale when the simulator no longer
//! gives them. `docs/studies/hashes.txt` holds a hash of every part and figure, which reveals an edit without any run.

mod arms;
mod episodes;
mod frontier;
mod gossipsub;
mod jobs;
mod hashes;
mod limits;
mod pages;
mod presets;
pub mod quotes;
mod sweeps;
mod transport;

pub use hashes::edits;

use anyhow::{Context, Result, anyhow};
use sim_core::live::format::quoted;
use sim_core::{Model, Monitor, run_models};
use sim_model::records::warnings::RunWarning;
use sim_report::inference::{Interval, Intervals};
use sim_report::metrics::REGISTRY;
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

/// The folders of the pages: the manual's, which also holds the files that all studies share, and that of the validation's report.
const FOLDERS: [&str; 2] = ["docs/studies", "validation/report"];

/// The page of a study, in the first folder that has it.
fn page_of(root: &Path, study: &str) -> PathBuf {
    let pages = FOLDERS.map(|folder| root.join(folder).join(format!("{study}.md")));
    pages.iter().find(|page| page.is_file()).unwrap_or(&pages[0]).clone()
}

/// Where studies are run.
pub struct Lab {
    /// The repository.
    pub root: PathBuf,
    /// The folder in which runs are kept.
    pub runs: PathBuf,
    /// The number of concurrent runs.
    pub jobs: NonZeroUsize,
}

impl Lab {
    fn scenario(&self, name: &str) -> PathBuf {
        self.root.join(format!("scenarios/{name}.ron"))
    }

    fn shared_file(&self, name: &str) -> PathBuf {
        self.root.join(FOLDERS[0]).join(name)
    }

    /// The page of a study. Its figures lie beside it.
    pub fn page(&self, study: &str) -> PathBuf {
        page_of(&self.root, study)
    }
}

/// Files beside a page, such as figures, by name.
pub type Files = Vec<(String, String)>;

/// What a study generates.
#[derive(Default)]
pub struct Results {
    /// Markdown by the name of its marker.
    pub parts: Vec<(String, String)>,
    /// Its figures.
    pub files: Files,
    /// A sentence on the seeds.
    pub seeds: String,
}

/// A study whose results are generated.
pub trait Study {
    /// The name of its page.
    fn name(&self) -> &str;

    /// The markers that its page needs, as far as they are known before it is run.
    fn markers(&self) -> Vec<&str> {
        Vec::new()
    }

    /// The commands of `lightcone` that make the runs of its parts, which its page has to give.
    fn commands(&self) -> Vec<String> {
        Vec::new()
    }

    /// Short runs that exercise every part of the model on which its results rest.
    ///
    /// # Errors
    /// A scenario is not valid.
    fn samples(&self, lab: &Lab) -> Result<Vec<Model>>;

    /// Runs it.
    ///
    /// # Errors
    /// A scenario is not valid, or a run failed.
    fn run(&self, lab: &Lab) -> Result<Results>;
}

/// All generated studies.
///
/// # Errors
/// `studies.ron` cannot be read.
pub fn all(lab: &Lab) -> Result<Vec<Box<dyn Study>>> {
    let described = pages::read(lab)?.into_iter().map(|page| Box::new(page) as Box<dyn Study>);
    let coded: [Box<dyn Study>; 3] =
        [Box::new(transport::Transport), Box::new(gossipsub::Gossipsub), Box::new(frontier::MainnetFrontier)];
    Ok(described.chain(coded).collect())
}

/// Runs a study, and rewrites its page and figures.
///
/// # Errors
/// It could not be run, or its page lacks a marker.
pub fn rewrite(study: &dyn Study, lab: &Lab) -> Result<()> {
    let name = study.name();
    let path = lab.page(name);
    let read = || fs::read_to_string(&path).with_context(|| path.display().to_string());
    let lacks = |marker: &str| anyhow!("{name}.md has no generated part `{marker}`");
    for marker in study.markers().into_iter().chain(["provenance"]) {
        with_part(&read()?, marker, "").ok_or_else(|| lacks(marker))?;
    }
    let (fingerprint, results) = (fingerprint(study, lab)?, study.run(lab)?);
    let provenance = format!(
        "{} Intervals are 95 % confidence intervals. Fingerprint of the digests: `{fingerprint}`. To regenerate the results:\n```sh\n\
         cargo run --release -p validation --bin studies {name}\n```",
        results.seeds
    );
    let mut page = read()?;
    for (marker, text) in results.parts.iter().chain([&("provenance".to_owned(), provenance)]) {
        page = with_part(&page, marker, text).ok_or_else(|| lacks(marker))?;
    }
    let readme = lab.root.join("README.md");
    for (marker, text) in &results.parts {
        let repeated = fs::read_to_string(&readme)
            .ok()
            .and_then(|readme_text| with_part(&readme_text, &format!("{name}/{marker}"), text));
        repeated.map_or(Ok(()), |repeated| fs::write(&readme, repeated)).context("README.md")?;
    }
    for (file, contents) in &results.files {
        fs::write(path.with_file_name(file), contents).with_context(|| file.clone())?;
    }
    fs::write(&path, page).with_context(|| path.display().to_string())?;
    hashes::record(lab, name, &results.files)
}

/// Whether the simulator still gives the digests from which a study's page was written.
///
/// # Errors
/// The page cannot be read, or a run failed.
pub fn is_current(study: &dyn Study, lab: &Lab) -> Result<bool> {
    let path = lab.page(study.name());
    let page = fs::read_to_string(&path).with_context(|| path.display().to_string())?;
    Ok(page.contains(&format!("`{}`", fingerprint(study, lab)?)))
}

/// A hash of the digests and the metrics of a study's samples. The metrics reveal a change to their definitions.
fn fingerprint(study: &dyn Study, lab: &Lab) -> Result<String> {
    let models = study.samples(lab)?;
    anyhow::ensure!(!models.is_empty(), "a study needs a sample");
    let mut text = String::new();
    for record in run_models(&models, lab.jobs, &Monitor::new(models.len()))? {
        let metrics = sim_core::summarise(&record).metrics.metrics;
        // A new metric at the end of the registry must not make every page stale.
        let numbers: Vec<_> = REGISTRY.iter().take(METRICS).map(|metric| metrics[metric.name()]).collect();
        text += &format!("{} {numbers:?}\n", record.digest);
    }
    Ok(hashes::hash(&text))
}

/// The metrics that enter a fingerprint.
const METRICS: usize = 87;

pub(crate) const START: &str = "<!-- generated: ";
pub(crate) const END: &str = "<!-- end -->";

/// A page with new text between the markers of a part; `None` if it has no such part.
fn with_part(page: &str, marker: &str, text: &str) -> Option<String> {
    let start = format!("{START}{marker} -->");
    let (before, rest) = page.split_once(&start)?;
    let after = &rest[rest.find(END)?..];
    Some(format!("{before}{start}\n{}\n{after}", text.trim_end()))
}

/// An option of a command, once for each of its values.
fn options(name: &str, values: &[String]) -> String {
    values.iter().map(|value| format!(" --{name} {}", quoted(value))).collect()
}

/// A Markdown table.
pub(crate) fn table(headings: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let mut text = format!("| {} |\n|{}\n", headings.join(" | "), "---|".repeat(headings.len()));
    rows.into_iter().for_each(|row| text += &format!("| {} |\n", row.join(" | ")));
    text
}

/// The serious warnings of some runs, as a list that follows a table; empty if there are none.
fn serious(warnings: &[RunWarning]) -> String {
    let items =
        warnings.iter().filter(|warning| warning.kind.is_serious()).map(|warning| format!("\n- {warning}"));
    let items: String = items.collect();
    if items.is_empty() { items } else { format!("\n\nThe runs have these warnings:\n{items}") }
}

/// A Markdown table whose first row holds the headings.
fn markdown(mut rows: Vec<Vec<String>>) -> String {
    let headings = rows.remove(0);
    table(&headings.iter().map(String::as_str).collect::<Vec<_>>(), rows)
}

/// The mean of some values with its 95 % confidence interval, to the digits that the interval justifies. An interval that
/// rounds to zero is left out.
fn with_interval(values: &[f64]) -> String {
    let Some(Interval { mean, half, .. }) = Intervals::new(0.95).of(values) else {
        return "no value".to_owned();
    };
    let half = half.unwrap_or(0.0);
    let digits = [2.5, 0.25].into_iter().take_while(|least| half.max(mean.abs() / 100.0) < *least).count();
    // Adding zero turns a rounded -0 into 0.
    let mean = (mean * [1.0, 10.0, 100.0][digits]).round() / [1.0, 10.0, 100.0][digits] + 0.0;
    let half = format!(" ± {half:.digits$}");
    format!("{mean:.digits$}{}", if half.contains(|digit| ('1'..='9').contains(&digit)) { &half } else { "" })
}
