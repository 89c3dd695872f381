//! The accounts and slots that a block reads and changes, each counted once.

use parallel_evm::{Location, TxReport};
use serde::{Deserialize, Serialize};

/// Counts of a block's distinct keys.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct DistinctKeys {
    pub read: u64,
    /// The maximum number of keys that one transaction is the first to read.
    pub most_read: u64,
    pub changed_accounts: u64,
    /// Pairs of a number of changed slots, ascending, and the number of contracts with that many.
    pub changed_slots: Vec<(u64, u64)>,
}

/// Fingerprints of an account, and of its slot or 0. They sort much faster than the keys themselves.
pub(super) fn fingerprint(location: &Location) -> (u64, u64) {
    let mix = |sum: u64, word: u64| {
        let product = u128::from(sum ^ word) * 0x9e37_79b9_7f4a_7c15;
        product as u64 ^ (product >> 64) as u64
    };
    let address = location.address();
    let word = |at: usize| u64::from_le_bytes(address[at..at + 8].try_into().expect("eight bytes"));
    let slot = match location {
        Location::Slot(_, slot) => slot.as_limbs().iter().copied().fold(0x243f_6a88_85a3_08d3, mix) | 1,
        _ => 0,
    };
    ([0, 8, 12].map(word).into_iter().fold(0x1319_8a2e_0370_7344, mix), slot)
}

impl DistinctKeys {
    pub fn of(reports: &[TxReport]) -> Self {
        let [mut reads, mut writes]: [Vec<(u64, u64)>; 2] = Default::default();
        for (tx, report) in (0..).zip(reports) {
            // Any use of an account reads its code.
            let keys = report.reads.iter().map(|read| &read.location);
            let keys = keys.filter(|key| matches!(key, Location::Code(_) | Location::Slot(..)));
            reads.extend(keys.map(fingerprint).map(|(account, slot)| (account ^ slot, tx)));
            writes.extend(report.writes.iter().map(fingerprint));
        }
        reads.sort_unstable();
        reads.dedup_by_key(|(key, _)| *key);
        let mut first_reads = vec![0; reports.len()];
        reads.iter().for_each(|(_, tx)| first_reads[*tx as usize] += 1);
        writes.sort_unstable();
        writes.dedup();
        let by_account = writes.chunk_by(|a, b| a.0 == b.0);
        let mut slots: Vec<u64> = by_account
            .map(|account_keys| account_keys.len() as u64 - u64::from(account_keys[0].1 == 0))
            .collect();
        slots.sort_unstable();
        let alike =
            slots.chunk_by(|a, b| a == b).map(|equal_counts| (equal_counts[0], equal_counts.len() as u64));
        Self {
            read: reads.len() as u64,
            most_read: first_reads.into_iter().max().unwrap_or(0),
            changed_accounts: slots.len() as u64,
            changed_slots: alike.filter(|(slots, _)| *slots > 0).collect(),
        }
    }

    pub fn changed(&self) -> u64 {
        self.changed_accounts
            + self.changed_slots.iter().map(|(slots, contracts)| slots * contracts).sum::<u64>()
    }

    /// The counts for a longer block of the same kind, whose transactions use the same contracts.
    pub fn scaled(&self, scale: &dyn Fn(u64) -> u64) -> Self {
        Self {
            read: scale(self.read),
            most_read: self.most_read,
            changed_accounts: scale(self.changed_accounts),
            changed_slots: self.changed_slots.iter().map(|(slots, count)| (scale(*slots), *count)).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use parallel_evm::{Access, Address, U256, WorkVector};

    #[test]
    fn a_key_counts_once_in_a_block() {
        let account = |n| Address::with_last_byte(n);
        let slot = |owner, n: u64| Location::Slot(account(owner), U256::from(n));
        let report = |reads: &[Location], writes: &[Location]| TxReport {
            gas_used: 0,
            work: WorkVector::ZERO,
            reads: reads
                .iter()
                .map(|location| Access { location: *location, prefix: WorkVector::ZERO })
                .collect(),
            writes: writes.to_vec(),
            balances: Vec::new(),
        };
        let (code, balance) = (Location::Code(account(1)), Location::Balance(account(1)));
        let keys = DistinctKeys::of(&[
            report(&[balance, code, slot(2, 0)], &[balance, Location::Nonce(account(1)), slot(2, 0)]),
            report(&[code, slot(2, 0), slot(2, 1), slot(3, 0), slot(4, 0)], &[slot(2, 0), slot(2, 1)]),
            report(&[slot(3, 0)], &[slot(3, 0), slot(4, 0)]),
        ]);
        let expected =
            DistinctKeys { read: 5, most_read: 3, changed_accounts: 4, changed_slots: vec![(1, 2), (2, 1)] };
        assert_eq!((keys.changed(), keys), (8, expected));
    }
}
