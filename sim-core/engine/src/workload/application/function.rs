//! A call of a plan with its arguments parsed, from which transactions are drawn.

use super::arguments::{Argument, ArgumentScope, Caller};
use crate::workload::economy::ContractCall;
use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_primitives::keccak256;
use parallel_evm::{Address, U256};
use sim_model::workload::application::{ApplicationError, CallPlan, RECEIVE};

#[derive(Clone, Debug)]
pub(super) struct Function {
    /// `contract.function`.
    pub name: String,
    to: Argument,
    /// Empty for a constructor or a payment.
    pub selector: Vec<u8>,
    arguments: Vec<Argument>,
    value: Argument,
}

impl Function {
    /// Parses a call, or a constructor if it has no callee.
    pub fn new(path: &str, call: &CallPlan, scope: ArgumentScope<'_>) -> Result<Self, ApplicationError> {
        let error = |key: &str, problem: String| ApplicationError::new(format!("{path}.{key}"), problem);
        let (name, types) = call.signature.split_at(call.signature.find('(').unwrap_or(call.signature.len()));
        let kinds = match types.parse() {
            _ if call.signature == RECEIVE => Vec::new(),
            Ok(DynSolType::Tuple(kinds)) => kinds,
            _ => return Err(error("call", format!("`{}` is not a signature", call.signature))),
        };
        // Like Foundry's fuzzer, which chooses all arguments of a handler.
        let chosen = |kind: &DynSolType| if *kind == DynSolType::Address { "sender" } else { "random" };
        let texts: Vec<&str> = match call.is_generator && call.arguments.is_empty() {
            true => kinds.iter().map(chosen).collect(),
            false => call.arguments.iter().map(String::as_str).collect(),
        };
        if kinds.len() != texts.len() {
            let problem =
                format!("`{}` needs `args` of length {}, not {}", call.signature, kinds.len(), texts.len());
            return Err(error("args", problem));
        }
        let read = |key: &str, text: &str, kind: &DynSolType| {
            Argument::parse(text, kind, scope).map_err(|why| error(key, why))
        };
        let arguments = texts
            .iter()
            .zip(&kinds)
            .enumerate()
            .map(|(n, (text, kind))| read(&format!("args.{n}"), text, kind));
        let is_constructor = call.to.is_empty();
        let unknown = |_| error("to", format!("there is no contract at `{}` yet", call.to));
        Ok(Self {
            name: format!("{}.{name}", call.to),
            to: read("to", if is_constructor { "deployer" } else { &call.to }, &DynSolType::Address)
                .map_err(unknown)?,
            selector: if is_constructor || types.is_empty() {
                Vec::new()
            } else {
                keccak256(&call.signature)[..4].to_vec()
            },
            arguments: arguments.collect::<Result<_, _>>()?,
            value: read("value", call.value.as_deref().unwrap_or("0"), &DynSolType::Uint(256))?,
        })
    }

    /// Whether it depends on the user, so that a set-up call is made once for each.
    pub fn names_user(&self) -> bool {
        self.arguments.iter().chain([&self.to, &self.value]).any(Argument::names_user)
    }

    /// Draws a call, without its gas limit.
    pub fn call(&self, caller: &mut Caller<'_>) -> ContractCall {
        let values = self.arguments.iter().map(|argument| argument.draw(caller)).collect();
        let input = [&self.selector[..], &DynSolValue::Tuple(values).abi_encode_params()].concat().into();
        let value = self.value.draw(caller).as_word().map_or(U256::ZERO, Into::into);
        let to = address(&self.to, caller);
        ContractCall { to, value, input, gas_limit: 0, touches: vec![to] }
    }
}

/// Draws an argument of the type `address`.
pub(super) fn address(argument: &Argument, caller: &mut Caller<'_>) -> Address {
    argument.draw(caller).as_word().map_or(Address::ZERO, Address::from_word)
}
