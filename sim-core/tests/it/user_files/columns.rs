//! Which column is read as what, and stakes in any unit.

use super::Desk;
use super::network::{LONDON, TOKYO, assert_refused, assert_says, network};

#[test]
fn the_exact_heading_wins_and_the_other_is_listed_as_ignored() {
    for (taken, other) in [
        ("stake", "stake_percent"),
        ("Stake", "Stake (%)"),
        ("stake", "stake_eth"),
        ("stake", "weight"),
        ("stake_wei", "self_stake"),
        ("active_stake_lamports", "stake_share"),
        ("activatedStake", "validators"),
        ("weight", "stake_rank"),
        ("voting_power", "voting"),
        ("effective_balance", "balance"),
        ("validator_count", "client"),
        ("validatorCount", "validator_share"),
        ("n_validators", "peer_count"),
        ("validators", "validator_count"),
        ("voting_power", "validator_count"),
        ("hash_power", "power"),
    ] {
        for table in [format!("{taken},{other}\n900,1\n90,2\n"), format!("{other},{taken}\n1,900\n2,90\n")] {
            let read = network(&table, "");
            assert_eq!((read.stakes, read.warnings.as_str()), (vec![900, 90], ""), "{table}");
            assert_says(&read.columns, &format!("`{taken}` as stake; ignored: `{other}`"));
        }
    }
}

#[test]
fn ambiguous_headings_are_refused_by_name() {
    for (a, b) in [
        ("stake", "STAKE"),
        ("stake_2024", "stake_2025"),
        ("own_stake", "total_stake"),
        ("stake_2025", "weight"),
        ("up_min_mbps", "up_max_mbps"),
        ("home_region", "backup_region"),
        ("id", "index"),
    ] {
        let says = format!("table:2:1: the columns `{a}`, `{b}` are ambiguous");
        assert_refused(&format!("# crawl\n{a},{b}\n1,2\n2,1\n"), "", &says);
    }
    assert_refused("up_down_mbps\n1\n2\n", "", "could be the uplink or the downlink");
    assert_says(&network("stake_2025\n1\n2\n", "").warnings, "`stake_2025` is read as the stake");
    assert_says(&network("node,regoin\n0,x\n1,y\n", "").warnings, "ignored: `regoin`");
}

#[test]
fn a_speed_in_mbps_is_the_links_and_not_the_cpus() {
    for (heading, machine) in [
        ("Speed (Mbps)", (20, 20, 100)),
        ("bandwidth_gbps", (20_000, 20_000, 100)),
        ("Upload speed (Mbps)", (20, 8, 100)),
        ("downloadSpeedMbps", (7, 20, 100)),
        ("cpu_speed", (7, 8, 2_000)),
        ("CPU speed (GHz)", (7, 8, 100)),
        ("up_time", (7, 8, 100)),
    ] {
        assert_eq!(
            network(&format!("cores,{heading}\n1,20\n1,20\n"), "").machines,
            [machine; 2],
            "{heading}"
        );
    }
    assert_refused("link_speed\n100\n20\n", "", "`100` has no unit");
    assert_refused("node,Speed (MB/s)\n0,100\n1,20\n", "", "bytes or bits");
    assert_eq!(network("Speed Mbps\n100\n20\n", "").machines, [(100, 100, 100), (20, 20, 100)]);
    assert_refused("cores Speed Mbps\n1 100\n1 20\n", "", "fewer cells than the 3 headings");
}

#[test]
fn the_other_tables_follow_the_same_rules() {
    let desk = Desk::new();
    desk.put("m.csv", "class,Upload speed (Mbps),down_mbps,cores,share,share_2020\nhome,25,50,4,3,1\n");
    let lines = "nodes: (hardware: \"m.csv\")";
    let (class, share) = &desk.model(lines).nodes.hardware[0];
    assert_eq!((class.up_bps, class.speed_ppm, *share), (25_000_000, 1_000_000, 3));
    assert_says(&desk.network(lines).expect("machines").warnings, "ignored: `share_2020`");
    let pings = desk.round_trips("from,to,latency,jitter_ms\nx,y,20,3\n").expect("pairs");
    assert_eq!(pings[0][1], 10_000_000);
    let gap = desk.round_trips("from,to,rtt,probes\ny,y,timeout,3\ny,x,20,3\n").expect("pairs");
    assert_eq!(gap[0][1], 10_000_000);
    let matrix = desk.round_trips(",Long Beach,x\nLong Beach,1,20\nx,20,1\n").expect("no longitude");
    assert_eq!(matrix[0][1], 10_000_000);
}

#[test]
fn shifted_cells_and_totals_are_not_read_as_nodes() {
    assert_refused(
        "node,stake\n0,1,500\n1,7\n",
        "",
        "table:2:5: this row has more cells than the 2 headings",
    );
    assert_refused("name,stake\nx,1\ny,2\nTotal,3\n", "", "`Total` seems to be the sum");
}

#[test]
fn stakes_keep_their_ratios_in_any_unit() {
    for (small, large) in [
        ("40000000000000", "9000000000000000"),
        ("32000000000000000000", "7200000000000000000000"),
        ("3.2E+19", "7.2E+21"),
        ("0.00000004", "0.000009"),
    ] {
        let stakes = network(&format!("stake\n{small}\n{large}\n0\n"), "").stakes;
        assert!(stakes[0] > 0 && stakes == [stakes[0], stakes[0] * 225, 0], "{small}: {stakes:?}");
    }
    assert_eq!(network("stake\n1\n1e30\n", "").stakes[0], 1, "a validator keeps its vote");
    assert_eq!(network("stake\n0.5\n2\n", "").stakes, [500_000, 2_000_000]);
    let many = network(&format!("stake\n{}", "900000000000.5\n".repeat(30)), "").stakes;
    assert!(many.into_iter().try_fold(0, u64::checked_add).is_some());
    let inline = Desk::new().network("nodes: (stake: Given([40000000000000, 9000000000000000]))");
    assert_eq!(inline.expect("lamports").stakes, [4_000_000_000, 900_000_000_000]);
}

#[test]
fn a_point_that_may_separate_thousands_is_refused() {
    assert_refused("node;stake\n0;1.200\n1;30\n", "", "`1.200` may mean 1200 or 1.2000");
    assert_eq!(network("node;stake\n0;1.200\n1;0.5\n", "").stakes, [1_200_000, 500_000]);
    assert_eq!(network("lat;lon\n51.509;1.126\n35.690;139.692\n", "").regions, [LONDON, TOKYO]);
}
