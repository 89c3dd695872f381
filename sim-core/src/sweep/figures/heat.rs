//! A metric over the first two axes, as a map with contour lines.

use super::{SweepFigure, named, scenario_name};
use crate::sweep::grid::{Grid, NAMES_MAX};
use crate::sweep::load::Sweep;
use crate::sweep::merge::{Merged, PointRuns};
use crate::sweep::sentence::unit;
use sim_model::records::format::Scaled;
use sim_report::metrics::{Metric, Missing};
use sim_report::plot::bars::{ROW_LABEL, label_width};
use sim_report::plot::canvas::Canvas;
use sim_report::plot::map::colour_bar;
use sim_report::plot::scale::Scale;
use sim_report::plot::svg::{Anchor, Svg, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{contour, theme};
use sim_report::precision::Bounds;

/// Colours and contours are logarithmic if the largest value is this multiple of the smallest.
const LOGARITHMIC_FROM: f64 = 20.0;
/// With fewer values on an axis, contour lines would mostly show their interpolation.
const CONTOURS_FROM: usize = 4;

/// Mean of a metric over the first two axes; `None` where they do not span a grid.
pub fn heat_map(sweep: &Sweep, merged: &Merged, metric: &Metric) -> Option<SweepFigure> {
    captioned_heat_map(sweep, merged, metric, &format!("Scenario {}", scenario_name(sweep)))
}

/// Like [`heat_map`], with another last note than the name of the scenario.
pub fn captioned_heat_map(
    sweep: &Sweep,
    merged: &Merged,
    metric: &Metric,
    caption: &str,
) -> Option<SweepFigure> {
    let [up, across, ..] = &sweep.axes[..] else { return None };
    let grid = Grid::new(sweep, merged, metric);
    let bounds: Vec<Option<Bounds>> = grid.fields.iter().flatten().map(|field| field.interval).collect();
    let (rows, columns, (least, most)) = (&grid.rows, &grid.columns, grid.ends()?);
    if rows.len() < 2 || columns.len() < 2 || rows.len().max(columns.len()) > NAMES_MAX || grid.known() < 0.5
    {
        return None;
    }
    let unit = unit(merged, metric);
    let (low, high) = (least / unit.size, most / unit.size);
    let scale = if low > 0.0 && high >= LOGARITHMIC_FROM * low {
        Scale::Log { low, high }
    } else {
        Scale::Linear { low, high }
    };
    let title = format!("The {} by {} and {}", metric.label(), up.name, across.name);
    let mut canvas = Canvas::column(&title, &grid.over.told(merged.is_replicated()));
    colour_bar(&mut canvas, "", &unit.text(least), &unit.text(most));
    canvas.note(&up.name);

    let names = label_width(&canvas, rows.iter());
    let (left, top) = (canvas.svg.edges().0 + names + 10.0, canvas.top + 4.0);
    let width = (canvas.svg.edges().1 - left) / columns.len() as f64;
    let needed = rows.iter().map(|name| ROW_LABEL.extra_height(name, names) + 20.0).fold(0.0, f64::max);
    let height = (240.0 / rows.len() as f64).clamp(needed, needed.max(70.0));
    let bottom = top + height * rows.len() as f64;
    let centre = |(column, row): (f64, f64)| (left + width * (column + 0.5), bottom - height * (row + 0.5));
    let cells = || (0..rows.len()).flat_map(|row| (0..columns.len()).map(move |column| (row, column)));
    let known =
        || cells().zip(&bounds).filter_map(|((row, column), estimate)| Some((row, column, (*estimate)?)));
    let share = |estimate: &Bounds| if high > low { scale.position(estimate.mean / unit.size) } else { 0.5 };
    for (row, column, estimate) in known() {
        let (x, y) = centre((column as f64, row as f64));
        let tip = format!("{}, {}: {}", rows[row], columns[column], unit.text(estimate.mean));
        canvas.svg.rect(
            (x - width / 2.0, y - height / 2.0, width, height),
            &theme::sequential(share(&estimate)),
            &tip,
        );
    }
    let mut shares = vec![vec![None; columns.len()]; rows.len()];
    known().for_each(|(row, column, estimate)| shares[row][column] = Some(share(&estimate)));
    // Contours cannot be interpolated between names.
    let is_numeric = sweep
        .points
        .iter()
        .flat_map(|point| point.values[..2].iter().flatten())
        .all(|value| value.number.is_some());
    let contours = if is_numeric && rows.len().min(columns.len()) >= CONTOURS_FROM {
        draw_contours(&mut canvas.svg, &shares, scale, &unit, &centre)
    } else {
        Vec::new()
    };
    let middle = TextStyle::LABEL.at(Anchor::Middle);
    for (row, column, estimate) in known() {
        let (x, y) = centre((column as f64, row as f64));
        let texts = [unit.text(estimate.mean), unit.number(estimate.mean)];
        if let Some(text) = texts.iter().find(|text| theme::text_width(text, middle.size) < width - 4.0) {
            // A patch of the cell's colour keeps contour lines out of the number.
            let half = theme::text_width(text, middle.size) / 2.0 + 1.0;
            canvas.svg.rect((x - half, y - 8.0, 2.0 * half, 16.0), &theme::sequential(share(&estimate)), "");
            let ink = if share(&estimate) < 0.5 { theme::BACKGROUND } else { theme::INK };
            canvas.svg.text((x, y + 4.0), middle.colour(ink), text);
        }
    }
    for ((row, column), _) in cells().zip(&bounds).filter(|(_, estimate)| estimate.is_none()) {
        let (x, y) = centre((column as f64, row as f64));
        let is_inside = |point: &&PointRuns| grid.fields[row][column].points.contains(&point.point);
        let grows = merged.points.iter().filter(is_inside).any(|point| point.is_unbounded(metric));
        let text = if grows { Missing::Unbounded.word() } else { "no value" };
        canvas.svg.optional_text((x, y + 4.0), TextStyle::NOTE.at(Anchor::Middle), text);
    }
    for (text, places) in &contours {
        _ = places.iter().any(|(x, y)| {
            canvas.svg.optional_text(
                (*x, y + 4.0),
                TextStyle::NOTE.at(Anchor::Middle).colour(theme::LIMIT).halo(),
                text,
            )
        });
    }
    for (row, name) in rows.iter().enumerate() {
        canvas.svg.centred_paragraph((left - 10.0, centre((0.0, row as f64)).1), ROW_LABEL, name, names);
    }
    let below = |column: usize| (centre((column as f64, 0.0)).0, bottom + 16.0);
    if is_numeric {
        columns
            .iter()
            .enumerate()
            .for_each(|(column, name)| _ = canvas.svg.optional_text(below(column), middle, name));
    } else {
        canvas.svg.column_names(below(0), width, middle, columns);
    }
    let (at, room) = (
        (left + width * columns.len() as f64 / 2.0, canvas.svg.text_bottom() + 16.0),
        canvas.svg.inner_width(),
    );
    canvas.svg.paragraph(at, TextStyle::NOTE.at(Anchor::Middle), &across.name, room);
    if !contours.is_empty() {
        let levels: Vec<&str> = contours.iter().map(|(text, _)| text.as_str()).collect();
        canvas.note(&format!("Contour lines, interpolated: {}", levels.join(", ")));
    }
    canvas.note(caption);

    let mut table =
        DataTable::new([&up.name, &across.name, &named(metric), "low", "high", "replications", "points"]);
    for ((row, column), estimate) in cells().zip(&bounds) {
        let names = [&rows[row], &columns[column]].map(|name| DataCell::Text(name.clone()));
        let values = estimate
            .map_or([None; 3], |estimate| [Some(estimate.mean), estimate.low(), estimate.high()])
            .map(DataCell::maybe);
        let points = DataCell::Int(grid.fields[row][column].points.len() as u64);
        table.push(
            names
                .into_iter()
                .chain(values)
                .chain([
                    estimate.map_or(DataCell::Empty, |estimate| DataCell::Int(estimate.n as u64)),
                    points,
                ])
                .collect(),
        );
    }
    Some(SweepFigure {
        name: format!("heat-{}", metric.name()),
        svg: canvas.finish(8.0, &title),
        title,
        see: "If the colour changes along one axis only, only that parameter matters. Along a diagonal contour line, one parameter \
             compensates for the other."
            .into(),
        table,
    })
}

/// Draws a contour line at each round value. `shares` are the cells' positions on the `scale`. Returns the label of each line, and
/// its possible positions.
fn draw_contours(
    svg: &mut Svg,
    shares: &[Vec<Option<f64>>],
    scale: Scale,
    unit: &Scaled,
    centre: &dyn Fn((f64, f64)) -> (f64, f64),
) -> Vec<(String, Vec<(f64, f64)>)> {
    let (low, high) = scale.ends();
    let levels = if high > low { scale.ticks(6.0) } else { Vec::new() };
    let mut drawn = Vec::new();
    for level in levels.into_iter().filter(|level| low < level.at && level.at < high) {
        let pieces: Vec<_> = contour::pieces(shares, scale.position(level.at))
            .into_iter()
            .map(|ends| ends.map(centre))
            .collect();
        for (colour, width) in [(theme::BACKGROUND, 3.2), (theme::LIMIT, 1.4)] {
            pieces.iter().for_each(|[from, to]| svg.line(*from, *to, colour, width, ""));
        }
        let middles = pieces.iter().map(|[from, to]| (from.0.midpoint(to.0), from.1.midpoint(to.1)));
        let text = format!("{} {}", level.label, unit.symbol).trim_end().to_owned();
        drawn.extend((!pieces.is_empty()).then(|| (text, middles.collect())));
    }
    drawn
}
