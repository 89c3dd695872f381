//! The cheatcodes that an application's set-up may call.

use alloy_primitives::address;
use parallel_evm::Address;

/// The address of Foundry's cheatcodes.
pub const ADDRESS: Address = address!("0x7109709ECfa91a80626fF3989D68f67F5b1DD12D");
/// The name by which a step calls them, unless a contract has it.
pub const VM: &str = "vm";
/// The signatures of the cheatcodes.
pub const CHEATS: [&str; 8] = [
    "deal(address,uint256)",
    "deal(address,address,uint256)",
    "store(address,uint256,uint256)",
    "etch(address,bytes)",
    "delegate(address,address)",
    "skip(uint256)",
    "warp(uint256)",
    "roll(uint256)",
];
