//! `link`: a URL that carries a scenario.

use crate::failure::Failure;
use sim_core::link::Link;
use sim_core::{Changes, Library, Scenario};
use sim_scenario::shipped;
use std::io::Write;
use std::path::Path;

pub fn link(file: &Path, site: &str, out: &mut dyn Write) -> Result<(), Failure> {
    let scenario = shipped::find(shipped::FileKind::Scenario, file)?;
    let name = scenario.path.file_stem().unwrap_or_default().to_string_lossy();
    let url = Link::new(&name, &scenario.text).url(site);
    let url = url.map_err(|error| Failure::BadInput(format!("{}: {error}", scenario.path.display())))?;
    // A mistake is reported to the author, and not to those who get the link.
    Scenario::parse(&scenario.text, &scenario.path, &Library::of(&scenario.path), &Changes::default())?;
    Ok(writeln!(out, "{url}")?)
}
