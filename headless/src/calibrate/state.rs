//! The costs of a profile that follows the trie, as far as they are measured.

use crate::failure::Failure;
use sim_model::execution::params::CostProfile;
use sim_model::execution::profile::{CLIENT_BLOCK, TrieCosts};
use std::io::Write;
use std::path::Path;

/// The measured costs of state access.
pub struct Measured {
    costs: TrieCosts,
    /// The database's results, as a line of the output.
    of_database: Option<String>,
}

/// Measures trie nodes if the base follows the trie or a database is asked for, and a database in `folder`.
pub fn measure(base: &CostProfile, folder: Option<&Path>) -> Result<Option<Measured>, Failure> {
    let known = TrieCosts::of(base).or(folder.map(|_| TrieCosts::serial(0, 0, 0)));
    let Some(mut costs) = known else { return Ok(None) };
    let of_database = folder.map(|folder| database(folder, &mut costs)).transpose()?;
    [costs.node_ps, costs.child_ps] = super::trie::node_and_child_ps().map(|ps| ps.round() as u64);
    Ok(Some(Measured { costs, of_database }))
}

#[cfg(feature = "mdbx")]
fn database(folder: &Path, costs: &mut TrieCosts) -> Result<String, Failure> {
    const KEYS: u64 = 1_000_000;
    let timings = super::database::measure(folder, KEYS).map_err(Failure::BadInput)?;
    (costs.read_ps, costs.write_ps) =
        (timings.cached_read_ps.round() as u64, timings.write_ps.round() as u64);
    let disk = timings.disk_read_ps.map_or_else(
        || "reads from the disk could not be measured".to_owned(),
        |ps| format!("for this disk, set `execution.disk.latency` to \"{:.0} us\"", ps / 1e6),
    );
    let (megabytes, read_us, write_us) =
        (timings.bytes / 1_000_000, timings.cached_read_ps / 1e6, timings.write_ps / 1e6);
    Ok(format!(
        "MDBX ({megabytes} MB): {read_us:.2} us per cached read, {write_us:.1} us per durable write; {disk}"
    ))
}

#[cfg(not(feature = "mdbx"))]
fn database(_: &Path, _: &mut TrieCosts) -> Result<String, Failure> {
    Err(Failure::BadInput(
        "this build cannot measure a database; `cargo install` with `--features mdbx` gives one that can"
            .to_owned(),
    ))
}

impl Measured {
    /// Makes a profile follow the trie at these costs, and prints them. Returns the text for its source.
    pub fn put_into(
        &self,
        made: &mut CostProfile,
        base: &CostProfile,
        out: &mut dyn Write,
    ) -> Result<String, Failure> {
        made.unit_ps.extend(base.unit_ps.get_key_value(CLIENT_BLOCK).map(|(name, ps)| (name.clone(), *ps)));
        self.costs.put_into(made);
        let [node_us, child_us] = [self.costs.node_ps, self.costs.child_ps].map(|ps| ps as f64 / 1e6);
        writeln!(
            out,
            "trie: {node_us:.2} us to encode and hash a node, and {child_us:.3} us per child; clients take several times that to find and update them too"
        )?;
        let Some(line) = &self.of_database else {
            return Ok(format!("hashing of trie nodes measured, the database as in {}", base.name));
        };
        writeln!(out, "{line}")?;
        Ok("hashing of trie nodes and MDBX measured".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::execution::profile::{named, parse, write};

    #[test]
    fn only_a_base_that_follows_the_trie_gets_its_nodes_measured() {
        let [mut made, base] = ["revm43-memory-2026", "trie-2026"].map(|name| named(name).unwrap());
        assert!(measure(&made, None).unwrap().is_none());
        measure(&base, None).unwrap().unwrap().put_into(&mut made, &base, &mut Vec::new()).unwrap();
        let [mut measured, known] =
            [&parse(&write(&made)).unwrap(), &base].map(|profile| TrieCosts::of(profile).unwrap());
        assert!(![0, known.node_ps].contains(&std::mem::replace(&mut measured.node_ps, known.node_ps)));
        assert_ne!(std::mem::replace(&mut measured.child_ps, known.child_ps), known.child_ps);
        assert_eq!((measured, made.unit_ps[CLIENT_BLOCK]), (known, base.unit_ps[CLIENT_BLOCK]));
    }

    #[test]
    fn a_database_that_cannot_be_measured_is_refused_with_the_cause() {
        let refused = measure(&named("trie-2026").unwrap(), Some(Path::new("no such folder")));
        let cause = if cfg!(feature = "mdbx") { "the folder does not exist" } else { "`--features mdbx`" };
        assert!(matches!(refused, Err(Failure::BadInput(message)) if message.contains(cause)));
    }
}
