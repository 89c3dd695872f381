//! A model written as a scenario file: every key, every intervention, every shipped scenario.

use sim_core::explain::{self, number_kind};
use sim_core::{Changes, Library, Model, Scenario, ScenarioError};
use sim_model::keys::tree::{Node, TreeValue};
use sim_scenario::describe::differences;
use sim_scenario::reader::read;
use sim_scenario::settings::different_settings;
use sim_scenario::written::file;
use std::path::Path;

fn load(text: &str, set: &[String]) -> Result<Scenario, ScenarioError> {
    let changes = Changes { set: set.to_vec(), ..Changes::default() };
    Scenario::parse(text, Path::new("test.ron"), &Library::default(), &changes)
}

fn base(text: &str) -> Model {
    load(text, &[]).unwrap_or_else(|error| panic!("{error}\n{text}")).base
}

/// Asserts that a model, written out and read again, is the same.
fn assert_repeats(model: &Model, whose: &str) {
    let text = file(model);
    let again =
        load(&text, &[]).unwrap_or_else(|error| panic!("{whose}, arm {}: {error}\n{text}", model.name)).base;
    let mut same = Model { name: model.name.clone(), ..again };
    // A file has no base to compare its equilibrium with.
    same.origin = model.origin.clone();
    assert!(same == *model, "{whose}, arm {}: {:#?}\n{text}", model.name, differences(model, &same));
}

#[test]
fn a_model_written_out_as_a_file_asks_for_the_same_run() {
    let mut models = 0;
    for path in crate::golden::scenario_files() {
        // Recorded blocks are not part of the repository.
        if std::fs::read_to_string(&path).unwrap().contains("LIGHTCONE_DATA") {
            continue;
        }
        let scenario = Scenario::load(&path).unwrap_or_else(|error| panic!("{error}"));
        for model in scenario.plans() {
            assert_repeats(model, &path.display().to_string());
            models += 1;
        }
    }
    assert!(models > 50, "{models} models");
}

/// A chain's keys, in two versions, so that mutually exclusive choices are in different ones.
const CHAINS: [&str; 40] = [
    r#"chain: (slot: "4 s", slices: 4, build_time: "1 s", gas_counted: Used), workload: Fill(Transfers)"#,
    r#"chain: (slot: "4 s"), execution: (profile: "trie-2026", state: (keys: 90000000, accounts: 0.3, contracts: 40, cache: "2 GiB", locality: 0.8),
     disk: (latency: "200 us", iops: 3000, write: "400 Mbit/s", backlog: 4), root: Serial, conflicts: Pevm)"#,
    r#"chain: (slot: "4 s", builders: (count: 3, executed: true, relays: 0, share: 1, private: 0)), workload: Fill(Transfers)"#,
    r#"chain: (slot: "1 s", batches: Certified), consensus: Voting(pipelined: true, votes_to: NextLeader, timeout: "4 s", recovers: true), workload: Opaque(rate: "100 tx/s", size: "200 B")"#,
    r#"chain: (slot: "12 s", epochs: (slots: 8, adversary: 0.2, inactivity_quotient: 1000, offline: "2 %"))"#,
    r#"chain: (slot: "1 s"), workload: Empty, consensus: Voting(timeout: "4 s", quorum: "60 %", finality: "65 %", skip: "60 %", fast: "80 %",
     certificates: true, window: 4, optimistic: InWindow, rotation: true, growth: 2, verify: "1 ms", verify_cores: 2)"#,
    r#"chain: (slot: "1 s"), workload: Empty, consensus: Voting(timeout: "4 s", pipelined: true, rounds: 2, every: 2, votes_to: NextLeader)"#,
    r#"chain: (slot: "1 s", builders: (share: 1), publication: (at: "1 s")), consensus: Voting(timeout: "4 s", streams: true)"#,
    r#"consensus: Voting(pipelined: true, rotation: true, optimistic: Always, backups: "2 s")"#,
    r#"execution: (pipeline: AfterVoting), consensus: Slots(payload: Later(reveal: "3 s", due: "5 s")),
       chain: (builders: (share: 1), validation: [(of: Nodes(share: 0.5), by: Proof)],
       sidecars: [(name: "list", holds: Data, from: Publisher, size: "2 kB", after: "block", due: "5 s"),
       (holds: Proof, size: "1 kB", from: Committee(3), needed: 2, after: "payload", delay: "1 s", topic: InclusionList, verify: "1 ms",
       awaited_by: Verification)])"#,
    r#"chain: (slot: "1 s"), workload: Empty, consensus: Voting(timeout: "4 s", pipelined: true, paced_votes: true)"#,
    r#"chain: (steps: [(time: "5 ms", at: BeforeVote, of: Nodes(share: 0.5), on: Delay)])"#,
    r#"chain: (slot: "12 s", builders: (relay: (hardware: "attester"), builder: (hardware: "attester")), sidecars: [(from: Provers(4), size: "1 kB", prover: (hardware: "attester"))])"#,
    r#"chain: (slot: "12 s", publication: (slots: "mainnet", per_blob: "10 ms", share: 0.5, missed: 0.1, region: "us-east-1"), demand: "mainnet",
     builders: (share: 0.5, private: 0.2, cutoff: "3 s", relays: 3, count: 3, relay: (up: "500 Mbit/s", down: "500 Mbit/s", cores: 4, speed: 2, regions: ["us-east-1"]),
     builder: (up: "500 Mbit/s", down: "500 Mbit/s", cores: 4, speed: 2, regions: ["us-east-1"])), blobs: "bpo2",
     blob_pool: (blobs: "mainnet", per_transaction: 2, private: 0.1, providers: 0.2, cells: true, min_age: "1 s", max_age: "3 s"),
     data_columns: (smallest_stake_eth: 32, verify: "1 ms", verify_cell: "1 ms", extend: "1 ms", reconstruct: "1 s", observers: Nodes(share: 0.2)))"#,
    r#"chain: (slot: "12 s", publication: (slots: "mainnet"))"#,
    r#"chain: (slot: "12 s", publication: (at: "1 s"), epochs: (slots: 8, transition: "300 ms", first_block: "1 s", until_final: true), attestations:
     (validators: 100000, aggregators: 4, aggregator_hardware: "datacenter", subnets_per_node: 4, verify: "2 ms", verify_aggregate: "4 ms",
     aggregation: "5 us", import: "100 ms", import_p90: 2, clients: { "teku": 2, "nimbus": 1 }, signing: "50 ms", waiting: 0.4, in_block: "9 kB", bundle: "10 kB"))"#,
    r#"chain: (slot: "12 s", publication: (margin: "500 ms", per_mb: "2 s"), sidecars: [(from: Provers(5), needed: 2, delay: "1 s",
     size: "100 kB", verify: "5 ms", prover: (up: "500 Mbit/s", down: "500 Mbit/s", cores: 4, speed: 2, regions: ["us-east-1"]))])"#,
    "chain: (blobs: (schedule: \"osaka\", others: 2, supernodes: 0.4, pooled: 0.4, subnets: 32), \
     size_limit: \"2 MB\", transaction_limit: 500)",
    "chain: (slot: \"4 s\", attest_by: \"2 s\", gas_limit: \"30 Mgas\", base_fee: \"2 gwei\", blobs: (schedule: \"osaka\", \
     target: 6, max: 9, update_fraction: 5007716, max_per_transaction: 6, excess: 100000, columns: 16), \
     fee_market: Eip1559(elasticity: 2, denominator: 8)), consensus: Slots(aggregate_by: \"3 s\", committees: 4, \
     vote: \"240 B\", aggregate: \"320 B\"), execution: (algorithm: BlockStm, cores: 4, speed: 2, pipeline: BeforeVoting, \
     profile: \"tests/profiles/disk.ron\", cached: 0.5, evm: 1.5, wasm: 4, prefetch: 8, root_batch: 16), workload: Users(rate: \"40 tx/s\", hot_spot: Zipf(0.8), mix: { \"erc20\": 50, \"swap\": 20, \
     \"compute\": 10 }, accounts: 1000, instances: 4, compute_iterations: 500, max_fee: \"30 gwei\", max_fee_p90: 4, \
     delivery: Leaders(2), bundle: \"100 ms\", rpc_nodes_per_region: 2, burst: (app: \"erc20/0\", from: \"10 s\", \
     until: \"20 s\", factor: 5, accounts: 100), trade: (median: 0.001, p90: 5), wasm: [\"erc20\", \"swap\"])",
    "chain: (slot: \"4 s\", fee_market: Eip1559(elasticity: 2, denominator: 8)), execution: (pipeline: \
     Deferred(blocks: 4))",
    "chain: (slot: \"4 s\"), workload: Fill(Calldata)",
    "chain: (slot: \"4 s\"), workload: Fill(Writes)",
    "chain: (slot: \"4 s\"), workload: Fill(Signatures)",
    "chain: (slot: \"4 s\"), workload: Fill(Modexp)",
    "chain: (slot: \"4 s\"), workload: Fill(Pairings)",
    "chain: (slot: \"4 s\"), workload: Fill(Precompile(p256verify))",
    "chain: (slot: \"4 s\"), workload: Fill(Calls)",
    "chain: (slot: \"4 s\", fork: Amsterdam), workload: Fill(Worst)",
    "chain: (slot: \"4 s\"), workload: Fill(CalldataWith(Precompile(bls12_g1add)))",
    "chain: (slot: \"4 s\"), workload: Fill(CalldataWith(Overwrites))",
    "chain: (slot: \"4 s\", size_limit: \"10 MiB\"), workload: Fill(CalldataAt(gas: 64))",
    "chain: (slot: \"1 s\"), consensus: Voting(pipelined: true, votes_to: NextLeader, timeout: \"4 s\", recovers: true, vote: \"240 B\"), workload: Empty",
    "chain: (slot: \"10 s\"), consensus: Nakamoto(confirmations: 6, uncles: 2), workload: Empty",
    "chain: (slot: \"12 s\", attest_by: \"3 s\", build_ahead: \"4 s\", builders: (count: 10, share: 1)), consensus: Slots(aggregate_by: \"6 s\", boost: 0.4, payload: Later(reveal: \
     \"3 s\", due: \"6 s\", votes: \"9 s\", committee: 512, block: \"32 KiB\", access_lists: true, \
     withheld: 0.1), inclusion_lists: 16, inclusion_list: \"8 KiB\", inclusion_by: \"8 s\"), execution: \
     (pipeline: AfterVoting)",
    "chain: (slot: \"4 s\", fee_market: Windows(floor: \"1 gwei\", targets: [(per_second: \"5 Mgas\", window: \"10 s\")]))",
    "chain: (slot: \"4 s\", fee_market: Cap(cap: 0.2, key: To, base: (elasticity: 3, denominator: 9)))",
    "chain: (slot: \"4 s\", fee_market: Local(target: 0.1, denominator: 8, key: AccessList))",
    "chain: (slot: \"4 s\", fee_market: CapAndLocal(cap: 0.3, target: 0.1, denominator: 8, key: WriteSet))",
    "chain: (slot: \"4 s\", fee_market: Resources(base: (elasticity: 3, denominator: 9))), workload: Empty, \
     consensus: Broadcast(interval: \"3 s\", poisson: true, payload: \"10 kB\")",
    r#"chain: (slot: "4 s", lanes: { "transfer + erc20": 0.5 }), workload: Users(rate: "40 tx/s")"#,
];

const NETWORKS: [&str; 11] = [
    r#"nodes: (count: 100), network: (gossip: MeshAnnounce(mesh: 8, announce: 4))"#,
    r#"nodes: (count: 100), network: (gossip: Preamble(threshold: "10 KiB"))"#,
    r#"nodes: (count: 100), network: (gossip: Rlnc(chunks: 8, peers: 20, per_peer: 2, commit: "10 ms", encode: "1 ms", verify: "2 ms"))"#,
    "run: (blocks: 20, warm_up: 3), nodes: (count: 100, regions: { \"eu-central-1\": 2, \"us-east-1\": 3 }, \
     hardware: { \"attester\": 3, \"mine\": (share: 2, up: \"25 Mbit/s\", down: \"50 Mbit/s\", cores: 8, speed: 1.5) }, \
     stake: Zipf(1)), network: (latency: \"aws-2026\", latency_scale: 0.5, jitter: LogNormal(p90: 1.2, floor: 0.8, cap: 5), \
     bandwidth: 2, topology: RandomRegular(degree: 6), gossip: Gossipsub(mesh: 8, mesh_low: 6, mesh_high: 12, lazy: 6, \
     heartbeat: \"700 ms\", history_gossip: 3, history_length: 6, idontwant: true, idontwant_threshold: \"1 KiB\", \
     flood_publish: false), connections: (window: \"256 kB\", loss: 0.001, headers: 0.04, background: \
     \"1 Mbit/s\"), forward: AfterHeaderCheck(check: \"2 ms\"))",
    "nodes: (count: 100, regions: \"even\", hardware: \"attester\"), network: (latency: \"aws-2026\", topology: ErdosRenyi(mean_degree: 12.5), gossip: Flood, \
     forward: AfterExecution)",
    "nodes: (count: 100, hardware: { \"us-east-1\": { \"datacenter\": 1 }, \"others\": { \"attester\": 3, \"home-staker\": 1 } }), \
     network: (links: Fifo, connections: ())",
    "nodes: (count: 100, clients: { \"geth\": 2, \"reth\": 1 }), network: (gossip: Coded(redundancy: 2.5, by_stake: true, set: 32, \
     part: \"1 kB\", fan_out: 20, repair: \"200 ms\", decode: \"1 ms\"), protocols: { \"Votes\": Flood })",
    "nodes: (count: 100), network: (redundant: Counted, connections: (transport: Quic, buffer: \"50 ms\", warm: \"1 MB\", class_loss: { \"home-staker\": 0.002 }, \
     clients: { \"rust-libp2p\": 1 }, validation: \"20 ms\", tcp: 0.3), gossip: Chunks(push: 2, timeout: \"1 s\"))",
    "nodes: (count: 100), network: (connections: (transport: Quic, cold: true), gossip: Chunks(chunks: 64, needed: 32, over: Flood))",
    "nodes: (count: 100), network: (gossip: Columns(columns: 64, custody: 32, over: Flood))",
    "nodes: (count: 100), network: (gossip: Announce(push: Chosen(3), timeout: \"10 s\", compact: true, sketch: 0.1, lacking: 0.2, missing: \
     0.3, announcement: \"62 B\"))",
];

const FLEETS: [&str; 16] = [
    r#"steps: [(time: "5 ms", at: InsteadOfExecution, of: Nodes(share: 0.5), on: Cores)]"#,
    r#"economy: (pool_fee: 0.001, market: (arbitrageurs: 1), arbitrageur_regions: ["us-east-1"])"#,
    r#"name: "seven", fork: Osaka, da_footprint: 400, size_limit: "100 kB", order: PriorityFee, tip: "1 gwei", followers: 4, fanout: 2,
     replication: StateDiffs, batch: (exact: true, steady: true, external: (throughput: "10 Mbit/s", latency: "5 s", price: "1000 gwei", size: "1 MB"))"#,
    r#"name: "eight", count: 2, economy: (bridges: [Standard(wait: Confirmed)])"#,
    "execution: (algorithm: Serial, speed: 3, profile: \"tests/profiles/disk.ron\"), economy: (waiting: (median: \"5 gwei\"), worth_eth: 200)",
    r#"execution: (profile: "trie-2026", state: (keys: 90000000, accounts: 0.3, contracts: 40, cache: "2 GiB", locality: 0.8),
     disk: (latency: "200 us", iops: 3000, write: "400 Mbit/s", backlog: 4), root: Serial, conflicts: Pevm)"#,
    "execution: (algorithm: BlockStm, cores: 3), batch: (data: Blobs, in_flight: 4)",
    "name: \"one\", count: 8, preset: \"op-like\", shares: Zipf(1), demand: (rate: \"20 tx/s\", hot_spot: Zipf(0.5), mix: \
     { \"swap\": 50, \"erc20\": 50 }, accounts: 500, instances: 3, compute_iterations: 500, max_fee: \"30 gwei\", max_fee_p90: 4, \
     delivery: Leaders(2), bundle: \"100 ms\", rpc_nodes_per_region: 2, trade: (median: 0.001, p90: 5)), sequencers: 4, \
     liquidity: Zipf(1), economy: (pools: Constant, \
     worth_eth: 500, \
     market: (volatility: 0.1, jumps: 5, jump: 0.02, step: \"2 s\", arbitrageurs: 2, searchers: (count: 2, tip: \"1 gwei\", \
     window: \"20 s\", margin: 0.1), providers: (count: 3, window: \
     \"30 s\", leave: 0.00002)), \
     bridges: [Intents(name: \"i\", between: [0, 1, 2], fee: 0.0005, relayers: 4, inventory: 0.02, \
     repay: \"1 h\"), Fast(name: \"f\", confirmations: 2, delay: \"5 s\", fee: 0.0002), Standard(name: \"s\", delay: \
     \"10 min\")], \
     classes: [(name: \"a\", rate: \"2 tx/s\", policy: Travel(until: \"1 min\", strategy: Route(chains: 3, bridge: \"i\", back: \
     true, hop_cost_ppb: 20), size: 0.0002, size_p90: 4, deadline: \"3 min\", slippage: 0.02, accounts: 100)), (name: \"b\", \
     home: 2, policy: Travel(strategy: Move(bridge: \"i\"), target: 0))]), followers: 2, derivers: 1, block: \"2 s\", flashblock: \"500 ms\", \
     on_demand: false, gas_limit: \"20 Mgas\", order: Timeboost(delay: \"300 ms\", express: 0.1), sequencing: Own, queue: 1000, \
     timeout: \"1 min\", base_fee: \"1 gwei\", fees: Eip1559(elasticity: 6, denominator: 250), batch: (max_delay: \"1 min\", \
     target_blobs: 2, max_blobs: 4, compression: 5, data: Cheaper(\"100 kB\"), max_blob_fee: \"10 gwei\", max_blob_fee_p90: 4, \
     tip: \"1 gwei\", tip_doubles: \"1 min\", throttle_at: \"1 MB\", throttle_block: \"20 kB\", controller: Step, sharing: true), proof: \
     On(latency: \"10 min\", window: \"1 h\", gas: \"500 kgas\")",
    "name: \"two\", economy: (pools: Concentrated(range: 0.2), market: (cost_ppb: 20)), fees: Windows(targets: [(per_second: \"5 Mgas\", \
     window: \"10 s\")]), base_fee: \"1 gwei\"",
    "count: 2, sequencer: (hardware: \"attester\", regions: [\"us-east-1\"]), follower: (hardware: \"laggy\", regions: \
     [\"us-east-1\"]), staked: true, sustain: 0.4, economy: (bridges: [Interop(verify: true)], \
     classes: [(share: 0.1, policy: Travel(strategy: Remote())), (share: 0.4, policy: Choice(scale: \"8 gwei\"))]), fees: Local(target: 0.2)",
    "sequencer: (up: \"8 Mbit/s\", down: \"8 Mbit/s\", cores: 2, speed: 2), follower: (up: \"8 Mbit/s\", down: \"8 Mbit/s\", \
     cores: 2, speed: 2)",
    "name: \"three\", sequencing: Based(lead: \"2 s\")",
    "name: \"four\", count: 2, sequencing: Shared(atomic: Inclusion), on_demand: false, economy: (classes: [(policy: Travel(strategy: Together(chains: 3, \
     hop_cost_ppb: 20)))])",
    "name: \"five\", count: 3, economy: (bridges: [Intents(name: \"i\", between: [0, 1, 2])])",
    "name: \"six\", count: 4, on_demand: false, demand: (wasm: [\"erc20\"])",
    r#"lanes: { "erc20": 0.5 }, lend_lanes: true, demand: (mix: { "erc20": 1, "swap": 1 })"#,
];

const SECTIONS: [&str; 8] = [
    r#"host: (pause: "5 ms", pause_p90: 3, pause_every: "1 s", execution_p90: 2, machine_p90: 1.5, per_message: "1 ms", per_mb: "4 ms", classes: [
     (of: Nodes(share: 0.2), pause: "9 ms", pause_p90: 4, pause_every: "2 s", execution_p90: 3, machine_p90: 2, per_message: "2 ms", per_mb: "8 ms")])"#,
    r#"consensus: Slots(inclusion_lists: 4), interventions: [(at: "5 s", change: Behave(censors: 0.2, obeys_lists: false))]"#,
    r#"rollups: [Fleet(name: "a", count: 2), Fleet(name: "b")],
     economy: (l1: (users: 0.2, liquidity: 0.2, tip: "1 gwei", appeal: 2), arbitrageur_regions: ["us-east-1"],
     classes: [(name: "bots", rate: "4 tx/s", mix: { "swap": 1 }, home: "a", regions: { "us-east-1": 1 }, policy: Choice(scale: "8 gwei"),
     value: (median: "5000 gwei", p90: 4), waiting: (median: "10 gwei", p90: 4)),
     (policy: Travel(strategy: Route(chains: 3, bridge: "i", back: true, hop_cost_ppb: 20), size: 0.0002, size_p90: 4, deadline: "3 min", slippage: 0.02)),
     (policy: Travel(strategy: Move(bridge: "i"), target: "a"))],
     pool_fee: 0.001, pools: Concentrated(range: 0.2), market: (searchers: (count: 2, tip: "1 gwei", window: "20 s",
     margin: 0.1), providers: (count: 3, window: "30 s", leave: 0.00002)),
     bridges: [Standard(name: "s", delay: "10 min"), Standard(name: "w", wait: Confirmed),
     Intents(name: "i", fee: 0.0005, relayers: 4, inventory: 0.02, repay: "1 h"),
     Fast(name: "f", confirmations: 2, delay: "5 s"), Interop(verify: true)])"#,
    r#"interventions: [(at: "5 s", change: Behave(of: Nodes(share: 0.2), censors: 0.2, drops: 0.1, forwards: false, proposes: false,
     votes: false))]"#,
    r#"base: "ideal-glamsterdam", interventions: [(at: "5 s", change: Behave(of: Nodes(share: 0.2), publishes_late: "1 s", votes_late: "1 s", withholds: 0.2))]"#,
    r#"interventions: [(at: "5 s", change: Churn(of: Nodes(share: 0.2), online: LogNormal(median: "1 min", p90: "5 min"),
     offline: LogNormal(median: "10 s", p90: "1 min")))]"#,
    r#"metrics: [(name: "own", table: "blocks", statistic: Mean, value: "1", unit: Number, better: Less, whole_run: true)]"#,
    r#"rollups: [Fleet(name: "a", count: 2, venue: (users: 0.4, liquidity: 0.3, fixed_cost: "1 eth", appeal: 2, incentives_eth: 4)), Fleet(name: "b"), Fleet(name: "c")],
     economy: (demand: (rate: "20 tx/s", hot_spot: Zipf(0.5), mix: { "swap": 50, "erc20": 40, "mint": 10 }, accounts: 500, instances: 3,
     compute_iterations: 500, max_fee: "30 gwei", max_fee_p90: 4, delivery: Leaders(2), bundle: "100 ms", rpc_nodes_per_region: 2,
     trade: (median: 0.001, p90: 5), wasm: ["erc20"]), located: { "mint": "a" }, quotes: "1 s", substitution: 4, swap_value: 0.004,
     value: (median: "5000 gwei", p90: 4), waiting: (median: "10 gwei", p90: 4),
     bridges: [Relayed(between: ["a", "b"], delay: "2 s", fee: 0.001, flat: "100 gwei"), Relayed()],
     worth_eth: 500, market: (arbitrageurs: 2, inventory: 0.04, step: "2 s", volatility: 0.1),
     equilibrium: Solve(blocks: 4, funds: true, iterations: 6, liquidity: true, tolerance: 0.02, two_starts: true), closing: true, fit_appeal: true)"#,
];

/// Scenarios in which every group of keys is given somewhere.
fn scenarios() -> Vec<String> {
    let mut texts = Vec::new();
    for network in NETWORKS {
        texts.push(format!("(version: 1, seed: 3, {network}, workload: Users(rate: \"40 tx/s\"))"));
    }
    for chain in CHAINS {
        texts.push(format!("(version: 1, nodes: (count: 100), {chain})"));
        texts.push(format!("(version: 1, nodes: (count: 100), chains: [(name: \"further\", {chain})])"));
    }
    for fleet in FLEETS {
        texts.push(format!("(version: 1, nodes: (count: 100), rollups: [Fleet({fleet})])"));
    }
    let intervention = "(at: \"5 s\", change: Bandwidth(factor: 0.5, of: Region(\"eu-central-1\")))";
    texts.push(format!("(version: 1, interventions: [{intervention}])"));
    for change in ["Kill(Stake(share: 0.2))", "Bandwidth(factor: 0.5, of: Nodes(share: 0.2))"] {
        texts.push(format!("(version: 1, interventions: [(at: \"5 s\", change: {change})])"));
    }
    let metric = r#"name: "own", table: "blocks", statistic: Percentile(0.9), value: "gas_used", filter: "canonical", weight: "2""#;
    texts.push(format!("(version: 1, metrics: [({metric})])"));
    texts.extend(SECTIONS.map(|sections| format!("(version: 1, {sections})")));
    texts.push(r#"(version: 2, run: (forecast: true), economy: (demand: (rate: "20 tx/s")), rollups: [Fleet(count: 2)])"#.to_owned());
    texts
}

/// Keys that no scenario can change, and why.
const FIXED: [(&str, &str); 22] = [
    ("chain.frontier", "needs a file, and is written back in `frontier.rs`"),
    ("chain.publication.slots", "needs a file"),
    ("chain.blob_pool.blobs", "needs a file"),
    ("chain.demand", "needs a file"),
    ("run.replications", "makes further models"),
    ("network.protocols", "is written as `network.gossip`, and tried there"),
    ("version", "says how the rest is read"),
    ("base", "is gone once the preset is filled in"),
    ("compare", "makes further models"),
    ("answer", "is no part of a run"),
    ("workload.application", "needs files, and is written back in `application.rs`"),
    ("rollups.demand.application", "is written as `workload.application`"),
    ("economy.demand.application", "is written as `workload.application`"),
    ("economy.demand.burst", "is written as `workload.burst`"),
    ("nodes.from", "needs a file"),
    ("rollups.demand.burst", "is written as `workload.burst`"),
    ("rollups.fees", "is written as `chain.fee_market`"),
    ("rollups.economy.classes.share", "is told as the two rates that it sets"),
    ("workload", "is tried by its fields and choices"),
    ("workload.gas", "stands in a choice within another"),
    ("interventions.change.blocks", "stands in a choice within another"),
    ("interventions.change.change", "stands in a choice within another"),
];

/// Keys that a fleet's own economy refuses.
const NOT_IN_A_FLEET: &str = "demand demand_scale value waiting.p90 swap_value substitution quotes located market.inventory equilibrium \
    closing l1 fit_appeal bridges.flat bridges.delay classes.mix classes.value classes.waiting classes.regions";

/// Keys that the scenario's economy refuses.
const ONLY_IN_A_FLEET: &str =
    "market.jumps market.jump market.cost_ppb classes.share classes.policy.until classes.policy.accounts";

fn is_of_the_other_economy(key: &str) -> bool {
    [("rollups.economy", NOT_IN_A_FLEET), ("economy", ONLY_IN_A_FLEET)].iter().any(|(economy, refused)| {
        refused.split(' ').any(|name| format!("{key}.").starts_with(&format!("{economy}.{name}.")))
    })
}

/// Values to try for keys that hold neither a number with a unit nor a plain choice.
const OTHERS: [(&str, &str); 55] = [
    ("after", "execution"),
    ("target", "b"),
    ("strategy", "Local"),
    ("arbitrageur_regions", r#"["eu-central-1"]"#),
    ("regions", r#"{ "eu-central-1": 1 }"#),
    ("home", "b"),
    ("policy", "Travel(strategy: Local)"),
    ("table", "nodes"),
    ("between", r#"["a", "c"]"#),
    ("located", r#"{ "mint": "b" }"#),
    ("mix", r#"{ "erc20": 10, "swap": 20, "mint": 5 }"#),
    ("online", r#"Fixed("1 min")"#),
    ("offline", r#"Fixed("1 min")"#),
    ("table", "series"),
    ("value", "size_bytes"),
    ("filter", "!empty"),
    ("weight", "transactions"),
    ("aggregator_hardware", "home-staker"),
    ("proposer_hardware", "home-staker"),
    ("region", "eu-central-1"),
    ("class_loss", "{ \"datacenter\": 0.001 }"),
    ("clients", "{ \"lighthouse\": 1 }"),
    ("wasm", "[\"compute\"]"),
    ("clients", "{ \"besu\": 1 }"),
    ("pipeline", "Deferred(blocks: 2)"),
    ("latency", "gervais"),
    ("regions", "even"),
    ("regions", "[\"eu-central-1\"]"),
    ("hardware", "home-staker"),
    ("stake", "Equal"),
    ("profile", "geth-trie-2026"),
    ("blobs", "bpo1"),
    ("schedule", "bpo1"),
    ("app", "swap/1"),
    ("hot_spot", "Zipf(1.5)"),
    ("delivery", "Gossip"),
    ("mix", "{ \"erc20\": 10, \"swap\": 20 }"),
    ("name", "other"),
    ("preset", "arbitrum-like"),
    ("shares", "Zipf(0.5)"),
    ("liquidity", "Zipf(0.5)"),
    ("data", "Calldata(\"50 kB\")"),
    ("between", "[0, 1]"),
    ("bridge", "f"),
    ("of", "Node(7)"),
    ("observers", "Node(7)"),
    ("change", "Kill(Region(\"us-east-1\"))"),
    ("order", "FirstCome"),
    ("sequencing", "Based(lead: \"3 s\")"),
    ("proof", "Off"),
    ("fee_market", "Eip1559(elasticity: 3, denominator: 8)"),
    ("elasticity", "4"),
    ("consensus", "Slots(aggregate_by: \"3500 ms\")"),
    ("targets", "[(per_second: \"7 Mgas\", window: \"20 s\")]"),
    ("lanes", r#"{ "swap": 0.25 }"#),
];

/// Where a key appears in a text, through positions in lists and names of classes.
fn locate<'t>(node: &'t Node, key: &str, path: &str) -> Option<(String, &'t Node)> {
    if key.is_empty() {
        return Some((path.trim_start_matches('.').to_owned(), node));
    }
    let (first, rest) = key.split_once('.').unwrap_or((key, ""));
    if !matches!(node.value, TreeValue::List(_))
        && let Some(located) = node.get(first).and_then(|next| locate(next, rest, &format!("{path}.{first}")))
    {
        return Some(located);
    }
    match &node.value {
        TreeValue::List(items) => {
            items.iter().enumerate().find_map(|(n, item)| locate(item, key, &format!("{path}.{n}")))
        }
        TreeValue::Map(entries) if path.ends_with("hardware") => {
            entries.iter().find_map(|entry| locate(&entry.value, key, &format!("{path}.{}", entry.key)))
        }
        _ => None,
    }
}

/// Other values for a key, as one types them.
fn others(key: &str, written: Option<&Node>) -> Vec<String> {
    let last = key.rsplit('.').next().unwrap_or(key);
    let mut values: Vec<String> =
        OTHERS.iter().filter(|(name, _)| *name == last).map(|(_, value)| (*value).to_owned()).collect();
    if let Some(kind) = number_kind(key) {
        let numbers = match written.map(|node| kind.parse(node)) {
            Some(Ok(value)) => vec![value * 2, value / 2, value + 1, value.saturating_sub(1)],
            Some(Err(_)) => Vec::new(),
            None => (0..13).map(|exponent| 10_u64.pow(exponent)).collect(),
        };
        values.extend(numbers.into_iter().map(|value| kind.format(value)));
    }
    match written.map(|node| &node.value) {
        Some(TreeValue::Bool(flag)) => values.push((!flag).to_string()),
        Some(_) => {}
        None => values.extend(["true", "false"].map(str::to_owned)),
    }
    let choices = explain::explain(key).map(|explanation| explanation.choices).unwrap_or_default();
    values.extend(choices.into_iter().map(|(name, _)| name).filter(|name| !name.contains('(')));
    values
}

/// The scenarios in which a key is tried, each with the key's path there and the values. These are the ones that give the key, or else
/// those that give its group, so that a new key needs no entry here.
fn trials(key: &str, trees: &[Node]) -> Vec<(usize, String, Vec<String>)> {
    let places = |key: &str| -> Vec<(usize, (String, &Node))> {
        trees.iter().enumerate().filter_map(|(index, tree)| Some((index, locate(tree, key, "")?))).collect()
    };
    let given = places(key);
    match key.rsplit_once('.').filter(|_| given.is_empty()) {
        None => {
            given.into_iter().map(|(index, (path, node))| (index, path, others(key, Some(node)))).collect()
        }
        Some((group, name)) => {
            let trial = |(index, (path, node)): (usize, (String, &Node))| {
                let item = if matches!(node.value, TreeValue::List(_)) { ".0" } else { "" };
                (index, format!("{path}{item}.{name}"), others(key, None))
            };
            places(group).into_iter().take(3).map(trial).collect()
        }
    }
}

/// The suffixes of internal names.
const INTERNAL: [&str; 9] = ["_ns", "_ppm", "_bps", "_wei", "_bytes", "_milli", "_tps", "_median", "_mdeg"];

fn assert_plain(lines: &[String]) {
    for line in lines {
        let internal = INTERNAL.iter().find(|unit| {
            line.match_indices(*unit)
                .any(|(at, _)| !line[at + unit.len()..].starts_with(char::is_alphanumeric))
        });
        assert!(internal.is_none(), "{line}");
    }
}

#[test]
fn every_key_is_told_by_its_name_with_its_value_as_written() {
    let texts = scenarios();
    let models: Vec<Model> = texts.iter().map(|text| base(text)).collect();
    models.iter().zip(&texts).for_each(|(model, text)| assert_repeats(model, text));
    let trees: Vec<Node> = texts.iter().map(|text| read(text, 0).expect("well-formed")).collect();
    let fixed = |key: &str| {
        let key = key.strip_prefix("chains.").unwrap_or(key);
        // The conditions of `Where` depend on each other, and are written back in `selectors.rs`.
        let is_condition =
            explain::explain(key).is_ok_and(|explanation| explanation.meaning.starts_with("In `Where`"));
        is_condition
            || is_of_the_other_economy(key)
            || FIXED
                .iter()
                .any(|(name, _)| key == *name || key.starts_with(&format!("{name}.")) && *name != "workload")
    };
    let (mut wrong, mut missed, mut tried) = (Vec::new(), Vec::new(), 0);
    for key in explain::keys().into_iter().filter(|key| !fixed(key)) {
        let mut told = false;
        for (index, path, values) in trials(&key, &trees) {
            let (text, model) = (&texts[index], &models[index]);
            for value in values {
                let Ok(other) = load(text, &[format!("{path}={value}")]) else { continue };
                let changes = different_settings(model, &other.base);
                if changes.is_empty() {
                    continue;
                }
                // The expressions of metrics name columns, which do end in units.
                if !key.starts_with("metrics") {
                    assert_plain(&differences(model, &other.base));
                }
                let change = changes
                    .iter()
                    .find(|change| change.path == path || change.path.starts_with(&format!("{path}.")));
                let Some(change) = change else { panic!("{path}={value} is told as {changes:#?}") };
                // A default may be left out, if the text then means the same. A value that has parts may be reported by them.
                if change.b == "not given" {
                    assert_repeats(&other.base, &path);
                } else if change.path == path && !value.contains(['(', '{', '[']) {
                    // Some numbers are kept to a thousandth.
                    let number = |text: &str| text.parse::<f64>().unwrap_or(f64::NAN);
                    let same = change.b == value || (number(&change.b) - number(&value)).abs() < 0.001;
                    wrong.extend((!same).then(|| format!("{path}={value} is told as {}", change.b)));
                }
                told = true;
            }
        }
        tried += 1;
        let group = explain::explain(&key)
            .is_ok_and(|explanation| !explanation.fields.is_empty() && explanation.choices.is_empty());
        if !told && !group {
            missed.push(key);
        }
    }
    assert!(wrong.is_empty() && missed.is_empty(), "{wrong:#?}\nnever told: {missed:#?}");
    assert!(tried > 200, "{tried} keys");
}

#[test]
fn every_intervention_is_told_as_a_file_has_it() {
    let choices = explain::explain("interventions.change").expect("a key").choices;
    let examples = [
        "Bandwidth(factor: \"0.5x\", of: Region(\"eu-central-1\"))",
        "Latency(\"2x\")",
        "ExecutionSpeed(\"0.1x\")",
        "Cores(2)",
        "Algorithm(BlockStm)",
        "GasLimit(\"20 Mgas\")",
        "Load(\"3x\")",
        "Kill(Node(3))",
        "Restore(All)",
        "Partition(Node(3))",
        "Heal",
        "Behave(of: Node(3), forwards: false, votes_late: \"1 s\")",
        "Churn(of: Node(3), online: Exponential(\"1 min\"), offline: Fixed(\"5 s\"))",
        "Pipeline(Deferred(blocks: 2))",
        "VotesBy(\"3 s\")",
        "PayloadDue(\"5 s\")",
        "Only(of: Where(role: Rpc, node_share: \"50 %\"), change: Load(\"2x\"))",
    ];
    let plain = base("(version: 1)");
    // A series stands for one `Load` per row, and is reported as those.
    for (choice, _) in choices.iter().filter(|choice| !choice.0.starts_with("LoadSeries")) {
        let name = choice.split('(').next().unwrap();
        let example = examples.iter().find(|example| example.split('(').next() == Some(name));
        let example = example.unwrap_or_else(|| panic!("no example of {name}"));
        let model = base(&format!("(version: 1, interventions: [(at: \"90 s\", change: {example})])"));
        let lines = differences(&plain, &model);
        assert_eq!(lines, [format!("interventions: not given -> [(at: \"1.5 min\", change: {example})]")]);
        assert_plain(&lines);
    }
}

#[test]
fn what_a_further_chain_takes_over_is_told_once() {
    let text = "(version: 1, nodes: (count: 50), chains: [(name: \"b\", execution: (cores: 2))])";
    let lines = |set: &str| differences(&base(text), &load(text, &[set.to_owned()]).unwrap().base);
    assert_eq!(lines("execution.speed=10"), ["execution.speed: 1x -> 10x"]);
    assert_eq!(lines("chains.0.execution.speed=10"), ["chains.0.execution.speed: 1x -> 10x"]);
}

#[test]
fn a_table_with_another_content_is_told_by_its_name() {
    let model = base("(version: 1, nodes: (count: 50))");
    let mut other = model.clone();
    other.network.latency.one_way_ns[0][1] = 5_000_000;
    other.chains[0].execution.profile.sender_recovery_ps += 1;
    let lines = differences(&model, &other);
    assert_eq!(lines.len(), 2, "{lines:?}");
    assert!(
        lines[0].starts_with("network.latency: `aws-2026` with ")
            && lines[0].contains("-> `aws-2026` with 5 ms from")
    );
    assert!(
        lines[1].starts_with("execution.profile: `reth-trie-2026` with sender_recovery_ps: 7540000 -> "),
        "{lines:?}"
    );
}
