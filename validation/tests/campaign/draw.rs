//! Small scenarios, each a choice in every dimension.

use super::regressions::Stored;
use sim_core::scenario::plan::Plan;
use sim_core::scenario::{Changes, Library, Scenario};
use std::fs;
use std::path::Path;

/// Network coding sends to all peers, because a node that too few have chosen waits long for its chunks.
const PROPOSALS: [&str; 3] =
    ["MeshAnnounce(mesh: 4)", r#"Preamble(mesh: 4, threshold: "1 kB")"#, "Rlnc(chunks: 2, peers: 8)"];

/// The names of choices are unique over all dimensions. New dimensions go last, so that earlier draws stay the same.
const DIMENSIONS: [&[&str]; 28] = [
    &["slots", "boost", "later payload", "inclusion lists", "hotstuff", "monad", "nakamoto", "broadcast"],
    &["flood", "gossipsub", "announce", "direct", "coded", "chunks", "columns"],
    &["fifo", "fair share", "max-min"],
    &["plain connections", "windows and loss"],
    &["before voting", "after voting", "deferred"],
    &["empty", "full blocks", "users to leaders", "users by gossip"],
    &["no outage", "one returns", "one stays down", "halt", "halt and restart"],
    &["one chain", "faster broadcast", "slower slots", "second bft"],
    &["no rollups", "sequenced rollups", "based rollups"],
    &["slack", "slow node", "long rounds"],
    &["built in", "simplex", "minimmit", "push and pull", "hot account"],
    &["one batch", "pipelined batches"],
    &["plain fleet", "own machines", "verified interop", "choice and local fees", "block limits"],
    &["no transport", "quic", "quic-go", "tcp"],
    &["specification", "clients", "pulled chunks"],
    &["osaka", "amsterdam"],
    &["transfers", "mainnet mix", "own contracts"],
    &["published at once", "relays"],
    &["single-slot finality", "epochs"],
    &["no blobpool", "blobpool"],
    &["no proofs", "proofs"],
    &["all delivered", "redundant counted"],
    &["no selector", "a slower group"],
    &["own demand", "one economy", "equilibrium"],
    &["blobs and blocks", "external layer and diffs"],
    &["default rules", "voting rules"],
    &["whole blocks", "slices", "bids", "batches"],
    &["no behaviour", "late nodes", "censors"],
];

const VOTING_RULES: [&str; 5] = [
    "optimistic: Always, growth: 1.2",
    "pipelined: true, votes_to: BothLeaders, paced_votes: true, recovers: true",
    r#"quorum: "60 %", fast: "80 %", certificates: true, window: 2, optimistic: InWindow"#,
    r#"votes_to: Leader, verify: "1 ms""#,
    "pipelined: true, every: 2",
];

/// Each extension of the example crate takes the place of one of these choices.
const REPLACED: [(&str, &[&str]); 4] = [
    ("simplex", &["hotstuff", "monad"]),
    ("minimmit", &["hotstuff", "monad"]),
    ("push and pull", &["flood", "announce"]),
    ("hot account", &["full blocks", "empty"]),
];

/// The nodes of every scenario have equal stake; there are this many at least.
const FEWEST_NODES: u32 = 6;
const NODE_COUNTS: u32 = 4;
pub const SLOT_MS: u64 = 2_000;

const EXTERNAL_LAYER: &str = r#"external: (throughput: "1 Mbit/s", latency: "300 ms", price: "1000 gwei"),"#;

type Pair = [&'static str; 2];

/// SplitMix64, so that the number of a case means the same scenario in every version.
pub fn split_mix(seed: u64) -> impl Fn(u64) -> u64 {
    move |k| {
        let mut z = seed.wrapping_add(k.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15));
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
        z ^ (z >> 31)
    }
}

/// Whether a choice needs rollups.
fn has_rollups(choice: &str) -> bool {
    let needing = [
        &DIMENSIONS[8][1..],
        &DIMENSIONS[11][1..],
        &DIMENSIONS[12][1..],
        &DIMENSIONS[23][1..],
        &DIMENSIONS[24][1..],
    ];
    needing.iter().any(|choices| choices.contains(&choice))
}

/// Whether scenarios refuse two choices together, or one of them would have no effect.
fn excludes(a: &str, b: &str) -> bool {
    if let Some((_, replaced)) = REPLACED.iter().find(|(extension, _)| *extension == b) {
        let rivals = DIMENSIONS.iter().find(|dimension| dimension.contains(&replaced[0])).expect("a choice");
        let always_clashes =
            replaced.iter().all(|own| excludes(own, a)) || (a, b) == ("broadcast", "hot account");
        return rivals.contains(&a) && !replaced.contains(&a) || always_clashes;
    }
    if b == "voting rules" {
        return a != "hotstuff" && DIMENSIONS[0].contains(&a)
            || ["simplex", "minimmit"].contains(&a)
            || has_rollups(a)
            || DIMENSIONS[17..21].iter().any(|own| own[1] == a);
    }
    if ["slices", "bids", "batches"].contains(&b) {
        let rivals: &[&str] = match b {
            "slices" => &["empty"],
            "bids" => &["deferred"],
            _ => &["empty", "full blocks", "hot account", "users to leaders"],
        };
        let needs_ethereum = ["later payload", "relays", "epochs", "blobpool", "proofs"].contains(&a);
        return a == "broadcast" || needs_ethereum || rivals.contains(&a) || b == "batches" && has_rollups(a);
    }
    if b == "censors" {
        return ["broadcast", "empty", "full blocks", "hot account"].contains(&a);
    }
    if b == "late nodes" {
        return a == "broadcast";
    }
    if ["one economy", "equilibrium", "external layer and diffs"].contains(&b) {
        let needs_economy = b != "external layer and diffs" && a == "choice and local fees";
        let never_settles = b == "equilibrium" && ["slow node", "long rounds"].contains(&a);
        return a == "verified interop" || needs_economy || never_settles || excludes(a, "pipelined batches");
    }
    // The relations know how long rounds and slow nodes take.
    if b == "a slower group" {
        return ["slow node", "long rounds"].contains(&a);
    }
    if b == "redundant counted" {
        return ["fifo", "fair share", "flood", "announce", "direct", "coded", "push and pull"].contains(&a);
    }
    if ["relays", "epochs", "blobpool", "proofs"].contains(&b) {
        return ["hotstuff", "monad", "nakamoto", "broadcast", "simplex", "minimmit"].contains(&a);
    }
    if DIMENSIONS[16][1..].contains(&b) {
        return ["broadcast", "empty", "hot account"].contains(&a);
    }
    if DIMENSIONS[13][1..].contains(&b) {
        return ["fifo", "fair share"].contains(&a);
    }
    if DIMENSIONS[12][1..].contains(&b) {
        return a != "pipelined batches" && excludes(a, "pipelined batches");
    }
    match a {
        "broadcast" => {
            ["after voting", "deferred", "full blocks", "users to leaders", "users by gossip"].contains(&b)
                || excludes("nakamoto", b)
        }
        "nakamoto" | "hotstuff" | "monad" => {
            ["sequenced rollups", "based rollups", "pipelined batches"].contains(&b)
        }
        "no rollups" | "based rollups" | "simplex" | "minimmit" => b == "pipelined batches",
        "later payload" => ["before voting", "deferred"].contains(&b),
        _ => false,
    }
}

fn pairs_of(choices: &[&'static str]) -> Vec<Pair> {
    (0..choices.len()).flat_map(|a| choices[a + 1..].iter().map(move |b| [choices[a], *b])).collect()
}

/// The choices with these names, and the first choice of every other dimension.
pub fn choices_named(names: &[String]) -> Vec<&'static str> {
    let is_named = |choice: &&'static str| names.iter().any(|name| name == choice);
    let choices =
        DIMENSIONS.map(|dimension| dimension.iter().copied().find(is_named).unwrap_or(dimension[0]));
    assert!(names.iter().all(|name| choices.contains(&name.as_str())), "{names:?}");
    choices.to_vec()
}

/// All pairs of choices that a scenario can have.
pub fn possible_pairs() -> impl Iterator<Item = Pair> {
    let dimensions =
        (0..DIMENSIONS.len()).flat_map(|a| DIMENSIONS[a + 1..].iter().map(move |b| (DIMENSIONS[a], *b)));
    let pairs = dimensions.flat_map(|(a, b)| a.iter().flat_map(move |a| b.iter().map(move |b| [*a, *b])));
    pairs.filter(|[a, b]| !excludes(a, b))
}

/// Writes the latency table, the publication times, the state and the node tables that scenarios name.
pub fn write_tables(folder: &Path) {
    fs::write(folder.join("latency.csv"), "from,to,ms\nA,A,10\n").expect("written");
    fs::write(folder.join("times.csv"), "percentile,ms\n0,0\n100,150\n").expect("written");
    // A counter.
    let state = r#"{ "0x00000000000000000000000000000000000000c0": { "code": "0x5f546001015f55", "storage": { "0x0": "0x1" } } }"#;
    fs::write(folder.join("state.json"), state).expect("written");
    fs::write(folder.join("Orders.json"), include_str!("../../../sim-core/tests/contracts/Orders.json"))
        .expect("written");
    fs::write(folder.join("Handler.json"), include_str!("../../../sim-core/tests/contracts/Handler.json"))
        .expect("written");
    for nodes in FEWEST_NODES..FEWEST_NODES + NODE_COUNTS {
        for (slow, slow_stake) in (0..nodes).flat_map(|slow| [(slow, 0), (slow, 1)]) {
            let row = |node: u32| match node == slow {
                true => format!("{node},1 kbit/s,1 kbit/s,{slow_stake}\n"),
                false => format!("{node},1 Gbit/s,1 Gbit/s,1\n"),
            };
            let table = format!("node,up,down,stake\n{}", (0..nodes).map(row).collect::<String>());
            fs::write(folder.join(format!("nodes-{nodes}-{slow}-{slow_stake}.csv")), table).expect("written");
        }
    }
}

/// A drawn scenario.
#[derive(Clone)]
pub struct Case {
    pub number: u64,
    pub choices: Vec<&'static str>,
    pub nodes: u32,
    pub blocks: u32,
    /// The node that is slow, if one is, and its stake.
    pub slow_node: (u32, u64),
    /// The first node that fails, if any does.
    pub failing: u32,
    /// When nodes fail and when they return, ms.
    pub outage_ms: [u64; 2],
    /// The scenario of a regression case, which is not generated.
    pub stored: Option<Stored>,
}

impl Case {
    pub fn draw(number: u64) -> Self {
        let random = split_mix(split_mix(0)(number));
        let mut choices: Vec<&'static str> = Vec::new();
        for (dimension, counter) in DIMENSIONS.iter().zip(0..) {
            let mut allowed: Vec<_> =
                dimension.iter().filter(|b| !choices.iter().any(|a| excludes(a, b))).collect();
            // Faults hide what a healthy chain would show, so the healthy choices come more often.
            let usual = allowed
                .iter()
                .filter(|name| ["no outage", "slack", "no rollups", "transfers"].contains(name))
                .copied();
            allowed.extend(usual.collect::<Vec<_>>());
            choices.push(allowed[(random(counter) % allowed.len() as u64) as usize]);
        }
        let below = |counter: u64, bound: u32| (random(100 + counter) % u64::from(bound)) as u32;
        let nodes = FEWEST_NODES + below(0, NODE_COUNTS);
        let returns = choices.iter().any(|name| ["one returns", "halt and restart", "halt"].contains(name));
        let down_ms = 2 * SLOT_MS + u64::from(below(1, 3 * SLOT_MS as u32));
        // Some outages last until the first blocks that they missed are closed.
        let extra_slots = if choices.contains(&"one returns") && below(7, 4) == 0 { 36 } else { 0 };
        let outage_ms = 50 + u64::from(below(6, 3 * SLOT_MS as u32)) + u64::from(extra_slots) * SLOT_MS;
        Self {
            number,
            nodes,
            blocks: if returns { 24 } else { 4 } + below(2, 8) + extra_slots,
            // The lowest number is the one that a careless rule would prefer.
            slow_node: (below(3, 2) * below(4, nodes), 1),
            failing: below(5, nodes),
            outage_ms: [down_ms, down_ms + outage_ms],
            choices,
            stored: None,
        }
    }

    pub fn has(&self, choice: &str) -> bool {
        assert!(DIMENSIONS.iter().any(|dimension| dimension.contains(&choice)), "{choice}");
        self.choices.contains(&choice)
    }

    /// The same case with another choice in that choice's dimension.
    pub fn with(&self, choice: &'static str) -> Self {
        let mut case = self.clone();
        case.choices[DIMENSIONS.iter().position(|own| own.contains(&choice)).expect("a choice")] = choice;
        case
    }

    pub fn pairs(&self) -> Vec<Pair> {
        pairs_of(&self.choices)
    }

    pub fn has_views(&self) -> bool {
        self.has("hotstuff") || self.has("monad")
    }

    /// The nodes that fail: half of them for a halt.
    pub fn failing_nodes(&self) -> Vec<u32> {
        let count = match self.choices[6] {
            "no outage" => 0,
            "one returns" | "one stays down" => 1,
            _ => self.nodes.div_ceil(2),
        };
        (0..count).map(|n| (self.failing + n) % self.nodes).collect()
    }

    /// Interventions that slow down two overlapping groups of nodes, before any outage and too little to miss a deadline.
    fn slower_group(&self) -> String {
        let executes = !self.has("empty") && !self.has("hot account");
        let changes = [
            (true, r#"Where(region: "A", node_share: 0.5), change: Latency(2)"#),
            (executes, "Nodes(share: 0.3), change: ExecutionSpeed(0.5)"),
        ];
        let changes = changes.into_iter().filter(|(applies, _)| *applies && self.has("a slower group"));
        changes.map(|(_, own)| format!(r#"(at: "{} ms", change: Only(of: {own})), "#, SLOT_MS + 15)).collect()
    }

    /// An intervention that changes how a third of the nodes behave, too little to miss a deadline.
    fn behaviour(&self) -> String {
        let keys = match self.choices[27] {
            "late nodes" => r#"publishes_late: "20 ms""#,
            "censors" => "censors: 0.3",
            _ => return String::new(),
        };
        format!(r#"(at: "0 s", change: Behave(of: Nodes(share: 0.3), {keys})), "#)
    }

    /// The keys for the mechanisms of the beacon chain and of building. The case's number chooses among their variants.
    fn beacon(&self) -> String {
        let variant = |options: &[&'static str]| options[(self.number / 6) as usize % options.len()];
        let time = variant(&[r#"at: "100 ms""#, r#"margin: "450 ms""#, r#"measured: "times.csv""#]);
        let bundle = variant(&["20 kB", "0 B"]);
        let clients = variant(&["", r#"clients: { "teku": 1, "lighthouse": 2 },"#, r#"signing: "0 s","#]);
        let columns = variant(&["", r#"data_columns: (verify: "300 us", verify_cell: "50 us"),"#]);
        let pool = variant(&[
            "",
            "providers: 0.5, cells: true,",
            "private: 0.3,",
            "private: 0.3, cells: true,",
            "providers: 0.15,",
        ]);
        let keys = [
            (
                "relays",
                format!(r#"publication: ({time}), relays: (share: 0.7, builders: 2), demand: "mainnet","#),
            ),
            (
                "epochs",
                format!(
                    r#"epochs: (slots: 2, transition: "50 ms", until_final: true),
    attestations: (validators: 48, aggregators: 3, subnets_per_node: 1, import: "10 ms", import_p90: 1.5, {clients} bundle: "{bundle}"),"#
                ),
            ),
            (
                "blobpool",
                format!(
                    "blobs: (others: 2, columns: 64, subnets: 4), blob_pool: ({pool} per_transaction: 1), {columns}"
                ),
            ),
            ("slices", "slices: 3,".to_owned()),
            ("bids", format!("bids: (executed: {}),", variant(&["true", "false"]))),
            ("batches", format!("batches: {},", variant(&["Certified", "Optimistic"]))),
            ("proofs", r#"proofs: (provers: 3, needed: 2, delay: "20 ms", size: "4 kB"),"#.to_owned()),
        ];
        keys.into_iter().filter(|(choice, _)| self.has(choice)).map(|(_, keys)| keys + " ").collect()
    }

    /// An economy of this demand, with swaps in place of half of the transfers, and bridges that are cheap enough to be used.
    fn economy(&self, demand: &str) -> String {
        let demand = demand.replace(r#""transfer": 1"#, r#""transfer": 1, "swap": 1"#);
        let equilibrium = if self.has("equilibrium") { "Solve()" } else { "Off" };
        format!(
            r#"economy: ({demand} value: (median: "5000 gwei"), waiting: (median: "10 gwei"),
    bridges: [(flat: "1 gwei", fee: 0, delay: "100 ms")], equilibrium: {equilibrium}),"#
        )
    }

    /// The scenario file. It needs the tables of [`write_tables`] beside it.
    pub fn text(&self) -> String {
        let generated = self.generated();
        match &self.stored {
            Some(stored) => stored.text(&generated),
            None => generated,
        }
    }

    fn generated(&self) -> String {
        let &[
            consensus,
            gossip,
            links,
            connections,
            pipeline,
            workload,
            _,
            second,
            rollups,
            _,
            extension,
            _,
            options,
            transport,
            clients,
            fork,
            mix,
            ..,
        ] = &self.choices[..]
        else {
            unreachable!("a choice in every dimension")
        };
        // A round of two message delays then takes longer than a slot. Slots lose their deadlines instead.
        let latency_scale = match (self.has("long rounds"), self.has_views()) {
            (false, _) => 1,
            (true, true) => 120,
            (true, false) => 35,
        };
        let deadline = if rollups == "no rollups"
            && ["hotstuff", "monad", "nakamoto", "broadcast"].contains(&consensus)
        {
            ""
        } else if self.has("slack")
            && (self.has("relays") || self.has("blobpool") || !self.has("no transport"))
        {
            // Blobs take several round trips of slow start, and a lost packet can take a timeout.
            r#"attest_by: "1100 ms","#
        } else {
            r#"attest_by: "600 ms","#
        };
        let voting = format!(
            r#"Voting(timeout: "16 s", {})"#,
            VOTING_RULES[self.number as usize % VOTING_RULES.len()]
        );
        let consensus = match consensus {
            _ if self.has("voting rules") && self.has_views() => &voting,
            _ if extension == "simplex" => r#"Simplex(timeout: "16 s")"#,
            _ if extension == "minimmit" => r#"Minimmit(timeout: "16 s")"#,
            "slots" => "Slots(committees: 2)",
            "boost" => "Slots(committees: 2, boost: 0.4)",
            "later payload" if self.has("relays") => {
                r#"Slots(committees: 2, payload: Later(reveal: "600 ms", due: "1200 ms", votes: "1600 ms", committee: 8))"#
            }
            "later payload" => {
                r#"Slots(committees: 2, payload: Later(reveal: "600 ms", due: "1200 ms", votes: "1600 ms", committee: 8, builders: 2))"#
            }
            "inclusion lists" => "Slots(committees: 2, inclusion_lists: 2)",
            "hotstuff" => r#"Bft(timeout: "16 s", recovers: false)"#,
            "monad" => r#"Bft(timeout: "16 s", recovers: true)"#,
            "nakamoto" => "Nakamoto(confirmations: 4)",
            _ => r#"Broadcast(interval: "2 s", payload: "20 kB")"#,
        };
        let (topology, gossip) = match gossip {
            _ if extension == "push and pull" => ("FullMesh", "PushPull()"),
            "flood" => ("RandomRegular(degree: 4)", "Flood"),
            "gossipsub" if clients == "pulled chunks" => {
                ("FullMesh", PROPOSALS[self.number as usize % PROPOSALS.len()])
            }
            "gossipsub" => ("FullMesh", "Gossipsub(mesh: 4)"),
            "announce" => ("FullMesh", "Announce()"),
            "direct" => ("FullMesh", "Direct"),
            "coded" => ("FullMesh", "Coded()"),
            "chunks" if clients == "pulled chunks" => ("FullMesh", "Chunks(chunks: 4, push: 1)"),
            "chunks" => ("FullMesh", "Chunks(chunks: 4, over: Flood)"),
            _ => ("FullMesh", "Columns(columns: 4, custody: 2, over: Flood)"),
        };
        let gossip = match gossip.starts_with("Columns") {
            true => format!("Flood, protocols: (Block: {gossip})"),
            false => gossip.to_owned(),
        };
        let links = match links {
            "fifo" => "Fifo",
            "fair share" => "FairShare",
            _ => "MaxMin",
        };
        let transport = match transport {
            // A relation may have replaced the link model.
            _ if links != "MaxMin" => "",
            "quic" if self.number.is_multiple_of(3) => "transport: Quic, tcp: 0.5, cold: true",
            "quic" => "transport: Quic",
            "quic-go" => r#"transport: QuicGo, buffer: "20 ms""#,
            "tcp" => "transport: Tcp",
            _ => "",
        };
        let fixed = if connections == "plain connections" { "" } else { r#"window: "64 kB", loss: 0.001, "# };
        let clients = match clients {
            _ if transport.is_empty() => "",
            "specification" => "",
            _ if PROPOSALS.contains(&gossip.as_str()) => "",
            _ => r#", clients: { "go-libp2p": 1, "rust-libp2p": 1, "lighthouse": 1 }, validation: "50 ms""#,
        };
        let connections = format!("({fixed}{transport}{clients})");
        let pipeline = match pipeline {
            "before voting" => "BeforeVoting",
            "after voting" => "AfterVoting",
            _ => "Deferred(blocks: 2)",
        };
        let sent = match mix {
            "transfers" => r#"mix: { "transfer": 1 }"#,
            "mainnet mix" => r#"mix: { "mainnet": 1 }"#,
            _ if self.number % 4 >= 2 => {
                r#"application: (contracts: [(name: "orders", artifact: "Orders.json"), (name: "handler", artifact: "Handler.json", args: ["orders"])],
                    calls: [(to: "handler", call: "byState", generator: true)])"#
            }
            _ => {
                r#"application: (state: "state.json", calls: [(to: "0x00000000000000000000000000000000000000c0", call: "count()")])"#
            }
        };
        let users = format!(r#"rate: "2 tx/s", accounts: 50, {sent}"#);
        // The largest transactions of the mainnet-like mix need several Mgas, as does a slot of generated orders under Amsterdam.
        let is_heavy = mix == "mainnet mix" || sent.contains("generator");
        let gas_limit = if is_heavy && workload != "full blocks" { "30 Mgas" } else { "1 Mgas" };
        let fork = if fork == "osaka" { "Osaka" } else { "Amsterdam" };
        // Every other case counts gas limits, if they differ from the gas used.
        let counts_limits = self.number % 2 == 1 && mix != "transfers" && workload.starts_with("users");
        let counted = if counts_limits { "gas_counted: Limit," } else { "" };
        let workload = match workload {
            _ if extension == "hot account" => "HotAccount()".to_owned(),
            "empty" => "Empty".to_owned(),
            "full blocks" if mix == "mainnet mix" => "Fill(Mainnet)".to_owned(),
            "full blocks" => "Fill(Transfers)".to_owned(),
            "users to leaders" => format!("Users({users})"),
            _ => format!("Users({users}, delivery: Gossip)"),
        };
        let second = match second {
            "one chain" => None,
            "faster broadcast" => Some(r#"consensus: Broadcast(interval: "700 ms", payload: "2 kB")"#),
            // It inherits the blobs, and needs as long for them.
            "slower slots" if deadline.contains("1100") => {
                Some(r#"chain: (slot: "3 s", attest_by: "1500 ms"), consensus: Slots(committees: 1)"#)
            }
            "slower slots" => {
                Some(r#"chain: (slot: "3 s", attest_by: "1 s"), consensus: Slots(committees: 1)"#)
            }
            _ => Some(r#"chain: (slot: "2 s"), consensus: Bft(timeout: "16 s")"#),
        };
        let second = second.map_or_else(String::new, |own| {
            format!(r#"(name: "second", {own}, execution: (pipeline: BeforeVoting), workload: Empty)"#)
        });
        // With the default `max_fee`, one user in 4,000 bids less than the minimum base fee and is rightly never served.
        let options = match options {
            "plain fleet" => "",
            "block limits" => r#"da_footprint: 2000, size_limit: "20 kB", tip: "0.01 gwei""#,
            "own machines" => {
                r#"sequencer: (cores: 2), followers: 2, follower: (down: "1 Mbit/s"), sustain: 0.5"#
            }
            "verified interop" => {
                r#"followers: 1, bridges: [Interop(verify: true)], travellers: [(share: 0.2, policy: Move(), accounts: 8)]"#
            }
            _ => r#"choice: (scale: "1 gwei"), fees: Local(target: 0.001)"#,
        };
        let users = if self.number.is_multiple_of(2) { users.replace("mainnet", "rollup") } else { users };
        let demand = format!(r#"demand: ({users}, max_fee: "1 gwei"),"#);
        let (demand, economy) = match self.has("own demand") {
            true => (demand, String::new()),
            false => (String::new(), self.economy(&demand)),
        };
        let (external, followers) = match self.has("external layer and diffs") {
            false => ("", ""),
            true if self.has("own machines") => (EXTERNAL_LAYER, "replication: StateDiffs, fanout: 1,"),
            true => (EXTERNAL_LAYER, "followers: 3, replication: StateDiffs, fanout: 1,"),
        };
        let fleet = |preset: &str, batch: &str| {
            format!(
                r#"Fleet(preset: "{preset}", count: 2, proof: Off, fork: {fork}, {demand} {followers} batch: ({external} {batch}), {options})"#
            )
        };
        let rollups = match rollups {
            "no rollups" => String::new(),
            _ if self.has("pipelined batches") => fleet("op-like", r#"max_delay: "1 s", in_flight: 3"#),
            "sequenced rollups" => fleet("op-like", r#"max_delay: "4 s", in_flight: 1"#),
            _ => fleet("based", r#"max_delay: "4 s""#),
        };
        let nodes = match self.has("slow node") {
            true => format!(r#"from: "nodes-{}-{}-{}.csv""#, self.nodes, self.slow_node.0, self.slow_node.1),
            false => format!("count: {}", self.nodes),
        };
        let [down_ms, back_ms] = self.outage_ms;
        let is_cut_off = self.has("one returns") && self.number % 3 == 1;
        let (begin, end) = if is_cut_off { ("Partition", "Heal") } else { ("Kill", "Restore(All)") };
        let kill = |node: &u32| format!(r#"(at: "{down_ms} ms", change: {begin}(Node({node}))), "#);
        let mut interventions = self.behaviour() + &self.slower_group();
        interventions.extend(self.failing_nodes().iter().map(kill));
        if self.has("one returns") || self.has("halt and restart") {
            interventions += &format!(r#"(at: "{back_ms} ms", change: {end})"#);
        }
        let redundant = if self.has("redundant counted") { "redundant: Counted," } else { "" };
        let (Self { number, blocks, .. }, beacon) = (self, self.beacon());
        // Every third case defines none.
        let metrics =
            super::relations::defined_metrics(if number % 3 == 0 { 0 } else { split_mix(!number)(0) });
        format!(
            r#"(version: 1, base: "hotstuff", seed: {number}, run: (blocks: {blocks}, warm_up: 1), nodes: ({nodes}),
  network: (latency: OneWay("latency.csv"), latency_scale: {latency_scale}, jitter: Off, links: {links}, {redundant}
    connections: {connections}, topology: {topology}, gossip: {gossip}),
  chain: (slot: "{SLOT_MS} ms", {deadline} {beacon} {counted} fork: {fork}, gas_limit: "{gas_limit}"), consensus: {consensus},
  execution: (pipeline: {pipeline}), workload: {workload},
  chains: [{second}], rollups: [{rollups}], {economy} interventions: [{interventions}], metrics: [{metrics}])
"#
        )
    }

    pub fn plan(&self, folder: &Path) -> Result<Plan, String> {
        let path = folder.join("case.ron");
        let scenario = Scenario::parse(&self.text(), &path, &Library::of(&path), &Changes::default());
        scenario.map(|scenario| scenario.base).map_err(|error| error.to_string())
    }
}
