//! Reading users' text files: scenarios, sweeps and every table they name.

use parallel_evm::text::{self, NotText};
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::Path;
use thiserror::Error;

/// Why a text file cannot be read. The message does not name the file.
#[derive(Debug, Error)]
pub enum TextFileError {
    /// The file does not exist.
    #[error("there is no such file")]
    Absent,
    /// A folder, a pipe, a device.
    #[error("it is {0}, not a file")]
    NotAFile(&'static str),
    /// It exceeds the size limit.
    #[error("the file is too long: over {0} MiB")]
    TooLong(u64),
    /// Another encoding, or no text at all.
    #[error(transparent)]
    NotText(#[from] NotText),
    /// The operating system reported an error.
    #[error("the file cannot be read: {0}")]
    Unreadable(String),
}

impl From<io::Error> for TextFileError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::NotFound => Self::Absent,
            ErrorKind::PermissionDenied => Self::Unreadable("permission denied".to_owned()),
            _ => Self::Unreadable(error.to_string()),
        }
    }
}

/// The text of a scenario or sweep of at most `most_bytes`. These are never compressed.
///
/// # Errors
/// See [`TextFileError`].
pub fn read(path: &Path, most_bytes: u64) -> Result<String, TextFileError> {
    Ok(text::decode(&bytes(path, most_bytes)?)?)
}

/// The most that any gzip file may expand to.
const DECOMPRESSED_MAX_BYTES: u64 = 1 << 30;

/// The text of a data file, from its contents, which its `name` may mark as compressed.
pub(super) fn decode(name: &str, contents: Vec<u8>, most_bytes: u64) -> Result<String, TextFileError> {
    let most_bytes = most_bytes.min(DECOMPRESSED_MAX_BYTES.max(contents.len() as u64));
    let contents = text::read_bytes(Path::new(name), io::Cursor::new(contents), most_bytes)?;
    Ok(text::decode(&contents)?)
}

/// The contents of a file of at most `most_bytes`.
pub(super) fn bytes(path: &Path, most_bytes: u64) -> Result<Vec<u8>, TextFileError> {
    // Checked before opening, because opening a pipe would wait for a writer.
    let about = fs::metadata(path)?;
    if !about.is_file() {
        return Err(TextFileError::NotAFile(if about.is_dir() { "a folder" } else { "a device or pipe" }));
    }
    let too_long = TextFileError::TooLong(most_bytes >> 20);
    if about.len() > most_bytes {
        return Err(too_long);
    }
    let mut content = Vec::with_capacity(usize::try_from(about.len()).unwrap_or(0) + 1);
    File::open(path)?.take(most_bytes + 1).read_to_end(&mut content)?;
    if content.len() as u64 > most_bytes {
        return Err(too_long);
    }
    Ok(content)
}
