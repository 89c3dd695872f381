//! Files as users have them: saved by spreadsheets, graph libraries, nodes and by hand. They give the same network,
//! or one message with the location and the remedy.

mod any;
mod columns;
mod distributions;
mod formats;
mod graphs;
mod locations;
mod mutations;
mod network;
mod nodes;
mod once;
mod one_reader;
mod parquet_files;
mod tables;

use sim_core::{Changes, Library, Model, Scenario};
use sim_model::net::params::TopologyPlan;
use std::path::Path;

/// A folder with files and a scenario of a few nodes.
struct Desk(tempfile::TempDir);

impl Desk {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a temporary folder"))
    }

    fn put(&self, name: &str, content: impl AsRef<[u8]>) -> &Self {
        std::fs::write(self.0.path().join(name), content).expect("written");
        self
    }

    /// A scenario with these lines; `set` as on the command line.
    fn load(&self, lines: &str, set: &[&str]) -> Result<Scenario, String> {
        self.load_with_columns(lines, set).map(|(scenario, _)| scenario)
    }

    /// Also the lines that `check` prints about its tables.
    fn load_with_columns(&self, lines: &str, set: &[&str]) -> Result<(Scenario, String), String> {
        let base = if lines.contains("workload") { "ideal-ethereum" } else { "broadcast" };
        let text = format!("(version: 2, base: \"{base}\", run: (blocks: 1), {lines})");
        let changes = Changes { set: set.iter().map(|s| (*s).to_owned()).collect(), ..Changes::default() };
        let path = self.0.path().join("scenario.ron");
        let library = Library::remembering(&path, &text);
        let scenario = Scenario::parse(&text, &path, &library, &changes).map_err(|e| e.to_string())?;
        Ok((scenario, library.input_files().columns().join("\n")))
    }

    fn model(&self, lines: &str) -> Model {
        self.load(lines, &[]).unwrap_or_else(|e| panic!("{e}")).base
    }

    /// The edges of a file over the given number of nodes.
    fn edges(&self, content: impl AsRef<[u8]>, nodes: u32) -> Result<Vec<(u32, u32)>, String> {
        self.put("edges", content);
        let lines = format!("nodes: (count: {nodes}), network: (topology: File(\"edges\"))");
        match self.load(&lines, &[])?.base.network.topology {
            TopologyPlan::Given { edges, .. } => Ok(edges.to_vec()),
            other => panic!("{other:?}"),
        }
    }

    /// One-way latencies of a file with round trips, ns.
    fn round_trips(&self, content: impl AsRef<[u8]>) -> Result<Vec<Vec<u64>>, String> {
        self.put("pings.csv", content);
        let scenario =
            self.load("nodes: (regions: \"even\"), network: (latency: RoundTrip(\"pings.csv\"))", &[])?;
        Ok(scenario.base.network.latency.one_way_ns.to_vec())
    }
}

#[test]
fn an_edge_list_is_the_same_however_it_was_saved() {
    let desk = Desk::new();
    let line = vec![(0, 1), (1, 2), (2, 3)];
    for content in [
        // By hand, with any separator, comments, empty rows and columns.
        "0,1\n1,2\n2,3\n",
        "0 1\n1\t2\n2;3",
        "# nodes\n\n0, 1  # one\n,,\n1 ,2,\n2,3,,\n",
        "# a comment\nfrom,to\n0,1\n1; 2 # and another\n\n2\t3\n",
        "from,to\r\n0,1\r\n1,2\r\n2,3\r\n",
        "peer,neighbour\n0,1\n1,2\n2,3\n",
        // A spreadsheet: byte-order mark, quotes, semicolons, the line for Excel, a title, old Mac line ends.
        "\u{feff}from,to\r\n\"0\",\"1\"\r\n\"1\",\"2\"\r\n\"2\",\"3\"\r\n",
        "sep=;\nQuelle;Source;Target;km\nx;0;1;1,5\nx;1;2;2,5\nx;2;3;0,5\n",
        "My network\nfrom,to\n0,1\n1,2\n2,3\n",
        "label,from,to\n\"two\nlines, \"\"quoted\"\"\", \"0\" ,1\n5\" disk,1,2\n,2,3",
        "0 1\t1.5 \n1  2 2.0 # a \"remark\n 2 3 1\n",
        "from,to\r0,1\r1,2\r2,3\r",
        // networkx, with the data that it writes; pandas, with its index; numpy; KONECT.
        "0 1 {}\n1 2 {'weight': 3}\n2 3 {'a': 1, 'b': 'x y'}\n",
        "0,1,{'weight': 3, 'b': 1}\n1,2,{}\n2,3,{}\n",
        "0 1 1.5\n1 2 2.0\n2 3 1e-3\n",
        ",source,target,weight\n0,0.0,1.0,7\n1,1.0,2.0,7\n2,2.0,3.0,7\n",
        "0.000000000000000000e+00 1.000000000000000000e+00\n1.0e+00 2.0e+00\n2.0e+00 3.0e+00\n",
        "% sym unweighted\n0 1\n1 2\n2 3\n",
        // Gephi, with a label that contains a separator.
        "Source,Target,Type,Id,Label,timeset,Weight\n0,1,Undirected,0,\"a, #1\",,1.0\n1,2,Undirected,1,,,1.0\n\
         2,3,Undirected,2,,,1.0\n",
        "Id;Label;Weight;Source;Target\n0;;1,0;0;1\n1;x #2;1,0;1;2\n2;;1,0;2;3\n",
        "FromNodeId\tToNodeId\n0\t1\n1\t2\n2\t3\n",
        // Both directions, and more than once.
        "0,1\n1,0\n2,1\n1,2\n2,3\n2,3\n3,2\n",
    ] {
        assert_eq!(desk.edges(content, 4), Ok(line.clone()), "{content:?}");
    }
}

#[test]
fn non_breaking_spaces_separate_cells_and_a_dictionary_is_one_cell() {
    let desk = Desk::new();
    assert_eq!(desk.edges("0\u{a0}1\n1\u{a0}2\n", 3), Ok(vec![(0, 1), (1, 2)]));
    let nodes = "index,region,attributes\n0,us-east-1,{\"a\": 1, \"b\": 2}\n1,eu-central-1,{}\n";
    let model =
        desk.put("nodes.csv", nodes).model(r#"nodes: (from: "nodes.csv"), network: (topology: FullMesh)"#);
    assert_eq!(model.nodes.count, 2);
}

#[test]
fn what_is_no_edge_is_an_error_with_its_line_and_column() {
    let desk = Desk::new();
    for (content, says) in [
        ("O,1\n1,2\n2,3\n", "edges:1:1: `O` is not a node number; did you mean 0?"),
        ("0,1\n1,2\n2,l\n", "edges:3:3: `l` is not a node number; did you mean 1?"),
        ("from,to\n0,1\n1,x\n", "edges:3:3: `x` is not a node number; nodes are numbered from 0"),
        (
            "alice,bob\nbob,carol\n",
            "edges:1:1: the file has 3 nodes, beginning with `alice`, but the scenario has 4",
        ),
        ("0,1\n1\n", "edges:2:1: the lines above have 2 values, and this one has 1"),
        ("5\n", "edges:1:1: column 2 names no node"),
        // A list of neighbours: node 0 is connected with 1 and 2.
        ("0 1 2\n1 2\n2\n", "edges:2:1: the lines above have 3 values, and this one has 2"),
        ("0,1,2,3\n", "edges:1:5: expected two nodes and perhaps a weight"),
        ("id,peer,other,km\n0,0,1,5\n", "edges:1:1: which columns hold the nodes?"),
        ("Source,Target,Weight\n0,,1\n", "edges:2:1: column 2 names no node"),
        ("0,1\n1,1\n", "edges:2:1: node 1 is connected with itself"),
        ("0;1.000\n", "thousands separator"),
        ("0,1\n#N/A,2\n", "edges:2:1: `#N/A` is not a node number"),
        ("0 1 {}\n {}\n", "edges:2:2: the lines above have 2 values, and this one has 1"),
        ("hub spoke {}\n0 1 {}\n1 2 {}\n", "edges:1:1: `hub` is not a node number"),
        ("0,-1\n", "`-1` is not a node number"),
        ("0,1\n1,9\n", "edges:2:1: node 9 does not exist: there are 4, from 0"),
        ("\"0,1\n", "edges:1:1: this quote is never closed"),
        ("0,1\n1,\"2\"3\n", "edges:2:3: this quote is never closed"),
        ("from,to,label\n0,1,\"a\n1,2,\"b\"\n", "edges:2:5: this quote is never closed"),
        ("from,to,km\nx,0,1,5\n", "edges:2:1: the lines above have 3 values, and this one has 4"),
        ("from,to\n", "holds no connection"),
        ("", "holds no connection"),
        ("<graphml>", "this is XML"),
        ("{\"nodes\": []}", "this is JSON"),
        ("graph [\n  node [ id 0 ]\n]", "holds no connection"),
        ("%%MatrixMarket matrix coordinate\n4 4 3\n1 2\n", "Matrix Market"),
    ] {
        let error = desk.edges(content, 4).expect_err(content);
        assert!(error.contains("network.topology") && error.contains(says), "{content:?}: {error}");
    }
}

#[test]
fn a_list_counts_from_its_lowest_number_if_it_spans_all_nodes() {
    let desk = Desk::new();
    for content in ["1,2\n2,3\n3,4\n", "100,101\n101,102\n102,103\n"] {
        assert_eq!(desk.edges(content, 4), Ok(vec![(0, 1), (1, 2), (2, 3)]), "{content:?}");
    }
    let error = desk.edges("1,2\n2,3\n3,5\n", 4).expect_err("it spans five nodes");
    assert!(error.contains("edges:3:1: node 5"), "{error}");
    assert!(desk.edges("1,2\n2,3\n", 4).is_err_and(|error| error.contains("edges:1:1")));

    desk.put("edges", "1,2\n2,3\n3,4\n");
    for topology in [
        "EdgeList(file: \"edges\", first_node: 1)",
        "{\"EdgeList\": {\"file\": \"edges\", \"first_node\": 1}}",
    ] {
        let old =
            format!("(version: 1, base: \"broadcast\", nodes: (count: 4), network: (topology: {topology}))");
        desk.put("old.ron", old);
        let scenario = Scenario::load_with(desk.0.path().join("old.ron"), &Changes::default());
        let edges = vec![(0, 1), (1, 2), (2, 3)];
        assert_eq!(
            scenario.unwrap_or_else(|error| panic!("{error}")).base.network.topology,
            TopologyPlan::Given { name: "edges".to_owned(), edges: edges.into() }
        );
    }
}

#[test]
fn what_is_no_text_says_how_to_save_it() {
    let desk = Desk::new();
    let wide: Vec<u8> = "0,1\n1,2\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let marked: Vec<u8> = [0xff, 0xfe].into_iter().chain(wide.clone()).collect();
    assert_eq!(desk.edges(marked, 3), Ok(vec![(0, 1), (1, 2)]));
    let (workbook, misnamed) = (b"PK\x03\x04\x14\0".to_vec(), formats::gzip("0,1\n1,2\n"));
    for content in [wide, b"0,1 # \xfcber\n".to_vec(), workbook, misnamed, vec![0; 64]] {
        let says = "line 1 is not UTF-8 text; save it as UTF-8";
        let error = desk.edges(&content, 3).expect_err(says);
        assert!(error.contains("network.topology") && error.contains(says), "{error}");
        std::fs::write(desk.0.path().join("other.ron"), &content).expect("written");
        let error = Scenario::load(desk.0.path().join("other.ron")).expect_err(says).to_string();
        assert!(error.contains("other.ron") && error.contains(says), "{error}");
    }
    // A scenario with old Mac line ends: a comment ends where its line does.
    desk.put("old.ron", "// Question: why?\r(version: 1, // first\rseed: 7)");
    let old = Scenario::load(desk.0.path().join("old.ron")).expect("a scenario");
    assert_eq!((old.base.seed, old.question()), (7, Some("why?")));
    let error = desk.load("network: (topology: File(\".\"))", &[]).expect_err("a folder");
    assert!(error.contains("it is a folder"), "{error}");
}

/// Fenced blocks of a page from a heading on: the info string and the text.
fn blocks(page: &str, heading: &str) -> Vec<(String, String)> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(page);
    let text = std::fs::read_to_string(path).expect("the page");
    let mut parts = text.split_once(heading).expect("the heading").1.split("```");
    let mut blocks = Vec::new();
    while let (Some(_), Some(block)) = (parts.next(), parts.next()) {
        let (info, body) = block.split_once('\n').expect("a fence on a line of its own");
        blocks.push((info.to_owned(), body.to_owned()));
    }
    blocks
}

#[test]
fn the_examples_of_the_manual_are_read() {
    for (page, heading, at_least) in [("scenarios.md", "## Input files", 9), ("block-files.md", "# ", 1)] {
        let desk = Desk::new();
        let blocks = blocks(page, heading);
        for (info, body) in &blocks {
            if let Some((_, file)) = info.split_once(' ') {
                desk.put(file, body);
            }
        }
        let scenarios: Vec<&String> =
            blocks.iter().filter(|(info, _)| info == "ron").map(|(_, body)| body).collect();
        assert!(scenarios.len() >= at_least, "{page}: {}", scenarios.len());
        for lines in scenarios {
            let scenario = desk.load(lines, &[]).unwrap_or_else(|e| panic!("{page}: {lines}{e}"));
            assert!(scenario.warnings.iter().all(|w| w.path != "network.topology"), "{lines}");
        }
        if page == "block-files.md" {
            let loaded =
                parallel_evm::evm_block::read(desk.0.path().join("transfer.json")).expect("a block file");
            let output =
                parallel_evm::Executor::serial().execute(&loaded.block, &loaded.pre_state).expect("valid");
            parallel_evm::evm_block::verify(&loaded, &output).expect("as expected");
        }
    }
}

/// Small inputs that once went wrong.
#[test]
fn known_faults_give_their_right_result() {
    let desk = Desk::new();
    assert_eq!(desk.edges("0 1 {}\n1 2 {}\n2 3 {}\n3 0 {}\n", 4), Ok(vec![(0, 1), (0, 3), (1, 2), (2, 3)]));
    let gephi = "Source,Target,Type,Id,Label,Weight\n0,1,Undirected,0,,1.0\n1,2,Undirected,1,,1.0\n2,3,Undirected,2,,1.0\n";
    for content in [gephi, "\u{feff}from,to\n0,1\n1,2\n2,3\n"] {
        assert_eq!(desk.edges(content, 4), Ok(vec![(0, 1), (1, 2), (2, 3)]), "{content}");
    }
    assert_eq!(desk.edges("1,2\n2,3\n3,4\n", 4), Ok(vec![(0, 1), (1, 2), (2, 3)]));
    let typo = desk.edges("O,1\n1,2\n2,3\n3,4\n4,5\n5,0\n", 6).expect_err("the letter O is no heading");
    assert!(typo.contains("edges:1:1: `O`"), "{typo}");
    let pings =
        ",London,Tokyo,Sydney\nLondon,0.4,212.0,266.0\nTokyo,212.4,0.5,104.2\nSydney,265.8,104.0,0.3\n";
    assert_eq!(desk.round_trips(pings).expect("a table")[0], [200_000, 106_000_000, 133_000_000]);
    let unsaid = desk.load(r#"nodes: (regions: "even"), network: (latency: "pings.csv")"#, &[]);
    assert!(unsaid.expect_err("round trips?").contains("RoundTrip(\"pings.csv\")"));
}
