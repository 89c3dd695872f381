//! From `lightcone-run/2` to `lightcone-run/3`, in which a warning has a field for its kind.

use super::fields::RonFields;
use sim_model::records::warnings::RunWarning;
use sim_report::warnings::RunWarningKind;

pub(super) const FORMAT: &str = "lightcone-run/2";

/// Rewrites the outcome of a finished run.
pub(super) fn upgrade(done: &mut RonFields) -> Option<()> {
    let texts: Vec<String> = done.get("warnings")?;
    let warning =
        |text: &String| tagged(text).unwrap_or_else(|| RunWarning::new(RunWarningKind::Other, text));
    done.set("warnings", &texts.iter().map(warning).collect::<Vec<_>>())
}

/// From release 0.4.0 on, a warning ended with its kind, as in `Calls revert. [reverts]`.
fn tagged(text: &str) -> Option<RunWarning> {
    let (message, name) = text.strip_suffix(']')?.rsplit_once(" [")?;
    let is_name = name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    is_name.then(|| RunWarning::new(RunWarningKind::named(name), message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migrate;

    #[test]
    fn warnings_get_the_kind_that_they_end_with_and_the_other_fields_stay() {
        let body = r#"(missing:{"a":censored},outcome:Done(digest:"d",warnings:["Calls revert. [reverts]","See [1]"]))"#;
        let run = RonFields::read(&migrate::run(FORMAT, body).unwrap()).unwrap();
        let done = RonFields::read(run.text("outcome").unwrap()).unwrap();
        let expected = [
            RunWarning::new(RunWarningKind::Reverts, "Calls revert."),
            RunWarning::new(RunWarningKind::Other, "See [1]"),
        ];
        assert_eq!(done.get::<Vec<RunWarning>>("warnings").unwrap(), expected);
        assert_eq!((run.text("missing"), done.text("digest")), (Some(r#"{"a":censored}"#), Some(r#""d""#)));
    }
}
