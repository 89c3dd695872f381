//! The texts from which a scenario's tree was read, so that a message can quote the place of a value.

use super::error::SourceLocation;
use sim_model::keys::tree::*;

/// The texts a tree was read from.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    list: Vec<Source>,
    /// The preset of the scenario, laid over its own base.
    pub(super) preset: Option<Node>,
}

#[derive(Clone, Debug)]
struct Source {
    label: String,
    text: String,
    kind: SourceKind,
}

/// The kind of a source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceKind {
    /// The scenario file.
    File,
    /// A built-in preset: its values are defaults, which this scenario does not set.
    Preset,
    /// A command-line argument.
    Argument,
}

impl Sources {
    /// Adds a text; its index goes into the spans of the nodes read from it.
    pub fn add(&mut self, kind: SourceKind, label: impl Into<String>, text: impl Into<String>) -> u16 {
        let index = u16::try_from(self.list.len()).unwrap_or(u16::MAX);
        self.list.push(Source { label: label.into(), text: text.into(), kind });
        index
    }

    /// The text of a source.
    pub fn text(&self, source: u16) -> &str {
        self.list.get(usize::from(source)).map_or("", |s| &s.text)
    }

    /// Whether a value at this place is a default rather than something written for this scenario.
    pub fn is_default(&self, span: Span) -> bool {
        self.list.get(usize::from(span.source)).is_some_and(|s| s.kind == SourceKind::Preset)
    }

    /// The value that the preset has at a path, even if the scenario has overridden it.
    pub(super) fn in_preset(&self, path: &str) -> Option<&Node> {
        self.preset.as_ref()?.find(path)
    }

    /// Whether a value was written as `()`, which is read like `None`.
    pub(super) fn is_unit(&self, node: &Node) -> bool {
        let Some(source) = self.list.get(usize::from(node.span.source)) else { return false };
        let argument = source.text.split_once('=').filter(|_| source.kind == SourceKind::Argument);
        let text = argument.map_or(source.text.as_str(), |(_, value)| value.trim());
        let line = text.lines().nth(node.span.line.saturating_sub(1) as usize).unwrap_or("");
        node.value == TreeValue::Null
            && line.chars().nth(node.span.column.saturating_sub(1) as usize) == Some('(')
    }

    /// The readable location of a span.
    pub fn place(&self, span: Span) -> SourceLocation {
        let Some(source) = self.list.get(usize::from(span.source)) else { return SourceLocation::default() };
        if source.kind == SourceKind::Argument || span.line == 0 {
            return SourceLocation::whole(source.label.clone());
        }
        let excerpt = source.text.lines().nth(span.line as usize - 1).unwrap_or("").to_owned();
        SourceLocation { source: source.label.clone(), line: span.line, column: span.column, excerpt }
    }
}
