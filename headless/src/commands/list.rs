//! `list`: the built-in scenarios and sweeps, those of a folder, and what a scenario can name.

use crate::failure::Failure;
use sim_model::execution::profile;
use sim_model::rollup::presets as rollup_presets;
use sim_scenario::shipped::{Category, FileKind, Shipped};
use sim_scenario::{data, presets, question_of, reader, template};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// Without `all`, the built-in part fits on two screens.
pub fn list(all: bool, dir: Option<&Path>, out: &mut dyn Write) -> Result<(), Failure> {
    let chosen =
        |files: &[Shipped]| Vec::from_iter(files.iter().copied().filter(|file| all || file.is_featured()));
    writeln!(out, "Built-in scenarios: `lightcone run NAME`")?;
    for topic in Category::all() {
        writeln!(out, "{} {}", if all { "\n" } else { "" }, topic.title())?;
        shipped(&chosen(&topic.scenarios()), out)?;
    }
    writeln!(out, "\nBuilt-in sweeps: `lightcone sweep run NAME`")?;
    shipped(&chosen(FileKind::Sweep.shipped()), out)?;
    let folder = dir.unwrap_or(Path::new("scenarios"));
    match (scenario_files(folder), dir) {
        (Ok(mut files), None) if !all => {
            // In a checkout, this folder holds the built-in scenarios.
            let is_shipped = |text: String| Shipped::all().any(|scenario| scenario.text == text);
            files.retain(|file| !template::read_text(file).is_ok_and(is_shipped));
            if !files.is_empty() {
                scenarios(folder, &files, out)?;
            }
        }
        (Ok(files), _) => scenarios(folder, &files, out)?,
        (Err(_), None) => {}
        (Err(e), Some(_)) => {
            return Err(Failure::BadInput(format!("{}: cannot be listed: {e}", folder.display())));
        }
    }
    let groups = names().map_err(|error| Failure::Failed(error.to_string()))?;
    if all {
        for (kind, key, entries) in groups {
            writeln!(out, "\n{kind} ({key})")?;
            entries.iter().try_for_each(|(name, description)| writeln!(out, "  {name:<22} {description}"))?;
        }
        return Ok(());
    }
    writeln!(out, "\nPresets and data sets, by key")?;
    for (_, key, entries) in groups {
        let names: Vec<String> = entries.into_iter().map(|(name, _)| name).collect();
        writeln!(out, "  {key:<17}  {}", names.join(", "))?;
    }
    let files = FileKind::Scenario.shipped().iter().chain(FileKind::Sweep.shipped());
    let others = files.filter(|file| !file.is_featured()).count();
    Ok(writeln!(
        out,
        "\n`lightcone list --all` adds {others} scenarios and sweeps, and describes the presets and data sets."
    )?)
}

/// A kind of built-in data, the key that takes its names, and each name with a description.
type Group = (&'static str, &'static str, Vec<(String, String)>);

/// What a scenario can name.
fn names() -> Result<[Group; 6], data::DataError> {
    let entry = |name: &str, description: &str| (name.to_owned(), description.to_owned());
    let (mut tables, mut mixes, mut classes) = (Vec::new(), Vec::new(), Vec::new());
    for name in data::latency_table_names() {
        let table = data::latency_table(name)?;
        let regions: Vec<_> = table.regions.iter().map(|region| region.name.as_str()).collect();
        tables.push(entry(name, &regions.join(", ")));
    }
    for name in data::region_mix_names() {
        mixes.push(entry(name, &short(&data::region_mix_source(name)?)));
    }
    for name in data::hardware_class_names() {
        classes.push(entry(name, &short(&data::hardware_class(name)?.source)));
    }
    let (mut chains, mut profiles, mut rollups) = (Vec::new(), Vec::new(), Vec::new());
    for preset in presets::all() {
        chains.push(entry(preset.name, first_sentence(&preset.description())));
    }
    for name in profile::names() {
        profiles.push(entry(name, &short(&profile::named(name).map(|p| p.source).unwrap_or_default())));
    }
    for preset in rollup_presets::all() {
        rollups.push(entry(&preset.name, first_sentence(&preset.source)));
    }
    Ok([
        ("Presets", "base", chains),
        ("Latency tables", "network.latency", tables),
        ("Region mixes", "nodes.regions", mixes),
        ("Hardware classes", "nodes.hardware", classes),
        ("Cost profiles", "execution.profile", profiles),
        ("Rollup presets", "rollups.N.preset", rollups),
    ])
}

/// The built-in files, each with its question.
fn shipped(listed: &[Shipped], out: &mut dyn Write) -> io::Result<()> {
    let widest = listed.iter().map(|shipped| shipped.name.len()).max().unwrap_or(0);
    for shipped in listed {
        writeln!(out, "  {:widest$}  {}", shipped.name, shipped.question().unwrap_or_default())?;
    }
    Ok(())
}

fn scenarios(folder: &Path, files: &[PathBuf], out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "\nScenarios in {}", folder.display())?;
    if files.is_empty() {
        writeln!(out, "  none; `lightcone new FILE` writes one to start from")?;
    }
    for file in files {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let comment = template::read_text(file).map(|text| reader::head_comment(&text));
        let question = match &comment {
            Ok(lines) => question_of(lines).unwrap_or("(no question given)"),
            Err(_) => "(cannot be read)",
        };
        writeln!(out, "  {name:<22} {question}")?;
    }
    Ok(())
}

fn scenario_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        let known = path.extension().is_some_and(|e| e == "ron" || e == "json");
        if known && path.is_file() {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

fn first_sentence(text: &str) -> &str {
    text.find(". ").map_or(text, |end| &text[..=end])
}

/// A source cut to a line.
fn short(text: &str) -> String {
    const WIDTH: usize = 90;
    let text = text.split(';').next().unwrap_or(text);
    if text.chars().count() <= WIDTH {
        text.to_owned()
    } else {
        text.chars().take(WIDTH).chain("...".chars()).collect()
    }
}
