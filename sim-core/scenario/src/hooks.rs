//! What resolving asks of the migrations, the metrics and the engine, none of which it imports. `load.rs` of `sim-core` answers.

use super::answer::AnswerMetric;
use super::error::{ScenarioError, Warning};
use super::overrides::Override;
use super::tree::Sources;
use sim_model::chain::fork::Fork;
use sim_model::keys::tree::Node;
use sim_model::model::metrics::MetricDefinition;
use sim_model::workload::application::{ApplicationError, ApplicationPlan, Site};
use sim_model::workload::params::UsersPlan;

/// The functions that a loader lends to the reader of scenarios.
#[derive(Clone, Copy, Debug)]
pub struct Hooks {
    /// Brings a file of an earlier version up to date, and returns how that changes its results.
    pub upgrade: fn(&mut Node, &Sources) -> Result<Vec<Warning>, ScenarioError>,
    /// Refuses a change that uses a name of an earlier version.
    pub check_change: fn(&Override, &Sources) -> Result<(), ScenarioError>,
    /// The name of the built-in metric that a name means. A scenario cannot define a metric of that name.
    pub built_in: fn(&str) -> Option<&'static str>,
    /// The built-in or defined metric that a name means, or the reason why there is none.
    pub answer: fn(&str, &[MetricDefinition]) -> Result<AnswerMetric, String>,
    /// Deploys an application, and tries its calls.
    pub deploy: fn(&ApplicationPlan, &UsersPlan, Site) -> Result<Deployment, ApplicationError>,
    /// The highest gas limit of each kind of the users' mix; none if its contracts cannot be deployed.
    pub most_gas: fn(UsersPlan, Fork) -> Vec<u64>,
    /// Whether a model beyond its frontier resolves and then fails to run, so that one such point does not end a sweep.
    pub defers_frontier: bool,
}

/// What deploying an application has shown.
pub struct Deployment {
    /// Problems that do not prevent a run.
    pub warnings: Vec<ApplicationError>,
    /// The highest gas limit of each call.
    pub gas_limits: Vec<u64>,
}
