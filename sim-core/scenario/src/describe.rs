//! A model in words, for `check`; and the differences between two models.

use super::inputs::Changed;
use super::sections::{chain, economy, execution, fees, host, network, nodes, rollups, workload};
use super::settings::different_settings;
use sim_model::kernel::encode;
use sim_model::keys::plural;
use sim_model::keys::thousands;
use sim_model::keys::units::Duration;
use sim_model::model::Model;
use sim_model::workload::params::TxKind;

/// A series of loads can have thousands.
const INTERVENTIONS_LISTED: usize = 20;

/// A model section by section, each as a label and a description.
pub fn describe(model: &Model) -> Vec<(String, String)> {
    let mut lines = vec![
        ("run".to_owned(), run(model)),
        ("nodes".to_owned(), nodes::described(model)),
        ("network".to_owned(), network::described(model)),
    ];
    lines.extend(host::described(&model.host).map(|text| ("host".to_owned(), text)));
    for chain in &model.chains {
        lines.push((format!("chain {}", chain.name), chain::described(chain)));
        if chain.has_single_slot_finality() {
            lines.push((
                "  finality".to_owned(),
                "single-slot, not Ethereum's two epochs; the preset `mainnet` has those".to_owned(),
            ));
        }
        lines.push(("  fees".to_owned(), fees::described(&chain.fee_market)));
        lines.push(("  execution".to_owned(), execution::described(model, chain)));
        lines.push(("  workload".to_owned(), workload::described(chain)));
    }
    for fleet in &model.rollups {
        lines.push((format!("rollups {}", fleet.name), rollups::described(fleet)));
    }
    lines.extend(economy::described(model).map(|text| ("economy".to_owned(), text)));
    let (listed, others) = model.interventions.split_at(model.interventions.len().min(INTERVENTIONS_LISTED));
    for intervention in listed {
        let at = format!("at {}", Duration(intervention.at_ns));
        lines.push((at, super::save::change(&intervention.change, model)));
    }
    lines.extend(others.last().map(|last| {
        (format!("until {}", Duration(last.at_ns)), plural(others.len() as u64, "further intervention"))
    }));
    lines.extend(
        model
            .metrics
            .iter()
            .map(|metric| ("metric".to_owned(), format!("{}: {}", metric.name, metric.meaning()))),
    );
    lines
}

fn run(model: &Model) -> String {
    format!(
        "{} blocks after {} of warm-up; seed {}",
        thousands(model.run.blocks.into()),
        thousands(model.run.warm_up.into()),
        model.seed
    )
}

/// The name of a kind of transaction in scenario files.
pub fn kind_name(kind: TxKind) -> &'static str {
    workload::KINDS.iter().find(|(_, k)| *k == kind).map_or("", |(name, _)| name)
}

/// How `other` differs from `base`, one line per value, in scenario syntax: `execution.speed: 1x -> 10x`.
pub fn differences(base: &Model, other: &Model) -> Vec<String> {
    let line = |change: Changed| format!("{}: {} -> {}", change.path, change.a, change.b);
    different_settings(base, other).into_iter().map(line).collect()
}

/// How a model is written out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notation {
    /// As scenario files.
    Ron,
    /// For other programs.
    Json,
}

/// Writes a model out in full, over many lines.
///
/// # Errors
/// Never for a model that was resolved; the error of the writer otherwise.
pub fn write_plan(model: &Model, notation: Notation) -> Result<String, String> {
    match notation {
        Notation::Ron => {
            let pretty = ron::ser::PrettyConfig::new().indentor("  ").compact_arrays(true);
            encode::pretty_ron(model, pretty).map_err(|e| e.to_string())
        }
        Notation::Json => encode::pretty_json(model).map_err(|e| e.to_string()),
    }
}
