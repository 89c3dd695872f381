//! The one place where the bytes of users' files become text.

use flate2::read::MultiGzDecoder;
use std::io::{self, Read};
use std::path::Path;
use thiserror::Error;

/// The content is not UTF-8, or UTF-16 with a byte-order mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "line {line} is not UTF-8 text; save it as UTF-8 (a spreadsheet as \"CSV UTF-8\"); a gzipped data file needs the extension `.gz`"
)]
pub struct NotText {
    /// The first line that does not decode, from 1.
    pub line: usize,
}

/// Decodes a file's content. A line that ends in a carriage return alone gets a line feed instead.
///
/// # Errors
/// The content does not decode, or holds a zero character, as no text does.
pub fn decode(content: &[u8]) -> Result<String, NotText> {
    let (mut text, _, is_malformed) = encoding_rs::UTF_8.decode(content);
    if text.split('\r').skip(1).any(|rest| !rest.starts_with('\n')) {
        text = text.replace("\r\n", "\n").replace('\r', "\n").into();
    }
    if is_malformed || text.contains('\0') {
        let valid_lines = text.lines().take_while(|line| !line.contains(['\0', char::REPLACEMENT_CHARACTER]));
        return Err(NotText { line: valid_lines.count() + 1 });
    }
    Ok(text.into_owned())
}

/// Reads the `content` of the file at `path`, and decompresses it if the name ends in `.gz`.
///
/// # Errors
/// It cannot be read or decompressed, or has over `max_bytes` afterwards.
pub fn read_bytes(path: &Path, content: impl Read, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("gz")) {
        MultiGzDecoder::new(content).take(max_bytes + 1).read_to_end(&mut bytes).map_err(|error| {
            let problem = format!(
                "its gzip data are damaged or truncated ({error}); if it is not compressed, remove `.gz` from its name"
            );
            io::Error::new(error.kind(), problem)
        })?;
    } else {
        content.take(max_bytes + 1).read_to_end(&mut bytes)?;
    }
    if bytes.len() as u64 > max_bytes {
        let problem = format!("its content is too long: over {} MiB", max_bytes >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, problem));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    #[test]
    fn a_text_is_the_same_with_any_mark_and_line_end() {
        let marked = "\u{feff}Z\u{fc}rich\r1\r";
        let (little, big) = (utf16(marked, u16::to_le_bytes), utf16(marked, u16::to_be_bytes));
        for saved in ["Z\u{fc}rich\n1\n".as_bytes(), marked.as_bytes(), &little, &big] {
            assert_eq!(decode(saved).as_deref(), Ok("Z\u{fc}rich\n1\n"), "{saved:?}");
        }
        // Every reader of lines understands these line ends, so they stay.
        assert_eq!(decode(b"a\r\nb\r\n").as_deref(), Ok("a\r\nb\r\n"));
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn other_encodings_and_binary_files_are_refused_with_their_first_faulty_line() {
        assert_eq!(decode(b"name,ms\r\nParis,1\r\nZ\xfcrich,2\r\n"), Err(NotText { line: 3 }));
        let unmarked = utf16("0,1\n1,2\n", u16::to_le_bytes);
        let (utf32, workbook, gzip) = (b"\xff\xfe\0\0a\0\0\0", b"PK\x03\x04\x14\0", b"\x1f\x8b\x08");
        for content in [unmarked.as_slice(), utf32, workbook, gzip] {
            assert_eq!(decode(content), Err(NotText { line: 1 }), "{content:?}");
        }
    }
}
