//! Distributions of publication times, blobs and demand, as spreadsheets save them.

use super::Desk;
use super::network::assert_says;
use sim_model::consensus::beacon::PublicationTime;
use sim_model::kernel::random::Empirical;

const LINES: &str = r#"workload: Empty, chain: (slot: "12 s", publication: (slots: "times.csv"))"#;

/// The median of a file, ms.
fn median_ms(content: impl AsRef<[u8]>) -> Result<u64, String> {
    let desk = Desk::new();
    let model = desk.put("times.csv", content).load(LINES, &[])?.model();
    match &model.chains[0]
        .beacon
        .as_ref()
        .and_then(|beacon| beacon.publication.as_ref())
        .expect("a rule")
        .time
    {
        PublicationTime::Measured { relayed, .. } => Ok(relayed.quantile(500_000) / 1_000_000),
        PublicationTime::Replayed(table) => {
            Ok(table.rows[table.rows.len() / 2].published_ns.expect("a time") / 1_000_000)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn percentiles_histograms_and_samples_give_the_same_median() {
    let files: [&[u8]; 7] = [
        b"First seen\n\"\"\ntime_ms\n1000\n1500\n3000\n",
        b"# From a sentry\ntime (ms)\n1000\n1500\n3000\n",
        b"percentile,time_ms\n0,1000\n50,1500\n100,3000\n",
        "\u{feff}Percentile;Time (s)\r\n0;1,0\r\n50;1,5\r\n100;3,0\r\n;\r\n".as_bytes(),
        b"quantile\tseconds\n1\t3\n0.5\t1.5\n0\t1",
        b"\"time_ms\",\"count\"\n1000,2\n1500,5\n3000,2\n",
        b"time (ms)\r\n1000\r\n1500\r\n3000\r\n",
    ];
    for file in files {
        assert_eq!(median_ms(file), Ok(1_500), "{}", String::from_utf8_lossy(file));
    }
}

#[test]
fn a_file_that_cannot_be_a_distribution_is_refused_with_the_cause() {
    for (file, cause) in [
        ("time\n1\n2\n", "needs their unit"),
        ("time_s,count\n1,1\n13,1\n", "slot"),
        ("percentile,time_ms\n10,2000\n90,1000\n", "smaller value"),
        ("percentile,a_ms,b_ms\n50,1,2\n", "FILE#COLUMN"),
        ("time_ms,count\n#DIV/0!,3\n1000,2\n", "`#DIV/0!` is not a number"),
        ("percentile,time_ms\n", "no values"),
        ("time_ms,cdf\n1000,\n2000,\n", "`cdf` has no numbers"),
        ("time_ms,count\nlate,1\n1000,1\n", "`late` is not a number"),
    ] {
        let message = median_ms(file).expect_err(file);
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn shares_that_do_not_add_up_are_weights_and_get_a_warning() {
    let desk = Desk::new();
    let scenario = desk.put("times.csv", "time_ms,share\n1000,0.5\n2000,0.2\n").load(LINES, &[]).unwrap();
    assert!(
        scenario.warnings.iter().any(|warning| warning.message.contains("add up to 0.700")),
        "{:?}",
        scenario.warnings
    );
}

const TIMES: &str = r#"chain.publication=(slots: "NAME")"#;
const BLOBS: &str = r#"chain.blob_pool=(blobs: "NAME")"#;
const DEMAND: &str = r#"chain.demand="NAME""#;

/// The distribution that a setting reads from a table, and the line that `check` prints about it.
fn read(setting: &str, table: &str, column: &str) -> Result<(Empirical, String), String> {
    let (desk, name) = (Desk::new(), format!("t.csv#{column}"));
    let setting = setting.replace("NAME", name.trim_end_matches('#'));
    let (scenario, lines) = desk
        .put("t.csv", table)
        .load_with_columns(r#"workload: Users(), chain: (blobs: "bpo2")"#, &[&setting])?;
    let beacon = scenario.model().chains[0].beacon.clone().expect("a distribution");
    let read = match beacon.publication.map(|publication| publication.time) {
        Some(PublicationTime::Measured { relayed, .. }) => Some(relayed),
        _ => beacon.blob_pool.and_then(|pool| pool.blobs).or(beacon.demand),
    };
    Ok((read.expect("a distribution"), lines))
}

/// The mean in ms, blobs or the unit of the demand.
#[track_caller]
fn assert_mean(setting: &str, table: &str, column: &str, mean: f64) {
    let (read, line) = read(setting, table, column).unwrap_or_else(|error| panic!("{table}\n{error}"));
    assert_eq!(read.mean() / 1e6, mean, "{table}\n{line}");
}

#[test]
fn the_unit_is_the_one_at_the_end_of_the_heading() {
    let (_, line) =
        read(TIMES, "percentile,eu_ms,us_ms\n10,900,1100\n50,1400,1600\n90,2000,2100\n", "us_ms").unwrap();
    assert_eq!(
        line,
        "t.csv#us_ms: `percentile` as cumulative probability, `us_ms` as publication time in ms; ignored: `eu_ms`; \
         read as percentiles, interpolated; median 1.6 s, mean 1.6 s"
    );
    for (heading, value) in [
        ("US East (ms)", "1500"),
        ("ns_delay_ms", "1500"),
        ("us_seconds", "1.5"),
        ("ms_client_s", "1.5"),
        ("time_ms_us", "1500"),
        ("ms_since_slot_start", "1500"),
        ("relay's ms into the slot", "1500"),
        ("time_ms (slots of 12 s)", "1500"),
        ("time_us", "1500000"),
        ("time_us_relay", "1500000"),
        ("time (µs)", "1500000"),
    ] {
        assert_mean(TIMES, &format!("percentile,{heading}\n50,{value}\n"), "", 1_500.0);
    }
    assert_mean(TIMES, "percentile,us\n50,1500\n", "", 1.5);
    assert_mean(BLOBS, "us_blobs\n1\n3\n", "", 2.0);
}

#[test]
fn the_cdf_of_a_count_is_its_histogram() {
    let (histogram, _) = read(BLOBS, "blobs,count\n0,5\n3,5\n6,5\n9,5\n", "").unwrap();
    assert_eq!(histogram.mean(), 4.5e6);
    for (setting, table) in [
        (BLOBS, "blobs,cdf\n0,0.25\n3,0.5\n6,0.75\n9,1\n"),
        (BLOBS, "Cumulative %,blobs\n100,9\n75,6\n50,3\n25,0\n"),
        (BLOBS, "blobs,ecdf\n0,.25\n1,.25\n3,.5\n6,.75\n9,1.0000000000000002\n12,1\n"),
        (BLOBS, "blobs,cumulative_count\n0,5\n3,10\n6,15\n9,20\n"),
        (DEMAND, "tx_count,cdf\n0,0.25\n3,0.5\n6,0.75\n9,1\n"),
    ] {
        let (read, line) = read(setting, table, "").unwrap();
        assert_eq!(read.points, histogram.points, "{table}");
        assert_says(&line, "read as a CDF in steps; median 3, mean 4.5");
    }
    assert_mean(TIMES, "time_ms,cdf\n1000,0\n2000,1\n", "", 1_500.0);
    assert_mean(DEMAND, "mgas,cdf\n10,0\n20,1\n", "", 15.0);
    assert_mean(BLOBS, "percentile,blobs\n0,0\n100,6\n", "", 3.0);
}

#[test]
fn numbers_of_rows_slots_and_blocks_are_neither_values_nor_weights() {
    for heading in
        ["slot", "Slot Number", "block_number", "blockNumber", "height", "epoch", "timestamp", "minute"]
    {
        let table = format!("{heading},count\n9000001,10\n9000002,10\n9000003,10\n9000004,370\n");
        assert_mean(DEMAND, &table, "", 100.0);
    }
    for heading in ["number", "n", "", "Unnamed: 0", "index", "id", "slot", "block"] {
        assert_mean(BLOBS, &format!("{heading},blobs\n1,0\n2,0\n3,6\n4,6\n"), "", 3.0);
        assert_mean(BLOBS, &format!("{heading},blobs\n1,0\n2,0\n3,6\n4,6\n"), "blobs", 3.0);
    }
    assert_mean(BLOBS, "blocks,blobs\n9000001,0\n9000002,0\n9000003,6\n9000004,6\n", "", 3.0);
    assert_mean(DEMAND, "slot,mgas,count\n1,10,1\n2,30,3\n", "mgas", 20.0);
    assert_mean(DEMAND, "nummer,mgas,count\n9000001,10,1\n9000002,30,3\n", "mgas", 20.0);
}

#[test]
fn weights_are_still_weights() {
    for (table, column) in [
        ("blobs,number\n0,30\n4,10\n", ""),
        ("n,blobs\n30,0\n10,4\n", ""),
        ("blobs,number of blocks\n0,30\n4,10\n", ""),
        ("blobs,block_count\n0,30\n4,10\n", ""),
        (",blobs,count\n0,0,30\n1,4,10\n", ""),
        ("epoch,blobs,count\n7,0,15\n7,4,5\n8,0,15\n8,4,5\n", ""),
        ("blobs,count,share\n0,30,0.75\n4,10,0.25\n", ""),
        ("slot,blobs,weight\n1,0,30\n2,4,10\n", "blobs"),
        ("count,blocks\n0,30\n4,10\n", "count"),
    ] {
        assert_mean(BLOBS, table, column, 1.0);
    }
}

#[test]
fn an_ambiguous_table_is_refused_with_the_way_out() {
    for (setting, table, column, says) in [
        (DEMAND, "nummer,count\n9000001,10\n9000002,370\n", "", "`nummer`, `count` could hold the values"),
        (DEMAND, "time_s,count\n12,10\n24,370\n", "", "FILE#COLUMN"),
        (DEMAND, "slot,mgas,count\n1,10,1\n2,30,3\n", "", "FILE#COLUMN"),
        (DEMAND, "slot\n1\n2\n", "", "no column has values"),
        (BLOBS, ",count\n0,30\n4,10\n", "", "FILE#COLUMN"),
        (BLOBS, "count,blocks\n0,30\n4,10\n", "", "FILE#COLUMN"),
        (BLOBS, "number,blobs\n1,0\n2,3\n3,6\n", "", "call it `index`"),
        (BLOBS, "blobs,count,weight\n0,30,1\n4,10,1\n", "", "each could hold the weights"),
        (BLOBS, "blobs,cdf_a,cdf_b\n0,0.1,0.5\n4,1,1\n", "blobs", "each could hold the percentiles"),
        (BLOBS, "blobs,probability\n0,0.25\n3,0.5\n6,1\n", "", "call it `cdf`"),
        (BLOBS, "blobs,cumulative\n0,5\n3,20\n", "", "`cumulative_count`"),
        (BLOBS, "blobs,cumulative_frequency\n0,20\n1,35\n6,60\n", "", "`cumulative_count`"),
        (BLOBS, "blobs,ccdf\n0,0.75\n3,0\n", "blobs", "complementary"),
        (BLOBS, "blobs,blobs\n0,1\n", "blobs", "several columns"),
        (TIMES, "percentile,eu,us\n50,1400,1600\n", "us", "may be a region"),
        (TIMES, "percentile,us_east\n50,1600\n", "", "may be a region"),
        (TIMES, "percentile,ms_or_s_late\n50,2\n", "", "several units"),
    ] {
        assert_says(&read(setting, table, column).expect_err(table), says);
    }
}

#[test]
fn a_cdf_that_ends_early_draws_a_warning() {
    let warns = |last: &str| {
        let scenario =
            Desk::new().put("times.csv", format!("time_ms,cdf\n100,0.2\n900,{last}\n")).load(LINES, &[]);
        scenario.expect("it is read").warnings.iter().any(|warning| warning.message.contains("`cdf` ends at"))
    };
    assert!(warns("0.7") && !warns("1"));
}
