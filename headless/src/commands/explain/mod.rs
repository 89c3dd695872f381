//! `explain`: what a field or a metric means, or which of them mention a term.

mod search;

use crate::failure::Failure;
use sim_core::explain;
use sim_model::model::metrics::Better;
use sim_model::rollup::presets as rollup_presets;
use sim_report::metrics::{self, Metric};
use sim_report::tables::scan::Table;
use sim_scenario::presets;
use std::io::Write;

pub fn explain(key: Option<&str>, out: &mut dyn Write) -> Result<(), Failure> {
    match key {
        Some("metrics") => {
            metrics::REGISTRY.iter().try_for_each(|metric| writeln!(out, "{}", metric.name()))?
        }
        Some(file) if let Some(table) = file.strip_suffix(".parquet").and_then(Table::named) => {
            explain_table(table, out)?
        }
        Some("keys") => explain::keys().iter().try_for_each(|key| writeln!(out, "{key}"))?,
        Some(words) if let Some(name) = words.strip_prefix("preset ") => explain_preset(name, out)?,
        Some(key) => {
            let (field, metric) = (explain::explain(key), metrics::find(key.trim()));
            match field {
                Ok(explanation) => write!(out, "{explanation}")?,
                Err(_) if metric.is_some() => {}
                // A path is a mistyped key rather than a term.
                Err(_) if let Some(results) = search::search(key).filter(|_| !key.contains('.')) => {
                    results.print(key, out)?
                }
                Err(error) => {
                    return Err(Failure::BadInput(format!(
                        "{error}\n`lightcone explain metrics` lists the metrics"
                    )));
                }
            }
            if let Some(metric) = metric {
                explain_metric(metric, out)?;
            }
        }
        None => overview(out)?,
    }
    Ok(())
}

/// The top-level keys, each with the first sentence of its description.
fn overview(out: &mut dyn Write) -> std::io::Result<()> {
    writeln!(out, "A scenario has these sections:")?;
    for key in explain::keys().iter().filter(|key| !key.contains('.')) {
        let meaning = explain::explain(key).map(|explanation| explanation.meaning).unwrap_or_default();
        let sentence = meaning.split(". ").next().unwrap_or_default().trim_end_matches('.');
        writeln!(out, "  {key:14} {sentence}.")?;
    }
    writeln!(
        out,
        "`lightcone explain NAME` describes a section, a key such as `network.gossip`, a metric, or a table such as `blocks.parquet`.\n\
         Any other word is searched for in their descriptions, as in `lightcone explain FOCIL` or `lightcone explain EIP-7732`.\n\
         `lightcone explain keys` lists all keys, and `lightcone explain metrics` all metrics.\n\
         `lightcone explain preset mainnet` prints a preset's values with their sources."
    )
}

fn explain_preset(name: &str, out: &mut dyn Write) -> Result<(), Failure> {
    let designs = rollup_presets::all();
    if let Some(preset) = presets::named(name) {
        Ok(write!(out, "{}", preset.text)?)
    } else if let Some(design) = designs.iter().find(|design| design.name == name) {
        Ok(writeln!(
            out,
            "{}\n\n`lightcone check --resolved FILE` prints every value of a scenario that uses it.",
            design.source
        )?)
    } else {
        let names =
            presets::all().map(|preset| preset.name).chain(designs.iter().map(|design| design.name.as_str()));
        let names = Vec::from_iter(names).join(", ");
        Err(Failure::BadInput(format!("no preset is called `{name}`; there are: {names}")))
    }
}

fn explain_metric(metric: &Metric, out: &mut dyn Write) -> std::io::Result<()> {
    let better = match metric.better {
        Better::Less => "lower",
        Better::More => "higher",
        Better::Neither => "depends on the question",
    };
    let (name, meaning, unit) = (metric.name(), metric.meaning(), metric.unit.symbol());
    writeln!(out, "{name} (a metric)\n  {meaning}\n  unit: {unit}\n  better: {better}")
}

fn explain_table(table: Table, out: &mut dyn Write) -> std::io::Result<()> {
    writeln!(out, "{} (a table)\n  {}", table.name(), table.row())?;
    let columns = table.columns();
    let width = columns.iter().map(|column| column.name.len()).max().unwrap_or(0);
    columns.iter().try_for_each(|column| writeln!(out, "  {:width$}  {}", column.name, column.meaning))
}
