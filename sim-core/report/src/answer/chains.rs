//! Each chain on its own: where a run has several, or where views take longer than `chain.slot`.

use super::facts::Statement;
use super::{Reported, Run, Subject};
use crate::measure::{ChainSummary, overrun_ns};
use crate::metrics::Missing;
use sim_model::kernel::stats::{Distribution, relative_change};
use sim_model::keys::plural;
use sim_model::model::{ChainModel, Model};
use sim_model::records::format::{change, duration};

/// The chains of a model, one by one.
pub(super) struct Chains;

/// The p95 of a time (ns), or why it has none.
type Tail = Result<u64, Missing>;

/// The percentiles that describe a chain, with their names.
fn latencies(chain: &ChainSummary, chain_model: &ChainModel) -> Vec<(&'static str, Tail)> {
    let tail = |times: &Distribution, is_unbounded: bool| match times.p95_ns {
        None if times.censored < times.missing => Err(Missing::Failed),
        _ if is_unbounded => Err(Missing::Unbounded),
        ns => ns.ok_or(Missing::Censored),
    };
    let verified = tail(&chain.to_verified, chain.is_unbounded[0]);
    match chain_model.consensus.executes() {
        true => vec![("verified", verified), ("final", tail(&chain.to_final, chain.is_unbounded[1]))],
        false => vec![("arrived", verified)],
    }
}

fn p95(tail: Tail) -> String {
    tail.map_or_else(|reason| reason.word().to_owned(), duration)
}

impl Subject for Chains {
    fn name(&self) -> &'static str {
        "chains"
    }

    fn asked(&self, _: &Model) -> bool {
        true
    }

    fn tell(&self, _: &Run<'_>) -> Vec<Statement> {
        Vec::new()
    }

    fn sentences(&self, run: &Run<'_>, _: &[Statement]) -> Vec<String> {
        let sentence = |(chain, chain_model): (&ChainSummary, &ChainModel)| {
            let interval_ns = chain.block_interval_ns?;
            if run.summary.chains.len() == 1 {
                let (achieved, planned) =
                    (overrun_ns(&chain_model.consensus, interval_ns)?, chain_model.consensus.interval_ns());
                return Some(format!(
                    "The chain makes a block every {}; `chain.slot` is {}.",
                    duration(achieved),
                    duration(planned)
                ));
            }
            let times: Vec<String> = latencies(chain, chain_model)
                .iter()
                .map(|(name, times)| format!("{name} p95 {}", p95(*times)))
                .collect();
            let (blocks, interval) = (plural(chain.blocks_canonical, "block"), duration(interval_ns as u64));
            Some(format!("Chain `{}`: {blocks}, one every {interval}; {}.", chain.name, times.join(", ")))
        };
        run.summary.chains.iter().zip(&run.record.model.chains).filter_map(sentence).collect()
    }

    fn changes(&self, base: Reported<'_>, arm: Reported<'_>) -> Vec<String> {
        let (base, arm) = (base.run, arm.run);
        let compared = |(chain, chain_model): (&ChainSummary, &ChainModel)| {
            let before = base.summary.chains.iter().find(|base_chain| base_chain.name == chain.name)?;
            if base.summary.chains.len() == 1 {
                let (before_ns, after_ns) = (before.block_interval_ns?, chain.block_interval_ns?);
                return (duration(before_ns as u64) != duration(after_ns as u64))
                    .then(|| format!("a block every {}", duration(after_ns as u64)));
            }
            let relative = |((name, before), (_, after)): ((&str, Tail), (&str, Tail))| {
                let both = before.ok().zip(after.ok());
                let relative = both.and_then(|(before, after)| relative_change(before as f64, after as f64));
                format!("{name} p95 {}", relative.map_or_else(|| p95(after), change))
            };
            let times: Vec<String> = latencies(before, chain_model)
                .into_iter()
                .zip(latencies(chain, chain_model))
                .map(relative)
                .collect();
            Some(format!("`{}` {}", chain.name, times.join(" and ")))
        };
        arm.summary.chains.iter().zip(&arm.record.model.chains).filter_map(compared).collect()
    }

    fn how(&self, _: &Run<'_>) -> Option<String> {
        None
    }
}
