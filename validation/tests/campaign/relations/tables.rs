//! The tables of one run, read by the names of their columns as a notebook would.

use sim_core::reader::{ManifestArm, read_manifest};
use sim_core::{Model, ReportMeta, RunRecord};
use sim_report::json;
use sim_report::tables::{self, reader};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;
use std::rc::Rc;

/// Where the rows of a table have each column. They share it, because a long run has over a million rows.
struct Columns {
    numbers: BTreeMap<String, usize>,
    texts: BTreeMap<String, usize>,
}

/// The cells of a row. A boolean is the number 0 or 1.
pub struct Row {
    columns: Rc<Columns>,
    numbers: Vec<Option<f64>>,
    texts: Vec<Option<String>>,
}

impl Row {
    pub fn get(&self, column: &str) -> Option<f64> {
        self.numbers[*self.columns.numbers.get(column).unwrap_or_else(|| panic!("no column {column}"))]
    }

    pub fn number(&self, column: &str) -> f64 {
        self.get(column).unwrap_or_else(|| panic!("{column} is null"))
    }

    pub fn is(&self, column: &str) -> bool {
        self.get(column) == Some(1.0)
    }

    pub fn text(&self, column: &str) -> Option<&str> {
        self.texts[*self.columns.texts.get(column).unwrap_or_else(|| panic!("no column {column}"))].as_deref()
    }

    /// The sum of the columns whose names begin with `prefix`.
    pub fn sum(&self, prefix: &str) -> f64 {
        let named = self.columns.numbers.iter().filter(|(name, _)| name.starts_with(prefix));
        named.filter_map(|(_, place)| self.numbers[*place]).sum()
    }
}

/// The manifest's entry of a run, and its rows by table.
pub struct Tables {
    pub run: ManifestArm,
    pub model: Model,
    rows: BTreeMap<&'static str, Vec<Row>>,
}

/// Writes the tables and the manifest of a run, without the plots and the report.
pub fn write(folder: &Path, record: &RunRecord) {
    let records = std::slice::from_ref(record);
    for table in tables::all() {
        (table.write)(records, &mut File::create(folder.join(table.file)).expect("a file")).expect("written");
    }
    let manifest = json::manifest(records, &ReportMeta::default()).expect("JSON");
    fs::write(folder.join("manifest.json"), manifest).expect("written");
}

impl Tables {
    pub fn read(folder: &Path) -> Self {
        let rows = tables::all().map(|table| {
            let described = (table.describe)();
            let kinds = described.iter().map(|[name, kind, ..]| (name, kind.split(',').next()));
            let (numbers, texts): (Vec<_>, Vec<_>) =
                kinds.partition(|(_, kind)| matches!(kind, Some("i64" | "f64" | "bool")));
            let places =
                |columns: &[(&String, _)]| columns.iter().map(|(name, _)| (*name).clone()).zip(0..).collect();
            let (columns, mut rows) =
                (Rc::new(Columns { numbers: places(&numbers), texts: places(&texts) }), Vec::new());
            let take = |group: &reader::RowBatch| {
                for at in 0..group.rows {
                    let mut row = Row {
                        columns: columns.clone(),
                        numbers: Vec::with_capacity(numbers.len()),
                        texts: Vec::new(),
                    };
                    for (name, kind) in &numbers {
                        row.numbers.push(match kind {
                            Some("i64") => group.numbers(name)?[at].map(|number| number as f64),
                            Some("f64") => group.reals(name)?[at],
                            _ => group.maybe_truths(name)?[at].map(f64::from),
                        });
                    }
                    for (name, _) in &texts {
                        row.texts.push(group.texts(name)?[at].clone());
                    }
                    rows.push(row);
                }
                Ok(())
            };
            reader::read(&folder.join(table.file), take).expect("a table");
            (table.file.trim_end_matches(".parquet"), rows)
        });
        let run = read_manifest(folder).expect("a manifest").arms.remove(0);
        Self { rows: rows.collect(), model: run.model.clone(), run }
    }

    pub fn all(&self, table: &str) -> &[Row] {
        &self.rows[table]
    }

    /// The rows of a table that are marked as measured.
    pub fn measured(&self, table: &str) -> Vec<&Row> {
        self.all(table).iter().filter(|row| row.is("measured")).collect()
    }
}
