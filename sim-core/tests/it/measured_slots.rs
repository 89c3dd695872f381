//! Publication from measured slots: drawn with the blobs, or replayed from a table.

use crate::beacon_support::{MS, assert_within, mainnet, measured, run};
use crate::common::test_data;
use crate::common::uniform::{run_text, warnings_of};
use sim_core::{RunRecord, Scenario, Simulation};
use sim_model::records::record::BlockRecord;
use sim_report::bottleneck::Bottleneck;
use sim_report::metrics;

const DRAWN: [&str; 4] =
    ["chain.publication.slots=mainnet", "chain.builders.share=1", "nodes.count=12", "run.blocks=64"];
const EPOCHS: [&str; 2] =
    ["chain.epochs=(slots: 4, until_final: false)", "chain.attestations=(validators: 64, aggregators: 1)"];
const CLEAN: &str = "published_ms,blobs,relay\n1500,3,0\n250.5,0,\n2000,7,1\n";

/// By measured slot: when its block was published, ms.
fn published_ms(record: &RunRecord) -> Vec<(u32, f64)> {
    let slot_and_ms =
        |block: &BlockRecord| (block.slot, (block.published_ns - block.slot_start_ns) as f64 / 1e6);
    measured(record).into_iter().map(|(block, _)| slot_and_ms(block)).collect()
}

/// Calls `with` on the key that replays a table.
fn with_table<T>(text: &str, with: impl FnOnce(&str) -> T) -> T {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("slots.csv");
    std::fs::write(&path, text).unwrap();
    with(&format!("chain.publication=(slots: {:?})", path.display().to_string()))
}

/// By measured slot with a block: its number, time in ns, blobs, and whether it was relayed.
fn replayed(text: &str, more: &[&str]) -> Vec<(u32, u64, Option<u64>, bool)> {
    let set =
        ["run.blocks=4", "chain.builders.share=0.5", "chain.blobs=\"bpo2\"", "chain.blob_pool.private=0"];
    let record = with_table(text, |key| run(&[&set, &[key][..], more].concat()));
    // A signature leaves early by the latency without jitter.
    let time_ns = |ns: u64| (ns + 25 * MS) / (50 * MS) * (50 * MS);
    let rows = measured(&record).into_iter();
    rows.map(|(block, slot)| {
        (
            block.slot,
            time_ns(block.published_ns - block.slot_start_ns),
            slot.published_blobs,
            slot.relay.is_some(),
        )
    })
    .collect()
}

fn parsed(text: &str, more: &[&str]) -> Result<Scenario, String> {
    with_table(text, |key| mainnet(&[&[key][..], more].concat()))
}

fn warnings(text: &str, more: &[&str]) -> String {
    parsed(text, more).unwrap().warnings.iter().map(ToString::to_string).collect()
}

#[test]
fn each_further_blob_delays_a_block_by_14_ms() {
    let with = |blobs: &str| published_ms(&run(&[&DRAWN[..], &[blobs, "network.jitter=Off"]].concat()));
    let (one, many) = (with("chain.blobs=(others: 1)"), with("chain.blobs=(others: 15)"));
    assert_eq!((one.len(), many.len()), (64, 64));
    one.iter().zip(many).for_each(|(one, many)| assert_within(many.1 - one.1, 195.99, 196.01));
}

#[test]
fn only_the_first_block_of_an_epoch_is_later() {
    let (plain, with_epochs) =
        (published_ms(&run(&DRAWN)), published_ms(&run(&[&DRAWN[..], &EPOCHS].concat())));
    let mut firsts_ms = Vec::new();
    for ((slot, plain), (_, with_epochs_ms)) in plain.into_iter().zip(with_epochs) {
        // Jitter changes with the time at which the signature leaves.
        if slot % 4 == 0 {
            firsts_ms.push(with_epochs_ms - plain)
        } else {
            assert_within(with_epochs_ms - plain, -5.0, 5.0)
        }
    }
    // Relayed blocks move by 85 to 301 ms, and by 183 ms on average; 16 of them have a standard error of 18 ms.
    assert_within(firsts_ms.iter().sum::<f64>() / firsts_ms.len() as f64, 129.0, 237.0);
}

#[test]
fn a_fixed_time_grows_with_the_blobs() {
    let record = run(&[r#"chain.publication=(at: "1 s", per_blob: "50 ms")"#, "chain.blobs=(others: 6)"]);
    assert!(published_ms(&record).iter().all(|(_, ms)| *ms == 1_300.0));
}

#[test]
fn measured_slots_take_the_rows_of_a_table_in_turn() {
    let expected = [
        (2, 1_500 * MS, Some(3), true),
        (3, 250 * MS, Some(0), false),
        (4, 2_000 * MS, Some(7), true),
        (5, 1_500 * MS, Some(3), true),
    ];
    assert_eq!(replayed(CLEAN, &[]), expected);
    let fixed = replayed(CLEAN, &["chain.blobs=(others: 2)", "chain.publication.per_blob=100 ms"]);
    let fixed: Vec<_> = fixed.into_iter().map(|(_, ns, blobs, _)| (ns / MS, blobs)).collect();
    assert_eq!(fixed, [1_400, 450, 1_500, 1_400].map(|ms| (ms, Some(2))));
    let missed = replayed("time (s),missed\n1,\n,TRUE\n13,false\n2,0\n", &[]);
    assert_eq!(
        missed.iter().map(|block| (block.0, block.1 / MS)).collect::<Vec<_>>(),
        [(2, 1_000), (5, 2_000)]
    );
}

#[test]
fn a_table_as_a_spreadsheet_saves_it_gives_the_same_run() {
    let clean = replayed(CLEAN, &[]);
    for text in [
        "\u{feff}Published (ms);Blobs;Relayed;\r\n1500;3;TRUE;\r\n;;;\r\n250,5;0;FALSE;\r\n;2;TRUE;\r\n2000;7,0;TRUE;\r\n;;;\r\n",
        "slot\tseen_ms\tpublished_s\tblob_count\trelay\n12\t1\t2\t7\tultrasound\n11\t1\tNaN\t0\t\n10\t1\t0.2505\t0\tnone\n9\t1\t1.5\t3\ttitan\n",
    ] {
        assert_eq!(replayed(text, &[]), clean, "{text}");
        assert!(warnings(text, &[]).contains("1 of 4 rows have no time"));
    }
}

#[test]
fn the_usual_ways_to_write_no_relay_give_a_local_block() {
    let relayed = |text: &str| replayed(text, &[]).into_iter().map(|block| block.3).collect::<Vec<_>>();
    assert_eq!(
        relayed("time_ms,relay\n900,titan\n900,[]\n900,<NA>\n900,Self-built\n"),
        [true, false, false, false]
    );
    assert_eq!(relayed("time_ms,relay\n900,1\n900,0\n"), [true, false, true, false]);
    assert!(warnings(CLEAN, &[]).contains("its 0 is read as a relay's number"));
    for text in [
        "time_ms,relayed\n900,t\n900,f\n",
        "time_ms;relayed\n900;WAHR\n900;FALSCH\n",
        "time_ms;relayed\n900,5;1,0\n900,5;0,0\n",
        "time_ms,relay\n900,ultra\n900,0\n900,titan\n900,Local block\n",
        "time_ms,relay\n900,ultra\n900,no relay\n",
    ] {
        assert_eq!(relayed(text), [true, false, true, false], "{text}");
    }
    for missed in ["missed\n900,1,\n,,true\n900,0,\n", "status\n900,1,proposed\n0,,Missed\n900,0,proposed\n"]
    {
        assert_eq!(relayed(&format!("time_ms,relay,{missed}")), [true, false, true], "{missed}");
    }
}

#[test]
fn a_table_that_cannot_be_replayed_as_it_stands_names_the_cause() {
    for (text, cause) in [
        ("published,blobs\n1,2\n", "needs their unit"),
        ("a_ms,b_ms\n1,2\n", "`a_ms`, `b_ms` could be"),
        ("published_ms,blobs\n,2\n", "no slot has a time"),
        ("published_ms,blobs\n1,2\n5,\n", "slots.csv:3"),
        ("published_ms,blobs\n1,2.5\n", "needs whole numbers"),
        ("published_ms\n-3\n", "negative"),
        ("slot,published_ms\n7,1\n7,2\n", "slot 7 has several rows"),
        ("published_ms,missed\n1,perhaps\n", "neither true nor false"),
        ("published_ms,relayed\n1,perhaps\n", "neither true nor false"),
        ("published,execution_ms\n1,2\n", "`published` has times"),
        ("time_ms,blobs,count\n500,1,1000\n3900,2,1\n", "this is a distribution"),
        ("name,time_ms\na,500\nSum,500\n", "slots.csv:3:1: `Sum`"),
    ] {
        let error = parsed(text, &[]).err().unwrap_or_default();
        assert!(error.contains(cause), "{text}: {error}");
    }
    for (more, warning) in [
        ("run.blocks=4", "repeats these 3"),
        ("chain.builders=None", "its relays are not used"),
        ("chain.blob_pool=None", "get its blobs only with"),
        ("chain.blobs.others=1", "`chain.blobs.others` instead"),
        ("chain.attest_by=1.8 s", "relays refuse signatures"),
    ] {
        assert!(warnings(CLEAN, &[more]).contains(warning), "{more}");
    }
    assert!(warnings("published_ms\n1.45\n", &[]).contains("check the unit"));
    let with_blobs = ["chain.blobs=\"bpo2\"", "chain.blob_pool.private=0", "chain.publication.per_blob=1 ms"];
    assert!(warnings(CLEAN, &with_blobs).contains("with which the table's times were measured"));
}

#[test]
fn a_table_is_compared_with_the_epochs_and_replaces_the_missed_slots_of_the_preset() {
    let text = "slot,published_ms\n3200,1\n3201,1\n";
    assert!(warnings(text, &["run.blocks=2"]).contains("a warm-up of 31 slots aligns them"));
    assert!(!warnings(text, &["run.blocks=2", "run.warm_up=31"]).contains("first slots"));
    let scenario = with_table(text, |key| mainnet(&[&key.replace("=(slots: ", ".slots=").replace(')', "")]));
    let beacon = scenario.unwrap().base.chains.remove(0).beacon;
    assert_eq!(beacon.unwrap().publication.unwrap().missed_ppm, 0);
}

#[test]
fn blobs_that_make_blocks_miss_the_deadline_draw_a_warning() {
    let warns = |others: u32| {
        let blobs = format!("chain.blobs=(target: 128, max: 192, others: {others})");
        let warnings = mainnet(&["chain.publication.slots=mainnet", &blobs]).unwrap().warnings;
        ["this delays blocks", "relays refuse"]
            .map(|text| warnings.iter().any(|warning| warning.message.contains(text)))
    };
    // The p90 is 2.5 s with five blobs, which leaves 1.5 s for 107 more.
    assert_eq!([warns(100), warns(128)], [[false; 2], [true; 2]]);
}

#[test]
fn the_published_slots_are_read_as_they_are() {
    let Some(folder) = test_data("faults/d97e6862/measurements/data") else { return };
    let name = format!("{}#first_column_ms", folder.join("mainnet-slots-2025-12.csv.gz").display());
    let key = format!("chain.publication=(slots: {name:?})");
    let record = run(&[
        &key,
        "run.blocks=2",
        "chain.builders.share=0.5",
        "chain.blobs=\"bpo2\"",
        "chain.blob_pool.private=0",
    ]);
    let blobs: Vec<_> = measured(&record).into_iter().map(|(_, slot)| slot.published_blobs).collect();
    // The second row has no blobs, and so no time.
    assert_eq!(blobs, [Some(4), Some(9)]);
    published_ms(&record).into_iter().for_each(|(_, ms)| assert_within(ms, 2_240.0, 2_260.0));
}

#[test]
fn the_preset_mainnet_publishes_later_with_more_blobs() {
    let published = |set: &[&str]| {
        let small = [
            "nodes.count=22",
            "run.blocks=4",
            "workload=Empty",
            "chain.epochs=None",
            "chain.builders.share=1",
        ];
        let mut simulation = Simulation::of(mainnet(&[&small[..], set].concat()).unwrap().base).unwrap();
        simulation.run().unwrap();
        published_ms(&simulation.finish()).iter().map(|(_, ms)| ms / 4.0).sum::<f64>()
    };
    let gain =
        |rule: &str| published(&[rule, "chain.blobs.others=15"]) - published(&[rule, "chain.blobs.others=1"]);
    assert_within(gain("chain.publication.missed=0"), 190.0, 202.0);
    assert_within(gain("chain.publication=(at: \"1 s\", missed: 0)"), -6.0, 6.0);
}

#[test]
fn with_epochs_and_local_blocks_14_more_blobs_are_published_later_by_14_ms_each() {
    let text = r#"(version: 2, base: "mainnet", seed: 1, run: (blocks: 32, warm_up: 2), nodes: (count: 24), workload: Empty,
        chain: (epochs: (slots: 4, until_final: false), attestations: (validators: 4096)))"#;
    let mean_ms = |blobs: &str| {
        let times = published_ms(&run_text(text, &[blobs]));
        times.iter().map(|(_, ms)| ms).sum::<f64>() / times.len() as f64
    };
    assert_within(
        mean_ms("chain.blobs.others=15") - mean_ms("chain.blobs.others=1"),
        0.75 * 196.0,
        1.33 * 196.0,
    );
}

#[test]
fn missed_slots_alone_say_that_they_bring_mainnets_times() {
    let warns = |base: &str, more: &[&str]| {
        let set = [&["chain.publication.missed=0.05"], more].concat();
        warnings_of(&format!(r#"(version: 2, base: "{base}")"#), &set)
            .contains("as late in their slots as on mainnet")
    };
    assert!(warns("ideal-ethereum", &[]));
    assert!(
        !warns("ideal-ethereum", &["chain.publication.at=0 s"])
            && !warns("ideal-ethereum", &["chain.publication.slots=mainnet"])
    );
    assert!(!warns("mainnet", &[]) && !warns("mainnet-glamsterdam", &[]));
}

#[test]
fn the_head_votes_of_late_blocks_are_not_blamed_on_the_gas_limit() {
    let set = ["workload=Fill(Transfers)", "chain.gas_limit=1 Mgas", "run.blocks=4"];
    let record = with_table("published_ms\n4500\n1000\n", |key| run(&[&set, &EPOCHS[..], &[key]].concat()));
    let (metric, summary) = (metrics::find("head_votes_share").unwrap(), sim_core::summarise(&record));
    assert!(metric.read(&summary).number() < Some(0.9));
    assert_ne!(Bottleneck::estimated(metric, &record.model, &summary).resource, "chain.gas_limit");
}
