//! From measurements to a table of one-way latencies: halves round trips, fills gaps that other values determine,
//! refuses impossible values, and warns of unusual ones.

use super::measured::{LocatedLatency, MeasuredLatencies};
use super::table::error_at;
use super::{LatencyData, LoadError};
use crate::data::{self, nearest_area};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::units::Duration;
use sim_model::net::geography::{ONE_WAY_MAX_NS, ONE_WAY_MIN_NS, fibre_time_ns, great_circle_m};
use sim_model::net::params::{LatencyTable, Region};

/// Data centres lie this far around the city they are named after, metres.
const AROUND_CITY_M: u64 = 50_000;
/// A larger difference between the two directions of a pair is reported, percent.
const ASYMMETRY_PERCENT: u64 = 25;
/// Light in fibre over 1,000 km, ns: at shorter distances, detours weigh more.
const FAR_NS: u64 = 5_000_000;
/// One-way latencies are reported if their median ratio to light in fibre exceeds this, percent. Between data centres it is
/// 180, for round trips 360.
const SLOW_PERCENT: u64 = 300;

/// The text that follows the file name in a table's source.
const ROUND_TRIPS: &str = "round trips, halved";
const ONE_WAY: &str = "one-way delays";

/// Whether a table was read from round trips or from one-way delays; `None` if it is not a measurement file.
pub(crate) fn measured_round_trips(table: &LatencyTable) -> Option<bool> {
    let what = table.source.strip_prefix(&table.name)?.strip_prefix(": ")?;
    [ROUND_TRIPS, ONE_WAY].into_iter().find(|label| what.starts_with(label)).map(|label| label == ROUND_TRIPS)
}

/// The one-way latencies of a file, which holds round trips or one-way delays for every pair in at least one direction.
pub(super) fn one_way(
    measured: &MeasuredLatencies<'_>,
    file: &str,
    round_trips: bool,
) -> Result<LatencyData, LoadError> {
    let count = measured.names.len();
    let place = |i: usize| measured.places[i].or_else(|| data::place(&measured.names[i]));
    let places: Vec<Option<(i32, i32)>> = (0..count).map(place).collect();
    let region = |i: usize| {
        let (latitude_mdeg, longitude_mdeg) = places[i].unwrap_or_default();
        Region { name: measured.names[i].clone(), latitude_mdeg, longitude_mdeg }
    };
    let regions: Vec<Region> = (0..count).map(region).collect();
    let file_of = File { measured, file, round_trips, places: &places, regions: &regions };

    let inside_ns = inside_a_region_ns();
    let mut one_way_ns = vec![vec![inside_ns; count]; count];
    let (mut mirrored, mut inside, mut slowness, mut uneven) = (0, Vec::new(), Vec::new(), (0, 0, 0));
    for (i, j) in (0..count * count).map(|pair| (pair / count, pair % count)) {
        let (there, back) = (file_of.value(i, j), file_of.value(j, i));
        if i == j {
            one_way_ns[i][j] = there.map_or(inside_ns, |(ns, _)| ns);
            inside.extend(there.is_none_or(|(ns, _)| ns == 0).then_some((i, there.is_some())));
            continue;
        }
        let ns = file_of.between(i, j, there.or(back).expect("only complete tables get here"))?;
        one_way_ns[i][j] = ns;
        mirrored += usize::from(there.is_none());
        let far = file_of.light_ns(i, j).filter(|light_ns| *light_ns >= FAR_NS);
        slowness.extend(far.map(|light_ns| ns * 100 / light_ns));
        if let (Some(_), Some((back_ns, _))) = (there, back) {
            let percent = (ns.max(back_ns) - ns.min(back_ns)) * 100 / ns.min(back_ns).max(1);
            uneven = uneven.max((percent, i, j));
        }
    }
    slowness.cold_sort();

    let mut notes = file_of.contradiction(slowness.get(slowness.len() / 2).copied().unwrap_or(0));
    notes.extend((uneven.0 > ASYMMETRY_PERCENT).then(|| {
        let (percent, i, j) = uneven;
        let [there, back] = [one_way_ns[i][j], one_way_ns[j][i]].map(Duration);
        let (from, to) = (&regions[i].name, &regions[j].name);
        format!(
            "{file}: directions differ by up to {percent} %: `{from}` to `{to}` {there}, back {back}, one way"
        )
    }));
    notes.extend(measured.warnings.iter().cloned());
    notes.extend(file_of.note_inside(&inside));
    let what = if round_trips { ROUND_TRIPS } else { ONE_WAY };
    let gaps = match mirrored {
        0 => String::new(),
        _ => format!("; {mirrored} of {} are those of the other direction", count * (count - 1)),
    };
    let area = |place: &Option<(i32, i32)>| place.map(|(north, east)| nearest_area(north, east).to_owned());
    Ok(LatencyData {
        served: places.iter().map(|place| area(place).into_iter().collect()).collect(),
        unplaced: places.iter().position(Option::is_none).map(|i| measured.names[i].clone()),
        notes,
        table: LatencyTable {
            name: file.to_owned(),
            source: format!("{file}: {what}{gaps}"),
            regions,
            one_way_ns: one_way_ns.into(),
        },
    })
}

/// Latency within a region if its table gives none: the median of the measured regions, ns.
fn inside_a_region_ns() -> u64 {
    let table = data::latency_table("aws-2026").map(|table| table.one_way_ns).unwrap_or_default();
    let mut inside: Vec<u64> = table.iter().enumerate().map(|(i, row)| row[i]).collect();
    inside.cold_sort();
    inside.get(inside.len() / 2).copied().unwrap_or_default()
}

/// The file being read, and how the scenario declares it.
struct File<'a> {
    measured: &'a MeasuredLatencies<'a>,
    file: &'a str,
    round_trips: bool,
    places: &'a [Option<(i32, i32)>],
    regions: &'a [Region],
}

impl File<'_> {
    /// A measurement as one-way latency.
    fn value(&self, i: usize, j: usize) -> Option<LocatedLatency> {
        self.measured.values[i][j].map(|(ns, at)| (if self.round_trips { ns / 2 } else { ns }, at))
    }

    /// The minimum time of light in fibre between two separate regions, ns, if their locations are known.
    fn light_ns(&self, i: usize, j: usize) -> Option<u64> {
        (self.places[i].is_some() && self.places[j].is_some())
            .then(|| great_circle_m(&self.regions[i], &self.regions[j]).saturating_sub(AROUND_CITY_M))
            .map(fibre_time_ns)
            .filter(|ns| *ns > 0)
    }

    /// The latency between two different regions, if it is possible.
    fn between(&self, i: usize, j: usize, (ns, at): LocatedLatency) -> Result<u64, LoadError> {
        let (from, to) = (&self.regions[i].name, &self.regions[j].name);
        let refuse = |why: String| {
            let problem = format!("`{from}` to `{to}` in {} one way{why}", Duration(ns));
            LoadError::in_file(self.file, &error_at(self.measured.text, at, problem))
        };
        if !(ONE_WAY_MIN_NS..=ONE_WAY_MAX_NS).contains(&ns) {
            let (least, most) = (Duration(ONE_WAY_MIN_NS), Duration(ONE_WAY_MAX_NS));
            return Err(refuse(format!("; allowed: {least} to {most}. Is the unit right?")));
        }
        let Some(light_ns) = self.light_ns(i, j).filter(|light_ns| ns < *light_ns) else { return Ok(ns) };
        let km = great_circle_m(&self.regions[i], &self.regions[j]) / 1000;
        let impossible =
            refuse(format!(" is impossible: light in fibre needs {} for {km} km", Duration(light_ns)));
        Err(impossible.help(if self.round_trips && ns * 2 > light_ns {
            "if the numbers are one-way delays already, write `OneWay(..)`"
        } else {
            "if a name stands for another place, add the columns `latitude` and `longitude`"
        }))
    }

    /// Warnings if the file's headings, or the size of its numbers, contradict the scenario.
    fn contradiction(&self, slowness_percent: u64) -> Vec<String> {
        let (file, round_trips) = (self.file, self.round_trips);
        let said = |names: &[&str]| self.measured.said.iter().any(|word| names.contains(&word.as_str()));
        let note = if round_trips && said(&["oneway", "one", "owd"]) {
            "calls its values one-way, the scenario calls them round trips"
        } else if !round_trips && said(&["rtt", "ping", "round", "roundtrip"]) {
            "calls its values round trips, the scenario calls them one-way delays"
        } else if !round_trips && slowness_percent > SLOW_PERCENT {
            "has one-way delays that are as long as round trips usually are"
        } else {
            return Vec::new();
        };
        vec![format!("{file} {note}")]
    }

    /// A note on the latency assumed within regions where the file gives none or 0: regions, and whether it gives 0.
    fn note_inside(&self, inside: &[(usize, bool)]) -> Option<String> {
        let (_, zero) = inside.first()?;
        let names = inside.iter().take(3).map(|(i, _)| format!("`{}`", self.regions[*i].name));
        let names = names.collect::<Vec<_>>().join(", ") + if inside.len() > 3 { ", ..." } else { "" };
        let file = self.file;
        let taken = Duration(inside_a_region_ns());
        Some(if *zero {
            format!("{file}: nodes within {names} are 0 ms apart; leave the cells empty for a usual value")
        } else {
            format!(
                "{file}: no latency within {names}; {taken} one way is taken, the median within cloud regions"
            )
        })
    }
}
