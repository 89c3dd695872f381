//! Colours, sizes and fonts.
//!
//! Colours stay distinct under the common colour-vision deficiencies: arms, rollups and regions have Okabe and Ito's
//! scheme led by near-black, in the order that the GUI uses; resources are one hue each (blue, violet, green, orange, grey) and the parts of
//! a resource differ in lightness, so that a stack still reads in greyscale. Lines also differ by dash.

use sim_model::records::record::{Part, Resource};

/// Background of a figure.
pub const BACKGROUND: &str = "#ffffff";
/// Text and the first series.
pub const INK: &str = "#1f2933";
/// Secondary text.
pub const FAINT_INK: &str = "#5b6875";
/// Grid lines.
pub const GRID: &str = "#e4e8ec";
/// Axis lines.
pub const AXIS: &str = "#9aa5b1";
/// Fill of a background area.
pub const SHADE: &str = "#f3f5f7";
/// Lines that are limits rather than data.
pub const LIMIT: &str = "#b3261e";
/// Fonts, in order of preference.
pub const FONT: &str = "Inter, 'Helvetica Neue', Arial, 'DejaVu Sans', sans-serif";
/// Width of a figure that spans a page, user units.
pub const WIDTH: f64 = 880.0;
/// Width of a figure for one column of a paper, or for a phone.
pub const COLUMN_WIDTH: f64 = 460.0;
/// Size of a figure's title.
pub const TITLE_SIZE: f64 = 18.0;
/// Size of labels.
pub const TEXT_SIZE: f64 = 13.0;
/// Size of tick labels.
pub const TICK_SIZE: f64 = 12.0;

/// The numbers of colours and of dash patterns for series.
pub(crate) const COLOURS: usize = 10;
pub(crate) const DASHES: usize = 3;
const SERIES: [&str; COLOURS] =
    [INK, "#e69f00", "#56b4e9", "#009e73", "#cc79a7", "#e5d630", "#d55e00", "#0072b2", "#882255", "#999999"];
const PATTERNS: [&str; DASHES] = ["", "7 3", "2 3"];

/// Colour of the n-th arm or region.
pub fn series_colour(n: usize) -> &'static str {
    SERIES[n % SERIES.len()]
}

/// Dash pattern of the n-th arm or region: changes when colours start to repeat.
pub fn series_dash(n: usize) -> &'static str {
    PATTERNS[n / COLOURS % DASHES]
}

/// Dash pattern of the n-th of some lines that may coincide. Only the first is solid, so none hides those drawn before it.
pub fn overlaid_dash(n: usize) -> &'static str {
    const BROKEN: [&str; 7] = ["7 5", "2 4", "9 4 2 4", "4 10", "12 9", "2 3 2 9", "2 9"];
    n.checked_sub(1).map_or("", |broken| BROKEN[broken % BROKEN.len()])
}

/// Colour of a resource.
pub fn resource_colour(resource: Resource) -> &'static str {
    match resource {
        Resource::Uplink => "#1f6fb2",
        Resource::Downlink => "#8a6bbf",
        Resource::Latency => "#1b9e77",
        Resource::Execution => "#d95f02",
        Resource::Protocol => "#7f7f7f",
    }
}

/// Colour of a part: the hue of its resource, in a lightness of its own.
pub fn part_colour(part: Part) -> &'static str {
    match part {
        Part::LeaderWait => "#4d4d4d",
        Part::Build => "#f6b27a",
        Part::SerialisationUp => "#0b4f8a",
        Part::SerialisationDown => "#5b3f96",
        Part::QueueUp => "#62a8dc",
        Part::Sharing => "#a9d4f2",
        Part::QueueDown => "#b9a5dd",
        Part::Propagation => "#1b9e77",
        Part::Congestion => "#9adbc4",
        Part::ForwardCheck => "#fbdcbf",
        Part::Protocol => "#777777",
        Part::CpuWait => "#8f3d00",
        Part::Execution => "#e06c10",
        Part::VoteWait => "#a3a3a3",
        Part::Aggregation => "#cfcfcf",
        Part::Offline => "#1a1a1a",
        Part::MissingParent => "#e9e9e9",
        Part::Host => "#c9a227",
        Part::Steps => "#b5362c",
    }
}

/// Stops of the sequential scale, dark (low) to light (high): cividis.
const SEQUENTIAL: [[u8; 3]; 6] =
    [[0, 34, 78], [53, 69, 108], [102, 105, 112], [148, 142, 119], [200, 184, 102], [254, 232, 56]];

/// Colour of a share from 0 (dark blue) to 1 (yellow).
pub fn sequential(share: f64) -> String {
    let at = share.clamp(0.0, 1.0) * (SEQUENTIAL.len() - 1) as f64;
    let low = (at.floor() as usize).min(SEQUENTIAL.len() - 2);
    let within = at - low as f64;
    let mix = |i: usize| {
        let (a, b) = (f64::from(SEQUENTIAL[low][i]), f64::from(SEQUENTIAL[low + 1][i]));
        (a + (b - a) * within).round() as u8
    };
    format!("#{:02x}{:02x}{:02x}", mix(0), mix(1), mix(2))
}

/// Estimated width of a text in the fonts above, user units; errs on the wide side.
pub fn text_width(text: &str, size: f64) -> f64 {
    let em = |c: char| match c {
        'i' | 'j' | 'l' | 'f' | 't' | 'r' | 'I' | ' ' | '.' | ',' | ':' | ';' | '\'' | '|' | '(' | ')'
        | '-' => 0.36,
        'm' | 'w' | 'M' | 'W' | '%' | '@' => 0.88,
        c if c.is_ascii_uppercase() => 0.7,
        c if c.is_ascii() => 0.575,
        // Chinese, Japanese and Korean characters are square, as are emoji.
        '\u{1100}'..='\u{11ff}' | '\u{2e80}'.. => 1.0,
        _ => 0.7,
    };
    text.chars().map(em).sum::<f64>() * size
}

/// The text, with an ellipsis in its middle where it would be wider than `width`. The names of arms often differ only at the end.
pub fn shortened(text: &str, size: f64, width: f64) -> String {
    if text_width(text, size) <= width {
        return text.to_owned();
    }
    let (mut letters, mut ends) = (text.chars(), [String::new(), String::new()]);
    for turn in 0.. {
        let mut longer = ends.clone();
        match turn % 2 {
            0 => longer[0].extend(letters.next()),
            _ => longer[1] = letters.next_back().into_iter().chain(ends[1].chars()).collect(),
        }
        if longer == ends || text_width(&longer.concat(), size) > width - size {
            break;
        }
        ends = longer;
    }
    format!("{}…{}", ends[0].trim_end(), ends[1].trim_start())
}

/// The most lines of a wrapped text.
const LINES_MAX: usize = 6;

/// The lines of a text that is at most `width` wide. Only a text of more than [`LINES_MAX`] lines is shortened.
pub(crate) fn wrapped(text: &str, size: f64, width: f64) -> Vec<String> {
    let (mut lines, mut rest) = (Vec::new(), text.trim());
    while lines.len() + 1 < LINES_MAX {
        let mut used = 0.0;
        let overflows = |(_, c): &(usize, char)| {
            used += text_width(c.encode_utf8(&mut [0; 4]), size);
            used > width + 1e-6
        };
        let Some((end, _)) = rest.char_indices().find(overflows).filter(|(end, _)| *end > 0) else { break };
        let is_gap = |at: &usize| rest.as_bytes()[*at] == b' ' && !rest[*at..].starts_with(" %");
        // A key is broken after one of its parts.
        let after_part = || rest[..end].rfind(['.', '_', '-']).map(|at| at + 1);
        let at = (1..=end).rev().find(is_gap).or_else(after_part).unwrap_or(end);
        lines.push(rest[..at].trim_end().to_owned());
        rest = rest[at..].trim_start();
    }
    lines.push(shortened(rest, size, width + 1e-6));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrapped_text_keeps_its_words_and_its_percentages_whole() {
        assert_eq!(
            wrapped("incumbent has room for 10 % more", 13.0, 160.0),
            ["incumbent has room for", "10 % more"]
        );
        for width in 100..200 {
            let lines = wrapped("incumbent has room for 10 % more", 13.0, f64::from(width));
            assert!(lines.iter().all(|line| !line.starts_with('%')), "{lines:?}");
        }
        assert_eq!(wrapped("rollups.0.execution.speed", 13.0, 130.0), ["rollups.0.execution.", "speed"]);
        assert_eq!(wrapped(&"é".repeat(1_000), 13.0, 100.0).len(), LINES_MAX);
        assert_eq!(wrapped("带宽加倍之后", 10.0, 45.0), ["带宽加倍", "之后"]);
        assert_eq!(wrapped("", 13.0, 100.0), [""]);
    }

    #[test]
    fn long_texts_are_shortened_to_fit() {
        assert_eq!(shortened("base", 13.0, 100.0), "base");
        let short = shortened("bandwidth x4 and a lighter workload", 13.0, 100.0);
        assert!(short.starts_with("band") && short.contains('…') && short.ends_with("load"), "{short}");
        assert!(text_width(&short, 13.0) <= 100.0);
    }

    #[test]
    fn the_sequential_scale_runs_from_dark_to_light() {
        assert_eq!(sequential(0.0), "#00224e");
        assert_eq!(sequential(1.0), "#fee838");
        assert_eq!(sequential(-1.0), sequential(0.0));
    }
}
