//! The venues of an economy, and the groups of its users.

use crate::rollup::model::FleetModel;
use crate::rollup::params::SharesPlan;
use crate::rollup::shares::Shares;
use std::sync::Arc;

/// A rollup or L1 that takes part in the economy.
#[derive(Clone, Debug)]
pub struct Venue {
    /// The position of its fleet among all fleets.
    pub fleet: usize,
    /// Its number within the fleet.
    pub rollup: u32,
    /// The settings of its fleet.
    pub plan: Arc<FleetModel>,
    /// Its share of its fleet.
    pub part: f64,
    /// Its initial share of the users.
    pub users: f64,
    /// Its initial share of the liquidity.
    pub liquidity: f64,
}

impl Venue {
    /// The venues among these fleets, in order.
    pub fn all(fleets: &[FleetModel]) -> Vec<Self> {
        let mut venues = Vec::new();
        for (fleet, plan) in fleets.iter().enumerate() {
            let Some(settings) = plan.venue else { continue };
            let shares = Shares::new(&plan.shares, plan.count)
                .or_else(|_| Shares::new(&SharesPlan::Equal, plan.count));
            let plan = Arc::new(plan.clone());
            venues.extend((0..plan.count).map(|rollup| {
                let part = shares.as_ref().map_or(0.0, |shares| shares.of(rollup)) / 1e6;
                let (users, liquidity) =
                    (part * settings.users_ppm as f64, part * settings.liquidity_ppm as f64);
                Self { fleet, rollup, plan: Arc::clone(&plan), part: part * 1e6, users, liquidity }
            }));
        }
        venues
    }

    /// Its name in results.
    pub fn name(&self) -> String {
        venue_name(&self.plan.name, self.plan.count, self.rollup)
    }

    /// Identifies the node of its sequencer, which it may share with other rollups of its fleet.
    pub fn host(&self) -> (usize, u32) {
        (self.fleet, self.rollup % self.plan.sequencers)
    }

    /// Its lowest base fee.
    pub fn floor_wei(&self) -> f64 {
        self.plan.rules.base_fee_min_wei as f64
    }

    /// Its appeal in the scenario.
    pub fn appeal(&self) -> f64 {
        self.plan.venue.and_then(|venue| venue.appeal_ppm).map_or(1.0, |ppm| ppm as f64 / 1e6)
    }

    /// What it pays in incentives.
    pub fn incentives_wei_per_s(&self) -> f64 {
        self.plan.venue.map_or(0.0, |venue| venue.incentives_micro_eth_per_day as f64 * 1e12 / 86_400.0)
    }

    /// Its fixed costs.
    pub fn fixed_wei_per_s(&self) -> f64 {
        self.plan.venue.map_or(0.0, |venue| venue.fixed_wei_per_day as f64 / 86_400.0)
    }
}

/// The name of a fleet's only rollup is the fleet's; others have their number, as in `op-like/2`.
pub fn venue_name(fleet: &str, rollups: u32, rollup: u32) -> String {
    if rollups == 1 { fleet.to_owned() } else { format!("{fleet}/{rollup}") }
}

/// The users of one class in one region.
#[derive(Clone, Copy, Debug)]
pub struct UserCohort {
    /// The position of their class.
    pub class: usize,
    /// The position of their region.
    pub region: u32,
    /// Their share of all actions.
    pub weight: f64,
}
