//! Conditions under which a small run reaches its limits and timeouts. A key that matters under one of them has an effect in the
//! model, and only a run can tell whether it is reached.

use super::schema::Key;
use crate::case::is_within;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Mutex;

/// Seeds that each stress is tried with, because some keys matter only after a rare sequence of proposers.
const SEEDS: u64 = 6;

/// The keys of a chain. A further chain has them below its own entry.
const OF_A_CHAIN: [&str; 4] = ["chain.", "consensus", "execution.", "workload"];
const SECOND_CHAIN: &str = "chains.0.";
const FIRST_FLEET: &str = "rollups.0.";

const FAST_LINKS: &str = r#"nodes.hardware={"fast": (up: "1 Gbit/s", down: "1 Gbit/s", cores: 4)}"#;

/// Everything is on time.
const ON_TIME: &[&str] = &[
    "interventions=[]",
    "nodes.from=None",
    "nodes.count=8",
    FAST_LINKS,
    "network.latency_scale=1",
    r#"chain.publication=(at: "100 ms", missed: 0)"#,
    "run.blocks=16",
];

/// A batch needs several blobs.
const LARGE_BATCHES: &[&str] = &[
    "interventions=[]",
    "nodes.from=None",
    "nodes.count=8",
    "rollups.0.count=1",
    r#"rollups.0.demand.rate="600 tx/s""#,
    r#"economy.demand.rate="600 tx/s""#,
    r#"rollups.0.batch.max_delay="20 s""#,
    "run.blocks=16",
];

/// Each client runs on several nodes, which can thus differ, and they have something to execute.
const MANY_MACHINES: &[&str] =
    &["interventions=[]", "workload=Fill(Transfers)", "nodes.from=None", "nodes.count=100", "run.blocks=2"];

/// Each stress is for the keys that begin with a text, or contain it if that begins with a dot. It is written for the first chain
/// and the first fleet. `~` stands for the group of the key. A number in angle brackets is for slots of 2 s, and grows with longer ones.
const STRESSES: &[(&str, &[&str])] = &[
    // Nodes wait for a sidecar that comes after its block.
    ("chain.sidecars.", &["interventions=[]", r#"~delay="300 ms""#, "~awaited_by=Verification"]),
    // A step is long, and shares the cores with other work.
    ("chain.steps.", &["interventions=[]", "workload=Fill(Transfers)", r#"~time="300 ms""#, "run.blocks=8"]),
    // A rollup has blocks, and its hosts vary their time.
    (
        "rollups.0.steps.",
        &[
            "interventions=[]",
            "host.execution_p90=1.5",
            r#"rollups.0.demand.rate="10 tx/s""#,
            r#"economy.demand.rate="10 tx/s""#,
        ],
    ),
    // A rollup's blocks are so small that the bytes of a few transactions fill them. Such an overload may have no equilibrium.
    (
        "rollups.0.da_footprint",
        &[
            "interventions=[]",
            "economy.equilibrium=Off",
            "rollups.0.fees=Eip1559()",
            r#"rollups.0.demand.mix={"transfer": 1}"#,
            r#"economy.demand.mix={"transfer": 1}"#,
            r#"rollups.0.gas_limit="2 Mgas""#,
            r#"rollups.0.demand.rate="20 tx/s""#,
            r#"economy.demand.rate="20 tx/s""#,
            "run.blocks=4",
        ],
    ),
    // Nodes pause often, and have something to execute.
    (
        "host.",
        &["interventions=[]", "workload=Fill(Transfers)", r#"host.pause_every="5 ms""#, "run.blocks=8"],
    ),
    (".machine_p90", MANY_MACHINES),
    ("host.classes.", MANY_MACHINES),
    // Blocks have blobs of their own.
    ("chain.publication.per_blob", &["interventions=[]", "chain.blobs.others=2"]),
    // Most nodes are neither builders nor relays.
    ("chain.validation.", &["interventions=[]", "nodes.from=None", "nodes.count=24", "run.blocks=4"]),
    // The default degree leaves some nodes unconnected.
    ("network.topology", &["interventions=[]", "nodes.from=None", "nodes.count=24", "run.blocks=4"]),
    // A relay has transactions to execute before it publishes.
    ("chain.builders.relay.", &["interventions=[]", "workload=Fill(Transfers)"]),
    // Some blocks are built locally.
    ("chain.builders.private", &["interventions=[]", "chain.builders.share=0.5"]),
    // Blocks have enough keys for their state root to take time.
    (
        "execution.root_batch",
        &["interventions=[]", "workload=Fill(Transfers)", r#"chain.gas_limit="60 Mgas""#],
    ),
    // A profile that follows the trie hides the reads of a parallel root.
    ("execution.root_batch", &["interventions=[]", "workload=Fill(Transfers)", "execution.root=Serial"]),
    // Clients read the trie while they execute, so that must be the faster of the two.
    (
        "execution.root_batch",
        &["interventions=[]", "workload=Fill(Transfers)", "execution.cached=0", "execution.prefetch=1024"],
    ),
    // No other core verifies signatures while one executes.
    ("execution.signature_time", &["interventions=[]", "workload=Fill(Transfers)", "execution.cores=1"]),
    // Reads take longer than the recovery of senders, which clients do concurrently.
    ("execution.prefetch", &["interventions=[]", "workload=Fill(Storage)"]),
    // Blocks read and write much, and the disk is slow at both.
    (".disk.", &["interventions=[]", "workload=Fill(Transfers)", r#"~write="1 Mbit/s""#]),
    (
        "rollups.0.execution.disk.",
        &[
            "interventions=[]",
            "run.blocks=2",
            r#"economy.demand.rate="60 tx/s""#,
            r#"rollups.0.demand.rate="60 tx/s""#,
            r#"~write="1 Mbit/s""#,
        ],
    ),
    // Writing the changes of 50 accounts takes longer than a rollup's block.
    (
        "rollups.0.execution.disk.backlog",
        &[
            "interventions=[]",
            r#"economy.demand.rate="20 tx/s""#,
            r#"rollups.0.demand.rate="20 tx/s""#,
            r#"~write="100 kbit/s""#,
        ],
    ),
    // Without a trie, that takes many more accounts.
    (
        "rollups.0.execution.disk.backlog",
        &[
            "interventions=[]",
            "run.blocks=2",
            r#"economy.demand.rate="400 tx/s""#,
            "economy.demand.accounts=5000",
            r#"rollups.0.demand.rate="400 tx/s""#,
            "rollups.0.demand.accounts=5000",
            r#"~write="100 kbit/s""#,
        ],
    ),
    // One callee gets more calls than its cap admits.
    (
        "rollups.0.fees.cap",
        &[
            "interventions=[]",
            "run.blocks=2",
            r#"rollups.0.gas_limit="1 Mgas""#,
            r#"rollups.0.demand.rate="20 tx/s""#,
            r#"economy.demand.rate="20 tx/s""#,
        ],
    ),
    // Transactions change storage, which transfers of ether do not.
    (".state.contracts", &["interventions=[]", "workload=Fill(Storage)"]),
    (".state.contracts", &["interventions=[]", "workload=Fill(Mainnet)", r#"chain.gas_limit="3 Mgas""#]),
    (".state.contracts", &["interventions=[]", r#"rollups.0.demand.mix={"erc20": 1}"#]),
    // Few users send many calls each.
    (
        ".conflicts",
        &[
            "interventions=[]",
            "execution.algorithm=BlockStm",
            r#"workload=Users(rate: "50 tx/s", accounts: 2, mix: { "compute": 1 })"#,
        ],
    ),
    // The same, where the scenario's gas limit or base fee would keep these calls out.
    (
        ".conflicts",
        &[
            "interventions=[]",
            "execution.algorithm=BlockStm",
            r#"chain.gas_limit="30 Mgas""#,
            r#"workload=Users(rate: "50 tx/s", accounts: 2, mix: { "compute": 1 }, max_fee: "4000 gwei")"#,
        ],
    ),
    // The same on a rollup.
    (
        "rollups.0.execution.conflicts",
        &[
            "interventions=[]",
            "run.blocks=2",
            "rollups.0.execution.algorithm=BlockStm",
            r#"rollups.0.demand=(rate: "20 tx/s", accounts: 2, mix: { "compute": 1 })"#,
        ],
    ),
    // A swap touches more accounts than its recipient, unlike a transfer.
    (
        "chain.fee_market.key",
        &[
            "interventions=[]",
            r#"chain.gas_limit="30 Mgas""#,
            r#"workload=Users(rate: "20 tx/s", accounts: 50, mix: { "swap": 1 }, max_fee: "4000 gwei")"#,
        ],
    ),
    // Blocks are on time, and few validators confirm them.
    (
        "chain.epochs.",
        &[
            "interventions=[]",
            FAST_LINKS,
            "network.latency_scale=1",
            "chain.attestations.validators=256",
            r#"chain.publication=(at: "100 ms", missed: 0)"#,
            "chain.sidecars=None",
            "chain.validation=None",
            "run.blocks=16",
        ],
    ),
    // Only the end of a run shows whether it waits, and beside a fast chain a long one has too many events to get there.
    ("chain.epochs.until_final", &["interventions=[]", "run.blocks=2"]),
    // Finality stalls for several epochs.
    (
        "chain.epochs.inactivity_quotient",
        &[
            r#"interventions=[(at: "0 s", change: Behave(of: Nodes(share: 0.5), votes: false))]"#,
            "chain.epochs.slots=2",
            "chain.epochs.until_final=false",
            "run.blocks=30",
        ],
    ),
    // Executing a block takes longer than its proposer waits.
    (
        "chain.build_ahead",
        &[
            "interventions=[]",
            "workload=Fill(Transfers)",
            "execution.speed=0.01",
            "chain.publication=None",
            "chain.builders=None",
        ],
    ),
    // The contract's gas depends on its block.
    (
        ".application.",
        &[
            "interventions=[]",
            "~contracts=[]",
            r#"~state="state.json""#,
            r#"~calls=[(to: "0x00000000000000000000000000000000000000c0", call: "count()")]"#,
        ],
    ),
    // Views end without a certificate, also twice in a row.
    (
        "consensus.",
        &[r#"interventions=[(at: "0 s", change: Behave(of: All, drops: 0.25))]"#, "run.blocks=30"],
    ),
    (
        "consensus.",
        &[
            r#"interventions=[(at: "0 s", change: Behave(of: Nodes(share: 0.5), proposes: false))]"#,
            "run.blocks=30",
        ],
    ),
    // Round trips limit large messages, because links are fast.
    (
        "network.connections.",
        &[
            "interventions=[]",
            FAST_LINKS,
            "nodes.from=None",
            "nodes.count=8",
            "chain.batches=None",
            "workload=Fill(Calldata)",
            r#"chain.gas_limit="30 Mgas""#,
            r#"consensus.payload="500 kB""#,
            r#"consensus.vote="100 kB""#,
        ],
    ),
    // Some nodes find their neighbours' meshes full.
    (
        "network.gossip.mesh_low",
        &[
            "interventions=[]",
            "network.connections.clients=None",
            "nodes.from=None",
            "nodes.count=24",
            "network.topology=RandomRegular(degree: 9)",
        ],
    ),
    // A rollup's blocks are full.
    (
        "rollups.0.",
        &[
            "interventions=[]",
            "nodes.from=None",
            "nodes.count=12",
            r#"rollups.0.demand.rate="60 tx/s""#,
            r#"economy.demand.rate="60 tx/s""#,
            r#"rollups.0.gas_limit="500 kgas""#,
        ],
    ),
    // Demand exceeds one of several gas targets.
    (".window", &["interventions=[]", r#"economy.demand.rate="60 tx/s""#, r#"~per_second="10 kgas""#]),
    // Batches are due faster than the L1 includes them.
    (
        "rollups.0.batch.in_flight",
        &[
            "interventions=[]",
            r#"rollups.0.demand.rate="10 tx/s""#,
            r#"economy.demand.rate="10 tx/s""#,
            r#"rollups.0.block="250 ms""#,
            r#"rollups.0.batch.max_delay="1 s""#,
        ],
    ),
    // The blob fee is above the maximum of some rollups.
    (
        "rollups.0.batch.max_blob_fee_p90",
        &[
            "interventions=[]",
            "nodes.from=None",
            "nodes.count=12",
            "economy.equilibrium=Off",
            "rollups.0.count=6",
            r#"economy.demand.rate="10 tx/s""#,
            r#"rollups.0.demand.rate="10 tx/s""#,
            r#"chain.base_fee="0.05 gwei""#,
            r#"rollups.0.batch.max_blob_fee="0.002 gwei""#,
            r#"rollups.0.batch.max_delay="10 s""#,
        ],
    ),
    // Blobs cost more than their minimum, and users cannot avoid the rollups.
    (
        "rollups.0.batch.max_blob_fee",
        &["interventions=[]", "economy.l1=None", "chain.blobs.excess=50000000", r#"~max_blob_fee="100 wei""#],
    ),
    // Only the end of a run shows what its batches paid, so it has to be short.
    ("rollups.0.batch.tip", &["interventions=[]", "run.blocks=3", r#"~max_delay="2 s""#]),
    // Calldata is cheaper than a blob.
    (
        "rollups.0.batch.data",
        &[
            "interventions=[]",
            "chain.blobs.excess=270000000",
            r#"economy.demand.rate="20 tx/s""#,
            r#"rollups.0.demand.rate="20 tx/s""#,
            r#"rollups.0.batch.max_delay="10 s""#,
        ],
    ),
    // A throttled block holds only a transaction or two.
    (
        "rollups.0.batch.throttle_at",
        &[
            "interventions=[]",
            r#"economy.demand.rate="60 tx/s""#,
            r#"rollups.0.demand.rate="60 tx/s""#,
            "~controller=Step",
            r#"~throttle_block="200 B""#,
        ],
    ),
    // The batcher throttles almost at once.
    (
        "rollups.0.batch.throttle_block",
        &[
            "interventions=[]",
            r#"economy.demand.rate="60 tx/s""#,
            r#"rollups.0.demand.rate="60 tx/s""#,
            r#"~throttle_at="100 B""#,
        ],
    ),
    (
        "rollups.0.batch.controller",
        &[
            "interventions=[]",
            r#"economy.demand.rate="60 tx/s""#,
            r#"rollups.0.demand.rate="60 tx/s""#,
            r#"~throttle_at="100 B""#,
        ],
    ),
    // The same for one of many small venues.
    (
        "rollups.0.batch.controller",
        &[
            "interventions=[]",
            "run.blocks=2",
            r#"economy.classes=[(rate: "150 tx/s", mix: {"transfer": 1}, policy: Home, home: "throttled")]"#,
            r#"rollups.0.name="throttled""#,
            r#"~throttle_at="100 B""#,
        ],
    ),
    ("rollups.0.batch.", LARGE_BATCHES),
    // A based rollup posts in every slot, so the transactions of a single one have to fill a blob.
    (
        "rollups.0.batch.max_blobs",
        &["interventions=[]", "rollups.0.count=1", r#"rollups.0.demand.rate="2000 tx/s""#, "run.blocks=2"],
    ),
    // The same for one of many small venues.
    (
        "rollups.0.batch.max_blobs",
        &[
            "interventions=[]",
            r#"economy.classes=[(rate: "600 tx/s", mix: {"transfer": 1}, policy: Home, home: "busy")]"#,
            "economy.demand.accounts=5000",
            r#"rollups.0.name="busy""#,
            r#"rollups.0.batch.max_delay="20 s""#,
            "run.blocks=4",
        ],
    ),
    ("chain.blobs.max_per_transaction", LARGE_BATCHES),
    // The blob fee is above its minimum.
    ("chain.blobs.update_fraction", &["interventions=[]", "chain.blobs.excess=30"]),
    // The blobs in a node's pool are ready before their columns are verified.
    (
        "chain.data_columns.extend",
        &["interventions=[]", "chain.blob_pool.private=0", r#"chain.data_columns.verify="100 ms""#],
    ),
    // Batches are posted within the run.
    (
        "rollups.0.derivers",
        &["interventions=[]", r#"economy.demand.rate="20 tx/s""#, r#"rollups.0.batch.max_delay="<4000> ms""#],
    ),
    // Every user is served, so that the cost of an action is known.
    ("rollups.0.economy.", &["interventions=[]", "workload=Empty", r#"rollups.0.demand.rate="1 tx/s""#]),
    // Stake requires more columns than every node keeps anyway.
    (
        "chain.data_columns.smallest_stake_eth",
        &["chain.blobs.columns=4", "chain.blobs.subnets=32", "chain.blobs.supernodes=0"],
    ),
    // Some region has several nodes.
    (".rpc_nodes_per_region", &["interventions=[]", "nodes.from=None", "nodes.count=40"]),
    // Columns arrive so slowly that a node has half of them long before all.
    (
        "chain.data_columns.reconstruct",
        &[
            "interventions=[]",
            "chain.blob_pool.private=1",
            "chain.blobs.others=3",
            "chain.blobs.columns=32",
            "chain.blobs.supernodes=0.5",
            "network.bandwidth=0.05",
        ],
    ),
    // Nothing but `ON_TIME`, or another seed.
    ("", &[]),
    // Some blocks are late enough to be reorged.
    (
        "consensus.boost",
        &[
            r#"interventions=[(at: "0 s", change: Behave(of: Nodes(share: 0.3), publishes_late: "<1300> ms"))]"#,
            "network.latency_scale=1",
            "run.blocks=16",
        ],
    ),
    // The votes for a block are lost in transit to both leaders.
    (
        "consensus.recovers",
        &[
            r#"interventions=[(at: "<4005> ms", change: Partition(Nodes(share: 0.5))), (at: "<8000> ms", change: Heal)]"#,
            "network.latency_scale=1",
        ],
    ),
    // A block is on time, and its payload is not.
    (
        "consensus.payload.",
        &[
            r#"interventions=[(at: "<4500> ms", change: Latency(<70>)), (at: "<5500> ms", change: Latency(1))]"#,
            "network.latency_scale=1",
        ],
    ),
    // Swaps move the prices apart, so that users bridge.
    (
        "economy.bridges.",
        &[
            "interventions=[]",
            r#"economy.demand.rate="60 tx/s""#,
            r#"economy.demand.mix={"swap": 1}"#,
            r#"economy.value.median="1 eth""#,
            "run.blocks=4",
        ],
    ),
    // Users have to bridge, and their transfers end within the run.
    (
        "economy.bridges.",
        &[
            "interventions=[]",
            r#"economy.classes=[(rate: "1 tx/s", value: (median: "1 eth"), policy: Travel(strategy: Move()))]"#,
            r#"rollups.0.batch.max_delay="2 s""#,
        ],
    ),
    // A class acts often, and its actions are worth a bridge.
    (
        "economy.classes.",
        &[
            "interventions=[]",
            r#"economy.classes.0.rate="5 tx/s""#,
            r#"economy.classes.0.value.median="1 eth""#,
        ],
    ),
    // Users need a bridge, and the first one is too expensive.
    (
        "economy.bridges.1.",
        &[
            "interventions=[]",
            r#"economy.demand=(rate: "2 tx/s", accounts: 50, mix: {"swap": 1})"#,
            r#"economy.located={"swap": "op-like"}"#,
            r#"economy.located={"swap": "based"}"#,
            r#"economy.value.median="0.1 eth""#,
            r#"economy.bridges.0.flat="1 eth""#,
        ],
    ),
    // A fleet is not the only possible home.
    ("economy.classes.0.home", &["interventions=[]", "workload=Empty", r#"economy.l1=(users: "50 %")"#]),
    // Trades are so large that they are split over many venues.
    (
        "economy.classes.0.policy.",
        &[
            "interventions=[]",
            "economy.equilibrium=Off",
            "rollups.0.count=4",
            "economy.classes.0.policy.size=0.001",
            r#"economy.classes.0.value.median="1 eth""#,
            "economy.swap_value=0.5",
        ],
    ),
    // Nodes of every kind have the behaviour.
    (
        "interventions.0.change.of.hardware",
        &[
            "~role=None",
            "~node_share=1",
            "interventions.0.change.withholds=None",
            "interventions.0.change.censors=None",
            "interventions.0.change.drops=0.5",
            r#"nodes.hardware={"datacenter": 1, "home-staker": 1}"#,
        ],
    ),
    // The fees of a rollup rise from their minimum, and its swaps share tokens although they call different pools.
    (
        "rollups.0.fees.",
        &[
            "interventions=[]",
            "run.blocks=2",
            "economy.equilibrium=Off",
            r#"rollups.0.gas_limit="1 Mgas""#,
            r#"economy.demand=(rate: "30 tx/s", accounts: 50, mix: {"swap": 1, "erc20": 1})"#,
            r#"rollups.0.demand=(rate: "30 tx/s", accounts: 50, mix: {"swap": 1, "erc20": 1})"#,
            r#"~per_second="10 kgas""#,
        ],
    ),
    // Prices move far enough for traders and providers to act.
    ("economy.market.", &["interventions=[]", "economy.market.volatility=5"]),
    ("economy.worth_eth", &["interventions=[]", "economy.market.volatility=5"]),
    ("economy.pool", &["interventions=[]", "economy.market.volatility=5"]),
    // Blobs are missing from the blobpools, so that their columns are sent.
    ("chain.blobs.", &["interventions=[]", "chain.blob_pool.private=0.5"]),
    ("chain.data_columns.", &["interventions=[]", "chain.blob_pool.private=0.5"]),
    // Execution falls behind.
    (
        "execution.",
        &[
            "interventions=[]",
            "execution.speed=0.001",
            r#"workload.rate="60 tx/s""#,
            r#"chain.gas_limit="10 Mgas""#,
            "run.blocks=12",
        ],
    ),
    // Messages are large, and links are congested and lose packets.
    (
        "network.",
        &[
            "interventions=[]",
            "workload=Fill(Calldata)",
            r#"chain.gas_limit="30 Mgas""#,
            r#"consensus.payload="500 kB""#,
            r#"chains.0.consensus.payload="500 kB""#,
            r#"consensus.vote="100 kB""#,
            r#"chains.0.consensus.vote="100 kB""#,
            "network.bandwidth=0.01",
            "network.connections.loss=0.05",
        ],
    ),
    // Large messages fill the buffers, because no loss or long round trip slows their senders.
    (
        "network.",
        &[
            "interventions=[]",
            "workload=Fill(Calldata)",
            r#"chain.gas_limit="30 Mgas""#,
            r#"consensus.payload="500 kB""#,
            "network.bandwidth=0.01",
            "network.connections.loss=0",
            "network.latency_scale=1",
        ],
    ),
    // A node fetches large blocks, which are streams also where blocks are datagrams and nobody votes.
    (
        "network.",
        &[
            r#"interventions=[(at: "<2500> ms", change: Kill(Node(1))), (at: "<12000> ms", change: Restore(All))]"#,
            "chain.batches=None",
            "workload=Fill(Calldata)",
            "network.bandwidth=0.01",
            "run.blocks=16",
        ],
    ),
    // Nodes have more neighbours than their mesh holds.
    (
        "network.gossip.",
        &["interventions=[]", "nodes.from=None", "nodes.count=24", "network.connections.loss=0.05"],
    ),
    // Votes need several round trips, also where blocks are datagrams.
    ("network.", &["interventions=[]", r#"consensus.vote="100 kB""#]),
    // A rollup's blocks reach limits other than that on gas.
    (
        "rollups.",
        &["interventions=[]", r#"rollups.0.demand.rate="60 tx/s""#, r#"economy.demand.rate="60 tx/s""#],
    ),
    // The same beside an L1 with room for the batches, without which there is no equilibrium.
    ("rollups.", &["interventions=[]", r#"economy.demand.rate="60 tx/s""#, r#"chain.gas_limit="60 Mgas""#]),
    // A node with a behaviour is not killed before it can show it.
    ("interventions.0.change.", &["interventions.1.change=Latency(1)"]),
    // Late nodes publish later than a bid can arrive.
    (".change.of", &[r#"~publishes_late="<500> ms""#]),
    // Messages are late, so that chains fork and views time out.
    (
        "",
        &[
            "interventions=[]",
            "network.latency_scale=<100>",
            "network.jitter=LogNormal(p90: 4)",
            "run.blocks=16",
        ],
    ),
    // Single blocks are late in a network that is otherwise healthy.
    (
        "",
        &[
            "nodes.from=None",
            "nodes.count=8",
            "network.connections.loss=0",
            "network.latency_scale=1",
            r#"interventions=[(at: "<6000> ms", change: Latency(<120>)), (at: "<6500> ms", change: Latency(1)),
            (at: "<12000> ms", change: Latency(<120>)), (at: "<12500> ms", change: Latency(1))]"#,
            "run.blocks=10",
        ],
    ),
    // Blocks and queues are full.
    (
        "",
        &[
            "interventions=[]",
            "network.latency_scale=1",
            r#"workload.rate="60 tx/s""#,
            r#"rollups.0.demand.rate="60 tx/s""#,
            r#"economy.demand.rate="60 tx/s""#,
            r#"rollups.0.gas_limit="500 kgas""#,
            "run.blocks=8",
        ],
    ),
    // Nodes fail and return.
    (
        "",
        &[
            r#"interventions=[(at: "<2500> ms", change: Kill(Node(1))), (at: "<60000> ms", change: Restore(All))]"#,
            "run.blocks=16",
        ],
    ),
];

/// Whether `matters` holds under the changes of one of the key's stresses. None of them sets the key itself.
pub fn any(key: &Key, slot_ms: u64, matters: impl Fn(Vec<String>) -> bool) -> bool {
    /// How often each stress has shown the effect of a key. It only sets the order in which they are tried.
    static SUCCESSES: Mutex<BTreeMap<(String, usize, bool), u32>> = Mutex::new(BTreeMap::new());
    let successes = || SUCCESSES.lock().expect("no panic");
    let path = key.path.trim_start_matches(SECOND_CHAIN).replacen(fleet_of(key), FIRST_FLEET, 1);
    let is_for_key =
        |text: &str| if text.starts_with('.') { path.contains(text) } else { path.starts_with(text) };
    // The slow links or long rounds of a case can keep a stress from its goal, so each is also tried where everything is on time.
    let applicable = (0..STRESSES.len()).filter(|index| is_for_key(STRESSES[*index].0));
    let mut order: Vec<(usize, bool)> =
        applicable.flat_map(|index| [(index, true), (index, false)]).collect();
    order.sort_by_cached_key(|&(index, is_on_time)| {
        Reverse((successes().get(&(key.name.clone(), index, is_on_time)).copied(), STRESSES[index].0.len()))
    });
    let changes = |(index, is_on_time): (usize, bool), seed: u64| {
        let first = if is_on_time { ON_TIME } else { &[] };
        let all = first.iter().chain(STRESSES[index].1).map(|change| scaled(&beside(key, change), slot_ms));
        let others =
            all.filter(|change| change.split('=').next().is_some_and(|set| !is_within(&key.path, set)));
        others.chain([format!("seed={seed}")]).collect()
    };
    let effective =
        (0..SEEDS).find_map(|seed| order.iter().copied().find(|stress| matters(changes(*stress, seed))));
    effective
        .inspect(|(index, is_on_time)| {
            *successes().entry((key.name.clone(), *index, *is_on_time)).or_default() += 1
        })
        .is_some()
}

/// The beginning of the paths of the key's fleet, or else of the first one.
fn fleet_of(key: &Key) -> &str {
    let end = key.path.match_indices('.').nth(1).filter(|_| key.path.starts_with("rollups."));
    end.map_or(FIRST_FLEET, |(at, _)| &key.path[..=at])
}

/// A change, moved to the chain, the fleet or the group of the key.
fn beside(key: &Key, change: &str) -> String {
    if let Some(rest) = change.strip_prefix('~') {
        return format!("{}.{rest}", key.path.rsplit_once('.').map_or("", |(group, _)| group));
    }
    match key.path.starts_with(SECOND_CHAIN) && OF_A_CHAIN.iter().any(|outer| change.starts_with(outer)) {
        true => format!("{SECOND_CHAIN}{change}"),
        false => change.replacen(FIRST_FLEET, fleet_of(key), 1),
    }
}

fn scaled(change: &str, slot_ms: u64) -> String {
    let piece = |(index, text): (usize, &str)| match index % 2 {
        0 => text.to_owned(),
        _ => (text.parse::<u64>().expect("a number") * (slot_ms / 2_000).max(1)).to_string(),
    };
    change.split(['<', '>']).enumerate().map(piece).collect()
}
