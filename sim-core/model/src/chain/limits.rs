//! Limits of a block: its size, its number of transactions, and what counts towards its gas limit.
//!
//! **Captures** the size as the RLP length of the whole block before compression. Blobs and block-level access lists are not
//! part of that encoding and do not count, but the list counts towards the [size of a message](MESSAGE_BYTES_MAX).
//! **Leaves out** withdrawals. **Source** EIP-7934; `tx_limit`, `proposal_byte_limit` and `proposal_gas_limit` of monad-bft,
//! which counts the transactions alone and so allows [`ENVELOPE_BYTES`] more.
//! **Checked against** counts by hand in `tests/it/block_limits.rs`.

use super::fork::Fork;
use super::transaction::{SignatureSize, string_len};
use crate::kernel::encode::is_default;
use crate::kernel::sorted::SortedMap;
use crate::keys::Settings;
use parallel_evm::BlockGas;
use serde::{Deserialize, Serialize};

/// Upper bound on the RLP length of a block without its transactions, bytes.
pub const ENVELOPE_BYTES: u64 = 700;

/// Maximum length of a gossipsub message before compression, bytes (`MAX_PAYLOAD_SIZE` of the consensus specification).
pub const MESSAGE_BYTES_MAX: u64 = 10 << 20;

/// The gas of a transaction that counts towards the block's limit, moves the base fee and is paid for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Settings)]
pub enum GasCounted {
    /// The gas that it uses, as on Ethereum.
    #[default]
    Used,
    /// Its whole gas limit, as on Monad, where blocks are built before they are executed.
    Limit,
}

impl GasCounted {
    /// Its name in scenario files.
    pub fn name(self) -> &'static str {
        self.pick("Used", "Limit")
    }

    /// The amount that counts, of the gas used and the gas limit.
    pub fn pick<T>(self, used: T, limit: T) -> T {
        match self {
            Self::Used => used,
            Self::Limit => limit,
        }
    }

    /// The gas that a transaction adds to the block's.
    pub fn block_gas(self, used: BlockGas, gas_limit: u64) -> BlockGas {
        self.pick(used, BlockGas { execution: gas_limit, state: 0 })
    }
}

/// The limits of a valid block, apart from its gas limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(LimitsKeys)]
pub struct BlockLimits {
    /// Maximum size of a block: its RLP length before compression, without blobs and block-level access list. It holds for
    /// every workload. Allowed: 1 kB to 1 GB; `None` lifts it to 1 GB. Default: "8 MiB" (EIP-7934); "1.5 MB" in the preset
    /// `monad`.
    // Every preset has a size limit, so a missing one was lifted with `None`.
    #[key(size_limit: Size, default = "1 GB", range = "1 kB..=1 GB")]
    #[cost(SizeLimit, Capacity)]
    pub size_bytes: u64,
    /// Maximum number of transactions in a block. It holds for every workload. Allowed: 1 to 10,000,000; `None` lifts it.
    /// Default: none; 3750 in the preset `monad`.
    // The maximum is more than the largest block holds.
    #[key(transaction_limit: u64, range = "1..=10_000_000", write_none)]
    #[cost(TransactionLimit, Capacity)]
    pub transactions: Option<u32>,
    /// The hard fork whose gas prices, cap on a transaction and block gas accounting apply. Recorded blocks keep their own. Rollups
    /// have their own `fork`, but their batches follow this one. Default: Osaka, unless the preset has its own.
    #[key(default = Osaka)]
    #[serde(default, skip_serializing_if = "Fork::is_default")]
    pub fork: Fork,
    /// The gas of a transaction that counts towards `chain.gas_limit`, moves the base fee and is paid for. Recorded blocks and
    /// rollups count gas used. Default: Used; Limit in the preset `monad`.
    #[key(default = Used)]
    #[serde(default, skip_serializing_if = "is_default")]
    pub gas_counted: GasCounted,
    /// Size of a transaction's signature, with its public key if that is sent too, on this chain and on its rollups. It counts in
    /// messages, blocks, size limits and batches, does not compress, and costs no gas. The default is that of ECDSA.
    #[key(signature_size: Size, default = "65 B", range = "0..=200 kB", omit_default)]
    #[serde(default = "ecdsa_bytes", skip_serializing_if = "is_ecdsa")]
    #[cost(Bandwidth, Indirect)]
    pub signature_bytes: u64,
}

const fn ecdsa_bytes() -> u64 {
    SignatureSize::ECDSA.0
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_ecdsa(signature_bytes: &u64) -> bool {
    *signature_bytes == ecdsa_bytes()
}

impl Default for BlockLimits {
    fn default() -> Self {
        Self::ETHEREUM
    }
}

impl BlockLimits {
    /// Ethereum's limits, which hold unless a plan has others: 8 MiB (EIP-7934) and any number of transactions.
    pub const ETHEREUM: Self = Self::new(8 << 20, None);

    /// Limits on the size and, optionally, on the number of transactions.
    pub const fn new(size_bytes: u64, transactions: Option<u32>) -> Self {
        Self {
            size_bytes,
            transactions,
            fork: Fork::Osaka,
            gas_counted: GasCounted::Used,
            signature_bytes: ecdsa_bytes(),
        }
    }

    /// The size of its transactions' signatures.
    pub fn signature(self) -> SignatureSize {
        SignatureSize(self.signature_bytes)
    }

    /// The room in an empty block.
    pub fn room(self) -> Room {
        Room {
            bytes: self.size_bytes.saturating_sub(ENVELOPE_BYTES),
            transactions: self.transactions.map_or(u64::MAX, u64::from),
            gas_counted: self.gas_counted,
            signature: self.signature(),
        }
    }
}

/// One of the two limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LimitKind {
    /// The size of a block.
    Size,
    /// The number of its transactions.
    Transactions,
}

impl LimitKind {
    /// Its name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Size => "size limit",
            Self::Transactions => "transaction limit",
        }
    }
}

/// The remaining room in a block. Transactions are given by their EIP-2718 length with a signature of ECDSA.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Room {
    /// The bytes that transactions may still take.
    pub bytes: u64,
    /// How many more transactions fit.
    pub transactions: u64,
    /// Which gas of a transaction counts towards the gas limit.
    pub gas_counted: GasCounted,
    /// The size of the signature that each transaction has in the block.
    pub signature: SignatureSize,
}

impl Room {
    /// The room of a block without limits.
    pub const UNLIMITED: Self = Self {
        bytes: u64::MAX,
        transactions: u64::MAX,
        gas_counted: GasCounted::Used,
        signature: SignatureSize::ECDSA,
    };

    /// The bytes that a transaction of this length takes.
    pub fn bytes_of(self, len_bytes: u64) -> u64 {
        in_block_bytes(self.signature.applied_to(1, len_bytes))
    }

    /// How many transactions of this length fit.
    pub fn capacity(self, len_bytes: u64) -> u64 {
        (self.bytes / self.bytes_of(len_bytes)).min(self.transactions)
    }

    /// The limit that keeps a transaction of this length out, if any.
    pub fn obstacle(self, len_bytes: u64) -> Option<LimitKind> {
        if self.transactions == 0 {
            return Some(LimitKind::Transactions);
        }
        (self.bytes_of(len_bytes) > self.bytes).then_some(LimitKind::Size)
    }

    /// The room that remains after `count` transactions of this length.
    pub fn after(self, count: u64, len_bytes: u64) -> Self {
        Self {
            bytes: self.bytes.saturating_sub(count * self.bytes_of(len_bytes)),
            transactions: self.transactions.saturating_sub(count),
            ..self
        }
    }

    /// Takes the room for one transaction, or names the limit that keeps it out.
    pub fn take(&mut self, len_bytes: u64) -> Result<(), LimitKind> {
        self.obstacle(len_bytes).map_or(Ok(()), Err)?;
        *self = self.after(1, len_bytes);
        Ok(())
    }
}

/// A typed transaction is an RLP string in the block's list. A legacy one takes a few bytes less.
pub fn in_block_bytes(len_bytes: u64) -> u64 {
    string_len(len_bytes as usize) as u64
}

/// The lengths of a block and of its block-level access list before compression, bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PlainBytes {
    /// The block itself.
    pub block: u64,
    /// Its access list.
    pub access_list: u64,
}

impl PlainBytes {
    /// Both together.
    pub fn sum(self) -> u64 {
        self.block + self.access_list
    }

    /// The length of the largest message, if that exceeds [`MESSAGE_BYTES_MAX`]. `is_apart`: the access list is sent separately.
    pub fn oversized_message(self, is_apart: bool, slices: u32) -> Option<u64> {
        Some(if is_apart { self.access_list } else { self.sum() / u64::from(slices.max(1)) })
            .filter(|bytes| *bytes > MESSAGE_BYTES_MAX)
    }
}

/// The room that a builder has in a block, and the blocks in which it ran out before the gas did.
#[derive(Clone, Debug)]
pub struct Limiter {
    /// The room in a block.
    pub room: Room,
    /// By slot and proposer.
    reached: SortedMap<(u32, u32), LimitKind>,
    /// The blocks that do not fit into one message with their access lists, by slot and proposer.
    oversized: SortedMap<(u32, u32), PlainBytes>,
}

impl Limiter {
    /// A limiter that has seen no block.
    pub fn new(limits: BlockLimits) -> Self {
        Self { room: limits.room(), reached: SortedMap::new(), oversized: SortedMap::new() }
    }

    /// Records the limit that a block reached, if any, and its length.
    pub fn note(&mut self, slot: u32, proposer: u32, reached: Option<LimitKind>, bytes: PlainBytes) {
        self.reached.extend(reached.map(|kind| ((slot, proposer), kind)));
        if bytes.sum() > MESSAGE_BYTES_MAX {
            self.oversized.insert((slot, proposer), bytes);
        }
    }

    /// The length of a block that does not fit into one message with its access list.
    pub fn oversized(&self, slot: u32, proposer: u32) -> Option<PlainBytes> {
        self.oversized.get(&(slot, proposer)).copied()
    }

    /// The limit that a block reached, if any.
    pub fn reached(&self, slot: u32, proposer: u32) -> Option<LimitKind> {
        self.reached.get(&(slot, proposer)).copied()
    }
}
