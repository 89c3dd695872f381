//! The generated studies: their pages, and how these are written.

use anyhow::Result;
use sim_core::scenario::plan::Plan;
use sim_core::scenario::{Changes, Library, Scenario};
use std::fs;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use validation::studies::{Lab, Results, Study, all, edits, is_current, rewrite};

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

    fn samples(&self, _: &Lab) -> Result<Vec<Plan>> {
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
        let study = studies.iter().find(|study| study.name() == name);
        let study = study.unwrap_or_else(|| panic!("{file} is not in studies.ron"));
        assert!(!study.samples(&lab).unwrap().is_empty(), "{file}");
        let page = fs::read_to_string(lab.root.join("docs/studies").join(&file)).unwrap();
        assert!(page.contains("Fingerprint of the digests"), "{file} was never generated");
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
    let of = |study: Box<dyn Study>| edits(&lab, study.name()).unwrap();
    let found: Vec<String> = all(&lab).unwrap().into_iter().flat_map(of).collect();
    assert!(found.is_empty(), "undo these edits, or regenerate the study:\n{}", found.join("\n"));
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
