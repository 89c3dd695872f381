//! The profiles that follow the trie against published times of reads, state roots, writes and whole blocks.
//!
//! Each fitted cost has one figure that determines it, and the other figures are predictions. The example `fit_profiles` repeats
//! the fit. Figures of databases without a Merkle-Patricia trie (NOMT, QMDB) and of a compiler (revmc) have no counterpart here.

mod blocks;

use super::clients::{CORES, MEDIANS_MS, Stream};
use super::reality::within;
use crate::check::{Check, Effort, Evidence, Expected, Finding, Row};
use anyhow::{Context, Result};
use blocks::{Blocks, Worst};
use sim_model::execution::params::{Algorithm, CostProfile};
use sim_model::execution::profile;
use sim_model::execution::state_model::Root;
use sim_model::records::record::Stages;
use sim_report::metrics::Quantity;
use std::collections::BTreeMap;

/// Stages and whole blocks by profile.
pub const STAGES: Check = Check {
    name: "clients-stages",
    family: "execution",
    question: "Do the profiles that follow the trie predict the published times that they were not fitted to?",
    expected: "the published times of state roots among 10,000 to a million accounts, of transfers and storage accesses on a large \
               state, and of mainnet's blocks by stage",
    source: "Galxe, Gravity Reth, tables 2, 5 and 6; misilva73/eip-2780-repricing and eip-8038-repricing; aubury.org; paradigmxyz/reth \
             24270, 24679, 27101, 27151, 27159 and 27199; lambdaclass/ethrex 6543; ethereum/go-ethereum 33442; besu-eth/besu 9834; \
             erigontech/erigon 23073; category-labs/monad 1381. Held-out rows name the pull request or issue in their client's repository",
    tolerance: "15 % for fitted figures, and a factor of 1.5 for predicted ones",
    understood_miss: Some(
        "published figures of one client differ by up to a factor of 2, because machines and releases differ. Monad's block is one sample \
         from a nearly cold node. Besu's is a slow one whose reads were not prefetched. A root of 25 ms has fixed costs, and \
         Nethermind's transfers have a cost per transaction, that the profiles lack. Without access lists, blocks of overwrites are \
         too fast: the published runs start with empty caches, and the model lets a root read its nodes before the transactions have \
         changed their keys. Erigon's payments also read code",
    ),
    run: compare,
};

const WHOLE: Evidence = Evidence::Typical(Quantity::Execution);
const STAGE: Evidence = Evidence::Typical(Quantity::Stages);
const DEFAULT: &str = "trie-2026";
/// The entries of `unit_ps` that share the cost which ordinary blocks have beyond their opcodes.
const ACCESS: &[&str] = &["account_cold", "storage_read_cold", "transaction"];
const FIXED: &[&str] = &[profile::CLIENT_BLOCK];
const CHILD: &[&str] = &["trie_child"];
const WRITE: &[&str] = &["trie_write"];
const BATCH: &[&str] = &["trie_root_batch"];
/// The shares of mainnet's nodes in the preset `mainnet`, in the order of [`MEDIANS_MS`].
const NODE_SHARES: [f64; 6] = [0.03, 0.0, 0.43, 0.43, 0.08, 0.03];

/// Cost profiles by name.
pub type Profiles = BTreeMap<String, CostProfile>;

/// A published number, and how to simulate it.
pub struct Figure {
    /// Its name.
    pub case: String,
    /// Its value.
    pub published: f64,
    /// The profile and its entries of `unit_ps` that are fitted to it; `None` for a prediction.
    pub fits: Option<(String, &'static [&'static str])>,
    /// Its value under some profiles.
    pub simulated: Box<dyn Fn(&Profiles) -> f64>,
    unit: &'static str,
    evidence: Evidence,
}

/// The built-in profiles.
pub fn profiles() -> Result<Profiles> {
    let names = profile::names().into_iter();
    names.map(|name| Ok((name.to_owned(), profile::named(name).context("a built-in profile")?))).collect()
}

/// Entries that a profile takes from another one, because no figure determines them: the profile, the other, and the entries.
pub fn borrowed() -> Vec<(String, String, &'static [&'static str])> {
    let mut all = vec![("reth", "geth", CHILD), ("nethermind", "geth", CHILD), ("ethrex", "geth", CHILD)];
    all.extend(["geth", "besu", "nethermind", "ethrex"].map(|client| (client, "reth", WRITE)));
    all.into_iter()
        .map(|(client, other, entries)| (profile_name(client), profile_name(other), entries))
        .collect()
}

fn profile_name(client: &str) -> String {
    profile::latest(client).to_owned()
}

#[derive(Default)]
struct Figures(Vec<Figure>);

impl Figures {
    /// Adds a figure of one profile. It is a prediction if `fitted` is empty.
    fn add(
        &mut self,
        name: &str,
        case: &str,
        published: f64,
        unit: &'static str,
        fitted: &'static [&'static str],
        simulated: impl Fn(&CostProfile) -> f64 + 'static,
    ) {
        let (case, name) = (format!("{name}, {case}"), profile_name(name));
        let fits = (!fitted.is_empty()).then(|| (name.clone(), fitted));
        self.0.push(Figure {
            case,
            published,
            fits,
            simulated: Box::new(move |all| simulated(&all[&name])),
            unit,
            evidence: WHOLE,
        });
    }

    /// Declares that the last figure is not that of whole blocks or transactions.
    fn last_is(&mut self, evidence: Evidence) {
        if let Some(figure) = self.0.last_mut() {
            figure.evidence = evidence;
        }
    }

    /// Adds the mean time of some whole blocks, ms.
    fn time(&mut self, name: &str, case: &str, ms: f64, fitted: &'static [&'static str], blocks: &Blocks) {
        let blocks = blocks.clone();
        self.add(name, case, ms, "ms", fitted, move |profile| blocks.mean_ms(profile, whole));
    }

    /// The same for a part of that time.
    fn stage(
        &mut self,
        name: &str,
        case: &str,
        ms: f64,
        fitted: &'static [&'static str],
        blocks: &Blocks,
        part: Part,
    ) {
        let blocks = blocks.clone();
        self.add(name, case, ms, "ms", fitted, move |profile| blocks.mean_ms(profile, part));
        self.last_is(STAGE);
    }

    /// Galxe's 6,000 token transfers on 16 virtual cores, with reth 1.4.8 and with Gravity's parallel execution and root.
    fn gravity(&mut self) -> Result<()> {
        let (mut serial, mut parallel) = (BTreeMap::new(), BTreeMap::new());
        for (accounts, reth_ms, gravity_ms) in [
            (10, 78.0, 25.0),
            (50, 237.0, 43.0),
            (100, 380.0, 62.0),
            (500, 756.0, 108.0),
            (1_000, 1_180.0, 143.0),
        ] {
            let blocks = Blocks::token_transfers(1_000 * accounts)?;
            let [child, share]: [&[&str]; 2] =
                if accounts == 100 { [CHILD, &["trie_serial_ppm"]] } else { [&[], &[]] };
            let (one, all) =
                (blocks.on(Algorithm::Serial, 16).rooted(Root::Serial), blocks.on(Algorithm::BlockStm, 16));
            self.stage(DEFAULT, &format!("serial root, {accounts}k accounts"), reth_ms, child, &one, root);
            self.stage(
                DEFAULT,
                &format!("parallel root, {accounts}k accounts"),
                gravity_ms,
                share,
                &all,
                root,
            );
            serial.insert(accounts, one);
            parallel.insert(accounts, all);
        }
        // That machine's EVM is slower than the profile's, by the factor that gives the published 140 ms.
        let usual = serial[&100].clone();
        let slowed = move |blocks: &Blocks, profile: &CostProfile| {
            blocks.with_evm(usual.mean_ms(profile, evm) / 140.0)
        };
        for (accounts, rate) in [(10, 17_000.0), (100, 9_800.0), (1_000, 5_000.0)] {
            let (slowed, blocks) = (slowed.clone(), serial[&accounts].clone());
            let case = format!("execution, root and writing, {accounts}k accounts");
            self.add(
                DEFAULT,
                &case,
                rate,
                "tx/s",
                if accounts == 100 { WRITE } else { &[] },
                move |profile| {
                    6e6 / slowed(&blocks, profile)
                        .mean_ms(profile, |stages| evm(stages) + root(stages) + written(stages))
                },
            );
        }
        let blocks = parallel[&100].clone();
        self.add(DEFAULT, "parallel execution, 100k accounts", 52.0, "ms", &[], move |profile| {
            slowed(&blocks, profile)
                .mean_ms(profile, |stages| stages.recovery_ns + stages.reads_ns + stages.evm_ns)
        });
        self.last_is(STAGE);
        Ok(())
    }

    /// Blocks that are made to be slow, with access lists on a large state, per operation.
    fn worst_cases(&mut self) -> Result<()> {
        let clients = ["reth", "ethrex", "nethermind", "geth", "besu", "erigon"];
        for (case, kind, times_us) in [
            ("slot read", Worst::Reads, [5.47, 7.36, 7.64, 22.32, 28.94, 3.84]),
            ("slot overwritten", Worst::Overwrites, [114.74, 24.43, 51.81, 138.51, 146.79, 167.39]),
            ("payment", Worst::Payments, [60.8, 0.0, 138.6, 137.1, 174.4, 220.7]),
            ("transfer to self", Worst::ToSelf, [36.6, 0.0, 121.2, 68.8, 95.4, 127.3]),
        ] {
            let blocks = Blocks::worst(kind)?;
            for (client, time_us) in clients.into_iter().zip(times_us).filter(|(_, us)| *us > 0.0) {
                let fitted: &[&str] = match (kind, client) {
                    (Worst::Reads, _) => &["trie_miss_ppm"],
                    (Worst::Payments, "erigon") => CHILD,
                    (Worst::Payments, _) | (Worst::Overwrites, "ethrex") => BATCH,
                    (Worst::Overwrites, client) if client != "nethermind" => &["trie_contract_batch"],
                    _ => &[],
                };
                // The published figures are slopes.
                let blocks = blocks.clone();
                self.add(client, case, time_us, "us", fitted, move |profile| {
                    1e3 * blocks.mean_ms(profile, |stages| whole(stages) - stages.fixed_ns)
                        / f64::from(blocks::OPERATIONS)
                });
            }
        }
        Ok(())
    }

    /// Mainnet's blocks, for which the mainnet-like mix stands.
    fn ordinary(&mut self, stream: &Stream) -> Result<()> {
        let usual = Blocks::new(stream.blocks(30.0))?;
        for (client, median_ms) in MEDIANS_MS {
            let fitted = if client == "erigon" { FIXED } else { ACCESS };
            self.time(client, "30 Mgas", median_ms, fitted, &usual);
        }
        let large = Blocks::new(vec![stream.block(0, 300.0)])?.on(Algorithm::Serial, 16);
        // Its median over its gain of 1.8.
        self.time("reth", "30 Mgas with access lists", 22.2, FIXED, &usual.on(Algorithm::AccessList, CORES));
        for (client, case, blocks, cores, gain) in [
            ("reth", "gain from access lists, 300 Mgas, second hand", &large, 16, 2.65),
            ("ethrex", "gain from access lists", &usual, CORES, 1.8),
        ] {
            let [without, with] =
                [Algorithm::Serial, Algorithm::AccessList].map(|algorithm| blocks.on(algorithm, cores));
            self.add(client, case, gain, "x", &[], move |profile| {
                without.mean_ms(profile, whole) / with.mean_ms(profile, whole)
            });
            self.last_is(Evidence::Other);
        }
        let listed = large.on(Algorithm::AccessList, 16);
        self.time("reth", "300 Mgas, second hand", 300.0 / 1.285, &[], &large);
        self.time("reth", "300 Mgas with access lists", 106.0, &[], &listed);
        self.stage("reth", "writing 300 Mgas", 270.0, WRITE, &listed, written);
        let [geth, besu, monad] = [41.8, 59.0, 14.2].map(|mgas| Blocks::new(stream.blocks(mgas)));
        let (geth, besu, monad) = (geth?, besu?, monad?.on(Algorithm::BlockStm, 16));
        self.stage("geth", "block 24038081, root", 10.9, CHILD, &geth.in_memory(), root);
        self.time("geth", "block 24038081", 97.6, &[], &geth);
        self.stage("geth", "block 24038081, EVM", 73.2, &[], &geth, evm);
        self.stage("geth", "block 24038081, reads", 6.0, &[], &geth, |stages| stages.reads_ns);
        self.stage("besu", "block 24545545, root", 43.4, CHILD, &besu.in_memory(), root);
        self.time("besu", "block 24545545", 633.0, &[], &besu);
        self.stage("besu", "block 24545545, reads", 200.0, &[], &besu, |stages| stages.reads_ns);
        self.stage("erigon", "EVM", 42.0, ACCESS, &usual, evm);
        self.stage("erigon", "root", 117.0, &[], &usual, root);
        self.stage("erigon", "writing", 409.0, WRITE, &usual, written);
        self.time(DEFAULT, "Monad's block 19000099", 62.9, &[], &monad);
        self.stage(DEFAULT, "Monad's block 19000099, senders", 2.3, &[], &monad, |stages| stages.recovery_ns);
        self.stage(DEFAULT, "Monad's block 19000099, execution", 42.8, &[], &monad, |stages| {
            stages.reads_ns + stages.evm_ns
        });
        self.stage(DEFAULT, "Monad's block 19000099, root", 13.25, &[], &monad, root);
        for (mgas, published) in [(21.0, 93.0), (30.0, 123.0), (57.0, 188.0)] {
            let blocks = Blocks::new(stream.blocks(mgas))?;
            let mean = move |all: &Profiles| {
                MEDIANS_MS
                    .iter()
                    .map(|(client, _)| blocks.mean_ms(&all[&profile_name(client)], whole))
                    .sum::<f64>()
                    / 6.0
            };
            let case = format!("all clients, {mgas} Mgas");
            self.0.push(Figure {
                case,
                published,
                fits: None,
                simulated: Box::new(mean),
                unit: "ms",
                evidence: WHOLE,
            });
        }
        Ok(())
    }

    /// Figures that were collected after the model had its form. They are all that state their client and a workload that the mix
    /// or `Fill` has, on a healthy node. Unless they say otherwise, they are of mainnet on 8 cores.
    fn held_out(&mut self, stream: &Stream) -> Result<()> {
        for (client, source, mgas, ms, part) in [
            ("geth", "35404", 30.1, 134.4, None),
            ("geth", "35473 and #35638", 28.0, 76.8, None),
            ("reth", "23955", 29.9, 31.9, None),
            ("ethrex", "5999", 34.5, 64.0, None),
            ("nethermind", "12339", 18.3, 25.7, None),
            ("nethermind", "12339, EVM", 18.3, 19.8, Some(evm as Part)),
            ("erigon", "19589", 30.0, 102.0, None),
            ("erigon", "21454", 30.0, 160.9, None),
            ("erigon", "21454, root", 30.0, 67.6, Some(root as Part)),
        ] {
            let (case, blocks) =
                (format!("held out: {mgas} Mgas in #{source}"), Blocks::new(stream.blocks(mgas))?);
            match part {
                None => self.time(client, &case, ms, &[], &blocks),
                Some(part) => self.stage(client, &case, ms, &[], &blocks, part),
            }
        }
        // Larger blocks are compared by their rate.
        let large = Blocks::new(vec![stream.block(0, 300.0)])?;
        for (client, case, algorithm, cores, rate) in [
            ("besu", "large blocks in its manual", Algorithm::Serial, CORES, 348.0),
            ("reth", "666 Mgas in #24048", Algorithm::Serial, 16, 1_064.0),
            ("reth", "1 Ggas in #23373", Algorithm::Serial, 16, 1_499.0),
            ("reth", "1 Ggas with lists in #26248", Algorithm::AccessList, 16, 4_230.0),
        ] {
            let blocks = large.on(algorithm, cores);
            self.add(client, &format!("held out: {case}"), rate, "Mgas/s", &[], move |profile| {
                3e5 / blocks.mean_ms(profile, whole)
            });
        }
        // Issue 20920 gives 6.1 Mgas/s for erigon and 10 to 14 for the others, and its loop takes about 5,050 gas per slot. The
        // payments of 21386 go to contracts through `engine_newPayloadV5`, whose blocks have lists.
        for (client, case, kind, time_us) in [
            ("erigon", "payment with lists in #21386", Worst::Payments, 529.0),
            ("erigon", "slot overwritten without lists in #20920", Worst::Overwrites, 828.0),
            ("geth", "slot overwritten without lists, the same source", Worst::Overwrites, 421.0),
            ("besu", "slot overwritten without lists, the same source", Worst::Overwrites, 421.0),
            ("nethermind", "slot overwritten without lists, the same source", Worst::Overwrites, 421.0),
            ("nethermind", "slot read with lists in #11954", Worst::Reads, 2.03),
        ] {
            let algorithm = if kind == Worst::Overwrites { Algorithm::Serial } else { Algorithm::AccessList };
            let blocks = Blocks::worst(kind)?.on(algorithm, CORES);
            self.add(client, &format!("held out: {case}"), time_us, "us", &[], move |profile| {
                1e3 * blocks.mean_ms(profile, whole) / f64::from(blocks::OPERATIONS)
            });
        }
        Ok(())
    }
}

/// A part of a block's time, ns.
type Part = fn(&Stages) -> u64;

fn whole(stages: &Stages) -> u64 {
    stages.recovery_ns + stages.reads_ns + stages.evm_ns + stages.root_ns + stages.fixed_ns
}

fn evm(stages: &Stages) -> u64 {
    stages.evm_ns
}

fn root(stages: &Stages) -> u64 {
    stages.root_ns
}

fn written(stages: &Stages) -> u64 {
    stages.state.map_or(0, |state| state.background_ns)
}

/// All figures.
pub fn figures() -> Result<Vec<Figure>> {
    of_stream(&Stream::new()?)
}

fn of_stream(stream: &Stream) -> Result<Vec<Figure>> {
    let mut figures = Figures::default();
    figures.gravity()?;
    figures.worst_cases()?;
    figures.ordinary(stream)?;
    figures.held_out(stream)?;
    Ok(figures.0)
}

/// A profile without its assumed costs: those that it borrows from another client, and that more than two busy cores slow each
/// other down.
fn without_assumptions(mut profile: CostProfile) -> CostProfile {
    for (_, _, entries) in borrowed().iter().filter(|(name, ..)| *name == profile.name) {
        profile.unit_ps.extend(entries.iter().map(|entry| ((*entry).to_owned(), 0)));
    }
    profile.core_efficiency_ppm.truncate(profile.measured_cores as usize);
    profile
}

fn compare(_: Effort) -> Result<Finding> {
    let (mut finding, profiles, stream) = (Finding::default(), profiles()?, Stream::new()?);
    let [mut predictions, mut hits] = [0, 0];
    for Figure { case, published, fits, simulated, unit, evidence } in of_stream(&stream)? {
        let (role, expected) = match fits {
            Some(_) => ("fitted", within(published, 0.15)),
            None => ("predicted", Expected::Factor { value: published, factor: 1.5 }),
        };
        let row = Row::new(format!("{role}: {case}"), simulated(&profiles), expected, unit, "see the report")
            .counts_as(evidence);
        if fits.is_none() {
            (predictions, hits) = (predictions + 1, hits + u32::from(row.holds()));
        }
        finding.rows.push(row);
    }
    let sample = format!("{hits} of {predictions}");
    let share = 100.0 * f64::from(hits) / f64::from(predictions);
    finding.notes.push(format!("{sample} predictions, or {share:.0} %, are within a factor of 1.5."));
    let usual = Blocks::new(stream.blocks(30.0))?;
    let clients = MEDIANS_MS
        .iter()
        .zip(NODE_SHARES)
        .map(|((client, _), share)| (profile_name(client), share))
        .collect();
    for (case, shares) in [(DEFAULT, vec![(DEFAULT.to_owned(), 1.0)]), ("mainnet's clients", clients)] {
        let mean_ms = |change: fn(CostProfile) -> CostProfile| -> f64 {
            shares
                .iter()
                .map(|(name, share)| share * usual.mean_ms(&change(profiles[name].clone()), whole))
                .sum()
        };
        let share = 100.0 * (1.0 - mean_ms(without_assumptions) / mean_ms(|profile| profile));
        let case = format!("assumed share of 30 Mgas: {case}");
        finding.rows.push(Row::new(
            case,
            share,
            Expected::AtMost(20.0),
            "%",
            "20 blocks of the mainnet-like mix",
        ));
    }
    Ok(finding)
}
