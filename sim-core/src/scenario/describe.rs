//! A plan in words, for `check`; and what tells two plans apart.

use super::inputs::Changed;
use super::plan::TxKind;
use super::resolve::thousands;
use super::sections::{chain, economy, execution, fees, host, network, nodes, rollups, workload};
use super::settings::different_settings;
use super::units::Duration;
use crate::kernel::encode;
use crate::scenario::model::Model;

/// A plan section by section: a label and what was understood.
pub fn describe(plan: &Model) -> Vec<(String, String)> {
    let mut lines = vec![
        ("run".to_owned(), run(plan)),
        ("nodes".to_owned(), nodes::described(plan)),
        ("network".to_owned(), network::described(plan)),
    ];
    lines.extend(host::described(&plan.host).map(|text| ("host".to_owned(), text)));
    for chain in &plan.chains {
        lines.push((format!("chain {}", chain.name), chain::described(chain)));
        if chain.consensus.slots().is_some() && chain.epochs().is_none() {
            lines.push((
                "  finality".to_owned(),
                "single-slot, not Ethereum's two epochs; the preset `mainnet` has those".to_owned(),
            ));
        }
        lines.push(("  fees".to_owned(), fees::described(&chain.fee_market)));
        lines.push(("  execution".to_owned(), execution::described(plan, chain)));
        lines.push(("  workload".to_owned(), workload::described(chain)));
    }
    for fleet in &plan.rollups {
        lines.push((format!("rollups {}", fleet.name), rollups::described(fleet)));
    }
    lines.extend(economy::described(plan).map(|text| ("economy".to_owned(), text)));
    for intervention in &plan.interventions {
        let at = format!("at {}", Duration(intervention.at_ns));
        lines.push((at, intervention.change.to_ron(plan)));
    }
    lines.extend(
        plan.metrics
            .iter()
            .map(|metric| ("metric".to_owned(), format!("{}: {}", metric.name, metric.meaning()))),
    );
    lines
}

fn run(plan: &Model) -> String {
    format!(
        "{} blocks after {} of warm-up; seed {}",
        thousands(plan.run.blocks.into()),
        thousands(plan.run.warm_up.into()),
        plan.seed
    )
}

/// The name of a kind of transaction in scenario files.
pub fn kind_name(kind: TxKind) -> &'static str {
    workload::KINDS.iter().find(|(_, k)| *k == kind).map_or("", |(name, _)| name)
}

/// What `other` has different from `base`, one line a value, as scenario files have it: `execution.speed: 1x -> 10x`.
pub fn differences(base: &Model, other: &Model) -> Vec<String> {
    let line = |change: Changed| format!("{}: {} -> {}", change.path, change.a, change.b);
    different_settings(base, other).into_iter().map(line).collect()
}

/// How a plan is written out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Notation {
    /// As scenario files.
    Ron,
    /// For other programs.
    Json,
}

/// Writes a plan out in full, over many lines.
///
/// # Errors
/// Never for a plan that was resolved; the error of the writer otherwise.
pub fn write_plan(plan: &Model, notation: Notation) -> Result<String, String> {
    match notation {
        Notation::Ron => {
            let pretty = ron::ser::PrettyConfig::new().indentor("  ").compact_arrays(true);
            encode::pretty_ron(plan, pretty).map_err(|e| e.to_string())
        }
        Notation::Json => encode::pretty_json(plan).map_err(|e| e.to_string()),
    }
}
