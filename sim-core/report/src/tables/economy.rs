//! `venues.parquet`, `demand.parquet`, `equilibria.parquet`.

use super::cells::named;
use super::columns::columns;
use super::rollups::{FLEET, RecordRow, fleet_chain, fleet_name};
use crate::economy::{self, VenueView};
use sim_model::records::record::{ActionTotals, DemandRecord, EquilibriumRecord, SecondStart, VenueRecord};
use sim_model::rollup::economy::forecast::{CONGESTIBLE, RollupBottleneck};

const VENUE: &str = "name of the venue: that of its fleet, followed by `/` and the rollup if the fleet has several; `main` is the L1";

named!(SecondStart, SecondStart::ALL.iter().copied(), SecondStart::name);
named!(RollupBottleneck, CONGESTIBLE.into_iter(), RollupBottleneck::name);

fn view<'a>(row: &RecordRow<'a, VenueRecord>) -> VenueView<'a> {
    VenueView::new(row.run, row.record)
}

columns! {
    /// Columns of `venues.parquet`.
    pub fn venue_columns for |r: &RecordRow<'a, VenueRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        field rollup, "-", "rollup of the fleet";
        derived venue = view(r).name(), "-", VENUE;
        field is_open as "open", "-", "whether it is in operation";
        derived share = view(r).share(), "-", "its share of the served actions";
        field funds_share, "-", "its share of the users' funds";
        field liquidity_share, "-", "its share of the liquidity";
        field base_fee_wei, "wei", "its base fee per gas, mean over the measured time";
        field queue_s, "s", "the time that its backlog takes, mean over the measured time";
        field gas_limit, "gas", "its gas limit, mean over the measured time";
        field gas_fees_wei, "wei", "gas fees that served actions paid on it, deposits for other venues included";
        field revenue_wei_per_s, "wei/s", "fees for gas and data that users and relayers paid it";
        field cost_wei_per_s, "wei/s", "its fixed cost, and what posting and proofs cost at its rate of transactions";
        derived bottleneck = view(r).bottleneck().name().to_owned(), "-", "what raises its base fee or makes its queue; `none` if neither happens";
        let other_share = r.record.other_shares.map(|shares| shares[0]), "-", "its share of the actions in a second equilibrium; null: none was found";
        let other_liquidity_share = r.record.other_shares.map(|shares| shares[1]), "-", "its share of the liquidity there; null: as above";
        field surcharge_wei, "wei", "what congestion adds to the base fee per gas: the surcharge of its dearest account and the rise of tips outside lanes, mean over the measured time";
        field appeal, "-", "its appeal; fitted if the scenario has `economy.fit_appeal`";
        field expected_share, "-", "share of all considered actions that the solver expects users to begin on it; null: no equilibrium";
        field is_link_slowest as "link_slowest", "-", "whether `sustain` found a link to its followers slower than every CPU";
        field limit, "-", "what limits it once it is full; null: no forecast";
        field capacity_gas_per_s, "gas/s", "the load above which its base fee or its queue grows; null: no forecast";
        field gas_per_s, "gas/s", "the gas that it uses; null: no forecast";
        field follower_bps, "bit/s", "the blocks that each of its followers receives; null: no forecast, no followers or no `sustain`";
    }
    fn read_venue(run) {
        let venue = VenueRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            other_shares: other_share.zip(other_liquidity_share).map(Into::into),
        };
        run.rollups.venues.push(venue);
    }
}

columns! {
    /// Columns of `demand.parquet`.
    pub fn demand_columns for |r: &RecordRow<'a, DemandRecord>| {
        let fleet = fleet_name(r.run, r.record.chain), "-", FLEET;
        field rollup, "-", "rollup of the fleet";
        derived venue = economy::name(r.run, r.record.chain, r.record.rollup), "-", VENUE;
        field region as "region_index", "-", "region of the users, as its position in the latency table";
        derived region = r.run.model.network.latency.regions[r.record.region as usize].name.clone(), "-", "name of that region";
        field funds_share, "-", "share of the region's users whose funds are on the venue";
        field abstained, "-", "actions that these users considered and left undone";
        let begun = r.record.actions.begun, "-", "actions that the region's users began for the venue, wherever their funds are";
        let bridged = r.record.actions.bridged, "-", "of these, over a bridge";
        let served = r.record.actions.served, "-", "of those begun, confirmed; the sums below are over these";
        let failed = r.record.actions.failed, "-", "of those begun, refused or reverted";
        let gas_wei = r.record.actions.gas_wei, "wei", "gas fees, those of deposits and payouts included";
        let data_wei = r.record.actions.data_wei, "wei", "fees for data";
        let pool_fees_wei = r.record.actions.pool_fees_wei, "wei", "the pools' fees";
        let impact_wei = r.record.actions.impact_wei, "wei", "price impact of swaps";
        let bridge_wei = r.record.actions.bridge_wei, "wei", "the bridges' fees";
        let waiting_wei = r.record.actions.waiting_wei, "wei", "time until confirmation, at each user's value of time";
        let value_wei = r.record.actions.value_wei, "wei", "what the actions were worth beyond the pools' fees";
        derived cost_wei = r.record.actions.cost_wei(), "wei", "all costs apart from the pools' fees";
        let class = economy::class_names(r.run).swap_remove(r.record.class as usize), "-",
            "name of the users' class; `users` for those of `economy.demand`";
    }
    fn read_demand(run) {
        let demand = DemandRecord {
            chain: fleet_chain(run, fleet.as_deref())?,
            class: economy::class_names(run).iter().position(|name| *name == class).ok_or("its class is not in the plan")? as u32,
            actions: ActionTotals {
                begun, bridged, served, failed, gas_wei, data_wei, pool_fees_wei, impact_wei, bridge_wei, waiting_wei, value_wei,
            },
        };
        run.rollups.demand.push(demand);
    }
}

columns! {
    /// Columns of `equilibria.parquet`.
    pub fn equilibrium_columns for |r: &RecordRow<'a, EquilibriumRecord>| {
        field runs, "-", "runs that the solver made, from both starts; 0 in a forecast";
        field residual, "-", "how far the state would move under the measurements of its own run; 0 in a forecast";
        field blob_fee_wei, "wei", "price of blob gas";
        field blob_floor_wei, "wei", "reserve price of blob gas";
        field second_start, "-", "not tried, same, even start differs, concentrated start differs, or not converged";
        field jump, "-", "distance from the branch of the baseline's equilibrium; above 0.1 it is another equilibrium; null: no baseline";
        field backlog_s, "s", "backlog on the L1 or a based rollup in the solver's last run that their limits do not explain; null: none";
    }
    fn read_equilibrium(run) {
        let equilibrium = EquilibriumRecord {};
        run.rollups.equilibria.push(equilibrium);
    }
}
