//! Plots for papers: in the paper's font and width, and without title and subtitle, which the caption replaces.

use super::svg::{HEADING, HEADING_END};
use super::theme;

/// The widths of a paper's text and of one of its columns, mm. A plot's labels are then 7.5 and 7 points high.
const PAGE_MM: f64 = 178.0;
const COLUMN_MM: f64 = 88.0;
/// The height of a heading that does not state it, user units.
const HEADING_HEIGHT: f64 = 58.0;

/// The parts of a plot. Texts are escaped as they are in the document, for HTML as for XML.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plain {
    /// Its title.
    pub title: String,
    /// What is shown.
    pub subtitle: String,
    /// The drawing without them: no background, no font of its own, as wide as a paper's column or page.
    pub svg: String,
}

/// Splits a document of [`Canvas`](super::canvas::Canvas) into its parts; `None` for any other document.
pub fn plain(svg: &str) -> Option<Plain> {
    let (before, rest) = svg.split_once(HEADING)?;
    let (heading, after) = rest.split_once(HEADING_END)?;
    let (group, texts) = heading.split_once(">\n")?;
    let mut texts = texts.split_terminator("</text>\n").map(|text| {
        let (tag, content) = text.split_once('>').unwrap_or_default();
        attribute(tag, "aria-label").unwrap_or(content).to_owned()
    });
    let (open, described) = before.split_once("<title>")?;
    let number = |tag: &str, name: &str| attribute(tag, name)?.parse::<f64>().ok();
    let top = number(group, "data-height").unwrap_or(HEADING_HEIGHT);
    let (width, height) = (number(open, "width")?, number(open, "height")? - top);
    let described = described.split_once("</desc>")?.0;
    let width_mm = if width < theme::WIDTH { COLUMN_MM } else { PAGE_MM };
    let svg = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 {top} {width} {}\" width=\"{width_mm}mm\" \
         height=\"{:.1}mm\" role=\"img\">\n<title>{described}</desc>\n{after}",
        (height * 100.0).round() / 100.0,
        width_mm * height / width,
    );
    Some(Plain { title: texts.next()?, subtitle: texts.next()?, svg })
}

fn attribute<'a>(tag: &'a str, name: &str) -> Option<&'a str> {
    Some(tag.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0)
}

/// The same plot for a paper; a document that is not ours stays as it is.
pub fn without_heading(svg: &str) -> String {
    plain(svg).map_or_else(|| svg.to_owned(), |plain| plain.svg)
}

#[cfg(test)]
mod tests {
    use super::super::canvas::Canvas;
    use super::*;

    #[test]
    fn a_plot_loses_its_title_and_keeps_what_is_drawn() {
        let mut canvas = Canvas::new("Time < 2 s", "By arm");
        canvas.svg.rect((1.0, 70.0, 2.0, 3.0), "#123456", "");
        canvas.top = 200.0;
        let whole = canvas.finish(8.0, "Bars.");
        let plain = plain(&whole).expect("a document of ours");
        assert_eq!((plain.title.as_str(), plain.subtitle.as_str()), ("Time &lt; 2 s", "By arm"));
        assert!(
            plain.svg.contains("viewBox=\"0 58 880 150\"") && plain.svg.contains("#123456"),
            "{}",
            plain.svg
        );
        assert!(plain.svg.contains("<title>Time &lt; 2 s</title>\n<desc>Bars.</desc>"), "{}", plain.svg);
        assert!(!plain.svg.contains("By arm") && !plain.svg.contains("font-family"), "{}", plain.svg);
        assert_eq!(without_heading("<svg/>"), "<svg/>");
    }

    #[test]
    fn a_wrapped_heading_is_read_whole_and_the_plot_is_as_wide_as_a_column() {
        let (title, subtitle) = ("A long title ".repeat(8), "and <more> ".repeat(12));
        let canvas = Canvas::column(&title, &subtitle);
        let top = canvas.top - 4.0;
        let plain = plain(&canvas.finish(8.0, "")).expect("a document of ours");
        assert_eq!((plain.title, plain.subtitle), (title, "and &lt;more&gt; ".repeat(12)));
        assert!(
            top > 58.0 && plain.svg.contains(&format!("viewBox=\"0 {top} 460 12\" width=\"88mm\"")),
            "{}",
            plain.svg
        );
    }
}
