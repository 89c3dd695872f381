//! Latencies, region mixes and machines.

use super::Desk;
use sim_model::model::NodesModel;
use sim_scenario::data;
use std::path::{Path, PathBuf};

const PINGS: &str =
    ",London,Tokyo,Sydney\nLondon,0.4,212.0,266.0\nTokyo,212.4,0.5,104.2\nSydney,265.8,104.0,0.3\n";

#[test]
fn round_trips_are_halved_and_one_way_delays_are_not() {
    let desk = Desk::new();
    let halved = vec![
        vec![200_000, 106_000_000, 133_000_000],
        vec![106_200_000, 250_000, 52_100_000],
        vec![132_900_000, 52_000_000, 150_000],
    ];
    assert_eq!(desk.round_trips(PINGS), Ok(halved.clone()));
    let with_latency = |latency: &str, set: &[&str]| {
        let lines = format!("nodes: (regions: \"even\"), network: (latency: {latency})");
        desk.load(&lines, set).unwrap_or_else(|e| panic!("{e}")).base
    };
    let whole = with_latency("OneWay(\"pings.csv\")", &[]).network.latency.one_way_ns;
    assert_eq!(whole[0], [400_000, 212_000_000, 266_000_000]);
    // The same in JSON, on the command line and in an arm.
    let model = with_latency("{\"RoundTrip\": \"pings.csv\"}", &[]);
    assert_eq!(*model.network.latency.one_way_ns, halved);
    assert_eq!(model.nodes.region_weights, [(0, 1), (1, 1), (2, 1)]);
    let places: Vec<_> =
        model.network.latency.regions.iter().map(|r| (r.latitude_mdeg, r.longitude_mdeg)).collect();
    assert_eq!(places, [(51_509, -126), (35_690, 139_692), (-33_868, 151_207)]);
    let set = with_latency("\"aws-2026\"", &["network.latency=RoundTrip(\"pings.csv\")"]);
    assert_eq!(set.network, model.network);
    let arms = "nodes: (regions: \"even\"), compare: [(\"mine\", { \"network.latency\": RoundTrip(\"pings.csv\") })]";
    assert_eq!(desk.load(arms, &[]).unwrap_or_else(|e| panic!("{e}")).arms[0].network, model.network);
}

#[test]
fn a_table_that_does_not_say_what_it_holds_is_asked_about() {
    let desk = Desk::new();
    desk.put("pings.csv", PINGS);
    let error = desk.load("network: (latency: \"pings.csv\")", &[]).expect_err("not guessed");
    for snippet in
        ["round trips", "one-way", "`latency: RoundTrip(\"pings.csv\")`", "`latency: OneWay(\"pings.csv\")`"]
    {
        assert!(error.contains(snippet), "{error}");
    }
    let error = desk.load("network: (latency: File(\"pings.csv\"))", &[]).expect_err("not a form");
    assert!(
        error.contains("`File` is not one of the choices") && error.contains("RoundTrip, OneWay"),
        "{error}"
    );
}

#[test]
fn latencies_are_the_same_however_they_were_saved() {
    let desk = Desk::new();
    let same = vec![vec![200_000, 106_000_000], vec![106_000_000, 250_000]];
    for content in [
        "from/to,London,Tokyo\nLondon,0.4,212\nTokyo,212,0.5\n",
        "\u{feff};London;Tokyo\r\nLondon;0,4;212,0\r\nTokyo;212,0;0,5\r\n",
        ",London,Tokyo\nLondon,\"0,4\",\"212,0\"\nTokyo,\"212,0\",\"0,5\"\n",
        "\tLondon\tTokyo\nLondon\t0.4\t212.0\nTokyo\t212.0\t0.5\n",
        // As R writes it: no corner cell.
        "\"London\" \"Tokyo\"\n\"London\" 0.4 212\n\"Tokyo\" 212 0.5\n",
        "Ping, May 2026,,\n,,\n,London,Tokyo,,\nTokyo,212,0.5,,\nLondon,0.4,212 ms,,\n"
            .replacen("London,0.4", "London,400 us", 1)
            .as_str(),
        "# measured at night\n,London,Tokyo\nLondon,0.4,\nTokyo,212,0.5\n",
        ",London,Tokyo\nLondon,0.4\nTokyo,212,0.5\n",
        "from,to,ms\nLondon,Tokyo,212\nLondon,London,0.4\nTokyo,Tokyo,0.5\n",
        "a,b,n,rtt (us)\nLondon,Tokyo,7,212000\nLondon,London,9,400\nTokyo,Tokyo,9,500\n",
        ",London,Tokyo,latitude,longitude\nLondon,0.4,212,51.5,-0.1\nTokyo,212,0.5,35.7,139.7\n",
    ] {
        assert_eq!(desk.round_trips(content), Ok(same.clone()), "{content:?}");
    }
}

#[test]
fn latencies_that_cannot_be_are_refused_with_their_place() {
    let desk = Desk::new();
    for (content, says) in [
        (
            ",London,Tokyo,Sydney\nLondon,0.4,212,266\nTokyo,212,104\nSydney,266,104,0.3\n",
            "pings.csv:3:1: 2 values in the row of `Tokyo`, 3 columns",
        ),
        (
            ",London,Tokyo\nLondon,0.4,212\nTokio,212,0.5\n",
            "pings.csv:3:1: the row `Tokio` has no column of that name; did you mean `Tokyo`?",
        ),
        (",London,Tokyo\nLondon,0.4,212\n", "there is no row for `Tokyo`"),
        (",London,Tokyo\nLondon,0.4,-\nTokyo,,0.5\n", "nothing was measured between `London` and `Tokyo`"),
        (
            ",London,Tokyo\nLondon,0.4,21.2\nTokyo,212,0.5\n",
            "pings.csv:2:12: `London` to `Tokyo` in 10.6 ms one way is impossible: light in fibre",
        ),
        (",London,Tokyo\nLondon,0.4,90\nTokyo,90,0.5\n", "write `OneWay(..)`"),
        (
            ",London,Tokyo\nLondon,0.4,212000\nTokyo,212,0.5\n",
            "pings.csv:2:12: 212000 is no latency on Earth",
        ),
        (
            ",x,y\nx,1,0.001\ny,0.001,1\n",
            "pings.csv:2:5: `x` to `y` in 500 ns one way; allowed: 10 us to 1 s",
        ),
        (",London,Tokyo\nLondon,0.4,1,234\nTokyo,212,0.5\n", "row of `London`"),
        (",London,Tokyo\nLondon,0.4,\"1,234\"\nTokyo,212,0.5\n", "`1,234` may mean 1234 or 1.234"),
        (",London,Tokyo\nLondon,0.4,slow\nTokyo,212,0.5\n", "pings.csv:2:12: `slow` is not a number"),
        (",London,London\nLondon,0.4,212\n", "two columns are called `London`"),
        ("from,to\nLondon,Tokyo\n", "which column holds the latencies?"),
        ("from,to,min_ms,max_ms\nLondon,Tokyo,1,2\n", "which column holds the latencies?"),
        (
            "from,to,ms\nLondon,Tokyo,212\nLondon,Tokyo,213\n",
            "pings.csv:3:14: this pair stands in line 2 already",
        ),
        ("1,2\n3,4\n", "expected a first row with the regions' names"),
        ("", "expected a first row"),
    ] {
        let error = desk.round_trips(content).expect_err(content);
        assert!(error.contains(says), "{content:?}: {error}");
    }
}

#[test]
fn what_was_taken_for_a_missing_or_doubtful_latency_is_a_warning() {
    let desk = Desk::new();
    let warnings = |content: &str, latency: &str| {
        desk.put("pings.csv", content);
        let scenario = desk.load(&format!("nodes: (regions: \"even\"), network: (latency: {latency})"), &[]);
        let warnings = scenario.unwrap_or_else(|e| panic!("{e}")).warnings;
        let about = warnings.iter().filter(|w| w.path.starts_with("network.latency"));
        about.map(|w| w.message.clone()).collect::<Vec<_>>().join("\n")
    };
    let round_trip = "RoundTrip(\"pings.csv\")";
    assert_eq!(warnings(PINGS, round_trip), "");
    assert!(
        warnings("from,to,ms\nLondon,Tokyo,212\n", round_trip)
            .contains("no latency within `London`, `Tokyo`")
    );
    let uneven = warnings(",London,Tokyo\nLondon,1,212\nTokyo,300,1\n", round_trip);
    assert!(
        uneven.contains("differ by up to 41 %") && uneven.contains("`Tokyo` to `London` 150 ms, back 106 ms"),
        "{uneven}"
    );
    assert!(warnings(PINGS, "OneWay(\"pings.csv\")").contains("as long as round trips usually are"));
    let named = "from,to,rtt_ms\nLondon,Tokyo,212\nLondon,London,1\nTokyo,Tokyo,1\n";
    assert!(warnings(named, "OneWay(\"pings.csv\")").contains("calls its values round trips"));
}

/// Files of the built-in tables, by folder and ending.
fn shipped(folder: &str) -> Vec<(String, PathBuf)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("data").join(folder);
    let files = std::fs::read_dir(folder).expect("data").map(|entry| entry.expect("an entry").path());
    let named = |path: PathBuf| (path.file_stem().expect("a name").to_string_lossy().into_owned(), path);
    let mut tables: Vec<_> =
        files.filter(|path| path.extension().is_some_and(|e| e == "ron")).map(named).collect();
    tables.sort();
    assert!(!tables.is_empty());
    tables
}

#[test]
fn built_in_tables_saved_as_files_give_the_same_plans() {
    let desk = Desk::new();
    for (name, path) in shipped("network/latency") {
        desk.put("mine.ron", std::fs::read(path).expect("readable"));
        for regions in ["even", "ethereum-2026"] {
            let with_table = |table: &str| {
                desk.model(&format!("nodes: (regions: \"{regions}\"), network: (latency: \"{table}\")"))
            };
            assert_eq!(with_table("mine.ron"), with_table(&name), "{name}, {regions}");
        }
    }
    for (name, path) in shipped("network/mix") {
        desk.put("mine.ron", std::fs::read(path).expect("readable"));
        let with_mix = |mix: &str| desk.model(&format!("nodes: (regions: \"{mix}\")"));
        assert_eq!(with_mix("mine.ron"), with_mix(&name), "{name}");
    }
    for (name, path) in shipped("profiles") {
        desk.put("mine.ron", std::fs::read(path).expect("readable"));
        let with_profile = |profile: &str| desk.model(&format!("execution: (profile: \"{profile}\")"));
        assert_eq!(with_profile("mine.ron"), with_profile(&name), "{name}");
    }
    let hardware = Path::new(env!("CARGO_MANIFEST_DIR")).join("data/network/hardware.ron");
    desk.put("mine.ron", std::fs::read(hardware).expect("readable"));
    let NodesModel { hardware, .. } = desk.model("nodes: (hardware: \"mine.ron\")").nodes;
    assert_eq!(hardware.len(), data::hardware_class_names().len());
    for (class, share) in hardware.iter().cloned() {
        assert_eq!((data::hardware_class(&class.name), share), (Ok(class), 1));
    }
    let with_class = |class: &str| desk.model(&format!("nodes: (hardware: \"{class}\")"));
    assert_eq!(with_class("mine.ron#laggy"), with_class("laggy"));
}

#[test]
fn region_mixes_and_machines_are_read_from_tables() {
    let desk = Desk::new();
    let weights = |mix: &str| {
        desk.put("mix.csv", mix);
        desk.load("nodes: (regions: \"mix.csv\")", &[]).map(|scenario| scenario.base.nodes.region_weights)
    };
    let inline =
        desk.model("nodes: (regions: { \"eu-central-1\": 60, \"us-east-1\": 40 })").nodes.region_weights;
    for mix in [
        "eu-central-1,60\nus-east-1,40\n",
        "region;share\neu-central-1;60\nus-east-1;40\n",
        "nr,region,nodes,share\n1,eu-central-1,7,60 %\n2,us-east-1,5,40 %\n",
        "region,share,latitude,longitude\neu-central-1,60,50.1,8.7\nus-east-1,40,39.0,-77.5\n",
    ] {
        assert_eq!(weights(mix), Ok(inline.clone()), "{mix:?}");
    }
    // Cities and parts of the world go to the nearest regions.
    let by_place = weights("Paris,0.6\nNew York,0.4\n").expect("cities");
    let index = |name: &str| {
        data::latency_table("aws-2026").expect("built in").regions.iter().position(|r| r.name == name)
    };
    let named: Vec<usize> = by_place.iter().map(|(region, _)| *region).collect();
    assert_eq!(named, [index("us-east-1").expect("there"), index("eu-west-2").expect("there")]);
    assert_eq!(by_place[0].1 * 6, by_place[1].1 * 4);
    assert!(
        weights("europe,3\nmars,1\n")
            .expect_err("no such part")
            .contains("mix.csv:2:1: `mars` is neither a region")
    );
    assert!(weights("europe\n").expect_err("no share").contains("expected rows with a region and its share"));
    assert!(weights("europe,0\n").expect_err("nobody").contains("no region has a share above 0"));

    let machines = |table: &str| {
        desk.put("machines.csv", table);
        desk.load("nodes: (hardware: \"machines.csv\")", &[]).map(|scenario| {
            let classes = scenario.base.nodes.hardware.to_vec();
            classes
                .into_iter()
                .map(|(c, share)| (c.name, c.up_bps, c.down_bps, c.cores, c.speed_ppm, share))
                .collect::<Vec<_>>()
        })
    };
    let two = vec![
        ("home".to_owned(), 25_500_000, 100_000_000, 4, 800_000, 70),
        ("office".to_owned(), 1_000_000_000, 1_000_000_000, 16, 1_000_000, 30),
    ];
    for table in [
        "class,up_mbps,down_mbps,cores,speed,share\nhome,25.5,100,4,0.8,70\noffice,1000,1000,16,1,30\n",
        "name;Upload (Mbit/s);Download (Mbit/s);CPU cores;speed;weight\nhome;25,5;100;4;0,8;70\noffice;1000;1000;16;1;30\n",
        "CLASS,UP_MBPS,DOWN_MBPS,CORES,SPEED,SHARE\nhome,25.5,100,4,0.8,70\noffice,1000,1000,16,1,30\n",
        "up,down,cores,speed,share,type\n25.5 Mbit/s,100 Mbit/s,4,0.8,70,home\n1 Gbit/s,1 Gbit,16,1,30,office\n",
    ] {
        assert_eq!(machines(table), Ok(two.clone()), "{table:?}");
    }
    for (table, says) in [
        ("class,up,down,cores\nhome,25,100,4\n", "machines.csv:2:6: `25` has no unit; write `25 Mbit/s`"),
        ("class,up_mbps,down_mbps\nhome,25,100\n", "expected one column `cores`"),
        ("class,up_MBps,down_MBps,cores\nhome,25,100,4\n", "`up_MBps` can mean bytes or bits"),
        ("up_mbps,down_mbps,cores\n25,100,4\n", "expected one column `name`"),
        ("class,up_mbps,down_mbps,cores\nhome,1,1,1\nTotal,1,1,1\n", "`Total` seems to be the sum"),
        ("class,up_mbps,down_mbps,cores\nhome,25,100\n", "nothing in column 4 (`cores`)"),
        ("class,up_mbps,down_mbps,cores\nhome,0,100,4\n", "class `home`: uplink of 0 bit/s"),
        ("class,up_mbps,down_mbps,cores\nhome,1,1,1\nhome,2,2,2\n", "two classes are called `home`"),
    ] {
        let error = machines(table).expect_err(table);
        assert!(error.contains(says), "{table:?}: {error}");
    }
    desk.put("machines.csv", "class,up_mbps,down_mbps,cores\nhome,1,1,1\n");
    let error = desk.load("nodes: (hardware: \"machines.csv#hom\")", &[]).expect_err("no such class");
    assert!(error.contains("machines.csv has no class `hom`; did you mean `home`?"), "{error}");
}

#[test]
fn a_mix_of_parts_of_the_world_needs_to_know_where_the_regions_are() {
    let desk = Desk::new();
    desk.put("pings.csv", ",alpha,beta\nalpha,1,20\nbeta,20,1\n");
    let error =
        desk.load("nodes: (regions: \"ethereum-2026\"), network: (latency: RoundTrip(\"pings.csv\"))", &[]);
    let error = error.expect_err("nobody knows alpha");
    assert!(
        error.contains("where `alpha` of pings.csv is") && error.contains("(regions: \"even\")"),
        "{error}"
    );
    desk.put("pings.csv", ",alpha,beta,lat,lon\nalpha,1,90,50.1,8.7\nbeta,90,1,39.0,-77.5\n");
    let model =
        desk.model("nodes: (regions: \"ethereum-2026\"), network: (latency: RoundTrip(\"pings.csv\"))");
    assert_eq!(model.nodes.region_weights.len(), 2);
}
