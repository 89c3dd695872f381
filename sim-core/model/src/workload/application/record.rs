//! What a run records of an application's calls.

use serde::{Deserialize, Serialize};

/// A transaction on a core.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduledRecord {
    /// `contract.function`, or "other transactions".
    pub name: String,
    /// The first core that is free for its last execution.
    pub core: u32,
    /// The start of that execution, from the block's first one, ns.
    pub start_ns: u64,
    /// Its end, ns.
    pub end_ns: u64,
    /// Of the earlier transactions whose writes it reads, the position of the one that ends last.
    pub depends_on: Option<u32>,
    /// The state on which the two conflict.
    pub conflict: Option<String>,
}

/// The calls of a scenario's own contracts on one chain or fleet of rollups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Adds the counts of more calls.
    pub fn add(&mut self, more: &Self) {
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
