//! The settings of the connections between nodes.

use crate::kernel::math;
use crate::kernel::random::unit_f64;
use crate::keys::Settings;
use serde::{Deserialize, Serialize};

/// Payload of a packet, bytes: an Ethernet frame's 1,500 less the headers of IP and TCP with time stamps.
pub const PACKET_BYTES: u64 = 1_448;
/// The size of a packet, bytes.
pub const PACKET: f64 = PACKET_BYTES as f64;
/// The time of a packet at 1 Gbit/s, ns. A message that takes no longer on either link need not be followed as a stream.
pub const BRIEF_NS: u64 = 8 * PACKET_BYTES;

/// Connection effects; none by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Settings)]
#[serde(default)]
#[settings(ConnectionsKeys)]
pub struct ConnectionsPlan {
    /// Packet loss rate of every connection. A lost packet is retransmitted one round trip later, but a lost erasure-coded chunk
    /// is not. A preset's `class_loss` applies as far as it exceeds half of this. Default: 0.
    #[key(loss: Real, or_zero, range = "0..=0.2")]
    #[cost(Loss)]
    pub loss_ppm: u64,
    /// Header overhead, as a share of message bytes. Default: 0; 0.04 in the Ethereum presets, and 0.21 in `monad`.
    #[key(headers: Real, default = 0, omit_default, range = "0..=1")]
    pub headers_ppm: u64,
    /// Background traffic on every link, in both directions, that is not simulated as messages, such as "1.4 Mbit/s".
    /// It takes at most half of a link's bandwidth. Allowed: less than the bandwidth of the slowest link.
    /// Default: the preset's, or else none.
    #[key(background: BitRate, or_zero)]
    #[cost(Bandwidth, Indirect)]
    pub background_bps: u64,
}

impl ConnectionsPlan {
    /// Whether connections have no effect.
    #[inline]
    pub fn is_plain(&self) -> bool {
        *self == Self::default()
    }

    /// What is left of a rate for the simulation's messages, bit/s.
    #[inline]
    pub fn left_of(&self, bps: u64) -> u64 {
        let bps = u128::from(bps.saturating_sub(self.background_bps).max(bps / 2)) * 1_000_000
            / u128::from(1_000_000 + self.headers_ppm);
        u64::try_from(bps).unwrap_or(u64::MAX).max(1)
    }

    /// The delay from loss, ns. `random`: 64 uniform bits.
    #[inline]
    pub fn lost_ns(&self, bytes: u64, round_trip_ns: u64, random: u64) -> u64 {
        if self.loss_ppm == 0 {
            return 0;
        }
        let packets = bytes.div_ceil(PACKET_BYTES).max(1);
        let (share, place) = (self.loss_ppm as f64 / 1e6, unit_f64(random));
        // The chance that all arrive is at least 1 - packets * share: that usually decides.
        let is_whole =
            place < 1.0 - packets as f64 * share || place < math::exp(math::ln(1.0 - share) * packets as f64);
        if is_whole { 0 } else { repair_ns(packets, round_trip_ns) }
    }
}

/// The delay of a message that has lost one of its packets, ns.
#[inline]
pub fn repair_ns(packets: u64, round_trip_ns: u64) -> u64 {
    round_trip_ns.saturating_mul(if packets > 3 { 1 } else { 2 })
}

/// A transport stack.
// The values come from the source of quinn `a1931ab8`, rust-libp2p `6348a0be4`, quic-go `2cfe6ee0b`, go-libp2p `0d9029257`, go-yamux
// `78c3484`, and Linux's `tcp_output.c` (`00236b01`) and `tcp_cubic.c` (`020abf03`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Settings)]
pub enum Stack {
    /// QUIC as in rust-libp2p (quinn): Cubic, and a stream window of 10 MB. This one is validated against the real stack.
    Quic,
    /// QUIC as in go-libp2p (quic-go): Reno, 32 initial packets, and a stream window that grows from 512 KiB to 10 MiB.
    QuicGo,
    /// yamux over Linux TCP: Cubic, a restart after idle time, and a stream window that grows from 256 KiB to 16 MiB.
    Tcp,
    /// Like `Tcp`, but the window is kept after idle time, as with Linux's `tcp_slow_start_after_idle=0`.
    TcpNoRestart,
}

impl Stack {
    /// Whether it is TCP, with or without a restart after idle time.
    #[inline]
    pub fn is_tcp(self) -> bool {
        matches!(self, Self::Tcp | Self::TcpNoRestart)
    }

    /// The initial congestion window.
    #[inline]
    pub fn initial_bytes(self) -> f64 {
        PACKET * if self == Self::QuicGo { 32.0 } else { 10.0 }
    }

    /// The first and the largest flow-control window, bytes.
    pub fn receive_bytes(self) -> [f64; 2] {
        match self {
            Self::Quic => [10e6; 2],
            Self::QuicGo => [524_288.0, 10_485_760.0],
            Self::Tcp | Self::TcpNoRestart => [262_144.0, 16_777_216.0],
        }
    }
}
