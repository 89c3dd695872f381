//! What an application's calls used in executed blocks, and which of them limit parallel execution.
//!
//! A transaction that reads what an earlier one of its block wrote depends on it. The longest chain of such
//! transactions, each counted whole, is a block's critical path. More cores hardly shorten it unless blocks carry access lists.

use super::Deployed;
use super::arguments::Name;
use super::reasons::{OUT_OF_GAS, reason};
use super::schedule::{self, SHOWN, ScheduledRecord};
use super::users::deployer;
use crate::execution::block_time::BlockTimer;
use crate::execution::builder::ExecutedBlock;
use crate::execution::virtual_cores::{bounds, stretch};
use crate::kernel::cold_sort::ColdSort;
use crate::kernel::sorted::{SortedMap, SortedSet};
use alloy_primitives::keccak256;
use parallel_evm::{Address, Location, U256};
use serde::{Deserialize, Serialize};

/// Conflicts that are kept of each block, and that are reported.
const KEPT: usize = 32;
const REPORTED: usize = 10;
/// Slots are recognised as entries of mappings in the first slots, for the first users and small numbers as keys.
const MAPPINGS: u64 = 32;
const KEYS: u32 = 512;
/// It stands for the fee recipient, whose address changes from block to block.
const FEE_RECIPIENT: Address = Address::repeat_byte(0xfe);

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
    /// By function, in the scenario's order.
    pub calls: Vec<CallRecord>,
    /// The state with the longest chains of dependent transactions, the longest first.
    pub conflicts: Vec<ConflictRecord>,
    /// The first transactions of one of these blocks on the cores: of the first with 48 transactions, or else of the largest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedule: Vec<ScheduledRecord>,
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
    /// Why the first of them did.
    pub reason: Option<String>,
    /// Gas that all of them paid for.
    pub gas: u64,
    /// The highest gas limit among them.
    pub gas_limit: u64,
    /// Their execution, ns.
    pub serial_ns: u64,
    /// Their part of the critical paths, ns.
    pub critical_path_ns: u64,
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
    /// The functions that write it.
    pub written_by: Vec<String>,
}

impl ApplicationRecord {
    fn sum(&self, of: fn(&CallRecord) -> u64) -> f64 {
        self.calls.iter().map(of).sum::<u64>() as f64
    }

    fn per_call(&self, of: fn(&CallRecord) -> u64) -> Option<f64> {
        Some(self.sum(of) / self.sum(|call| call.count)).filter(|mean| mean.is_finite())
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

/// Sums over some blocks. Times are in ps on the reference core; functions are positions in the plan.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage {
    blocks: u64,
    serial_ps: u64,
    path_ps: u64,
    /// The times of these records are in ps too.
    calls: SortedMap<usize, CallRecord>,
    conflicts: SortedMap<Location, Conflict>,
    schedule: Vec<Shown>,
}

/// A transaction of the picture.
#[derive(Clone, Debug)]
struct Shown {
    function: Option<usize>,
    core: u32,
    span_ps: [u64; 2],
    depends_on: Option<(u32, Box<Location>)>,
}

/// A transaction of a block.
#[derive(Clone, Copy)]
pub(crate) struct Included {
    /// The position in the plan of its call; `None` for a built-in kind of transaction.
    pub call: Option<u16>,
    pub gas_limit: u64,
}

#[derive(Clone, Debug, Default)]
struct Conflict {
    writes: u64,
    chain_ps: u64,
    /// `None`: a built-in kind of transaction.
    writers: SortedSet<Option<usize>>,
}

impl Usage {
    /// The usage of one block with these transactions.
    pub fn of(
        application: &Deployed,
        transactions: impl Iterator<Item = Included>,
        (executed, beneficiary): (&ExecutedBlock, Address),
        (timer, cores): (&BlockTimer, u32),
    ) -> Self {
        let work = executed.trace.work(timer.rates());
        let shared = |number: u32| match executed.trace.shared[number as usize] {
            Location::Balance(address) if address == beneficiary => Location::Balance(FEE_RECIPIENT),
            Location::Code(address) if address == beneficiary => Location::Code(FEE_RECIPIENT),
            other => other,
        };
        let mut usage = Self { blocks: 1, serial_ps: work.total_ps(), ..Self::default() };
        let mut functions = Vec::with_capacity(work.transactions.len());
        let receipts = executed.output.receipts.iter().zip(&executed.trace.transactions);
        for ((Included { call, gas_limit }, (receipt, traced)), own) in
            transactions.zip(receipts).zip(&work.transactions)
        {
            let function = call.map(|number| application.offered[usize::from(number)].row);
            functions.push(function);
            let Some(call) = function.map(|function| usage.calls.entry(function).or_default()) else {
                continue;
            };
            call.count += 1;
            call.gas += receipt.gas_used;
            call.gas_limit = call.gas_limit.max(gas_limit);
            call.inner_out_of_gas += u64::from(receipt.success && traced.work.calls_out_of_gas() > 0);
            call.serial_ns += own.duration_ps;
            if !receipt.success {
                call.reverted += 1;
                let reason = reason(receipt, gas_limit, &application.trials.errors);
                call.out_of_gas += u64::from(reason == OUT_OF_GAS);
                call.reason.get_or_insert(reason);
            }
        }
        for tx in bounds::critical_path(&work) {
            let added_ps = work.transactions[tx as usize].duration_ps;
            usage.path_ps += added_ps;
            if let Some(function) = functions[tx as usize] {
                usage.calls.entry(function).or_default().critical_path_ns += added_ps;
            }
        }
        let mut chains: Vec<(u32, u64)> =
            (0..).zip(bounds::chains_by_location_ps(&work)).filter(|(_, ps)| *ps > 0).collect();
        chains.cold_sort_by_key(|(_, ps)| std::cmp::Reverse(*ps));
        chains.truncate(KEPT);
        let mut kept: SortedMap<u32, Conflict> = chains
            .into_iter()
            .map(|(location, chain_ps)| (location, Conflict { chain_ps, ..Conflict::default() }))
            .collect();
        let shown = |(own, function): (schedule::Scheduled, &Option<usize>)| Shown {
            function: *function,
            core: own.core,
            span_ps: own.span_ps,
            depends_on: own.depends_on.map(|(writer, location)| (writer, Box::new(shared(location)))),
        };
        usage.schedule =
            schedule::first(&executed.trace, timer, cores).into_iter().zip(&functions).map(shown).collect();
        for (own, function) in work.transactions.iter().zip(functions) {
            for location in &own.writes {
                if let Some(conflict) = kept.get_mut(location) {
                    conflict.writes += 1;
                    conflict.writers.insert(function);
                }
            }
        }
        usage.conflicts = kept.into_iter().map(|(location, own)| (shared(location), own)).collect();
        usage
    }

    /// Adds later blocks.
    pub fn add(&mut self, other: &Self) {
        self.blocks += other.blocks;
        self.serial_ps += other.serial_ps;
        self.path_ps += other.path_ps;
        if (self.schedule.len() + 1..=SHOWN).contains(&other.schedule.len()) {
            self.schedule.clone_from(&other.schedule);
        }
        for (function, more) in &other.calls {
            let call = self.calls.entry(*function).or_default();
            call.count += more.count;
            call.reverted += more.reverted;
            call.out_of_gas += more.out_of_gas;
            call.inner_out_of_gas += more.inner_out_of_gas;
            call.gas += more.gas;
            call.gas_limit = call.gas_limit.max(more.gas_limit);
            call.serial_ns += more.serial_ns;
            call.critical_path_ns += more.critical_path_ns;
            call.reason = call.reason.take().or_else(|| more.reason.clone());
        }
        for (location, more) in &other.conflicts {
            let conflict = self.conflicts.entry(*location).or_default();
            conflict.writes += more.writes;
            conflict.chain_ps += more.chain_ps;
            conflict.writers.extend(&more.writers);
        }
    }

    /// Its record for a machine of this speed. The caller fills in the chain.
    pub fn record(&self, application: &Deployed, speed_ppm: u64) -> ApplicationRecord {
        let ns = |ps: u64| stretch(ps, speed_ppm) / 1_000;
        let name = |function: Option<usize>| {
            function.map_or("other transactions", |n| &application.offered[n].function.name).to_owned()
        };
        let call = |(function, call): (&usize, &CallRecord)| CallRecord {
            name: name(Some(*function)),
            may_revert: application.plan().calls[*function].may_revert,
            serial_ns: ns(call.serial_ns),
            critical_path_ns: ns(call.critical_path_ns),
            ..call.clone()
        };
        let mut worst: Vec<(&Location, &Conflict)> = self.conflicts.iter().collect();
        worst.cold_sort_by_key(|(_, conflict)| std::cmp::Reverse(conflict.chain_ps));
        worst.truncate(REPORTED);
        let awaited = self.schedule.iter().filter_map(|own| Some(*own.depends_on.as_ref()?.1));
        let names = Names::new(application, worst.iter().map(|(location, _)| **location).chain(awaited));
        let scheduled = |own: &Shown| ScheduledRecord {
            name: name(own.function),
            core: own.core,
            start_ns: ns(own.span_ps[0]),
            end_ns: ns(own.span_ps[1]),
            depends_on: own.depends_on.as_ref().map(|(writer, _)| *writer),
            conflict: own.depends_on.as_ref().map(|(_, location)| names.of(**location)),
        };
        let conflict = |(location, conflict): (&Location, &Conflict)| ConflictRecord {
            name: names.of(*location),
            address: Some(location.address())
                .filter(|own| *own != FEE_RECIPIENT)
                .map(|own| own.to_string())
                .unwrap_or_default(),
            slot: if let Location::Slot(_, slot) = location { Some(format!("{slot:#x}")) } else { None },
            writes: conflict.writes,
            chain_ns: ns(conflict.chain_ps),
            written_by: conflict.writers.iter().copied().map(name).collect(),
        };
        ApplicationRecord {
            blocks: self.blocks,
            serial_ns: ns(self.serial_ps),
            critical_path_ns: ns(self.path_ps),
            calls: self.calls.iter().map(call).collect(),
            conflicts: worst.into_iter().map(conflict).collect(),
            schedule: self.schedule.iter().map(scheduled).collect(),
            ..ApplicationRecord::default()
        }
    }
}

/// Names for some locations.
struct Names<'a> {
    application: &'a Deployed,
    accounts: SortedMap<Address, String>,
    /// Slots that are entries of a mapping: its slot, and the key.
    entries: SortedMap<U256, (U256, String)>,
}

impl<'a> Names<'a> {
    fn new(application: &'a Deployed, locations: impl Iterator<Item = Location>) -> Self {
        let users = (0..application.accounts().min(KEYS))
            .map(|index| (application.user(index), format!("user {index}")));
        let mut accounts: SortedMap<_, _> = users.collect();
        accounts
            .extend([(deployer(), "deployer".to_owned()), (FEE_RECIPIENT, "the fee recipient".to_owned())]);
        // Where an address has several names, the scenario's contracts come last and win, because they have the storage layout.
        let names: Vec<&str> = application.plan().names().collect();
        for name in names.into_iter().rev() {
            match application.setup.names.get(name) {
                Some(Name::One(address)) => accounts.extend([(*address, name.to_owned())]),
                Some(Name::PerUser(all)) => {
                    accounts.extend(
                        all.iter().zip(0..KEYS).map(|(own, index)| (*own, format!("{name} of user {index}"))),
                    );
                }
                None => {}
            }
        }
        let hashed = |location| match location {
            Location::Slot(_, slot) => Some(slot).filter(|slot| slot.bit_len() > 64),
            _ => None,
        };
        let wanted: SortedSet<U256> = locations.filter_map(hashed).collect();
        let declared = application
            .plan()
            .all_contracts()
            .flat_map(|contract| &contract.variables)
            .map(|(slot, _)| *slot);
        let mappings: SortedSet<U256> =
            (0..MAPPINGS).map(U256::from).chain(declared).filter(|_| !wanted.is_empty()).collect();
        let keys = accounts.iter().map(|(address, name)| (address.into_word().into(), name.clone()));
        let mut entries = SortedMap::new();
        for (key, name) in keys.chain((0..KEYS).map(|n| (U256::from(n), n.to_string()))) {
            for mapping in &mappings {
                let slot: U256 =
                    keccak256([key.to_be_bytes::<32>(), mapping.to_be_bytes()].as_flattened()).into();
                entries.extend(wanted.contains(&slot).then(|| (slot, (*mapping, name.clone()))));
            }
        }
        Self { application, accounts, entries }
    }

    fn of(&self, location: Location) -> String {
        let address = location.address();
        let account = self.accounts.get(&address).cloned().unwrap_or_else(|| format!("{address:#}"));
        let variable = |slot: U256| {
            let contract = self.application.plan().all_contracts().find(|contract| contract.name == account);
            let declared =
                contract.into_iter().flat_map(|own| &own.variables).filter(|(own, _)| *own == slot);
            match declared.map(|(_, name)| name.as_str()).collect::<Vec<_>>() {
                names if !names.is_empty() => names.join("+"),
                _ if slot.bit_len() <= 64 => format!("slot{slot}"),
                _ => format!("slot {:#}", parallel_evm::B256::from(slot)),
            }
        };
        match location {
            Location::Slot(_, slot) => match self.entries.get(&slot) {
                Some((mapping, key)) => format!("{account}.{}[{key}]", variable(*mapping)),
                None => format!("{account}.{}", variable(slot)),
            },
            Location::Balance(_) => format!("ether balance of {account}"),
            Location::Nonce(_) => format!("nonce of {account}"),
            Location::Code(_) => format!("code of {account}"),
        }
    }
}
