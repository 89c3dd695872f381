//! Formats numbers for display: three significant digits, a unit, thousands separators. Escapes texts so that they appear as typed.

use crate::kernel::math::log10;
use maud::{Html, html};
use std::borrow::Cow;

/// Three significant digits without an exponent: `1.42`, `14.2`, `142`, `1420`.
pub fn three_digits(value: f64) -> String {
    match value.abs() {
        0.0 => "0".to_owned(),
        ..0.1 => fixed(value, 4),
        ..9.995 => fixed(value, 2),
        ..99.95 => fixed(value, 1),
        _ => fixed(value, 0),
    }
}

/// A price of gas: `7 wei`, `0.0500 gwei`, `14.2 gwei`.
pub fn price(wei: f64) -> String {
    if wei < 1e6 {
        format!("{} wei", count(wei.round() as u64))
    } else {
        format!("{} gwei", three_digits(wei / 1e9))
    }
}

/// A number with the given decimals, and without a sign if it is rounded to zero.
fn fixed(value: f64, decimals: usize) -> String {
    let text = format!("{value:.decimals$}");
    text.strip_prefix('-').filter(|size| size.bytes().all(|b| b"0.".contains(&b))).unwrap_or(&text).to_owned()
}

/// The same with thousands separators from five digits on.
fn grouped(value: f64, decimals: usize) -> String {
    match value.abs() {
        9_999.5..1e18 if decimals == 0 => {
            format!("{}{}", if value < 0.0 { "-" } else { "" }, count(value.abs().round() as u64))
        }
        _ => fixed(value, decimals),
    }
}

/// The decimals that give a number `digits` significant digits.
fn decimals(value: f64, digits: u8) -> usize {
    if value == 0.0 {
        0
    } else {
        (f64::from(digits) - 1.0 - log10(value.abs() * 1.0005).floor()).clamp(0.0, 12.0) as usize
    }
}

/// A difference of shares in percentage points, with its sign: `+18.7`, `-0.04`, `0.0`.
pub fn points(difference: f64) -> String {
    match difference.abs() * 100.0 {
        ..0.0005 => "0.0".to_owned(),
        size => format!("{:+.*}", decimals(size, 1).max(1), difference * 100.0),
    }
}

/// A unit that suits the size of some values, such as `ms` or `Mgas/s`.
#[derive(Clone, Debug, PartialEq)]
pub struct Scaled {
    /// Its size in the unit of the values.
    pub size: f64,
    /// Its symbol; empty for plain numbers.
    pub symbol: String,
}

impl Scaled {
    /// The first of these units, the largest first, of which `value` has at least the given amount; otherwise the last.
    pub fn among(value: f64, units: &[(f64, f64, &str)], suffix: &str) -> Self {
        let fits = units.iter().find(|(least, size, _)| value.abs() >= 0.9995 * least * size);
        let (_, size, symbol) = fits.or(units.last()).copied().unwrap_or((0.0, 1.0, ""));
        Self { size, symbol: format!("{symbol}{suffix}") }
    }

    /// The name of an axis in this unit.
    pub fn axis(&self, name: &str) -> String {
        if self.symbol.is_empty() { name.to_owned() } else { format!("{name} ({})", self.symbol) }
    }

    fn digits(&self) -> u8 {
        if ["%", "points"].contains(&self.symbol.as_str()) { 2 } else { 3 }
    }

    fn after(&self, number: String) -> String {
        if self.symbol.is_empty() { number } else { format!("{number} {}", self.symbol) }
    }

    /// A value in this unit, without the symbol.
    pub fn number(&self, value: f64) -> String {
        grouped(value / self.size, decimals(value / self.size, self.digits()))
    }

    /// The same with the symbol.
    pub fn text(&self, value: f64) -> String {
        self.after(self.number(value))
    }

    /// A mean and its interval in this one unit: `1.3 ± 0.5 ETH`, or `550 ms (457 to 803 ms)` if it is not symmetric.
    pub fn interval(&self, mean: f64, [low, high]: [f64; 2]) -> String {
        let [mean, low, high] = [mean, low, high].map(|value| value / self.size);
        let reach = (mean - low).max(high - mean);
        // The Particle Data Group's rule: two digits of an error up to 354, and one above.
        let of_reach = decimals(reach / 3.55, 1);
        let usual = if mean == 0.0 { of_reach } else { decimals(mean, self.digits()) };
        if (low + high - 2.0 * mean).abs() > 1e-6 * (high - low) {
            let [mean, low, high] =
                [mean, low, high].map(|value| grouped(value, usual.max(decimals(reach, 1))));
            return format!("{} ({low} to {})", self.after(mean), self.after(high));
        }
        let shown = usual.min(of_reach).max(decimals(mean, 2)).max(decimals(reach, 1));
        self.after(format!("{} ± {}", grouped(mean, shown), grouped(reach, shown)))
    }
}

/// A duration given in ns: `1.42 s`, `812 ms`, `35.0 µs`, `7 ns`.
pub fn duration(ns: u64) -> String {
    let value = ns as f64;
    // Just below a unit, three digits would round to "1000 ms".
    if value >= 999.5e6 {
        format!("{} s", three_digits(value / 1e9))
    } else if value >= 999.5e3 {
        format!("{} ms", three_digits(value / 1e6))
    } else if value >= 999.5 {
        format!("{} µs", three_digits(value / 1e3))
    } else {
        format!("{ns} ns")
    }
}

/// A duration, or `never` if there is none.
pub fn duration_or_never(ns: Option<u64>) -> String {
    ns.map_or_else(|| "never".to_owned(), duration)
}

/// A signed duration, with its sign: `-380 ms`, `+12.0 µs`, `0 ns`.
pub fn signed_duration(ns: i64) -> String {
    let sign = match ns {
        0 => "",
        n if n < 0 => "-",
        _ => "+",
    };
    format!("{sign}{}", duration(ns.unsigned_abs()))
}

/// A large quantity with a decimal prefix: `25.0 M` of `25e6`.
pub fn prefixed(value: f64) -> String {
    let size = value.abs();
    let (scale, prefix) = match size {
        s if s >= 999.5e9 => (1e12, " T"),
        s if s >= 999.5e6 => (1e9, " G"),
        s if s >= 999.5e3 => (1e6, " M"),
        s if s >= 999.5 => (1e3, " k"),
        _ => (1.0, " "),
    };
    format!("{}{prefix}", three_digits(value / scale))
}

/// An integer with thousands separators: `40,000`.
pub fn count(value: u64) -> String {
    let digits = value.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A share of 1 as a percentage: `71 %`, `0.4 %`.
pub fn percent(share: f64) -> String {
    let value = share * 100.0;
    let size = value.abs();
    if size == 0.0 || size >= 9.95 || (size - size.round()).abs() < 0.005 {
        format!("{} %", fixed(value, 0))
    } else if size < 0.05 {
        "< 0.1 %".to_owned()
    } else {
        format!("{value:.1} %")
    }
}

/// A relative change with its sign: `-38 %`, `+0.4 %`, `0 %`, and `x12` from +900 % on.
pub fn change(relative: f64) -> String {
    let value = relative * 100.0;
    let size = value.abs();
    if value >= 900.0 {
        format!("x{}", three_digits(relative + 1.0))
    } else if size >= 0.95 {
        format!("{value:+.0} %")
    } else if size >= 0.05 {
        format!("{value:+.1} %")
    } else {
        "0 %".to_owned()
    }
}

/// Whether a character would be interpreted instead of shown: control characters and bidirectional overrides.
fn needs_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{fffe}' | '\u{ffff}')
}

/// A text on one line, for a terminal, a cell or a name: control characters are escaped as in Rust and in scenario
/// files, `\n`, `\u{1b}`.
pub fn visible(text: &str) -> Cow<'_, str> {
    spell_out(text, needs_escape)
}

fn spell_out(text: &str, selected: fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(selected) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        if selected(c) { shown.extend(c.escape_default()) } else { shown.push(c) }
    }
    Cow::Owned(shown)
}

/// HTML as text. Templates leave control characters alone, so they are written here as in [`visible`], except for line
/// breaks and tabs.
pub fn render(markup: Html) -> String {
    spell_out(&markup.into_string(), |c| needs_escape(c) && !matches!(c, '\n' | '\r' | '\t')).into_owned()
}

/// Text made safe for XML and HTML, in content and in quoted attributes. Line breaks and tabs stay; other control characters
/// are written as in [`visible`].
pub fn escape(text: &str) -> String {
    render(html! { (text) }).replace('\'', "&#39;")
}

/// A text for HTML, with backquoted spans as code and no line break within percentages.
pub fn marked_up(text: &str) -> String {
    render(prose(text))
}

/// [`marked_up`] for templates.
pub fn prose(text: &str) -> Html {
    let text = text.replace(" %", "\u{a0}%");
    // A backquote that is never closed is part of the text.
    if !text.matches('`').count().is_multiple_of(2) {
        return html! { (text) };
    }
    html! {
        @for (n, part) in text.split('`').enumerate() {
            @if n % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_carry_three_digits_and_a_unit() {
        assert_eq!(duration(0), "0 ns");
        assert_eq!(duration(999), "999 ns");
        assert_eq!(duration(1_000), "1.00 µs");
        assert_eq!(duration(999_600), "1.00 ms");
        assert_eq!(duration(81_200_000), "81.2 ms");
        assert_eq!(duration(1_420_000_000), "1.42 s");
        assert_eq!(duration_or_never(None), "never");
        assert_eq!(signed_duration(-380_000_000), "-380 ms");
        assert_eq!(signed_duration(0), "0 ns");
    }

    #[test]
    fn a_price_is_in_the_unit_that_shows_its_digits() {
        let prices = [7.0, 20_000.0, 5e7, 14_234_567_891.0].map(price);
        assert_eq!(prices, ["7 wei", "20,000 wei", "0.0500 gwei", "14.2 gwei"]);
    }

    #[test]
    fn nothing_is_printed_as_a_negative_zero() {
        assert_eq!([three_digits(-1e-9), percent(-0.0), percent(-1e-9)], ["0.0000", "0 %", "0 %"]);
        assert_eq!([-1e-9, -0.0004, 0.187].map(points), ["0.0", "-0.04", "+18.7"]);
    }

    #[test]
    fn changes_carry_a_sign_and_no_false_precision() {
        assert_eq!(change(-0.384), "-38 %");
        assert_eq!(change(0.004), "+0.4 %");
        assert_eq!(change(-0.0001), "0 %");
        assert_eq!(change(0.0), "0 %");
        assert_eq!(change(11.0), "x12.0");
    }

    #[test]
    fn counts_and_percentages_read_well() {
        assert_eq!(count(7), "7");
        assert_eq!(count(40_000), "40,000");
        assert_eq!(count(1_234_567), "1,234,567");
        assert_eq!(percent(0.713), "71 %");
        assert_eq!(percent(1.0), "100 %");
        assert_eq!(percent(0.0), "0 %");
        assert_eq!(percent(0.004), "0.4 %");
        assert_eq!(prefixed(25e6), "25.0 M");
        assert_eq!(prefixed(12.0), "12.0 ");
    }

    #[test]
    fn escaping_leaves_nothing_that_breaks_xml() {
        assert_eq!(escape("a<b & \"c\"\u{1}"), "a&lt;b &amp; &quot;c&quot;\\u{1}");
        assert_eq!(escape("\u{ffff}\u{85}\n"), "\\u{ffff}\\u{85}\n");
    }

    #[test]
    fn what_a_terminal_would_obey_is_shown() {
        assert_eq!(visible("\u{1b}[31mred\n\u{9b}2J\u{202e}"), "\\u{1b}[31mred\\n\\u{9b}2J\\u{202e}");
        assert!(matches!(visible("Zürich, 東京 + \\o/"), Cow::Borrowed(_)));
    }

    #[test]
    fn backquotes_mark_code_and_nothing_else_is_markup() {
        assert_eq!(marked_up("`a.b` <is> 5 %"), "<code>a.b</code> &lt;is&gt; 5\u{a0}%");
        assert_eq!(marked_up("a ` b"), "a ` b");
    }
}
