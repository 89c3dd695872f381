//! `transactions.parquet`.

use super::cells::named;
use super::columns::columns;
use super::nodes::{region_index, region_name};
use sim_model::execution::record::Paid;
use sim_model::records::record::{RunRecord, TransactionRecord};
use sim_model::workload::params::{Group, TxKind, WorkloadPlan};

/// A transaction and the run it belongs to.
pub struct TransactionRow<'a> {
    run: &'a RunRecord,
    record: TransactionRecord,
}

/// All user transactions of all arms.
pub fn rows(records: &[RunRecord]) -> impl Iterator<Item = TransactionRow<'_>> {
    records.iter().flat_map(|run| run.all_transactions().map(move |record| TransactionRow { run, record }))
}

/// Name of a kind of transaction, as in scenario files.
pub fn kind_name(kind: TxKind) -> &'static str {
    match kind {
        TxKind::Transfer => "transfer",
        TxKind::Erc20 => "erc20",
        TxKind::Swap => "swap",
        TxKind::Mint => "mint",
        TxKind::Compute => "compute",
        TxKind::Mainnet => "mainnet",
        TxKind::Application => "application",
        TxKind::Rollup => "rollup",
    }
}

/// The names of the kinds in a chain's mix.
fn kinds(run: &RunRecord, chain: u32) -> impl Iterator<Item = &'static str> {
    let workload = run.model.chains.get(chain as usize).map(|chain| &chain.workload);
    let mix = workload.and_then(WorkloadPlan::users).into_iter().flat_map(|users| &users.mix);
    mix.map(|(kind, _)| kind_name(*kind))
        .chain(matches!(workload, Some(WorkloadPlan::Opaque(_))).then_some("opaque"))
}

named!(Group, Group::RECORDED, Group::name);

columns! {
    /// Columns of `transactions.parquet`.
    pub fn columns for |r: &TransactionRow<'a>| {
        field chain, "-", "chain index";
        let region = region_name(r.run, r.record.region), "-", "name of the user's region";
        let kind = kinds(r.run, r.record.chain).nth(r.record.kind as usize).map(str::to_owned),
            "-", "kind of transaction";
        field submitted_ns, "ns", "submitted to the RPC node";
        field block, "-", "number of the including block on the canonical chain; null: not included";
        field included_ns, "ns", "moment the RPC node had verified that block; null: never";
        field final_ns, "ns", "moment that block was final at the RPC node; null: never";
        field group,
            "-", "bursting: calls the application in demand; related: touches its contracts; unrelated; censored: some nodes leave it out; null: none of these";
        let gas_used = Some(r.record.paid?.gas_used), "gas", "gas used in that block, or the gas limit where `chain.gas_counted` is Limit; null: not included";
        let surcharge_wei = Some(r.record.paid?.surcharge_wei),
            "wei/gas", "paid beyond the base fee for what it touched, burnt; null: not included";
        let tip_wei = Some(r.record.paid?.tip_wei), "wei/gas", "paid to the proposer; null: not included";
        field measured, "-", "outside the warm-up";
    }

    fn read(run) {
        let record = TransactionRecord {
            region: region_index(run, region)?,
            kind: kinds(run, chain)
                .position(|name| Some(name) == kind.as_deref())
                .ok_or("its kind is not in the plan")? as u32,
            paid: gas_used.and_then(|gas_used| {
                Some(Paid { gas_used, surcharge_wei: surcharge_wei?, tip_wei: tip_wei? })
            }),
        };
        if block.is_some_and(|block| block as usize >= run.blocks.len()) {
            return Err("there is no such block".into());
        }
        run.transactions.push(record);
    }
}
