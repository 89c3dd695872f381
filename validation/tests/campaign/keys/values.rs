//! Other values for a key, by its type.

use super::schema::{Key, Type};
use sim_core::ScenarioError;
use sim_core::explain::NumberKind;
use sim_model::keys::tree::{Node, Span, TreeValue};

/// A name that nothing has. Its refusal lists the names that exist.
const UNKNOWN: &str = "Zzz";
/// The suffixes of the keys that choose among hardware classes, regions or fleets.
const SUBSETS: [&str; 4] = [".of.hardware", ".region", ".regions", ".between"];
/// The maximum number of names or choices that are tried.
const NAMES_MAX: usize = 4;
/// Extreme values are at most this far from the scenario's. Counts stay closer, because they take memory.
const QUANTITY_REACH: u64 = 1_000_000;
const COUNT_REACH: u64 = 256;
/// Halvings of the distance to a value that is refused.
const BISECTIONS: usize = 7;

/// Whether the scenario accepts a value for the key.
pub type Accepts<'a> = &'a dyn Fn(&str) -> Result<(), ScenarioError>;

/// One valid value that clearly differs from the scenario's, if the key takes a number.
pub fn nearby(key: &Key, accepts: Accepts<'_>) -> Option<String> {
    let Type::Number(kind) = key.takes else { return None };
    let current = own_number(key, kind);
    let usual = current.filter(|number| *number > 0).unwrap_or_else(|| example(kind));
    let values = [usual.saturating_mul(2), usual / 2, usual, usual / 100, usual.saturating_mul(100)];
    let others = values.into_iter().filter(|value| Some(*value) != current);
    others.map(|value| written(kind, value)).find(|value| accepts(value).is_ok())
}

/// The valid values that differ most from the scenario's: the extremes of a number, and other flags, choices and names.
pub fn extremes(key: &Key, accepts: Accepts<'_>) -> Vec<String> {
    let current = key.value.as_ref().map(Node::to_ron).unwrap_or_default();
    let others = match &key.takes {
        Type::Number(kind) => return bounds(key, *kind, accepts),
        Type::Flag if current.is_empty() && key.is_set => vec![true.to_string(), false.to_string()],
        Type::Flag => vec![(current != "true").to_string()],
        Type::Choice(all) => {
            let name = |value: &str| value.split('(').next().map(str::to_owned);
            all.iter().filter(|value| name(value) != name(&current)).cloned().collect()
        }
        Type::Name(pattern) => match accepts(&pattern.replace('@', UNKNOWN)) {
            // A label.
            Ok(()) => Vec::new(),
            // By default these take all, and there is only one.
            Err(error)
                if error.details().allowed.len() == 1
                    && SUBSETS.iter().any(|end| key.path.ends_with(end)) =>
            {
                Vec::new()
            }
            Err(error) => {
                let names = error.details().allowed.iter().filter(|name| !is_only(key.value.as_ref(), name));
                names.map(|name| pattern.replace('@', name)).collect()
            }
        },
    };
    others.into_iter().filter(|value| accepts(value).is_ok()).take(NAMES_MAX).collect()
}

/// Whether a value is this name, or a list or map of only this name.
fn is_only(value: Option<&Node>, name: &str) -> bool {
    match value.map(|node| &node.value) {
        Some(TreeValue::Text(text)) => text == name,
        Some(TreeValue::List(items)) => matches!(&items[..], [item] if is_only(Some(item), name)),
        Some(TreeValue::Map(entries)) => matches!(&entries[..], [entry] if entry.key == name),
        _ => false,
    }
}

fn bounds(key: &Key, kind: NumberKind, accepts: Accepts<'_>) -> Vec<String> {
    let current = own_number(key, kind);
    let is_valid = |value: u64| accepts(&written(kind, value)).is_ok();
    let usual = current.filter(|number| *number > 0).unwrap_or_else(|| example(kind));
    // The example of a factor is a half, and some factors begin at 1.
    let examples =
        || [usual, usual / 100, usual * 100, usual * 2].into_iter().find(|number| is_valid(*number));
    let Some(valid) = current.filter(|number| *number > 0).or_else(examples).or(current) else {
        return Vec::new();
    };
    let reach = if kind == NumberKind::Whole { COUNT_REACH } else { QUANTITY_REACH };
    let towards = |extreme: u64| {
        if is_valid(extreme) {
            return extreme;
        }
        let (mut good, mut bad) = (valid, extreme);
        for _ in 0..BISECTIONS {
            let middle = round(((u128::from(good) + 1) * (u128::from(bad) + 1)).isqrt() as u64 - 1);
            *(if is_valid(middle) { &mut good } else { &mut bad }) = middle;
        }
        good
    };
    // Zero often means no limit, so the tightest limit lies above it.
    let mut ends = [0, 1, usual.saturating_mul(reach)].map(towards).to_vec();
    ends.dedup();
    ends.into_iter().filter(|value| Some(*value) != current).map(|value| written(kind, value)).collect()
}

/// Rounds to three significant digits.
fn round(value: u64) -> u64 {
    let step = 10u64.pow(value.checked_ilog10().unwrap_or(0).saturating_sub(2));
    (value + step / 2) / step * step
}

fn own_number(key: &Key, kind: NumberKind) -> Option<u64> {
    kind.parse(key.value.as_ref()?).ok()
}

fn example(kind: NumberKind) -> u64 {
    match kind {
        NumberKind::Quantity(dimension) => dimension.parse(dimension.example).expect("an example"),
        NumberKind::Whole => 2,
    }
}

pub fn written(kind: NumberKind, value: u64) -> String {
    kind.node(value, Span::default()).to_ron()
}
