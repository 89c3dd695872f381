//! The structs and variants that programs construct as arguments, written out in full as of the second release.
//!
//! If this file stops compiling, so do users' programs: put the new setting somewhere else, and leave this list as it is.

use parallel_evm::{Block, BlockEnv, SpecId, Stress, TxEnv};
use sim_core::chain::blob::Custody;
use sim_core::chain::fee_market::blob::BlobMarket;
use sim_core::chain::fee_market::cap::AccountCap;
use sim_core::chain::fee_market::cap_and_local::CapAndLocal;
use sim_core::chain::fee_market::eip1559::Eip1559;
use sim_core::chain::fee_market::local::LocalPrice;
use sim_core::chain::fee_market::resources::Resources;
use sim_core::chain::fee_market::windows::{Target, Windows};
use sim_core::execution::builder::ExecutionCache;
use sim_core::observe::{ReportMeta, WriteOptions};
use sim_core::rollup::liquidity::price::PricePlan;
use sim_core::scenario::plan::{
    Algorithm, AnnouncePlan, Atomic, BatcherPlan, BftPlan, BlobPlan, BlocksPlan, BridgeKind, BridgePlan,
    BroadcastPlan, BurstPlan, ChainPlan, Change, ChunksPlan, ClientPlan, CodedPlan, ColumnsPlan, CompactPlan,
    ConnectionsPlan, ConsensusPlan, CostProfile, DataPlan, Delivery, ExecutionPlan, FeeMarketPlan, FeesPlan,
    FillPlan, FleetPlan, ForwardRule, GossipPlan, GossipsubPlan, HardwareClass, InclusionPlan, Intervention,
    JitterPlan, KeyedBy, LatencyTable, LinkDiscipline, MarketPlan, NakamotoPlan, NetworkPlan, NodesPlan,
    OrderPlan, PayloadPlan, Pipeline, PlacedPlan, Plan, PolicyPlan, PoolsPlan, ProofPlan, ProvidersPlan,
    Region, RulesPlan, RunPlan, Sampling, Scope, SearchersPlan, SequencingPlan, SharesPlan, SlotsPlan,
    StakePlan, ThrottlePlan, Topic, TopologyPlan, TradePlan, TravellersPlan, TxKind, Unasked, UsersPlan,
    WorkloadPlan,
};
use sim_core::scenario::spec::{ArgumentSpec, CallSpec, ContractSpec, SetupSpec};
use sim_core::scenario::units::GasAmount;
use sim_core::scenario::{Changes, Library};
use sim_core::simulation;
use sim_core::simulation::snapshot::{BlockKey, FleetRequest, Followed, Request};
use sim_core::sweep::{RunOptions, Shard, SweepChanges, find, sensitivity};
use sim_core::workload::economy::Economies;
use sim_core::workload::recorded::RecordedBlocks;
use sim_core::workload::users::Pinned;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;

/// Compiles only if each type has exactly these fields, of these types.
macro_rules! construct {
    ($($($path:ident)::+ { $($field:ident: $type:ty),* })*) => {
        $(let _ = |$($field: $type),*| $($path)::+ { $($field),* };)*
    };
}

#[test]
fn plans_keep_their_fields() {
    construct! {
        Plan { name: String, seed: u64, run: RunPlan, nodes: NodesPlan, network: NetworkPlan,
            chains: Vec<ChainPlan>, rollups: Vec<FleetPlan>, interventions: Vec<Intervention> }
        RunPlan { blocks: u32, warm_up: u32, partitions: u32 }
        NodesPlan { count: u32, region_weights: Vec<(usize, u64)>, hardware: Vec<(HardwareClass, u64)>,
            stake: StakePlan, hardware_by_region: Vec<(usize, Vec<u64>)>, placed: Option<PlacedPlan>,
            clients: Vec<(ClientPlan, u64)>, client_of: Vec<u16> }
        NetworkPlan { latency: LatencyTable, latency_scale_ppm: u64, jitter: JitterPlan,
            bandwidth_scale_ppm: u64, links: LinkDiscipline, connections: ConnectionsPlan,
            topology: TopologyPlan, gossip: GossipPlan, protocols: Vec<(Topic, GossipPlan)>,
            forward: ForwardRule }
        ChainPlan { name: String, consensus: ConsensusPlan, gas_limit: u64, initial_base_fee_wei: u64,
            fee_market: FeeMarketPlan, blobs: Option<BlobPlan>, execution: ExecutionPlan,
            workload: WorkloadPlan }
        FleetPlan { name: String, preset: String, l1: u32, count: u32, shares: SharesPlan,
            liquidity: Option<SharesPlan>, market: Option<MarketPlan>, bridges: Vec<BridgePlan>,
            travellers: Vec<TravellersPlan>, demand: UsersPlan, sequencers: u32, followers: u32,
            derivers: u32, rules: RulesPlan, batcher: BatcherPlan, proof: Option<ProofPlan>,
            execution: ExecutionPlan }
        Intervention { at_ns: u64, change: Change }
        HardwareClass { name: String, up_bps: u64, down_bps: u64, cores: u32, speed_ppm: u64, source: String }
        PlacedPlan { file: String, regions: Vec<u16>, classes: Vec<u16>, others: Vec<(HardwareClass, u64)> }
        ClientPlan { name: String, profile: CostProfile }
        LatencyTable { name: String, source: String, regions: Vec<Region>, one_way_ns: Vec<Vec<u64>> }
        JitterPlan { p90_ppm: u64, floor_ppm: u64, cap_ppm: u64 }
        ConnectionsPlan { window_bytes: u64, slow_start_ns: u64, loss_ppm: u64, headers_ppm: u64,
            background_bps: u64 }
        BlobPlan { schedule: String, market: BlobMarket, initial_excess: u64, sampling: Sampling, others: u32,
            custody: Custody }
        ExecutionPlan { algorithm: Algorithm, cores: Option<u32>, speed_ppm: u64, pipeline: Pipeline,
            profile: CostProfile, cached_ppm: u64, evm_ppm: u64, wasm_ppm: u64, prefetch: Option<u32>,
            root_batch: Option<u32> }
        MarketPlan { price: PricePlan, step_ns: u64, cost_ppb: u64, worth_milli_eth: Option<u64>,
            searchers: Option<SearchersPlan>, providers: Option<ProvidersPlan> }
        BridgePlan { name: String, between: Option<Vec<u32>>, kind: BridgeKind }
        TravellersPlan { name: String, rate_milli_tps: u64, until_ns: Option<u64>, policy: PolicyPlan,
            value_ppm: u64, value_p90_ppm: u64, deadline_ns: u64, slippage_ppb: u64, home: Option<u32>,
            target: Option<u32>, accounts: u32 }
        UsersPlan { rate_milli_tps: u64, accounts: u32, zipf_ppm: u64, instances: u32,
            mix: Vec<(TxKind, u64)>, compute_iterations: u64, max_fee_median_wei: u64, max_fee_p90_ppm: u64,
            delivery: Delivery, bundle_ns: u64, rpc_nodes_per_region: u32, burst: Option<BurstPlan>,
            trade: Option<TradePlan>, wasm: Vec<TxKind> }
        RulesPlan { block_ns: u64, soft_ns: u64, on_demand: bool, gas_limit: u64, order: OrderPlan,
            sequencing: SequencingPlan, queue_max: u32, timeout_ns: u64, fees: FeesPlan,
            base_fee_min_wei: u64 }
        BatcherPlan { max_delay_ns: u64, target_blobs: u32, max_blobs: u32, brotli_quality: u8,
            data: DataPlan, max_blob_fee_median_wei: u64, max_blob_fee_p90_ppm: u64, tip_wei: u64,
            tip_doubles_ns: u64, throttle: Option<ThrottlePlan>, sharing: bool }
        ProofPlan { latency_ns: u64, gas: u64, bytes: u64, window_ns: u64 }
        CostProfile { name: String, source: String, unit_ps: BTreeMap<String, u64>, sender_recovery_ps: u64,
            validate_read_ps: u64, versioned_access_ps: u64, dispatch_ps: u64, commit_write_ps: u64,
            state_root_key_ps: u64, cached_ps: BTreeMap<String, u64>, precompile_ps: BTreeMap<String, u64>,
            cached_root_key_ps: u64, wasm_gas_ps: u64, wasm_call_ps: u64, core_efficiency_ppm: Vec<u64>,
            measured_cores: u32 }
        Region { name: String, latitude_mdeg: i32, longitude_mdeg: i32 }
        GossipsubPlan { mesh: u32, mesh_low: u32, mesh_high: u32, lazy: u32, heartbeat_ns: u64,
            history_gossip: u32, history_length: u32, idontwant: bool, idontwant_threshold_bytes: u64,
            flood_publish: bool }
        CodedPlan { redundancy_ppm: u64, by_stake: bool, set: u32, part_bytes: u64, fan_out: u32,
            repair_ns: u64, decode_ns_a_mb: u64 }
        AnnouncePlan { push: Unasked, timeout_ns: u64, compact: Option<CompactPlan> }
        ChunksPlan { chunks: u32, needed: u32, over: Box<GossipPlan> }
        ColumnsPlan { columns: u32, custody: u32, over: Box<GossipPlan> }
        SlotsPlan { slot_ns: u64, attest_by_ns: u64, aggregate_by_ns: u64, committees: u32, vote_bytes: u64,
            aggregate_bytes: u64, boost_ppm: u64, payload: Option<PayloadPlan>,
            inclusion_lists: Option<InclusionPlan>, build_ahead_ns: u64 }
        BroadcastPlan { interval_ns: u64, poisson: bool, payload_bytes: u64 }
        BftPlan { pace_ns: u64, timeout_ns: u64, recovers: bool, vote_bytes: u64 }
        NakamotoPlan { interval_ns: u64, confirmations: u32, uncles: u32 }
        Eip1559 { elasticity: u64, change_denominator: u64 }
        Windows { floor_wei: u64, targets: Vec<Target> }
        AccountCap { keyed_by: KeyedBy, cap_ppm: u64, base: Eip1559 }
        LocalPrice { keyed_by: KeyedBy, target_ppm: u64, change_denominator: u64, base: Eip1559 }
        CapAndLocal { cap_ppm: u64, local: LocalPrice }
        Resources { base: Eip1559 }
        BlobMarket { target_blobs: u64, max_blobs: u64, max_blobs_per_tx: u64, update_fraction: u64,
            min_fee_wei: u64, reserve_gas: u64 }
        Custody { subnets: u32, supernodes_ppm: u64, pooled_ppm: u64, fetch_ns: u64 }
        BlocksPlan { files: Vec<String> }
        PricePlan { volatility_ppb: u64, jumps_milli_per_day: u64, jump_ppm: u64 }
        SearchersPlan { tip_wei: u64, window_ns: u64, margin_ppm: u64 }
        ProvidersPlan { window_ns: u64, leave_ppb: u64 }
        BurstPlan { kind: TxKind, instance: u32, from_ns: u64, until_ns: u64, factor_ppm: u64, accounts: u32 }
        TradePlan { median_ppm: u64, p90_ppm: u64, arbitrageurs: u32, searchers: u32, providers: u32,
            pools: PoolsPlan }
        ThrottlePlan { backlog_bytes: u64, block_bytes: u64 }
        CompactPlan { sketch_ppm: u64, lacking_ppm: u64, missing_ppm: u64 }
        PayloadPlan { reveal_ns: u64, due_ns: u64, votes_ns: u64, committee: u32, block_bytes: u64,
            builders: u32, access_lists: bool, access_list_apart: bool, withheld_ppm: u64 }
        InclusionPlan { committee: u32, list_bytes: u64, due_ns: u64 }
        Target { gas_per_s: u64, window_s: u64 }
    }
}

#[test]
fn variants_in_plans_keep_their_fields() {
    construct! {
        StakePlan::Zipf { exponent_ppm: u64 }
        TopologyPlan::RandomRegular { degree: u32 }
        TopologyPlan::ErdosRenyi { mean_degree_milli: u64 }
        TopologyPlan::Given { name: String, edges: Vec<(u32, u32)> }
        ForwardRule::AfterHeaderCheck { check_ns: u64 }
        SharesPlan::Zipf { exponent_ppm: u64 }
        Change::Bandwidth { of: Scope, factor_ppm: u64 }
        Change::Latency { factor_ppm: u64 }
        Change::ExecutionSpeed { factor_ppm: u64 }
        Change::Cores { cores: u32 }
        Change::GasLimit { gas: u64 }
        Change::VotesBy { ns: u64 }
        Change::PayloadDue { ns: u64 }
        Change::Load { factor_ppm: u64 }
        Change::Kill { of: Scope }
        Change::Restore { of: Scope }
        Pipeline::Deferred { blocks: u32 }
        FillPlan::CalldataAt { byte_gas: u64, block_bytes: u64 }
        BridgeKind::Intents { fee_ppb: u64, relayers: u32, inventory_ppb: u64, repay_ns: u64 }
        BridgeKind::Fast { confirmations: u32, attest_ns: u64, fee_ppb: u64 }
        BridgeKind::Standard { after_final_ns: u64 }
        PolicyPlan::Route { chains: u32, bridge: u32, back: bool, hop_cost_ppb: u64 }
        PolicyPlan::Bridge { bridge: u32, back: bool }
        PolicyPlan::Together { chains: u32, hop_cost_ppb: u64 }
        PolicyPlan::Move { bridge: u32 }
        Delivery::Leaders { ahead: u32 }
        OrderPlan::Timeboost { delay_ns: u64, express_ppm: u64 }
        SequencingPlan::Based { lead_ns: u64 }
        SequencingPlan::Shared { atomic: Atomic }
        DataPlan::Calldata { max_bytes: u32 }
        DataPlan::Cheaper { max_bytes: u32 }
        PoolsPlan::Concentrated { edges: u32 }
    }
}

#[test]
fn options_keep_their_fields() {
    construct! {
        Changes { set: Vec<String>, vs: Vec<String>, seed: Option<u64> }
        Library { folder: PathBuf, data: Option<PathBuf> }
        simulation::Resources { executions: Arc<ExecutionCache>, economies: Arc<Economies>,
            recorded: Arc<RecordedBlocks>, execution_threads: NonZeroUsize,
            pinned: Option<Arc<Vec<Arc<Pinned>>>>, causes: bool }
        Request { chain: u32, block: Option<BlockKey>, node: Option<u32>, link: Option<[u32; 2]>,
            group: Option<Arc<[u32]>>, fleet: Option<FleetRequest>, states_max: u32 }
        FleetRequest { index: u32, follow: Option<Followed> }
        ReportMeta { scenario_name: String, question: String, command_line: String, version: String,
            host: Vec<(String, String)>, wall_seconds: Vec<f64>, warnings: Vec<String> }
        WriteOptions { overwrite: bool, limit_bytes: Option<u64> }
        SweepChanges { set: Vec<String>, replications: Option<u32> }
        Shard { index: usize, of: usize }
        RunOptions { jobs: NonZeroUsize, shard: Shard, retry_failed: bool, reports: bool,
            clock_s: &'static (dyn Fn() -> f64 + Sync) }
        find::Asked { field: String, until: Vec<String>, along: Vec<String>, changes: Changes,
            replications: u32, precision_ppm: u64 }
        sensitivity::Asked { metric: Option<String>, changes: Changes, replications: u32 }
        Block { spec: SpecId, chain_id: u64, env: BlockEnv, transactions: Vec<TxEnv> }
        Stress { seed: u64, delays: u8, aborts: u8, pretend: bool }
    }
}

/// These have no default, so a program cannot leave a field out.
#[test]
fn the_entries_of_an_application_keep_their_fields() {
    construct! {
        CallSpec { to: String, call: String, args: Vec<ArgumentSpec>, value: Option<ArgumentSpec>, weight: Option<u64>,
            gas: Option<GasAmount>, may_revert: Option<bool>, generator: Option<bool>, pending: Option<bool> }
        ContractSpec { name: String, artifact: Option<String>, at: Option<String>, args: Vec<ArgumentSpec>,
            value: Option<ArgumentSpec>, library: Option<String> }
        SetupSpec { to: String, call: String, args: Vec<ArgumentSpec>, value: Option<ArgumentSpec>, from: Option<String>,
            returns: Option<String>, generator: Option<bool>, deploy: Option<String>, broadcast: Option<String> }
    }
}
