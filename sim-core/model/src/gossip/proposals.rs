//! The parameters of the proposals for dissemination, which are extensions that every program has.

use crate::kernel::ExtensionPlan;
use crate::keys::cost::{Cost, Costs, Role, Scale};
use crate::keys::units::{Duration, Size};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Their version as extensions. Raise it whenever their code changes a result.
pub const VERSION: u32 = 1;

/// Gossipsub v2.0 (ethresear.ch/t/21893): a node announces a message to some of its mesh peers instead of sending it, and they request
/// it from one announcer at a time.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MeshAnnounce {
    /// Mesh degree, D. Allowed: 1 to 255. Default: 8.
    mesh: u32,
    /// Of `mesh` peers, this many get an announcement on average, D_announce. Allowed: 0 to mesh. Default: half of mesh.
    announce: Option<u32>,
    /// A node asks the next announcer if the message is not complete after this time. Allowed: 10 ms to 1 min. Default: "400 ms".
    timeout: Duration,
    /// Time between heartbeats. Allowed: 10 ms to 1 min. Default: "700 ms".
    heartbeat: Duration,
}

impl Default for MeshAnnounce {
    fn default() -> Self {
        Self { mesh: 8, announce: None, timeout: Duration(400_000_000), heartbeat: Duration(700_000_000) }
    }
}

impl MeshAnnounce {
    /// Checks the parameters.
    ///
    /// # Errors
    /// One is out of its range.
    pub fn rules(&self) -> Result<MeshRules, String> {
        let (rules, announce) =
            (MeshRules::new(self.mesh, self.heartbeat)?, self.announce.unwrap_or(self.mesh / 2));
        if announce > self.mesh {
            return Err(format!("`announce` is {announce}; allowed: 0 to `mesh`, which is {}", self.mesh));
        }
        Ok(MeshRules { announce, timeout_ns: interval_ns("timeout", self.timeout)?, ..rules })
    }
}

/// Gossipsub v1.4 (arXiv 2505.17337): PREAMBLE precedes a large message, and its receiver tells its mesh with IMRECEIVING not to send
/// another copy.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Preamble {
    /// Mesh degree, D. Allowed: 1 to 255. Default: 8.
    mesh: u32,
    /// Messages of at least this size have a preamble. Default: "40 KiB".
    threshold: Size,
    /// Time between heartbeats. Allowed: 10 ms to 1 min. Default: "700 ms".
    heartbeat: Duration,
}

impl Default for Preamble {
    fn default() -> Self {
        Self { mesh: 8, threshold: Size(40 << 10), heartbeat: Duration(700_000_000) }
    }
}

impl Preamble {
    /// Checks the parameters.
    ///
    /// # Errors
    /// One is out of its range.
    pub fn rules(&self) -> Result<MeshRules, String> {
        Ok(MeshRules { preamble_bytes: self.threshold.0, ..MeshRules::new(self.mesh, self.heartbeat)? })
    }
}

fn interval_ns(name: &str, time: Duration) -> Result<u64, String> {
    let is_allowed = (10_000_000..=60_000_000_000).contains(&time.0);
    is_allowed.then_some(time.0).ok_or_else(|| format!("`{name}` is {time}; allowed: 10 ms to 1 min"))
}

/// The checked parameters of [`MeshAnnounce`] or [`Preamble`].
#[derive(Clone, Copy, Debug)]
pub struct MeshRules {
    /// Mesh degree.
    pub mesh: u32,
    /// Time between heartbeats, ns.
    pub heartbeat_ns: u64,
    /// How many of the mesh peers get an announcement on average.
    pub announce: u32,
    /// The time after which the next announcer is asked, ns.
    pub timeout_ns: u64,
    /// Messages of at least this size have a preamble.
    pub preamble_bytes: u64,
}

impl MeshRules {
    fn new(mesh: u32, heartbeat: Duration) -> Result<Self, String> {
        if !(1..=255).contains(&mesh) {
            return Err(format!("`mesh` is {mesh}; allowed: 1 to 255"));
        }
        let heartbeat_ns = interval_ns("heartbeat", heartbeat)?;
        Ok(Self { mesh, heartbeat_ns, announce: 0, timeout_ns: 0, preamble_bytes: u64::MAX })
    }
}

/// Random linear network coding (ethresear.ch/t/21370): nodes relay random combinations of a message's chunks, and decode it from any
/// `chunks` independent ones. Its times are per megabyte of the message, and a node spends them one after the other.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Rlnc {
    /// Number of chunks. Allowed: 2 to 64. Default: 10.
    chunks: u32,
    /// Number of peers to which a node sends. Allowed: chunks to 255. Default: 4 times chunks, and at most 255.
    peers: Option<u32>,
    /// Number of chunks that a node sends to each of them. Allowed: 1 to chunks. Default: 1.
    per_peer: u32,
    /// The publisher's time for the commitments. Allowed: 0 to 10 s. Default: "216 ms".
    commit: Duration,
    /// Time for verifying one chunk. Allowed: 0 to 10 s. Default: "227 ms" divided by chunks.
    verify: Option<Duration>,
    /// Time for making one chunk. Allowed: 0 to 10 s. Default: "2.1 ms".
    encode: Duration,
    /// Time for decoding. Allowed: 0 to 10 s. Default: "2.1 ms" times chunks.
    decode: Option<Duration>,
}

impl Default for Rlnc {
    fn default() -> Self {
        Self {
            chunks: 10,
            peers: None,
            per_peer: 1,
            commit: Duration(216_000_000),
            verify: None,
            encode: Duration(2_100_000),
            decode: None,
        }
    }
}

impl Rlnc {
    /// The parameters of an extension, if it is this one.
    fn of(extension: &ExtensionPlan) -> Option<Self> {
        (extension.name == "Rlnc").then(|| serde_json::from_value(extension.parameters.clone()).ok())?
    }

    /// The chunks that a node needs of a message, the peers that it sends to, and the chunks that each of them gets.
    fn counts(&self) -> [u32; 3] {
        [self.chunks, self.peers.unwrap_or(self.chunks.saturating_mul(4).min(255)), self.per_peer]
    }

    /// Checks the parameters.
    ///
    /// # Errors
    /// One is out of its range.
    pub fn rules(&self) -> Result<RlncRules, String> {
        let [chunks, peers, per_peer] = self.counts();
        if !(2..=64).contains(&chunks) {
            return Err(format!("`chunks` is {chunks}; allowed: 2 to 64"));
        }
        if !(chunks..=255).contains(&peers) {
            return Err(format!("`peers` is {peers}; allowed: `chunks`, which is {chunks}, to 255"));
        }
        if !(1..=chunks).contains(&per_peer) {
            return Err(format!("`per_peer` is {per_peer}; allowed: 1 to `chunks`, which is {chunks}"));
        }
        let time_ns = |name: &str, time: Duration| {
            (time.0 <= 10_000_000_000)
                .then_some(time.0)
                .ok_or_else(|| format!("`{name}` is {time}; allowed: 0 to 10 s"))
        };
        Ok(RlncRules {
            chunks,
            peers,
            per_peer,
            commit_ns: time_ns("commit", self.commit)?,
            verify_ns: time_ns("verify", self.verify.unwrap_or(Duration(227_000_000 / u64::from(chunks))))?,
            encode_ns: time_ns("encode", self.encode)?,
            decode_ns: time_ns("decode", self.decode.unwrap_or(Duration(2_100_000 * u64::from(chunks))))?,
        })
    }
}

/// The checked parameters of [`Rlnc`]. Its times are per megabyte.
#[derive(Clone, Copy, Debug)]
pub struct RlncRules {
    /// The chunks that a node needs of a message.
    pub chunks: u32,
    /// The peers to which it sends.
    pub peers: u32,
    /// The chunks that each of them gets.
    pub per_peer: u32,
    /// The publisher's time for the commitments, ns.
    pub commit_ns: u64,
    /// The time for verifying one chunk, ns.
    pub verify_ns: u64,
    /// The time for making one chunk, ns.
    pub encode_ns: u64,
    /// The time for decoding, ns.
    pub decode_ns: u64,
}

/// If an extension is network coding: the chunks that a node needs of a message, and those that it sends.
pub fn coded_chunks(extension: &ExtensionPlan) -> Option<[u32; 2]> {
    let [chunks, peers, per_peer] = Rlnc::of(extension)?.counts();
    Some([chunks, peers * per_peer])
}

/// The parameters of extensions are opaque, so only those of the built-in ones have costs.
impl Costs for ExtensionPlan {
    fn scale_cost(&mut self, cost: Cost, scale: Scale<'_>) {
        let Some(rlnc) = Rlnc::of(self).filter(|_| cost == Cost::Coding) else { return };
        let Ok(rules) = rlnc.rules() else { return };
        let [commit, verify, encode, decode] =
            [rules.commit_ns, rules.verify_ns, rules.encode_ns, rules.decode_ns]
                .map(|ns| Duration(scale(Role::Burden, ns)));
        let scaled = Rlnc { commit, verify: Some(verify), encode, decode: Some(decode), ..rlnc };
        self.parameters = serde_json::to_value(scaled).expect("the parameters are plain data");
    }
}
