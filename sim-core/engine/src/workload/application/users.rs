//! The accounts of an application's users.

use k256::elliptic_curve::BatchNormalize;
use k256::elliptic_curve::sec1::ToEncodedPoint;
use k256::{AffinePoint, ProjectivePoint};
use parallel_evm::Address;
use sim_model::chain::account::{AccountKind, address};
use sim_model::kernel::sorted::SortedMap;

/// The account that deploys the contracts.
pub(super) fn deployer() -> Address {
    address(AccountKind::Person, 1 << 42)
}

/// The address of a public key.
pub(super) fn address_of(key: &AffinePoint) -> Address {
    Address::from_raw_public_key(&key.to_encoded_point(false).as_bytes()[1..])
}

/// The users' accounts. They are the chain's usual ones, unless generators have to sign for them.
#[derive(Debug, Default)]
pub(super) struct UserAccounts {
    /// User `i` has the private key `i + 1`.
    with_keys: Vec<Address>,
    keys: SortedMap<Address, u64>,
}

impl UserAccounts {
    pub fn with_keys(count: u32) -> Self {
        // Consecutive keys take one addition each, and a batch shares its inversion.
        let (mut with_keys, mut point) = (Vec::new(), ProjectivePoint::IDENTITY);
        while with_keys.len() < count as usize {
            let points = [(); 64].map(|()| {
                point += AffinePoint::GENERATOR;
                point
            });
            with_keys.extend(ProjectivePoint::batch_normalize(&points).iter().map(address_of));
        }
        with_keys.truncate(count as usize);
        Self { keys: with_keys.iter().copied().zip(1..).collect(), with_keys }
    }

    pub fn user(&self, index: u32) -> Address {
        self.with_keys
            .get(index as usize)
            .copied()
            .unwrap_or_else(|| address(AccountKind::Person, index.into()))
    }

    /// A user's private key.
    pub fn key(&self, user: Address) -> Option<u64> {
        self.keys.get(&user).copied()
    }
}
