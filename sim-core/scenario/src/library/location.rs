//! Maps the location in a row to regions of the latency table.
//!
//! Codes such as `NA` (Namibia or North America) and `CA` are ambiguous. They need the heading `country` or `continent`, or
//! unambiguous codes of the same kind in their column. A city is skipped if the row's country contradicts it.

use super::LatencyData;
use super::columns::{ColumnRole, has};
use super::sheet::Sheet;
use super::table::heading::plain;
use super::table::number::excerpt;
use super::table::{ParseError, TextCell};
use crate::data::{self, AREAS, Country, Mix, MixEntry, nearest_area};
use sim_model::kernel::cold_sort::ColdSort;
use sim_model::keys::closest;
use std::collections::{BTreeMap, BTreeSet};

const fn named(what: &'static str, names: &'static [&'static str]) -> ColumnRole {
    ColumnRole {
        what,
        names,
        qualifiers: "name code id iso iso2 iso3 alpha alpha2 alpha3 2 3 geo ip aws gcp cloud",
        vetoes: "lat latitude lon lng long longitude count share weight stake nodes population accuracy",
    }
}

const fn degrees(what: &'static str, names: &'static [&'static str]) -> ColumnRole {
    ColumnRole { what, names, qualifiers: "geo ip location", vetoes: "ms us ns rtt p50 p90 p99 name" }
}

pub(super) const LATITUDE: ColumnRole = degrees("latitude", &["latitude lat"]);
pub(super) const LONGITUDE: ColumnRole = degrees("longitude", &["longitude lon lng long"]);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    City,
    Country,
    /// The heading does not say which kind of place the cells name.
    Any,
    Continent,
}

const NAMES: [(Kind, ColumnRole); 7] = [
    (Kind::Any, named("region", &["region"])),
    (Kind::Any, named("location", &["location"])),
    (Kind::Any, named("area", &["area"])),
    (Kind::City, named("city", &["city"])),
    (Kind::Any, named("place", &["place"])),
    (Kind::Country, named("country", &["country", "cc iso iso2 iso3"])),
    (Kind::Continent, named("continent", &["continent"])),
];

/// Codes and names of the continents, with their areas.
const CONTINENTS: [(&str, &str); 6] = [
    ("af africa", "africa"),
    ("as asia", "east-asia southeast-asia south-asia west-asia japan"),
    ("eu europe", "europe"),
    ("na nam northamerica", "na-east na-west"),
    ("oc oceania", "australia"),
    ("sa southamerica", "south-america"),
];
/// Countries that are spelled like a state of the US.
const LIKE_US_STATES: &str =
    "al ar az ca co de ga id il in ky la ma md me mn mo ms mt nc ne pa sc sd tn va georgia";

fn continent(name: &str) -> Option<&'static str> {
    CONTINENTS.iter().find(|(names, _)| has(names, &plain(name))).map(|(_, areas)| *areas)
}

/// A column with place names, and what its cells imply about ambiguous codes.
struct Column {
    index: usize,
    kind: Kind,
    /// Some cell can only be a country, so `CA` is Canada.
    has_countries: bool,
    /// Some cell can only be a continent and none only a country, so `SA` is South America.
    has_continents: bool,
    /// Every cell has two letters, so `NA` is Namibia and not a missing value.
    has_alpha2: bool,
}

/// The regions that a row stands for.
#[derive(Clone, Debug)]
pub(super) struct Location {
    /// At least one.
    pub regions: Vec<usize>,
    pub by: By,
    /// The column that decided; none if the coordinates did.
    column: Option<usize>,
}

/// What a row was located by.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    Region,
    Area,
    Point,
    Country,
    Continent,
}

/// Thousandths of a degree north and east.
type Point = (i32, i32);
/// The cells of a row that name a place.
type Names<'a> = [(&'a Column, &'a TextCell<'a>)];

struct Locator<'a> {
    latencies: &'a LatencyData,
    /// The country of each region of the latency table.
    countries: Vec<Option<&'static str>>,
}

/// The location of every row, `None` where its cells are empty; no rows at all if the table has no column for it.
/// `also` is a column that names places whatever its heading, unless another is called `region` or the like.
pub(super) fn locate(
    sheet: &mut Sheet<'_>,
    also: Option<usize>,
    latencies: &LatencyData,
) -> Result<Vec<Option<Location>>, ParseError> {
    let columns = name_columns(sheet, also)?;
    let degrees = match (sheet.find(&LATITUDE, |_| true)?, sheet.find(&LONGITUDE, |_| true)?) {
        (Some(north), Some(east)) => {
            Some((sheet.take_as(north, &LATITUDE)?, sheet.take_as(east, &LONGITUDE)?))
        }
        _ if !columns.is_empty() => None,
        (None, None) => return Ok(Vec::new()),
        (north, east) => {
            let only = sheet.quoted(north.or(east));
            return Err(sheet
                .heading_error(format!("coordinates need `latitude` and `longitude`; found only {only}")));
        }
    };
    let locator = Locator::new(latencies);
    let mut known: BTreeMap<_, Location> = BTreeMap::new();
    let (mut locations, mut unknown) = (Vec::new(), BTreeSet::new());
    for row in 0..sheet.rows.len() {
        let given =
            degrees.filter(|(north, east)| sheet.value(row, *north).or(sheet.value(row, *east)).is_some());
        let at = given.map(|(north, east)| sheet.coordinates(row, north, east)).transpose()?;
        // Geolocation services write 0, 0 for an unknown address.
        let at = at.filter(|at| *at != (0, 0));
        let names: Vec<_> = columns.iter().filter_map(|c| Some((c, locator.name(sheet, row, c)?))).collect();
        if names.is_empty() && at.is_none() {
            locations.push(None);
            continue;
        }
        let key = (names.iter().map(|(c, cell)| (c.index, cell.text.to_string())).collect::<Vec<_>>(), at);
        if let Some(location) = known.get(&key) {
            locations.push(Some(location.clone()));
            continue;
        }
        let first = names.first().map_or(&sheet.rows[row][0], |(_, cell)| *cell);
        let location = locator.row(&names, at).map_err(|problem| sheet.error(Some(first), problem))?;
        if matches!(location.by, By::Country | By::Continent) {
            let finer = names.iter().map(|(_, cell)| &cell.text);
            let finer = finer.filter(|name| data::country(name).is_none() && continent(name).is_none());
            unknown.extend(finer.map(|name| format!("`{}`", excerpt(name))));
        }
        if location.by == By::Country
            && names.iter().any(|(c, cell)| c.kind == Kind::Country && cell.text == "NA")
        {
            sheet
                .warnings
                .push("the country `NA` is read as Namibia; leave unknown countries empty".to_owned());
            sheet.warnings.dedup();
        }
        known.insert(key, location.clone());
        locations.push(Some(location));
    }
    if !unknown.is_empty() {
        let more = if unknown.len() > 3 { format!(" and {} more", unknown.len() - 3) } else { String::new() };
        let some = unknown.into_iter().take(3).collect::<Vec<_>>().join(", ");
        sheet.warnings.push(format!(
            "rows with an unknown place are located by their country or continent: {some}{more}"
        ));
    }
    for column in &columns {
        let rows = locations.iter().flatten().filter(|at| at.column == Some(column.index)).count();
        let part = if rows < locations.len() {
            format!(" ({rows} of {} rows)", locations.len())
        } else {
            String::new()
        };
        if rows > 0 {
            sheet.taken.insert(column.index, format!("location{part}"));
        }
    }
    Ok(locations)
}

fn name_columns(sheet: &Sheet<'_>, also: Option<usize>) -> Result<Vec<Column>, ParseError> {
    let mut named_columns: Vec<(usize, Kind)> = Vec::new();
    // From the last: `location_country` is a country.
    for (kind, role) in NAMES.iter().rev() {
        let is_free = |column| named_columns.iter().all(|(known, _)| *known != column);
        // Exports often have both `country_code` and `country_name`, which are equivalent.
        let is_duplicate = |column: usize| {
            let country = |row, column| sheet.value(row, column).map(|cell| data::country(&cell.text));
            let agrees = |other| {
                let both = |row| country(row, column).zip(country(row, other));
                (0..sheet.rows.len()).filter_map(both).all(|(this, that)| this.is_none() || this == that)
            };
            let is_country =
                |column: usize| *kind == Kind::Country && role.is_named_by(&sheet.headings[column]);
            is_country(column) && (0..column).any(|other| is_country(other) && agrees(other))
        };
        let column =
            sheet.find(role, is_free).or_else(|_| sheet.find(role, |c| is_free(c) && !is_duplicate(c)))?;
        named_columns.extend(column.map(|column| (column, *kind)));
    }
    let also =
        also.filter(|also| named_columns.iter().all(|(known, kind)| known != also && *kind != Kind::Any));
    named_columns.extend(also.map(|column| (column, Kind::Any)));
    let column = |(index, kind)| {
        let cells = (0..sheet.rows.len()).filter_map(|row| sheet.value(row, index));
        let names: BTreeSet<&str> = cells.map(|cell| &*cell.text).collect();
        let has_countries = names.iter().any(|name| {
            data::country(name).is_some() && continent(name).is_none() && !has(LIKE_US_STATES, &plain(name))
        });
        let has_continents = !has_countries && names.iter().any(|name| is_only_continent(name));
        Column {
            index,
            kind,
            has_countries,
            has_continents,
            has_alpha2: names.iter().all(|name| name.len() == 2),
        }
    };
    Ok(named_columns.into_iter().rev().map(column).collect())
}

fn is_only_continent(name: &str) -> bool {
    continent(name).is_some() && data::country(name).is_none()
}

impl<'a> Locator<'a> {
    fn new(latencies: &'a LatencyData) -> Self {
        let regions = &latencies.table.regions;
        let by_continent = regions.iter().any(|region| is_only_continent(&region.name));
        let countries = regions.iter().map(|region| {
            let named =
                data::country(&region.name).filter(|_| !by_continent || continent(&region.name).is_none());
            data::country_around(region).or(named.map(|country| country.code.as_str()))
        });
        Self { latencies, countries: countries.collect() }
    }

    /// A row's cell in a column, unless it stands for a missing value.
    fn name<'s>(&self, sheet: &'s Sheet<'s>, row: usize, column: &Column) -> Option<&'s TextCell<'s>> {
        let cell = sheet.rows[row].get(column.index)?;
        let can_be_code = match column.kind {
            Kind::City => false,
            Kind::Country => column.has_alpha2,
            Kind::Any | Kind::Continent => true,
        };
        let is_name = sheet.value(row, column.index).is_some()
            || (can_be_code && cell.text.eq_ignore_ascii_case("na"))
            || self.latencies.table.regions.iter().any(|region| region.name == cell.text);
        is_name.then_some(cell)
    }

    /// The first of: a region of the latency table or an area, coordinates, a city, a country, a continent.
    fn row(&self, names: &Names<'_>, at: Option<Point>) -> Result<Location, String> {
        let regions = &self.latencies.table.regions;
        let located = |by, column: &Column, regions| Ok(Location { regions, by, column: Some(column.index) });
        let local = || names.iter().filter(|(column, _)| matches!(column.kind, Kind::Any | Kind::City));
        for (column, cell) in local() {
            if let Some(region) = regions.iter().position(|region| region.name == cell.text) {
                return located(By::Region, column, vec![region]);
            }
            if let Some((area, ..)) = AREAS.iter().find(|(area, ..)| plain(area) == plain(&cell.text)) {
                return located(By::Area, column, self.serving(area, at)?);
            }
        }
        let country = names.iter().find(|(column, _)| column.kind == Kind::Country);
        let country = country.and_then(|(_, cell)| data::country(&cell.text));
        // Latencies between countries have no coordinates: only the country can be matched with them.
        let uses_points = self.latencies.served().is_ok() || country.is_none();
        if let Some(at) = at.filter(|_| uses_points) {
            return Ok(Location { regions: self.nearest(at)?, by: By::Point, column: None });
        }
        let alike = |name: &str| regions.iter().position(|region| plain(&region.name) == plain(name));
        // The city comes first: next to it, the `region` Washington is a state.
        let mut names = names.to_vec();
        names.cold_sort_by_key(|(column, _)| column.kind);
        for (column, cell) in names.iter().filter(|(column, _)| matches!(column.kind, Kind::Any | Kind::City))
        {
            if let Some(region) = alike(&cell.text) {
                return located(By::Point, column, vec![region]);
            }
            let Some((code, at)) = data::place_in_country(&cell.text).filter(|_| uses_points) else {
                continue;
            };
            // There is a London in Canada, but only one `eu-west-3`.
            if country.is_none_or(|country| country.code == code) || cell.text.ends_with(char::is_numeric) {
                return located(By::Point, column, self.nearest(at)?);
            }
        }
        for (column, cell) in &names {
            if let Some(country) = country_of(column, &cell.text)? {
                return located(By::Country, column, self.of_country(country)?);
            }
        }
        for (column, cell) in &names {
            if let Some(region) = alike(&cell.text) {
                return located(By::Continent, column, vec![region]);
            }
            if let Some(areas) = continent(&cell.text) {
                return located(By::Continent, column, self.serving(areas, None)?);
            }
        }
        Err(self.unknown(&names))
    }

    /// The regions inside a country, or else the one nearest to its most populous city.
    fn of_country(&self, country: &Country) -> Result<Vec<usize>, String> {
        let is_inside = |region: &usize| self.countries[*region] == Some(country.code.as_str());
        let inside: Vec<usize> = (0..self.countries.len()).filter(is_inside).collect();
        if inside.is_empty() { self.nearest(country.at_mdeg) } else { Ok(inside) }
    }

    fn nearest(&self, at: Point) -> Result<Vec<usize>, String> {
        self.serving(nearest_area(at.0, at.1), Some(at))
    }

    /// The regions that serve some areas; with a point, the nearest of them.
    fn serving(&self, areas: &str, at: Option<Point>) -> Result<Vec<usize>, String> {
        let table = &self.latencies.table;
        let served = self.latencies.served().map_err(|region| {
            format!(
                "this is not a region of {}, and the nearest one cannot be found because `{region}` has no coordinates; \
                 add the columns `latitude` and `longitude` to that table",
                table.name
            )
        })?;
        let groups = areas.split(' ').map(str::to_owned).collect();
        let entries = vec![MixEntry { name: areas.to_owned(), weight: 1, groups, at, region: None }];
        let mix = Mix { name: areas.to_owned(), source: String::new(), note: String::new(), entries };
        let weights = data::weights_of(&mix, table, served).map_err(|error| error.to_string())?;
        Ok(weights.into_iter().map(|(region, _)| region).collect())
    }

    fn unknown(&self, names: &Names<'_>) -> String {
        if let Some((_, cell)) = names.iter().find(|(column, _)| column.kind == Kind::Country) {
            return format!(
                "`{}` is not the English name or the ISO 3166-1 code of a country",
                excerpt(&cell.text)
            );
        }
        let name = names.first().map_or_else(String::new, |(_, cell)| excerpt(&cell.text));
        let table = &self.latencies.table;
        let regions = table.regions.iter().map(|region| region.name.clone());
        let allowed: Vec<String> = regions.chain(AREAS.iter().map(|area| area.0.to_owned())).collect();
        let meant = closest(&name, &allowed)
            .map_or_else(|| ".".to_owned(), |name| format!("; did you mean `{name}`?"));
        format!(
            "`{name}` is neither a region of {} nor a known city, country or part of the world{meant} Add the columns \
             `latitude` and `longitude` or `country`, or use one of {}",
            table.name,
            allowed.join(", ")
        )
    }
}

/// The country that a cell names.
///
/// # Errors
/// The cell could as well be a continent or a state.
fn country_of(column: &Column, name: &str) -> Result<Option<&'static Country>, String> {
    let Some(country) = data::country(name) else { return Ok(None) };
    let ambiguous = |other: &str, way_out: &str| {
        Err(format!(
            "`{name}` is ambiguous: it could be {} or {other}; call the column `country`{way_out}",
            country.name
        ))
    };
    match column.kind {
        Kind::City | Kind::Continent => Ok(None),
        Kind::Any if continent(name).is_some() && column.has_continents => Ok(None),
        Kind::Any if continent(name).is_some() => {
            ambiguous("a continent", " or `continent`, or write the name in full")
        }
        Kind::Any if has(LIKE_US_STATES, &plain(name)) && !column.has_countries => {
            ambiguous("a state of the US", ", or name a city")
        }
        Kind::Any | Kind::Country => Ok(Some(country)),
    }
}
