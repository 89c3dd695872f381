//! Which node sequences, and models in which nodes are down for a while.

use sim_core::{Change, Intervention, Model, Observer, SimTime, Simulation, Snapshot};
use sim_engine::rollup::look::TxEvent;
use sim_engine::simulation::snapshot::{FleetRequest, Followed, Request};
use sim_model::net::params::Scope;

/// The node that receives the first transactions of a model's only fleet.
pub fn sequencer(model: &Model) -> u32 {
    let mut simulation = Simulation::of(model.clone()).expect("a sound model");
    simulation.run_until(SimTime(20_000_000_000), u64::MAX).expect("it runs");
    let received = |tx: u32| {
        let (mut observer, mut snapshot) = (Observer::default(), Snapshot::default());
        let follow = Some(Followed::Tx(tx));
        let request = Request { fleet: Some(FleetRequest { index: 0, follow }), ..Request::default() };
        simulation.snapshot(&mut observer, &request, &mut snapshot);
        let tx = snapshot.fleet.expect("there is a fleet").view.followed?;
        tx.steps.iter().find(|step| step.what == TxEvent::Received).map(|step| step.node)
    };
    (0..40).find_map(received).expect("something was received")
}

/// The model with these nodes down from one time to another, ms.
pub fn with_outage(model: Model, nodes: impl IntoIterator<Item = u32>, [from, to]: [u64; 2]) -> Model {
    let scopes: Vec<Scope> = nodes.into_iter().map(Scope::Node).collect();
    let at = |ms: u64, change| Intervention { at_ns: ms * 1_000_000, change };
    let down = scopes.iter().map(|scope| at(from, Change::Kill { of: *scope }));
    let back = scopes.iter().map(|scope| at(to, Change::Restore { of: *scope }));
    Model { interventions: down.chain(back).collect(), ..model }
}
