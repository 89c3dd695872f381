//! A figure of a report, as it is shown and exported.

use serde::{Deserialize, Serialize};
use sim_report::figures;
use sim_report::plot::table::{DataCell, DataTable};
use std::fs::read_to_string;
use std::path::Path;

/// A figure with its data.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Figure {
    /// Names its files.
    pub name: String,
    pub title: String,
    /// How to read it.
    pub see: String,
    pub svg: String,
    pub csv: String,
    /// The same numbers as a table, unless the figure was read from its files.
    pub table: Option<DataTable>,
}

impl Figure {
    /// A figure that has just been drawn.
    pub fn new(name: &str, [title, see]: [&str; 2], svg: String, table: DataTable) -> Self {
        let [name, title, see] = [name, title, see].map(str::to_owned);
        Self { name, title, see, svg, csv: table.csv(), table: Some(table) }
    }

    /// The same with further columns in its data, each with one value for all rows.
    pub fn with_columns<'a>(mut self, columns: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let Some(table) = &mut self.table else { return self };
        for (name, value) in columns {
            table.columns.push(name.to_owned());
            table.rows.iter_mut().for_each(|row| row.push(DataCell::Text(value.to_owned())));
        }
        Self { csv: table.csv(), ..self }
    }

    /// The names and contents of its files: its data, and then the drawing.
    pub fn files(&self) -> Vec<(String, Vec<u8>)> {
        let files = [("csv", &self.csv), ("svg", &self.svg)];
        files.map(|(ending, text)| (format!("{}.{ending}", self.name), text.clone().into_bytes())).into()
    }

    /// The figures in a folder's `plots`, by name.
    pub fn stored_in(folder: &Path) -> Vec<Self> {
        let read = |entry: std::fs::DirEntry| {
            let path = entry.path();
            let name = entry.file_name().into_string().ok()?.strip_suffix(".svg")?.to_owned();
            let (svg, csv) = (read_to_string(&path).ok()?, read_to_string(path.with_extension("csv")).ok()?);
            let document = resvg::usvg::roxmltree::Document::parse(&svg).ok();
            let title =
                document.as_ref().and_then(|document| document.root_element().first_element_child()?.text());
            let title = title.map_or_else(|| name.clone(), str::to_owned);
            Some(Self { name, title, see: String::new(), svg, csv, table: None })
        };
        let entries = std::fs::read_dir(folder.join("plots")).into_iter().flatten().flatten();
        let mut figures: Vec<Self> = entries.filter_map(read).collect();
        figures.sort_by(|a, b| a.name.cmp(&b.name));
        figures
    }
}

impl From<&figures::Figure> for Figure {
    fn from(figure: &figures::Figure) -> Self {
        Self::new(figure.name, [&figure.title, &figure.see], figure.svg.clone(), figure.table.clone())
    }
}

impl From<sim_core::sweep::figures::SweepFigure> for Figure {
    fn from(figure: sim_core::sweep::figures::SweepFigure) -> Self {
        Self::new(&figure.name, [&figure.title, &figure.see], figure.svg, figure.table)
    }
}
