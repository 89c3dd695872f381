//! Bounds on a scenario's values. Each has a reason; a value beyond it is probably a mistake.

/// Minimum nodes: a single one has no peer.
pub const NODES_MIN: u64 = 2;
/// Maximum nodes: at 600 bytes per node and 20 connections each, about 10 GB; ids are 32 bits wide.
pub const NODES_MAX: u64 = 10_000_000;
/// Maximum nodes of a full mesh: 12.5 million connections; it grows with the square.
pub const FULL_MESH_NODES_MAX: u64 = 5_000;
/// Maximum connections of a graph: 1 GB of neighbour lists.
pub const EDGES_MAX: u64 = 120_000_000;
/// Maximum mean degree: beyond it, use a full mesh.
pub const DEGREE_MAX: u64 = 1_000;
/// Maximum seeds of one run: the confidence interval is then 2 % of the standard deviation.
pub const REPLICATIONS_MAX: u64 = 10_000;
/// Slowest access link, bit/s: a modem of 1960.
pub const RATE_MIN_BPS: u64 = 1_000;
/// Fastest access link, bit/s.
pub const RATE_MAX_BPS: u64 = 1_000_000_000_000;
/// Minimum and maximum factor on latencies, rates and speeds, ppm: 0.001 and 1,000.
pub const SCALE_PPM: (u64, u64) = (1_000, 1_000_000_000);
/// Minimum and maximum number of cores.
pub const CORES: (u64, u64) = (1, 1_024);
/// Minimum and maximum gas limit: one transfer; 1000 Ggas, 16,000 times Ethereum's.
pub const GAS_LIMIT: (u64, u64) = (21_000, 1_000_000_000_000);
/// Maximum number of erasure-coded chunks of one message: each is simulated on its way to every node.
pub const CODED_PARTS_MAX: u64 = 10_000_000;
/// Maximum price of gas, wei: 1 eth.
pub const PRICE_MAX_WEI: u64 = 1_000_000_000_000_000_000;
/// Maximum transaction rate, thousandths of tx/s.
pub const TX_RATE_MAX_MILLI: u64 = 10_000_000_000;
/// Maximum accounts: about 20 GB of state.
pub const ACCOUNTS_MAX: u64 = 100_000_000;
/// Maximum exponent of a Zipf law, ppm: at 10 the first takes 99.9 %.
pub const ZIPF_MAX_PPM: u64 = 10_000_000;
/// Maximum relative share: sums stay far from overflow.
pub const SHARE_MAX: u64 = 1_000_000_000_000;
/// Maximum further chains in one scenario file.
pub const CHAINS_MAX: usize = 1_000;
/// Maximum interventions in one run: each scans every pending event.
pub const INTERVENTIONS_MAX: usize = 10_000;
/// Maximum different selectors in the changes of latency of one scenario: each may add a row per region to the latency table.
pub const LATENCY_SELECTORS_MAX: usize = 64;
/// Maximum arms in one scenario file.
pub const ARMS_MAX: usize = 256;
/// Maximum recorded blocks in one workload.
pub const BLOCK_FILES_MAX: usize = 100_000;
/// Events beyond which a run is refused: over a day at ten million events per second.
pub const EVENTS_MAX: u64 = 1_000_000_000_000;
/// Maximum blobs in a block: half a gigabyte.
pub const BLOBS_MAX: u64 = 4_096;
/// Maximum fleets of rollups in one scenario file.
pub const FLEETS_MAX: usize = 64;
/// Maximum rollups in a fleet.
pub const ROLLUPS_MAX: u64 = 1_000_000;
/// Maximum rollups of a fleet with arbitrageurs.
pub const WATCHED_ROLLUPS_MAX: u64 = 10_000;
/// Maximum bridges of a fleet.
pub const BRIDGES_MAX: usize = 16;
/// Maximum kinds of travellers of a fleet.
pub const TRAVELLERS_MAX: usize = 32;
/// Maximum nodes that run sequencers of one fleet.
pub const SEQUENCERS_MAX: u64 = 10_000;
/// Metrics that a scenario defines.
pub const METRICS_MAX: usize = 32;
