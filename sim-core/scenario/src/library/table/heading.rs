//! Recognises the headings of a table's columns by their words, whatever their spelling.

/// A heading without capitals, blanks and punctuation.
pub fn plain(heading: &str) -> String {
    heading.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The words of a heading, without capitals: `RTT (ms)`, `rtt_ms` and `rttMs` have the same.
pub fn words(heading: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut after_small = false;
    for c in heading.chars() {
        if !c.is_alphanumeric() || (c.is_uppercase() && after_small) {
            words.push(String::new());
        }
        after_small = c.is_lowercase();
        if let Some(word) = words.last_mut().filter(|_| c.is_alphanumeric()) {
            word.extend(c.to_lowercase());
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Whether a text is a unit, such as `ms`, `[Mbit/s]` or `tx per second`.
pub fn is_unit(text: &str) -> bool {
    const UNITS: &str = "ns us \u{b5}s \u{3bc}s ms msec s sec seconds milliseconds min minutes h hours utc per second \
                         bps kbps mbps gbps bit kbit mbit gbit bytes kb mb gb gas kgas mgas ggas wei gwei eth sol \
                         tx txs tps blobs cores x percent count km deg degrees";
    let text = text.to_lowercase();
    let mut words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).peekable();
    words.peek().is_some() && words.all(|word| UNITS.split(' ').any(|unit| unit == word))
}

/// Names of the two ends of a connection, without the words of [`THINGS`].
const ENDS: [(&str, &[&str]); 8] = [
    ("source", &["target", "destination", "dest"]),
    ("from", &["to"]),
    ("src", &["dst", "dest", "target"]),
    ("start", &["end"]),
    ("a", &["b"]),
    ("u", &["v"]),
    ("i", &["j"]),
    ("1", &["2"]),
];
/// Words for the things that a connection joins.
const THINGS: [&str; 11] =
    ["node", "vertex", "peer", "region", "city", "cty", "country", "site", "location", "place", "id"];

/// The columns that name the two ends of a connection: `Source` and `Target`, `from` and `to`, `node1` and `node2`.
/// `named` may give the headings of `from` and `to`.
pub fn ends<S: AsRef<str>>(headings: &[S], named: &[(&str, &str)]) -> Option<(usize, usize)> {
    let bare: Vec<String> = headings
        .iter()
        .map(|heading| THINGS.iter().fold(plain(heading.as_ref()), |name, thing| name.replace(thing, "")))
        .collect();
    let column = |name: &str| bare.iter().position(|heading| heading == name);
    let found = ENDS.iter().find_map(|(one, others)| {
        let from = column(one)?;
        others.iter().find_map(|other| column(other)).map(|to| (from, to))
    });
    let end = |key: &str, found: Option<usize>| match named.iter().find(|(own, _)| *own == key) {
        Some((_, wanted)) => {
            headings.iter().position(|heading| heading.as_ref().eq_ignore_ascii_case(wanted))
        }
        None => found,
    };
    end("from", found.map(|ends| ends.0)).zip(end("to", found.map(|ends| ends.1)))
}
