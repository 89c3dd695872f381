//! The pages of the manual that are generated from the program, and the tutorial's commands.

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

#[test]
#[cfg(unix)]
fn the_tutorial_runs_and_ends_with_a_figure_that_has_intervals() {
    let tutorial = fs::read_to_string(page("tutorial.md")).expect("the page");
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
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{printed}{}", String::from_utf8_lossy(&output.stderr));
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
