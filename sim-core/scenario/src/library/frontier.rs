//! A frontier: the table `limits` of a search for the gas limit, or one with the same columns.

use super::columns::{ColumnRole, RATE_UNITS};
use super::sheet::Sheet;
use super::table::ParseError;
use super::table::heading::plain;
use super::table::number::excerpt;
use super::table_file::TableKind;
use super::{Library, LoadError};
use sim_model::keys::units::{Dimension, Factor, GasAmount, Real};
use sim_model::model::frontier::{Curve, Point, described};
use sim_model::model::limits::{BLOBS_MAX, GAS_LIMIT, SCALE_PPM};
use std::collections::BTreeSet;

/// Written by the study `mainnet-frontier`.
const MAINNET: &str = include_str!("../../../data/mainnet/frontier.csv");
/// The protocol of the preset `mainnet`, on which that study searches.
const MAINNET_PROTOCOL: &str = "slots every 12 s / votes by 4 s / execution before voting / osaka";
/// `docs/rollups.md` has its search.
const GLAMSTERDAM: &str = include_str!("../../../data/mainnet/frontier-glamsterdam.csv");
/// Every model holds the whole table.
const ROWS_MAX: usize = 2_000;
const TABLE: TableKind = TableKind::new(Some("gas"), "gas speed bandwidth blobs");

const SPEED: ColumnRole = ColumnRole {
    what: "factor on the execution speed",
    names: &["speed speedup"],
    qualifiers: "execution cpu x factor multiplier scale relative",
    vetoes: "gain",
};
const BANDWIDTH: ColumnRole = ColumnRole {
    what: "factor on the bandwidth",
    names: &["bandwidth bw"],
    qualifiers: "network x factor multiplier scale relative",
    vetoes: "gain",
};
/// The vetoes are words of metrics that a search may show, and of their intervals.
const BLOBS: ColumnRole = ColumnRole {
    what: "number of blobs",
    names: &["blobs blob"],
    qualifiers: "block count n num number of max",
    vetoes: "low high utilisation fee congestion received",
};
/// What a search has varied counts before the blobs that it has measured.
const SEARCHED_BLOBS: ColumnRole = ColumnRole { qualifiers: "chain others", ..BLOBS };
const GAS: ColumnRole = ColumnRole {
    what: "gas limit",
    names: &["gas mgas"],
    qualifiers: "limit chain block",
    vetoes: "low high per",
};

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct FrontierTable {
    /// One for every combination of its speeds and bandwidths.
    pub curves: Vec<Curve>,
    /// The number of limits that their search marks as unreliable.
    pub doubtful: usize,
    /// The protocols that its rows were searched for, if it records them.
    pub protocols: BTreeSet<String>,
}

pub(crate) fn read(library: &Library, file: &str) -> Result<FrontierTable, LoadError> {
    let built_in = |text| parse(text).map_err(|error| LoadError::in_file(file, &error));
    library.once(file.to_owned(), || match file {
        "mainnet" => {
            let protocols = BTreeSet::from([MAINNET_PROTOCOL.to_owned()]);
            built_in(MAINNET).map(|table| FrontierTable { protocols, ..table })
        }
        "mainnet-glamsterdam" => built_in(GLAMSTERDAM),
        _ => TABLE.read(library, file, of_sheet),
    })
}

/// A quantity with its unit, or a plain number times `scale`.
fn quantity(
    sheet: &mut Sheet<'_>,
    row: usize,
    column: usize,
    dimension: &Dimension,
    scale: f64,
    (low, high): (u64, u64),
) -> Result<u64, ParseError> {
    let cell = sheet.cell(row, column)?;
    let value = match cell.text.trim_end().ends_with(|last: char| last.is_ascii_digit()) {
        true => (sheet.number(&cell)? * scale).round(),
        false => {
            dimension.parse(&cell.text).map_err(|error| sheet.error(Some(&cell), error.to_string()))? as f64
        }
    };
    if (low as f64..=high as f64).contains(&value) {
        return Ok(value as u64);
    }
    let problem = format!(
        "`{}` is not between {} and {}",
        excerpt(&cell.text),
        dimension.format(low),
        dimension.format(high)
    );
    Err(sheet.error(Some(&cell), problem))
}

fn parse(text: &str) -> Result<FrontierTable, ParseError> {
    of_sheet(&mut Sheet::read(text)?)
}

fn of_sheet(sheet: &mut Sheet<'_>) -> Result<FrontierTable, ParseError> {
    sheet.check_widths()?;
    let expected = "expected the `limits.csv` of `lightcone find chain.gas_limit`, or the headings `speed, bandwidth, blobs, gas_limit`";
    let gas = sheet.find(&GAS, |c| sheet.says(c, "limit") && GAS.is_named_by(&sheet.headings[c]))?;
    let gas = sheet.take_as(gas.ok_or_else(|| sheet.heading_error(expected))?, &GAS)?;
    let gas_scale = if sheet.says(gas, "mgas") { 1e6 } else { 1.0 };
    let axes = [sheet.take_certain(&SPEED)?, sheet.take_certain(&BANDWIDTH)?];
    // A factor that is ignored would pass for 1x.
    let resembles_speed: fn(&str) -> bool = |heading| heading.contains("speed");
    let resembles_bandwidth: fn(&str) -> bool =
        |heading| heading.contains("bandw") || heading.trim_end_matches('x') == "network";
    for (column, (role, resembles)) in
        axes.iter().zip([(SPEED, resembles_speed), (BANDWIDTH, resembles_bandwidth)])
    {
        let is_near =
            |other: &usize| resembles(&plain(&sheet.headings[*other])) && !sheet.says(*other, role.vetoes);
        if let Some(near) = sheet.ignored().find(is_near).filter(|_| column.is_none()) {
            sheet.ask_about(near, &role)?;
        }
    }
    if let Some(column) = axes.into_iter().flatten().find(|column| sheet.says(*column, RATE_UNITS)) {
        let heading = sheet.quoted([column]);
        return Err(sheet.heading_error(format!(
            "{heading} has rates; a frontier needs factors on those of the scenario"
        )));
    }
    let blobs = match sheet.find(&SEARCHED_BLOBS, |column| sheet.says(column, "others"))? {
        Some(column) => Some(sheet.take_as(column, &SEARCHED_BLOBS)?),
        None => sheet.take_certain(&BLOBS)?,
    };
    let mut of_search = |name: &str, what: &str| {
        let column = sheet.headings.iter().position(|heading| heading.eq_ignore_ascii_case(name));
        column.inspect(|column| _ = sheet.taken.insert(*column, what.to_owned()))
    };
    let (open, doubt) = (of_search("open", "reason for no limit"), of_search("doubt", "caveat"));
    let protocols = of_search("protocol", "protocol").map_or_else(BTreeSet::new, |protocol| {
        let cells = (0..sheet.rows.len()).filter_map(|row| sheet.value(row, protocol));
        cells.map(|cell| cell.text.trim().to_owned()).collect()
    });
    if !(1..=ROWS_MAX).contains(&sheet.rows.len()) {
        return Err(
            sheet.heading_error(format!("the table has {} rows; allowed: 1 to {ROWS_MAX}", sheet.rows.len()))
        );
    }
    let (mut curves, mut doubtful) = (Vec::<Curve>::new(), 0);
    for row in 0..sheet.rows.len() {
        let mut factor = |axis: Option<usize>| {
            axis.map_or(Ok(1_000_000), |axis| quantity(sheet, row, axis, Factor::DIMENSION, 1e6, SCALE_PPM))
        };
        let at = [factor(axes[0])?, factor(axes[1])?];
        let index = curves.binary_search_by_key(&at, |curve| curve.at).unwrap_or_else(|index| {
            curves.insert(index, Curve { at, points: Vec::new() });
            index
        });
        match open.and_then(|open| sheet.value(row, open)).filter(|_| sheet.value(row, gas).is_none()) {
            Some(cell) if cell.text.starts_with("holds with none") => continue,
            Some(cell) => {
                return Err(sheet.error(
                    Some(cell),
                    "this search found no limit; repeat it with another range or more seeds",
                ));
            }
            None => {}
        }
        doubtful += usize::from(doubt.and_then(|doubt| sheet.value(row, doubt)).is_some());
        let count = |blobs| quantity(sheet, row, blobs, Real::DIMENSION, 1e6, (0, BLOBS_MAX * 1_000_000));
        let milli_blobs = blobs.map_or(Ok(0), count)? / 1_000;
        let gas = quantity(sheet, row, gas, GasAmount::DIMENSION, gas_scale, GAS_LIMIT)?;
        let points = &mut curves[index].points;
        let Err(place) = points.binary_search_by_key(&milli_blobs, |point| point.milli_blobs) else {
            let hint = if blobs.is_none() { "; `find --show blobs_per_block` adds their column" } else { "" };
            return Err(sheet.error(
                sheet.rows[row].first(),
                format!(
                    "an earlier row has the same speed, bandwidth and blobs{hint}; read {}",
                    sheet.summary()
                ),
            ));
        };
        points.insert(place, Point { milli_blobs, gas });
    }
    let speeds = curves.chunk_by(|a, b| a.at[0] == b.at[0]).map(|same| same[0].at[0]);
    let mut grid = speeds.flat_map(|speed| curves.iter().map(move |curve| [speed, curve.at[1]]));
    match grid.find(|at| curves.binary_search_by_key(at, |curve| curve.at).is_err()) {
        Some(at) => {
            Err(sheet
                .heading_error(format!("no row has {}; every speed needs every bandwidth", described(at))))
        }
        None => Ok(FrontierTable { curves, doubtful, protocols }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frontier_is_the_same_however_it_was_saved() {
        let texts = [
            "speed,bandwidth,blobs,gas_limit\n0.5,1,0,90000000\n0.5,1,20,30500000\n",
            "Frontier\r\nExecution Speed;Blobs;Gas Limit (Mgas)\r\n0,5;20;30,5\r\n0,5;0;90\r\n;;\r\n",
            "Speed (x),bandwidth_factor,blob_count,Gas limit (Mgas)\n0.5,1,0,90\n0.5,1,20,30.5\n",
            "speed,max_blobs,limit_gas,gain_bandwidth_percent\n0.5,0,90000000,3\n0.5,20,30500000,4\n",
            "speed,blobs_per_block,chain.blobs.others,limit_gas\n0.5,1,0,90000000\n0.5,19,20,30500000\n",
            "speed\tblobs\tgas_limit\n50%\t0\t9E+07\n0.5x\t20\t30.5 Mgas\n",
            "arm,execution.speed,limit_gas,open,blobs_per_block\nbase,0.5x,90000000,,0\nb,0.5x,30500000,,20\nc,0.5x,,holds with none of 5,\n",
        ];
        let points =
            vec![Point { milli_blobs: 0, gas: 90_000_000 }, Point { milli_blobs: 20_000, gas: 30_500_000 }];
        let expected = Ok(FrontierTable {
            curves: vec![Curve { at: [500_000, 1_000_000], points }],
            doubtful: 0,
            protocols: BTreeSet::new(),
        });
        texts.into_iter().for_each(|text| assert_eq!(parse(text), expected, "{text}"));
    }

    #[test]
    fn what_could_be_misread_is_refused() {
        let cases = [
            ("1,1,0,90000000\n", "expected the `limits.csv`"),
            ("blobs,gas_limit\n", "has 0 rows"),
            ("blobs,gas_limit\n0,90\n", "not between 21 kgas"),
            ("blobs,gas_limit\n0,\n", "nothing in column 2"),
            ("blobs,Blobs,gas_limit\n0,1,90000\n", "`blobs`, `Blobs` are ambiguous"),
            ("Bandwidth (Mbps),gas_limit\n100,90000\n", "`Bandwidth (Mbps)` has rates"),
            ("network speed,gas_limit\n3,90000\n", "`FILE#speed=network speed`"),
            ("execspeed,gas_limit\n3,90000\n", "`FILE#speed=execspeed`"),
            ("Network (x),gas_limit\n3,90000\n", "`FILE#bandwidth=Network (x)`"),
            ("bandwith,gas_limit\n3,90000\n", "`FILE#bandwidth=bandwith`"),
            ("bandwidth (%),gas_limit\n100,90000\n", "`FILE#bandwidth=`"),
            ("chain.blobs.target,gas_limit\n6,90000\n", "`FILE#blobs=chain.blobs.target`"),
            ("cores,gas_limit\n1,90000\n2,90000\n", "ignored: `cores`"),
            ("arm,limit_gas\nbase,90000\nmore,30000\n", "--show blobs_per_block"),
            ("blobs,limit_gas,open\n0,,holds with all of 5\n", "found no limit"),
            (
                "speed,bandwidth,gas_limit\n1,1,90000\n2,2,90000\n",
                "no row has 1x execution speed and 2x bandwidth",
            ),
        ];
        for (text, cause) in cases {
            let error = parse(text).expect_err(text).to_string();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }

    proptest::proptest! {
        #[test]
        fn no_text_panics(rows in "([12]x?,[-0-9.e]{0,2},[0-9]{0,3}(e6| Mgas|[,;%])\n){0,4}") {
            for curve in parse(&format!("speed,blobs,gas_limit\n{rows}")).iter().flat_map(|table| &table.curves) {
                proptest::prop_assert!(curve.points.is_sorted_by(|a, b| a.milli_blobs < b.milli_blobs));
            }
        }
    }
}
