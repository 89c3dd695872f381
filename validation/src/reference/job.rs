//! The JSON input and output of the program in `validation/gossipsub`, which includes this file too.

use super::quic::Network;
use serde::{Deserialize, Serialize};

/// A network of nodes that run gossipsub, and what they publish.
#[derive(Debug, Serialize, Deserialize)]
pub struct Job {
    /// The links and the graph.
    pub network: Network,
    /// D_low, D and D_high.
    pub mesh: [usize; 3],
    /// By edge: whether it is in the first mesh, which the nodes then form by connecting these edges before the others. Without it,
    /// they choose their meshes among all edges.
    pub first_mesh: Option<Vec<bool>>,
    /// The time for which a node validates a message.
    pub validation_ns: u64,
    /// D_lazy.
    pub lazy: usize,
    /// The interval of heartbeats.
    pub heartbeat_ns: u64,
    /// The heartbeats for which a message is announced, and for which it is kept.
    pub history: [usize; 2],
    /// The unacknowledged bytes that a connection accepts.
    pub send_buffer_bytes: u64,
    /// The messages, in the order of their times.
    pub messages: Vec<Message>,
    /// When the run ends.
    pub end_ns: u64,
    /// It determines the meshes, the heartbeats' phases and the losses.
    pub seed: u64,
}

/// A published message.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Message {
    /// The time of publication, counted from when the meshes have formed.
    pub at_ns: u64,
    /// The publisher.
    pub publisher: usize,
    /// The number of its topic. All nodes subscribe to all topics.
    pub topic: usize,
    /// Its size, at least 8.
    pub bytes: usize,
}

/// The results of a job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// By message and node: the time from publication to arrival.
    pub delays_ns: Vec<Vec<Option<u64>>>,
    /// By message: the copies that nodes received after their first.
    pub duplicates: Vec<u64>,
    /// The mean size of a mesh when the first message was published.
    pub mesh_degree: f64,
}
