//! `chain.attestations.clients`: the consensus clients that a scenario can name.

use super::AttestationsSpec;
use crate::error::ScenarioError;
use crate::resolve::Context;
use sim_model::consensus::beacon::ConsensusClient;
use sim_model::keys::thousands;

const PATH: &str = "chain.attestations.clients";

/// Name, weight on mainnet, and two times in ms: from the median arrival of a block to the client's median head event, and what an
/// epoch's first slot adds to that. The times are those of ethPandaOps' observers in February 2026 (aubury.org, epoch-transition-tax).
/// The weights of Teku, Nimbus and Grandine are assumed.
const CLIENTS: [(&str, u64, [u64; 2]); 5] = [
    ("grandine", 2, [170, 320]),
    ("lighthouse", 53, [430, 1_720]),
    ("nimbus", 8, [580, 500]),
    ("prysm", 23, [250, 1_220]),
    ("teku", 14, [210, 590]),
];
/// The geometric means of the two times under those weights, ms. A client's factors are its times over these.
const TYPICAL_MS: [u64; 2] = [345, 1_200];

pub(super) fn resolve(
    context: &Context<'_>,
    spec: &AttestationsSpec,
) -> Result<Vec<ConsensusClient>, ScenarioError> {
    let client = |name: &str, weight: u64| {
        let (here, names) = (format!("{PATH}.{name}"), CLIENTS.map(|(known, ..)| known));
        let unknown =
            || context.error(&here, format!("unknown consensus client `{name}`")).allowed(name, names);
        let (.., times_ms) = CLIENTS.iter().find(|(known, ..)| *known == name).ok_or_else(unknown)?;
        let [import_ppm, first_block_ppm] = [0, 1].map(|at| times_ms[at] * 1_000_000 / TYPICAL_MS[at]);
        let weight = context.between(&here, weight, (0, 1_000_000), thousands)?;
        Ok(ConsensusClient { name: name.to_owned(), weight, import_ppm, first_block_ppm })
    };
    match &spec.clients {
        Some(weights) if weights.values().all(|weight| *weight == 0) => {
            Err(context.error(PATH, "no client has a weight above 0"))
        }
        Some(weights) => weights.iter().map(|(name, weight)| client(name, *weight)).collect(),
        None if context.mentioned(PATH) => Ok(Vec::new()),
        None => CLIENTS.iter().map(|(name, weight, _)| client(name, *weight)).collect(),
    }
}
