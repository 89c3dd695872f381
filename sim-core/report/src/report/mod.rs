//! `report.html`: one self-contained page: the question, the answer, key figures, figures, configuration.
//!
//! Style and drawings are inline; nothing is loaded from anywhere, there are no scripts. It holds nothing
//! about the host, so that the same records give the same page. A printout has everything that the screen shows on request: no table
//! overflows and no plot is cut.

mod calls;
mod cores;
pub mod document;
pub mod key_figures;
pub mod section;
pub mod warnings;

#[doc(hidden)]
pub use document::document;
pub use document::file_link;

use super::analysis::Analysis;
use super::answer::facts::capital;
use super::figures::{Figure, chosen};
use super::model_error;
use super::plot::theme;
use maud::{Html, html};
use section::Section;
use sim_model::model::Model;
use sim_model::model::changes::Changes;
use sim_model::model::notes::Notes;
use sim_model::records::format::{count, percent, prose};
use sim_model::records::record::{Resource, RunRecord};
use sim_model::records::verdict::{self, Verdict};

/// The most figures on a page.
pub const FIGURES_MAX: usize = 8;

/// The text that accompanies the numbers, and how plots are drawn. A [`ReportMeta`] becomes one with `into`.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Report {
    /// What the caller knows about a run and the records do not.
    pub meta: ReportMeta,
    /// The overrides of the scenario file, as typed. The notes describe the file as written.
    pub changed: Vec<String>,
    /// Plots in `plots/` are for a paper: without titles, in its font and width.
    pub plain_plots: bool,
    /// A sentence on what is missing, if the runs were cancelled.
    pub partial: Option<String>,
    /// The threads that write the folder; `None` for one.
    pub threads: Option<std::num::NonZeroUsize>,
}

impl From<ReportMeta> for Report {
    fn from(meta: ReportMeta) -> Self {
        Self { meta, ..Self::default() }
    }
}

impl Report {
    /// The same, of a scenario that was loaded with `changes`.
    #[must_use]
    pub fn changed(self, changes: &Changes) -> Self {
        let option = |name: &'static str| move |text: &String| format!("{name} {text}");
        let seed = changes.seed.map(|seed| format!("--seed {seed}"));
        let set = changes.set.iter().map(option("--set"));
        let changed = set.chain(changes.vs.iter().map(option("--vs"))).chain(seed).collect();
        Self { changed, ..self }
    }

    /// The same with plots for a paper, or with titles.
    #[must_use]
    pub fn plain_plots(self, plain_plots: bool) -> Self {
        Self { plain_plots, ..self }
    }
}

impl<'a> From<&'a Figure> for Section<'a> {
    fn from(Figure { name, title, see, how, svg, table }: &'a Figure) -> Self {
        Self { name, title, see, how, svg, table }
    }
}

/// The page. `written` gives a model as a scenario file.
pub fn page(
    records: &[RunRecord],
    analysis: &Analysis,
    report: &Report,
    figures: &[Figure],
    written: fn(&Model) -> String,
) -> String {
    let meta = &report.meta;
    let notes = Notes::of(&meta.question);
    let [of_runs, remarks] = warnings::with_remarks(analysis);
    let warnings: Vec<String> = meta.warnings.iter().cloned().chain(of_runs).collect();
    let shown = chosen(records, &analysis.table, figures);
    let mut sections = (1..).zip(&shown).map(|(number, figure)| {
        let seeds = if figure.covers_all_seeds() { analysis.table.seeds.len() } else { 1 };
        Section::from(*figure).markup(Some(number), &conditions(records, report, seeds))
    });
    let body = html! {
        (heading(report, &notes))
        p.answer { (prose(&analysis.sentence(&meta.question))) }
        p.small { (prose(&model_error::line(analysis.table.main_metric()))) }
        (table(analysis, warnings.len()))
        (sections.next().unwrap_or_default())
        (contents(&shown, !warnings.is_empty()))
        (answer(analysis))
        @if let Some(base) = analysis.arms.first().filter(|base| base.verdict.blocks > 0 && base.rollups.is_none()) {
            (bottleneck_shares(&base.verdict))
        }
        div id="warnings" { (warnings::markup(&warnings)) }
        h2 id="key-figures" { "Key figures" }
        @if analysis.table.arms.iter().any(|row| row.estimates.iter().any(|estimate| estimate.low.is_some())) {
            p.small { "These values come from the first seed, so small changes may be noise." }
        }
        (key_figures::markup(analysis))
        (slot_figures(records, analysis))
        (calls::markup(records))
        @if !notes.paragraphs.is_empty() || !remarks.is_empty() {
            h2 id="notes" { "Notes" }
            @for paragraph in &notes.paragraphs { p.note { (paragraph) } }
            @for remark in &remarks { p.note { (prose(&capital(remark.trim_end_matches('.')))) "." } }
        }
        @for section in sections { (section) }
        (section::links(figures.iter().filter(|figure| !shown.contains(figure)).map(|figure| (figure.name, figure.title.as_str()))))
        (configuration(records, meta, written))
    };
    document(&meta.scenario_name, &meta.scenario_name, body)
}

/// The question, and what the command line changed in the scenario.
fn heading(report: &Report, notes: &Notes) -> Html {
    let heading = if notes.question.is_empty() { &report.meta.scenario_name } else { &notes.question };
    // The header of a preset is a description, of which the first sentence is enough.
    let heading = heading
        .split_inclusive(". ")
        .next()
        .filter(|_| !heading.ends_with('?'))
        .map_or(&heading[..], str::trim_end);
    let lead = if *notes == Notes::default() {
        "This run changed the file: "
    } else {
        "Question and notes describe the file as written; this run changed it: "
    };
    html! {
        @if !heading.is_empty() { h1 { (prose(heading)) } }
        @if let Some(partial) = &report.partial { p.changed { strong { (prose(partial)) } } }
        @if !report.changed.is_empty() {
            p.changed {
                (lead)
                @for (n, change) in report.changed.iter().enumerate() { @if n > 0 { ", " } code { (change) } }
                "."
            }
        }
    }
}

/// The table of arms, which leaves room for the first figure on the first screen.
fn table(Analysis { table, .. }: &Analysis, warnings: usize) -> Html {
    let rows = table.cells();
    html! {
        @if !table.metrics.is_empty() {
            div.scroll { table.arms {
                thead { tr { @for (name, words) in rows[0].iter().zip(table.headings()) { th title=(name) { (words) } } } }
                tbody { @for row in &rows[1..] { tr { @for cell in row { td { (cell) } } } } }
            } }
        }
        @if warnings > 0 {
            p.changed { a href="#warnings" { "Read " @if warnings == 1 { "the warning" } @else { "the " (warnings) " warnings" } } " before quoting this." }
        }
    }
}

fn contents(figures: &[&Figure], has_warnings: bool) -> Html {
    html! {
        nav aria-label="Contents" {
            b { "Contents" }
            ul {
                li { a href="#answer" { "The answer in words" } }
                @if has_warnings { li { a href="#warnings" { "Warnings" } } }
                li { a href="#key-figures" { "Key figures" } }
                @for (number, figure) in (1..).zip(figures) {
                    li { a href={ "#" (figure.name) } { "Figure " (number) ". " (figure.title) } }
                }
                li { a href="#configuration" { "Configuration" } }
            }
        }
    }
}

/// The bottleneck with its evidence, and the sentences about the baseline. The arms in words are folded away.
fn answer(analysis: &Analysis) -> Html {
    let Analysis { answer, table, .. } = analysis;
    html! {
        h2 id="answer" { "The answer in words" }
        @if let Some(subject) = table.subject() { p.small { (prose(&subject)) " " (prose(&table.precision())) } }
        @if analysis.has_bottleneck() { p.more { (prose(&answer.bottleneck)) " " (prose(&answer.evidence)) } }
        @if table.seeds.len() > 1 { p.changed { "Everything below describes the first seed." } }
        @for text in answer.base.iter().chain(&answer.limits).chain(&answer.beyond) { p.more { (prose(text)) } }
        @if !answer.finality.is_empty() { p.more { (prose(&answer.finality)) } }
        @if !answer.arms.is_empty() {
            details {
                summary { "The arms in words" }
                dl.more { @for arm in &answer.arms { dt { (arm.arm) } dd { (prose(&arm.text)) } } }
            }
        }
        p.detail { (prose(&answer.detail)) }
    }
}

/// The baseline's slots, if its chain has mechanisms of the preset `mainnet`.
fn slot_figures(records: &[RunRecord], analysis: &Analysis) -> Html {
    let figures = records
        .first()
        .zip(analysis.arms.first())
        .map_or_else(Vec::new, |(run, summary)| super::slots::figures(run, summary));
    html! {
        @if !figures.is_empty() {
            h2 id="slots" { "The slots of the baseline" }
            div.scroll { table {
                thead { tr { th { "figure" } th { "value" } th { "origin" } } }
                tbody {
                    @for figure in &figures {
                        tr { td { (figure.label) } td { (figure.value) } td { (if figure.is_input { "input" } else { "result" }) } }
                    }
                }
            } }
            p.small { "Times count from the slot's start. An input is drawn from what the scenario puts in, so it is no evidence for the model." }
        }
    }
}

/// One bar with the share of blocks by bottleneck, repeated in words for segments too small for a label.
fn bottleneck_shares(verdict: &Verdict) -> Html {
    let bound: Vec<(Resource, f64)> = Resource::ALL
        .into_iter()
        .zip(verdict.bound_blocks)
        .filter(|(_, bound)| *bound > 0)
        .map(|(resource, bound)| (resource, bound as f64 / verdict.blocks as f64))
        .collect();
    let words: Vec<String> =
        bound.iter().map(|(resource, share)| format!("{} {}", resource.name(), percent(*share))).collect();
    html! {
        div.shares aria-hidden="true" {
            @for (resource, share) in bound {
                span style=(format!("width:{:.2}%;background:{}", share * 100.0, theme::resource_colour(resource))) {
                    @if share >= 0.12 { (resource.name()) }
                }
            }
        }
        p.small {
            "Share of the blocks in which each resource is the largest part of the delay: " (prose(&words.join(", "))) ". " (verdict::DEFINITION)
            @if verdict.unresolved > 0 {
                " " (verdict.unresolved) " further blocks never reached 2/3 of the stake, or took no time."
            }
        }
    }
}

/// What every caption ends with, so that it can stand alone.
fn conditions(records: &[RunRecord], Report { meta, partial, .. }: &Report, means_of: usize) -> String {
    let blocks = |record: &RunRecord| match (partial, record.measurement(0)) {
        (Some(_), measured) => measured.last_slot + 1 - measured.first_slot,
        (None, _) => record.model.run.blocks,
    };
    let range = |value: &dyn Fn(&RunRecord) -> u64| {
        let values = || records.iter().map(value);
        match (values().min().unwrap_or(0), values().max().unwrap_or(0)) {
            (low, high) if low == high => count(low),
            (low, high) => format!("{} to {}", count(low), count(high)),
        }
    };
    let seeds = || records.iter().map(|record| record.model.seed);
    let one_seed = seeds().all(|seed| Some(seed) == seeds().next());
    let seed = seeds().next().filter(|_| one_seed).map_or_else(String::new, |seed| match means_of {
        0 | 1 => format!(", seed {seed}"),
        _ => format!(", {means_of} seeds from {seed}"),
    });
    if records.iter().any(|record| record.model.run.is_forecast) {
        return format!("Lightcone {}, {}: a forecast{seed}.", meta.version, meta.scenario_name);
    }
    format!(
        "Lightcone {}, {}: {} nodes, {} blocks{seed}{}.",
        meta.version,
        meta.scenario_name,
        range(&|record| record.nodes.len() as u64),
        range(&|record| blocks(record).into()),
        if partial.is_some() { ", partial result" } else { "" },
    )
}

fn configuration(records: &[RunRecord], meta: &ReportMeta, written: fn(&Model) -> String) -> Html {
    const HEADS: [&str; 8] =
        ["arm", "seed", "digest", "events", "nodes", "connections", "mean degree", "diameter (hops)"];
    let cells = |record: &RunRecord| {
        [
            record.model.name.clone(),
            record.model.seed.to_string(),
            record.digest.clone(),
            count(record.events),
            count(record.nodes.len() as u64),
            count(record.topology.edges),
            format!("{:.2}", record.topology.degree_mean),
            record.topology.diameter_hops.to_string(),
        ]
    };
    html! {
        h2 id="configuration" { "Configuration and reproduction" }
        pre { (meta.command_line) }
        p.small {
            "Lightcone " (meta.version) ". The same command gives the same digests on any machine; tables are described in \
             SCHEMA.md beside this page."
        }
        table.runs {
            thead { tr { @for head in HEADS { th { (head) } } } }
            tbody { @for record in records {
                tr { @for (head, cell) in HEADS.into_iter().zip(cells(record)) {
                    td data-of=(head) { @if head == "digest" { code { (cell) } } @else { (cell) } }
                } }
            } }
        }
        @for record in records {
            details {
                summary { "Every value of " code { (record.model.name) } ", as a scenario file" }
                pre { (written(&record.model)) }
            }
        }
    }
}

/// Information about a run that its records do not hold.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReportMeta {
    /// Name of the scenario (its file stem).
    pub scenario_name: String,
    /// Header comment of the scenario: question and prediction.
    pub question: String,
    /// Command that reproduces the result.
    pub command_line: String,
    /// Version of Lightcone (with the commit, if known).
    pub version: String,
    /// Information about the host (`cores`, `os`, ...); written to the manifest only.
    pub host: Vec<(String, String)>,
    /// Wall time of each run, s, in the order of the records; written to the manifest only.
    pub wall_seconds: Vec<f64>,
    /// Warnings about the scenario as a whole.
    pub warnings: Vec<String>,
}
