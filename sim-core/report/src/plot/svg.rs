//! Elements of an SVG document, appended in drawing order.

use super::canvas::MARGIN;
use super::theme;
use sim_model::records::format::escape;
use std::fmt::Write;

/// The group around title and subtitle.
pub(super) const HEADING: &str = "<g class=\"heading\"";
pub(super) const HEADING_END: &str = "</g>\n";

/// Where a text is anchored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anchor {
    /// Its start.
    Start,
    /// Its middle.
    Middle,
    /// Its end.
    End,
}

/// How a text looks.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TextStyle {
    /// Font size, user units.
    pub size: f64,
    /// Bold.
    pub bold: bool,
    /// Colour.
    pub colour: &'static str,
    /// Anchor.
    pub anchor: Anchor,
    /// Outlined in the background's colour, to stay readable on top of data.
    pub halo: bool,
}

impl TextStyle {
    /// A label in the usual size.
    pub const LABEL: Self =
        Self { size: theme::TEXT_SIZE, bold: false, colour: theme::INK, anchor: Anchor::Start, halo: false };
    /// A tick label or a note.
    pub const NOTE: Self = Self {
        size: theme::TICK_SIZE,
        bold: false,
        colour: theme::FAINT_INK,
        anchor: Anchor::Start,
        halo: false,
    };

    /// The same, anchored elsewhere.
    pub const fn at(self, anchor: Anchor) -> Self {
        Self { anchor, ..self }
    }

    /// The same in bold.
    pub const fn bold(self) -> Self {
        Self { bold: true, ..self }
    }

    /// The same, outlined in the background's colour.
    pub const fn halo(self) -> Self {
        Self { halo: true, ..self }
    }

    /// The same in another colour.
    pub const fn colour(self, colour: &'static str) -> Self {
        Self { colour, ..self }
    }
}

/// The distance between two lines of text, in font sizes.
const LEADING: f64 = 1.15;

impl TextStyle {
    fn width(self, text: &str) -> f64 {
        theme::text_width(text, self.measured_size())
    }

    /// Bold letters are wider, most of all in DejaVu Sans.
    fn measured_size(self) -> f64 {
        if self.bold { self.size * 1.2 } else { self.size }
    }

    /// The height that the lines after the first take if a text is wrapped at `width`.
    pub fn extra_height(self, text: &str, width: f64) -> f64 {
        (theme::wrapped(text, self.measured_size(), width).len() - 1) as f64 * self.size * LEADING
    }
}

/// A growing document.
#[derive(Clone, Debug)]
pub struct Svg {
    body: String,
    width: f64,
    /// The left, top, right and bottom edge of every text.
    texts: Vec<[f64; 4]>,
}

impl Default for Svg {
    fn default() -> Self {
        Self::new(theme::WIDTH)
    }
}

/// A coordinate to 1/100, without trailing zeros.
fn n(value: f64) -> String {
    let rounded = if value.is_finite() { (value * 100.0).round() / 100.0 } else { 0.0 };
    format!("{}", rounded + 0.0)
}

impl Svg {
    pub(super) fn new(width: f64) -> Self {
        Self { body: String::new(), width, texts: Vec::new() }
    }

    /// The left and the right edge of what is drawn.
    pub fn edges(&self) -> (f64, f64) {
        let margin = if self.width < theme::WIDTH { MARGIN / 2.0 } else { MARGIN };
        (margin, self.width - margin)
    }

    /// The width between them.
    pub fn inner_width(&self) -> f64 {
        self.edges().1 - self.edges().0
    }

    /// The width of a text that runs from edge to edge. Some fonts are a little wider than estimated.
    pub(super) fn line_width(&self) -> f64 {
        0.96 * self.inner_width()
    }

    /// The lower edge of the lowest text.
    pub fn text_bottom(&self) -> f64 {
        self.texts.iter().map(|[.., bottom]| *bottom).fold(0.0, f64::max)
    }

    /// A filled rectangle; `tip` is shown on hovering.
    pub fn rect(&mut self, (x, y, width, height): (f64, f64, f64, f64), fill: &str, tip: &str) {
        let (x, y, width, height) = (n(x), n(y), n(width.max(0.0)), n(height.max(0.0)));
        let _ = write!(
            self.body,
            "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{height}\" fill=\"{fill}\""
        );
        self.close("rect", tip);
    }

    /// A straight line; an empty `dash` draws it solid.
    pub fn line(&mut self, from: (f64, f64), to: (f64, f64), colour: &str, width: f64, dash: &str) {
        let (x1, y1, x2, y2) = (n(from.0), n(from.1), n(to.0), n(to.1));
        let _ = writeln!(
            self.body,
            "<line x1=\"{x1}\" y1=\"{y1}\" x2=\"{x2}\" y2=\"{y2}\" stroke=\"{colour}\" stroke-width=\"{}\"{}/>",
            n(width),
            dashed(dash)
        );
    }

    /// An open line through points.
    pub fn polyline(&mut self, points: &[(f64, f64)], colour: &str, width: f64, dash: &str) {
        let points: Vec<String> = points.iter().map(|&(x, y)| format!("{},{}", n(x), n(y))).collect();
        let _ = writeln!(
            self.body,
            "<polyline points=\"{}\" fill=\"none\" stroke=\"{colour}\" stroke-width=\"{}\" stroke-linejoin=\"round\"{}/>",
            points.join(" "),
            n(width),
            dashed(dash)
        );
    }

    /// A filled circle with a thin light rim.
    pub fn circle(&mut self, (x, y): (f64, f64), radius: f64, fill: &str, opacity: f64, tip: &str) {
        let _ = write!(
            self.body,
            "<circle cx=\"{}\" cy=\"{}\" r=\"{}\" fill=\"{fill}\" fill-opacity=\"{}\" stroke=\"{}\" stroke-width=\"0.75\"",
            n(x),
            n(y),
            n(radius),
            n(opacity),
            theme::BACKGROUND
        );
        self.close("circle", tip);
    }

    /// The marker of the n-th series, in its colour. All but the first are outlines, so that markers at one place stay visible.
    pub fn marker(&mut self, (x, y): (f64, f64), series: usize, tip: &str) {
        /// Paths from the centre: a square, a diamond, two triangles and two crosses.
        const SHAPES: [&str; 6] = [
            "m-4 -4h8v8h-8z",
            "m0 -6l6 6l-6 6l-6 -6z",
            "m0 -6l5.5 9.5h-11z",
            "m0 6l5.5 -9.5h-11z",
            "m-4.5 -4.5l9 9m0 -9l-9 9",
            "m-6 0h12m-6 -6v12",
        ];
        let colour = theme::series_colour(series);
        let Some(outlined) = series.checked_sub(1) else { return self.circle((x, y), 3.5, colour, 1.0, tip) };
        let _ = write!(
            self.body,
            "<path d=\"M{} {}{}\" fill=\"none\" pointer-events=\"all\" stroke=\"{colour}\" stroke-width=\"1.75\"",
            n(x),
            n(y),
            SHAPES[outlined % SHAPES.len()]
        );
        self.close("path", tip);
    }

    /// A line of text. It is moved sideways if it would leave the page.
    pub fn text(&mut self, at: (f64, f64), style: TextStyle, text: &str) {
        self.lines(at, style, text, &[text.to_owned()]);
    }

    /// An optional line of text, which is left out if it would touch another. Returns whether it was drawn.
    pub fn optional_text(&mut self, at: (f64, f64), style: TextStyle, text: &str) -> bool {
        const GAP: f64 = 3.0;
        let (_, [left, top, right, bottom]) = self.place(at, style, style.width(text), 1);
        let is_apart = |other: &[f64; 4]| {
            other[0] > right + GAP || other[2] < left - GAP || other[1] > bottom || other[3] < top
        };
        let is_free = right - left <= self.width && self.texts.iter().all(is_apart);
        if is_free {
            self.text(at, style, text);
        }
        is_free
    }

    /// A text wrapped at `width`, whose first line is at `at`. Returns the height of its further lines.
    pub fn paragraph(&mut self, at: (f64, f64), style: TextStyle, text: &str, width: f64) -> f64 {
        self.lines(at, style, text, &theme::wrapped(text, style.measured_size(), width));
        style.extra_height(text, width)
    }

    /// The same, with its middle at the height of `at`.
    pub fn centred_paragraph(&mut self, (x, y): (f64, f64), style: TextStyle, text: &str, width: f64) {
        self.paragraph(
            (x, y + 0.33 * style.size - style.extra_height(text, width) / 2.0),
            style,
            text,
            width,
        );
    }

    /// The names of columns that are `room` wide, the first of which has its middle at `at`. Names that would break within a word, or
    /// into many lines, take turns on several tiers.
    pub fn column_names(&mut self, (x, y): (f64, f64), room: f64, style: TextStyle, names: &[String]) {
        const LINES: usize = 4;
        /// The share of its room that a name may take, since some fonts are wider than estimated.
        const FILLED: f64 = 0.92;
        let style = style.at(Anchor::Middle);
        let (page, middle) = (self.width, |column: usize| x + room * column as f64);
        let fits = |name: &String, width: f64| {
            name.split(' ').all(|word| style.width(word) <= width)
                && theme::wrapped(name, style.measured_size(), width).len() <= LINES
        };
        let is_enough = |tiers: &usize| names.iter().all(|name| fits(name, FILLED * room * *tiers as f64));
        let tiers = (1..names.len()).find(is_enough).unwrap_or(names.len());
        let width = |column: usize| {
            let words = names[column].split(' ').map(|word| style.width(word));
            FILLED
                * words
                    .fold(2.0 * (page - middle(column)), |widest, word| widest.max(word / FILLED))
                    .min(room * tiers as f64)
        };
        let heights = names.iter().enumerate().map(|(column, name)| style.extra_height(name, width(column)));
        let step = heights.fold(0.0, f64::max) + style.size * LEADING + 4.0;
        for (column, name) in names.iter().enumerate() {
            self.paragraph((middle(column), y + (column % tiers) as f64 * step), style, name, width(column));
        }
    }

    /// The anchor of a text that stays on the page, and its edges.
    fn place(&self, (x, y): (f64, f64), style: TextStyle, width: f64, lines: usize) -> (f64, [f64; 4]) {
        let before = match style.anchor {
            Anchor::Start => 0.0,
            Anchor::Middle => width / 2.0,
            Anchor::End => width,
        };
        let left = (x - before).min(self.width - 2.0 - width).max(2.0);
        let last = y + (lines - 1) as f64 * style.size * LEADING;
        (left + before, [left, y - 0.78 * style.size, left + width, last + 0.22 * style.size])
    }

    fn lines(&mut self, (x, y): (f64, f64), style: TextStyle, whole: &str, lines: &[String]) {
        let width = lines.iter().map(|line| style.width(line)).fold(0.0, f64::max);
        let (x, edges) = self.place((x, y), style, width, lines.len());
        self.texts.extend((width > 0.0).then_some(edges));
        let span = |(row, line): (usize, &String)| {
            let y = y + row as f64 * style.size * LEADING;
            format!("<tspan x=\"{}\" y=\"{}\">{}</tspan>", n(x), n(y), escape(line))
        };
        // The label keeps a wrapped text in one piece for screen readers and searches.
        let (label, content) = match lines {
            [only] => (String::new(), escape(only)),
            _ => (format!(" aria-label=\"{}\"", escape(whole)), lines.iter().enumerate().map(span).collect()),
        };
        let anchor = match style.anchor {
            Anchor::Start => "",
            Anchor::Middle => " text-anchor=\"middle\"",
            Anchor::End => " text-anchor=\"end\"",
        };
        let halo = if style.halo {
            format!(
                " stroke=\"{}\" stroke-width=\"4\" stroke-linejoin=\"round\" paint-order=\"stroke\"",
                theme::BACKGROUND
            )
        } else {
            String::new()
        };
        let weight = if style.bold { " font-weight=\"600\"" } else { "" };
        let _ = writeln!(
            self.body,
            "<text x=\"{}\" y=\"{}\" font-size=\"{}\" fill=\"{}\"{anchor}{weight}{halo}{label}>{content}</text>",
            n(x),
            n(y),
            n(style.size),
            style.colour,
        );
    }

    /// Title and subtitle at the head of the page; [`plain`](super::plain) finds them again. Returns their height.
    pub(super) fn heading(&mut self, title: &str, subtitle: &str) -> f64 {
        let (left, width, is_page) = (self.edges().0, self.line_width(), self.width >= theme::WIDTH);
        let (size, baselines) =
            if is_page { (theme::TITLE_SIZE, [30.0, 51.0]) } else { (15.0, [22.0, 40.0]) };
        let large = TextStyle { size, ..TextStyle::LABEL.bold() };
        let small = if is_page { TextStyle::LABEL.colour(theme::FAINT_INK) } else { TextStyle::NOTE };
        let second = baselines[1] + large.extra_height(title, width);
        let height = (second + small.extra_height(subtitle, width) + 7.0).round();
        let _ = writeln!(self.body, "{HEADING} data-height=\"{height}\">");
        self.paragraph((left, baselines[0]), large, title, width);
        self.paragraph((left, second), small, subtitle, width);
        self.body.push_str(HEADING_END);
        height
    }

    /// The whole document of the given height; `description` is read by screen readers.
    pub fn finish(self, height: f64, title: &str, description: &str) -> String {
        let (width, height) = (n(self.width), n(height));
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" width=\"{width}\" \
             height=\"{height}\" role=\"img\" font-family=\"{}\">\n<title>{}</title>\n<desc>{}</desc>\n\
             <rect width=\"{width}\" height=\"{height}\" fill=\"{}\"/>\n{}</svg>\n",
            theme::FONT,
            escape(title),
            escape(description),
            theme::BACKGROUND,
            self.body
        )
    }

    fn close(&mut self, element: &str, tip: &str) {
        let _ = if tip.is_empty() {
            self.body.write_str("/>\n")
        } else {
            writeln!(self.body, "><title>{}</title></{element}>", escape(tip))
        };
    }
}

fn dashed(dash: &str) -> String {
    if dash.is_empty() { String::new() } else { format!(" stroke-dasharray=\"{dash}\"") }
}
