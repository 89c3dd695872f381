//! `new`: a scenario or sweep to start from.

use crate::failure::Failure;
use crate::new_file;
use crate::shell::quoted;
use crate::terminal;
use sim_core::link::Link;
use sim_model::keys as error;
use sim_scenario::presets;
use sim_scenario::shipped::{self, FileKind, Shipped};
use std::io::Write;
use std::path::Path;

pub fn new(file: Option<&Path>, from: Option<&str>, out: &mut dyn Write) -> Result<(), Failure> {
    let (kind, text) = match from {
        Some(url) if Link::is_meant(url) => (FileKind::Scenario, linked(url)?),
        Some(name) => named(name).map(|(kind, shipped)| (kind, shipped.copy()))?,
        None => (FileKind::Scenario, presets::STARTER.to_owned()),
    };
    let Some(path) = file else {
        out.write_all(text.as_bytes())?;
        if from.is_none() {
            out.flush()?;
            // Kept out of the text, which may go into a file.
            let hint = "This is the commented template. `--from NAME` copies a scenario or sweep of `lightcone list` instead.";
            writeln!(terminal::stderr(), "\n{hint}")?;
        }
        return Ok(());
    };
    new_file::write(path, &text)?;
    let next = if kind == FileKind::Sweep { "sweep plan" } else { "check" };
    let shown = quoted(&path.display().to_string());
    Ok(writeln!(out, "wrote {}; try `lightcone {next} {shown}`", path.display())?)
}

/// The text that a link carries. Nothing is fetched.
fn linked(url: &str) -> Result<String, Failure> {
    let link = Link::parse(url).map_err(|error| Failure::BadInput(format!("--from: {error}")))?;
    if let Some(warning) = link.warning() {
        let _ = writeln!(terminal::stderr(), "warning: {warning}");
    }
    Ok(link.text().to_owned())
}

/// The built-in file with this name.
fn named(name: &str) -> Result<(FileKind, Shipped), Failure> {
    let name = name.strip_suffix(".ron").unwrap_or(name);
    super::refuse_renamed_preset(name)?;
    if let Some(notice) = shipped::replacement(Path::new(name)) {
        return Err(Failure::BadInput(format!("--from {name}: {notice}")));
    }
    let kinds = [FileKind::Scenario, FileKind::Sweep];
    let shipped_file = kinds.into_iter().find_map(|kind| Some((kind, kind.named(name)?)));
    let starting_point =
        shipped_file.or_else(|| presets::named(name).map(|preset| (FileKind::Scenario, preset.scenario())));
    starting_point.ok_or_else(|| {
        let names: Vec<String> =
            kinds.iter().flat_map(|kind| kind.shipped()).map(|shipped| shipped.name.to_owned()).collect();
        let meant = error::closest(name, &names).map_or_else(String::new, |n| format!("; did you mean `{n}`?"));
        Failure::BadInput(format!(
            "--from {name}: no built-in scenario or sweep has that name{meant}\n  help: `lightcone list --all` shows their names"
        ))
    })
}
