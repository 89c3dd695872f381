//! The sidecars and the classes of validation of a chain, and the steps of chains and fleets.

use crate::consensus::chain::Chain;
use crate::consensus::chain::sidecars::Sidecar;
use crate::consensus::step_times::{ResolvedStep, StepTimes};
use sim_model::consensus::path::SidecarModel;
use sim_model::consensus::steps::Step;
use sim_model::kernel::ids::NodeId;
use sim_model::model::formula::Measure;
use sim_model::model::population::{Population, validation_classes};
use sim_model::model::{ChainModel, Model};
use sim_model::net::params::Scope;
use std::cell::LazyCell;

pub(super) fn add(
    model: &Model,
    chain: &ChainModel,
    provers: &[NodeId],
    state: &mut Chain,
) -> Result<(), String> {
    let time = |text: &str| Measure::Time.parse(text).map_err(|problem| problem.text);
    let optional = |text: &Option<String>| text.as_deref().map(time).transpose();
    let sidecar = |sidecar: &SidecarModel| {
        Ok(Sidecar {
            rule: sidecar.rule,
            provers: provers.to_vec(),
            size: Measure::Size.parse(&sidecar.size).map_err(|problem| problem.text)?,
            delay: time(&sidecar.delay)?,
            verify: time(&sidecar.verify)?,
            due: optional(&sidecar.due)?,
        })
    };
    let sidecars = chain.path.sidecars.iter().map(sidecar).collect::<Result<_, String>>()?;
    state.set_path(
        sidecars,
        validation_classes(model, chain),
        [optional(&chain.path.reveal_at)?, optional(&chain.path.due_at)?],
    );
    state.set_steps(step_times(model, &model.steps_of(chain))?);
    Ok(())
}

pub(super) fn step_times(model: &Model, steps: &[Step]) -> Result<StepTimes, String> {
    let population = LazyCell::new(|| Population::of(model));
    let resolved = |step: &Step| {
        let time = Measure::Time.parse(&step.time).map_err(|problem| problem.text)?;
        let nodes = (step.of != Scope::All).then(|| population.select(step.of));
        Ok(ResolvedStep { time, at: step.at, on: step.on, nodes })
    };
    let steps = steps.iter().map(resolved).collect::<Result<_, String>>()?;
    Ok(StepTimes::new(steps, model.nodes.hardware.iter().map(|(class, _)| class.speed_ppm).collect()))
}
