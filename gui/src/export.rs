//! Writes exported files: numbers as CSV, drawings as SVG, and screenshots as PNG.
//!
//! Must never be true: that a panel writes files itself, or that an existing file is overwritten.

mod picture;

pub use picture::Pictures;

use crate::browser;
use std::fs::{File, create_dir_all};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The name of the folder that exports go to.
pub const FOLDER: &str = if cfg!(target_family = "wasm") { "Downloads" } else { "exports" };

/// An export format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// A screenshot.
    Png,
    /// The drawing.
    Svg,
    /// The numbers.
    Csv,
}

impl Form {
    /// All.
    pub const ALL: [Self; 3] = [Self::Png, Self::Svg, Self::Csv];

    /// Its menu label.
    pub fn name(self) -> &'static str {
        match self {
            Self::Png => "Image (PNG)",
            Self::Svg => "Vector image (SVG)",
            Self::Csv => "Data (CSV)",
        }
    }
}

/// Writes a file, adding a number to its name if that is taken. A browser downloads it.
///
/// # Errors
/// The folder or the file cannot be made or written; the message names it.
pub fn write(folder: &Path, name: &str, bytes: &[u8]) -> Result<PathBuf, String> {
    if let Some(browser) = browser::browser() {
        browser.download(name, bytes);
        return Ok(name.into());
    }
    create_dir_all(folder).map_err(|e| format!("{}: {e}", folder.display()))?;
    let (stem, ending) = name.rsplit_once('.').unwrap_or((name, ""));
    for number in 1..10_000 {
        let name = if number == 1 { name.to_owned() } else { format!("{stem}-{number}.{ending}") };
        let path = folder.join(name);
        match File::create_new(&path) {
            Ok(mut file) => {
                file.write_all(bytes).map_err(|e| format!("{}: {e}", path.display()))?;
                return Ok(path);
            }
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(format!("{}: {error}", path.display())),
        }
    }
    Err(format!("{}: there are 9,999 files named {stem} already", folder.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_there_is_not_overwritten() {
        let folder = std::env::temp_dir().join(format!("lightcone-exports-{}", std::process::id()));
        let first = write(&folder, "a.csv", b"1").expect("written");
        let second = write(&folder, "a.csv", b"2").expect("written");
        assert_ne!(first, second);
        assert_eq!(std::fs::read(first).expect("there"), b"1");
        assert_eq!(std::fs::read(second).expect("there"), b"2");
        std::fs::remove_dir_all(&folder).expect("it was made here");
        let message = write(Path::new("/proc/nowhere"), "a.csv", b"").expect_err("no such folder");
        assert!(message.contains("/proc/nowhere"), "{message}");
    }
}
