//! What a key costs. The probes of the bottleneck follow from these declarations.
//!
//! A key that is a time, a rate, a size, an amount of gas or a factor does not compile without one:
//!
//! | attribute | meaning |
//! |---|---|
//! | `#[cost(None)]` | a deadline, a timer, the load or an intervention; no better machine or higher limit changes it |
//! | `#[cost(Latency)]` | it is a burden on this resource, and the probe divides it |
//! | `#[cost(Bandwidth, Capacity)]` | the probe multiplies it |
//! | `#[cost(Host, Spread)]` | it is the ratio of a p90 to a median, and the probe takes its root |
//! | `#[cost(Bandwidth, Indirect)]` | the probe relieves it through another key, as for the size of a message |
//!
//! `Settings` derives [`Costs`] from them. A type that only holds such parts derives `Costs` itself. So does one with a field
//! into which code resolves a key; that field repeats the key's declaration.

use crate::kernel::math;
use crate::kernel::shared_list::SharedList;
pub use sim_derive::Costs;

/// A resource or a limit that keys cost. One probe improves all its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cost {
    /// The nodes' access links.
    Bandwidth,
    /// The latencies between regions.
    Latency,
    /// The machines that build and execute blocks, with their disks.
    Execution,
    /// The flow-control window of connections.
    Window,
    /// Packet loss.
    Loss,
    /// Pauses, the CPU time of messages, and the spread of execution times.
    Host,
    /// The time at which proposers publish.
    Publication,
    /// The making and verifying of sidecars, such as proofs.
    Sidecars,
    /// The consensus client's work on blocks, epochs and attestations.
    Attestations,
    /// The KZG work on the columns of blobs.
    DataColumns,
    /// The check before forwarding.
    Forwarding,
    /// The verification of votes and certificates.
    Votes,
    /// The work of erasure codes and of network coding.
    Coding,
    /// The proofs of rollups.
    Proving,
    /// An external data availability layer.
    DataLayer,
    /// The delays of bridges.
    Bridges,
    /// A time that the scenario states.
    Steps,
    /// The gas limit of a block, and the targets that follow it.
    GasLimit,
    /// The size limit of a block.
    SizeLimit,
    /// The limit on a block's transactions.
    TransactionLimit,
    /// The limits on a block's blobs.
    Blobs,
}

impl Cost {
    /// All of them, in the order of their declaration.
    pub const ALL: [Self; Self::Blobs as usize + 1] = [
        Self::Bandwidth,
        Self::Latency,
        Self::Execution,
        Self::Window,
        Self::Loss,
        Self::Host,
        Self::Publication,
        Self::Sidecars,
        Self::Attestations,
        Self::DataColumns,
        Self::Forwarding,
        Self::Votes,
        Self::Coding,
        Self::Proving,
        Self::DataLayer,
        Self::Bridges,
        Self::Steps,
        Self::GasLimit,
        Self::SizeLimit,
        Self::TransactionLimit,
        Self::Blobs,
    ];
}

/// How a key bears on its cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Less is better.
    Burden,
    /// More is better.
    Capacity,
    /// A ratio in parts per million, which is best at 1.
    Spread,
    /// Another key with the same cost scales its effect.
    Indirect,
}

/// Gives a key's new amount from its role and its present amount.
pub type Scale<'a> = &'a dyn Fn(Role, u64) -> u64;

/// A part of the model that holds keys with costs.
pub trait Costs {
    /// Applies `scale` to every key with this cost, except the indirect ones.
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>);

    /// Improves every key with this cost by a factor.
    fn improve(&mut self, cost: Cost, factor: u64) {
        self.scale_cost(cost, &|role, amount| match role {
            Role::Burden => amount / factor,
            Role::Capacity => amount.saturating_mul(factor),
            Role::Spread => (1e6 * math::pow(amount as f64 / 1e6, 1.0 / factor as f64)).round() as u64,
            Role::Indirect => amount,
        });
    }
}

impl<T: Costs> Costs for Option<T> {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        self.iter_mut().for_each(|part| part.scale_cost(cost, scale));
    }
}

impl<T: Costs> Costs for Vec<T> {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        self.iter_mut().for_each(|part| part.scale_cost(cost, scale));
    }
}

impl<T: Costs + Clone> Costs for SharedList<T> {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        Vec::scale_cost(self, cost, scale);
    }
}

impl<T: Costs, const N: usize> Costs for [T; N] {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        self.iter_mut().for_each(|part| part.scale_cost(cost, scale));
    }
}

impl<T: Costs> Costs for Box<T> {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        T::scale_cost(self, cost, scale);
    }
}

impl<Subject, T: Costs> Costs for (Subject, T) {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        self.1.scale_cost(cost, scale);
    }
}

/// A field without a declaration. Its own method exists only if its type has [`Costs`]; otherwise a call falls back to
/// [`WithoutCosts`]. The derived code therefore reaches every field without knowing its type.
pub struct Member<'a, T>(pub &'a mut T);

impl<T: Costs> Member<'_, T> {
    /// Scales the keys within the field.
    pub fn scale_member(self, cost: Cost, scale: Scale<'_>) {
        self.0.scale_cost(cost, scale);
    }
}

/// The fallback of [`Member`].
pub trait WithoutCosts: Sized {
    /// Does nothing.
    fn scale_member(self, _: Cost, _: Scale<'_>) {}
}

impl<T> WithoutCosts for Member<'_, T> {}

/// The type of a field that declares a cost.
pub trait Amount {
    /// Applies `scale` to it.
    fn scale_amount(&mut self, scale: &dyn Fn(u64) -> u64);
}

impl Amount for u64 {
    fn scale_amount(&mut self, scale: &dyn Fn(u64) -> u64) {
        *self = scale(*self);
    }
}

impl Amount for u32 {
    fn scale_amount(&mut self, scale: &dyn Fn(u64) -> u64) {
        *self = Self::try_from(scale(u64::from(*self))).unwrap_or(Self::MAX);
    }
}

/// An expression of a time.
impl Amount for String {
    fn scale_amount(&mut self, scale: &dyn Fn(u64) -> u64) {
        if self.as_str() != "0 s" {
            *self = format!("({self}) * {} / 1e9", scale(1_000_000_000));
        }
    }
}

impl<T: Amount> Amount for Option<T> {
    fn scale_amount(&mut self, scale: &dyn Fn(u64) -> u64) {
        self.iter_mut().for_each(|amount| amount.scale_amount(scale));
    }
}
