//! Where the regions of a table are, and which parts of the world they serve.

use super::{DataError, Once, latency_file, once, parse};
use sim_model::net::geography::great_circle_m;
use sim_model::net::params::{LatencyTable, Region};
use std::sync::OnceLock;

const PLACES_FILE: &str = include_str!("../../../data/network/places.ron");

/// Parts of the world that mixes and tables are matched by, with the place that stands for each when a
/// table does not say which areas its regions serve (thousandths of a degree north, east).
pub const AREAS: [(&str, i32, i32); 11] = [
    ("na-east", 39_000, -77_500),
    ("na-west", 40_000, -121_000),
    ("south-america", -23_600, -46_600),
    ("europe", 50_100, 8_700),
    ("africa", -28_000, 24_000),
    ("west-asia", 25_200, 55_300),
    ("south-asia", 19_100, 72_900),
    ("southeast-asia", 1_400, 103_800),
    ("east-asia", 22_300, 114_200),
    ("japan", 35_700, 139_700),
    ("australia", -33_900, 151_200),
];

/// The place of a city or of a cloud's region, by its name: thousandths of a degree north and east.
///
/// # Panics
/// Never in a released program: the file is compiled in and read by a test.
pub fn place(name: &str) -> Option<(i32, i32)> {
    place_in_country(name).map(|(_, at)| at)
}

/// Names, ISO code of the country, thousandths of a degree north and east.
type Place = (Vec<String>, String, i32, i32);

fn places() -> &'static [Place] {
    static PLACES: Once<Vec<Place>> = OnceLock::new();
    once(&PLACES, || parse("places", PLACES_FILE)).expect("the embedded places are read by a test")
}

/// As [`place`], with the ISO code of its country.
pub(crate) fn place_in_country(name: &str) -> Option<(&'static str, (i32, i32))> {
    // macOS may save an accent as a character of its own, and many places also have a name without accents.
    let is_accent = |letter| ('\u{300}'..='\u{36f}').contains(&letter);
    let spelled = |name: &str| name.replace(['_', '\u{a0}'], " ").replace(is_accent, "").to_lowercase();
    let wanted = spelled(name.trim());
    let place = places().iter().find(|(names, ..)| names.iter().any(|name| spelled(name) == wanted));
    place.map(|(_, country, north, east)| (country.as_str(), (*north, *east)))
}

/// The ISO code of a region's country, if the region lies at a known city.
pub(crate) fn country_around(region: &Region) -> Option<&'static str> {
    const CITY_RADIUS_M: u64 = 30_000;
    let distance = |(_, country, north, east): &'static Place| {
        (great_circle_m(region, &at(*north, *east)), country.as_str())
    };
    let (distance_m, country) = places().iter().map(distance).min()?;
    (distance_m <= CITY_RADIUS_M).then_some(country)
}

/// The area whose centre is nearest to a place.
pub fn nearest_area(latitude_mdeg: i32, longitude_mdeg: i32) -> &'static str {
    let here = at(latitude_mdeg, longitude_mdeg);
    let distance = |area: &&(&str, i32, i32)| great_circle_m(&here, &at(area.1, area.2));
    AREAS.iter().min_by_key(distance).map_or("", |area| area.0)
}

/// A region without a name.
pub(super) fn at(latitude_mdeg: i32, longitude_mdeg: i32) -> Region {
    Region { name: String::new(), latitude_mdeg, longitude_mdeg }
}

/// Areas served by each region of a table: as its file says, if it is built in, else the nearest.
///
/// # Errors
/// Only if the program's own data are broken.
pub fn served_areas(table: &LatencyTable) -> Result<Vec<Vec<String>>, DataError> {
    if table.regions.len() == 1 {
        return Ok(vec![AREAS.iter().map(|a| a.0.to_owned()).collect()]);
    }
    if let Some((_, file)) = latency_file(&table.name)? {
        let same = file.regions.len() == table.regions.len()
            && file.regions.iter().zip(&table.regions).all(|(f, t)| f.name == t.name);
        if same {
            return Ok(file.regions.iter().map(|r| r.groups.clone()).collect());
        }
    }
    let nearest =
        |region: &Region| vec![nearest_area(region.latitude_mdeg, region.longitude_mdeg).to_owned()];
    Ok(table.regions.iter().map(nearest).collect())
}
