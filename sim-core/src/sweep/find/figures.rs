//! Tables and figures of limits: a map for two axes, a line chart for one, and a list of arms for none.

use super::question::{Push, Question};
use super::{CellAnswer, Limit, Note, Open, Reading, Tried};
use crate::sweep::axis::SweepAxis;
use crate::sweep::figures::SweepFigure;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::math;
use sim_model::model::frontier;
use sim_model::records::record::Resource;
use sim_model::rollup::economy::forecast::RollupBottleneck;
use sim_report::bottleneck::UNRESOLVED;
use sim_report::plot::bars::{ROW_LABEL, RowPanel, label_width};
use sim_report::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use sim_report::plot::scale::Scale;
use sim_report::plot::svg::{Anchor, TextStyle};
use sim_report::plot::table::{DataCell, DataTable};
use sim_report::plot::{line, theme};
use sim_report::warnings::RunWarningKind;
use sim_scenario::overrides::Arm;

/// Height of a row of a map or a list.
const ROW: f64 = 44.0;

/// The kind of the bottleneck, in a word.
pub fn binding(limit: &Limit) -> &'static str {
    let other = match limit.of_rollups {
        Some(RollupBottleneck::Nothing) => "none",
        _ if limit.is_unresolved() => UNRESOLVED,
        _ => "protocol",
    };
    limit.binds().map_or(other, Push::name)
}

/// One clause that names a limit's bottleneck and its sensitivity to each resource.
pub fn bottleneck_in_words(limit: &Limit) -> String {
    match limit.of_rollups {
        Some(rollup_bottleneck) => format!("bottleneck: {}", rollup_bottleneck.name()),
        None if limit.gains == [None; 3] => format!("bottleneck: {}", limit.bottleneck_name()),
        None => format!(
            "bottleneck: {} (a 10 % improvement moves the limit: {})",
            limit.bottleneck_name(),
            gains_in_words(limit)
        ),
    }
}

fn largest_stage(limit: &Limit) -> Option<String> {
    Some(format!("largest stage: {}", limit.bottleneck.as_ref()?.stages()?.1.first()?))
}

fn colour(limit: &Limit) -> &'static str {
    match limit.of_rollups {
        Some(RollupBottleneck::Nothing) => theme::FAINT_INK,
        _ if limit.is_unresolved() => theme::FAINT_INK,
        _ => theme::resource_colour(super::kept::resource(limit)),
    }
}

/// Describes why no limit was found.
pub fn open_in_words(question: &Question, open: &Open) -> String {
    let written = |value: &u64| question.written(*value as f64);
    let among = |holds: &str, tried: &Tried| {
        let Tried { least, greatest, count, beyond } = tried;
        let mut words =
            format!("holds with {holds} of {count} values from {} to {}", written(least), written(greatest));
        beyond.iter().for_each(|why| words += &format!("; beyond: {why}"));
        words
    };
    match open {
        Open::Everywhere(tried) => among("all", tried),
        Open::Nowhere(tried) => among("none", tried),
        Open::Several(values) => {
            let tried: Vec<String> = values
                .iter()
                .map(|(value, holds)| {
                    format!("{} {}", written(value), if *holds { "holds" } else { "does not" })
                })
                .collect();
            format!("the outcome changes more than once: {}", tried.join(", "))
        }
        Open::Refused(why) => why.clone(),
    }
}

/// The table's text columns, apart from arms and axes.
pub const WORDS: [&str; 3] = ["binds", "ends", "open"];
/// A further text column.
pub(super) const NOTES: &str = "notes";
/// The last column, which names the bottleneck in full.
pub(super) const BOTTLENECK: &str = "bottleneck";

/// The unit suffix of columns with the parameter's values, and that unit's size in smallest units.
pub(super) fn column_unit(question: &Question) -> (String, f64) {
    let unit = question.smallest_unit();
    let ending = if unit.is_empty() { String::new() } else { format!("_{}", unit.replace('/', "_per_")) };
    (ending, question.smallest_unit_scale())
}

/// A table with one row per answer. Values are in the smallest unit, which the column names state.
pub fn table(question: &Question, answers: &[CellAnswer]) -> DataTable {
    let (unit, scale) = column_unit(question);
    let mut columns = vec!["arm".to_owned()];
    columns.extend(question.along.iter().map(|axis| axis.name.clone()));
    columns.extend(["limit", "low", "high"].map(|name| format!("{name}{unit}")));
    columns.extend(["binds", "ends"].map(str::to_owned));
    columns.extend(Push::ALL.map(|push| format!("gain_{}_percent", push.name())));
    columns.extend(["open", NOTES].map(str::to_owned));
    columns.extend(question.shown.iter().flat_map(Reading::columns));
    // `chain.frontier` reads these.
    let is_frontier = question.path == "chain.gas_limit";
    columns.extend(["doubt", "protocol"].into_iter().filter(|_| is_frontier).map(str::to_owned));
    columns.push(BOTTLENECK.to_owned());
    let mut table = DataTable::new(columns);
    for answer in answers {
        let mut row = vec![DataCell::Text(question.arms[answer.cell.arm].name.clone())];
        row.extend(answer.cell.values.iter().map(|value| DataCell::Text(value.label.clone())));
        match &answer.limit {
            Ok(limit) => {
                let (value, low, high) = question.ends(limit);
                row.extend([Some(value), low, high].map(|v| DataCell::maybe(v.map(|v| v / scale))));
                row.push(DataCell::Text(binding(limit).to_owned()));
                row.push(DataCell::Text(question.until[limit.condition].text.clone()));
                row.extend(limit.gains.map(|gain| DataCell::maybe(gain.map(|gain| gain * 100.0))));
                row.push(DataCell::Empty);
            }
            Err(open) => {
                row.extend(vec![DataCell::Empty; 5 + Push::ALL.len()]);
                row.push(DataCell::Text(open_in_words(question, open)));
            }
        }
        row.push(if answer.notes.is_empty() {
            DataCell::Empty
        } else {
            DataCell::Text(answer.notes.iter().map(Note::to_string).collect::<Vec<_>>().join(" "))
        });
        row.extend(answer.limit.iter().flat_map(|limit| &limit.shown).flat_map(Reading::cells));
        let of_frontier = if is_frontier { frontier_cells(question, answer) } else { Vec::new() };
        row.resize(table.columns.len() - 1 - of_frontier.len(), DataCell::Empty);
        row.extend(of_frontier);
        row.push(
            answer.limit.as_ref().map_or(DataCell::Empty, |limit| DataCell::Text(limit.bottleneck_name())),
        );
        table.push(row);
    }
    table
}

/// Why a limit of gas should not be quoted, and the protocol for which it was searched.
fn frontier_cells(question: &Question, answer: &CellAnswer) -> Vec<DataCell> {
    let doubt = answer.notes.iter().find_map(Note::doubt).map(str::to_owned);
    let model =
        answer.tried.first().and_then(|(value, _)| question.model(&answer.cell, *value, None, 0).ok());
    let protocol = model.map(|model| frontier::protocol(&model.chains[0]));
    [doubt, protocol].into_iter().map(|text| text.map_or(DataCell::Empty, DataCell::Text)).collect()
}

/// The question in one line.
pub fn asked(question: &Question) -> String {
    let until: Vec<&str> = question.until.iter().map(|condition| condition.text.as_str()).collect();
    let Some(goal) = &question.goal else {
        return format!("{} with which {}", question.path, until.join(" and "));
    };
    let (verb, name) = (if goal.is_minimum { "minimises" } else { "maximises" }, goal.metric.name());
    let conditions = if until.is_empty() { String::new() } else { format!(" while {}", until.join(" and ")) };
    format!("{} that {verb} {name}{conditions}", question.path)
}

/// The figure of the answers.
pub fn figure(question: &Question, answers: &[CellAnswer]) -> SweepFigure {
    let title = match answers.iter().find_map(|answer| answer.limit.as_ref().ok()) {
        Some(Limit { is_greatest: true, .. }) => format!("Maximum {}", asked(question)),
        Some(_) => format!("Minimum {}", asked(question)),
        None => format!("No limit of {}", asked(question)),
    };
    let of_seeds = format!("Mean over {} seeds; coloured by bottleneck", question.seeds());
    let mut canvas = Canvas::column(&title, &of_seeds);
    let resources = [
        ("execution", Resource::Execution),
        ("bandwidth", Resource::Uplink),
        ("latency", Resource::Latency),
        ("protocol, or none", Resource::Protocol),
    ];
    canvas.legend(
        &resources
            .map(|(name, resource)| LegendItem::new(name, theme::resource_colour(resource), Swatch::Square)),
    );
    // Names have no place on an axis of numbers.
    let numbers = |axis: &SweepAxis| axis.values.iter().all(|value| axis.size(value).is_some());
    match question.along.as_slice() {
        [axis] if numbers(axis) => lines(question, answers, &mut canvas),
        [] | [_] => list(question, answers, &mut canvas),
        _ => maps(question, answers, &mut canvas),
    }
    let notes = match answers {
        [only] => only.caveats().map(|note| format!(" {note}")).collect(),
        _ if answers.iter().any(|answer| answer.caveats().next().is_some()) => {
            " Some limits have caveats: read the table's column `notes`.".to_owned()
        }
        _ => String::new(),
    };
    SweepFigure {
        name: "limits".to_owned(),
        see: (match question.along.len() {
            2 => "Colours show the bottleneck. A thick border, if there is one, marks where the bottleneck changes.",
            1 => "If a curve is flat, changing the parameter on the axis does not move the limit. Thin lines are 95 % \
                 confidence intervals.",
            _ => "Thin lines are 95 % confidence intervals over the seeds.",
        }
        .to_owned() + &notes).into(),
        svg: canvas.finish(8.0, &title),
        title,
        table: table(question, answers),
    }
}

/// The scale for values of the searched key. That of a count has no ticks below 1.
pub fn axis(unit: &str, values: impl Iterator<Item = f64>) -> Scale {
    let values: Vec<f64> = values.collect();
    match Scale::spanning(values.iter().copied()) {
        Scale::Log { low, high }
            if unit.is_empty() && low < 1.0 && values.iter().all(|value| *value >= 1.0) =>
        {
            Scale::Log { low: 0.8, high }
        }
        // A narrow logarithmic axis has hardly any ticks.
        Scale::Log { low, high } if high <= 5.0 * low && !unit.is_empty() => Scale::Linear { low, high },
        scale => scale,
    }
}

pub(super) fn with_unit(name: &str, unit: &str) -> String {
    if unit.is_empty() { name.to_owned() } else { format!("{name} ({unit})") }
}

/// Draws one row per arm.
fn list(question: &Question, answers: &[CellAnswer], canvas: &mut Canvas) {
    let limits = || answers.iter().filter_map(|answer| answer.limit.as_ref().ok());
    let ends = limits().flat_map(|limit| {
        let (value, low, high) = question.ends(limit);
        [Some(value), low, high].into_iter().flatten()
    });
    let least = limits().map(|limit| limit.ends().0).fold(f64::MAX, f64::min);
    let (unit, scale) = question.unit_for(least);
    let x = axis(&unit, ends.map(|value| value / scale));
    let name = |answer: &CellAnswer| {
        let values = answer.cell.values.iter().map(|value| value.label.as_str());
        std::iter::once(question.arms[answer.cell.arm].name.as_str())
            .chain(values)
            .collect::<Vec<_>>()
            .join(", ")
    };
    let rows = RowPanel::new(
        canvas,
        &answers.iter().map(name).collect::<Vec<_>>(),
        ROW,
        x,
        &with_unit(&question.path, &unit),
    );
    let panel = &rows.panel;
    for (n, answer) in answers.iter().enumerate() {
        let y = rows.middle(n) + 4.0;
        match &answer.limit {
            Ok(limit) => {
                let (value, low, high) = question.ends(limit);
                if let (Some(low), Some(high)) = (low, high) {
                    panel.interval_across(&mut canvas.svg, y, [low / scale, high / scale], colour(limit));
                }
                let at = (panel.px(value / scale), y);
                canvas.svg.circle(at, 6.0, colour(limit), 1.0, binding(limit));
                let label = question.written(value);
                let x = at.0.max(panel.left + theme::text_width(&label, theme::TICK_SIZE) / 2.0);
                canvas.svg.text((x, y - 10.0), TextStyle::NOTE.at(Anchor::Middle).halo(), &label);
            }
            Err(open) => {
                let words =
                    theme::shortened(&open_in_words(question, open), theme::TICK_SIZE, 2.4 * panel.width);
                canvas.svg.centred_paragraph(
                    (panel.left, rows.middle(n)),
                    TextStyle::NOTE,
                    &words,
                    panel.width,
                );
            }
        }
    }
}

/// A line for each arm.
fn lines(question: &Question, answers: &[CellAnswer], canvas: &mut Canvas) {
    let axis = &question.along[0];
    let limits = || answers.iter().filter_map(|answer| answer.limit.as_ref().ok());
    let least = limits().map(|limit| limit.ends().0).fold(f64::MAX, f64::min);
    let (unit, scale) = question.unit_for(least);
    let size = |n: usize, answer: &CellAnswer| axis.size(&answer.cell.values[0]).unwrap_or(n as f64 + 1.0);
    let row = question.row_length();
    if question.arms.len() > 1 {
        let arm = |(n, arm): (usize, &Arm)| {
            LegendItem::new(&arm.name, theme::series_colour(n), Swatch::Line(theme::series_dash(n)))
        };
        canvas.legend(&question.arms.iter().enumerate().map(arm).collect::<Vec<_>>());
    }
    let sizes = || answers.iter().enumerate().map(|(n, answer)| size(n % row, answer));
    let (low, high) = sizes().fold((f64::MAX, 0.0_f64), |(low, high), size| (low.min(size), high.max(size)));
    // A logarithmic axis has too few ticks for a narrow range.
    let x = if low < high && high < 4.0 * low {
        Scale::Linear { low: low - (high - low) / 10.0, high: high + (high - low) / 10.0 }
    } else {
        Scale::spanning(sizes())
    };
    let y = Scale::spanning(limits().map(|limit| limit.ends().0 / scale));
    let panel = Panel::below(canvas, 240.0, x, y);
    panel.draw_y(&mut canvas.svg, &with_unit(&question.path, &unit));
    let along =
        if axis.unit.is_empty() { axis.name.clone() } else { format!("{} ({})", axis.name, axis.unit) };
    panel.draw_x(&mut canvas.svg, &along);
    for (arm, answers) in answers.chunks(row).enumerate() {
        let point = |(n, answer): (usize, &CellAnswer)| {
            let limit = answer.limit.as_ref().ok()?;
            Some((size(n, answer), limit.ends().0 / scale))
        };
        let points: Vec<_> = answers.iter().enumerate().map(point).collect();
        line::draw(&mut canvas.svg, &panel, &points, theme::series_colour(arm), 2.0, theme::series_dash(arm));
        for (answer, point) in answers.iter().zip(points) {
            if let (Ok(limit), Some((x, y))) = (&answer.limit, point) {
                if let (_, Some(low), Some(high)) = question.ends(limit) {
                    panel.interval_up(
                        &mut canvas.svg,
                        panel.px(x),
                        [low / scale, high / scale],
                        colour(limit),
                    );
                }
                let tip = format!("{}: {}", question.arms[arm].name, in_words(question, limit));
                canvas.svg.circle((panel.px(x), panel.py(y)), 6.0, colour(limit), 1.0, &tip);
            }
        }
    }
}

/// Draws a map for each arm, with the first axis vertical and the second horizontal.
fn maps(question: &Question, answers: &[CellAnswer], canvas: &mut Canvas) {
    let [up, right] = [&question.along[0], &question.along[1]];
    let (rows, columns) = (up.values.len(), right.values.len());
    let names = label_width(canvas, up.values.iter().map(|value| &value.label));
    let (margin, left) = (canvas.svg.edges().0, canvas.svg.edges().0 + names + 10.0);
    let (width, whole) = ((canvas.svg.edges().1 - left) / columns as f64, canvas.svg.inner_width());
    for (arm, answers) in answers.chunks(rows * columns).enumerate() {
        if question.arms.len() > 1 {
            canvas.top += 24.0;
            canvas.svg.paragraph(
                (margin, canvas.top),
                TextStyle::LABEL.bold(),
                &question.arms[arm].name,
                whole,
            );
        }
        canvas.note(&up.name);
        let top = canvas.top + 4.0;
        let at =
            |row: usize, column: usize| (left + width * column as f64, top + ROW * (rows - 1 - row) as f64);
        let binds = |row: usize, column: usize| {
            answers[row * columns + column].limit.as_ref().ok().map(|limit| binding(limit))
        };
        for row in 0..rows {
            let (x, y) = at(row, 0);
            canvas.svg.centred_paragraph((x - 10.0, y + ROW / 2.0), ROW_LABEL, &up.values[row].label, names);
            for column in 0..columns {
                let (x, y) = at(row, column);
                let (fill, label, tip) = match &answers[row * columns + column].limit {
                    Ok(limit) => (colour(limit), question.written(limit.ends().0), in_words(question, limit)),
                    Err(open) => {
                        let label = match open {
                            Open::Everywhere(_) => "all",
                            Open::Nowhere(_) => "none",
                            Open::Several(_) => "several",
                            Open::Refused(_) => "refused",
                        };
                        (theme::AXIS, label.to_owned(), open_in_words(question, open))
                    }
                };
                canvas.svg.rect((x, y, width - 1.0, ROW - 1.0), fill, &tip);
                let style = TextStyle::LABEL.at(Anchor::Middle).colour(theme::BACKGROUND);
                let label = theme::shortened(&label, theme::TEXT_SIZE, 2.0 * (width - 4.0));
                canvas.svg.centred_paragraph((x + width / 2.0, y + ROW / 2.0), style, &label, width - 4.0);
            }
        }
        // Marks where the bottleneck changes.
        for row in 0..rows {
            for column in 0..columns {
                let (x, y) = at(row, column);
                if column + 1 < columns && binds(row, column) != binds(row, column + 1) {
                    let x = x + width - 0.5;
                    canvas.svg.line((x, y - 0.5), (x, y + ROW - 0.5), theme::INK, 3.0, "");
                }
                if row + 1 < rows && binds(row, column) != binds(row + 1, column) {
                    canvas.svg.line((x - 0.5, y - 0.5), (x + width - 0.5, y - 0.5), theme::INK, 3.0, "");
                }
            }
        }
        let bottom = top + ROW * rows as f64;
        for (column, value) in right.values.iter().enumerate() {
            let middle = left + width * (column as f64 + 0.5);
            canvas.svg.paragraph(
                (middle, bottom + 16.0),
                TextStyle::LABEL.at(Anchor::Middle),
                &value.label,
                width - 4.0,
            );
        }
        let middle = left + width * columns as f64 / 2.0;
        canvas.svg.text(
            (middle, canvas.svg.text_bottom() + 16.0),
            TextStyle::NOTE.at(Anchor::Middle),
            &right.name,
        );
        canvas.top = canvas.free_top();
    }
}

/// The prefix of an answer if the calls in its runs revert; empty otherwise.
pub(super) fn caveat(notes: &[Note]) -> &'static str {
    let reverts =
        notes.iter().filter_map(Note::warning).any(|warning| warning.kind == RunWarningKind::Reverts);
    if reverts { "calls revert in these runs, so this does not hold for successful calls: " } else { "" }
}

/// Describes a cell's result, without its notes.
pub fn answer_in_words(question: &Question, answer: &CellAnswer) -> String {
    let result = match &answer.limit {
        Ok(limit) if limit.of_rollups == Some(RollupBottleneck::Nothing) => "1 is enough".to_owned(),
        Ok(limit) => format!(
            "{} {}; {}, {}; {}",
            if limit.is_greatest { "up to" } else { "down to" },
            in_words(question, limit),
            if limit.is_greatest { "beyond" } else { "below" },
            limit.beyond(&question.until),
            [bottleneck_in_words(limit)]
                .into_iter()
                .chain(largest_stage(limit))
                .collect::<Vec<_>>()
                .join("; "),
        ),
        Err(open) => open_in_words(question, open),
    };
    format!("{}{result}", caveat(&answer.notes))
}

/// Formats a limit, such as `171 Mgas (163 to 179 Mgas)`.
pub fn in_words(question: &Question, limit: &Limit) -> String {
    let (value, low, high) = question.ends(limit);
    let value_in_words = question.written(value);
    match (low, high) {
        (Some(low), Some(high)) if high == low || math::ln(high / low) < 0.001 => {
            format!("{value_in_words} with every seed")
        }
        (Some(low), Some(high)) if question.written(low) != question.written(high) => {
            format!("{value_in_words} ({} to {})", question.written(low), question.written(high))
        }
        _ => value_in_words,
    }
}

/// Lists the gain from a 10 % improvement of each resource, largest first.
pub fn gains_in_words(limit: &Limit) -> String {
    let mut gains: Vec<(f64, Push)> =
        Push::ALL.into_iter().zip(limit.gains).filter_map(|(push, gain)| Some((gain?, push))).collect();
    gains.cold_sort_by(|a, b| b.0.total_cmp(&a.0));
    let word = |(gain, push): &(f64, Push)| format!("{} {:.0} %", push.name(), (gain * 100.0).round() + 0.0);
    gains.iter().map(word).collect::<Vec<_>>().join(", ")
}
