//! `check` reports in advance the warnings and errors of a run, and its cost.

/// (exit code, output, errors) of the program.
fn program(args: &[&str]) -> (i32, String, String) {
    let output = crate::command()
        .args(args)
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .output()
        .expect("the program starts");
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("a text");
    (output.status.code().unwrap_or(-1), text(output.stdout), text(output.stderr))
}

#[test]
fn a_network_in_two_parts_is_refused_by_check_in_the_words_of_run() {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("parts.csv"), "0,1\n2,3\n").expect("a file");
    let file = folder.path().join("parts.ron");
    let text = "(version: 2, base: \"broadcast\", seed: 1, run: (blocks: 1, warm_up: 0), nodes: (count: 4), \
                network: (topology: File(\"parts.csv\"), gossip: Flood))";
    std::fs::write(&file, text).expect("a file");
    let (file, out) = (file.display().to_string(), folder.path().join("out").display().to_string());
    let (code, understood, refused) = program(&["check", &file]);
    assert_eq!((code, understood.contains("4 nodes")), (2, true), "{understood}{refused}");
    assert!(refused.contains("2 separate components") && refused.contains("nodes 2, 3"), "{refused}");
    let (code, _, run) = program(&["run", "-q", "--out", &out, &file]);
    assert_eq!((code, run), (2, refused));
}

#[test]
fn check_counts_all_runs_of_the_command_on_this_machine() {
    let (code, text, errors) = program(&["check", "scenarios/quickstart.ron"]);
    assert_eq!(code, 0, "{errors}");
    let cost =
        text.lines().find(|line| line.trim_start().starts_with("cost")).expect("a line about the cost");
    for part in ["5 runs on ", "of this machine: about ", " events, ", " of memory, "] {
        assert!(cost.contains(part), "{part}: {cost}");
    }
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("one.ron");
    std::fs::write(&file, "(version: 2, base: \"broadcast\", seed: 1, nodes: (count: 40))").expect("a file");
    let one = program(&["check", &file.display().to_string()]).1;
    assert!(one.contains("1 run on ") && one.ends_with("\nfine\n"), "{one}");
}
