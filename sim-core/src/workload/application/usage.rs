//! What an application's calls used in executed blocks, and which of them limit parallel execution.
//!
//! A transaction that reads what an earlier one of its block wrote depends on it. The longest chain of such
//! transactions, each counted whole, is a block's critical path. More cores hardly shorten it unless blocks carry access lists.

use super::Deployed;
use super::names::{FEE_RECIPIENT, Names};
use super::reasons::{OUT_OF_GAS, reason};
use super::schedule::{self, SHOWN, ScheduledRecord};
use crate::chain::transaction::Transaction;
use crate::execution::block_time::BlockTimer;
use crate::execution::builder::ExecutedBlock;
use crate::execution::virtual_cores::{bounds, stretch};
use crate::kernel::cold_sort::ColdSort;
use crate::kernel::sorted::{SortedMap, SortedSet};
use parallel_evm::{Address, Location};
use serde::{Deserialize, Serialize};

/// The number of conflicts that are kept per block, and that are reported.
const KEPT: usize = 32;
const REPORTED: usize = 10;
/// The number of conflicts per block whose removal is tried.
const TRIED: usize = 2;

/// The calls of a scenario's own contracts on one chain or fleet of rollups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ApplicationRecord {
    /// Chain number.
    pub chain: u32,
    /// Name of the chain or fleet.
    pub name: String,
    /// Whether it is a fleet of rollups.
    pub is_fleet: bool,
    /// Blocks counted: the measured canonical ones of a chain, or all that a fleet executed.
    pub blocks: u64,
    /// Serial execution of all their transactions, without sender recovery and state root, ns.
    pub serial_ns: u64,
    /// Sum of their critical paths, ns.
    pub critical_path_ns: u64,
    /// Their whole execution, with all stages and the chosen algorithm, ns.
    #[serde(default)]
    pub execution_ns: u64,
    /// By function, in the scenario's order.
    pub calls: Vec<CallRecord>,
    /// The state with the longest chains of dependent transactions, the longest first.
    pub conflicts: Vec<ConflictRecord>,
    /// The schedule of the first transactions of one block: the first with 48 transactions, or else the largest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedule: Vec<ScheduledRecord>,
    /// How often in the whole run it was a user's turn to make a call.
    #[serde(default)]
    pub turns: u64,
    /// Those of them in which the generators had nothing for the user to do, so that no transaction was sent.
    #[serde(default)]
    pub idle_turns: u64,
    /// The users who lacked the ether for a transaction. In a fleet, each rollup counts its own.
    #[serde(default)]
    pub users_out_of_ether: u64,
    /// The generators that rejected every draw, so that the other calls took their share.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_generators: Vec<String>,
}

/// The calls of one function.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CallRecord {
    /// `contract.function`.
    pub name: String,
    /// Calls in blocks.
    pub count: u64,
    /// Those that reverted.
    pub reverted: u64,
    /// Those of them that used all their gas.
    pub out_of_gas: u64,
    /// Calls that succeeded although an inner call ran out of gas.
    #[serde(default)]
    pub inner_out_of_gas: u64,
    /// Whether the scenario intends reverts.
    pub may_revert: bool,
    /// Why the first revert happened.
    pub reason: Option<String>,
    /// Gas that all of them paid for.
    pub gas: u64,
    /// The highest gas limit among them.
    pub gas_limit: u64,
    /// Their execution, ns.
    pub serial_ns: u64,
    /// Their part of the critical paths, ns.
    pub critical_path_ns: u64,
    /// For a generator: its calls by target function.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub generated: Vec<CallRecord>,
}

impl CallRecord {
    fn add(&mut self, more: &Self) {
        self.count += more.count;
        self.reverted += more.reverted;
        self.out_of_gas += more.out_of_gas;
        self.inner_out_of_gas += more.inner_out_of_gas;
        self.gas += more.gas;
        self.gas_limit = self.gas_limit.max(more.gas_limit);
        self.serial_ns += more.serial_ns;
        self.critical_path_ns += more.critical_path_ns;
        self.reason = self.reason.take().or_else(|| more.reason.clone());
    }
}

/// A storage slot or balance on which transactions conflict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ConflictRecord {
    /// Such as `token.balanceOf[user 0]`, or `token.slot0[user 0]` if the artifact has no storage layout.
    pub name: String,
    /// The account, in hexadecimal; empty for the fee recipient, which changes from block to block.
    pub address: String,
    /// The slot, in hexadecimal; `None` for a balance, nonce or code.
    pub slot: Option<String>,
    /// Transactions that wrote it, in the blocks in which it was contended.
    pub writes: u64,
    /// The critical paths if it were the only conflict, summed over those blocks, ns.
    pub chain_ns: u64,
    /// By how much the whole execution would be shorter without this conflict, ns. It counts the blocks in which this is one of the
    /// two longest chains, and at least half of the critical path.
    #[serde(default)]
    pub saving_ns: u64,
    /// The functions that write it.
    pub written_by: Vec<String>,
}

impl ApplicationRecord {
    fn sum(&self, field: fn(&CallRecord) -> u64) -> f64 {
        self.calls.iter().map(field).sum::<u64>() as f64
    }

    fn per_call(&self, field: fn(&CallRecord) -> u64) -> Option<f64> {
        Some(self.sum(field) / self.sum(|call| call.count)).filter(|mean| mean.is_finite())
    }

    /// Mean gas of a call; `None` without calls.
    pub fn gas_per_call(&self) -> Option<f64> {
        self.per_call(|call| call.gas)
    }

    /// Share of the calls that reverted.
    pub fn revert_share(&self) -> Option<f64> {
        self.per_call(|call| call.reverted)
    }

    /// Serial execution time over the critical path.
    pub fn parallelism(&self) -> Option<f64> {
        (self.critical_path_ns > 0).then(|| self.serial_ns as f64 / self.critical_path_ns as f64)
    }
}

/// A call's position in the plan, and for a generator the function that it has chosen.
type Function = (usize, Option<String>);

/// Sums over some blocks. Times are in ps on the reference core.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage {
    blocks: u64,
    serial_ps: u64,
    path_ps: u64,
    execution_ps: u64,
    /// The times of these records are in ps too.
    calls: SortedMap<Function, CallRecord>,
    conflicts: SortedMap<Location, Conflict>,
    schedule: Vec<Shown>,
}

/// A transaction of the picture.
#[derive(Clone, Debug)]
struct Shown {
    function: Option<Function>,
    core: u32,
    span_ps: [u64; 2],
    depends_on: Option<(u32, Box<Location>)>,
}

/// A transaction of a block.
#[derive(Clone, Copy)]
pub(crate) struct Included<'a> {
    /// The position in the plan of its call; `None` for a built-in kind of transaction.
    pub call: Option<u16>,
    pub body: &'a Transaction,
}

#[derive(Clone, Debug, Default)]
struct Conflict {
    writes: u64,
    chain_ps: u64,
    saving_ps: u64,
    /// `None`: a built-in kind of transaction.
    writers: SortedSet<Option<Function>>,
}

impl Usage {
    /// The usage of one block with these transactions.
    pub fn of<'a>(
        application: &Deployed,
        transactions: impl Iterator<Item = Included<'a>>,
        executed: &ExecutedBlock,
        beneficiary: Address,
        timer: &BlockTimer,
        cores: u32,
    ) -> Self {
        let work = executed.trace.work(timer.rates());
        let shared = |number: u32| match executed.trace.location(number) {
            Location::Balance(address) if address == beneficiary => Location::Balance(FEE_RECIPIENT),
            Location::Code(address) if address == beneficiary => Location::Code(FEE_RECIPIENT),
            other => other,
        };
        let mut usage = Self { blocks: 1, serial_ps: work.total_ps(), ..Self::default() };
        let mut functions = Vec::with_capacity(work.transactions.len());
        let receipts = executed.output.receipts.iter().zip(&executed.trace.transactions);
        for ((Included { call, body }, (receipt, traced)), tx_work) in
            transactions.zip(receipts).zip(&work.transactions)
        {
            let chosen = || application.callees.name(application, body.to.to(), &body.input);
            let function = call.map(usize::from).map(|number| {
                (application.offered[number].row, application.plan().calls[number].is_generator.then(chosen))
            });
            functions.push(function.clone());
            let Some(call) = function.map(|function| usage.calls.entry(function).or_default()) else {
                continue;
            };
            call.count += 1;
            call.gas += receipt.gas_used;
            call.gas_limit = call.gas_limit.max(body.gas_limit);
            call.inner_out_of_gas += u64::from(receipt.success && traced.work.calls_out_of_gas() > 0);
            call.serial_ns += tx_work.duration_ps;
            if !receipt.success {
                call.reverted += 1;
                let reason = reason(receipt, body.gas_limit, &application.trials.errors);
                call.out_of_gas += u64::from(reason == OUT_OF_GAS);
                call.reason.get_or_insert(reason);
            }
        }
        for tx in bounds::critical_path(&work) {
            let added_ps = work.transactions[tx as usize].duration_ps;
            usage.path_ps += added_ps;
            if let Some(function) = &functions[tx as usize] {
                usage.calls.entry(function.clone()).or_default().critical_path_ns += added_ps;
            }
        }
        let mut chains: Vec<(u32, u64)> =
            (0..).zip(bounds::chains_by_location_ps(&work)).filter(|(_, ps)| *ps > 0).collect();
        chains.cold_sort_by_key(|(_, ps)| std::cmp::Reverse(*ps));
        chains.truncate(KEPT);
        usage.execution_ps = timer.time(&executed.trace, cores).total_ps();
        let conflict = |(rank, (number, chain_ps)): (usize, (u32, u64))| {
            let (trace, is_tried) = (&executed.trace, rank < TRIED && 2 * chain_ps >= usage.path_ps);
            let saving_ps = if is_tried { timer.saving_ps(trace, cores, trace.location(number)) } else { 0 };
            (number, Conflict { chain_ps, saving_ps, ..Conflict::default() })
        };
        let mut kept: SortedMap<u32, Conflict> = chains.into_iter().enumerate().map(conflict).collect();
        let shown = |(scheduled, function): (schedule::Scheduled, &Option<Function>)| Shown {
            function: function.clone(),
            core: scheduled.core,
            span_ps: scheduled.span_ps,
            depends_on: scheduled.depends_on.map(|(writer, location)| (writer, Box::new(shared(location)))),
        };
        usage.schedule =
            schedule::first(&executed.trace, timer, cores).into_iter().zip(&functions).map(shown).collect();
        for (tx_work, function) in work.transactions.iter().zip(functions) {
            for location in &tx_work.writes {
                if let Some(conflict) = kept.get_mut(location) {
                    conflict.writes += 1;
                    conflict.writers.insert(function.clone());
                }
            }
        }
        // Several versions of a balance have one name, and the longest chain represents them.
        for (number, version) in kept {
            let known = usage.conflicts.entry(shared(number)).or_default();
            if version.chain_ps > known.chain_ps {
                *known = version;
            }
        }
        usage
    }

    /// Adds later blocks.
    pub fn add(&mut self, other: &Self) {
        self.blocks += other.blocks;
        self.serial_ps += other.serial_ps;
        self.path_ps += other.path_ps;
        self.execution_ps += other.execution_ps;
        if (self.schedule.len() + 1..=SHOWN).contains(&other.schedule.len()) {
            self.schedule.clone_from(&other.schedule);
        }
        for (function, more) in &other.calls {
            self.calls.entry(function.clone()).or_default().add(more);
        }
        for (location, more) in &other.conflicts {
            let conflict = self.conflicts.entry(*location).or_default();
            conflict.writes += more.writes;
            conflict.chain_ps += more.chain_ps;
            conflict.saving_ps += more.saving_ps;
            conflict.writers.extend(more.writers.iter().cloned());
        }
    }

    /// Its record for a machine of this speed. The caller fills in the chain.
    pub fn record(&self, application: &Deployed, speed_ppm: u64) -> ApplicationRecord {
        let ns = |ps: u64| stretch(ps, speed_ppm) / 1_000;
        let planned = |row: usize| application.offered[row].function.name.clone();
        let name = |function: &Option<Function>| match function {
            Some((row, chosen)) => chosen.clone().unwrap_or_else(|| planned(*row)),
            None => "other transactions".to_owned(),
        };
        let mut calls: SortedMap<usize, CallRecord> = SortedMap::new();
        for ((row, chosen), record) in &self.calls {
            let may_revert = application.plan().calls[*row].may_revert;
            let call = calls.entry(*row).or_insert_with(|| CallRecord {
                name: planned(*row),
                may_revert,
                ..CallRecord::default()
            });
            call.add(record);
            call.generated.extend(chosen.clone().map(|name| CallRecord {
                name,
                may_revert,
                ..record.clone()
            }));
        }
        let convert = |record: &mut CallRecord| {
            (record.serial_ns, record.critical_path_ns) = (ns(record.serial_ns), ns(record.critical_path_ns))
        };
        for call in calls.values_mut() {
            convert(call);
            call.generated.iter_mut().for_each(convert);
        }
        let mut worst: Vec<(&Location, &Conflict)> = self.conflicts.iter().collect();
        worst.cold_sort_by_key(|(_, conflict)| std::cmp::Reverse(conflict.chain_ps));
        worst.truncate(REPORTED);
        let awaited = self.schedule.iter().filter_map(|shown| Some(*shown.depends_on.as_ref()?.1));
        let names = Names::new(application, worst.iter().map(|(location, _)| **location).chain(awaited));
        let scheduled = |shown: &Shown| ScheduledRecord {
            name: name(&shown.function),
            core: shown.core,
            start_ns: ns(shown.span_ps[0]),
            end_ns: ns(shown.span_ps[1]),
            depends_on: shown.depends_on.as_ref().map(|(writer, _)| *writer),
            conflict: shown.depends_on.as_ref().map(|(_, location)| names.of(**location)),
        };
        let conflict = |(location, conflict): (&Location, &Conflict)| ConflictRecord {
            name: names.of(*location),
            address: Some(location.address())
                .filter(|address| *address != FEE_RECIPIENT)
                .map(|address| address.to_string())
                .unwrap_or_default(),
            slot: if let Location::Slot(_, slot) = location { Some(format!("{slot:#x}")) } else { None },
            writes: conflict.writes,
            chain_ns: ns(conflict.chain_ps),
            saving_ns: ns(conflict.saving_ps),
            written_by: {
                let mut seen = SortedSet::new();
                conflict.writers.iter().map(name).filter(|writer| seen.insert(writer.clone())).collect()
            },
        };
        ApplicationRecord {
            blocks: self.blocks,
            serial_ns: ns(self.serial_ps),
            critical_path_ns: ns(self.path_ps),
            execution_ns: ns(self.execution_ps),
            calls: calls.into_values().collect(),
            conflicts: worst.into_iter().map(conflict).collect(),
            schedule: self.schedule.iter().map(scheduled).collect(),
            ..ApplicationRecord::default()
        }
    }
}
