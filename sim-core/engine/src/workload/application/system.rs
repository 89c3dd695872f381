//! The contracts that a chain itself provides. Their source is `data/system/System.sol`.
//!
//! **Captures** the block hashes of EIP-2935, the beacon roots of EIP-4788, and the block numbers of `L1Block` and `ArbSys`.
//! **Leaves out** the system calls and deposits that write the real ones, so these compute their answers; all other predeploys and
//! precompiles of rollups. **Source** the two EIPs; `L1Block.sol` of the OP Stack; `precompiles/ArbSys.go` of Nitro.
//! **Checked against** a contract that compares their answers with its environment (`tests/it/surroundings.rs`).

use alloy_eips::eip2935::HISTORY_STORAGE_ADDRESS;
use alloy_eips::eip4788::BEACON_ROOTS_ADDRESS;
use alloy_primitives::{address, b256, hex};
use parallel_evm::{Address, B256, U256};
use sim_model::workload::application::{AccountPlan, ApplicationPlan, ChainSoftware};

const ARB_SYS: Address = Address::with_last_byte(100);
const L1_BLOCK: Address = address!("0x4200000000000000000000000000000000000015");
const L1_BLOCK_CODE: Address = address!("0xc0d3C0d3C0d3C0D3c0d3C0d3c0D3C0d3c0d30015");
/// Where a proxy keeps its implementation (EIP-1967).
const IMPLEMENTATION: B256 = b256!("0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc");
/// The code that Nitro's nodes report for a precompile.
const PLACEHOLDER: [u8; 1] = [0xfe];

macro_rules! contract {
    ($name:literal) => {
        AccountPlan {
            nonce: 1,
            code: hex::decode(include_str!(concat!("../../../../data/system/", $name, ".hex")).trim())
                .expect("the file is hexadecimal")
                .into(),
            ..AccountPlan::default()
        }
    };
}

/// The accounts to add to an application's state. Those of the EIPs replace a dump's, which nothing would keep up to date. A state's
/// own `ArbSys` or `L1Block` stays, because it may have more functions, and so does all that a fork has fetched.
pub(super) fn accounts(plan: &ApplicationPlan, stack: ChainSoftware) -> Vec<(Address, AccountPlan)> {
    let lacks = |at: Address| {
        plan.state.get(&at).is_none_or(|account| account.code.is_empty() || account.code[..] == PLACEHOLDER)
    };
    let mut all = match stack {
        ChainSoftware::Nitro => vec![(HISTORY_STORAGE_ADDRESS, contract!("NitroHistory"))],
        _ => vec![
            (HISTORY_STORAGE_ADDRESS, contract!("History")),
            (BEACON_ROOTS_ADDRESS, contract!("BeaconRoots")),
        ],
    };
    all.retain(|(at, _)| plan.forked_from.is_none() || lacks(*at));
    if stack == ChainSoftware::Nitro && lacks(ARB_SYS) {
        all.push((ARB_SYS, contract!("ArbSys")));
    }
    // A fork does not list what it has yet to fetch.
    if stack == ChainSoftware::Op && plan.forked_from.is_none() && lacks(L1_BLOCK) {
        let storage =
            [(U256::from_be_bytes(IMPLEMENTATION.0), U256::from_be_slice(L1_BLOCK_CODE.as_slice()))].into();
        all.extend([
            (L1_BLOCK, AccountPlan { storage, ..contract!("Proxy") }),
            (L1_BLOCK_CODE, contract!("L1Block")),
        ]);
    }
    all
}
