//! `upgrade`: rewrites a scenario file in today's version of the format.

use crate::failure::Failure;
use crate::new_file;
use sim_model::kernel::{Durability, write_atomically};
use sim_scenario::{reader, template};
use std::fs;
use std::io::{self, Write};
use std::path::Path;

pub fn upgrade(file: &Path, out: &mut dyn Write) -> Result<(), Failure> {
    let text = template::read_text(file)?;
    if reader::read(&text, 0).is_ok_and(|root| root.get("axes").is_some()) {
        return Ok(writeln!(out, "{} is a sweep, which needs no upgrade; its scenario may", file.display())?);
    }
    let Some(upgraded) = sim_core::upgrade::scenario(&text, file)? else {
        return Ok(writeln!(out, "{} already has the current version", file.display())?);
    };
    let mut original = file.as_os_str().to_owned();
    original.push(".v1");
    let original = Path::new(&original);
    new_file::check_free(original).map_err(|_| {
        Failure::BadInput(format!(
            "{}: the original would be kept here; move this file away",
            original.display()
        ))
    })?;
    let replace = || -> io::Result<()> {
        fs::copy(file, original)?;
        // A symbolic link stays one.
        write_atomically(&fs::canonicalize(file)?, upgraded.text.as_bytes(), Durability::Synced)
    };
    replace().map_err(|error| Failure::Failed(format!("{}: cannot be written: {error}", file.display())))?;
    for effect in &upgraded.effects {
        writeln!(out, "note: {}: {}", effect.path, effect.message)?;
    }
    Ok(writeln!(out, "upgraded {}; the original is {}", file.display(), original.display())?)
}
