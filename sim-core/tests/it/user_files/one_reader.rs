//! What holds for every kind of table: its headings are found, its columns can be named, and `check` lists them.

use super::Desk;
use super::network::{assert_says, network};
use sim_core::Model;
use sim_model::consensus::beacon::PublicationTime;

const NODES: &str = r#"nodes: (from: "NAME"), network: (topology: FullMesh)"#;
const REGIONS: &str = r#"nodes: (regions: "NAME")"#;
const MACHINES: &str = r#"nodes: (hardware: "NAME")"#;
const EDGES: &str = r#"nodes: (count: 3), network: (topology: File("NAME"))"#;
const LATENCIES: &str = r#"nodes: (regions: "even"), network: (latency: RoundTrip("NAME"))"#;
pub const SLOTS: &str = r#"workload: Empty, chain: (builders: (share: 0.9), publication: (slots: "NAME"))"#;
const DEMAND: &str = r#"workload: Users(), chain: (demand: "NAME")"#;
const SERIES: &str = r#"workload: Users(), interventions: [(at: "1 s", change: LoadSeries("NAME"))]"#;
const FRONTIER: &str =
    r#"workload: Empty, chain: (blobs: (schedule: "bpo2", others: 6), frontier: (table: "NAME"))"#;

/// For each kind: the scenario's lines, the usual headings, and rows.
pub const KINDS: [(&str, &str, &str); 9] = [
    (NODES, "node,country,up_mbps,cores,stake", "1,DE,25,4,3\n0,JP,50.5,8,1\n"),
    (REGIONS, "region,share", "London,3\nTokyo,1\n"),
    (MACHINES, "name,up_mbps,down_mbps,cores,share", "home,25,100,4,3\nrack,1000,900,8,1\n"),
    (EDGES, "from,to,km", "0,1,7\n1,2,9\n"),
    (LATENCIES, "from,to,latency", "London,Tokyo,212.5\n"),
    (SLOTS, "slot,time_ms,relay,missed", "1,900,titan,false\n2,0,,true\n3,700,,false\n"),
    (DEMAND, "value,weight", "10,3\n50,1\n"),
    (SERIES, "time_s,rate", "0,20\n2,50\n"),
    (FRONTIER, "speed,bandwidth,blobs,gas_limit", "1,1,0,90000000\n1,1,60,30000000\n"),
];

/// The model with a table of this name, in which that name is left out, and what `check` says about it.
pub fn read(lines: &str, name: &str, content: impl AsRef<[u8]>) -> Result<(String, String), String> {
    let desk = Desk::new();
    desk.put(name.split('#').next().unwrap_or(name), content);
    let (scenario, columns) = desk.load_with_columns(&lines.replace("NAME", name), &[])?;
    Ok((format!("{:?}", scenario.base).replace(name, ""), columns))
}

fn model(lines: &str, table: &str) -> Model {
    Desk::new().put("t.csv", table).model(&lines.replace("NAME", "t.csv"))
}

#[test]
fn every_column_of_every_kind_can_be_named_and_check_lists_it() {
    for (lines, headings, rows) in KINDS {
        let (expected, _) = read(lines, "t.csv", format!("{headings}\n{rows}")).expect(headings);
        // The unit stays in the heading.
        let (mut name, mut own) = ("t.csv".to_owned(), Vec::new());
        for (index, heading) in headings.split(',').enumerate() {
            let (key, unit) = heading.split_once('_').unwrap_or((heading, ""));
            own.push(format!("Q{index} # {unit}").trim().to_owned());
            if key != "km" {
                name += &format!("#{key}={}", own[index]);
            }
        }
        let table = format!("{},memo\n{}", own.join(","), rows.replace('\n', ",x\n"));
        let (named, columns) = read(lines, &name, &table).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(named == expected, "{name}");
        let (taken, ignored) = columns.split_once("; ignored: ").expect(&columns);
        assert!(taken.contains("`Q1 #") && ignored.contains("`memo`"), "{columns}");
        for (wrong, says) in [("#colour=memo", "`colour`"), ("x", "Q0 #")] {
            assert_says(&read(lines, &(name.clone() + wrong), &table).map(|_| ()).expect_err(&name), says);
        }
    }
}

#[test]
fn every_kind_is_the_same_as_a_spreadsheet_saves_it() {
    for (lines, headings, rows) in KINDS {
        let (expected, _) = read(lines, "t.csv", format!("{headings}\n{rows}")).expect(headings);
        let table = format!("{headings},24h uptime,# votes\n{}", rows.replace('\n', ",,\n"));
        let table = table.replacen(",,\n", ",fine,few\n", 1);
        let german =
            format!("\u{feff}My data\n\n{table}").replace(',', ";").replace('.', ",").replace('\n', "\r\n");
        let wide =
            format!("\u{feff}{table}").replace(',', "\t").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let numbered =
            format!("#,{headings}\n{}", String::from_iter(rows.lines().map(|row| format!("7,{row}\n"))));
        for content in [table.into_bytes(), german.into_bytes(), wide, numbered.into_bytes()] {
            let shown = String::from_utf8_lossy(&content);
            let (saved, _) = read(lines, "t.csv", &content).unwrap_or_else(|error| panic!("{shown}{error}"));
            assert!(saved == expected, "{shown}");
        }
    }
}

#[test]
fn every_kind_reads_past_a_row_without_values_or_names_it() {
    for (lines, headings, rows) in KINDS {
        let (expected, _) = read(lines, "t.csv", format!("{headings}\n{rows}")).expect(headings);
        let row = |first: &str, last: &str| {
            format!("{}{last}", format!("{first},").repeat(headings.matches(',').count()))
        };
        for (table, cause) in [
            (format!("{headings}\n{}\n{rows}", row("-", "[ms]")), "2:1: this is a row of units"),
            (format!("{headings}\n{}\n{rows}", row("", "Mbit/s")), "2:1: this is a row of units"),
            (format!("{}\n{headings}\n{rows}", row("Details", "Values")), "second row of headings"),
            (format!("Details{}\n{headings}\n{rows}", row("", "Values")), "second row of headings"),
            (format!("{headings}\n{rows}{headings}\n"), "repeats the headings"),
        ] {
            match read(lines, "t.csv", &table) {
                Ok((model, _)) => assert!(model == expected, "{table}"),
                Err(error) => assert!(error.contains(cause), "{table}{error}"),
            }
        }
    }
}

#[test]
fn an_edge_list_of_names_may_have_a_row_above_its_headings() {
    let edges =
        |above: &str| read(EDGES, "t.csv", format!("{above}from,to\nann,bob\nbob,eve\n")).expect(above).0;
    assert!(edges("Sender,Receiver\n") == edges(""));
}

#[test]
fn a_time_may_have_its_unit_in_the_cell() {
    for (lines, clean, written) in [
        (SLOTS, "slot,published_ms\n1,450\n2,1250\n3,7\n", "slot,published_ms\n1,450 ms\n2,1.25s\n3,7\n"),
        (SLOTS, "slot,published_ms\n1,450\n2,0.5\n", "slot,published\n1,450 ms\n2,500 us\n"),
        (SLOTS, "percentile,ms\n0,450\n100,2000\n", "percentile,time\n0,450 ms\n100,2 s\n"),
        (SERIES, "time_s,rate\n0,20\n2,50\n60,5\n", "time,rate\n0 s,20\n2000 ms,50\n1 min,5\n"),
    ] {
        let [clean, read] = [clean, written].map(|table| read(lines, "t.csv", table).expect(table).0);
        assert!(clean == read, "{written}");
    }
    for (table, cause) in [
        ("slot,published\n1,450 ms\n2,700\n", "needs their unit"),
        ("time_ms,blobs\n450,3 blobs\n", "without a unit"),
    ] {
        assert_says(&read(SLOTS, "t.csv", table).map(|_| ()).expect_err(table), cause);
    }
}

#[test]
fn a_heading_may_begin_with_a_digit_or_a_number_sign() {
    assert_eq!(
        network("name,country,stake,24h_uptime\na,DE,3,99.1\nb,JP,1,98.0\nc,US,1,97.5\n", "").stakes,
        [3, 1, 1]
    );
    let table = "Slot #,Published (ms),# Blobs\n1,1000,1\n2,1200,3\n";
    assert_says(&read(SLOTS, "t.csv", table).expect("slots").1, "`# Blobs` as number of blobs");
    assert_eq!(slots(table), [(Some(1_000), None), (Some(1_200), None)]);
    let commented = model(REGIONS, "#Paris,5\nLondon,3\nTokyo,1\n");
    assert_eq!(commented.nodes.region_weights, model(REGIONS, "London,3\nTokyo,1\n").nodes.region_weights);
}

/// The time of each slot in ms, and whether it is relayed.
fn slots(table: &str) -> Vec<(Option<u64>, Option<bool>)> {
    let publication = model(SLOTS, table).chains.remove(0).beacon.and_then(|beacon| beacon.publication);
    let PublicationTime::Replayed(slots) = publication.expect("a rule").time else { panic!("{table}") };
    slots.rows.iter().map(|row| (row.published_ns.map(|ns| ns / 1_000_000), row.is_relayed)).collect()
}

#[test]
fn words_for_local_blocks_and_missed_slots_are_understood_or_refused() {
    let table = "slot,published_ms,relay\n1,1000,titan\n2,900,locally built\n3,800,Non-MEV\n4,700,aestus\n";
    assert_eq!(Vec::from_iter(slots(table).iter().map(|slot| slot.1)), [true, false, false, true].map(Some));
    assert_says(&read(SLOTS, "t.csv", table).expect("slots").1, "2 of them relayed by `aestus`, `titan`");
    let table = "slot,published_ms,status\n1,1000,Proposed\n2,0,Missed slot\n3,800,Proposed\n4,0,Skipped\n";
    assert_eq!(Vec::from_iter(slots(table).iter().map(|slot| slot.0)), [Some(1_000), None, Some(800), None]);
    for (table, way_out) in
        [("time_ms,status\n9,1\n0,2\n", "#missed="), ("time_ms,blob_sidecars\n9,1\n", "#blobs=")]
    {
        assert_says(&read(SLOTS, "t.csv", table).map(|_| ()).expect_err(table), way_out);
        read(SLOTS, &format!("t.csv{way_out}"), table).expect(table);
    }
    for (table, doubt) in [
        ("time_ms\n900\n0\n", "`time_ms` is 0"),
        ("time_ms,status\n900,proposed\n0,\n", "`time_ms` is 0"),
        ("time_ms,graffiti\n900,gm\n800,skip\n", "#missed="),
    ] {
        let loaded = Desk::new().put("t.csv", table).load(&SLOTS.replace("NAME", "t.csv"), &[]);
        assert!(
            loaded.expect(table).warnings.iter().any(|warning| warning.message.contains(doubt)),
            "{table}"
        );
    }
}

#[test]
fn a_frontier_holds_only_for_its_own_speed_and_bandwidth() {
    let at_3x = read(FRONTIER, "t.csv", "Bandwidth (x),Blobs,Gas limit (Mgas)\n3,0,300\n3,60,100\n");
    assert_says(&at_3x.map(|_| ()).expect_err("the scenario has 1x"), "covers 3x to 3x");
    let two_speeds =
        model(FRONTIER, "Speed (x),Blobs,Gas limit (Mgas)\n1,0,90\n1,60,30\n10,0,900\n10,60,300\n");
    let one_speed = model(FRONTIER, "blobs,gas_limit_mgas\n0,90\n60,30\n");
    assert_eq!(two_speeds.chains[0].gas_limit, one_speed.chains[0].gas_limit);
}

#[test]
fn pairs_may_have_numbered_regions_and_the_summary_of_ping() {
    let desk = Desk::new();
    let numbered = desk.round_trips("source,destination,ms\n0,1,50\n0,2,60\n1,2,70\n").expect("pairs");
    assert_eq!([numbered[0][1], numbered[0][2], numbered[2][1]], [25_000_000, 30_000_000, 35_000_000]);
    let summary = "source,destination,min,avg,max,mdev\nLondon,Tokyo,210.2,212.0,220.9,1.1\n";
    assert_eq!(desk.round_trips(summary).expect("pairs")[0][1], 106_000_000);
    assert_eq!(
        desk.model(&LATENCIES.replace("NAME", "pings.csv#max")).network.latency.one_way_ns[0][1],
        110_450_000
    );
}

#[test]
fn a_latency_table_needs_only_the_pairs_that_are_used() {
    let desk = Desk::new();
    let table = "Source,London,Tokyo,Sydney,Lima\nLondon,,212,266,170\nTokyo,212,,104,\nSydney,266,104,,\nLima,170,,,\n\
                 Jakarta,180,90,95,\n";
    desk.put("t.csv", table).put("nodes.csv", "city\nlima\nLondon\n");
    let load = |nodes: &str| {
        desk.load(
            &format!("nodes: ({nodes}), network: (latency: RoundTrip(\"t.csv\"), topology: FullMesh)"),
            &[],
        )
    };
    for (nodes, kept, one_way_ms) in [
        ("count: 9", &["London", "Tokyo", "Sydney"][..], 106),
        (r#"count: 9, regions: { "London": 1, "Lima": 1 }"#, &["London", "Lima"], 85),
        (r#"from: "nodes.csv""#, &["London", "Lima"], 85),
        (r#"count: 9, regions: { "Jakarta": 1 }"#, &["London", "Tokyo", "Sydney", "Jakarta"], 106),
    ] {
        let scenario = load(nodes).unwrap_or_else(|error| panic!("{error}"));
        let latency = &scenario.base.network.latency;
        assert_eq!(Vec::from_iter(latency.regions.iter().map(|region| &region.name)), kept);
        assert_eq!(latency.one_way_ns[1][0], one_way_ms * 1_000_000);
        assert!(scenario.warnings.iter().any(|warning| warning.message.contains("are left out")));
    }
    let error = load(r#"regions: { "Tokyo": 1, "Lima": 1 }"#).map(|_| ()).expect_err("a gap");
    assert_says(&error, "between `Tokyo` and `Lima`");
}

#[test]
fn one_class_can_be_chosen_together_with_columns() {
    let desk = Desk::new();
    desk.put("t.csv", "name,mbps,threads\nhome,25,4\nrack,900,8\n");
    let hardware = desk.model(&MACHINES.replace("NAME", "t.csv#rack#cores=threads")).nodes.hardware;
    assert_eq!(
        Vec::from_iter(hardware.iter().map(|(class, _)| (class.up_bps, class.cores))),
        [(900_000_000, 8)]
    );
}

#[test]
fn a_place_may_have_a_separate_accent_and_a_region_another_case() {
    let weights = |name: &str| model(REGIONS, &format!("{name},1\nTokyo,1\n")).nodes.region_weights;
    assert_eq!(weights("Sa\u{303}o Paulo"), weights("S\u{e3}o Paulo"));
    let published = |region: &str| {
        let lines = format!(r#"workload: Empty, chain: (publication: (region: "{region}"))"#);
        model(&lines, "").chains.remove(0).beacon.and_then(|beacon| beacon.publication?.region)
    };
    assert_eq!(published("EU-Central-1").expect("a region"), published("eu-central-1").expect("a region"));
}
