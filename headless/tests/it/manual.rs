//! The pages of the manual that are generated from the program, and the tutorials' commands.

use std::fs;
use std::path::{Path, PathBuf};

const PROGRAM: &str = env!("CARGO_BIN_EXE_lightcone");

pub fn page(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(name)
}

pub fn assert_current(name: &str, text: &str) {
    if std::env::var_os("LIGHTCONE_BLESS").is_some() {
        fs::write(page(name), text).expect("the page can be written");
    }
    let is_current = fs::read_to_string(page(name)).is_ok_and(|page| page == text);
    assert!(is_current, "docs/{name} is stale; regenerate it with LIGHTCONE_BLESS=1");
}

/// The help of a command, followed by that of its subcommands.
fn help(command: &[&str]) -> String {
    let output = crate::without_cache(PROGRAM)
        .args(command)
        .arg("-h")
        .env("COLUMNS", "140")
        .output()
        .expect("it starts");
    let usage = String::from_utf8(output.stdout).expect("text");
    let listed =
        usage.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    let names =
        listed.filter(|line| !line.starts_with("   ")).filter_map(|line| line.split_whitespace().next());
    let below: String =
        names.filter(|name| *name != "help").map(|name| help(&[command, &[name]].concat())).collect();
    format!("\n## {}\n```text\n{usage}```\n{below}", [&["lightcone"], command].concat().join(" "))
}

#[test]
fn the_command_reference_is_what_help_prints() {
    let introduction =
        "# Commands\n\nThis page is generated from `-h`. For some commands, `--help` says more.\n";
    assert_current("commands.md", &format!("{introduction}{}", help(&[])));
}

/// Runs the commands of a page in an empty folder, and gives that folder and their output. None may warn.
#[cfg(unix)]
fn followed(name: &str) -> (tempfile::TempDir, String) {
    let tutorial = fs::read_to_string(page(name)).expect("the page");
    let blocks = tutorial.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let (script, home) = (blocks.collect::<String>(), tempfile::tempdir().expect("a folder"));
    let programs = Path::new(PROGRAM).parent().expect("a folder").display();
    let path = format!("{programs}:{}", std::env::var("PATH").unwrap_or_default());
    let output = crate::without_cache("sh")
        .args(["-ec", &script])
        .env("PATH", path)
        .current_dir(&home)
        .output()
        .expect("a shell");
    let [printed, errors] = [output.stdout, output.stderr].map(String::from_utf8_lossy_owned);
    assert!(output.status.success(), "{printed}{errors}");
    assert!(!printed.contains("warning") && !errors.contains("warning"), "{printed}{errors}");
    (home, printed)
}

#[test]
#[cfg(unix)]
#[ignore = "takes over a minute; run by .ci/full"]
fn the_tutorial_on_rollups_gives_the_numbers_of_its_text() {
    let (home, _) = followed("tutorial-rollups.md");
    let assert_column = |file: &str, column: usize, expected: &[f64], rounding: f64| {
        let table = fs::read_to_string(home.path().join("results").join(file)).expect("a table");
        let number = |row: &str| row.split(',').nth(column).expect("a cell").parse().expect("a number");
        let values: Vec<f64> = table.lines().skip(1).map(number).collect();
        let agree = values.iter().zip(expected).all(|(value, expected)| (value - expected).abs() <= rounding);
        assert!(agree && values.len() == expected.len(), "{file}: {values:?}");
    };
    // From 1 / (0.8² + 0.2²) = 1.47 to equal shares is 36 %. One seed moves these shares by a few points.
    assert_column("two/plots/changes.csv", 1, &[36.0, 0.0], 10.0);
    assert_column("machines/plots/metric-by-arm.csv", 1, &[1.47, 2.0, 1.47], 0.05);
    let map = [2.0, 2.0, 2.0, 2.0, 2.0, 2.0, 1.5, 1.5];
    assert_column("sweeps/map/plots/lines-effective_venues.csv", 2, &map, 0.05);
}

#[test]
#[cfg(unix)]
fn the_tutorial_runs_and_ends_with_a_figure_that_has_intervals() {
    let (home, printed) = followed("tutorial.md");
    // What the tutorial says that the reader will see.
    for expected in [
        " seeds, with 95 % confidence intervals",
        "\nBottleneck: bandwidth.",
        "not significant",
        "base: up to ",
    ] {
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
    let summary = fs::read_to_string(home.path().join("results/blocks/summary.json")).expect("a summary");
    let bottleneck = &serde_json::from_str::<serde_json::Value>(&summary).expect("JSON")["bottleneck"];
    assert_eq!([&bottleneck["metric"], &bottleneck["resource"]], ["verified_p95_ms", "bandwidth"]);
    let report = printed.lines().rev().find_map(|line| line.strip_prefix("report ")).expect("a report");
    let figure = home.path().join(report).with_file_name("plots/metric-1.svg");
    assert!(fs::read_to_string(figure).expect("the figure").contains("95 % confidence intervals"));
}
