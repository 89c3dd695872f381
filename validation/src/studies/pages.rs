//! Studies that `docs/studies/studies.ron` describes: pages whose parts are tables of arms, limits and sweeps.

use super::arms::Arms;
use super::episodes::Episodes;
use super::limits::Limits;
use super::presets::Presets;
use super::sweeps::Swept;
use super::{Lab, Results, Study};
use anyhow::{Context, Result};
use ron::extensions::Extensions;
use serde::Deserialize;
use sim_core::Model;
use std::fs;

/// A page and its generated parts, each with the name of its marker.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Page {
    page: String,
    /// `path=value` changes that shorten the runs behind the page's fingerprint.
    sample: Vec<String>,
    parts: Vec<(String, Part)>,
}

#[derive(Deserialize)]
enum Part {
    /// A table of a scenario's arms, with its bottleneck.
    Arms(Arms),
    /// A table of limits, as `lightcone find` gives them.
    Limits(Limits),
    /// A table of a sweep's points.
    Sweep(Swept),
    /// A table of one metric on several presets, by the value of one key.
    Presets(Presets),
    /// A table of responses to past changes, compared with their measurements.
    Episodes(Episodes),
}

/// Reads the descriptions.
pub(super) fn read(lab: &Lab) -> Result<Vec<Page>> {
    let path = lab.shared_file("studies.ron");
    let options = ron::Options::default()
        .with_default_extension(Extensions::IMPLICIT_SOME | Extensions::UNWRAP_VARIANT_NEWTYPES);
    let read = || anyhow::Ok(options.from_str(&fs::read_to_string(&path)?)?);
    read().with_context(|| path.display().to_string())
}

impl Study for Page {
    fn name(&self) -> &str {
        &self.page
    }

    fn markers(&self) -> Vec<&str> {
        self.parts.iter().map(|(marker, _)| marker.as_str()).collect()
    }

    fn commands(&self) -> Vec<String> {
        let command = |(_, part): &(String, Part)| match part {
            Part::Arms(part) => Some(part.command()),
            Part::Limits(part) => Some(part.command()),
            Part::Sweep(part) => Some(part.command()),
            Part::Presets(part) => Some(part.command()),
            Part::Episodes(_) => None,
        };
        self.parts.iter().filter_map(command).collect()
    }

    fn samples(&self, lab: &Lab) -> Result<Vec<Model>> {
        let mut models = Vec::new();
        for (_, part) in &self.parts {
            models.extend(match part {
                Part::Arms(part) => part.samples(lab, &self.sample)?,
                Part::Limits(part) => part.samples(lab, &self.sample)?,
                Part::Sweep(part) => part.samples(lab, &self.sample)?,
                Part::Presets(part) => part.samples(&self.sample)?,
                Part::Episodes(part) => part.samples(lab, &self.sample)?,
            });
        }
        Ok(models)
    }

    fn run(&self, lab: &Lab) -> Result<Results> {
        let seeds = "All seeds are derived from the scenario's own.".to_owned();
        let mut results = Results { seeds, ..Results::default() };
        for (marker, part) in &self.parts {
            let files = &mut results.files;
            let text = match part {
                Part::Arms(part) => part.table(lab, files),
                Part::Limits(part) => part.table(lab, files),
                Part::Sweep(part) => part.table(lab, files),
                Part::Presets(part) => part.table(lab, files),
                Part::Episodes(part) => part.table(lab),
            };
            results.parts.push((marker.clone(), text.with_context(|| format!("{}, {marker}", self.page))?));
        }
        Ok(results)
    }
}
