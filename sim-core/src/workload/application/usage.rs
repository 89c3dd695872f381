//! What an application's calls used in executed blocks, and which of them limit parallel execution.
//!
//! A transaction that reads what an earlier one of its block wrote depends on it. The longest chain of such
//! transactions, each counted whole, is a block's critical path. More cores hardly shorten it unless blocks carry access lists.

use super::Deployed;
use super::arguments::{deployer, user};
use super::reasons::{OUT_OF_GAS, reason};
use crate::chain::transaction::Transaction;
use crate::execution::builder::ExecutedBlock;
use crate::execution::profile::Rates;
use crate::execution::virtual_cores::{bounds, stretch};
use alloy_primitives::keccak256;
use parallel_evm::{Address, Location, U256};
use serde::{Deserialize, Serialize};
use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

/// Conflicts that are kept of each block, and that are reported.
const KEPT: usize = 32;
const REPORTED: usize = 10;
/// Slots are recognised as entries of mappings in the first slots, for the first users and small numbers as keys.
const MAPPINGS: u64 = 32;
const KEYS: u32 = 512;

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
    /// The account, in hexadecimal.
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
    calls: BTreeMap<usize, CallRecord>,
    conflicts: BTreeMap<Location, Conflict>,
}

#[derive(Clone, Debug, Default)]
struct Conflict {
    writes: u64,
    chain_ps: u64,
    /// `None`: a built-in kind of transaction.
    writers: BTreeSet<Option<usize>>,
}

impl Usage {
    /// The usage of one block with these transactions.
    pub fn of(
        application: &Deployed,
        transactions: impl Iterator<Item = impl Borrow<Transaction>>,
        executed: &ExecutedBlock,
        rates: &Rates,
    ) -> Self {
        let work = executed.trace.work(rates);
        let mut usage = Self { blocks: 1, serial_ps: work.total_ps(), ..Self::default() };
        let mut functions = Vec::with_capacity(work.transactions.len());
        for ((transaction, receipt), own) in
            transactions.zip(&executed.output.receipts).zip(&work.transactions)
        {
            let Transaction { to, input, gas_limit, .. } = transaction.borrow();
            let function = application
                .functions
                .iter()
                .position(|own| to.to() == Some(&own.to) && input.starts_with(&own.selector));
            functions.push(function);
            let Some(call) = function.map(|function| usage.calls.entry(function).or_default()) else {
                continue;
            };
            call.count += 1;
            call.gas += receipt.gas_used;
            call.gas_limit = call.gas_limit.max(*gas_limit);
            call.serial_ns += own.duration_ps;
            if !receipt.success {
                call.reverted += 1;
                let reason = reason(receipt, *gas_limit, &application.errors);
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
        chains.sort_by_key(|(_, ps)| std::cmp::Reverse(*ps));
        chains.truncate(KEPT);
        let mut kept: BTreeMap<u32, Conflict> = chains
            .into_iter()
            .map(|(location, chain_ps)| (location, Conflict { chain_ps, ..Conflict::default() }))
            .collect();
        for (own, function) in work.transactions.iter().zip(functions) {
            for location in &own.writes {
                if let Some(conflict) = kept.get_mut(location) {
                    conflict.writes += 1;
                    conflict.writers.insert(function);
                }
            }
        }
        usage.conflicts =
            kept.into_iter().map(|(location, own)| (executed.trace.shared[location as usize], own)).collect();
        usage
    }

    /// Adds later blocks.
    pub fn add(&mut self, other: &Self) {
        self.blocks += other.blocks;
        self.serial_ps += other.serial_ps;
        self.path_ps += other.path_ps;
        for (function, more) in &other.calls {
            let call = self.calls.entry(*function).or_default();
            call.count += more.count;
            call.reverted += more.reverted;
            call.out_of_gas += more.out_of_gas;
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
            function.map_or("other transactions", |n| &application.functions[n].name).to_owned()
        };
        let call = |(function, call): (&usize, &CallRecord)| CallRecord {
            name: name(Some(*function)),
            may_revert: application.plan().calls[*function].may_revert,
            serial_ns: ns(call.serial_ns),
            critical_path_ns: ns(call.critical_path_ns),
            ..call.clone()
        };
        let mut worst: Vec<(&Location, &Conflict)> = self.conflicts.iter().collect();
        worst.sort_by_key(|(_, conflict)| std::cmp::Reverse(conflict.chain_ps));
        worst.truncate(REPORTED);
        let names = Names::new(application, worst.iter().map(|(location, _)| **location));
        let conflict = |(location, conflict): (&Location, &Conflict)| ConflictRecord {
            name: names.of(*location),
            address: location.address().to_string(),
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
            ..ApplicationRecord::default()
        }
    }
}

/// Names for some locations.
struct Names<'a> {
    application: &'a Deployed,
    accounts: BTreeMap<Address, String>,
    /// Slots that are entries of a mapping: its slot, and the key.
    entries: BTreeMap<U256, (U256, String)>,
}

impl<'a> Names<'a> {
    fn new(application: &'a Deployed, locations: impl Iterator<Item = Location>) -> Self {
        let users = (0..application.accounts().min(KEYS)).map(|index| (user(index), format!("user {index}")));
        let contracts = application.contracts.iter().map(|(name, address)| (*address, name.clone()));
        let accounts: BTreeMap<_, _> =
            users.chain([(deployer(), "deployer".to_owned())]).chain(contracts).collect();
        let hashed = |location| match location {
            Location::Slot(_, slot) => Some(slot).filter(|slot| slot.bit_len() > 64),
            _ => None,
        };
        let wanted: BTreeSet<U256> = locations.filter_map(hashed).collect();
        let declared = application
            .plan()
            .contracts
            .iter()
            .flat_map(|contract| &contract.variables)
            .map(|(slot, _)| *slot);
        let mappings: BTreeSet<U256> =
            (0..MAPPINGS).map(U256::from).chain(declared).filter(|_| !wanted.is_empty()).collect();
        let keys = accounts.iter().map(|(address, name)| (address.into_word().into(), name.clone()));
        let mut entries = BTreeMap::new();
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
            let contract = self.application.plan().contracts.iter().find(|contract| contract.name == account);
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
