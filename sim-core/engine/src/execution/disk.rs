//! Executed blocks on disk, by content, so that processes share them.
//!
//! **Captures** what an execution leaves for later blocks and for timing: receipts, gas, state changes and the
//! trace. **Leaves out** what real threads did. **Parameters** the folder. **Source** none: a private format of
//! little-endian numbers and lengths, sealed by a hash, named by the block's content key and meant for one
//! version of the engine only. **Checked against** executing again (`tests/it/execution_blocks.rs`).
//!
//! Entries that are unreadable, damaged or unwritable count as absent, so a result never depends on them.

use super::trace::{BlockTrace, TxTrace};
use alloy_primitives::{LogData, keccak256};
use parallel_evm::{
    AccountChange, AccountDelta, AccountFields, Address, B256, BlockGas, BlockOutput, Bytecode, Bytes,
    Diagnostics, Location, Log, Precompile, Receipt, SpecId, StateDelta, U256, WasmWork, WorkClass,
    WorkVector,
};
use sim_model::execution::growth::StateGrowth;
use sim_model::kernel::{Durability, write_atomically};
use std::fs;
use std::path::{Path, PathBuf};

/// A folder of executed blocks.
#[derive(Debug)]
pub struct BlockFolder {
    dir: PathBuf,
}

impl BlockFolder {
    /// A folder; made when the first block is written.
    pub fn new(dir: PathBuf) -> Self {
        Self { dir }
    }

    fn path(&self, key: &B256) -> PathBuf {
        let name = format!("{key:x}");
        self.dir.join(&name[..2]).join(name)
    }

    /// The execution of the block with this content key.
    pub fn read(&self, key: &B256, spec: SpecId) -> Option<(BlockOutput, BlockTrace)> {
        let bytes = fs::read(self.path(key)).ok()?;
        let (seal, body) = bytes.split_at_checked(32)?;
        (keccak256(body).as_slice() == seal).then_some(())?;
        let mut reader = Reader(body);
        let output = reader.output(spec)?;
        let trace = reader.trace()?;
        reader.0.is_empty().then_some((output, trace))
    }

    /// Deletes its blocks, and no other file.
    pub fn clear(&self) {
        let entries = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten();
        for file in entries(&self.dir).flat_map(|part| entries(&part.path())) {
            if file.file_name().to_str().is_some_and(|name| name.parse::<B256>().is_ok()) {
                let _ = fs::remove_file(file.path());
            }
        }
    }

    /// Stores an execution, under a temporary name first.
    pub fn write(&self, key: &B256, output: &BlockOutput, trace: &BlockTrace) {
        let path = self.path(key);
        let mut writer = Writer(vec![0; 32]);
        writer.output(output);
        writer.trace(trace);
        let seal = keccak256(&writer.0[32..]);
        writer.0[..32].copy_from_slice(seal.as_slice());
        let created = path.parent().map_or(Ok(()), fs::create_dir_all);
        let _ = created.and_then(|()| write_atomically(&path, &writer.0, Durability::Unsynced));
    }
}

struct Writer(Vec<u8>);

impl Writer {
    fn u64(&mut self, value: u64) {
        self.0.extend_from_slice(&value.to_le_bytes());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.u64(bytes.len() as u64);
        self.0.extend_from_slice(bytes);
    }

    fn fixed(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn word(&mut self, value: U256) {
        self.fixed(&value.to_le_bytes::<32>());
    }

    fn output(&mut self, output: &BlockOutput) {
        self.u64(output.gas_used);
        self.u64(output.receipts.len() as u64);
        output.receipts.iter().for_each(|receipt| self.receipt(receipt));
        self.u64(output.state.accounts.len() as u64);
        for (address, change) in &output.state.accounts {
            self.fixed(address.as_slice());
            match change.info {
                AccountChange::Unchanged => self.u64(0),
                AccountChange::Deleted => self.u64(1),
                AccountChange::Updated(fields) => {
                    self.u64(2);
                    self.u64(fields.nonce);
                    self.word(fields.balance);
                    self.fixed(fields.code_hash.as_slice());
                }
            }
            self.u64(u64::from(change.storage_cleared));
            self.u64(change.storage.len() as u64);
            for (slot, value) in &change.storage {
                self.word(*slot);
                self.word(*value);
            }
        }
        self.u64(output.state.codes.len() as u64);
        for (hash, code) in &output.state.codes {
            self.fixed(hash.as_slice());
            self.bytes(&code.original_bytes());
        }
    }

    fn receipt(&mut self, receipt: &Receipt) {
        self.u64(u64::from(receipt.tx_type));
        self.u64(u64::from(receipt.success));
        self.u64(receipt.cumulative_gas_used);
        self.u64(receipt.gas_used);
        self.u64(receipt.block_gas.execution);
        self.u64(receipt.block_gas.state);
        self.u64(receipt.logs.len() as u64);
        for log in &receipt.logs {
            self.fixed(log.address.as_slice());
            self.u64(log.data.topics().len() as u64);
            log.data.topics().iter().for_each(|topic| self.fixed(topic.as_slice()));
            self.bytes(&log.data.data);
        }
        self.u64(u64::from(receipt.contract_address.is_some()));
        self.fixed(receipt.contract_address.unwrap_or_default().as_slice());
        self.bytes(&receipt.output);
    }

    /// Writes only the classes that were used, since most are not.
    fn work(&mut self, work: &WorkVector) {
        let used = work.counts().iter().enumerate().filter(|(_, units)| **units > 0);
        let wasm = work.wasm();
        let has_wasm = wasm != WasmWork::default();
        let precompiles = || {
            Precompile::ALL.iter().map(|one| (*one, work.of_precompile(*one))).filter(|(_, units)| *units > 0)
        };
        let has_precompiles = precompiles().next().is_some();
        let marks = if has_wasm { HAS_WASM } else { 0 } | if has_precompiles { HAS_PRECOMPILES } else { 0 };
        self.0.extend([used.clone().count() as u8 | marks, work.calls_out_of_gas()]);
        if has_precompiles {
            self.0.push(precompiles().count() as u8);
            for (precompile, units) in precompiles() {
                self.0.push(precompile as u8);
                self.fixed(&units.to_le_bytes());
            }
        }
        if has_wasm {
            self.u64(wasm.ink);
            self.fixed(&wasm.calls.to_le_bytes());
        }
        for (class, units) in used {
            self.0.push(class as u8);
            self.fixed(&units.to_le_bytes());
        }
    }

    fn trace(&mut self, trace: &BlockTrace) {
        self.u64(u64::from(trace.locations));
        self.u64(trace.touched_keys);
        trace.growth.unwrap_or_default().counts().into_iter().for_each(|count| self.u64(count));
        self.u64(trace.transactions.len() as u64);
        for tx in &trace.transactions {
            self.work(&tx.work);
            self.u64(tx.gas_used);
            self.u64(tx.reads.len() as u64);
            for (location, prefix) in &tx.reads {
                self.fixed(&location.to_le_bytes());
                self.work(prefix);
            }
            self.u64(tx.writes.len() as u64);
            tx.writes.iter().for_each(|location| self.fixed(&location.to_le_bytes()));
            self.u64(u64::from(tx.private_reads));
            self.u64(u64::from(tx.private_writes));
        }
        self.u64(trace.shared.len() as u64);
        for location in &trace.shared {
            self.fixed(location.address().as_slice());
            match location {
                Location::Nonce(_) => self.0.push(0),
                Location::Balance(_) => self.0.push(1),
                Location::Code(_) => self.0.push(2),
                Location::Slot(_, slot) => {
                    self.0.push(3);
                    self.word(*slot);
                }
            }
        }
        self.bytes(&postcard::to_vec(&trace.accesses).expect("numbers can always be written"));
    }
}

/// A flag in the byte that counts the classes: WASM programs ran.
const HAS_WASM: u8 = 0x80;
/// Another such flag: individually counted precompiles ran.
const HAS_PRECOMPILES: u8 = 0x40;

/// The unread bytes. Every method returns `None` if bytes are missing or invalid.
struct Reader<'b>(&'b [u8]);

impl<'b> Reader<'b> {
    fn take(&mut self, n: usize) -> Option<&'b [u8]> {
        let (taken, rest) = self.0.split_at_checked(n)?;
        self.0 = rest;
        Some(taken)
    }

    fn u64(&mut self) -> Option<u64> {
        Some(u64::from_le_bytes(self.take(8)?.try_into().ok()?))
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_le_bytes(self.take(4)?.try_into().ok()?))
    }

    fn small<T: TryFrom<u64>>(&mut self) -> Option<T> {
        T::try_from(self.u64()?).ok()
    }

    fn flag(&mut self) -> Option<bool> {
        Some(self.u64()? != 0)
    }

    fn bytes(&mut self) -> Option<Bytes> {
        let length = self.small()?;
        Some(Bytes::copy_from_slice(self.take(length)?))
    }

    fn word(&mut self) -> Option<U256> {
        Some(U256::from_le_slice(self.take(32)?))
    }

    fn hash(&mut self) -> Option<B256> {
        Some(B256::from_slice(self.take(32)?))
    }

    fn address(&mut self) -> Option<Address> {
        Some(Address::from_slice(self.take(20)?))
    }

    /// Reads a length-prefixed list.
    fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let count: usize = self.small()?;
        // Each item takes at least a byte, so a corrupt count cannot reserve more than the input's length.
        let mut items = Vec::with_capacity(count.min(self.0.len()));
        for _ in 0..count {
            items.push(item(self)?);
        }
        Some(items)
    }

    fn output(&mut self, spec: SpecId) -> Option<BlockOutput> {
        let gas_used = self.u64()?;
        let receipts = self.list(Self::receipt)?;
        let accounts = self.list(|r| Some((r.address()?, r.account()?)))?;
        let codes = self.list(|r| Some((r.hash()?, Bytecode::new_raw_checked(r.bytes()?).ok()?)))?;
        let state =
            StateDelta { accounts: accounts.into_iter().collect(), codes: codes.into_iter().collect() };
        let diagnostics = Diagnostics::default();
        Some(BlockOutput { spec, receipts, gas_used, state, transactions: Vec::new(), diagnostics })
    }

    fn account(&mut self) -> Option<AccountDelta> {
        let info = match self.u64()? {
            0 => AccountChange::Unchanged,
            1 => AccountChange::Deleted,
            2 => AccountChange::Updated(AccountFields {
                nonce: self.u64()?,
                balance: self.word()?,
                code_hash: self.hash()?,
            }),
            _ => return None,
        };
        let storage_cleared = self.flag()?;
        let storage = self.list(|r| Some((r.word()?, r.word()?)))?.into_iter().collect();
        Some(AccountDelta { info, storage_cleared, storage })
    }

    fn receipt(&mut self) -> Option<Receipt> {
        Some(Receipt {
            tx_type: self.small()?,
            success: self.flag()?,
            cumulative_gas_used: self.u64()?,
            gas_used: self.u64()?,
            block_gas: BlockGas { execution: self.u64()?, state: self.u64()? },
            logs: self.list(|r| {
                let address = r.address()?;
                let topics = r.list(Self::hash)?;
                Some(Log { address, data: LogData::new(topics, r.bytes()?)? })
            })?,
            contract_address: {
                let created = self.flag()?;
                created.then_some(self.address()?)
            },
            output: self.bytes()?,
        })
    }

    fn work(&mut self) -> Option<WorkVector> {
        let mut work = WorkVector::ZERO;
        let head = self.take(1)?[0];
        work.add_calls_out_of_gas(self.take(1)?[0]);
        if head & HAS_PRECOMPILES > 0 {
            for _ in 0..self.take(1)?[0] {
                let precompile = *Precompile::ALL.get(usize::from(self.take(1)?[0]))?;
                work.add_precompile(precompile, self.u32()?);
            }
        }
        if head & HAS_WASM > 0 {
            work.add_wasm(self.u64()?, self.u32()?);
        }
        for _ in 0..head & !(HAS_WASM | HAS_PRECOMPILES) {
            let class = *WorkClass::ALL.get(usize::from(self.take(1)?[0]))?;
            work.add(class, self.u32()?);
        }
        Some(work)
    }

    fn trace(&mut self) -> Option<BlockTrace> {
        let (locations, touched_keys) = (self.small()?, self.u64()?);
        let growth = Some(StateGrowth::of_counts([(); 5].map(|()| self.u64()))?);
        let transactions = self.list(|r| {
            Some(TxTrace {
                work: r.work()?,
                gas_used: r.u64()?,
                reads: r.list(|r| Some((r.u32()?, r.work()?)))?,
                writes: r.list(Self::u32)?,
                private_reads: r.small()?,
                private_writes: r.small()?,
            })
        })?;
        let shared = self.list(|r| {
            let address = Address::from_slice(r.take(20)?);
            Some(match r.take(1)?[0] {
                0 => Location::Nonce(address),
                1 => Location::Balance(address),
                2 => Location::Code(address),
                _ => Location::Slot(address, r.word()?),
            })
        })?;
        let accesses = postcard::from_bytes(&self.bytes()?).ok()?;
        Some(BlockTrace { transactions, locations, touched_keys, shared, growth, accesses })
    }
}
