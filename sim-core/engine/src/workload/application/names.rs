//! Names for the accounts and storage slots of an application, such as `pool.markets[3][user 7]`.
//!
//! Solidity puts an entry of a mapping at the hash of its key and the mapping's slot, and the items of an array from the hash of its
//! slot on. The inputs of these hashes are known from the trials of the calls, and are guessed for common keys.

use super::Deployed;
use super::arguments::Name;
use super::users::deployer;
use alloy_primitives::keccak256;
use parallel_evm::{Address, B256, Bytes, Location, U256};
use sim_model::kernel::sorted::{SortedMap, SortedSet};
use sim_model::workload::application::RECEIVE;

/// The first slots are guessed to be mappings, with the first users and small numbers as keys.
const MAPPINGS: u64 = 32;
const KEYS: u32 = 512;
/// The maximum number of slots of a struct, and of an array.
const STRUCT_SLOTS: u64 = 256;
const ARRAY_SLOTS: u64 = 1 << 32;
/// The contracts of OpenZeppelin 5 that calls write to. Their upgradeable forms keep their variables in namespaces (ERC-7201), which
/// solc's storage layout does not list.
const NAMESPACES: [&str; 12] = [
    "AccessControl",
    "ERC1155",
    "ERC1155Supply",
    "ERC20",
    "ERC4626",
    "ERC721",
    "ERC721Enumerable",
    "Governor",
    "Nonces",
    "Pausable",
    "ReentrancyGuard",
    "Votes",
];
/// A placeholder for the fee recipient, whose address changes from block to block.
pub(super) const FEE_RECIPIENT: Address = Address::repeat_byte(0xfe);

/// Inputs of Keccak-256 by their hashes.
pub(super) type Preimages = SortedMap<U256, Bytes>;

pub(super) fn hashed(input: Bytes) -> (U256, Bytes) {
    (keccak256(&input).into(), input)
}

/// The entry at or below a slot, and the distance to it.
fn below<T>(all: &SortedMap<U256, T>, slot: U256) -> Option<(&T, u64)> {
    all.range(..=slot).next_back().map(|(start, value)| (value, (slot - *start).saturating_to()))
}

fn namespaces() -> SortedMap<U256, &'static str> {
    let start = |name: &str| {
        let id: U256 = keccak256(format!("openzeppelin.storage.{name}")).into();
        let hash: U256 = keccak256((id - U256::ONE).to_be_bytes::<32>()).into();
        hash >> 8 << 8
    };
    NAMESPACES.into_iter().map(|name| (start(name), name)).collect()
}

fn accounts(application: &Deployed) -> SortedMap<Address, String> {
    let users =
        (0..application.accounts().min(KEYS)).map(|index| (application.user(index), format!("user {index}")));
    let mut accounts: SortedMap<_, _> = users.collect();
    accounts.extend([(deployer(), "deployer".to_owned()), (FEE_RECIPIENT, "the fee recipient".to_owned())]);
    // Where an address has several names, the scenario's contracts come last and win, because they have the storage layout.
    let names: Vec<&str> = application.plan().names().collect();
    for name in names.into_iter().rev() {
        match application.setup.names.get(name) {
            Some(Name::One(address)) => accounts.extend([(*address, name.to_owned())]),
            Some(Name::PerUser(all)) => {
                accounts.extend(
                    all.iter()
                        .zip(0..KEYS)
                        .map(|(address, index)| (*address, format!("{name} of user {index}"))),
                );
            }
            None => {}
        }
    }
    accounts
}

/// Names for some locations.
pub(super) struct Names<'a> {
    application: &'a Deployed,
    accounts: SortedMap<Address, String>,
    namespaces: SortedMap<U256, &'static str>,
    preimages: Preimages,
}

impl<'a> Names<'a> {
    pub fn new(application: &'a Deployed, locations: impl Iterator<Item = Location>) -> Self {
        let (accounts, namespaces, mut preimages) =
            (accounts(application), namespaces(), application.preimages.clone());
        let large = |location| match location {
            Location::Slot(_, slot) => Some(slot).filter(|slot| slot.bit_len() > 64),
            _ => None,
        };
        let wanted: SortedSet<U256> = locations.filter_map(large).collect();
        let declared = application
            .plan()
            .all_contracts()
            .flat_map(|contract| &contract.variables)
            .map(|(slot, _)| *slot);
        let in_namespaces = preimages
            .values()
            .filter_map(|input| U256::try_from_be_slice(input.get(32..)?))
            .filter(|slot| below(&namespaces, *slot).is_some_and(|(_, offset)| offset < STRUCT_SLOTS));
        let mappings = (0..MAPPINGS).map(U256::from).chain(declared).chain(in_namespaces);
        let mappings: SortedSet<U256> = mappings.filter(|_| !wanted.is_empty()).collect();
        let keys = accounts.keys().map(Address::into_word).chain((0..KEYS).map(|n| U256::from(n).into()));
        for key in keys {
            for mapping in &mappings {
                let (slot, input) = hashed([key.0, mapping.to_be_bytes()].concat().into());
                let is_wanted =
                    wanted.range(slot..slot.saturating_add(U256::from(STRUCT_SLOTS))).next().is_some();
                preimages.extend(is_wanted.then_some((slot, input)));
            }
        }
        Self { application, accounts, namespaces, preimages }
    }

    pub fn of(&self, location: Location) -> String {
        let account = self.account(location.address());
        match location {
            Location::Slot(_, slot) => format!("{account}.{}", self.variable(&account, slot)),
            Location::Balance(_) => format!("ether balance of {account}"),
            Location::Nonce(_) => format!("nonce of {account}"),
            Location::Code(_) => format!("code of {account}"),
        }
    }

    fn account(&self, address: Address) -> String {
        self.accounts.get(&address).cloned().unwrap_or_else(|| format!("{address:#}"))
    }

    fn key(&self, word: B256) -> String {
        let number = U256::from_be_bytes(word.0);
        match number.bit_len() {
            ..=64 => number.to_string(),
            _ if (!number).bit_len() < 64 => format!("-{}", number.wrapping_neg()),
            65..=160 => self.account(Address::from_word(word)),
            _ => format!("{word:#}"),
        }
    }

    /// The recursion ends, because no hash is a part of its own input.
    fn variable(&self, account: &str, slot: U256) -> String {
        let contract = self.application.plan().all_contracts().find(|contract| contract.name == account);
        let declared = contract
            .into_iter()
            .flat_map(|contract| &contract.variables)
            .filter(|(declared_slot, _)| *declared_slot == slot);
        let declared: Vec<&str> = declared.map(|(_, name)| name.as_str()).collect();
        let within = |part: &[u8]| self.variable(account, U256::from_be_slice(part));
        match (below(&self.namespaces, slot), below(&self.preimages, slot)) {
            _ if !declared.is_empty() => declared.join("+"),
            _ if slot.bit_len() <= 64 => format!("slot{slot}"),
            (Some((name, offset @ ..STRUCT_SLOTS)), _) => format!("{name}.slot{offset}"),
            (_, Some((input, offset @ ..STRUCT_SLOTS))) if input.len() == 64 => {
                let member = if offset == 0 { String::new() } else { format!(".slot{offset}") };
                format!("{}[{}]{member}", within(&input[32..]), self.key(B256::from_slice(&input[..32])))
            }
            (_, Some((input, offset @ ..ARRAY_SLOTS))) if input.len() == 32 && input[..24] == [0; 24] => {
                format!("{}.slot{offset}", within(input))
            }
            _ => format!("slot {:#}", B256::from(slot)),
        }
    }
}

/// Names for the functions that generated transactions call.
#[derive(Debug, Default)]
pub(super) struct Callees {
    /// Positions among the plan's names.
    contracts: SortedMap<Address, usize>,
    functions: SortedMap<[u8; 4], String>,
}

impl Callees {
    pub fn new(application: &Deployed) -> Self {
        let (plan, mut callees) = (application.plan(), Self::default());
        for (position, name) in plan.names().enumerate().filter(|_| plan.has_generators()) {
            let addresses = match application.setup.names.get(name) {
                Some(Name::One(address)) => std::slice::from_ref(address),
                Some(Name::PerUser(all)) => &all[..],
                None => &[],
            };
            addresses.iter().for_each(|address| _ = callees.contracts.entry(*address).or_insert(position));
        }
        // All contracts share one table, because a proxy has the functions of another.
        for signature in plan.all_contracts().flat_map(|contract| &contract.functions) {
            let name = signature.split('(').next().unwrap_or_default().to_owned();
            callees.functions.extend(keccak256(signature).first_chunk().map(|selector| (*selector, name)));
        }
        callees
    }

    /// `contract.function`, with the selector in place of an unknown function.
    pub fn name(&self, application: &Deployed, to: Option<&Address>, input: &[u8]) -> String {
        let named = to.and_then(|to| application.plan().names().nth(*self.contracts.get(to)?));
        let function = match input.first_chunk::<4>() {
            Some(selector) => self
                .functions
                .get(selector)
                .cloned()
                .unwrap_or_else(|| alloy_primitives::hex::encode_prefixed(selector)),
            None => RECEIVE.to_owned(),
        };
        format!("{}.{function}", named.unwrap_or("(unnamed)"))
    }
}
