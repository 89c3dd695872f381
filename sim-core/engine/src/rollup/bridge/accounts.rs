//! Accounts and contracts of bridges: their genesis state and their RPC nodes.
//!
//! **Captures.** On every rollup of the fleet one bridge contract with a stock of every token that is not in circulation there;
//! accounts of travellers, who hold every token and have approved every pool and the bridge; of operators (one at every sequencer's
//! node, and the attester); of relayers with their inventories. All are in the shared genesis, on top of which each rollup keeps
//! its changes.
//!
//! **Leaves out.** The deployments and approvals. **Parameters** [`STOCK`], `PURSE`.
//! **Source** `parallel-evm/contracts/Bridge.sol`.

use crate::execution::state::WorldState;
use crate::rollup::venue::core::Config;
use crate::rollup::venue::rpc::{BRIDGE_ACCOUNTS, RpcNode};
use alloy_primitives::{KECCAK256_EMPTY, keccak256};
use parallel_evm::contracts::{bridge, erc20};
use parallel_evm::{AccountChange, AccountFields, Address, StateDelta, U256};
use sim_model::chain::account::{AccountKind, address};
use sim_model::kernel::ids::NodeId;
use sim_model::rollup::bridge::params::{BridgeKind, BridgePlan, TravellersPlan};
use sim_model::rollup::record::Party;
use sim_model::workload::economy::RESERVE;
use std::ops::Range;

/// A fleet's own travellers use the nodes of its first RPC nodes, at most this many.
const TRAVELLERS_RPC_NODES_MAX: usize = 8;
/// Units of every token a bridge holds at genesis: more than is in circulation.
pub const STOCK: u128 = 1_000_000 * RESERVE;
/// Units of every token a traveller holds at genesis on every rollup.
const PURSE: u128 = 10 * RESERVE;
/// Likewise for the bridging account shared by an economy's users at one RPC node.
const COMMON_PURSE: u128 = 1_000 * RESERVE;
/// Initial balance of every account, wei.
const BALANCE_WEI: u128 = 1_000_000 * 1_000_000_000_000_000_000;
/// Number of the contract's address, distinct from those of an economy.
const CONTRACT: u64 = 9 << 32;

/// Address of the bridge contract, the same on every rollup.
pub fn contract() -> Address {
    address(AccountKind::Contract, CONTRACT)
}

/// One relayer of one bridge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RelayerId {
    pub bridge: u32,
    /// Its position among the bridge's relayers.
    pub number: u32,
}

/// The owners of RPC nodes and accounts. The RPC nodes are those of travellers, of an economy's users, of the operators at the
/// fleet's hosts, of the attester and of the relayers, in this order. The first two are the *origins* of transfers, and are numbered
/// alike on all venues.
#[derive(Clone, Debug, Default)]
pub(crate) struct BridgeAccounts {
    origins: Range<usize>,
    /// The number of origins that travellers use.
    pub of_travellers: u32,
    hosts: usize,
    /// By plan of travellers: the first account.
    first_traveller: Vec<u32>,
    /// By bridge: the RPC nodes of its relayers.
    relayers: Vec<Range<usize>>,
}

impl BridgeAccounts {
    /// Adds the RPC nodes and the genesis state that bridges and travellers need. The first `users` RPC nodes are those of users.
    pub fn new(
        config: &mut Config,
        rpc_nodes: &mut Vec<RpcNode>,
        bridges: &[BridgePlan],
        travellers: &[TravellersPlan],
        users: usize,
        sites: &[(NodeId, u32)],
    ) -> Self {
        if bridges.is_empty() && travellers.is_empty() {
            return Self::default();
        }
        let is_everywhere = config.plan.venue.is_some() && !travellers.is_empty();
        let (first, of_travellers) =
            (rpc_nodes.len(), if is_everywhere { users } else { users.min(TRAVELLERS_RPC_NODES_MAX) });
        let mut made =
            Self { of_travellers: of_travellers as u32, hosts: config.hosts.len(), ..Self::default() };
        let mut next = BRIDGE_ACCOUNTS;
        for plan in travellers {
            made.first_traveller.push(next);
            next += plan.accounts.max(made.of_travellers);
        }
        let of_users: Vec<_> =
            rpc_nodes[..users].iter().map(|rpc_node| (rpc_node.node, rpc_node.region)).collect();
        for &(node, region) in &of_users[..of_travellers] {
            let number = rpc_nodes.len();
            rpc_nodes.push(RpcNode::of_bridge(config, Party::Person, node, region, BRIDGE_ACCOUNTS, number));
        }
        let common = if config.plan.venue.is_some() { users } else { 0 };
        let operators = next + common as u32..next + (common + made.hosts) as u32 + 1;
        let mut holders: Vec<_> =
            (BRIDGE_ACCOUNTS..next).map(|account| (account, U256::from(PURSE), true)).collect();
        // The attester and the relayers are placed at the bridges' sites round-robin.
        let hosts = config.hosts.iter().map(|node| (*node, 0));
        let mut sites = of_users.into_iter().take(common).chain(hosts).chain(sites.iter().copied().cycle());
        let mut add = |count: usize, held: U256| {
            for _ in 0..count {
                let (node, region) = sites.next().unwrap_or((config.hosts[0], 0));
                rpc_nodes.push(RpcNode::of_bridge(
                    config,
                    Party::Bridge,
                    node,
                    region,
                    next,
                    rpc_nodes.len(),
                ));
                holders.push((next, held, false));
                next += 1;
            }
            rpc_nodes.len() - count..rpc_nodes.len()
        };
        made.origins = first..add(common, U256::from(COMMON_PURSE)).end;
        add(operators.len(), U256::ZERO);
        for bridge in bridges {
            let (count, held) = inventory(&bridge.kind);
            made.relayers.push(add(count, held));
        }
        config.genesis = genesis(config, operators, &holders);
        made
    }

    /// The RPC node of an origin.
    pub fn origin(&self, origin: u32) -> usize {
        self.origins.start + origin as usize
    }

    /// Maps a travellers' RPC node to the users' one on the same node, and any other to itself.
    pub fn observer(&self, rpc_node: u16) -> u16 {
        let origin = rpc_node.checked_sub(self.origins.start as u16);
        origin.filter(|origin| u32::from(*origin) < self.of_travellers).unwrap_or(rpc_node)
    }

    /// The first account of a plan of travellers.
    pub fn first_traveller(&self, plan: u32) -> u32 {
        self.first_traveller[plan as usize]
    }

    /// The RPC node of the operator at a rollup's sequencer.
    pub fn operator(&self, rollup: u32) -> usize {
        self.origins.end + rollup as usize % self.hosts
    }

    /// The RPC node of the attester.
    pub fn attester(&self) -> usize {
        self.origins.end + self.hosts
    }

    /// The RPC node of a bridge's relayer.
    pub fn relayer(&self, relayer: RelayerId) -> usize {
        self.relayers[relayer.bridge as usize].start + relayer.number as usize
    }
}

/// The number of a bridge's relayers, and each one's initial balance per token and rollup.
pub(super) fn inventory(kind: &BridgeKind) -> (usize, U256) {
    let BridgeKind::Intents { relayers, inventory_ppb, .. } = *kind else { return (0, U256::ZERO) };
    let all = U256::from(RESERVE / 1_000_000_000) * U256::from(inventory_ppb);
    (relayers as usize, all / U256::from(relayers.max(1)))
}

/// The genesis with a bridge contract. `holders` are accounts with their balance of every token, and whether they trade.
fn genesis(config: &Config, operators: Range<u32>, holders: &[(u32, U256, bool)]) -> WorldState {
    let (genesis, economy) = (&config.genesis, &config.economy);
    let mut delta = StateDelta::default();
    let bridge = contract();
    let code = bridge::runtime_code();
    let fields =
        |nonce, balance, code_hash| AccountChange::Updated(AccountFields { nonce, balance, code_hash });
    let account = delta.accounts.entry(bridge).or_default();
    account.info = fields(1, U256::ZERO, code.hash_slow());
    for operator in operators {
        let slot = bridge::operator_slot(config.address(operator));
        account.storage.insert(slot, U256::ONE);
    }
    delta.codes.insert(code.hash_slow(), code);
    let holders: Vec<_> =
        holders.iter().map(|(account, held, trades)| (config.address(*account), *held, *trades)).collect();
    for (holder, ..) in &holders {
        delta.accounts.entry(*holder).or_default().info = fields(0, U256::from(BALANCE_WEI), KECCAK256_EMPTY);
    }
    let tokens = economy.tokens();
    for (index, token) in tokens.iter().enumerate() {
        let storage = &mut delta.accounts.entry(*token).or_default().storage;
        let mut supply = genesis.slot(*token, erc20::TOTAL_SUPPLY_SLOT) + U256::from(STOCK);
        storage.insert(erc20::balance_slot(bridge), U256::from(STOCK));
        let before = (index + tokens.len() - 1) % tokens.len();
        for (holder, held, trades) in &holders {
            supply += *held;
            if !held.is_zero() {
                storage.insert(erc20::balance_slot(*holder), *held);
                storage.insert(erc20::allowance_slot(*holder, bridge), U256::MAX);
            }
            for pool in [index, before].iter().filter(|_| *trades) {
                storage.insert(erc20::allowance_slot(*holder, economy.pools()[*pool]), U256::MAX);
            }
        }
        storage.insert(erc20::TOTAL_SUPPLY_SLOT, supply);
    }
    let mut id = genesis.id().to_vec();
    id.extend_from_slice(delta.digest().as_slice());
    genesis.apply(&delta, keccak256(id))
}
