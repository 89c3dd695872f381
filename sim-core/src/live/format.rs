//! Numbers and untrusted text, as a window shows them.

pub use sim_model::keys::plural;
pub use sim_model::records::format::{change, count, duration, percent, prefixed, price, three_digits};

/// A round time in s, for an axis: `20 ms`, `5 s`, `10 min`, `2 h`, `7 d`.
pub fn round_time(seconds: f64) -> String {
    const UNITS: [(f64, &str); 5] =
        [(86_400.0, "d"), (3_600.0, "h"), (60.0, "min"), (1.0, "s"), (1e-3, "ms")];
    let (unit, name) =
        UNITS.into_iter().find(|(unit, _)| seconds >= unit * 0.999).unwrap_or((1e-6, "\u{b5}s"));
    format!("{} {name}", (seconds / unit * 10.0).round() / 10.0)
}

/// An hour, ns.
pub const HOUR_NS: u64 = 3_600_000_000_000;

/// A time of the run: `1:02.345`, or `3:01:02.345` from one hour on.
pub fn clock(ns: u64) -> String {
    let ms = ns / 1_000_000;
    let (minutes, seconds, ms) = (ms / 60_000, ms / 1_000 % 60, ms % 1_000);
    match ns / HOUR_NS {
        0 => format!("{minutes}:{seconds:02}.{ms:03}"),
        hours => format!("{hours}:{:02}:{seconds:02}.{ms:03}", minutes % 60),
    }
}

/// A time of the run to the nanosecond: `1:02.345 678 901`.
pub fn clock_ns(ns: u64) -> String {
    format!("{} {:03} {:03}", clock(ns), ns / 1_000 % 1_000, ns % 1_000)
}

/// An optional time.
pub fn maybe(ns: Option<u64>) -> String {
    ns.map_or_else(|| "-".to_owned(), duration)
}

/// A size: `145 kB`.
pub fn bytes(bytes: u64) -> String {
    format!("{}B", prefixed(bytes as f64))
}

/// A bit rate: `25.0 Mbit/s`.
pub fn bits_per_s(bps: u64) -> String {
    format!("{}bit/s", prefixed(bps as f64))
}

/// A text with a capital first letter.
pub fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// A text that was written for the terminal: quotation marks for its backticks, and no line break before a per cent sign.
pub fn prose(text: &str) -> String {
    let parts = text.split('`').collect::<Vec<_>>();
    let quoted = |(n, part): (usize, &&str)| {
        if n % 2 == 1 { format!("\u{201c}{part}\u{201d}") } else { (*part).to_owned() }
    };
    // A backtick that is never closed is part of the text.
    let text =
        if parts.len() % 2 == 1 { parts.iter().enumerate().map(quoted).collect() } else { text.to_owned() };
    text.replace(" %", "\u{a0}%")
}

/// [`prose`] of one of the simulator's messages, with settings in place of command-line flags.
pub fn advice(text: &str) -> String {
    const SETTINGS: [(&str, &str); 7] = [
        ("`--longer-by`, ", ""),
        ("`--set ", "`"),
        ("(`--replications ", "(`"),
        ("; `--replications ", "; setting the seeds to `"),
        ("`--replications`", "seeds"),
        ("; `--probes` does that with further runs", ""),
        (" `--network-models` gives the range.", ""),
    ];
    prose(&SETTINGS.into_iter().fold(text.to_owned(), |text, (flag, words)| text.replace(flag, words)))
}

/// An estimate of CPU time, which is rough.
pub fn cost(cpu_s: f64) -> String {
    let (value, unit) = match cpu_s {
        ..90.0 => (cpu_s, "s"),
        ..5_400.0 => (cpu_s / 60.0, "min"),
        _ => (cpu_s / 3_600.0, "h"),
    };
    format!("about {} {unit} of CPU time", count(value.round().max(1.0) as u64))
}

/// An argument for a POSIX shell.
pub fn quoted(argument: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./=+:,@%".contains(c);
    if argument.chars().all(is_plain) {
        argument.to_owned()
    } else {
        format!("'{}'", argument.replace('\'', "'\\''"))
    }
}

/// Longest name that is shown in full, characters.
pub const NAME_MAX: usize = 60;

/// Invisible characters, and those that change the text direction.
fn is_invisible(c: char) -> bool {
    let marks = matches!(c, '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}');
    c.is_control() || marks || matches!(c, '\u{2028}'..='\u{2029}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

/// Untrusted text on one line of at most `most` characters, truncated and without invisible characters.
pub fn line(text: &str, most: usize) -> String {
    let spaced = text.chars().map(|c| if c.is_whitespace() { ' ' } else { c });
    let mut shown = spaced.filter(|c| !is_invisible(*c)).skip_while(|c| *c == ' ');
    let mut line: String = shown.by_ref().take(most).collect();
    if shown.next().is_some() {
        line.pop();
        line.push('\u{2026}');
    }
    line.truncate(line.trim_end().len());
    line
}

/// A user-defined name, for a legend, a table or a title.
pub fn name(text: &str) -> String {
    line(text, NAME_MAX)
}

/// A multi-line message without invisible characters, truncated if its lines are very long or
/// very many.
pub fn message(text: &str) -> String {
    const LINE_MAX: usize = 400;
    const LINES_MAX: usize = 30;
    let mut lines = text.lines();
    let keep = |text: &str| {
        let clean: String =
            text.chars().map(|c| if c == '\t' { ' ' } else { c }).filter(|c| !is_invisible(*c)).collect();
        match clean.char_indices().nth(LINE_MAX) {
            Some((at, _)) => format!("{}\u{2026}", &clean[..at]),
            None => clean,
        }
    };
    let mut shown: Vec<String> = lines.by_ref().take(LINES_MAX).map(keep).collect();
    if lines.next().is_some() {
        shown.push("\u{2026}".to_owned());
    }
    shown.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_others_stays_on_its_line_and_shows_all_it_has() {
        assert_eq!(line("red \u{1b}[31mfox\n\tjumps \u{202e}back\u{200b}", 60), "red [31mfox  jumps back");
        assert_eq!(line("\r\n Stra\u{df}e ", 60), "Stra\u{df}e");
        assert_eq!(line(&"x".repeat(1_000_000), 5), "xxxx\u{2026}");
        assert_eq!(line("exact", 5), "exact");
        assert_eq!(message("a\u{7}\n  b\u{1b}[0m"), "a\n  b[0m");
        let long = message(&format!("{}\n{}", "y".repeat(9_000), "z\n".repeat(9_000)));
        assert!(long.chars().count() < 600 && long.lines().count() <= 31, "{}", long.len());
    }

    #[test]
    fn messages_for_the_terminal_lose_their_backticks_and_flags() {
        assert_eq!(
            advice("Use `--set run.blocks=100` for 1 %."),
            "Use \u{201c}run.blocks=100\u{201d} for 1\u{a0}%."
        );
        assert_eq!(advice("More `--replications` may move it."), "More seeds may move it.");
        assert_eq!(prose("it`s"), "it`s");
        assert_eq!([0.2, 600.0].map(cost), ["about 1 s of CPU time", "about 10 min of CPU time"]);
    }

    #[test]
    fn times_and_sizes_read_well() {
        let times = [0.02, 5.0, 60.0, 600.0, 9_000.0, 604_800.0, 2e-6].map(round_time);
        assert_eq!(times, ["20 ms", "5 s", "1 min", "10 min", "2.5 h", "7 d", "2 \u{b5}s"]);
        assert_eq!(clock(62_345_678_901), "1:02.345");
        assert_eq!(clock(368_999_999_000_000), "102:29:59.999");
        assert_eq!(clock_ns(62_345_678_901), "1:02.345 678 901");
        assert_eq!(
            (plural(1u8, "block"), plural(2u8, "block")),
            ("1 block".to_owned(), "2 blocks".to_owned())
        );
        assert_eq!(bytes(145_000), "145 kB");
        assert_eq!(bits_per_s(25_000_000), "25.0 Mbit/s");
        assert_eq!((maybe(None), maybe(Some(5_000_000))), ("-".to_owned(), "5.00 ms".to_owned()));
    }
}
