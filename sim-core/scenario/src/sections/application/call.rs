//! A call that users send, as a scenario file has it and as programs construct it.

use super::ArgumentSpec;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use sim_model::keys::units::GasAmount;
use std::borrow::Cow;

/// The separator between the contract and the sender in [`CallSpec::to`]. That struct has no default, so a further field would break
/// every program that constructs one.
const FROM: &str = " from ";

/// A call that users send.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename = "CallSpec", deny_unknown_fields)]
pub(super) struct Call {
    /// The name or address of the contract.
    pub to: String,
    /// The function: "transfer(address,uint256)", "transfer" if the ABI has one of that name, or "receive" for a payment without calldata.
    pub call: String,
    /// Its arguments: literals, contract names, "sender", "user", "user(number)", "new", "deployer", "index", "random", "random(length)",
    /// "uniform(low, high)", "zipf(count, exponent)", "log_normal(median, p90)", "one_of(a, b)", and lists of these.
    #[serde(default)]
    pub args: Vec<ArgumentSpec>,
    /// Ether sent with it, written like an argument. Default: 0.
    #[serde(default)]
    pub value: Option<ArgumentSpec>,
    /// Its relative frequency. Allowed: 0 to 1,000,000,000,000. Default: 1.
    #[serde(default)]
    pub weight: Option<u64>,
    /// Its gas limit. Allowed: 21000 to 16777216 gas, or to 1073741824 under Amsterdam. Default: estimated for each call, plus 15 %.
    #[serde(default)]
    pub gas: Option<GasAmount>,
    /// Whether reverts are intended. Otherwise they give a warning, or an error if most calls revert. Default: false.
    #[serde(default)]
    pub may_revert: Option<bool>,
    /// Whether the function is a generator: it runs outside simulated time and returns `(address to, uint256 value, bytes data)`, the
    /// transaction that the user sends. Without `args`, it gets the sender for addresses and random values otherwise. Default: false.
    #[serde(default)]
    pub generator: Option<bool>,
    /// Whether the generator sees the effects of its user's pending transactions, as it must for nonces. Write false if it reads ids
    /// that depend on the order of other users' transactions. Default: true.
    #[serde(default)]
    pub pending: Option<bool>,
    /// The only user who sends it, such as "user(0)" for a keeper or an oracle. Default: any user.
    #[serde(default)]
    pub from: Option<String>,
}

/// A call that users send. `lightcone explain workload.application.calls` gives the ranges and defaults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Call", into = "Call")]
pub struct CallSpec {
    /// The name or address of the contract. The scenario's key `from` follows it, as in "oracle from user(0)".
    pub to: String,
    /// The function.
    pub call: String,
    /// Its arguments.
    pub args: Vec<ArgumentSpec>,
    /// Ether sent with it.
    pub value: Option<ArgumentSpec>,
    /// Its relative frequency.
    pub weight: Option<u64>,
    /// Its gas limit.
    pub gas: Option<GasAmount>,
    /// Whether reverts are intended.
    pub may_revert: Option<bool>,
    /// Whether the function returns the transaction that the user sends.
    pub generator: Option<bool>,
    /// Whether a generator sees the effects of its user's pending transactions.
    pub pending: Option<bool>,
}

impl From<Call> for CallSpec {
    fn from(Call { to, call, args, value, weight, gas, may_revert, generator, pending, from }: Call) -> Self {
        let to = from.map(|sender| format!("{to}{FROM}{sender}")).unwrap_or(to);
        Self { to, call, args, value, weight, gas, may_revert, generator, pending }
    }
}

impl From<CallSpec> for Call {
    fn from(
        CallSpec { to, call, args, value, weight, gas, may_revert, generator, pending }: CallSpec,
    ) -> Self {
        let (to, from) = match to.split_once(FROM) {
            Some((contract, sender)) => (contract.to_owned(), Some(sender.to_owned())),
            None => (to, None),
        };
        Self { to, call, args, value, weight, gas, may_revert, generator, pending, from }
    }
}

impl JsonSchema for CallSpec {
    fn schema_name() -> Cow<'static, str> {
        Call::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Call::json_schema(generator)
    }
}
