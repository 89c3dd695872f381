//! The figure of a condition's metric against the values that a search tried.

use super::figures::{axis, column_unit, with_unit};
use super::question::Question;
use super::{CellAnswer, Reading};
use crate::sweep::figures::{SweepFigure, estimate};
use sim_report::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{line, theme};

/// The most searches that are drawn. The table has all of them.
const DRAWN: usize = 6;

/// The figure of the condition at this position in `until`.
pub(super) fn figure(question: &Question, answers: &[CellAnswer], condition: usize) -> SweepFigure {
    let (bound, metric) = (question.until[condition].limit, &question.until[condition].metric);
    let title = format!("The {} against {}", metric.label(), question.path);
    let mut canvas = Canvas::column(
        &title,
        &format!("Mean over {} seeds, with 95 % confidence intervals", question.seeds()),
    );
    let drawn = &answers[..answers.len().min(DRAWN)];
    let item = |(n, answer): (usize, &CellAnswer)| {
        LegendItem::new(
            question.place(&answer.cell),
            theme::series_colour(n),
            Swatch::Line(theme::series_dash(n)),
        )
    };
    let marks = [("bound", theme::LIMIT, "4 4"), ("limit", theme::FAINT_INK, "2 3")];
    let marks = marks.map(|(name, colour, dash)| LegendItem::new(name, colour, Swatch::Line(dash)));
    let searches = drawn.iter().enumerate().map(item).filter(|_| answers.len() > 1);
    canvas.legend(&searches.chain(marks).collect::<Vec<_>>());
    let tried = || drawn.iter().flat_map(|answer| &answer.tried);
    let (x_unit, x_scale) = question.unit_for(tried().map(|(value, _)| *value).min().unwrap_or(1) as f64);
    let means = || tried().filter_map(|(_, readings)| Some(readings[condition].value.ok()?.mean));
    let (low, high) = (means().fold(bound, f64::min), means().fold(bound, f64::max));
    let unit = metric.scaled(high.max(-low));
    let values = || tried().map(|(value, _)| *value as f64 / x_scale);
    let (least, most) = (values().fold(f64::MAX, f64::min), values().fold(0.0, f64::max));
    // Whole runs often lie within a few per cent of the limit, which round ends would squeeze into one spot.
    let x = match most - least {
        span if span > 0.0 && span < least && (!x_unit.is_empty() || span >= 4.0) => {
            Scale::Linear { low: least - span / 4.0, high: most + span / 4.0 }
        }
        _ => axis(&x_unit, values()),
    };
    let panel =
        Panel::below(&mut canvas, 220.0, x, Scale::including_zero(low / unit.size, 1.1 * high / unit.size));
    panel.draw_y(&mut canvas.svg, &unit.axis(&metric.label()));
    panel.draw_x(&mut canvas.svg, &with_unit(&question.path, &x_unit));
    let y = panel.py(bound / unit.size);
    canvas.svg.line((panel.left, y), (panel.right(), y), theme::LIMIT, 1.2, "4 4");
    for (n, answer) in drawn.iter().enumerate() {
        let colour = theme::series_colour(n);
        let points = answer
            .tried
            .iter()
            .map(|(value, readings)| Some((*value as f64 / x_scale, readings[condition].value.ok()?)));
        let means: Vec<_> =
            points.clone().map(|point| point.map(|(x, bounds)| (x, bounds.mean / unit.size))).collect();
        line::draw(&mut canvas.svg, &panel, &means, colour, 2.0, theme::series_dash(n));
        points.flatten().for_each(|(x, bounds)| estimate(&mut canvas.svg, &panel, x, &bounds, &unit, colour));
        if let Ok(limit) = &answer.limit {
            let x = panel.px(question.ends(limit).0 / x_scale);
            canvas.svg.line((x, panel.top), (x, panel.bottom()), colour, 1.2, "2 3");
        }
    }
    let more = if answers.len() > DRAWN {
        format!(" Only the first {DRAWN} searches are drawn.")
    } else {
        String::new()
    };
    SweepFigure {
        name: format!("metric-{}", condition + 1),
        see: format!("The limit is where a curve crosses the dashed bound. Gaps mark values at which the metric is missing, and an arrowhead marks an interval that goes on.{more}").into(),
        svg: canvas.finish(8.0, &title),
        title,
        table: table(question, answers, condition),
    }
}

fn table(question: &Question, answers: &[CellAnswer], condition: usize) -> DataTable {
    let (unit, scale) = column_unit(question);
    let columns = ["search".to_owned(), format!("value{unit}")];
    let mut table =
        DataTable::new(columns.into_iter().chain(Reading::columns(&question.until[condition].metric)));
    for answer in answers {
        for (value, readings) in answer.tried.chunk_by(|a, b| a.0 == b.0).map(|same| &same[0]) {
            let cells = [DataCell::Text(question.place(&answer.cell)), DataCell::Num(*value as f64 / scale)];
            table.push(cells.into_iter().chain(readings[condition].cells()).collect());
        }
    }
    table
}
