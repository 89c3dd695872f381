//! Terminal output. Everything that the program writes to users passes here, progress included: text from files, nodes
//! and arguments is displayed literally, and never controls the terminal.

use indicatif::{ProgressDrawTarget, TermLike};
use std::borrow::Cow;
use std::fmt::Write as _;
use std::io::{self, ErrorKind, Write};
use std::sync::Mutex;

/// Asks for progress as JSON, a line each time it is drawn: `{"progress":["...", ...]}`.
const PROGRESS_VARIABLE: &str = "LIGHTCONE_PROGRESS";
/// Progress lines per second.
const LINES_HZ: u8 = 5;
/// Characters in such a line.
const LINE_WIDTH: u16 = 120;

/// A text with its control characters, including bidirectional ones, escaped as in JSON: `\u001b`.
/// Newlines and tabs stay.
pub fn shown(text: &str) -> Cow<'_, str> {
    let steers = |c: char| {
        (c.is_control() && c != '\n' && c != '\t')
            || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    if !text.contains(steers) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if steers(c) {
            let _ = write!(out, "\\u{:04x}", u32::from(c));
        } else {
            out.push(c);
        }
    }
    Cow::Owned(out)
}

/// A writer that escapes its text; see [`shown`].
pub struct Shown<W> {
    inner: W,
    /// Whether to continue silently after the pipe is closed.
    is_patient: bool,
}

impl<W: Write> Shown<W> {
    /// Wraps `inner`. If `is_patient`, a closed pipe is not an error.
    pub fn new(inner: W, is_patient: bool) -> Self {
        Self { inner, is_patient }
    }

    fn unless_gone<T>(&self, result: io::Result<T>, instead: T) -> io::Result<T> {
        match result {
            Err(error) if self.is_patient && error.kind() == ErrorKind::BrokenPipe => Ok(instead),
            result => result,
        }
    }
}

impl<W: Write> Write for Shown<W> {
    /// Texts arrive whole, as formatting gives them.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(bytes);
        let written = self.inner.write_all(shown(&text).as_bytes());
        self.unless_gone(written.map(|()| bytes.len()), bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let flushed = self.inner.flush();
        self.unless_gone(flushed, ())
    }
}

/// The standard error stream. What cannot be written there is lost, but the exit code remains.
pub fn stderr() -> Shown<io::Stderr> {
    Shown::new(io::stderr(), true)
}

/// Where progress is drawn: in a terminal, line by line for a program that asks for it, or nowhere.
pub fn progress(quiet: bool) -> ProgressDrawTarget {
    if quiet {
        ProgressDrawTarget::hidden()
    } else if is_json() {
        ProgressDrawTarget::term_like_with_hz(Box::new(Lines::default()), LINES_HZ)
    } else {
        // Hidden if the stream is not a terminal.
        ProgressDrawTarget::stderr()
    }
}

fn is_json() -> bool {
    std::env::var_os(PROGRESS_VARIABLE).is_some_and(|value| value == "json")
}

/// The characters in a line of progress.
pub fn progress_width() -> usize {
    if is_json() { LINE_WIDTH } else { console::Term::stderr().size().1 }.into()
}

/// A terminal that writes each frame as a line of JSON.
#[derive(Debug, Default)]
struct Lines {
    picture: Mutex<Vec<String>>,
}

impl TermLike for Lines {
    fn width(&self) -> u16 {
        LINE_WIDTH
    }

    fn height(&self) -> u16 {
        u16::MAX
    }

    fn move_cursor_up(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn move_cursor_down(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn move_cursor_right(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn move_cursor_left(&self, _: usize) -> io::Result<()> {
        Ok(())
    }

    fn write_line(&self, text: &str) -> io::Result<()> {
        self.write_str(text)
    }

    fn write_str(&self, text: &str) -> io::Result<()> {
        // The rest of a line is filled with blanks.
        if !text.trim().is_empty() {
            self.picture.lock().map_err(|_| ErrorKind::Other)?.push(text.trim_end().to_owned());
        }
        Ok(())
    }

    fn clear_line(&self) -> io::Result<()> {
        Ok(())
    }

    fn flush(&self) -> io::Result<()> {
        let picture = std::mem::take(&mut *self.picture.lock().map_err(|_| ErrorKind::Other)?);
        writeln!(stderr(), "{}", serde_json::json!({ "progress": picture }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_steers_a_terminal_is_shown_and_all_else_stays() {
        let plain = "Größe: 5 µs\t10 %\n日本語 \u{1f600}";
        assert!(matches!(shown(plain), Cow::Borrowed(text) if text == plain));
        let coloured = "\u{1b}[31mred\u{1b}[0m\r\u{7}\u{9b}2J\u{202e}x";
        assert_eq!(shown(coloured), "\\u001b[31mred\\u001b[0m\\u000d\\u0007\\u009b2J\\u202ex");
        let mut out = Shown::new(Vec::new(), false);
        let name = "a\u{1b}c";
        write!(out, "arm {name}: {}", name.len()).expect("memory takes it");
        assert_eq!(out.inner, b"arm a\\u001bc: 3");
    }

    /// A pipe whose reader has gone.
    struct Closed;

    impl Write for Closed {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(ErrorKind::BrokenPipe.into())
        }

        fn flush(&mut self) -> io::Result<()> {
            Err(ErrorKind::BrokenPipe.into())
        }
    }

    #[test]
    fn work_that_leaves_files_goes_on_when_nobody_reads() {
        assert!(writeln!(Shown::new(Closed, true), "warning").is_ok());
        assert!(Shown::new(Closed, true).flush().is_ok());
        assert!(writeln!(Shown::new(Closed, false), "warning").is_err());
    }
}
