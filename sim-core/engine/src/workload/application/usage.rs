//! What an application's calls used in executed blocks, and which of them limit parallel execution.
//!
//! A transaction that reads what an earlier one of its block wrote depends on it. The longest chain of such
//! transactions, each counted whole, is a block's critical path. More cores hardly shorten it unless blocks carry access lists.

use super::Deployed;
use super::names::{FEE_RECIPIENT, Names};
use super::reasons::{OUT_OF_GAS, reason};
use super::schedule::{self, SHOWN};
use crate::chain::transaction::Transaction;
use crate::execution::block_time::BlockTimer;
use crate::execution::builder::ExecutedBlock;
use crate::execution::virtual_cores::bounds;
use parallel_evm::{Address, Location};
use sim_model::execution::machine::stretch;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::workload::application::record::{
    ApplicationRecord, CallRecord, ConflictRecord, ScheduledRecord,
};

/// The number of conflicts that are kept per block, and that are reported.
const KEPT: usize = 32;
const REPORTED: usize = 10;
/// The number of conflicts per block whose removal is tried.
const TRIED: usize = 2;

/// A call's position in the plan, and for a generator the function that it has chosen.
type Function = (usize, Option<String>);

/// Sums over some blocks. Times are in ps on the reference core.
#[derive(Clone, Debug, Default)]
pub(crate) struct UsageSums {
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

impl UsageSums {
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
