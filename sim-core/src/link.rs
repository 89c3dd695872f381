//! Links: a scenario's text in the fragment of a URL, which browsers do not send to the server.
//!
//! ```text
//! SITE#scenario=base64url(gzip(NAME "\n" ENGINE "\n" TEXT))
//! ```
//!
//! The checksum of gzip detects a truncated or edited link. Anyone can make a link, so reading one is bounded in time and
//! memory, and its name is safe as a file name.

use super::Scenario;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::bufread::{GzDecoder, GzEncoder};
use sim_model::model::changes::Changes;
use sim_scenario::Library;
use sim_scenario::library::FILE_REFUSED;
use std::io::Read;
use std::path::Path;

/// The address of the web folder under `python3 -m http.server`.
const LOCAL_SITE: &str = "http://localhost:8000/";
/// The variable that names the address of the web folder.
const SITE_VARIABLE: &str = "LIGHTCONE_SITE";

const KEY: &str = "#scenario=";
/// The longest encoded scenario, characters. Every current browser accepts an address of this length.
const ENCODED_MAX: usize = 60_000;
/// The longest decoded scenario, bytes.
const DECODED_MAX: usize = 256 << 10;
/// The longest name, characters.
const NAME_MAX: usize = 64;
const ENGINE: &str = env!("LIGHTCONE_ENGINE");

/// A scenario as a link carries it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    name: String,
    engine: String,
    text: String,
}

/// Why a link cannot be made or read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LinkError {
    /// The address has no scenario.
    #[error("this link has no scenario: `{KEY}` is missing")]
    NoScenario,
    /// It is truncated or edited.
    #[error("this link is incomplete or was edited; copy all of it again, or ask for the scenario's file")]
    Damaged,
    /// The scenario exceeds a limit.
    #[error(
        "the scenario is too large for a link, which holds at most {} KiB of text in {ENCODED_MAX} characters; share its file instead",
        DECODED_MAX >> 10
    )]
    TooLarge,
    /// The scenario depends on this file.
    #[error("the scenario reads `{0}`, and a link carries no files; share them together instead")]
    NeedsFile(String),
}

impl Link {
    /// Creates the link to a scenario's text. Unusual characters in the name become `_`.
    pub fn new(name: &str, text: &str) -> Self {
        let plain = |c: char| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' };
        // A leading `-` would turn the name into an option of a command.
        let name: String = name.trim_start_matches('-').chars().take(NAME_MAX).map(plain).collect();
        let name = if name.is_empty() { "untitled".to_owned() } else { name };
        Self { name, engine: ENGINE.to_owned(), text: text.to_owned() }
    }

    /// Whether an argument is meant as a link, and not as a path or a name.
    pub fn is_meant(argument: &str) -> bool {
        argument.contains(KEY) || ["http://", "https://"].iter().any(|scheme| argument.starts_with(scheme))
    }

    /// Reads a URL or its fragment. The site is ignored, and the text is not checked.
    ///
    /// # Errors
    /// It has no scenario, is damaged, or is too large.
    pub fn parse(url: &str) -> Result<Self, LinkError> {
        let (_, encoded) = url.trim().split_once(KEY).ok_or(LinkError::NoScenario)?;
        if encoded.len() > ENCODED_MAX {
            return Err(LinkError::TooLarge);
        }
        let compressed = URL_SAFE_NO_PAD.decode(encoded).map_err(|_| LinkError::Damaged)?;
        let (mut rest, mut decoded) = (compressed.as_slice(), Vec::new());
        let read = GzDecoder::new(&mut rest).take(DECODED_MAX as u64 + 1).read_to_end(&mut decoded);
        if read.map_err(|_| LinkError::Damaged)? > DECODED_MAX {
            return Err(LinkError::TooLarge);
        }
        let decoded = String::from_utf8(decoded).map_err(|_| LinkError::Damaged)?;
        match decoded.splitn(3, '\n').collect::<Vec<_>>()[..] {
            [name, engine, text] if rest.is_empty() => {
                Ok(Self { engine: engine.to_owned(), ..Self::new(name, text) })
            }
            _ => Err(LinkError::Damaged),
        }
    }

    /// Returns the URL that opens the scenario in the web folder at `site`.
    ///
    /// # Errors
    /// The scenario is too large, or reads a file.
    pub fn url(&self, site: &str) -> Result<String, LinkError> {
        if let Some(file) = needed_file(&self.text) {
            return Err(LinkError::NeedsFile(file));
        }
        let decoded = format!("{}\n{}\n{}", self.name, self.engine, self.text);
        let encoded = encoded(decoded.as_bytes());
        if decoded.len() > DECODED_MAX || encoded.len() > ENCODED_MAX {
            return Err(LinkError::TooLarge);
        }
        Ok(format!("{}{KEY}{encoded}", site.split('#').next().unwrap_or(site)))
    }

    /// The scenario's name, of ASCII letters, digits, `-` and `_`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The scenario's text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// A warning if the link was made by a build whose results may differ from this one's.
    pub fn warning(&self) -> Option<&'static str> {
        (self.engine != ENGINE)
            .then_some("This link was made by another version of the simulator, so its digest may differ.")
    }
}

/// Returns the address of the web folder: the variable `LIGHTCONE_SITE`, or else `http://localhost:8000/`.
pub fn site() -> String {
    std::env::var(SITE_VARIABLE).ok().filter(|site| !site.is_empty()).unwrap_or_else(|| LOCAL_SITE.to_owned())
}

fn encoded(bytes: &[u8]) -> String {
    let mut compressed = Vec::new();
    GzEncoder::new(bytes, Compression::best()).read_to_end(&mut compressed).expect("memory can be read");
    URL_SAFE_NO_PAD.encode(compressed)
}

/// Returns the first file that resolving a scenario would read, without reading it.
pub fn needed_file(text: &str) -> Option<String> {
    let resolved =
        Scenario::parse(text, Path::new("link.ron"), &Library::without_files(), &Changes::default());
    let refusal = resolved.err()?.to_string();
    Some(refusal.split_once(FILE_REFUSED)?.1.split_once('`')?.0.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_scenario::shipped::Shipped;

    const TEXT: &str = "// Question: <b>größer</b>?\r\n(version: 1, nodes: (count: 40))\n";

    fn url() -> String {
        Link::new("mine", TEXT).url("https://example.org/sim/#old").expect("it is small")
    }

    #[test]
    fn a_link_carries_the_name_and_the_exact_text() {
        assert!(url().starts_with("https://example.org/sim/#scenario="), "{}", url());
        let link = Link::parse(&url()).expect("it is whole");
        assert_eq!((link.name(), link.text(), link.warning()), ("mine", TEXT, None));
    }

    #[test]
    fn every_shipped_scenario_has_a_link_unless_it_needs_recorded_data() {
        for Shipped { name, text } in Shipped::all() {
            match Link::new(name, text).url(LOCAL_SITE) {
                Ok(url) => {
                    assert!(!text.contains("${") && Link::parse(&url).is_ok_and(|link| link.text == text))
                }
                Err(error) => assert!(text.contains("${"), "{name}: {error}"),
            }
        }
    }

    #[test]
    fn no_truncation_or_edit_gives_another_scenario() {
        let (url, whole) = (url(), Link::new("mine", TEXT));
        let start = url.find(KEY).expect("a fragment") + KEY.len();
        for at in start..url.len() {
            assert_eq!(Link::parse(&url[..at]), Err(LinkError::Damaged), "cut at {at}");
            for edit in ["", "A", "x", "%", "é"] {
                // The header of gzip has fields without meaning, such as a time.
                let read = Link::parse(&format!("{}{edit}{}", &url[..at], &url[at + 1..]));
                assert!(read == Err(LinkError::Damaged) || read.as_ref() == Ok(&whole), "{edit} at {at}");
            }
        }
        assert_eq!(Link::parse(&format!("{url}AAAA")), Err(LinkError::Damaged));
        assert_eq!(Link::parse(&url[..start - 1]), Err(LinkError::NoScenario));
    }

    #[test]
    fn what_is_too_large_is_neither_written_nor_read() {
        let spaces = " ".repeat(DECODED_MAX);
        assert_eq!(Link::new("a", &spaces).url(""), Err(LinkError::TooLarge));
        let expanding = encoded(format!("a\nb\n{spaces}").as_bytes());
        assert!(expanding.len() < ENCODED_MAX);
        for encoded in [expanding, "A".repeat(ENCODED_MAX + 4)] {
            assert_eq!(Link::parse(&format!("{KEY}{encoded}")), Err(LinkError::TooLarge));
        }
    }

    #[test]
    fn a_foreign_link_has_a_plain_name_and_a_warning() {
        let link = Link::parse(&format!("{KEY}{}", encoded(b"--../a b\nother\n()"))).expect("it is whole");
        assert_eq!(link.name(), "___a_b");
        assert!(link.warning().is_some());
    }

    #[test]
    fn files_are_found_wherever_they_are_named() {
        for (text, file) in [
            (r#"network: (latency: "pings.csv")"#, Some("pings.csv")),
            (r#"network: (latency: RoundTrip("/pings"))"#, Some("/pings")),
            (r#"nodes: (from: "net.graphml")"#, Some("net.graphml")),
            (r#"nodes: (hardware: {"m.csv#fast": 80, "attester": 20})"#, Some("m.csv")),
            (r#"compare: [("a", {"nodes.hardware": "m.csv#fast"})]"#, Some("m.csv")),
            (r#"workload: Blocks("blocks")"#, Some("blocks")),
            (r#"compare: [("as in paper.txt", {"nodes.count": 50})] /* see "a.csv" */"#, None),
        ] {
            assert_eq!(needed_file(&format!("(version: 1, {text})")).as_deref(), file, "{text}");
        }
    }
}
