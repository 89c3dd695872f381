//! A scenario's text as a tree in which every value remembers where it was written.
//!
//! Both notations (RON and JSON) become the same tree; presets, overrides and arms are merged in it, so
//! that an error found after merging still points at the file, preset or argument the value came from.

/// Where a value was written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Span {
    /// Index into the sources of the scenario.
    pub source: u16,
    /// Line from 1; 0 for none.
    pub line: u32,
    /// Column from 1, in characters.
    pub column: u32,
}

/// A value and its place.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// The value.
    pub value: TreeValue,
    /// Where it was written.
    pub span: Span,
}

/// What can be written.
#[derive(Clone, Debug, PartialEq)]
pub enum TreeValue {
    /// `()`, `None` of JSON (`null`).
    Null,
    /// `true`, `false`.
    Bool(bool),
    /// A number, as written (underscores removed).
    Number(String),
    /// A string.
    Text(String),
    /// `[..]`, or a tuple.
    List(Vec<Node>),
    /// `{..}`, or `(field: ..)`.
    Map(Vec<MapEntry>),
    /// `Name` or `Name(..)`.
    Variant(String, Option<Box<Node>>),
}

/// One entry of a map.
#[derive(Clone, Debug, PartialEq)]
pub struct MapEntry {
    /// Key or field name.
    pub key: String,
    /// Where the key was written.
    pub span: Span,
    /// Its value.
    pub value: Node,
}

impl Node {
    /// A value with a place.
    pub fn new(value: TreeValue, span: Span) -> Self {
        Self { value, span }
    }

    /// The entry of a map, looking through an enum's name.
    pub fn get(&self, key: &str) -> Option<&Node> {
        match &self.value {
            TreeValue::Map(entries) => {
                entries.iter().find(|e| e.key == key).map(|e| &e.value).or_else(|| match entries.as_slice() {
                    // JSON's form of an enum: {"Gossipsub": {..}}.
                    [only] if starts_upper(&only.key) => only.value.get(key),
                    _ => None,
                })
            }
            TreeValue::Variant(name, Some(inner)) if name == key => Some(inner),
            TreeValue::Variant(_, Some(inner)) => inner.get(key),
            // A change of every item leaves the first one with the value.
            TreeValue::List(items) if key == "*" => items.first(),
            TreeValue::List(items) => items.get(position_of(items, key)?),
            _ => None,
        }
    }

    /// The entries of a map, or nothing.
    pub fn entries(&self) -> &[MapEntry] {
        match &self.value {
            TreeValue::Map(entries) => entries,
            _ => &[],
        }
    }

    /// The node at a dotted path, or the closest ancestor that was written.
    pub fn nearest(&self, path: &str) -> &Node {
        let mut node = self;
        let mut rest = path;
        while !rest.is_empty() {
            // A key may itself contain dots (a file name), so try the longest first.
            let step = cuts(rest).find_map(|cut| node.get(&rest[..cut]).map(|next| (next, cut)));
            let Some((next, cut)) = step else { break };
            node = next;
            rest = rest[cut..].trim_start_matches('.');
        }
        node
    }

    /// The node at a dotted path.
    pub fn find(&self, path: &str) -> Option<&Node> {
        path.split('.').try_fold(self, |node, key| node.get(key))
    }

    /// A description of this kind of value, for messages.
    pub fn describe(&self) -> String {
        match &self.value {
            TreeValue::Null => "nothing".into(),
            TreeValue::Bool(b) => format!("`{b}`"),
            TreeValue::Number(n) => format!("the number {n}"),
            TreeValue::Text(t) => format!("the text \"{}\"", shorten(t)),
            TreeValue::List(_) => "a list".into(),
            TreeValue::Map(_) => "a group of fields".into(),
            TreeValue::Variant(name, _) => format!("`{}`", shorten(name)),
        }
    }

    /// The text of a string, or the name of an enum value without payload.
    pub fn as_text(&self) -> Option<&str> {
        match &self.value {
            TreeValue::Text(t) => Some(t),
            TreeValue::Variant(name, None) => Some(name),
            _ => None,
        }
    }

    /// Writes the value on one line, in RON.
    pub fn to_ron(&self) -> String {
        let list = |items: &[Node]| items.iter().map(Node::to_ron).collect::<Vec<_>>().join(", ");
        match &self.value {
            TreeValue::Null => "()".into(),
            TreeValue::Bool(b) => b.to_string(),
            TreeValue::Number(n) => n.clone(),
            TreeValue::Text(t) => format!("{t:?}"),
            TreeValue::List(items) => format!("[{}]", list(items)),
            TreeValue::Map(entries) => {
                let names = entries.iter().all(|e| is_identifier(&e.key));
                let field = |e: &MapEntry| {
                    let key = if names { e.key.clone() } else { format!("{:?}", e.key) };
                    format!("{key}: {}", e.value.to_ron())
                };
                let fields: Vec<_> = entries.iter().map(field).collect();
                let (open, close) = if names { ("(", ")") } else { ("{", "}") };
                format!("{open}{}{close}", fields.join(", "))
            }
            TreeValue::Variant(name, None) => name.clone(),
            TreeValue::Variant(name, Some(inner)) => match &inner.value {
                TreeValue::Map(entries) if entries.iter().all(|e| is_identifier(&e.key)) => {
                    format!("{name}{}", inner.to_ron())
                }
                _ => format!("{name}({})", inner.to_ron()),
            },
        }
    }
}

/// The position in a list that a step of a path names: its number, or that of the item with this `name`.
pub fn position_of(items: &[Node], key: &str) -> Option<usize> {
    let is_named = |item: &Node| item.get("name").and_then(Node::as_text) == Some(key);
    key.parse().ok().or_else(|| items.iter().position(is_named))
}

fn is_identifier(key: &str) -> bool {
    key.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Byte offsets at which a dotted path may be cut, the longest first.
fn cuts(path: &str) -> impl Iterator<Item = usize> + '_ {
    std::iter::once(path.len()).chain(path.rmatch_indices('.').map(|(i, _)| i))
}

/// Whether a name looks like an enum's rather than a field's.
pub fn starts_upper(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_uppercase())
}

/// A text truncated for a message.
pub fn shorten(text: &str) -> String {
    const KEEP: usize = 60;
    if text.chars().count() <= KEEP {
        text.to_owned()
    } else {
        text.chars().take(KEEP).chain("...".chars()).collect()
    }
}
