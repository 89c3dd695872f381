//! Arbitrary tables in arbitrary styles.

use super::Desk;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use std::fmt::Write as _;

/// A table's style: separator, quoting of cells, line endings and byte-order mark.
#[derive(Clone, Copy, Debug)]
struct Style {
    separator: char,
    quoted: bool,
    end: &'static str,
    mark: bool,
}

fn style() -> impl Strategy<Value = Style> {
    let ends = prop_oneof![Just("\n"), Just("\r\n"), Just("\r")];
    let separators = prop_oneof![Just(','), Just(';'), Just('\t'), Just(' ')];
    (separators, any::<bool>(), ends, any::<bool>()).prop_map(|(separator, quoted, end, mark)| Style {
        separator,
        quoted,
        end,
        mark,
    })
}

impl Style {
    fn write(self, rows: &[Vec<String>]) -> String {
        let mut text = if self.mark { "\u{feff}".to_owned() } else { String::new() };
        for row in rows {
            for (index, cell) in row.iter().enumerate() {
                if index > 0 {
                    text.push(self.separator);
                }
                let cell = if self.separator == ';' { cell.replace('.', ",") } else { cell.clone() };
                let written = if self.quoted { write!(text, "\"{cell}\"") } else { write!(text, "{cell}") };
                written.expect("a text takes everything");
            }
            text.push_str(self.end);
        }
        text
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 100, failure_persistence: None, rng_seed: RngSeed::Fixed(13), ..ProptestConfig::default()
    })]

    #[test]
    fn any_graph_is_read_back_from_any_style(
        pairs in prop::collection::btree_set((0u32..30, 0u32..30), 1..60),
        style in style(),
        headed in any::<bool>(),
        weighted in any::<bool>(),
    ) {
        let pairs: Vec<_> = pairs.into_iter().filter(|(a, b)| a != b).collect();
        prop_assume!(pairs.iter().any(|(a, b)| *a == 0 || *b == 0));
        let mut rows: Vec<Vec<String>> = Vec::new();
        if headed {
            rows.push(["source", "target", "weight"].map(str::to_owned)[..if weighted { 3 } else { 2 }].to_vec());
        }
        for (a, b) in &pairs {
            let mut row = vec![a.to_string(), b.to_string()];
            row.extend(weighted.then(|| "1.5".to_owned()));
            rows.push(row);
        }
        let mut expected: Vec<_> = pairs.iter().map(|(a, b)| (*a.min(b), *a.max(b))).collect();
        expected.sort_unstable();
        expected.dedup();
        prop_assert_eq!(Desk::new().edges(style.write(&rows), 30), Ok(expected));
    }

    #[test]
    fn any_matrix_is_read_back_from_any_style(
        tenths in prop::collection::vec(1u64..20_000, 16),
        count in 2usize..=4,
        style in style(),
    ) {
        let name = |i: usize| ["north", "east", "south", "west"][i].to_owned();
        let ms = |i: usize, j: usize| tenths[i * 4 + j];
        let corner = if style.separator == ' ' && !style.quoted { "from/to" } else { "" };
        let mut rows = vec![std::iter::once(corner.to_owned()).chain((0..count).map(name)).collect::<Vec<_>>()];
        rows.extend((0..count).map(|i| {
            let cells = (0..count).map(|j| format!("{}.{}", ms(i, j) / 10, ms(i, j) % 10));
            std::iter::once(name(i)).chain(cells).collect()
        }));
        let halved: Vec<Vec<u64>> = (0..count).map(|i| (0..count).map(|j| ms(i, j) * 50_000).collect()).collect();
        prop_assert_eq!(Desk::new().round_trips(style.write(&rows)), Ok(halved));
    }

    #[test]
    fn any_text_is_a_table_or_one_message(text in "[0-9a-c.,;\"#{}\n\r\t -]{0,60}|(from|to|ms|London|1|,|\n){0,30}|\\PC{0,40}") {
        let desk = Desk::new();
        desk.put("any.csv", &text);
        for lines in [
            "nodes: (count: 9), network: (topology: File(\"any.csv\"))",
            "nodes: (regions: \"even\"), network: (latency: RoundTrip(\"any.csv\"))",
            "nodes: (regions: \"any.csv\")",
            "nodes: (hardware: \"any.csv\")",
        ] {
            if let Err(error) = desk.load(lines, &[]) {
                prop_assert!(error.lines().next().is_some_and(|line| line.contains("any.csv")), "{lines}: {error}");
            }
        }
    }
}
