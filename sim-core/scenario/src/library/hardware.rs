//! Machines from a file: a list in the form of the built-in classes, or a table with one class in each row.

use super::columns::{ColumnRole, RATE_UNITS, terms};
use super::sheet::Sheet;
use super::table::{ParseError, TextCell};
use super::table_file::{TableKind, TableName};
use super::{Library, LoadError, is_ron};
use crate::data::{self, DataError};
use sim_model::keys::tree;
use sim_model::keys::units::{BitRate, Factor};
use sim_model::model::limits;
use sim_model::net::params::HardwareClass;
use std::ops::RangeInclusive;

const TABLE: TableKind = TableKind::new(None, "name up down bandwidth cores speed share");
const NAME: ColumnRole = ColumnRole {
    what: "name",
    names: &["name", "class", "type", "node", "machine", "hardware"],
    qualifiers: "class type machine hardware",
    vetoes: "count share weight cores speed",
};
const SHARE: ColumnRole = ColumnRole {
    what: "share",
    names: &["share", "weight", "count", "nodes", "percent"],
    qualifiers: "of nodes",
    vetoes: "core cores cpu cpus",
};

const fn link(what: &'static str, names: &'static [&'static str]) -> ColumnRole {
    ColumnRole {
        what,
        names,
        qualifiers: "bandwidth bw speed rate link line net network internet connection capacity",
        vetoes: "time since is percent pct latency ms used usage disk memory",
    }
}

const UP: ColumnRole = link("uplink", &["up uplink upload upstream egress"]);
const DOWN: ColumnRole = link("downlink", &["down downlink download downstream ingress"]);
const BANDWIDTH: ColumnRole = link("bandwidth", &["bandwidth bw speed kbps mbps gbps"]);
const CORES: ColumnRole = ColumnRole {
    what: "cores",
    names: &["cores", "cpus vcpus vcpu"],
    qualifiers: "cpu num number of n count",
    vetoes: "gpu",
};
const SPEED: ColumnRole = ColumnRole {
    what: "CPU speed",
    names: &["speed"],
    qualifiers: "cpu core processor relative factor x",
    vetoes: "ghz mhz hz clock disk memory ram sync percent pct",
};

/// The columns that describe a machine.
#[derive(Clone, Copy, Debug)]
pub(super) struct MachineColumns {
    pub up: Option<usize>,
    pub down: Option<usize>,
    pub cores: Option<usize>,
    pub speed: Option<usize>,
}

impl MachineColumns {
    pub fn take(sheet: &mut Sheet<'_>) -> Result<Self, ParseError> {
        let (mut up, mut down) = (sheet.take(&UP)?, sheet.take(&DOWN)?);
        let has_direction =
            |sheet: &Sheet<'_>, column| sheet.says(column, UP.names[0]) || sheet.says(column, DOWN.names[0]);
        // `Speed (Mbps)` and `link_speed` are about the link, not the CPU.
        let is_rate = |sheet: &Sheet<'_>, column| {
            sheet.says(column, RATE_UNITS)
                || sheet.says(column, "bandwidth bw link line net network internet connection port b")
        };
        if (up.is_none() || down.is_none())
            && let Some(column) = sheet.find(&BANDWIDTH, |c| is_rate(sheet, c) && !has_direction(sheet, c))?
        {
            sheet.take_as(column, &BANDWIDTH)?;
            let what = match (up, down) {
                (None, None) => "uplink and downlink",
                (None, Some(_)) => UP.what,
                (Some(_), _) => DOWN.what,
            };
            sheet.taken.insert(column, what.to_owned());
            (up, down) = (up.or(Some(column)), down.or(Some(column)));
        }
        let speed = sheet.find(&SPEED, |c| !is_rate(sheet, c) && !has_direction(sheet, c))?;
        let speed = speed.map(|column| sheet.take_as(column, &SPEED)).transpose()?;
        Ok(Self { up, down, speed, cores: sheet.take(&CORES)? })
    }
}

/// Units that a heading can name, bit/s.
const RATES: [(&str, f64); 10] = [
    ("bps", 1.0),
    ("kbps", 1e3),
    ("mbps", 1e6),
    ("gbps", 1e9),
    ("bit", 1.0),
    ("kbit", 1e3),
    ("mbit", 1e6),
    ("gbit", 1e9),
    ("mbits", 1e6),
    ("gbits", 1e9),
];

impl Library {
    /// All classes of a file with their relative shares, which are equal without a column of shares.
    pub fn hardware_mix(&self, file: &str) -> Result<Vec<(HardwareClass, u64)>, LoadError> {
        self.read_hardware(file, &mut Vec::new())
    }

    /// As [`Library::hardware_mix`]; adds what was assumed or ignored to `warnings`.
    pub(crate) fn read_hardware(
        &self,
        file: &str,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<(HardwareClass, u64)>, LoadError> {
        let classes = if is_ron(file) {
            let classes = data::read_hardware(file, &self.text(file)?).map_err(|error| match error {
                DataError::Malformed { message, .. } => LoadError::new(format!("{file}:{message}")),
                other => LoadError::new(other.to_string()),
            })?;
            classes.into_iter().map(|class| (class, 1)).collect()
        } else {
            TABLE.read(self, file, |sheet| read(file, sheet, warnings))?
        };
        for (index, (class, _)) in classes.iter().enumerate() {
            if let Some(problem) = problem_of(class) {
                return Err(LoadError::new(format!("{file}: class `{}`: {problem}", class.name)));
            }
            if classes[..index].iter().any(|(other, _)| other.name == class.name) {
                return Err(LoadError::new(format!("{file}: two classes are called `{}`", class.name)));
            }
        }
        if classes.iter().all(|(_, share)| *share == 0) {
            return Err(LoadError::new(format!("{file}: no class has a share above 0")));
        }
        Ok(classes)
    }

    /// One class of a file.
    pub(super) fn class_of_file(&self, written: &str) -> Result<HardwareClass, LoadError> {
        let TableName { file, part: name, .. } = TableName::of(written);
        let columns = written.get(file.len() + 1 + name.len()..).filter(|_| !name.is_empty());
        let classes = self.hardware_mix(&format!("{file}{}", columns.unwrap_or(&written[file.len()..])))?;
        let names = classes.iter().map(|(class, _)| class.name.clone()).collect();
        if name.is_empty() {
            let problem =
                format!("which class of {file}? Name it behind a `#`, as in `{file}#{}`", classes[0].0.name);
            return Err(LoadError { allowed: names, ..LoadError::new(problem) });
        }
        let named = classes.into_iter().find(|(class, _)| class.name == name);
        named.map(|(class, _)| class).ok_or_else(|| LoadError {
            allowed: names,
            ..LoadError::new(format!("{file} has no class `{}`", tree::shorten(name)))
        })
    }
}

/// Describes a value that is out of bounds.
fn problem_of(class: &HardwareClass) -> Option<String> {
    let outside = |value: u64, (low, high): (u64, u64)| !(low..=high).contains(&value);
    let rates = (limits::RATE_MIN_BPS, limits::RATE_MAX_BPS);
    for (what, rate) in [("uplink", class.up_bps), ("downlink", class.down_bps)] {
        if outside(rate, rates) {
            let [rate, low, high] = [rate, rates.0, rates.1].map(BitRate);
            return Some(format!("{what} of {rate}; allowed: {low} to {high}"));
        }
    }
    if outside(class.cores.into(), limits::CORES) {
        return Some(format!("{} cores; allowed: {} to {}", class.cores, limits::CORES.0, limits::CORES.1));
    }
    let speed = outside(class.speed_ppm, limits::SCALE_PPM);
    speed.then(|| format!("speed of {}; allowed: 0.001x to 1000x", Factor(class.speed_ppm)))
}

fn read(
    file: &str,
    sheet: &mut Sheet<'_>,
    warnings: &mut Vec<String>,
) -> Result<Vec<(HardwareClass, u64)>, ParseError> {
    let wanted = |what: &str| {
        format!(
            "expected one column `{what}`; a table of machines has `name`, `up`, `down`, `cores`, and perhaps `speed` and `share`"
        )
    };
    sheet.check_widths()?;
    let MachineColumns { up, down, cores, speed } = MachineColumns::take(sheet)?;
    let needed = |column: Option<usize>, what: &str| column.ok_or_else(|| sheet.heading_error(wanted(what)));
    let (up, down, cores) = (needed(up, "up")?, needed(down, "down")?, needed(cores, "cores")?);
    let is_free = |column| !sheet.taken.contains_key(&column);
    let name = needed(sheet.find(&NAME, is_free)?.or(is_free(0).then_some(0)), "name")?;
    let share = sheet.find(&SHARE, |column| is_free(column) && column != name)?;
    sheet.taken.insert(name, NAME.what.to_owned());
    let shares = match share {
        Some(column) => sheet.take_as(column, &SHARE).and_then(|column| sheet.shares(column))?,
        None => vec![1; sheet.rows.len()],
    };
    let mut classes = Vec::with_capacity(shares.len());
    for (row, share) in shares.into_iter().enumerate() {
        let [up_bps, down_bps] = [rate(sheet, row, up)?, rate(sheet, row, down)?];
        let cores = sheet.cell(row, cores)?;
        let cores = whole(sheet, &cores, 1.0, 0.0..=f64::from(u32::MAX))?;
        let speed_ppm = match speed {
            Some(column) => {
                let cell = sheet.cell(row, column)?;
                whole(sheet, &cell, 1e6, 0.0..=1e12)?
            }
            None => 1_000_000,
        };
        let called = sheet.cell(row, name)?;
        if ["total", "sum"].iter().any(|sum| called.text.eq_ignore_ascii_case(sum)) {
            let problem = format!("`{}` seems to be the sum of the rows above; leave it out", called.text);
            return Err(sheet.error(Some(&called), problem));
        }
        let class = HardwareClass {
            name: called.text.into_owned(),
            up_bps,
            down_bps,
            cores: u32::try_from(cores).unwrap_or(u32::MAX),
            speed_ppm,
            source: file.to_owned(),
        };
        classes.push((class, share));
    }
    warnings.extend(sheet.warnings_with_ignored(file));
    Ok(classes)
}

/// A number of whole units of which `unit` are 1.
pub(super) fn whole(
    sheet: &mut Sheet<'_>,
    cell: &TextCell<'_>,
    unit: f64,
    allowed: RangeInclusive<f64>,
) -> Result<u64, ParseError> {
    let units = sheet.number(cell)? * unit;
    if !allowed.contains(&units) || (unit == 1.0 && units.fract() != 0.0) {
        let kind = if unit == 1.0 { "a whole number" } else { "a factor" };
        let (least, most) = (allowed.start() / unit, allowed.end() / unit);
        return Err(sheet.error(Some(cell), format!("`{}` is not {kind} from {least} to {most}", cell.text)));
    }
    Ok(units.round() as u64)
}

/// A data rate, with its unit in the cell or in the heading.
pub(super) fn rate(sheet: &mut Sheet<'_>, row: usize, column: usize) -> Result<u64, ParseError> {
    let cell = sheet.cell(row, column)?;
    if cell.text.ends_with(char::is_alphabetic) {
        // `1 Gbit` is meant as a rate, too.
        let written =
            cell.text.strip_suffix("bit").map_or(cell.text.to_string(), |number| format!("{number}bit/s"));
        return BitRate::parse(&written)
            .map(|rate| rate.0)
            .map_err(|e| sheet.error(Some(&cell), e.to_string()));
    }
    let written = sheet.headings[column].to_string();
    // If it is all capitals, case carries no information.
    let cased = written.chars().any(char::is_lowercase);
    if cased && ["kB", "KB", "MB", "GB"].iter().any(|bytes| written.contains(bytes)) {
        let problem = format!(
            "`{written}` can mean bytes or bits; call the column `mbps` for megabits per second, or write the unit behind \
             every number, as in `50 Mbit/s`"
        );
        return Err(sheet.error(Some(&cell), problem));
    }
    let heading = terms(&written);
    let unit = RATES.into_iter().find(|(name, _)| heading.iter().any(|word| word == name));
    let Some((_, unit)) = unit else {
        let problem = format!(
            "`{}` has no unit; write `{} Mbit/s`, or call the column `{}_mbps`",
            cell.text, cell.text, sheet.headings[column]
        );
        return Err(sheet.error(Some(&cell), problem));
    };
    let bps = sheet.number(&cell)? * unit;
    if !(0.0..=1e18).contains(&bps) {
        return Err(sheet.error(Some(&cell), format!("`{}` is no data rate", cell.text)));
    }
    Ok(bps.round() as u64)
}
