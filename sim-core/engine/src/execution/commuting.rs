//! What transactions wait for when changes of a balance commute.
//!
//! **Captures** the rules of `parallel-evm`. A payment waits for no other. A check of a balance waits for the transaction since which the check
//! passes, and a read of the exact balance for the last change. That an account exists follows from its balance. A sender's nonce delays only
//! transactions that read it. **Source** `parallel_evm::Conflicts`; Monad merges balances likewise (`BlockState::can_merge`). **Checked against**
//! the executor's dependencies on recorded blocks (`tests/it/execution_stages.rs`).

use parallel_evm::{Address, BalanceUse, Block, Location, PreState, SpecId, TxReport, U256};
use serde::{Deserialize, Serialize};
use sim_model::kernel::sorted::SortedMap;

/// The dependencies of a block that replace its reads of balances and code.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Commuting {
    /// The dependencies that remain or are added: the transaction and the number of what it reads.
    pub waits: Vec<(u32, u32)>,
    /// What the numbers beyond the shared locations stand for.
    pub versions: Vec<AccountVersion>,
}

/// A balance, nonce or code as one transaction has left it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct AccountVersion {
    pub writer: u32,
    address: Address,
    field: Field,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Field {
    Nonce,
    Balance,
    Code,
}

impl AccountVersion {
    pub fn location(&self) -> Location {
        match self.field {
            Field::Nonce => Location::Nonce(self.address),
            Field::Balance => Location::Balance(self.address),
            Field::Code => Location::Code(self.address),
        }
    }
}

/// The past values of a balance that could still fail a check, each with the transaction that replaced it.
struct History {
    now: U256,
    last_writer: Option<u32>,
    /// Those below all later ones, ascending, and those above all later ones, descending.
    lows: Vec<(U256, u32)>,
    highs: Vec<(U256, u32)>,
}

impl History {
    fn new(now: U256) -> Self {
        Self { now, last_writer: None, lows: Vec::new(), highs: Vec::new() }
    }

    fn set(&mut self, tx: u32, value: U256) {
        let old = std::mem::replace(&mut self.now, value);
        while self.lows.pop_if(|(low, _)| *low >= old).is_some() {}
        while self.highs.pop_if(|(high, _)| *high <= old).is_some() {}
        self.lows.push((old, tx));
        self.highs.push((old, tx));
        self.last_writer = Some(tx);
    }

    /// The transaction since which the balance has been within the bounds of `usage`.
    fn admits_since(&self, usage: &BalanceUse) -> Option<u32> {
        let low = self.lows[..self.lows.partition_point(|(low, _)| *low < usage.least)].last();
        let high = self.highs[..self.highs.partition_point(|(high, _)| *high > usage.most)].last();
        low.map(|(_, tx)| *tx).max(high.map(|(_, tx)| *tx))
    }
}

impl Commuting {
    /// Without the block and the state before it, checks of balances count as passing from the start, and fees are left out.
    pub fn of(
        reports: &[TxReport],
        senders: &[Address],
        shared: &[Location],
        before: Option<(&Block, &dyn PreState)>,
    ) -> Self {
        let number = |location: Location| shared.binary_search(&location).ok();
        let clears = before.is_none_or(|(block, _)| block.spec.is_enabled_in(SpecId::SPURIOUS_DRAGON));
        let mut commuting = Self::default();
        let beneficiary = before.map(|(block, _)| block.env.beneficiary);
        let history = |address: Address| {
            let account = before.and_then(|(_, state)| state.account(address).ok().flatten());
            History::new(account.map(|info| info.balance).unwrap_or_default())
        };
        let reads_nonce = |report: &TxReport| matches!(report.reads.first(), Some(read) if matches!(read.location, Location::Nonce(_)));
        let has_nonce_readers = reports.iter().any(reads_nonce);
        let mut balances: SortedMap<Address, History> = SortedMap::new();
        // The latest code of accounts, and the nonces of senders.
        let mut changed: SortedMap<Location, AccountVersion> = SortedMap::new();
        let mut numbers: SortedMap<AccountVersion, u32> = SortedMap::new();
        for ((tx, report), sender) in (0..).zip(reports).zip(senders) {
            let mut wait = |commuting: &mut Self, version: AccountVersion| {
                let number = *numbers.entry(version).or_insert_with(|| {
                    commuting.versions.push(version);
                    (shared.len() + commuting.versions.len() - 1) as u32
                });
                commuting.waits.push((tx, number));
            };
            for usage in &report.balances {
                let (address, shared_number) = (usage.address, number(Location::Balance(usage.address)));
                let has_fees = Some(address) == beneficiary;
                if shared_number.is_none() && !has_fees {
                    continue;
                }
                let balance = balances.entry(address).or_insert_with(|| history(address));
                let writer = match before {
                    Some(_) => balance.admits_since(usage),
                    None => balance.last_writer.filter(|_| usage.is_exact()),
                };
                match (writer, shared_number) {
                    (None, _) => {}
                    (_, Some(shared_number)) if writer == balance.last_writer && !has_fees => {
                        commuting.waits.push((tx, shared_number as u32))
                    }
                    (Some(writer), _) => {
                        wait(&mut commuting, AccountVersion { writer, address, field: Field::Balance })
                    }
                }
                if usage.changes() {
                    let after = balance.now.saturating_add(usage.credit).saturating_sub(usage.debit);
                    balance.set(tx, if usage.vanishes { U256::ZERO } else { after });
                }
            }
            if let Some((block, _)) = before {
                let (address, fee) =
                    (block.env.beneficiary, block.beneficiary_fee(tx as usize, report.gas_used));
                // A transaction that changes this balance has its fee in that change.
                if !fee.is_zero()
                    && !report.balances.iter().any(|usage| usage.address == address && usage.changes())
                {
                    let balance = balances.entry(address).or_insert_with(|| history(address));
                    balance.set(tx, balance.now.saturating_add(fee));
                }
            }
            for read in report.reads.iter().filter(|_| !changed.is_empty()) {
                if let Some(version) = changed.get(&read.location) {
                    wait(&mut commuting, *version);
                }
            }
            // Since Spurious Dragon, code changes only together with its account's nonce.
            for write in &report.writes {
                if let Location::Code(address) = *write
                    && (!clears || report.writes.contains(&Location::Nonce(address)))
                {
                    changed.insert(*write, AccountVersion { writer: tx, address, field: Field::Code });
                }
            }
            if has_nonce_readers {
                changed.insert(
                    Location::Nonce(*sender),
                    AccountVersion { writer: tx, address: *sender, field: Field::Nonce },
                );
            }
        }
        commuting
    }
}
