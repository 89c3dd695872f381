//! The scenario of a case. Every feature writes its keys, and only the scenario's own rules refuse a combination.

use super::case::{Case, NODE_COUNTS, split_mix};
use super::features::{BEHAVIOURS, CONSENSUS, DIMENSIONS, PRESETS, SECOND_CHAINS, dimension};
use sim_core::{Library, Model};
use sim_model::keys::tree::{Node, Span};
use sim_model::keys::units::GasAmount;
use sim_scenario::tree::Sources;
use sim_scenario::{Template, merge, reader};
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

/// The one-way latency between all nodes of a case with one region, ms.
pub const LATENCY_MS: u64 = 10;
/// The same between the two regions that the sequencers of `rollups-2026` need.
const ATLANTIC_MS: u64 = 35;
/// No latency between two regions of the presets' table is longer, ms.
const FARTHEST_MS: u64 = 180;
/// Users send this many transactions per slot to an idle chain, and ten times as many to a congested one.
const IDLE_PER_SLOT: u64 = 4;

/// What the frontier sustains without blobs.
const FRONTIER_GAS: u64 = 400_000_000;

const PUBLICATIONS: [&str; 3] = [r#"at: "100 ms""#, r#"margin: "450 ms""#, r#"slots: "times.csv""#];

/// With one chunk per peer, all four peers of a node may send it the same one, and it then waits 1 s for the repair.
const RLNC: [&str; 2] = ["Rlnc(chunks: 2, peers: 4)", "Rlnc(chunks: 2, peers: 4, per_peer: 2)"];

/// No pause is likely to outlast the shortest latency.
const HOSTS: [&str; 2] = [
    r#"(pause: "1 ms", pause_p90: 2, pause_every: "5 ms", execution_p90: 1.2, machine_p90: 1.2, per_message: "20 us", per_mb: "5 ms")"#,
    r#"(pause: "0 s", per_mb: "5 ms", classes: [(of: Nodes(share: 0.5), pause: "2 ms", pause_p90: 1, pause_every: "10 ms", execution_p90: 1.2)])"#,
];

const VOTING_RULES: [&str; 5] = [
    "optimistic: Always, growth: 1.2",
    "pipelined: true, votes_to: BothLeaders, paced_votes: true, recovers: true",
    r#"quorum: "60 %", fast: "80 %", certificates: true, window: 2, optimistic: InWindow"#,
    r#"votes_to: Leader, verify: "1 ms""#,
    "pipelined: true, every: 2",
];

/// By feature: a preset's keys, and its model.
static RESOLVED: LazyLock<BTreeMap<&str, (Template, Model)>> = LazyLock::new(|| {
    let resolve = |feature: &&'static str| {
        let text = format!(r#"(version: 2, base: "{}")"#, &feature["on ".len()..]);
        let template =
            sim_core::parse_template(&text, Path::new("a.ron"), &Library::default(), Sources::default());
        let template = template.expect("a preset");
        let model = template.resolve("base", &[]).expect("a preset").0;
        (*feature, (template, model))
    };
    PRESETS.iter().map(resolve).collect()
});

/// Writes the latency tables, the publication times, the state and the node tables that scenarios name.
pub fn write_tables(folder: &Path) {
    let write = |name: &str, text: &str| fs::write(folder.join(name), text).expect("written");
    write("latency.csv", &format!("from,to,ms\nus-east-1,us-east-1,{LATENCY_MS}\n"));
    let rows = format!("us-east-1,{LATENCY_MS},{ATLANTIC_MS}\neu-central-1,{ATLANTIC_MS},{LATENCY_MS}\n");
    write("atlantic.csv", &format!(",us-east-1,eu-central-1\n{rows}"));
    write("times.csv", "percentile,ms\n0,0\n100,150\n");
    // Without `missed`, the time of 0 draws a warning, and a warning excuses a key from having an effect.
    write("slots.csv", "published_ms,blobs,relay,missed\n20,1,a,\n35,0,,\n10,3,b,\n0,2,a,\n25,1,a,\n");
    let scales = [(0.001, 0.5), (1.0, 1.0), (1_000.0, 2.0)];
    let rows = scales.iter().flat_map(|(speed, gas)| {
        scales.map(|(bandwidth, blobs)| {
            let gas = gas * FRONTIER_GAS as f64;
            format!("{speed},{bandwidth},0,{gas}\n{speed},{bandwidth},{},{}\n", 64.0 * blobs, 0.9 * gas)
        })
    });
    write("frontier.csv", &format!("speed,bandwidth,blobs,gas_limit\n{}", rows.collect::<String>()));
    // A counter whose gas also depends on the lengths of the block's number, its time and the chain's id.
    write(
        "state.json",
        r#"{ "0x00000000000000000000000000000000000000c0": { "code": "0x5f546001015f554360020a4260020a4660020a", "storage": { "0x0": "0x1" } } }"#,
    );
    write("Orders.json", include_str!("../../../sim-core/tests/contracts/Orders.json"));
    write("Handler.json", include_str!("../../../sim-core/tests/contracts/Handler.json"));
    for nodes in NODE_COUNTS {
        for (slow, slow_stake) in (0..nodes).flat_map(|slow| [(slow, 0), (slow, 1)]) {
            let row = |node: u32| match node == slow {
                true => format!("{node},1 kbit/s,1 kbit/s,{slow_stake}\n"),
                false => format!("{node},1 Gbit/s,1 Gbit/s,1\n"),
            };
            let table = format!("node,up,down,stake\n{}", (0..nodes).map(row).collect::<String>());
            write(&format!("nodes-{nodes}-{slow}-{slow_stake}.csv"), &table);
        }
    }
}

impl Case {
    fn preset(&self) -> &'static (Template, Model) {
        &RESOLVED[self.among(PRESETS)]
    }

    fn preset_slot_ms(&self) -> u64 {
        self.preset().1.chains[0].consensus.interval_ns() / 1_000_000
    }

    /// The slot of the consensus protocols that features set, ms. A preset's other times may need its long slots.
    pub fn feature_slot_ms(&self) -> u64 {
        if self.has("several regions") { 12_000 } else { self.preset_slot_ms().max(2_000) }
    }

    /// The slot of the first chain, ms.
    pub fn slot_ms(&self) -> u64 {
        if self.has_any(CONSENSUS) { self.feature_slot_ms() } else { self.preset_slot_ms() }
    }

    /// The longest base latency, without `long rounds`, ms.
    pub fn latency_ms(&self) -> u64 {
        match self.has("several regions") {
            true => FARTHEST_MS,
            false if self.names_regions() => ATLANTIC_MS,
            false => LATENCY_MS,
        }
    }

    /// Whether mainnet's blobs leave 450 ms before the deadline. One erasure-coded copy of six takes 500 ms at 25 Mbit/s.
    pub fn sends_blobs_at_the_margin(&self) -> bool {
        self.has("relays")
            && self.variant(&PUBLICATIONS).starts_with("margin")
            && self.preset().1.chains[0].blobs.is_some()
    }

    pub fn needs_repairs(&self) -> bool {
        self.has("network coding") && self.variant(&RLNC) == RLNC[0]
    }

    /// Whether the round trip of `long rounds`, which is 1.2 slots, outlasts gossipsub's cache of six heartbeats. Then no request for
    /// a chunk is answered.
    pub fn pulls_too_late(&self) -> bool {
        self.has("pulled chunks") && self.slot_ms() * 12 / 10 > 6 * 700
    }

    fn names_regions(&self) -> bool {
        !self.preset().1.rollups.is_empty() && self.feature_of("based rollups").is_empty()
    }

    /// Whether it keeps mainnet's validators and measured times of publication, of which some miss the deadline.
    pub fn has_timing_games(&self) -> bool {
        self.number.is_multiple_of(10) && self.preset().1.chains[0].epochs().is_some()
    }

    fn has_views(&self) -> bool {
        let consensus = &self.preset().1.chains[0].consensus;
        self.has_any(&["hotstuff", "monad", "voting rules", "simplex", "minimmit"])
            || !self.has_any(CONSENSUS) && !consensus.keeps_time()
    }

    fn feature_of(&self, example: &str) -> &'static str {
        self.among(DIMENSIONS[dimension(example)].features)
    }

    /// One of the variants of a feature.
    fn variant(&self, options: &[&'static str]) -> &'static str {
        options[(self.number / 6) as usize % options.len()]
    }
}

/// A scenario that is being written.
struct Writer<'a> {
    case: &'a Case,
    tree: Node,
}

pub fn of(case: &Case) -> String {
    let Case { number, blocks, .. } = case;
    let preset = &case.among(PRESETS)["on ".len()..];
    // Every third case defines none.
    let metrics = super::relations::defined_metrics(if number % 3 == 0 { 0 } else { split_mix(!number)(0) });
    let text = format!(
        r#"(version: 2, base: "{preset}", seed: {number}, run: (blocks: {blocks}, warm_up: 1), metrics: [{metrics}])"#
    );
    let mut writer = Writer { case, tree: reader::read(&text, 0).expect("a scenario") };
    writer.nodes();
    writer.network();
    writer.consensus();
    writer.mechanisms();
    writer.workload();
    writer.gas_demand();
    writer.affordable_base_fee();
    writer.second_chain();
    writer.rollups();
    writer.limits_from_physics();
    writer.interventions();
    own_consensus(&mut writer.tree, &case.preset().0);
    writer.tree.to_ron() + "\n"
}

/// A feature names a whole protocol, so each chain turns off the fields that it would inherit.
fn own_consensus(tree: &mut Node, preset: &Template) {
    let mut inherited = preset.value("consensus", &[]).expect("no changes").expect("a protocol");
    for path in ["consensus", "chains.0.consensus"] {
        if let Some(mut consensus) = tree.find(path).cloned() {
            merge::disinherit(&mut consensus, &inherited, "consensus");
            merge::set(tree, path, Span::default(), consensus.clone()).expect("a key");
            inherited = consensus;
        }
    }
}

impl Writer<'_> {
    /// Sets a key as `--set` would: the group around it keeps the preset's other values.
    fn set(&mut self, path: &str, value: impl ToString) {
        let is_section = ["nodes.", "network.", "chain.", "execution.", "economy."]
            .iter()
            .any(|section| path.starts_with(section));
        let group = path.split('.').take(1 + usize::from(is_section)).collect::<Vec<_>>().join(".");
        let mut put = |path: &str, value: Node| merge::set(&mut self.tree, path, Span::default(), value);
        let value = reader::read(&value.to_string(), 0).unwrap_or_else(|error| panic!("{path}: {error:?}"));
        if group == path {
            return put(path, value).expect("a key");
        }
        if self.tree.find(&group).is_none()
            && let Some(inherited) = self.case.preset().0.value(&group, &[]).expect("no changes")
        {
            merge::set(&mut self.tree, &group, Span::default(), inherited).expect("a key");
        }
        merge::set(&mut self.tree, path, Span::default(), value).expect("a key");
    }

    fn set_if(&mut self, feature: &str, path: &str, value: impl ToString) {
        if self.case.has(feature) {
            self.set(path, value);
        }
    }

    fn nodes(&mut self) {
        let Case { nodes, slow_node: (slow, stake), .. } = *self.case;
        match self.case.has("slow node") {
            true => self.set("nodes.from", format!(r#""nodes-{nodes}-{slow}-{stake}.csv""#)),
            false => self.set("nodes.count", nodes),
        }
        self.set("nodes.stake", "Equal");
        // The presets' pauses have no bound, whereas the relations allow a message only its network delay.
        self.set(
            "host",
            if self.case.has("hosts") { self.case.variant(&HOSTS) } else { r#"(pause: "0 s")"# },
        );
        self.set_if(
            "narrow links",
            "nodes.hardware",
            r#"{ "thin": (up: "2 Mbit/s", down: "4 Mbit/s", cores: 4) }"#,
        );
    }

    fn network(&mut self) {
        let case = self.case;
        if !case.has("several regions") {
            self.set(
                "network.latency",
                if case.names_regions() { r#"OneWay("atlantic.csv")"# } else { r#"OneWay("latency.csv")"# },
            );
            self.set("nodes.regions", r#""even""#);
            self.set("network.jitter", "Off");
        }
        // A round of two message delays then takes longer than a slot. Slots lose their deadlines instead.
        let delay_ms = case.slot_ms() * if case.has_views() { 600 } else { 175 } / 1_000;
        self.set_if("long rounds", "network.latency_scale", delay_ms.div_ceil(case.latency_ms()).max(2));
        let gossip = match case.feature_of("flood") {
            "" => "",
            "flood" | "columns" => "Flood",
            "gossipsub" => "Gossipsub(mesh: 4)",
            "announce" => "Announce()",
            "direct" => "Direct",
            "coded" => "Coded()",
            "chunks" => "Chunks(chunks: 4, over: Flood)",
            "pulled chunks" => "Chunks(chunks: 4, push: 1)",
            "mesh announce" => "MeshAnnounce(mesh: 4)",
            "preamble" => r#"Preamble(mesh: 4, threshold: "1 kB")"#,
            "network coding" => case.variant(&RLNC),
            _ => "PushPull()",
        };
        if !gossip.is_empty() {
            self.set("network.gossip", gossip);
        }
        self.set_if("columns", "network.protocols", "(Block: Columns(columns: 4, custody: 2, over: Flood))");
        // The degrees of the presets exceed these networks.
        self.set("network.topology", if case.has("flood") { "RandomRegular(degree: 4)" } else { "FullMesh" });
        for (feature, links) in [("fifo", "Fifo"), ("max-min", "MaxMin")] {
            self.set_if(feature, "network.links", links);
        }
        if case.has("fifo") {
            // `Fifo` turns off the preset's transport only if the scenario does not repeat it.
            self.set_if("windows and loss", "network.connections", "(loss: 0.001)");
        } else {
            self.set_if("windows and loss", "network.connections.window", r#""64 kB""#);
            self.set_if("windows and loss", "network.connections.loss", 0.001);
        }
        for (feature, transport) in [("quic", "Quic"), ("quic-go", "QuicGo"), ("tcp", "Tcp")] {
            self.set_if(feature, "network.connections.transport", transport);
        }
        if case.number.is_multiple_of(3) {
            self.set_if("quic", "network.connections.tcp", 0.5);
            self.set_if("quic", "network.connections.cold", true);
        }
        if case.number.is_multiple_of(2) {
            self.set_if("tcp", "network.connections.transport", "TcpNoRestart");
        }
        self.set_if("quic-go", "network.connections.buffer", r#""20 ms""#);
        self.set_if(
            "clients",
            "network.connections.clients",
            r#"{ "go-libp2p": 1, "rust-libp2p": 1, "lighthouse": 1 }"#,
        );
        self.set_if("redundant counted", "network.redundant", "Counted");
        self.set_if("sharing tolerance", "network.sharing_tolerance", "0.1");
    }

    fn consensus(&mut self) {
        let (case, slot_ms) = (self.case, self.case.slot_ms());
        let part = |percent: u64| format!(r#""{} ms""#, slot_ms * percent / 100);
        let timeout = format!("timeout: {}", part(800));
        let has_builders =
            case.has("relays") || case.has("bids") || case.preset().1.chains[0].epochs().is_some();
        let consensus = match case.among(CONSENSUS) {
            "" => String::new(),
            "slots" => "Slots(committees: 2)".to_owned(),
            "boost" => "Slots(committees: 2, boost: 0.4)".to_owned(),
            "later payload" => format!(
                "Slots(committees: 2, payload: Later(reveal: {}, due: {}, votes: {}, committee: 8))",
                part(30),
                part(60),
                part(80)
            ),
            "inclusion lists" => "Slots(committees: 2, inclusion_lists: 2)".to_owned(),
            "hotstuff" => {
                format!("Voting({timeout}, pipelined: true, votes_to: NextLeader, recovers: false)")
            }
            "monad" => format!("Voting({timeout}, pipelined: true, votes_to: NextLeader, recovers: true)"),
            "voting rules" => {
                format!("Voting({timeout}, {})", VOTING_RULES[case.number as usize % VOTING_RULES.len()])
            }
            "simplex" => format!("Simplex({timeout})"),
            "minimmit" => format!("Minimmit({timeout})"),
            "nakamoto" => "Nakamoto(confirmations: 4)".to_owned(),
            _ => format!(r#"Broadcast(interval: {}, payload: "20 kB")"#, part(100)),
        };
        if !consensus.is_empty() {
            self.set("chain.slot", part(100));
            if consensus.starts_with("Slots") {
                self.set("chain.attest_by", part(30));
            }
            self.set("consensus", consensus);
        } else {
            self.set_if("on ideal-glamsterdam", "chain.builders.count", 2);
        }
        if !has_builders {
            self.set_if("later payload", "chain.builders", "(count: 2, share: 1, private: 0)");
        }
        let pipeline = match case.feature_of("deferred") {
            "" if case.has("later payload") => "AfterVoting",
            "" => return,
            "before voting" => "BeforeVoting",
            "after voting" => "AfterVoting",
            // Finality by epochs would make the run many times as long.
            _ if case.has("epochs") || case.preset().1.chains[0].epochs().is_some() => "Deferred(blocks: 2)",
            _ => case.variant(&["Deferred(blocks: 2)", "Deferred(blocks: 2)", "AfterFinality"]),
        };
        self.set("execution.pipeline", pipeline);
    }

    /// The mechanisms of the beacon chain and of building.
    fn mechanisms(&mut self) {
        let case = self.case;
        let time = case.variant(&PUBLICATIONS);
        self.set_if("relays", "chain.publication", format!("({time})"));
        self.set_if("relays", "chain.builders", "(share: 0.7, count: 2, relays: None, private: None)");
        self.set_if("relays", "chain.demand", r#""mainnet""#);
        let bundle = case.variant(&["20 kB", "0 B"]);
        let clients = case.variant(&[
            "clients: None,",
            r#"clients: { "teku": 1, "lighthouse": 2 },"#,
            r#"clients: None, signing: "0 s","#,
        ]);
        self.set_if("epochs", "chain.epochs", r#"(slots: 2, transition: "50 ms", until_final: true)"#);
        self.set_if(
            "epochs",
            "chain.attestations",
            format!(
                r#"(validators: 48, aggregators: 3, subnets_per_node: 1, import: "10 ms", import_p90: 1.5, {clients} bundle: "{bundle}")"#
            ),
        );
        // The attestations of the presets' million validators would be most of the work, and their late blocks hide other faults.
        if !case.has("epochs") && case.preset().1.chains[0].epochs().is_some() && !case.has_timing_games() {
            let validators = if case.has_any(CONSENSUS) { 256 } else { 2_048 };
            self.set("chain.attestations", format!(r#"(validators: {validators}, aggregators: 3, import: "10 ms", import_p90: 1.5, clients: None, signing: "0 s")"#));
        }
        if case.preset().1.chains[0].epochs().is_some() && !case.has("relays") && !case.has_timing_games() {
            self.set("chain.publication", format!(r#"(at: "{} ms", missed: 0)"#, case.slot_ms() / 20));
        }
        let slots = if case.has_timing_games() { "mainnet" } else { "slots.csv" };
        self.set_if("measured slots", "chain.publication", format!(r#"(slots: "{slots}")"#));
        let pool = case.variant(&[
            "",
            "providers: 0.5, cells: true,",
            "private: 0.3,",
            "private: 0.3, cells: true,",
            "providers: 0.15,",
        ]);
        self.set_if("blobpool", "chain.blobs", "(others: 2, columns: 64, subnets: 4)");
        self.set_if("blobpool", "chain.blob_pool", format!("({pool} per_transaction: 1)"));
        if case.variant(&["", "columns"]) == "columns" {
            self.set_if("blobpool", "chain.data_columns", r#"(verify: "300 us", verify_cell: "50 us")"#);
        }
        self.set_if(
            "observers",
            "chain.data_columns.observers",
            case.variant(&["All", "Nodes(share: 0.5)", "Node(1)"]),
        );
        self.set_if("slices", "chain.slices", 3);
        let executed = case.variant(&["true", "false"]);
        self.set_if(
            "bids",
            "chain.builders",
            format!("(count: 2, relays: 0, share: 1, private: 0, executed: {executed})"),
        );
        self.set_if("batches", "chain.batches", case.variant(&["Certified", "Optimistic"]));
        let step = case.variant(&["Execution", "Verification"]);
        self.set_if(
            "sidecars",
            "chain.sidecars",
            format!(r#"[(size: "1 kB + size_bytes / 10", awaited_by: {step}), (size: "500 B", from: Committee(3), needed: 2, after: "0", verify: "1 ms")]"#),
        );
        let on = case.variant(&["Cores", "Delay", "OtherCore", "ReferenceCores"]);
        let last = case.variant(&["at: BeforeVote, on: Delay", "at: InsteadOfExecution", "at: BeforeVote"]);
        self.set_if(
            "steps",
            "chain.steps",
            format!(r#"[(time: "2 ms + 1 us * transactions", on: {on}), (time: "3 ms", {last})]"#),
        );
        if case.has("stateless nodes") {
            let by = case.variant(&["Proof", "Witness"]);
            self.set("chain.sidecars", format!(r#"[(holds: {by}, size: "2 kB", delay: "5 ms")]"#));
            self.set("chain.validation", format!("[(of: Nodes(share: 0.5), by: {by})]"));
        }
        if case.has("proofs") {
            let mut sidecars = self
                .tree
                .find("chain.sidecars")
                .map_or("[".to_owned(), |list| list.to_ron().replace(']', ", "));
            sidecars +=
                r#"(holds: Proof, from: Provers(3), needed: 2, delay: "20 ms", size: "4 kB", verify: "7 ms""#;
            let has_class = self.tree.find("chain.validation.0.by").and_then(Node::as_text) == Some("Proof");
            self.set(
                "chain.sidecars",
                sidecars + if has_class { ")]" } else { ", awaited_by: Verification)]" },
            );
        }
        self.set_if("amsterdam", "chain.fork", "Amsterdam");
        if case.has("trie and disk") {
            if self.case.preset().1.nodes.clients.is_empty() {
                self.set("execution.profile", r#""trie-2026""#);
            } else {
                self.set("nodes.clients", r#"{ "trie-2026": 1, "reth": 1 }"#);
            }
            self.set("execution.root", case.variant(&["Serial", "Parallel", "Pipelined", "Sum"]));
            // In a chain that has no slack anyway, writing a block of ten transactions takes about half a slot.
            let kilobits = if case.has_any(&["slow node", "narrow links"]) { 1_000_000 } else { 50_000_000 };
            self.set(
                "execution.disk",
                format!(r#"(write: "{} kbit/s", backlog: 1)"#, (kilobits / case.slot_ms()).max(100)),
            );
        }
    }

    fn rate(&self) -> String {
        let per_slot = IDLE_PER_SLOT * if self.case.has("congested") { 10 } else { 1 };
        // A fast chain runs for as long as a slower second one is measured.
        let slot_ms =
            if self.case.has_any(SECOND_CHAINS) { self.case.feature_slot_ms() } else { self.case.slot_ms() };
        format!(r#""{:.3} tx/s""#, per_slot as f64 * 1e3 / slot_ms as f64)
    }

    /// The keys of users, on the L1 or on rollups.
    fn users(&self) -> String {
        let sent = match self.case.feature_of("mainnet mix") {
            "" => r#"mix: { "transfer": 1 }"#,
            "mainnet mix" => r#"mix: { "mainnet": 1 }"#,
            _ if self.case.number % 4 >= 2 => {
                r#"application: (contracts: [(name: "orders", artifact: "Orders.json"), (name: "handler", artifact: "Handler.json", args: ["orders"])],
                    calls: [(to: "handler", call: "byState", generator: true)])"#
            }
            _ => {
                r#"application: (state: "state.json", calls: [(to: "0x00000000000000000000000000000000000000c0", call: "count()")])"#
            }
        };
        format!("rate: {}, accounts: 50, {sent}", self.rate())
    }

    fn workload(&mut self) {
        let (case, users) = (self.case, self.users());
        // Every user can pay the base fee of every preset.
        let rich = r#""4000 gwei""#;
        let feature = case.feature_of("empty");
        match feature {
            "" if case.has("l1 as a venue") || case.preset().1.chains[0].workload.users().is_none() => return,
            "" => {
                self.set("workload.rate", self.rate());
                self.set("workload.accounts", 50);
                return self.set("workload.max_fee", rich);
            }
            "empty" => self.set("workload", "Empty"),
            "hot account" => self.set("workload", "HotAccount()"),
            "opaque" => self.set("workload", format!("Opaque(rate: {})", self.rate())),
            "full blocks" if case.has("mainnet mix") => self.set("workload", "Fill(Mainnet)"),
            "full blocks" => self.set("workload", "Fill(Transfers)"),
            "users to leaders" => self.set("workload", format!("Users({users}, max_fee: {rich})")),
            _ => self.set("workload", format!("Users({users}, max_fee: {rich}, delivery: Gossip)")),
        }
        let (has_users, has_mix) = (feature.starts_with("users"), !case.feature_of("mainnet mix").is_empty());
        let gas_limit = match (has_users, case.has("congested")) {
            (true, true) if has_mix => "2 Mgas",
            (true, true) => "400 kgas",
            (true, false) => "30 Mgas",
            (false, _) => "1 Mgas",
        };
        self.set("chain.gas_limit", format!(r#""{gas_limit}""#));
        if case.has("opaque") {
            self.set_if("congested", "chain.transaction_limit", 3 * IDLE_PER_SLOT);
        }
        if (has_users || feature == "full blocks") && case.number % 4 == 2 {
            self.set("chain.signature_size", r#""200 B""#);
            self.set("execution.signature_time", r#""100 us""#);
        }
        // Every other case counts gas limits, if they differ from the gas used.
        if has_users && has_mix && case.number % 2 == 1 {
            self.set("chain.gas_counted", "Limit");
        }
    }

    /// Users demand three quarters of the gas limit, so the steady base fee is above the stated one.
    fn gas_demand(&mut self) {
        let gas_per_s = self.gas_limit() * 750 / self.case.slot_ms();
        self.set_if("gas demand", "chain.gas_demand", format!(r#""{gas_per_s} gas""#));
    }

    /// Beside rollups, the base fee rises as far as the case has less gas per second than its preset. On a fast preset, it would then
    /// keep the L1's users out, and those of the rollups through the price of their data.
    fn affordable_base_fee(&mut self) {
        const GWEI: f64 = 1e9;
        let (case, preset) = (self.case, &self.case.preset().1.chains[0]);
        let rise = preset.gas_limit as f64
            / case.preset_slot_ms() as f64
            / (self.gas_limit() as f64 / case.slot_ms() as f64);
        let is_too_high = rise * preset.initial_base_fee_wei as f64 > 1_000.0 * GWEI;
        if is_too_high && case.has_any(&["sequenced rollups", "based rollups"]) && !case.has("gas demand") {
            self.set("chain.base_fee", format!(r#""{:.0} wei""#, GWEI / rise));
        }
    }

    /// The gas limit of the first chain.
    fn gas_limit(&self) -> u64 {
        let written = self
            .tree
            .find("chain.gas_limit")
            .and_then(|node| GasAmount::parse(node.to_ron().trim_matches('"')).ok());
        written.map_or(self.case.preset().1.chains[0].gas_limit, |gas| gas.0)
    }

    fn second_chain(&mut self) {
        let part = |percent: u64| format!(r#""{} ms""#, self.case.feature_slot_ms() * percent / 100);
        let settings = match self.case.among(SECOND_CHAINS) {
            "" => return,
            "faster broadcast" => format!(r#"consensus: Broadcast(interval: {}, payload: "2 kB")"#, part(35)),
            "slower slots" => {
                format!(
                    "chain: (slot: {}, attest_by: {}), consensus: Slots(committees: 1)",
                    part(150),
                    part(50)
                )
            }
            _ => format!(
                "chain: (slot: {}), consensus: Voting(pipelined: true, votes_to: NextLeader, recovers: true, timeout: {})",
                part(100),
                part(800)
            ),
        };
        self.set(
            "chains",
            format!(
                r#"[(name: "second", {settings}, execution: (pipeline: BeforeVoting), workload: Empty)]"#
            ),
        );
    }

    fn rollups(&mut self) {
        let case = self.case;
        let has_economy = case.preset().1.economy.is_some();
        let preset = match case.feature_of("based rollups") {
            "" if has_economy => {
                self.set("economy.equilibrium", "Off");
                return self.set("economy.demand", format!("(rate: {}, accounts: 50)", self.rate()));
            }
            "" => return,
            "sequenced rollups" => "op-like",
            _ => "based",
        };
        let fork = if case.has("amsterdam") { "Amsterdam" } else { "Osaka" };
        let (delay_ms, in_flight) = match case.has("pipelined batches") {
            true => (case.slot_ms() / 2, "in_flight: 3"),
            false => (case.slot_ms() * 2, if preset == "based" { "" } else { "in_flight: 1" }),
        };
        self.set(
            "rollups",
            format!(r#"[Fleet(preset: "{preset}", count: 2, proof: Off, fork: {fork}, batch: (max_delay: "{delay_ms} ms", {in_flight}))]"#),
        );
        // The demand of these presets raises the base fee of small blocks to thousands of gwei, and blobs cost a sixteenth of that.
        if case.has_any(&["on monad", "on aptos"]) {
            self.set("rollups.0.batch.max_blob_fee", r#""1000000 gwei""#);
        }
        let options: &[(&str, &str)] = match case.feature_of("flashblocks") {
            "" => &[],
            "flashblocks" => &[("flashblock", r#""500 ms""#)],
            "block limits" => {
                &[("da_footprint", "2000"), ("size_limit", r#""20 kB""#), ("tip", r#""0.01 gwei""#)]
            }
            "own machines" => &[
                ("sequencer", "(cores: 2)"),
                ("followers", "2"),
                ("follower", r#"(down: "1 Mbit/s")"#),
                ("sustain", "0.5"),
            ],
            "verified interop" => &[
                ("followers", "1"),
                ("economy.bridges", "[Interop(verify: true)]"),
                ("economy.classes", "[(share: 0.2, policy: Travel(strategy: Move(), accounts: 8))]"),
            ],
            _ => &[
                ("economy.classes", r#"[(policy: Choice(scale: "1 gwei"))]"#),
                ("fees", "Local(target: 0.001)"),
            ],
        };
        let external = [
            ("batch.external", r#"(throughput: "1 Mbit/s", latency: "300 ms", price: "1000 gwei")"#),
            ("followers", "3"),
            ("replication", "StateDiffs"),
            ("fanout", "1"),
        ];
        let external = external.iter().filter(|_| case.has("external layer and diffs"));
        external.chain(options).for_each(|(key, value)| self.set(&format!("rollups.0.{key}"), value));
        if case.has("steps") {
            let on = case.variant(&["Cores", "ReferenceCores"]);
            let is_followed = case.has_any(&["own machines", "verified interop", "external layer and diffs"]);
            let of_followers = if is_followed { r#"(time: "10 us * transactions")"# } else { "" };
            let of_sequencers = format!(r#"(time: "100 us + 1 us * transactions", at: Building, on: {on})"#);
            self.set("rollups.0.steps", format!("[{of_sequencers}, {of_followers}]"));
        }
        let markets = [
            "Resources()",
            "Local(target: 0.001, key: WriteSet)",
            "Cap(key: WriteSet)",
            "CapAndLocal(target: 0.001, key: AccessList)",
        ];
        self.set_if("metered fees", "rollups.0.fees", case.variant(&markets));
        let users = if case.number.is_multiple_of(2) {
            self.users().replace("mainnet", "rollup")
        } else {
            self.users()
        };
        // With the default `max_fee`, one user in 4,000 bids less than the minimum base fee and is rightly never served.
        let demand = format!(r#"({users}, max_fee: "1 gwei")"#);
        if case.feature_of("one economy").is_empty() {
            self.set("rollups.0.demand", demand);
            self.capped_burst("rollups.0.demand");
            if has_economy {
                self.set("economy", "None");
            }
            return;
        }
        // Swaps take the place of half of the transfers, and bridges are cheap enough to be used.
        let demand = demand.replace(r#""transfer": 1"#, r#""transfer": 1, "swap": 1"#);
        let equilibrium = if case.has("equilibrium") { "Solve()" } else { "Off" };
        self.set(
            "economy",
            format!(
                r#"(demand: {demand}, value: (median: "5000 gwei"), waiting: (median: "10 gwei"),
                    bridges: [Relayed(flat: "1 gwei", fee: 0, delay: "100 ms")], equilibrium: {equilibrium})"#
            ),
        );
        self.capped_burst("economy.demand");
        self.set_if("wasm pools", "economy.demand.wasm", r#"["swap"]"#);
        self.set_if("appeal", "economy.fit_appeal", "true");
        self.set_if("appeal", "economy.substitution", "0.5");
        if case.has("l1 as a venue") {
            self.set("economy.l1", r#"(users: "30 %", tip: "0.001 gwei")"#);
            // With so few swaps, the liquidity has several equilibria, for which a fit is refused.
            self.set_if("appeal", "economy.equilibrium.liquidity", "false");
            self.set("chain.base_fee", r#""0.001 gwei""#);
        }
        match case.feature_of("classes") {
            "classes" => {
                let policy = case.variant(&["Home", r#"Choice(scale: "50 gwei")"#, "Cheapest"]);
                self.set(
                    "economy.classes",
                    format!(
                        r#"[(rate: {}, mix: {{ "erc20": 1 }}, home: "{preset}", policy: {policy})]"#,
                        self.rate()
                    ),
                );
                // A further chain would inherit the L1's lanes, and has no classes.
                let is_on_l1 = case.has("l1 as a venue") && !case.has_any(SECOND_CHAINS);
                self.set(if is_on_l1 { "chain.lanes" } else { "rollups.0.lanes" }, r#"{ "users": 0.2 }"#);
                if !is_on_l1 && case.number.is_multiple_of(2) {
                    self.set("rollups.0.lend_lanes", "true");
                }
            }
            "travellers" => {
                let strategy = case.variant(&[
                    "Bridge()",
                    "Move()",
                    "Together(hop_cost_ppb: 0)",
                    "Route()",
                    "Remote(back: false)",
                ]);
                self.set(
                    "economy.classes",
                    format!("[(rate: {}, policy: Travel(strategy: {strategy}))]", self.rate()),
                );
            }
            "bridges of every kind" => {
                let bridges = [
                    r#"Interop(flat: "1 gwei")"#,
                    r#"Fast(delay: "100 ms", fee: 0, flat: "1 gwei")"#,
                    r#"Standard(wait: Posted, flat: "1 gwei")"#,
                    r#"Intents(fee: 0, repay: "5 s", flat: "1 gwei")"#,
                ];
                self.set("economy.bridges", format!("[{}, Relayed()]", case.variant(&bridges)));
            }
            "searchers and providers" => self.set(
                "economy.market",
                r#"(searchers: (count: 1, window: "2 s"), providers: (count: 1, window: "2 s"))"#,
            ),
            "ranged pools" => {
                self.set("economy.pools", "Concentrated()");
                self.set("economy.pool_fee", 0.0005);
            }
            _ => {}
        }
        // Over free bridges, actions do not follow funds, so no appeal holds the shares.
        self.set_if("appeal", "economy.bridges.0.flat", r#""100000 gwei""#);
    }

    fn limits_from_physics(&mut self) {
        let case = self.case;
        self.set_if("merged flashblocks", "rollups.0.flashblock", r#""10 ms""#);
        self.set_if("merged flashblocks", "rollups.0.sustain", 0.5);
        self.set_if("merged flashblocks", "rollups.0.execution.profile", r#""reth-trie-2026""#);
        // The limits stay near those that the other features need.
        let gas_limit = self.gas_limit();
        let has_blobs = !case.feature_of("based rollups").is_empty();
        let rule = if has_blobs { case.variant(&["Gas", "Blobs", "Proportional"]) } else { "Gas" };
        let share = if rule == "Gas" { (gas_limit as f64 / FRONTIER_GAS as f64).min(1.0) } else { 0.4 };
        self.set_if(
            "frontier",
            "chain.frontier",
            format!(r#"(table: "frontier.csv", rule: {rule}, share: {share:.4})"#),
        );
    }

    fn capped_burst(&mut self, demand: &str) {
        if self.case.has("capped burst") {
            let [from_ms, until_ms] = [2, 3].map(|slots| slots * self.case.slot_ms());
            self.set(&format!("{demand}.mix.erc20"), "1");
            // A given mix has no share for the application unless it names one.
            if self.case.has("own contracts") {
                self.set(&format!("{demand}.mix.application"), "1");
            }
            self.set(
                &format!("{demand}.burst"),
                format!(r#"(app: "erc20/0", from: "{from_ms} ms", until: "{until_ms} ms", factor: 3)"#),
            );
            let is_local = self.case.has("choice and local fees");
            self.set("rollups.0.fees", if is_local { "CapAndLocal(target: 0.001)" } else { "Cap()" });
        }
    }

    fn interventions(&mut self) {
        let (case, slot_ms) = (self.case, self.case.slot_ms());
        let mut list = Vec::new();
        let mut add =
            |at_ms: u64, change: &str| list.push(format!(r#"(at: "{at_ms} ms", change: {change})"#));
        let behaviour = match case.among(BEHAVIOURS) {
            "" => "",
            // Too little to miss a deadline.
            "late nodes" => r#"of: Nodes(share: 0.3), publishes_late: "20 ms""#,
            "censors" => "of: Nodes(share: 0.3), censors: 0.3",
            "faulty sequencers" => {
                r#"of: Where(role: Sequencer), publishes_late: "20 ms", censors: 0.2, withholds: 0.3"#
            }
            "free riders" => "of: Nodes(share: 0.6), forwards: false",
            "a silent voter" => "of: Node(2), votes: false",
            "an absent proposer" => "of: Node(2), proposes: false",
            _ => "of: Nodes(share: 0.3), drops: 0.2",
        };
        if !behaviour.is_empty() {
            add(0, &format!("Behave({behaviour})"));
        }
        // Two overlapping groups are slowed down, before any outage and too little to miss a deadline.
        if case.has("a slower group") {
            add(slot_ms + 15, "Only(of: Where(node_share: 0.5, after: 0.2), change: Latency(2))");
            add(slot_ms + 15, "Only(of: Nodes(share: 0.3), change: ExecutionSpeed(0.5))");
        }
        let [down_ms, back_ms] = case.outage_ms;
        let is_cut_off = case.has("one returns") && case.number % 3 == 1;
        let (begin, end) = if is_cut_off { ("Partition", "Heal") } else { ("Kill", "Restore(All)") };
        case.failing_nodes().iter().for_each(|node| add(down_ms, &format!("{begin}(Node({node}))")));
        if case.has_any(&["one returns", "halt and restart"]) {
            add(back_ms, end);
        }
        if case.has("churn") {
            let [online_ms, offline_ms] = [20 * slot_ms, 2 * slot_ms];
            add(
                down_ms,
                &format!(
                    r#"Churn(online: Exponential("{online_ms} ms"), offline: Exponential("{offline_ms} ms"))"#
                ),
            );
        }
        self.set("interventions", format!("[{}]", [list, case.further.clone()].concat().join(", ")));
    }
}
