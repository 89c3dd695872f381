//! Parts of a study that search for limits, as `lightcone find` does.

use super::{Files, Lab, markdown, options, serious};
use anyhow::{Result, ensure};
use serde::Deserialize;
use sim_core::live::format::quoted;
use sim_core::sweep::find::{self, Asked, CellAnswer, Extras, Note, Open, Progress, Question, figures, page};
use sim_core::{Changes, Model, Scenario};
use sim_model::records::warnings::RunWarning;
use sim_report::report::warnings::of_runs;
use sim_report::warnings::RunWarningKind;

/// A question to `find`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Limits {
    scenario: String,
    field: String,
    until: Vec<String>,
    seeds: u32,
    precision_percent: u64,
    #[serde(default)]
    along: Vec<String>,
    /// `path=value` changes to the scenario.
    #[serde(default)]
    set: Vec<String>,
    /// The arms that are searched, with `base` if it is one of them; `None`: all.
    #[serde(default)]
    only: Option<Vec<String>>,
    /// The file for the figure of the limits.
    #[serde(default)]
    plot: Option<String>,
}

impl Limits {
    fn is_chosen(&self, arm: &str) -> bool {
        self.only.as_ref().is_none_or(|only| only.iter().any(|name| name == arm))
    }

    /// It searches all arms, and not only the chosen ones.
    pub fn command(&self) -> String {
        format!(
            "lightcone find {} {}{}{}{} --replications {} --precision '{} %' --no-gains",
            quoted(&self.field),
            self.scenario,
            options("until", &self.until),
            options("along", &self.along),
            options("set", &self.set),
            self.seeds,
            self.precision_percent,
        )
    }

    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Model>> {
        let changes = Changes { set: [&self.set, shorter].concat(), ..Changes::default() };
        let scenario = Scenario::load_with(lab.scenario(&self.scenario), &changes)?;
        Ok(scenario.plans().filter(|model| self.is_chosen(&model.name)).cloned().collect())
    }

    /// A row for each arm and value of the first of two axes, and a column for each value of the last axis.
    pub fn table(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let asked = Asked {
            field: self.field.clone(),
            until: self.until.clone(),
            along: self.along.clone(),
            changes: Changes { set: self.set.clone(), ..Changes::default() },
            replications: Some(self.seeds),
            precision_ppm: self.precision_percent * 10_000,
        };
        // The table does not show them.
        let mut extras = Extras::default();
        extras.skips_gains = true;
        let mut question = Question::read_with(&lab.scenario(&self.scenario), &asked, &extras)?;
        question.arms.retain(|arm| self.is_chosen(&arm.name));
        let wanted = self.only.as_ref().map_or(question.arms.len(), Vec::len);
        ensure!(question.arms.len() == wanted, "{} lacks one of the arms {:?}", self.scenario, self.only);
        let store = page::open(&lab.runs.join(&self.scenario))?;
        let answers = find::answer(&question, &store, lab.jobs, &Progress::default(), &|| 0.0)?;
        files.extend(self.plot.iter().map(|file| (file.clone(), figures::figure(&question, &answers).svg)));

        let columns = question.along.last().map_or_else(
            || vec!["limit".to_owned()],
            |axis| axis.values.iter().map(|value| format!("`{}` {}", axis.name, value.label)).collect(),
        );
        let text = |answer: &CellAnswer| match &answer.limit {
            Ok(limit) => format!("{}; {}", figures::in_words(&question, limit), limit.bottleneck_name()),
            Err(Open::Everywhere(tried)) => {
                format!("no limit up to {}", question.written(tried.greatest as f64))
            }
            Err(open) => figures::open_in_words(&question, open),
        };
        let row = |answers: &[CellAnswer]| {
            let mut cell = answers[0].cell.clone();
            cell.values.pop();
            [question.place(&cell)].into_iter().chain(answers.iter().map(text)).collect()
        };
        let headings = [vec!["arm".to_owned()], columns].concat();
        let rows = [headings].into_iter().chain(answers.chunks(question.row_length()).map(row));
        let changes: String = self.set.iter().map(|change| format!(" with `{change}`")).collect();
        let of_answer = |answer: &CellAnswer| {
            let doubts =
                answer.notes.iter().filter(|note| matches!(note, Note::Lengthened(..) | Note::TooShort(..)));
            let doubts = doubts.map(|note| RunWarning::new(RunWarningKind::Other, note.to_string()));
            (
                question.place(&answer.cell),
                answer.notes.iter().filter_map(Note::warning).cloned().chain(doubts).collect(),
            )
        };
        let mut warnings = of_runs(&answers.iter().map(of_answer).collect::<Vec<_>>());
        warnings.extend(question.warnings().iter().map(|text| RunWarning::new(RunWarningKind::Other, text)));
        let warnings = serious(&warnings);
        Ok(format!(
            "{}\nEach cell gives the limit of `{}` for `{}`, its 95 % confidence interval over {} seeds, and the bottleneck. \
             The scenario is `{}`{changes}.{warnings}",
            markdown(rows.collect()),
            question.path,
            self.until.join("` and `"),
            self.seeds,
            self.scenario,
        ))
    }
}
