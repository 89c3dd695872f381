//! The baseline of a model's equilibrium. It is part of the model, so the model alone still determines the result.

use super::{EquilibriumModel, Model};
use crate::model::run::RunPlan;

impl Model {
    /// How its economy's equilibrium is solved for, if it is.
    pub fn equilibrium(&self) -> Option<EquilibriumModel> {
        self.economy.as_ref()?.equilibrium
    }

    /// Whether the venues' appeals are fitted.
    pub fn fits_appeal(&self) -> bool {
        self.equilibrium().is_some_and(|solved| solved.fits_appeal)
    }

    /// Whether appeals decide where its funds are.
    pub fn has_appeal(&self) -> bool {
        let is_given = || {
            self.fleets_with_l1()
                .iter()
                .any(|fleet| fleet.venue.is_some_and(|venue| venue.appeal_ppm.is_some()))
        };
        self.equilibrium().is_some_and(|solved| solved.fits_appeal || solved.moves_funds && is_given())
    }

    /// The model without the settings that its equilibrium does not depend on.
    pub fn essentials(&self) -> Self {
        let (name, interventions, metrics) = Default::default();
        Self {
            name,
            interventions,
            metrics,
            run: RunPlan { blocks: 1, warm_up: 0, partitions: 1, is_forecast: false },
            ..self.clone()
        }
    }

    /// Notes that this model changes `base`, if that can lead from one equilibrium to another.
    pub fn set_origin(&mut self, base: &Self) {
        let moves = |model: &Self| {
            model.equilibrium().is_some_and(|solved| solved.moves_funds || solved.moves_liquidity)
        };
        if moves(self) && moves(base) {
            let base = base.today();
            let [changed, base] = [&*self, base].map(|model| Self { seed: 0, ..model.essentials() });
            self.origin = (changed != base).then(|| Box::new(base));
        }
    }

    /// Makes this model a change of `base`, as an arm is: it keeps the baseline's fitted appeals and continues from its equilibrium. Nothing
    /// happens unless both have appeals, or if it has an origin already.
    pub fn continue_from(&mut self, base: &Self) {
        if self.origin.is_none() && self.has_appeal() && base.has_appeal() {
            self.set_origin(base);
        }
    }

    /// Whether its appeals are fitted to another model, which describes today.
    pub fn inherits_appeal(&self) -> bool {
        self.fits_appeal() && self.origin.as_ref().is_some_and(|base| base.fits_appeal())
    }

    /// Whether its fitted appeals are those of `other`; `None` unless it has fitted ones, and `other` has any.
    pub fn has_appeals_of(&self, other: &Self) -> Option<bool> {
        let fitted =
            |model: &Self| model.fits_appeal().then(|| Self { seed: 0, ..model.today().essentials() });
        let today = fitted(self)?;
        other.has_appeal().then(|| Some(today) == fitted(other))
    }

    /// The model to which its appeals are fitted, or else itself.
    fn today(&self) -> &Self {
        self.origin.as_deref().filter(|_| self.inherits_appeal()).unwrap_or(self)
    }

    /// The baseline from whose equilibrium it continues, with its own seed.
    pub fn origin(&self) -> Option<Self> {
        self.origin.as_deref().map(|base| Self { seed: self.seed, ..base.clone() })
    }
}
