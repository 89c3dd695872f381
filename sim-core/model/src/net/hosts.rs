//! The settings of hosts: their pauses, the CPU time that messages take, and how their execution times vary.

use crate::kernel::math;
use crate::keys::Settings;
use crate::keys::cost::{Cost, Costs, Scale};
use crate::net::params::Scope;
use serde::{Deserialize, Serialize};

/// How some hosts depart from an ideal machine. `None` keeps the value that a node has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[settings(HostKeys)]
pub struct HostChanges {
    /// Median duration of a pause, in which a node takes no messages. Durations are log-normal. Allowed: 0 to `pause_every`.
    /// Default: the preset's, or else "0 s".
    #[key(pause: Duration, default = 0, range = "0..=1 h")]
    #[cost(Host)]
    pub pause_ns: Option<u64>,
    /// Ratio of the p90 of `pause` to its median.
    #[key(pause_p90: Factor, default = 6, range = "1..=100")]
    #[cost(Host, Indirect)]
    pub pause_p90_ppm: Option<u64>,
    /// A node pauses once in each such period, at a random time.
    #[key(pause_every: Duration, default = "200 ms", range = "1 ms..=1 h")]
    #[cost(None)]
    pub pause_every_ns: Option<u64>,
    /// How one machine's execution time varies from block to block: the p90 of a log-normal factor with median 1. It is drawn anew for
    /// each second of a block's work. Building a block of an L1 does not vary. Default: the preset's, or else 1.
    #[key(execution_p90: Factor, default = 1, range = "1..=10")]
    #[cost(Host, Spread)]
    pub execution_p90_ppm: Option<u64>,
    /// How machines differ from each other: the p90 of a log-normal factor with median 1 on executing and building, which a node keeps for the
    /// whole run. Builders, relays, provers, sequencers and followers have none.
    /// Default: the preset's if `nodes.hardware` has several classes, or else 1.
    #[key(machine_p90: Factor, default = 1, range = "1..=10")]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cost(Host, Spread)]
    pub machine_p90_ppm: Option<u64>,
    /// CPU time of a received message on the reference core, before the node uses or forwards it. Duplicates and control messages of
    /// gossip are free.
    #[key(per_message: Duration, default = "0 s", range = "0..=1 s")]
    #[cost(Host)]
    pub per_message_ns: Option<u64>,
    /// Further CPU time per MB of the message, for decoding, hashing and storing. Default: the preset's, or else "0 s".
    #[key(per_mb: Duration, default = 0, range = "0..=1 min")]
    #[cost(Host)]
    pub per_mb_ns: Option<u64>,
}

/// A host's values of [`HostChanges`], with the defaults filled in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[allow(missing_docs, reason = "`HostChanges` describes the fields")]
pub struct HostRule {
    pub pause_ns: u64,
    pub pause_p90_ppm: u64,
    pub pause_every_ns: u64,
    pub execution_p90_ppm: u64,
    #[serde(default = "equal_machines", skip_serializing_if = "are_equal_machines")]
    pub machine_p90_ppm: u64,
    pub per_message_ns: u64,
    pub per_mb_ns: u64,
}

fn equal_machines() -> u64 {
    1_000_000
}

fn are_equal_machines(machine_p90_ppm: &u64) -> bool {
    *machine_p90_ppm == equal_machines()
}

impl From<HostChanges> for HostRule {
    fn from(changes: HostChanges) -> Self {
        Self {
            pause_ns: changes.pause_ns(),
            pause_p90_ppm: changes.pause_p90_ppm(),
            pause_every_ns: changes.pause_every_ns(),
            execution_p90_ppm: changes.execution_p90_ppm(),
            machine_p90_ppm: changes.machine_p90_ppm(),
            per_message_ns: changes.per_message_ns(),
            per_mb_ns: changes.per_mb_ns(),
        }
    }
}

impl From<HostRule> for HostChanges {
    fn from(rule: HostRule) -> Self {
        Self {
            pause_ns: Some(rule.pause_ns),
            pause_p90_ppm: Some(rule.pause_p90_ppm),
            pause_every_ns: Some(rule.pause_every_ns),
            execution_p90_ppm: Some(rule.execution_p90_ppm),
            machine_p90_ppm: Some(rule.machine_p90_ppm),
            per_message_ns: Some(rule.per_message_ns),
            per_mb_ns: Some(rule.per_mb_ns),
        }
    }
}

impl Costs for HostRule {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        let mut keys = HostChanges::from(*self);
        keys.scale_cost(cost, scale);
        *self = keys.into();
    }
}

impl Default for HostRule {
    /// An ideal machine.
    fn default() -> Self {
        HostChanges::default().into()
    }
}

impl HostRule {
    /// This rule with the values that a class changes.
    pub fn with(self, mut class: HostChanges) -> Self {
        class.inherit(&self.into());
        class.into()
    }

    /// Whether the host pauses.
    #[inline]
    pub fn pauses(&self) -> bool {
        self.pause_ns > 0
    }

    /// Whether its execution time varies from block to block.
    #[inline]
    pub fn varies(&self) -> bool {
        self.execution_p90_ppm > 1_000_000
    }

    /// Whether the machines with this rule differ from each other.
    #[inline]
    pub fn differs(&self) -> bool {
        self.machine_p90_ppm > equal_machines()
    }

    /// Gives execution times this p90 over all machines and blocks. Machines that differ make up the difference, and equal ones stay
    /// equal.
    pub fn set_pooled_p90(&mut self, pooled_ppm: u64) {
        let [pooled, by_block] = [pooled_ppm, self.execution_p90_ppm].map(|ppm| math::ln(ppm as f64 / 1e6));
        if self.differs() && pooled > by_block {
            // Two decimals, as the presets have.
            let by_machine = math::exp((pooled * pooled - by_block * by_block).sqrt());
            self.machine_p90_ppm = (100.0 * by_machine).round() as u64 * 10_000;
        } else {
            self.execution_p90_ppm = pooled_ppm;
        }
    }

    /// Whether messages take CPU time.
    #[inline]
    pub fn charges(&self) -> bool {
        self.per_message_ns > 0 || self.per_mb_ns > 0
    }
}

/// The hosts of all nodes. The default is ideal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Costs)]
#[serde(default)]
pub struct HostModel {
    /// What every node begins with.
    pub all: HostRule,
    /// Changes for some nodes, which apply in this order.
    pub classes: Vec<(Scope, HostChanges)>,
}

impl HostModel {
    /// Whether the common rule has a property, or a class gives it to its nodes.
    #[inline]
    pub fn any(&self, has: fn(&HostRule) -> bool) -> bool {
        has(&self.all) || self.classes.iter().any(|(_, class)| has(&self.all.with(*class)))
    }

    /// Whether no host pauses, varies, differs from the others or spends time on messages.
    pub fn is_ideal(&self) -> bool {
        !self.any(|rule| rule.pauses() || rule.varies() || rule.differs() || rule.charges())
    }

    /// Gives the execution of all nodes a pooled p90 of 3, a little more than mainnet's most variable clients have.
    pub fn widen_execution(&mut self) {
        self.all.set_pooled_p90(3_000_000);
        for (_, class) in &mut self.classes {
            (class.execution_p90_ppm, class.machine_p90_ppm) = (None, None);
        }
    }
}
