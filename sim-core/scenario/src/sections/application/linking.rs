//! Which contract of a scenario is the library that an artifact refers to. Solidity identifies a library by its file and its name.

use super::ContractSpec;
use crate::library::{Artifact, Qualified};
use sim_model::kernel::cold_sort::ColdSort;
use std::collections::BTreeMap;

/// Finds libraries among the contracts of one application.
pub(super) struct Linker<'a> {
    contracts: Vec<(&'a ContractSpec, Option<&'a Qualified>)>,
    /// The library that each contract was first taken for.
    linked: BTreeMap<&'a str, Qualified>,
}

/// A source file's name without its folders and extension.
fn stem(file: &str) -> &str {
    let name = file.rsplit(['/', '\\']).next().unwrap_or(file);
    name.split('.').next().unwrap_or(name)
}

/// Whether two paths can name one file, as a package's own path and an import of it do.
fn is_one_file(one: &str, other: &str) -> bool {
    one.rsplit('/').zip(other.rsplit('/')).all(|(a, b)| a == b)
}

impl<'a> Linker<'a> {
    pub fn new(specs: &'a [ContractSpec], artifacts: &'a [Option<Artifact>]) -> Self {
        let identities = artifacts.iter().map(|artifact| artifact.as_ref()?.identity.as_ref());
        Self { contracts: specs.iter().zip(identities).collect(), linked: BTreeMap::new() }
    }

    /// The name of the contract that is this library. The error is the problem in words.
    pub fn find(&mut self, wanted: &Qualified) -> Result<String, String> {
        let (file, name, whole) = (wanted.file.as_deref(), wanted.name.as_str(), wanted.to_string());
        let is_same_file =
            |identity: &Qualified| identity.file.as_deref().zip(file).is_none_or(|(a, b)| is_one_file(a, b));
        let agrees = |identity: Option<&Qualified>| {
            identity.is_none_or(|identity| identity.name == name && is_same_file(identity))
        };
        let is_in_path = |spec: &ContractSpec| {
            let words: Vec<&str> =
                spec.artifact.iter().flat_map(|path| path.split(['/', '\\', '.'])).collect();
            file.is_some_and(|file| words.contains(&stem(file)) && words.contains(&name))
        };
        // From the strongest evidence to the weakest.
        let rank = |spec: &ContractSpec, identity: Option<&Qualified>| match &spec.library {
            Some(stated) => (*stated == whole).then_some(0),
            None if identity == Some(wanted) => Some(1),
            None if !agrees(identity) => None,
            None if identity.is_some() || is_in_path(spec) => Some(2),
            None => (spec.name == name).then_some(3),
        };
        // Among equals, the one with the library's name.
        let ranked = self
            .contracts
            .iter()
            .filter_map(|(spec, identity)| Some(((rank(spec, *identity)?, spec.name != name), *spec)));
        let mut ranked: Vec<_> = ranked.collect();
        ranked.cold_sort_by_key(|(rank, _)| *rank);
        let best: &'a ContractSpec = match ranked[..] {
            [] => return Err(format!("the library `{name}` is not linked: no contract is `{whole}`")),
            [(best, one), (next, other), ..] if best == next => {
                return Err(format!(
                    "both `{}` and `{}` could be the library `{whole}`",
                    one.name, other.name
                ));
            }
            [(_, best), ..] => best,
        };
        let earlier = self.linked.entry(&best.name).or_insert_with(|| wanted.clone());
        if earlier.file.as_deref().zip(file).is_some_and(|(one, other)| !is_one_file(one, other)) {
            return Err(format!("`{}` cannot be both the library `{earlier}` and `{whole}`", best.name));
        }
        Ok(best.name.clone())
    }
}
