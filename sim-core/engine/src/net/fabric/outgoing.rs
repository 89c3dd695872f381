//! An outgoing message, and the timing that its arrival event encodes.

use crate::net::message::Channel;
use sim_model::kernel::ids::NodeId;

/// A message that is put on an uplink.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outgoing {
    pub from: NodeId,
    pub to: NodeId,
    /// Its wire type and what it carries: see [`crate::net::message::wire`].
    pub aux: u8,
    pub payload: u32,
    pub bytes: u64,
    /// Transfer time when alone on the sender's link, ns.
    pub line_ns: u64,
    /// Connectionless packets, which are sent one after the other regardless of their receivers.
    pub is_datagram: bool,
    pub channel: Channel,
}

/// The channel is kept in the two highest bits of a connection's number.
const CHANNEL_SHIFT: u32 = 30;
const _: () = assert!((Channel::Users as u32) < 1 << (u32::BITS - CHANNEL_SHIFT), "the last channel fits");

impl Outgoing {
    /// Its connection among those of its sender. The peer-to-peer one has the receiver's number.
    pub(super) fn connection(&self) -> u32 {
        self.to.0 | (self.channel as u32) << CHANNEL_SHIFT
    }
}

/// The node at the other end of a connection.
pub(super) fn receiver_of(connection: u32) -> u32 {
    connection % (1 << CHANNEL_SHIFT)
}

/// What a message's connection allows.
#[derive(Clone, Copy)]
pub(super) struct ConnectionLimits {
    pub round_trip_ns: u64,
    /// Packets lost at random, parts per million.
    pub loss_ppm: u32,
    /// Whether a connection that has no window yet starts with its initial one.
    pub is_cold: bool,
}

/// The running number of a node's events is the upper half of their sequence.
pub(in crate::net) const NEXT: u64 = 1 << 32;
const COARSE: u64 = 1 << 31;
const VALUE: u64 = (1 << 30) - 1;
/// Marks a coarse value that consists of an exponent and [`MANTISSA_BITS`].
const FLOATING: u64 = 1 << 29;
const MANTISSA_BITS: u32 = 23;

/// The time from a message's first bit to its last, as the lower half of its event's sequence: exact up to a second,
/// to a microsecond up to nine minutes, and to six digits above.
#[inline(always)]
pub(super) fn spread(ns: u64) -> u64 {
    if ns <= VALUE {
        ns
    } else if ns >> 10 < FLOATING {
        COARSE | ns >> 10
    } else {
        let exponent = ns.ilog2() + 1 - MANTISSA_BITS;
        COARSE | FLOATING | u64::from(exponent) << MANTISSA_BITS | ns >> exponent
    }
}

/// The inverse of [`spread`].
#[inline(always)]
pub(super) fn spread_of(sequence: u64) -> u64 {
    let value = sequence & VALUE;
    if sequence & COARSE == 0 {
        value
    } else if value < FLOATING {
        value << 10
    } else {
        (value % (1 << MANTISSA_BITS)) << ((value - FLOATING) >> MANTISSA_BITS)
    }
}

/// The part of the time from first bit to last that is due to other messages on the link, ns. `least_ns` is the minimum that the
/// connection's windows allow, and `lost_ns` the delay from loss.
#[inline]
pub(super) fn shared_ns(spread_ns: u64, line_ns: u64, least_ns: u64, lost_ns: u64) -> u64 {
    let line_ns = line_ns.min(spread_ns);
    let sending_ns = spread_ns - lost_ns.min(spread_ns - line_ns);
    sending_ns - least_ns.min(sending_ns).max(line_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spread_survives_its_packing() {
        for ns in [0, 1, 999_999_999, VALUE] {
            assert_eq!(spread_of((7 * NEXT) | spread(ns)), ns);
        }
        let ns = spread_of(spread(80_000_000_123));
        assert!((80_000_000_123 - 1_024..=80_000_000_123).contains(&ns), "{ns}");
        for ns in [FLOATING << 10, 8_000_000_000_123, u64::MAX] {
            assert!(ns - spread_of(spread(ns)) < ns / 1_000_000, "{ns}");
        }
    }

    #[test]
    fn what_others_take_is_what_line_windows_and_loss_do_not_explain() {
        assert_eq!(shared_ns(100, 100, 0, 0), 0);
        assert_eq!(shared_ns(300, 100, 0, 0), 200);
        assert_eq!(shared_ns(300, 100, 250, 0), 50);
        assert_eq!(shared_ns(300, 100, 400, 0), 0);
        assert_eq!(shared_ns(300, 100, 0, 150), 50);
        assert_eq!(shared_ns(50, 100, 10, 10), 0);
    }
}
