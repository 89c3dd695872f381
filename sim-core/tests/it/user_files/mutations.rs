//! Seeded mutations of valid files.

use super::Desk;
use super::formats::{CLOUDPING, gzip};
use super::graphs::NAMED;
use super::network::{assert_says, network};
use crate::common;
use sim_model::kernel::random::{Purpose, draw};

const TABLE: &str = "index,peer_id,city,country,lat,lon,up_mbps,stake,stake_percent,agent\n\
                     2,x,São Paulo,BR,,,25,32000000000000000000,25,geth\n\
                     0,y,,US,,,50,64000000000000000000,50,reth\n\
                     1,z,,,35.7,139.7,75,32000000000000000000,25,besu\n";
const EDGES: &str = "source,target,km\nx,y,1\nx,z,2\n";

/// Draws numbers below a bound.
fn dice(seed: u64) -> impl FnMut(usize) -> usize {
    let mut counter = 0;
    move |bound| {
        counter += 1;
        (draw(seed, Purpose::PLACEMENT, 0, counter) % bound as u64) as usize
    }
}

fn mutate(original: &[u8], seed: u64) -> Vec<u8> {
    let pieces: Vec<&str> =
        "\"|,|\n| |[|]|{|<|&#|;|#|é|NA|0|-1|e308|e-320|18446744073709551615".split('|').collect();
    let (mut below, mut bytes) = (dice(seed), original.to_vec());
    for _ in 0..=below(3) {
        let start = below(bytes.len() + 1);
        let end = bytes.len().min(start + below(12));
        let piece = pieces[below(pieces.len())].as_bytes();
        let middle = match below(4) {
            0 => Vec::new(),
            1 => bytes[start..end].repeat(2),
            2 => piece.to_vec(),
            _ => [piece, &bytes[start..end]].concat(),
        };
        bytes.splice(start..end, middle);
    }
    bytes
}

#[test]
fn a_damaged_file_gives_a_valid_network_or_an_error_that_names_it() {
    let nodes = "nodes: (from: \"mutant.csv\"), network: (topology: FullMesh)";
    let graph = "nodes: (from: \"mutant.csv\"), network: (topology: File(\"mutant.csv\"))";
    let desk = Desk::new();
    desk.put("table", TABLE);
    for (lines, original) in [
        (nodes, TABLE.as_bytes()),
        (&nodes.replace(".csv", ".csv.gz"), &gzip(TABLE)),
        (graph, NAMED[0].as_bytes()),
        (graph, NAMED[1].as_bytes()),
        ("nodes: (from: \"table\"), network: (topology: File(\"mutant.csv\"))", EDGES.as_bytes()),
        ("nodes: (count: 3), network: (topology: File(\"mutant.csv\"))", EDGES.as_bytes()),
        ("nodes: (regions: \"even\"), network: (latency: RoundTrip(\"mutant.csv\"))", CLOUDPING.as_bytes()),
        ("nodes: (regions: \"mutant.csv\")", b"country,share\nUS,0.5\nJapan,2\n"),
        ("nodes: (hardware: \"mutant.csv\")", b"class,mbps,cores,share\nhome,25,4,1\nrack,1 Gbit/s,8,2\n"),
    ] {
        let name = if lines.contains(".gz") { "mutant.csv.gz" } else { "mutant.csv" };
        let (mut read, mut refused) = (0, 0);
        for seed in 0..common::sample(150, 500) {
            match desk.put(name, mutate(original, seed)).network(lines) {
                Ok(network) => {
                    let count = network.regions.len().max(3) as u32;
                    assert!(network.edges.iter().all(|(a, b)| a < b && *b < count), "{lines}, seed {seed}");
                    let total = network.stakes.iter().copied().try_fold(0, u64::checked_add);
                    assert!(network.stakes.is_empty() || total > Some(0), "{lines}, seed {seed}");
                    read += 1;
                }
                Err(error) => {
                    let first = error.lines().next().unwrap_or_default();
                    if !first.contains("nodes.from: 1 is too little") {
                        assert_says(first, "mutant.csv");
                    }
                    refused += 1;
                }
            }
        }
        assert!(read > 0 && refused > 0, "{lines}: {read} read, {refused} refused");
    }
}

#[test]
fn the_order_of_rows_and_columns_changes_nothing() {
    let meaning = |table: &str| {
        let read = network(table, EDGES);
        (read.regions, read.stakes, read.machines, read.edges)
    };
    let expected = meaning(TABLE);
    assert_eq!(expected.3, [(0, 2), (1, 2)]);
    let mut rows: Vec<Vec<&str>> = TABLE.lines().map(|line| line.split(',').collect()).collect();
    let mut below = dice(1);
    for _ in 0..200 {
        rows.swap(1 + below(3), 1 + below(3));
        let (a, b) = (below(rows[0].len()), below(rows[0].len()));
        rows.iter_mut().for_each(|row| row.swap(a, b));
        let separator = [",", ";", "\t"][below(3)];
        let table = rows.iter().map(|row| row.join(separator)).collect::<Vec<_>>().join("\n");
        assert_eq!(meaning(&table), expected, "{table}");
    }
}
