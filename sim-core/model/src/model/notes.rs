//! The question and the notes of a scenario file, from its header comment.

/// The contents of a comment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Notes {
    /// The question, whole, without the word `Question:`; empty if none is asked.
    pub question: String,
    /// The other paragraphs.
    pub paragraphs: Vec<String>,
}

/// A line at least this long was wrapped, and continues on the next, characters.
const WRAPPED_MIN: usize = 60;
/// Labels that begin a paragraph, before a colon.
const LABELS: [&str; 10] =
    ["Question", "Prediction", "Found", "Answer", "Method", "Command", "Run time", "Needs", "Source", "Note"];

impl Notes {
    /// Reads the lines of a comment.
    pub fn of(comment: &str) -> Self {
        let mut paragraphs: Vec<String> = Vec::new();
        let mut before = 0;
        for line in comment.lines().map(str::trim) {
            let is_open = |last: &String| last.starts_with("Question:") && !last.ends_with('?');
            let ends_question = before > 0 && line.ends_with('?') && paragraphs.last().is_some_and(is_open);
            let goes_on = (before >= WRAPPED_MIN || ends_question) && !line.is_empty() && !begins(line);
            before = line.chars().count();
            match paragraphs.last_mut() {
                Some(last) if goes_on => {
                    last.push(' ');
                    last.push_str(line);
                }
                _ => paragraphs.push(line.to_owned()),
            }
        }
        paragraphs.retain(|paragraph| !paragraph.is_empty());
        let asked = paragraphs.iter().position(|paragraph| paragraph.starts_with("Question:"));
        let question = match asked {
            Some(at) => paragraphs.remove(at)["Question:".len()..].trim().to_owned(),
            None => String::new(),
        };
        Self { question, paragraphs }
    }
}

/// Whether the line begins a paragraph or a list item.
fn begins(line: &str) -> bool {
    let labelled =
        line.split_once(':').is_some_and(|(head, _)| LABELS.iter().any(|label| head.starts_with(label)));
    let item = line.split_once(' ').is_some_and(|(mark, _)| {
        matches!(mark, "-" | "*" | "•")
            || mark.strip_suffix(['.', ')']).is_some_and(|n| n.parse::<u32>().is_ok())
    });
    labelled || item
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broken_lines_are_joined_and_lists_stay_lists() {
        let comment = "Question: the same people and the same liquidity, on one chain or on N rollups: what does it\n\
                       take to keep them together?\n\
                       Prediction, written before the first run: little.\n\
                       \n\
                       - one item that is long enough to have been broken at the end of its line\n\
                       - another\n\
                       and a line";
        let notes = Notes::of(comment);
        assert!(
            notes.question.starts_with("the same people")
                && notes.question.ends_with("does it take to keep them together?")
        );
        assert_eq!(notes.paragraphs.len(), 4, "{notes:?}");
        assert_eq!(notes.paragraphs[3], "and a line");
        assert_eq!(Notes::of(""), Notes::default());
        assert_eq!(Notes::of("Question: does it\nhelp?\nOr not?").question, "does it help?");
        assert_eq!(Notes::of("Found: no").question, "");
    }
}
