//! Keeps a provider's key out of messages and files. Every part of the URL except scheme, host and port may be a key.

/// A run of this many bytes of a secret is hidden wherever it occurs, because providers also echo shortened keys.
/// A shorter secret is hidden where it is a whole word.
const RUN_BYTES: usize = 8;
/// Longer texts of a node are cut.
const LEGIBLE_CHARS: usize = 200;
/// Only the beginning of a text is examined; a message is cut well before this.
const EXAMINED_CHARS: usize = 4_000;

/// The parts of a URL that may be keys, in lower case.
#[derive(Default)]
pub struct Secrets(Vec<Vec<u8>>);

impl Secrets {
    pub fn of(url: &str) -> Self {
        let (userinfo, _, rest) = split(url);
        let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
        let values =
            query.split(['&', '#']).map(|pair| pair.split_once('=').map_or(pair, |(_, value)| value));
        let parts = userinfo.split(':').chain(path.split(['/', '#'])).chain(values);
        let mut secrets: Vec<_> = parts.flat_map(|part| [part.into(), percent_decoded(part)]).collect();
        if !userinfo.is_empty() {
            // As the `Authorization` header carries it.
            let colon = if userinfo.contains(':') { "" } else { ":" };
            let credentials = format!("{userinfo}{colon}");
            secrets.extend([base64(credentials.as_bytes()), base64(&percent_decoded(&credentials))]);
        }
        secrets.retain(|secret| !secret.is_empty());
        secrets.iter_mut().for_each(|secret| secret.make_ascii_lowercase());
        Self(secrets)
    }

    /// A text from outside, fit for a message: without keys and control characters, on one line, and short.
    pub fn legible(&self, text: &str) -> String {
        let text: String = text.chars().take(EXAMINED_CHARS).collect();
        // Keys are hidden first, so that the cut cannot leave the beginning of one.
        one_line(&self.hide(&text))
    }

    fn hide(&self, text: &str) -> String {
        let lower = text.to_ascii_lowercase().into_bytes();
        let in_word = |at: Option<usize>| {
            at.and_then(|at| lower.get(at)).is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_')
        };
        let mut hidden = vec![false; lower.len()];
        for secret in &self.0 {
            let length = secret.len().min(RUN_BYTES);
            for (at, run) in lower.windows(length).enumerate() {
                let is_word = !in_word(at.checked_sub(1)) && !in_word(Some(at + length));
                if (length == RUN_BYTES || is_word) && secret.windows(length).any(|part| part == run) {
                    hidden[at..at + length].fill(true);
                }
            }
        }
        let mut out = String::new();
        for (at, c) in text.char_indices() {
            if !hidden[at] {
                out.push(c);
            } else if !out.ends_with("***") {
                out.push_str("***");
            }
        }
        out
    }
}

/// The host and port of a URL.
pub fn host(url: &str) -> &str {
    split(url).1
}

/// Splits a URL into userinfo, host with port, and all that follows.
fn split(url: &str) -> (&str, &str, &str) {
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let (authority, rest) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (userinfo, host) = authority.rsplit_once('@').unwrap_or(("", authority));
    (userinfo, host, rest)
}

fn percent_decoded(text: &str) -> Vec<u8> {
    let mut parts = text.split('%');
    let mut out = Vec::from(parts.next().unwrap_or_default());
    for part in parts {
        match part.get(..2).and_then(|digits| u8::from_str_radix(digits, 16).ok()) {
            Some(byte) => out.extend([byte].into_iter().chain(part.bytes().skip(2))),
            None => out.extend("%".bytes().chain(part.bytes())),
        }
    }
    out
}

/// Base64 without padding.
fn base64(bytes: &[u8]) -> Vec<u8> {
    const DIGITS: &[u8] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let byte = |at: usize| bytes.get(at).map_or(0, |byte| usize::from(*byte));
    let digit = |bit: usize| DIGITS[((byte(bit / 8) << 8 | byte(bit / 8 + 1)) >> (10 - bit % 8)) & 63];
    (0..bytes.len() * 8).step_by(6).map(digit).collect()
}

fn one_line(text: &str) -> String {
    let (mut out, mut blank) = (String::new(), false);
    for (count, c) in text.chars().enumerate() {
        if count == LEGIBLE_CHARS {
            out.push_str("...");
            break;
        }
        // Unicode's formatting characters can reorder and hide the text around them.
        let hidden = matches!(c, '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}');
        if c.is_control() || c.is_whitespace() || hidden {
            blank = true;
            continue;
        }
        if std::mem::take(&mut blank) && !out.is_empty() {
            out.push(' ');
        }
        out.push(c);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_node_says_cannot_take_over_the_screen() {
        let legible = |text: &str| Secrets::default().legible(text);
        assert_eq!(legible("no such\n\tmethod"), "no such method");
        assert_eq!(legible("\u{1b}[31mred\u{202e}\u{7}"), "[31mred");
        assert_eq!(legible(&"x".repeat(1_000)), format!("{}...", "x".repeat(200)));
    }

    #[test]
    fn keys_of_a_node_do_not_get_into_files() {
        assert_eq!(host("https://user:pass@node.example:8545/v3/KEY?x=1"), "node.example:8545");
        assert_eq!(host("http://127.0.0.1:8545#KEY"), "127.0.0.1:8545");
    }
}
