//! Cities, countries, continents and coordinates.

use super::Desk;
use super::network::{FRANKFURT, LONDON, SYDNEY, TOKYO, assert_refused, assert_says, network};

#[test]
fn a_country_column_places_the_nodes() {
    assert_eq!(network("peer_id,country,stake\na,JP,1\nb,jpn,1\nc,Japan,1\n", "").regions, [TOKYO; 3]);
    let both = "country_code,country_name\nDE,Germany\nUK,United Kingdom\n";
    assert_eq!(network(both, "").regions, [FRANKFURT, LONDON]);
    let large = network("country\nUS\nJP\nU.S.A.\n", "");
    assert_eq!(large.regions, ["us-east-1", TOKYO, "us-west-2"]);
    assert_refused("country\nDE\nXX\n", "", "table:3:1: `XX` is not the English name or the ISO 3166-1 code");
}

#[test]
fn countries_are_read_as_regions_too() {
    assert_eq!(network("node,region\n0,Germany\n1,JP\n", "").regions, [FRANKFURT, TOKYO]);
    assert_refused("region\nQqq\nJP\n", "", "country or part of the world. Add the columns");
    let mix =
        |table| Desk::new().put("mix.csv", table).model("nodes: (regions: \"mix.csv\")").nodes.region_weights;
    assert_eq!(mix("country,share\nUS,4\nDE,1\n"), mix("Ashburn,2\nBoardman,2\nFrankfurt,1\n"));
}

#[test]
fn every_country_is_the_same_by_name_and_by_both_codes() {
    type Country = (String, String, Vec<String>, i32, i32);
    let countries: Vec<Country> =
        ron::from_str(include_str!("../../../data/network/countries.ron")).expect("RON");
    assert_eq!(countries.len(), 249 + 1, "ISO 3166-1 and Kosovo");
    let regions = |name: fn(&Country) -> &str| {
        let names: Vec<&str> = countries.iter().map(name).collect();
        network(&format!("country\n\"{}\"\n", names.join("\"\n\"")), "").regions
    };
    let by_code = regions(|country| &country.0);
    assert_eq!(by_code, regions(|country| &country.1));
    assert_eq!(by_code, regions(|country| &country.2[0]));
}

#[test]
fn codes_with_two_meanings_follow_their_column_or_are_refused() {
    let countries = network("country\nNA\nSA\nCA\n", "");
    assert_eq!(countries.regions, ["af-south-1", "me-central-1", "ca-central-1"]);
    assert_says(&countries.warnings, "`NA` is read as Namibia");
    assert_eq!(network("country\nJapan\nNA\n", "").regions, [TOKYO; 2], "the missing value of R");
    assert_eq!(network("continent\nNA\nSA\n", "").regions, ["us-east-1", "sa-east-1"]);
    assert_eq!(network("region\nNA\nSA\nOC\n", "").regions, ["us-east-1", "sa-east-1", SYDNEY]);
    assert_eq!(network("region\nCA\nJP\n", "").regions, ["ca-central-1", TOKYO]);
    assert_eq!(network("region,country\nDE,US\nNA,CA\n", "").regions, ["us-east-1", "ca-central-1"]);
    assert_refused("region\nSA\nJP\n", "", "could be Saudi Arabia or a continent");
    assert_refused("region\nCA\nVA\n", "", "could be Canada or a state of the US");
}

#[test]
fn each_row_is_placed_by_what_it_has() {
    assert_eq!(
        network("node,city,lat,lon\n0,London,51.5,-0.1\n1,,35.7,139.7\n", "").regions,
        [LONDON, TOKYO]
    );
    assert_eq!(network("city,lat,lon\nLondon,,\nTokyo,0,0\n", "").regions, [LONDON, TOKYO]);
    let read = network("city,region,country\nLondon,,CA\nSeattle,Washington,US\nKassel,,DE\n", "");
    assert_eq!(read.regions, ["ca-central-1", "us-west-2", FRANKFURT]);
    assert_says(&read.warnings, "by their country or continent: `Kassel`, `London`");
    assert_says(
        &read.columns,
        "`city` as location (1 of 3 rows), `country` as location (2 of 3 rows); ignored: `region`",
    );
    let gaps = network("id,city\na,London\nb,\nc,N/A\nd,Tokyo\n", "");
    assert_eq!(gaps.regions, [LONDON, LONDON, TOKYO, TOKYO]);
    assert_says(&gaps.warnings, "missing for 2 of 4 nodes, first in line 3");
    assert_refused("id,city\na,\nb,\n", "", "no row has a location");
    assert_refused("lat,stake\n1,1\n2,2\n", "", "found only `lat`");
}

#[test]
fn latencies_between_countries_are_matched_by_country() {
    let desk = Desk::new();
    desk.put("p.csv", ",DE,JP\nDE,9,230\nJP,230,9\n").put("n.csv", "city,country\nOsaka,Japan\nBerlin,DEU\n");
    let read = desk
        .network("nodes: (from: \"n.csv\"), network: (latency: RoundTrip(\"p.csv\"), topology: FullMesh)");
    let read = read.expect("two countries");
    assert_eq!(read.regions, ["JP", "DE"]);
    assert_says(&read.columns, "`country` as location; ignored: `city`");
}
