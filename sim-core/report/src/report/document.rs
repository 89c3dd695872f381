//! The frame of every HTML page: one file with inline style, no scripts and nothing loaded from elsewhere.
//!
//! Pages are `maud` templates, which escape every value. Only the style sheet and finished SVG documents are inserted
//! unescaped.

use maud::{DOCTYPE, Html, html};
use sim_model::records::format::render;

/// A complete page. `title` names the browser tab, and `kind` is printed above the heading.
pub fn document(title: &str, kind: &str, body: Html) -> String {
    render(html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (title) " · Lightcone" }
                style { (Html::from_already_escaped_const(include_str!("style.css"))) }
            }
            body { main { p.name { "Lightcone · " (kind) } (body) } }
        }
        "\n"
    })
}

/// A link whose text is the path of its file.
pub fn file_link(path: &str) -> Html {
    html! { a href=(path) { (path) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_never_becomes_markup_or_a_control_character() {
        let text = "<i a=\"b\">&\u{1b}\u{202e}";
        let page = document(text, text, html! { pre title=(text) { (text) "\n\tnext" } });
        assert_eq!(page.matches("&lt;i a=&quot;b&quot;&gt;&amp;\\u{1b}\\u{202e}").count(), 4, "{page}");
        assert!(page.contains("\n\tnext</pre>"), "line breaks and tabs stay");
    }
}
