//! The cells of a map, coloured by their metric.

use crate::explorer::Cell;
use crate::explorer::plan::Plan;
use crate::theme::{self, Tokens, size};
use eframe::egui::{Align, Color32, FontId, Pos2, Rect, Role, Sense, StrokeKind, Ui, WidgetInfo, text, vec2};
use sim_core::live::format;

/// The room for the names of the rows and of the columns, points.
const NAMES: [f32; 2] = [84.0, 34.0];

/// Draws them into all of `ui`, with the first row at the bottom. Returns the row and the column that were clicked.
pub fn show(ui: &mut Ui, tokens: &Tokens, plan: &Plan, cells: &[Option<&Cell>]) -> Option<[usize; 2]> {
    let [rows, columns, ..] = &plan.inputs[..] else { return None };
    let area = ui.available_rect_before_wrap();
    let counts = vec2(columns.levels.len() as f32, rows.levels.len() as f32);
    let step = (area.size() - vec2(NAMES[0], NAMES[1])) / counts.max(vec2(1.0, 1.0));
    let corner = area.left_bottom() + vec2(NAMES[0], -NAMES[1]);
    let centre = |row: f32, column: f32| corner + vec2(column + 0.5, -row - 0.5) * step;
    let (least, most) = cells
        .iter()
        .filter_map(|cell| (*cell)?.mean)
        .fold((f64::MAX, f64::MIN), |(least, most), mean| (least.min(mean), most.max(mean)));
    // A spread below a tenth of the values does not get the whole scale, which would make noise look like an effect.
    let spread = (most - least).max(0.1 * most.abs()).max(f64::MIN_POSITIVE);
    let (mut clicked, pending) = (None, Cell::default());
    for (column, level) in columns.levels.iter().enumerate() {
        let at = Pos2::new(centre(0.0, column as f32).x, corner.y + NAMES[1] / 2.0);
        write(ui, at, &level.label.replace(", ", ",\n"), [size::SMALL, step.x], tokens.faint);
    }
    for (row, of_row) in rows.levels.iter().enumerate() {
        let at = Pos2::new(area.left() + NAMES[0] / 2.0, centre(row as f32, 0.0).y);
        write(ui, at, &of_row.label, [size::SMALL, NAMES[0]], tokens.faint);
        for (column, of_column) in columns.levels.iter().enumerate() {
            let cell = cells[row * columns.levels.len() + column].unwrap_or(&pending);
            let text = format!("{}{}", cell.text, if cell.is_open { "*" } else { "" });
            let rect = Rect::from_center_size(centre(row as f32, column as f32), step).shrink(1.5);
            let response = ui.interact(rect, ui.scope_id().with((row, column)), Sense::click());
            let share = cell.mean.map(|mean| ((mean - least) / spread) as f32);
            ui.painter().rect_filled(rect, 3, share.map_or(tokens.raised, theme::sequential));
            let ink = share
                .map_or(tokens.faint, |share| if share < 0.55 { theme::DARK.ink } else { theme::LIGHT.ink });
            write(ui, rect.center(), &text, [(step.x / 6.0).clamp(size::SMALL, size::HEADLINE), step.x], ink);
            if (rows.at, columns.at) == (Some(row), Some(column)) || response.has_focus() {
                ui.painter().rect_stroke(rect, 3, (3.0, tokens.ink), StrokeKind::Middle);
            }
            let name = format!("{}, {}: {text}", of_row.label, of_column.label);
            response.widget_info(|| WidgetInfo::labeled(Role::Button, true, &name));
            if response.on_hover_text(details(cell)).clicked() {
                clicked = Some([row, column]);
            }
        }
    }
    clicked
}

/// Centres a text of a size on a point, in at most two lines of a width.
fn write(ui: &Ui, at: Pos2, words: &str, [size, width]: [f32; 2], colour: Color32) {
    let mut job =
        text::LayoutJob::simple(format::message(words), FontId::proportional(size), colour, width - 4.0);
    (job.halign, job.wrap.max_rows) = (Align::Center, 2);
    let galley = ui.painter().layout_job(job);
    ui.painter().galley(at - vec2(0.0, galley.size().y / 2.0), galley, colour);
}

fn details(cell: &Cell) -> String {
    let Some(value) = cell.values.first().filter(|_| cell.seeds > 0) else {
        return "No run has finished yet.".to_owned();
    };
    let bottleneck = cell.bottleneck.as_ref().map(|name| format!("Bottleneck: {name}."));
    let more = cell.failure.clone().or(bottleneck).unwrap_or_default();
    format::advice(format!("{value}, from {}. {more}", format::plural(cell.seeds as u64, "seed")).trim_end())
}
