//! Wraps prose at the terminal's width. Output that goes to a program or a file keeps its lines whole.

use std::io::{self, Write};

/// The width of a list that does not go to a terminal.
pub const LIST_WIDTH: usize = 100;
/// A narrower terminal wraps by itself.
const NARROWEST: usize = 40;

/// The width of the terminal that the output goes to, if it goes to one.
pub fn terminal_width() -> Option<usize> {
    console::Term::stdout()
        .size_checked()
        .map(|(_, columns)| usize::from(columns))
        .filter(|width| *width >= NARROWEST)
}

/// A writer that wraps each line, if it has a width.
pub struct Wrapped<W> {
    inner: W,
    width: Option<usize>,
    /// The line that has not ended yet.
    line: Vec<u8>,
}

impl<W: Write> Wrapped<W> {
    pub fn new(inner: W, width: Option<usize>) -> Self {
        Self { inner, width, line: Vec::new() }
    }
}

impl<W: Write> Write for Wrapped<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(width) = self.width else { return self.inner.write(bytes) };
        self.line.extend_from_slice(bytes);
        while let Some(end) = self.line.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.line.drain(..=end).collect();
            writeln!(self.inner, "{}", wrapped(&String::from_utf8_lossy(&line[..end]), width))?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.write_all(&std::mem::take(&mut self.line))?;
        self.inner.flush()
    }
}

/// Wraps a line. It continues below its second column, if it has one. Rows of wider tables and paths stay whole.
fn wrapped(line: &str, width: usize) -> String {
    let text = line.trim_start();
    let columns: Vec<&str> =
        text.split("  ").map(str::trim_start).filter(|column| !column.is_empty()).collect();
    if line.chars().count() <= width || columns.len() > 2 || line.starts_with("report ") {
        return line.to_owned();
    }
    let second = columns.get(1).and_then(|column| line.rfind(column)).filter(|at| *at <= width / 2);
    let indent = " ".repeat(second.unwrap_or(line.len() - text.len() + 2));
    let options = textwrap::Options::new(width).subsequent_indent(&indent).break_words(false);
    let options = options.word_splitter(textwrap::WordSplitter::NoHyphenation);
    // A number stays with its sign.
    textwrap::fill(&line.replace(" %", "\0%"), options).replace('\0', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prose_goes_on_below_its_column_and_tables_stay_whole() {
        let table = "  base  550 ms (457 to 803 ms)  -26 % (-32 % to -17 %)\n";
        let mut out = Wrapped::new(Vec::new(), Some(40));
        let (name, share) = ("nodes", 60);
        write!(out, "  {name}  1,000 in 16 regions, of which {share} % are home-stakers\n{table}end")
            .expect("memory takes it");
        out.flush().expect("memory takes it");
        let expected =
            format!("  nodes  1,000 in 16 regions, of which\n         60 % are home-stakers\n{table}end");
        assert_eq!(String::from_utf8_lossy(&out.inner), expected);
    }
}
