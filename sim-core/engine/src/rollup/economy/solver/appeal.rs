//! The appeals at which the venues' given shares of the actions are a steady state.
//!
//! An appeal represents everything that the model leaves out, such as applications and trust. Only ratios matter, so their geometric
//! mean is 1.
//! **Source** the inversion of market shares in Berry (1994), by the contraction of Berry, Levinsohn and Pakes (1995). Prices and
//! liquidity move meanwhile. **Checked against** closed forms in `tests/it/appeal.rs`.

use super::{Imbalance, RETURNED, Solver};
use crate::rollup::economy::flows::Flows;
use crate::rollup::economy::steps::PACE;
use sim_model::kernel::math;
use sim_model::rollup::economy::state::{State, normalised};

/// The rounds of the contraction in each step.
const ROUNDS: usize = 8;
/// A venue cannot have its share of the actions if the odds of its share of the funds would be this many times as high. Its share
/// would come about only because the others have no users left.
const ODDS_MAX: f64 = 5.0;
/// Nor can it if it gets too many actions with this little of that share as funds.
const FUNDS_MIN: f64 = 1e-3;
const UNSTABLE: &str = "no appeal makes the given shares stable, because depth draws users to a venue that gains a little; lower \
                        `economy.substitution`, or make bridges dearer";

impl Solver<'_> {
    /// The stable state with the given shares, or why there is none.
    pub fn fit(&self, mut state: State, watch: &mut dyn FnMut(&State)) -> Result<State, String> {
        let terms = &self.seen.terms;
        if let Some(venue) = terms.venues.iter().find(|venue| venue.users == 0.0) {
            return Err(format!(
                "no appeal gives `{}` a share of 0; give it users, or add it in an arm",
                venue.name()
            ));
        }
        terms.place_funds(&mut state);
        self.settle(&mut state, true, watch)?;
        let mut left = self.solve(state.clone())?;
        if let Some(at) = left.venues.iter().position(|venue| !venue.is_open) {
            return Err(format!(
                "`{}` does not cover its `fixed_cost` at its given share",
                terms.venues[at].name()
            ));
        }
        if self.distance(&state, &left) > RETURNED {
            // Only the liquidity may have been at a tie.
            state
                .venues
                .iter_mut()
                .zip(&left.venues)
                .for_each(|(venue, tipped)| venue.liquidity = tipped.liquidity);
            left = self
                .settle(&mut state, true, watch)
                .and_then(|_| self.solve(state.clone()))
                .map_err(|_| UNSTABLE)?;
        }
        if self.distance(&state, &left) > RETURNED { Err(UNSTABLE.to_owned()) } else { Ok(state) }
    }

    pub(super) fn move_appeals(
        &self,
        state: &mut State,
        flows: &Flows,
        worst: &mut Imbalance,
    ) -> Result<(), String> {
        let (terms, count) = (&self.seen.terms, state.venues.len());
        let moving = || {
            terms.groups.iter().enumerate().filter(|(_, group)| terms.menu.classes[group.class].moves_funds())
        };
        let moved = |state: &State| {
            normalised(
                (0..count)
                    .map(|at| moving().map(|(row, group)| group.weight * state.funds[row][at]).sum())
                    .collect(),
            )
        };
        let given = normalised(terms.venues.iter().map(|venue| venue.users).collect());
        let (shares, mut wanted) = (
            normalised(flows.venues.iter().map(|flow| flow.actions.max(f64::MIN_POSITIVE)).collect()),
            moved(state),
        );
        for at in 0..count {
            let (gap, funds) = (math::ln(given[at] / shares[at]), state.funds_on(at, &terms.groups));
            let refuse = |why| {
                Err(format!(
                    "no appeal gives `{}` its share of the actions, because {why}",
                    terms.venues[at].name()
                ))
            };
            let is_left = flows.venues[at].actions < funds / 2.0;
            if is_left && gap > 0.0 && funds * (1.0 - given[at]) > ODDS_MAX * given[at] * (1.0 - funds) {
                return refuse(
                    "its limits or its fees turn most of its users away, or they bridge to others",
                );
            } else if gap < 0.0 && wanted[at] < FUNDS_MIN * given[at] {
                return refuse("it gets more than that over bridges and from classes whose funds stay");
            }
            worst.note(gap.abs(), "the appeal", Some(at));
            wanted[at] *= math::exp(PACE * gap.clamp(-PACE, PACE));
        }
        for _ in 0..ROUNDS {
            for (row, _) in moving() {
                state.funds[row] = normalised(self.weights(state, &flows.burdens_wei[row]).collect());
            }
            let funds = moved(state);
            let log =
                |at: usize| math::ln(state.venues[at].appeal * wanted[at] / funds[at].max(f64::MIN_POSITIVE));
            let logs: Vec<f64> = (0..count).map(log).collect();
            let mean = logs.iter().sum::<f64>() / count as f64;
            state.venues.iter_mut().zip(logs).for_each(|(venue, log)| venue.appeal = math::exp(log - mean));
        }
        Ok(())
    }
}
