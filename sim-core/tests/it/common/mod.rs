//! Small models for whole-simulation tests, and a source of randomness.

mod partitions;
pub mod uniform;

pub use partitions::assert_partition_invariant;

use sim_core::Model;
use sim_model::consensus::params::{BroadcastPlan, ConsensusPlan, SlotsPlan};
use sim_model::execution::params::{Algorithm, CostProfile, ExecutionPlan, Pipeline};
use sim_model::execution::profile;
use sim_model::gossip::params::{ForwardRule, GossipPlan, GossipsubPlan};
use sim_model::model::run::{RunPlan, StakePlan};
use sim_model::model::{ChainModel, NetworkModel, NodesModel};
use sim_model::net::params::{LinkDiscipline, TopologyPlan};
use sim_model::workload::params::{Delivery, TxKind, UsersPlan, WorkloadPlan};
use sim_scenario::data;
use std::io::Write;
use std::path::PathBuf;

/// The size of a sample: `large` with `LIGHTCONE_SAMPLES=large`, as in `.ci/full`, and `small` otherwise.
pub fn sample<T>(small: T, large: T) -> T {
    if std::env::var_os("LIGHTCONE_SAMPLES").is_some_and(|size| size == "large") { large } else { small }
}

/// Lets a scenario in `folder` name a profile of `tests/profiles` as those in the crate's folder do.
pub fn copy_profile(file: &str, folder: &std::path::Path) {
    let profiles = "tests/profiles";
    std::fs::create_dir_all(folder.join(profiles)).unwrap();
    std::fs::copy(format!("{profiles}/{file}"), folder.join(profiles).join(file)).unwrap();
}

/// A folder of the test data; `None`, with a note, if it is not there.
pub fn test_data(name: &str) -> Option<PathBuf> {
    let folder = std::env::var_os("LIGHTCONE_DATA").map(|data| PathBuf::from(data).join(name));
    let folder = folder.filter(|folder| folder.is_dir());
    if folder.is_none() {
        // The test harness would capture `eprintln!`.
        let _ = writeln!(std::io::stderr(), "skipped: no {name} in LIGHTCONE_DATA");
    }
    folder
}

/// The folder of the recorded blocks that are in the repository.
pub fn own_blocks() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../parallel-evm/tests/blocks")
}

/// A small network of `nodes` nodes with users.
pub fn small_model(nodes: u32) -> Model {
    let latency = data::latency_table("aws-2026").unwrap();
    let region_weights = data::region_mix("ethereum-2026", &latency).unwrap();
    Model {
        name: "base".into(),
        seed: 7,
        run: RunPlan { blocks: 6, warm_up: 1, partitions: 1, is_forecast: false },
        nodes: NodesModel {
            count: nodes,
            region_weights,
            hardware: vec![
                (data::hardware_class("attester").unwrap(), 80),
                (data::hardware_class("home-staker").unwrap(), 20),
            ]
            .into(),
            stake: StakePlan::Equal,
            hardware_by_region: Vec::new(),
            placed: None,
            clients: Vec::new(),
            client_of: Default::default(),
        },
        network: NetworkModel {
            latency,
            latency_scale_ppm: 1_000_000,
            jitter: data::default_jitter(),
            bandwidth_scale_ppm: 1_000_000,
            links: LinkDiscipline::Fifo,
            connections: Default::default(),
            topology: TopologyPlan::RandomRegular { degree: 16 },
            gossip: gossipsub(),
            protocols: Vec::new(),
            forward: ForwardRule::AfterHeaderCheck { check_ns: 1_000_000 },
            transport: None,
            counts_redundant: false,
            sharing_tolerance_ppm: 0,
        },
        interventions: Vec::new(),
        rollups: Vec::new(),
        chains: vec![chain("main")],
        metrics: Vec::new(),
        economy: None,
        origin: None,
        host: Default::default(),
    }
}

/// For a small sample, shortens the loops of a model's calls, which take most of its CPU time.
pub fn shorten_calls(model: &mut Model) {
    if let WorkloadPlan::Users(users) = &mut model.chains[0].workload {
        users.compute_iterations = sample(20, users.compute_iterations);
    }
}

pub fn gossipsub() -> GossipPlan {
    GossipPlan::Gossipsub(GossipsubPlan {
        mesh: 8,
        mesh_low: 6,
        mesh_high: 12,
        lazy: 6,
        heartbeat_ns: 700_000_000,
        history_gossip: 3,
        history_length: 6,
        idontwant: true,
        idontwant_threshold_bytes: 16_384,
        flood_publish: true,
    })
}

pub fn chain(name: &str) -> ChainModel {
    ChainModel {
        name: name.into(),
        consensus: ConsensusPlan::Slots(SlotsPlan {
            slot_ns: 2_000_000_000,
            attest_by_ns: 1_000_000_000,
            aggregate_by_ns: 1_500_000_000,
            committees: 4,
            vote_bytes: 240,
            aggregate_bytes: 320,
            boost_ppm: 0,
            payload: None,
            inclusion_lists: None,
            build_ahead_ns: 0,
        }),
        gas_limit: 30_000_000,
        initial_base_fee_wei: 1_000_000_000,
        blobs: None,
        fee_market: Default::default(),
        lanes: Default::default(),
        execution: ExecutionPlan {
            algorithm: Algorithm::BlockStm,
            cores: Some(4),
            speed_ppm: 1_000_000,
            pipeline: Pipeline::BeforeVoting,
            profile: staged("besu-2026", 822_000),
            cached_ppm: 750_000,
            evm_ppm: 1_000_000,
            wasm_ppm: 1_000_000,
            prefetch: None,
            root_batch: None,
            signature_ns: None,
        },
        workload: WorkloadPlan::Users(UsersPlan {
            rate_milli_tps: 300_000,
            accounts: 500,
            zipf_ppm: 800_000,
            instances: 4,
            mix: vec![
                (TxKind::Transfer, 20),
                (TxKind::Erc20, 40),
                (TxKind::Swap, 20),
                (TxKind::Mint, 10),
                (TxKind::Compute, 10),
            ],
            compute_iterations: 2_000,
            max_fee_median_wei: 30_000_000_000,
            max_fee_p90_ppm: 3_000_000,
            delivery: Delivery::Leaders { ahead: 2 },
            bundle_ns: 200_000_000,
            rpc_nodes_per_region: 1,
            trade: None,
            wasm: Vec::new(),
            burst: None,
        }),
        limits: Default::default(),
        beacon: None,
        application: None,
        voting: None,
        building: Default::default(),
        state: Default::default(),
        frontier: None,
        demand_curve: None,
        path: Default::default(),
    }
}

/// A network study without a chain.
pub fn broadcast(nodes: u32, degree: u32, bytes: u64) -> Model {
    let mut model = small_model(nodes);
    model.network.topology = TopologyPlan::RandomRegular { degree };
    model.network.gossip = GossipPlan::Flood;
    model.network.forward = ForwardRule::AfterHeaderCheck { check_ns: 0 };
    model.chains[0].consensus = ConsensusPlan::Broadcast(BroadcastPlan {
        interval_ns: 3_000_000_000,
        poisson: false,
        payload_bytes: bytes,
    });
    model.chains[0].workload = WorkloadPlan::Empty;
    model
}

/// A small portable generator (SplitMix64) as the tests' source of randomness.
pub fn draw(seed: u64) -> impl Fn(u64) -> u64 {
    move |k| {
        let mut z = seed.wrapping_add(k.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15));
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }
}

/// A client's costs for a machine that runs the stages of a block in sequence, with this cost per transaction.
pub fn staged(client: &str, transaction_ps: u64) -> CostProfile {
    let mut costs = profile::base(client).unwrap();
    costs.unit_ps.remove(profile::CLIENT_BLOCK);
    costs.unit_ps.insert("transaction".to_owned(), transaction_ps);
    costs
}
