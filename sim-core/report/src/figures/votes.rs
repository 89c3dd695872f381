//! Who misses votes: by hardware, and by stake where stakes differ.

use super::Figure;
use super::grid::names;
use crate::plot::bars::grouped_columns;
use crate::plot::canvas::{Canvas, LegendItem, Panel, Swatch};
use crate::plot::scale::Scale;
use crate::plot::svg::{Anchor, TextStyle};
use crate::plot::table::{DataCell, DataTable};
use crate::plot::theme;
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::kernel::sorted::SortedMap;
use sim_model::records::record::{NodeRecord, RunRecord};

/// Groups of nodes by one property: their names, and what part of their due votes each run missed, %.
struct Groups {
    /// The property's name in the table.
    by: &'static str,
    /// The label of the axis.
    floor: &'static str,
    groups: Vec<(String, Vec<Option<f64>>)>,
}

/// Ten groups by stake; `None` if all stakes are equal in all runs.
fn by_stake(records: &[RunRecord]) -> Option<Groups> {
    let differ = |run: &RunRecord| {
        let mut stakes = run.nodes.iter().filter(|n| n.votes_due > 0).map(|n| n.stake);
        stakes.next().is_some_and(|first| stakes.any(|stake| stake != first))
    };
    let tenths = |run: &RunRecord| -> Vec<Option<f64>> {
        let voters = voters_by_stake(run);
        let cut = |k: usize| voters.len() * k / 10;
        (0..10).map(|k| missed(voters[cut(k)..cut(k + 1)].iter().copied())).collect()
    };
    let runs: Vec<Vec<Option<f64>>> = records.iter().map(tenths).collect();
    let group = |decile: usize| ((decile + 1).to_string(), runs.iter().map(|run| run[decile]).collect());
    records.iter().any(differ).then(|| Groups {
        by: "stake decile",
        floor: "nodes in ten groups by stake, smallest first",
        groups: (0..10).map(group).collect(),
    })
}

fn by_hardware(records: &[RunRecord]) -> Groups {
    // By name: arms may have other classes.
    let (mut classes, mut members): (Vec<&str>, SortedMap<&str, Vec<Vec<&NodeRecord>>>) = Default::default();
    for (arm, run) in records.iter().enumerate() {
        let hardware = &run.model.nodes.hardware;
        for (class, _) in hardware {
            members.entry(&class.name).or_insert_with(|| {
                classes.push(&class.name);
                vec![Vec::new(); records.len()]
            });
        }
        for node in &run.nodes {
            let class = hardware
                .get(node.class as usize)
                .and_then(|(class, _)| members.get_mut(&class.name.as_str()));
            class.into_iter().for_each(|by_arm| by_arm[arm].push(node));
        }
    }
    let group = |class: &str| {
        (class.to_owned(), members[&class].iter().map(|nodes| missed(nodes.iter().copied())).collect())
    };
    Groups { by: "hardware", floor: "hardware class", groups: classes.into_iter().map(group).collect() }
}

/// Groups by client, if nodes run several.
fn by_client(records: &[RunRecord]) -> Option<Groups> {
    let mut clients: Vec<&str> = Vec::new();
    for (client, _) in records.iter().flat_map(|run| &run.model.nodes.clients) {
        if !clients.contains(&client.name.as_str()) {
            clients.push(&client.name);
        }
    }
    let group = |client: &str| {
        let share = |run: &RunRecord| {
            missed(run.nodes.iter().filter(|n| run.model.nodes.client(n.class as usize) == Some(client)))
        };
        (client.to_owned(), records.iter().map(share).collect())
    };
    (!clients.is_empty()).then(|| Groups {
        by: "client",
        floor: "execution client",
        groups: clients.into_iter().map(group).collect(),
    })
}

/// The figure; `None` where no vote was due.
pub fn figure(records: &[RunRecord]) -> Option<Figure> {
    if records.iter().flat_map(|run| &run.nodes).all(|n| n.votes_due == 0) {
        return None;
    }
    let stake = by_stake(records);
    let equal = stake.is_none();
    let all: Vec<Groups> =
        stake.into_iter().chain([by_hardware(records)]).chain(by_client(records)).collect();

    let arms = records.iter().map(|r| format!("{} missed (%)", r.model.name));
    let mut table = DataTable::new(["grouped by".to_owned(), "group".to_owned()].into_iter().chain(arms));
    for Groups { by, groups, .. } in &all {
        for (label, shares) in groups {
            let mut row = vec![DataCell::Text((*by).to_owned()), DataCell::Text(label.clone())];
            row.extend(shares.iter().map(|&s| DataCell::maybe(s)));
            table.push(row);
        }
    }

    let mut canvas = Canvas::column("Who misses votes", "Share of due votes that were missed or late");
    let item = |(n, name): (usize, String)| LegendItem::new(name, theme::series_colour(n), Swatch::Square);
    if records.len() > 1 {
        canvas.legend(&names(records).into_iter().enumerate().map(item).collect::<Vec<LegendItem>>());
    }
    let shares = || all.iter().flat_map(|by| &by.groups).flat_map(|(_, shares)| shares.iter().flatten());
    let y = Scale::from_zero(shares().fold(0.1, |most: f64, share| most.max(*share)));
    let x = Scale::Linear { low: 0.0, high: 1.0 };
    for Groups { floor, groups, .. } in &all {
        let panel = &Panel::below(&mut canvas, 150.0, x, y);
        panel.draw_y(&mut canvas.svg, "missed or late votes (%)");
        let (names, values): (Vec<String>, Vec<Vec<Option<f64>>>) = groups.iter().cloned().unzip();
        let tip =
            |g: usize, s: usize, value: f64| format!("{}, {}: {value:.2} %", records[s].model.name, names[g]);
        grouped_columns(&mut canvas.svg, panel, &names, &values, &tip);
        panel.draw_floor(&mut canvas.svg, "");
        // Names may wrap.
        let at = (panel.left + panel.width / 2.0, canvas.svg.text_bottom() + 16.0);
        canvas.svg.text(at, TextStyle::NOTE.at(Anchor::Middle), floor);
    }
    let slope =
        if equal { "" } else { "; if the share falls with stake, the parameters disadvantage small stakers" };
    let deciles = if equal {
        "All stakes are equal."
    } else {
        "Nodes with votes due are sorted by stake and cut into ten groups of equal number; a dash marks an empty group."
    };
    Some(Figure {
        name: "missed-votes",
        title: "Who misses votes".to_owned(),
        see: format!(
            "If one hardware class misses more votes than the others, the parameters are too demanding for it{slope}."
        ),
        how: format!(
            "1 - votes cast in time for the slot's own block / votes due after the warm-up, by number of votes. {deciles}"
        ),
        svg: canvas.finish(8.0, "Missed votes by hardware class, and by stake where it differs."),
        table,
    })
}

/// Nodes with votes due, by stake, then number.
fn voters_by_stake(record: &RunRecord) -> Vec<&NodeRecord> {
    let mut voters: Vec<&NodeRecord> = record.nodes.iter().filter(|n| n.votes_due > 0).collect();
    // Stable: equal stakes stay in node order.
    voters.cold_sort_by_key(|n| n.stake);
    voters
}

/// Percentage of due votes that were not timely; `None` if none was due.
fn missed<'a>(nodes: impl Iterator<Item = &'a NodeRecord>) -> Option<f64> {
    let (due, timely) = nodes.fold((0, 0), |(d, t), n| (d + n.votes_due, t + n.votes_timely));
    (due > 0).then(|| due.saturating_sub(timely) as f64 / due as f64 * 100.0)
}
