//! Arguments of calls: literals and distributions, read by the type of their parameter.

use super::users::{UserAccounts, deployer};
use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_primitives::{Address, B256, U256};
use sim_model::kernel::math;
use sim_model::kernel::random::{DrawRng, Zipf, log_normal};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The maximum number of values of a `zipf`, and of bytes of a `random`.
const ZIPF_VALUES_MAX: u64 = 1_000_000;
const RANDOM_BYTES_MAX: u64 = 131_072;
/// The deepest nesting of `one_of`.
const DEPTH_MAX: usize = 16;

/// What a name stands for.
#[derive(Clone, Debug)]
pub(super) enum Name {
    One(Address),
    /// An address for each user.
    PerUser(Arc<[Address]>),
}

/// A value, or how it is drawn.
#[derive(Clone, Debug)]
pub(super) enum Argument {
    Fixed(DynSolValue),
    Sender,
    User,
    /// The user with this number.
    Numbered(u32),
    /// The address that belongs to the user for whom a call is made.
    PerUser(Arc<[Address]>),
    /// The number of the user for whom a call is made.
    Index,
    /// The lowest value in two's complement, and the distance to the highest.
    Uniform(U256, U256),
    Zipf(Zipf),
    /// The median, the logarithm's standard deviation, and the type's maximum.
    LogNormal(f64, f64, U256),
    /// This many random bytes at the start of a word.
    RandomWord(usize),
    RandomBytes(usize),
    OneOf(Vec<Self>),
    /// An array of any length.
    List(Vec<Self>),
    /// A tuple or an array of fixed length, which are encoded alike.
    Tuple(Vec<Self>),
}

/// The user who makes a call, and the call's random numbers.
pub(super) struct Caller<'a> {
    pub sender: Address,
    pub index: u32,
    pub accounts: &'a UserAccounts,
    /// The popularity of users; with `None`, `user` is the one with `index`.
    pub users: Option<&'a Zipf>,
    pub rng: DrawRng,
}

impl Caller<'_> {
    fn word(&mut self) -> U256 {
        U256::from_limbs([(); 4].map(|()| self.rng.next_draw()))
    }
}

/// What the words in arguments refer to.
#[derive(Clone, Copy)]
pub(super) struct ArgumentScope<'a> {
    pub names: &'a BTreeMap<String, Name>,
    pub users: u32,
}

/// Splits at the commas outside brackets and quotes.
fn split(text: &str) -> Vec<&str> {
    let (mut parts, mut from, mut depth, mut is_quoted) = (Vec::new(), 0, 0_i64, false);
    for (at, character) in text.char_indices() {
        match character {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            '(' | '[' => depth += 1,
            ')' | ']' => depth -= 1,
            ',' if depth == 0 => parts.push(text[std::mem::replace(&mut from, at + 1)..at].trim()),
            _ => {}
        }
    }
    parts.extend(Some(text[from..].trim()).filter(|last| !last.is_empty()));
    parts
}

/// The parameters of `name(..)`, if the text is that.
fn parameters<'t>(text: &'t str, name: &str) -> Option<Vec<&'t str>> {
    Some(split(text.strip_prefix(name)?.trim_start().strip_prefix('(')?.strip_suffix(')')?))
}

/// Describes the syntax of a type's values.
fn expected(kind: &DynSolType) -> &'static str {
    match kind {
        DynSolType::Address => {
            "a contract's name, 0x and 40 digits, `sender`, `user`, `user(number)`, `new` or `deployer`"
        }
        DynSolType::Uint(_) | DynSolType::Int(_) => {
            "a number in its range, such as 5, \"1e18\" or \"2 ether\", `index`, `random`, `uniform(low, high)`, \
             `zipf(count, exponent)` or `log_normal(median, p90)`"
        }
        DynSolType::Bool => "true, false or `random`",
        DynSolType::FixedBytes(_) => "0x and two digits per byte, or `random`",
        DynSolType::Bytes => "0x and two digits per byte, or `random(length)`",
        DynSolType::Tuple(_) => "its fields in brackets, in order",
        DynSolType::Array(_) | DynSolType::FixedArray(..) => "its items in brackets",
        _ => "a literal",
    }
}

impl Argument {
    /// Parses an argument for a parameter of this type. The error is a message for the user.
    pub fn parse(text: &str, kind: &DynSolType, scope: ArgumentScope<'_>) -> Result<Self, String> {
        Self::nested(text, kind, scope, 0)
    }

    fn nested(
        written: &str,
        kind: &DynSolType,
        scope: ArgumentScope<'_>,
        depth: usize,
    ) -> Result<Self, String> {
        // Fees elsewhere in a scenario are written in `eth`.
        let is_number = matches!(kind, DynSolType::Uint(_) | DynSolType::Int(_));
        let in_ether = written.replace(" ether", " eth").replace(" eth", " ether");
        let text = if is_number { &in_ether } else { written }.trim();
        let wrong = || format!("`{text}` is not a value of type {kind}; write {}", expected(kind));
        if depth > DEPTH_MAX {
            return Err(format!("arguments can be nested at max {DEPTH_MAX} deep"));
        }
        let inner = |(text, kind): (&str, &DynSolType)| Self::nested(text, kind, scope, depth + 1);
        if let Some(choices) = parameters(text, "one_of").filter(|choices| !choices.is_empty()) {
            return choices
                .into_iter()
                .map(|text| inner((text, kind)))
                .collect::<Result<_, _>>()
                .map(Self::OneOf);
        }
        let items = |kinds: &mut dyn Iterator<Item = &DynSolType>, count: Option<usize>| {
            let within = |open, close| text.strip_prefix(open)?.strip_suffix(close);
            let parts = split(within('[', ']').or_else(|| within('(', ')')).ok_or_else(wrong)?);
            if let Some(count) = count.filter(|count| *count != parts.len()) {
                return Err(format!("{kind} takes {count} values, and `{text}` has {}", parts.len()));
            }
            parts.into_iter().zip(kinds).map(inner).collect::<Result<Vec<_>, _>>()
        };
        let fixed = |address| Self::Fixed(DynSolValue::Address(address));
        let drawn = match (kind, text) {
            (DynSolType::Array(item), _) => Some(Self::List(items(&mut std::iter::repeat(&**item), None)?)),
            (DynSolType::FixedArray(item, count), _) => {
                Some(Self::Tuple(items(&mut std::iter::repeat(&**item), Some(*count))?))
            }
            (DynSolType::Tuple(fields), _) => {
                Some(Self::Tuple(items(&mut fields.iter(), Some(fields.len()))?))
            }
            (DynSolType::String, _) => {
                let quoted =
                    text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).filter(|_| depth > 0);
                Some(Self::Fixed(DynSolValue::String(quoted.unwrap_or(written).to_owned())))
            }
            (DynSolType::Address, "sender") => Some(Self::Sender),
            (DynSolType::Address, "user") => Some(Self::User),
            (DynSolType::Address, "new") => Some(Self::Uniform(U256::ZERO, U256::MAX >> 96)),
            (DynSolType::Address, "deployer") => Some(fixed(deployer())),
            (DynSolType::Address, name) => match parameters(name, "user").as_deref() {
                Some([number]) => {
                    Some(Self::Numbered(count(number, 0, u64::from(scope.users).saturating_sub(1))? as u32))
                }
                _ => scope.names.get(name).map(|named| match named {
                    Name::One(address) => fixed(*address),
                    Name::PerUser(all) => Self::PerUser(Arc::clone(all)),
                }),
            },
            (DynSolType::Bool, "random") => Some(Self::Uniform(U256::ZERO, U256::ONE)),
            (DynSolType::FixedBytes(size), "random") => Some(Self::RandomWord(*size)),
            (DynSolType::Bytes, _) => match parameters(text, "random").as_deref() {
                Some([length]) => Some(Self::RandomBytes(count(length, 0, RANDOM_BYTES_MAX)?)),
                _ => None,
            },
            (DynSolType::Uint(_) | DynSolType::Int(_), _) => Self::number(text, kind, scope)?,
            _ => None,
        };
        drawn.map_or_else(|| kind.coerce_str(text).map(Self::Fixed).map_err(|_| wrong()), Ok)
    }

    /// Parses a distribution of integers; `None` if the text is not one.
    fn number(text: &str, kind: &DynSolType, scope: ArgumentScope<'_>) -> Result<Option<Self>, String> {
        let (is_signed, bits) = match kind {
            DynSolType::Int(bits) => (true, *bits),
            DynSolType::Uint(bits) => (false, *bits),
            _ => return Ok(None),
        };
        let max = U256::MAX >> (256 - bits + usize::from(is_signed));
        let word = |text: &str| {
            let value = kind.coerce_str(text).ok().and_then(|value| value.as_word());
            value
                .map(|word| U256::from_be_bytes(word.0))
                .ok_or_else(|| format!("`{text}` is not a number of type {kind}"))
        };
        // Flipping the sign bit orders signed numbers like unsigned ones.
        let rank = |word: U256| word ^ (U256::from(is_signed) << 255);
        let fit = |values: usize| match U256::from(values) <= max.saturating_add(U256::ONE) {
            true => Ok(()),
            false => Err(format!("`{text}` has {values} values, more than {kind} holds")),
        };
        let takes = |name: &str| parameters(text, name);
        Ok(Some(
            match (
                text,
                takes("uniform").as_deref(),
                takes("zipf").as_deref(),
                takes("log_normal").as_deref(),
            ) {
                ("index", ..) => fit(scope.users as usize).map(|()| Self::Index)?,
                ("random", ..) if is_signed => Self::Uniform(!max, U256::MAX >> (256 - bits)),
                ("random", ..) => Self::Uniform(U256::ZERO, max),
                (_, Some([low, high]), ..) => {
                    let (low, high) = (word(low)?, word(high)?);
                    if rank(low) > rank(high) {
                        return Err(format!("in `{text}`, the low end is above the high end"));
                    }
                    Self::Uniform(low, high.wrapping_sub(low))
                }
                (_, _, Some([values, exponent]), _) => {
                    let values = count(values, 1, ZIPF_VALUES_MAX)?;
                    fit(values)?;
                    let exponent = exponent.parse().ok().filter(|exponent| (0.0..=10.0).contains(exponent));
                    let zipf = exponent.and_then(|exponent| Zipf::new(values, exponent).ok());
                    Self::Zipf(
                        zipf.ok_or_else(|| format!("in `{text}`, the exponent must be between 0 and 10"))?,
                    )
                }
                (.., Some([median, p90])) => {
                    let (median, p90) = (word(median)?, word(p90)?);
                    if median.is_zero() || median > p90 || p90 > max {
                        return Err(format!(
                            "in `{text}`, the median must be positive and the p90 at min as large"
                        ));
                    }
                    let (median, p90) = (float(median), float(p90));
                    Self::LogNormal(median, math::ln(p90 / median) / math::normal_quantile(0.9), max)
                }
                _ => return Ok(None),
            },
        ))
    }

    /// The user that it names by number.
    pub fn numbered(&self) -> Option<u32> {
        if let Self::Numbered(index) = self { Some(*index) } else { None }
    }

    /// Whether it depends on the user, so that a set-up call is made once for each.
    pub fn names_user(&self) -> bool {
        match self {
            Self::User | Self::PerUser(_) | Self::Index => true,
            Self::OneOf(all) | Self::List(all) | Self::Tuple(all) => all.iter().any(Self::names_user),
            _ => false,
        }
    }

    /// Draws its value. Numbers, addresses and flags are all one word in the encoding.
    pub fn draw(&self, caller: &mut Caller<'_>) -> DynSolValue {
        let word = |word: U256| DynSolValue::Uint(word, 256);
        match self {
            Self::Fixed(value) => value.clone(),
            Self::Sender => DynSolValue::Address(caller.sender),
            Self::User => {
                let drawn = caller.users.map(|users| users.sample(caller.rng.next_draw()) as u32);
                DynSolValue::Address(caller.accounts.user(drawn.unwrap_or(caller.index)))
            }
            Self::Numbered(index) => DynSolValue::Address(caller.accounts.user(*index)),
            Self::PerUser(all) => DynSolValue::Address(all[caller.index as usize % all.len()]),
            Self::Index => word(U256::from(caller.index)),
            Self::Uniform(low, span) => {
                let bits = caller.word();
                word(low.wrapping_add(span.checked_add(U256::ONE).map_or(bits, |values| bits % values)))
            }
            Self::Zipf(zipf) => word(U256::from(zipf.sample(caller.rng.next_draw()))),
            Self::LogNormal(median, sigma, max) => {
                word(whole(log_normal(caller.rng.next_draw(), *median, *sigma)).min(*max))
            }
            Self::RandomWord(size) => DynSolValue::FixedBytes(
                B256::right_padding_from(&caller.word().to_be_bytes::<32>()[..*size]),
                *size,
            ),
            Self::RandomBytes(length) => {
                let words = std::iter::repeat_with(|| caller.rng.next_draw().to_be_bytes());
                DynSolValue::Bytes(words.flatten().take(*length).collect())
            }
            Self::OneOf(all) => all[caller.rng.below(all.len() as u64) as usize].draw(caller),
            Self::List(all) => DynSolValue::Array(all.iter().map(|item| item.draw(caller)).collect()),
            Self::Tuple(all) => DynSolValue::Tuple(all.iter().map(|item| item.draw(caller)).collect()),
        }
    }
}

fn count(text: &str, min: u64, max: u64) -> Result<usize, String> {
    let count = text.parse::<u64>().ok().filter(|count| (min..=max).contains(count));
    count
        .map(|count| count as usize)
        .ok_or_else(|| format!("`{text}` is not a whole number from {min} to {max}"))
}

/// Converts with exact operations only, so that the result is the same on every platform.
fn float(word: U256) -> f64 {
    word.as_limbs().iter().rev().fold(0.0, |high, limb| high * 18_446_744_073_709_551_616.0 + *limb as f64)
}

/// The nearest integer, saturating.
fn whole(number: f64) -> U256 {
    let (mut rest, mut shift) = (number, 0);
    while rest >= 1e38 && shift < 256 {
        (rest, shift) = (rest / 65_536.0, shift + 16);
    }
    U256::from(rest.round() as u128).saturating_shl(shift)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::kernel::random::Purpose;

    fn user(index: u32) -> Address {
        UserAccounts::default().user(index)
    }

    fn parsed(text: &str, kind: &str) -> Result<Argument, String> {
        let names = BTreeMap::from([("token".to_owned(), Name::One(Address::repeat_byte(7)))]);
        Argument::parse(text, &kind.parse().unwrap(), ArgumentScope { names: &names, users: 300 })
    }

    fn drawn(text: &str, kind: &str, seed: u64) -> Vec<u8> {
        let rng = DrawRng::new(seed, Purpose::CONTENT, 0);
        let value = parsed(text, kind).unwrap().draw(&mut Caller {
            sender: user(4),
            index: 4,
            accounts: &UserAccounts::default(),
            users: None,
            rng,
        });
        value.abi_encode()
    }

    #[test]
    fn nested_arguments_are_encoded_as_their_literals_are() {
        let kind = "(address[],uint16[2],string,(bytes,int16))";
        let literal = format!("([{}, {}], [4, 2], \"a, b\", (0x01, -3))", Address::repeat_byte(7), user(4));
        let expected = kind.parse::<DynSolType>().unwrap().coerce_str(&literal).unwrap().abi_encode();
        let text = r#"[[token, sender], [index, one_of(2)], "a, b", (0x01, uniform(-3, -3))]"#;
        assert_eq!(drawn(text, kind, 1), expected);
    }

    #[test]
    fn distributions_have_their_ranges_and_percentiles() {
        let sample = |text: &str| {
            let mut all: Vec<U256> =
                (0..2_000).map(|n| U256::from_be_slice(&drawn(text, "uint256", n))).collect();
            all.sort_unstable();
            [0, 1_000, 1_800, 1_999].map(|rank| float(all[rank]))
        };
        let uniform = sample("uniform(10, 19)");
        assert_eq!([uniform[0], uniform[3]], [10.0, 19.0]);
        assert_eq!(sample("zipf(5, 2)")[1], 0.0, "the first of five has 68 %");
        // The standard errors of these percentiles are 2.4 % and 3.3 %.
        let [_, median, p90, _] = sample("log_normal(1e50, 3e50)");
        assert!((median / 1e50 - 1.0).abs() < 0.1 && (p90 / 3e50 - 1.0).abs() < 0.13, "{median} {p90}");
    }

    #[test]
    fn values_outside_their_type_are_refused() {
        for (text, kind, words) in [
            ("256", "uint8", "not a value of type uint8"),
            ("-1", "uint256", "not a value of type uint256"),
            ("user", "uint256", "not a value of type uint256"),
            ("tokn", "address", "a contract's name"),
            ("uniform(5, 4)", "uint256", "above the high end"),
            ("uniform(1, 300)", "uint8", "`300` is not a number of type uint8"),
            ("index", "uint8", "300 values"),
            ("[1, 2]", "uint8[3]", "takes 3 values"),
            ("random(9999999)", "bytes", "from 0 to 131072"),
        ] {
            let problem = parsed(text, kind).unwrap_err();
            assert!(problem.contains(words), "{text}: {problem}");
        }
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces = [
            "one_of(",
            "uniform(",
            "zipf(",
            "log_normal(",
            "random",
            "(",
            ")",
            "[",
            "]",
            ",",
            "\"",
            "1",
            "-",
            "1e80",
            "0x",
            "é",
            " ",
        ];
        let mut accepted = 0;
        for seed in 0..4_000 {
            let mut rng = DrawRng::new(seed, Purpose::CONTENT, 0);
            let text: String =
                (0..=rng.below(7)).map(|_| pieces[rng.below(pieces.len() as u64) as usize]).collect();
            for kind in ["int8", "uint256[]", "(bool,bytes)", "bytes4"]
                .into_iter()
                .filter(|kind| parsed(&text, kind).is_ok())
            {
                accepted += usize::from(
                    kind.parse::<DynSolType>().unwrap().abi_decode(&drawn(&text, kind, seed)).is_ok(),
                );
            }
        }
        assert!(accepted > 50, "{accepted}");
    }
}
