//! Profiles that specify only how they differ from a base profile.

use super::trie;
use crate::execution::params::CostProfile;
use parallel_evm::Precompile;
use ron::error::SpannedResult;
use ron::extensions::Extensions;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// The format's version, which is read first because a later one may differ in every other field.
#[derive(Deserialize)]
#[serde(rename = "CostProfile")]
pub(super) struct Version {
    pub version: Option<u64>,
}

/// The fields that are needed before the rest of a profile is parsed.
#[derive(Deserialize)]
#[serde(rename = "CostProfile")]
pub(super) struct Head {
    /// The name of the base profile.
    #[serde(default)]
    pub base: Option<String>,
    #[serde(default)]
    pub trie: Option<trie::TrieOverrides>,
    /// This field and the next two are replaced by `trie`.
    #[serde(default)]
    pub state_root_key_ps: Option<u64>,
    #[serde(default)]
    pub cached_root_key_ps: Option<u64>,
    #[serde(default)]
    pub cached_ps: Option<BTreeMap<String, u64>>,
}

/// The fields of a profile that has a base.
#[derive(Deserialize)]
#[serde(rename = "CostProfile", deny_unknown_fields)]
#[allow(dead_code, reason = "the head has been read before")]
pub(super) struct Overrides {
    base: Option<String>,
    version: Option<u64>,
    trie: Option<trie::TrieOverrides>,
    name: String,
    source: String,
    #[serde(default)]
    unit_ps: BTreeMap<String, u64>,
    sender_recovery_ps: Option<u64>,
    validate_read_ps: Option<u64>,
    versioned_access_ps: Option<u64>,
    dispatch_ps: Option<u64>,
    commit_write_ps: Option<u64>,
    state_root_key_ps: Option<u64>,
    cached_ps: Option<BTreeMap<String, u64>>,
    precompile_ps: Option<BTreeMap<String, u64>>,
    cached_root_key_ps: Option<u64>,
    wasm_gas_ps: Option<u64>,
    wasm_call_ps: Option<u64>,
    core_efficiency_ppm: Option<Vec<u64>>,
    measured_cores: Option<u32>,
}

pub(super) fn read<T: DeserializeOwned>(text: &str) -> SpannedResult<T> {
    ron::Options::default().with_default_extension(Extensions::IMPLICIT_SOME).from_str(text)
}

impl Overrides {
    /// Returns `base` with these fields overriding its own.
    pub fn over(self, base: CostProfile) -> CostProfile {
        let taken: Vec<&str> = base
            .unit_ps
            .keys()
            .filter(|class| !self.unit_ps.contains_key(*class) && !trie::ENTRIES.contains(&class.as_str()))
            .map(String::as_str)
            .collect();
        let from_base = if taken.is_empty() {
            format!("the rest as in {}", base.name)
        } else {
            format!("{} and the rest as in {}", taken.join(", "), base.name)
        };
        let source = format!("{}; {from_base}", self.source);
        // A specified cost applies to all state, cached or not.
        let mut cached_ps = base.cached_ps;
        cached_ps.retain(|class, _| !self.unit_ps.contains_key(class));
        // The cost of a class of work applies to all its precompiles.
        let mut precompile_ps = base.precompile_ps;
        precompile_ps.retain(|name, _| {
            let precompile = Precompile::ALL.iter().find(|precompile| precompile.name() == name);
            precompile.is_none_or(|precompile| !self.unit_ps.contains_key(precompile.class().name()))
        });
        precompile_ps.extend(self.precompile_ps.into_iter().flatten());
        let mut unit_ps = base.unit_ps;
        unit_ps.extend(self.unit_ps);
        CostProfile {
            name: self.name,
            source,
            unit_ps,
            sender_recovery_ps: self.sender_recovery_ps.unwrap_or(base.sender_recovery_ps),
            validate_read_ps: self.validate_read_ps.unwrap_or(base.validate_read_ps),
            versioned_access_ps: self.versioned_access_ps.unwrap_or(base.versioned_access_ps),
            dispatch_ps: self.dispatch_ps.unwrap_or(base.dispatch_ps),
            commit_write_ps: self.commit_write_ps.unwrap_or(base.commit_write_ps),
            state_root_key_ps: self.state_root_key_ps.unwrap_or(base.state_root_key_ps),
            cached_ps: self.cached_ps.unwrap_or(cached_ps),
            precompile_ps,
            cached_root_key_ps: self.cached_root_key_ps.unwrap_or(base.cached_root_key_ps),
            wasm_gas_ps: self.wasm_gas_ps.unwrap_or(base.wasm_gas_ps),
            wasm_call_ps: self.wasm_call_ps.unwrap_or(base.wasm_call_ps),
            core_efficiency_ppm: self.core_efficiency_ppm.unwrap_or(base.core_efficiency_ppm),
            measured_cores: self.measured_cores.unwrap_or(base.measured_cores),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::execution::profile::{BASES, base, named, parse, write};

    #[test]
    fn what_is_written_is_read() {
        for (name, _) in BASES {
            let profile = base(name).unwrap();
            assert_eq!((profile.name.as_str(), named(name)), (name, None));
            assert_eq!(parse(&write(&profile)).unwrap(), profile);
        }
    }

    #[test]
    fn a_client_as_a_base_is_its_profile_unless_the_file_charges_per_key() {
        let over = |base: &str, rest: &str| {
            parse(&format!(r#"(name: "mine", source: "a guess", base: "{base}", {rest})"#)).unwrap()
        };
        assert_eq!(over("reth", "dispatch_ps: 7"), over("reth-trie-2026", "dispatch_ps: 7"));
        assert_eq!(over("reth", "state_root_key_ps: 7"), over("reth-2026", "state_root_key_ps: 7"));
    }

    #[test]
    fn what_is_missing_is_as_in_the_base_and_told() {
        let base = base("reth-2026").unwrap();
        let text = "(name: \"mine\", source: \"a guess\", base: \"reth-2026\", unit_ps: {\"log\": 5}, dispatch_ps: 7)";
        let made = parse(text).unwrap();
        assert_eq!((made.unit_ps["log"], made.dispatch_ps), (5, 7));
        assert_eq!(made.unit_ps["call"], base.unit_ps["call"]);
        let cold = parse(&text.replace("\"log\"", "\"storage_read_cold\"")).unwrap();
        assert!(
            made.cached_ps.contains_key("storage_read_cold")
                && !cold.cached_ps.contains_key("storage_read_cold")
        );
        assert_eq!((made.cached_ps, made.state_root_key_ps), (base.cached_ps, base.state_root_key_ps));
        assert!(made.source.starts_with("a guess; ") && made.source.contains("simple"), "{}", made.source);
        assert!(!made.source.contains("log,") && made.source.ends_with("as in reth-2026"), "{}", made.source);
        let wrong = parse("(name: \"mine\", source: \"\", base: \"rith\")").unwrap_err().to_string();
        assert!(wrong.contains("\"rith\"") && wrong.contains("reth-trie-2026"), "{wrong}");
        assert!(parse(&text.replace("reth-2026", "reth-trie")).unwrap().unit_ps.contains_key("trie_node"));
        for wrong in [text.replace("unit_ps", "unit_pss"), text.replace("base:", "version: 7, base:")] {
            let error = parse(&wrong).unwrap_err().to_string();
            assert!(error.contains("unit_pss") || error.contains("version 7"), "{error}");
        }
        // The cost of a class applies to its precompiles, unless they have their own.
        let hashes = parse(&text.replace("\"log\"", "\"hash_precompile_word\"")).unwrap();
        assert!(base.precompile_ps.contains_key("sha256") && base.precompile_ps.contains_key("bn254_add"));
        assert!(
            !hashes.precompile_ps.contains_key("sha256") && hashes.precompile_ps.contains_key("bn254_add")
        );
        let overridden = parse(&text.replace("dispatch_ps: 7", "precompile_ps: {\"sha256\": 9}")).unwrap();
        assert_eq!(
            (overridden.precompile_ps["sha256"], overridden.precompile_ps.len()),
            (9, base.precompile_ps.len())
        );
        let misspelt = parse(&text.replace("dispatch_ps: 7", "precompile_ps: {\"bn256_add\": 9}"));
        assert!(misspelt.unwrap_err().to_string().contains("did you mean \"bn254_add\""));
        let unknown = text.replace("\"log\"", "\"lag\"");
        assert!(parse(&unknown).unwrap_err().to_string().contains("did you mean \"log\""));
    }
}
