//! A plot in a page: with a caption that can stand alone, how to read it, and its numbers.

use super::document::file_link;
use crate::plot::plain::{plain, without_heading};
use crate::plot::table::DataTable;
use maud::{Html, html};
use sim_model::records::format::{prose, render};

/// A plot and its description.
#[derive(Clone, Copy, Debug)]
pub struct Section<'a> {
    /// Name of its files in `plots/`.
    pub name: &'a str,
    /// Title.
    pub title: &'a str,
    /// What to see.
    pub see: &'a str,
    /// How it is computed; may be empty.
    pub how: &'a str,
    /// The drawing, a whole document.
    pub svg: &'a str,
    /// The numbers drawn.
    pub table: &'a DataTable,
}

/// Rows and columns of a table that is printed with its plot, at most; larger ones are left to the CSV file.
const PRINTED: (usize, usize) = (30, 13);

/// Adds the plot with its number; `conditions` end the caption.
pub fn add(page: &mut String, number: usize, section: &Section<'_>, conditions: &str) {
    page.push_str(&render(section.markup(Some(number), conditions)));
}

impl Section<'_> {
    /// The plot with its caption, which ends with `conditions`, its explanation and its numbers.
    pub fn markup(&self, number: Option<usize>, conditions: &str) -> Html {
        let Self { name, title, see, how, svg, table } = *self;
        // Figures are public as finished documents, so the subtitle, already escaped, has to be taken from there.
        let drawn = plain(svg);
        let (svg, subtitle) = drawn.as_ref().map_or((svg, ""), |drawn| (&drawn.svg, &drawn.subtitle));
        let numbers = table.markup();
        html! {
            section id=(name) {
                h2.hidden { (title) }
                figure {
                    (Html::from_already_escaped(svg.to_string()))
                    figcaption {
                        b { @if let Some(number) = number { "Figure " (number) ". " } (sentence(title)) }
                        (Html::from_already_escaped(sentence(subtitle))) (conditions)
                    }
                }
                p { (prose(see)) }
                @if !how.is_empty() { p.how { (prose(how)) } }
                details { summary { "Numbers (" (table.rows.len()) @if table.rows.len() == 1 { " row)" } @else { " rows)" } } div.scroll { (numbers) } }
                @if table.rows.len() <= PRINTED.0 && table.columns.len() <= PRINTED.1 { div.print { (numbers) } }
                p.files { (file_link(&format!("plots/{name}.svg"))) ", " (file_link(&format!("plots/{name}.csv"))) }
            }
        }
    }

    /// Names and contents of its files in `plots/`. A `plain` plot is for a paper and has no title.
    pub fn files(&self, plain: bool) -> [(String, String); 2] {
        let svg = if plain { without_heading(self.svg) } else { self.svg.to_owned() };
        [(format!("{}.svg", self.name), svg), (format!("{}.csv", self.name), self.table.csv())]
    }
}

/// All plots of a page, numbered.
pub fn numbered<'a>(sections: impl IntoIterator<Item = impl Into<Section<'a>>>, conditions: &str) -> Html {
    html! { @for (number, section) in (1..).zip(sections) { (section.into().markup(Some(number), conditions)) } }
}

/// Links to the plots that a page leaves out, given their names and titles.
pub fn links<'a>(plots: impl Iterator<Item = (&'a str, &'a str)>) -> Html {
    let plots: Vec<_> = plots.collect();
    html! {
        @if !plots.is_empty() {
            details {
                summary { "Further figures, as files" }
                ul.files { @for (name, title) in plots { li { a href={ "plots/" (name) ".svg" } { (title) } } } }
            }
        }
    }
}

fn sentence(text: &str) -> String {
    match text.chars().next_back() {
        None => String::new(),
        Some('.' | '?' | '!') => format!("{text} "),
        Some(_) => format!("{text}. "),
    }
}
