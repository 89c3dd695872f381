//! Finds text in a figure that is clipped, shortened, too small or on top of other text. The golden runs apply it to every figure
//! of every preset and shipped scenario.

use sim_report::plot::theme::text_width;

/// The width of a paper's column, and the smallest legible text, points.
const COLUMN_PT: f64 = 88.0 / 25.4 * 72.0;
const LEGIBLE_PT: f64 = 5.9;

/// A sentence for each fault of an SVG document.
pub fn faults(name: &str, svg: &str) -> Vec<String> {
    let document = roxmltree::Document::parse(svg).expect("well-formed XML");
    let number = |node: roxmltree::Node<'_, '_>, name: &str| -> f64 {
        node.attribute(name).expect(name).parse().expect("a number")
    };
    let [width, height] = ["width", "height"].map(|side| number(document.root_element(), side));
    let (mut faults, mut placed) = (Vec::new(), Vec::<(&str, [f64; 4])>::new());
    for text in document.descendants().filter(|node| node.has_tag_name("text")) {
        let size = number(text, "font-size");
        for piece in text.descendants().filter(roxmltree::Node::is_text) {
            let (words, line) = (piece.text().expect("a text"), piece.parent().expect("its element"));
            let wide = text_width(words, size);
            let left = number(line, "x")
                - text
                    .attribute("text-anchor")
                    .map_or(0.0, |anchor| if anchor == "end" { wide } else { wide / 2.0 });
            let edges = [left, number(line, "y") - 0.72 * size, left + wide, number(line, "y") + 0.2 * size];
            let is_clipped = edges[0] < 0.0 || edges[1] < 0.0 || edges[2] > width || edges[3] > height;
            let checks = [
                (is_clipped, "clipped"),
                (words.contains('…'), "shortened"),
                (size / width * COLUMN_PT < LEGIBLE_PT, "too small"),
            ];
            faults.extend(
                checks
                    .iter()
                    .filter(|(fails, _)| *fails)
                    .map(|(_, fault)| format!("{name}: `{words}` is {fault}")),
            );
            let overlaps = |other: &[f64; 4]| {
                other[0] < edges[2] && edges[0] < other[2] && other[1] < edges[3] && edges[1] < other[3]
            };
            let below = placed.iter().filter(|(_, other)| overlaps(other));
            faults.extend(below.map(|(other, _)| format!("{name}: `{words}` overlaps `{other}`")));
            placed.push((words, edges));
        }
    }
    faults
}

#[test]
fn each_kind_of_fault_is_found() {
    let svg = r#"<svg width="460" height="50">
        <text x="450" y="20" font-size="12">far</text><text x="10" y="20" font-size="6">tiny</text>
        <text x="99" y="20" font-size="12" text-anchor="end"><tspan x="99" y="20">one</tspan><tspan x="99" y="34">t…o</tspan></text>
        <text x="90" y="40" font-size="12" text-anchor="middle">three</text></svg>"#;
    let expected = [
        "a: `far` is clipped",
        "a: `tiny` is too small",
        "a: `t…o` is shortened",
        "a: `three` overlaps `t…o`",
    ];
    assert_eq!(faults("a", svg), expected);
}
