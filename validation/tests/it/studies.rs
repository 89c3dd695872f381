//! The generated studies: their pages, and how these are written.

use anyhow::Result;
use sim_core::{Changes, Library, Model, Scenario};
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use validation::studies::{Lab, Results, Study, all, edits, is_current, quotes, rewrite};

fn repository() -> Lab {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    Lab { root, runs: env!("CARGO_TARGET_TMPDIR").into(), jobs: NonZeroUsize::MIN }
}

/// A study of one small run with this seed.
struct Small(u64);

impl Study for Small {
    fn name(&self) -> &'static str {
        "small"
    }

    fn samples(&self, _: &Lab) -> Result<Vec<Model>> {
        let text = "(version: 1, run: (blocks: 2, warm_up: 0), nodes: (count: 24), workload: Empty)";
        let changes = Changes { seed: Some(self.0), ..Changes::default() };
        Ok(vec![Scenario::parse(text, Path::new("small.ron"), &Library::default(), &changes)?.base])
    }

    fn run(&self, _: &Lab) -> Result<Results> {
        Ok(Results {
            parts: vec![("table".to_owned(), format!("seed {}", self.0))],
            files: vec![("small.svg".to_owned(), "<svg/>".to_owned())],
            ..Results::default()
        })
    }
}

#[test]
fn every_page_of_a_study_is_generated_and_its_scenarios_load() {
    let lab = repository();
    let studies = all(&lab).unwrap();
    for entry in fs::read_dir(lab.root.join("docs/studies")).unwrap() {
        let file = entry.unwrap().file_name().into_string().unwrap();
        let Some(name) = file.strip_suffix(".md") else { continue };
        assert!(studies.iter().any(|study| study.name() == name), "{file} is not in studies.ron");
    }
    for study in studies {
        assert!(!study.samples(&lab).unwrap().is_empty(), "{}", study.name());
        let page = fs::read_to_string(lab.page(study.name())).unwrap();
        assert!(page.contains("Fingerprint of the digests"), "{} was never generated", study.name());
    }
}

#[test]
fn a_page_gives_the_command_of_each_of_its_parts() {
    let lab = repository();
    let joined = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    for study in all(&lab).unwrap() {
        let path = lab.page(study.name());
        assert!(path.starts_with(lab.root.join("validation")) || !study.commands().is_empty());
        let page = fs::read_to_string(path).unwrap().replace("\r\n", "\n").replace("\\\n", "");
        for command in study.commands() {
            assert!(page.lines().any(|line| joined(line) == command), "{} lacks\n{command}", study.name());
        }
    }
}

#[test]
fn a_page_keeps_its_text_and_is_stale_once_the_runs_differ() {
    let home = tempfile::tempdir().unwrap();
    let lab = Lab { root: home.path().to_owned(), runs: home.path().join("runs"), jobs: NonZeroUsize::MIN };
    let path = lab.root.join("docs/studies/small.md");
    fs::create_dir_all(lab.root.join("docs/studies")).unwrap();
    fs::write(&path, "Mine.\n<!-- generated: table -->\nold\n<!-- end -->\nMine too.\n").unwrap();
    assert!(rewrite(&Small(1), &lab).unwrap_err().to_string().contains("no generated part `provenance`"));
    let page = fs::read_to_string(&path).unwrap();
    fs::write(&path, page + "<!-- generated: provenance -->\n<!-- end -->\n").unwrap();
    let readme = lab.root.join("README.md");
    fs::write(&readme, "<!-- generated: small/table -->\n<!-- end -->").unwrap();
    rewrite(&Small(1), &lab).unwrap();
    assert!(fs::read_to_string(readme).unwrap().contains("\nseed 1\n"));
    let page = fs::read_to_string(&path).unwrap();
    assert!(
        page.starts_with("Mine.\n<!-- generated: table -->\nseed 1\n<!-- end -->\nMine too.\n"),
        "{page}"
    );
    assert!(is_current(&Small(1), &lab).unwrap());
    assert!(!is_current(&Small(2), &lab).unwrap());
}

#[test]
fn no_generated_table_or_figure_was_edited() {
    let lab = repository();
    let edits_of = |study: Box<dyn Study>| edits(&lab, study.name()).unwrap();
    let edited: Vec<String> = all(&lab).unwrap().into_iter().flat_map(edits_of).collect();
    assert!(edited.is_empty(), "undo these edits, or regenerate the study:\n{}", edited.join("\n"));
}

#[test]
fn an_edit_of_a_generated_part_is_found_and_one_of_the_text_around_it_is_not() {
    let home = tempfile::tempdir().unwrap();
    let lab = Lab { root: home.path().to_owned(), runs: PathBuf::new(), jobs: NonZeroUsize::MIN };
    let [page, figure, readme] =
        ["docs/studies/small.md", "docs/studies/small.svg", "README.md"].map(|name| lab.root.join(name));
    let part = |marker: &str| format!("<!-- generated: {marker} -->\n<!-- end -->\n");
    fs::create_dir_all(page.parent().unwrap()).unwrap();
    fs::write(&page, format!("Mine.\n{}{}", part("table"), part("provenance"))).unwrap();
    fs::write(&readme, part("small/table")).unwrap();
    // The second run replaces the hashes of the first.
    rewrite(&Small(2), &lab).unwrap();
    rewrite(&Small(1), &lab).unwrap();
    for (file, from, to, expected) in [
        (&page, "Mine.", "Reworded.", ""),
        (&page, "\n", "\r\n", ""),
        (&page, "seed 1", "seed 2", "small.md#table differs from what was generated"),
        (&page, "95 %", "99 %", "small.md#provenance differs from what was generated"),
        (&page, "<!-- generated: table -->", "", "small.md#table is missing"),
        (&page, "Mine.", &part("invented"), "small.md#invented was never generated"),
        (&figure, "svg", "g", "small.svg differs from what was generated"),
        (&readme, "seed 1", "seed 2", "the README's copy of small.md#table differs from what was generated"),
    ] {
        let text = fs::read_to_string(file).unwrap();
        fs::write(file, text.replace(from, to)).unwrap();
        assert_eq!(edits(&lab, "small").unwrap().join("; "), expected);
        fs::write(file, text).unwrap();
    }
}

#[test]
fn sentences_quote_the_current_values() {
    let outdated: Vec<_> =
        quotes::outdated(&repository().root).unwrap().into_iter().map(|(path, _)| path).collect();
    assert!(outdated.is_empty(), "run `studies --quotes`, or undo the edits of {outdated:?}");
}

#[test]
fn a_quoted_value_follows_its_cell_and_a_wrong_reference_is_an_error() {
    let home = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        fs::create_dir_all(home.path().join(name).parent().unwrap()).unwrap();
        fs::write(home.path().join(name), text).unwrap();
    };
    let table = "| arm | time | change |\n|---|---|---|\n| base | 83.7 ± 1.9 ms | |\n| **fast** | 1.02 s (0.26 to 3.07 s) | -8 % ± 1 % |\n\
                 | slow | 2.11 ± 0.13 | +10 % (-3 % to +28 %) (not significant) |\n| twice | 1 | 2 |\n| twice | 3 | 4 |";
    write("docs/studies/small.md", &format!("<!-- generated: t -->\n{table}\n<!-- end -->\n"));
    write("docs/studies/answers.ron", "{}");
    let quoted = |reference: &str| {
        write("README.md", &format!("It is <!--=small/t | {reference}-->old<!--/-->."));
        let outdated = quotes::outdated(home.path()).map_err(|error| error.root_cause().to_string());
        outdated.map_or_else(|why| why, |files| files[0].1.split("-->").nth(1).unwrap().replace("<!--/", ""))
    };
    for (reference, expected) in [
        ("base | time", "83.7 ms"),
        ("base | time | interval", "83.7 ± 1.9 ms"),
        ("fast | time", "1.02 s"),
        ("fast | change", "-8 %"),
        ("slow | time", "2.11"),
        ("slow | change", "+10 % (not significant)"),
        ("twice & 3 | change", "4"),
        ("twice | change", "2 cells have this row and column"),
        ("base | speed", "0 cells have this row and column"),
        ("base | change", "the cell is empty"),
    ] {
        assert_eq!(quoted(reference), expected);
    }
    write("README.md", "");
    write("docs/studies/answers.ron", r#"{"own": "It takes {small/t | base | time}."}"#);
    write("scenarios/own.ron", "// Question: why?\n// Answer: Old\n//   text.\n// Run time: 1 s.\n()");
    let filled = &quotes::outdated(home.path()).unwrap()[0].1;
    assert_eq!(filled, "// Question: why?\n// Answer: It takes 83.7 ms.\n// Run time: 1 s.\n()");
}
