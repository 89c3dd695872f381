//! All checks, in the order of the page. A new check is a constant in a family's file, a line here and a line in
//! `tests/it/checks.rs`.

use crate::check::Check;
use crate::checks::{
    amm, bitcoin, bounds, bridges, clients, columns, concentrated, duplicates, fees, forks, hops, libp2p,
    liquidity, markets, mix, praos, queue, reality, rollups, rotor, rumour, schedules, searchers,
};

/// All checks.
pub fn all() -> Vec<Check> {
    vec![
        queue::MD1,
        queue::LITTLE,
        bounds::NEVER_BEATEN,
        bounds::REACHED,
        duplicates::FLOOD,
        duplicates::GOSSIPSUB,
        hops::FLOOD,
        rumour::PUSH,
        forks::CONSTANT,
        forks::INFORMED_FRACTION,
        fees::BANG_BANG,
        markets::PATHS,
        markets::WINDOWS,
        markets::ISOLATION,
        amm::SPLIT,
        liquidity::SPLIT,
        liquidity::ROUTING,
        liquidity::ARBITRAGE,
        liquidity::LVR,
        rollups::COMPRESSION,
        rollups::SEQUENCER_LITTLE,
        searchers::SPENDING,
        searchers::WELFARE,
        searchers::HALF_LIFE,
        searchers::RANGES,
        concentrated::DEPTH,
        bridges::RELAYERS,
        bridges::CANONICAL,
        bridges::SLIPPAGE,
        bridges::CONSERVATION,
        schedules::BOUNDS,
        schedules::GRAHAM,
        schedules::REAL,
        mix::MAINNET,
        clients::NEW_PAYLOAD,
        libp2p::STREAM,
        libp2p::SEGMENTS,
        libp2p::BURSTS,
        reality::SHADOW,
        reality::MAINNET,
        reality::RELAYS,
        columns::COLUMNS,
        bitcoin::GERVAIS,
        bitcoin::INTERVALS,
        bitcoin::COMPACT,
        bitcoin::MEASURED,
        praos::CLUSTER,
        rotor::BY_STAKE,
    ]
}
