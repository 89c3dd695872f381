//! Numbers in the cells of a table. An ambiguous number is refused with both readings.

/// Reads the numbers of one table: the meaning of a comma depends on the whole file.
#[derive(Clone, Debug)]
pub struct Numbers {
    separator: char,
    /// A number with a decimal comma that was read.
    comma: Option<String>,
    /// A number with a point and three decimals that was read: with decimal commas it would be a thousand times more.
    point: Option<String>,
}

impl Numbers {
    /// Creates a reader for a table with this separator.
    pub fn new(separator: char) -> Self {
        Self { separator, comma: None, point: None }
    }

    /// A number, with a decimal point, or a decimal comma where that is unambiguous.
    ///
    /// # Errors
    /// A message if the text is no number, or has a thousands separator or a comma that may be one.
    pub fn read(&mut self, text: &str) -> Result<f64, String> {
        let digits = text.trim_start_matches(['+', '-']);
        let plain = |c: char| c.is_ascii_digit() || matches!(c, '.' | ',' | 'e' | 'E' | '+' | '-');
        if !digits.starts_with(|c: char| c.is_ascii_digit() || matches!(c, '.' | ',')) {
            return Err(format!("`{}` is not a number", excerpt(text)));
        }
        let grouped = |c: char| c.is_whitespace() || matches!(c, '\'' | '\u{2019}' | '_');
        if digits.contains(grouped) && digits.chars().all(|c| plain(c) || grouped(c)) {
            return Err(thousands(text));
        }
        let (commas, points) = (digits.matches(',').count(), digits.matches('.').count());
        if commas + points > 1 {
            return Err(thousands(text));
        }
        if commas == 1 {
            if self.separator != ';' && is_grouped(digits, ',') {
                let (thousand, decimal) = (text.replace(',', ""), text.replace(',', "."));
                return Err(format!("`{text}` may mean {thousand} or {decimal}; write one of these"));
            }
            self.comma.get_or_insert_with(|| text.to_owned());
        }
        if points == 1 && is_grouped(digits, '.') {
            self.point.get_or_insert_with(|| text.to_owned());
        }
        if let (Some(comma), Some(point)) = (&self.comma, &self.point) {
            let thousand = point.replace('.', "");
            return Err(format!(
                "with a decimal comma as in `{comma}`, `{point}` may mean {thousand}; use one decimal mark in the file"
            ));
        }
        let number = digits.chars().all(plain).then(|| text.replace(',', ".").parse::<f64>().ok()).flatten();
        number.filter(|n| n.is_finite()).ok_or_else(|| {
            let has_unit = super::heading::is_unit(split_unit(text).1);
            let remedy = if has_unit { "; this column takes numbers without a unit" } else { "" };
            format!("`{}` is not a number{remedy}", excerpt(text))
        })
    }

    /// A whole number, 0 or more; programs that have only floats write it as `3.0` or `3e0`.
    ///
    /// # Errors
    /// As [`Numbers::read`].
    pub fn read_whole(&mut self, text: &str) -> Result<u64, String> {
        if let Ok(number) = text.parse() {
            return Ok(number);
        }
        /// Above this, an `f64` cannot hold every integer.
        const EXACT: f64 = 9_007_199_254_740_992.0;
        let number = self.read(text)?;
        let three = |mark| text.rsplit_once(mark).is_some_and(|(_, rest): (&str, &str)| rest.len() == 3);
        if number >= 1.0 && (three('.') || three(',')) {
            return Err(thousands(text));
        }
        if number < 0.0 || number.fract() != 0.0 || number >= EXACT {
            return Err(format!("`{}` is not a whole number, 0 or more", excerpt(text)));
        }
        Ok(number as u64)
    }
}

/// A text up to its last digit, and what follows.
pub fn split_unit(text: &str) -> (&str, &str) {
    let (number, unit) =
        text.split_at(text.rfind(|c: char| c.is_ascii_digit()).map_or(text.len(), |last| last + 1));
    (number, unit.trim_start())
}

/// Whether `mark` could separate thousands: three digits follow up to three, the first of which is not 0.
pub fn is_grouped(digits: &str, mark: char) -> bool {
    digits.split_once(mark).is_some_and(|(whole, rest)| {
        (1..=3).contains(&whole.len()) && !whole.starts_with('0') && rest.len() == 3
    })
}

/// The mark that separates thousands in a number, if that is unambiguous, as in `1,200.5`, `1.200,5` and `1,200,000`.
pub fn thousands_mark(text: &str) -> Option<char> {
    let mark = text.chars().find(|c| matches!(c, ',' | '.'))?;
    (text.matches([',', '.']).count() > 1 && without_thousands(text, mark).is_some()).then_some(mark)
}

/// A number in which `mark` separates thousands, and the other of point and comma is the decimal mark.
pub fn without_thousands(text: &str, mark: char) -> Option<f64> {
    let (whole, fraction) = text.split_once(if mark == ',' { '.' } else { ',' }).unwrap_or((text, "0"));
    let are_groups = whole.split(mark).skip(1).all(|group| group.len() == 3);
    let digits = format!("{}.{fraction}", whole.replace(mark, ""));
    digits.parse().ok().filter(|number: &f64| are_groups && number.is_finite())
}

fn thousands(text: &str) -> String {
    // A second kind of mark, or a group of another length, may be the decimals.
    let mark = text.chars().find(|c| !c.is_ascii_digit()).unwrap_or(',');
    let is_whole = text.split(mark).skip(1).all(|group| group.len() == 3);
    let number = text.replace(mark, "").parse::<u32>().ok().filter(|_| is_whole);
    let example = number.map(|number| format!(", as in {number}")).unwrap_or_default();
    format!("`{}` seems to have a thousands separator; leave it out{example}", excerpt(text))
}

/// Begins with a letter, and is not a number in which letters stand for digits.
pub fn is_word(text: &str) -> bool {
    text.starts_with(char::is_alphabetic) && as_digits(text).parse::<f64>().is_err()
}

/// Replaces letters that look like digits by those digits.
pub fn as_digits(text: &str) -> String {
    text.replace(['O', 'o'], "0").replace(['l', 'I'], "1")
}

/// The first 40 characters.
pub fn excerpt(text: &str) -> String {
    text.chars().take(40).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suggestion_never_drops_a_decimal_mark() {
        let refusal = |text| Numbers::new(';').read(text).expect_err(text);
        for text in ["1 450,5", "1'450.5", "1 450,500", "1,450.5", "14.5.0"] {
            assert!(!refusal(text).contains("1450"), "{}", refusal(text));
        }
        for text in ["1 450 000", "1,450,000", "1\u{2019}450\u{2019}000"] {
            assert!(refusal(text).contains("1450000"), "{}", refusal(text));
        }
    }
}
