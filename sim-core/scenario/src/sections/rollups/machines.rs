//! The keys `sequencer`, `follower` and `execution` of a fleet: what its machines are, and how they execute.

use super::SectionResolver;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::sections::nodes;
use sim_model::execution::machine::{Machine, stretch};
use sim_model::execution::params::{Algorithm, CACHED_PPM, CLIENT_CACHED_PPM, ExecutionPlan};
use sim_model::execution::profile::{FixedCost, is_client};
use sim_model::execution::state_model::{ConflictRule, DiskSpec, Root, StateKeys, StateModel, StateSpec};
use sim_model::keys::group::{GroupBuilder, list, quantity, text, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{BitRate, Factor};
use sim_model::keys::{Keys, Settings};
use sim_model::model::{ChainModel, FleetModel, NodesModel, population};
use sim_model::net::params::{HardwareClass, HardwareKeys, LatencyTable, MachinesPlan};
use sim_model::rollup::venue::sustain;

/// The machines of one role.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct MachinesSpec {
    /// A class of `nodes.hardware` or of `list`. Default: the nodes with the fastest uplink; for followers,
    /// the mix of `nodes.hardware`. With `up`, `down`, `cores` or `speed`, it is "datacenter"; for followers, "attester".
    pub hardware: Option<String>,
    /// Uplink, in place of that of the class. Allowed: 1 kbit/s to 1000 Gbit/s.
    #[cost(Bandwidth, Indirect)]
    pub up: Option<BitRate>,
    /// Downlink, in place of that of the class. Allowed: 1 kbit/s to 1000 Gbit/s.
    #[cost(Bandwidth, Indirect)]
    pub down: Option<BitRate>,
    /// Cores, in place of those of the class. `execution.cores` overrides them. Allowed: 1 to 1024.
    pub cores: Option<u64>,
    /// Speed of one core, in place of that of the class. `execution.speed` multiplies it. Allowed: 0.001 to 1000.
    #[cost(Execution, Indirect)]
    pub speed: Option<Factor>,
    /// Regions of the latency table, taken in turn, as in `["us-east-1", "eu-central-1"]`. Default: drawn like `nodes.regions`.
    pub regions: Option<Vec<String>>,
}

/// How the machines of a fleet execute blocks.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct FleetExecutionSpec {
    /// The scheduling algorithm. A sequencer has no access list for its block, so `AccessList` is refused. Default: `execution.algorithm`,
    /// with `Serial` in place of `AccessList`.
    pub algorithm: Option<Algorithm>,
    /// Cores used on each machine. Default: `execution.cores`.
    #[key(range = "1..=1024")]
    pub cores: Option<u64>,
    /// Factor on each machine's execution speed, in place of the scenario's. Default: `execution.speed`.
    #[key(range = "0.001..=1000")]
    #[cost(Execution, Indirect)]
    pub speed: Option<Factor>,
    /// The cost profile of its client. Default: `execution.profile`.
    pub profile: Option<String>,
    /// The state of each rollup, for a profile that follows the trie. A key that is left out is as in `execution.state`.
    pub state: StateSpec,
    /// The disk of each machine, for such a profile. A key that is left out is as in `execution.disk`.
    pub disk: DiskSpec,
    /// How the state root is computed, for such a profile. Default: `execution.root`.
    pub root: Option<Root>,
    /// Which changes of a balance are conflicts under `BlockStm`. Default: `execution.conflicts`.
    pub conflicts: Option<ConflictRule>,
}

impl SectionResolver<'_> {
    /// The machines of a role, such as `sequencer` or `relay`. Their class is added to `nodes`.
    pub(in crate::sections) fn machines(
        &self,
        fleet: &str,
        role: &str,
        spec: &MachinesSpec,
        nodes: &mut NodesModel,
        latency: &LatencyTable,
    ) -> Result<MachinesPlan, ScenarioError> {
        let path = self.path(&format!("{role}.regions"));
        if spec.regions.as_ref().is_some_and(Vec::is_empty) {
            return Err(self
                .context
                .error(&path, "the list is empty")
                .help("name a region, or leave the key out"));
        }
        let region = |name: &String| {
            let names = || latency.regions.iter().map(|region| region.name.as_str());
            names().position(|known| known == name).map(|at| at as u16).ok_or_else(|| {
                let problem = format!("the latency table `{}` has no region `{name}`", latency.name);
                self.context.error(&path, problem).allowed(name, names())
            })
        };
        let regions = spec.regions.iter().flatten().map(region).collect::<Result<_, _>>()?;
        let hardware = self.class(fleet, role, spec, nodes)?;
        if let Some(class) = &hardware {
            // Adding one copies the machines of a table of nodes.
            *nodes = self.context.library.value_once((nodes.clone(), class.clone()), || {
                nodes.add_class(class);
                nodes.clone()
            });
        }
        Ok(MachinesPlan { hardware, regions })
    }

    fn class(
        &self,
        fleet: &str,
        role: &str,
        spec: &MachinesSpec,
        nodes: &NodesModel,
    ) -> Result<Option<HardwareClass>, ScenarioError> {
        let is_changed = spec.up.or(spec.down).is_some() || spec.cores.is_some() || spec.speed.is_some();
        let usual = if role == "follower" { "attester" } else { "datacenter" };
        let Some(name) = spec.hardware.as_deref().or(is_changed.then_some(usual)) else { return Ok(None) };
        let class = match nodes.class_named(name) {
            Some(class) => nodes.hardware[class].0.clone(),
            None => nodes::named(self.context, name, &self.path(&format!("{role}.hardware")))?,
        };
        // A class from a file is named differently from the file it is found by.
        if !is_changed && class.name == name {
            return Ok(Some(class));
        }
        let inline = HardwareKeys {
            up: spec.up.or(Some(BitRate(class.up_bps))),
            down: spec.down.or(Some(BitRate(class.down_bps))),
            cores: spec.cores.or(Some(class.cores.into())),
            speed: spec.speed.or(Some(Factor(class.speed_ppm))),
        };
        let name = format!("{fleet} {role}");
        if nodes.class_named(&name).is_some() {
            let problem =
                format!("`nodes.hardware` has a class `{name}`, which is the name that these machines get");
            return Err(self.context.error(&self.path(role), problem).help("rename the class or the fleet"));
        }
        nodes::inline_class(self.context, &self.path(role), &name, &inline).map(Some)
    }

    pub(super) fn state(
        &self,
        spec: &FleetExecutionSpec,
        l1: &StateModel,
    ) -> Result<StateModel, ScenarioError> {
        let FleetExecutionSpec { state, disk, root, conflicts, .. } = spec.clone();
        let keys = StateKeys { state, disk, root, conflicts };
        Ok(self.context.settings::<StateModel>(&self.path("execution"), &keys)?.or(l1))
    }

    pub(super) fn execution(
        &self,
        spec: &FleetExecutionSpec,
        l1: &ExecutionPlan,
    ) -> Result<ExecutionPlan, ScenarioError> {
        let mut execution = l1.clone();
        if spec.algorithm == Some(Algorithm::AccessList) {
            let problem = "a sequencer has no access list for the block that it builds";
            let error = self.context.error(&self.path("execution.algorithm"), problem);
            return Err(error.help("use Serial or BlockStm"));
        }
        execution.algorithm = spec.algorithm.unwrap_or(l1.algorithm.without_list());
        execution.cores = spec.cores.map(|cores| cores as u32).or(l1.cores);
        execution.speed_ppm = spec.speed.map_or(l1.speed_ppm, |speed| speed.0);
        if let Some(name) = &spec.profile {
            let missing = |missing| self.context.missing(&self.path("execution.profile"), name, missing);
            execution.profile = self.context.library.cost_profile(name).map_err(missing)?;
        }
        // The L1's default hit rate is that of its own workload and clients.
        if !self.context.written("execution.cached") {
            execution.cached_ppm = if is_client(&execution.profile) { CLIENT_CACHED_PPM } else { CACHED_PPM };
        }
        Ok(execution)
    }
}

/// The shortest interval between confirmations that `sustain` allows, ns. A role without a class is taken to draw the fastest one.
pub(crate) fn shortest_interval_ns(nodes: &NodesModel, fleet: &FleetModel) -> u64 {
    let FleetModel { rules, execution, .. } = fleet;
    let Some(share_ppm) = fleet.sustain_ppm else { return rules.soft_ns };
    let block_ps = FixedCost::of(&execution.profile).map_or(0, |cost| cost.empty_ps);
    let fixed_ns = |role: &MachinesPlan, rollups: u64, machines: u32| {
        let speed_ppm = |class| Machine::of(execution, class).speed_ppm;
        let fastest_ppm =
            role.hardware.as_ref().map(speed_ppm).or(nodes.drawn_classes().map(speed_ppm).max());
        let each_ns = stretch(block_ps, fastest_ppm.unwrap_or(1_000_000)) / 1_000;
        each_ns.saturating_mul(rollups.div_ceil(machines.max(1).into()))
    };
    let count = u64::from(fleet.count);
    let of_sequencers = fixed_ns(&fleet.sequencer, count, fleet.sequencers);
    let of_followers =
        fixed_ns(&fleet.follower, count * u64::from(fleet.followers), fleet.follower_machines());
    sustain::merged_ns(rules, sustain::least_ns(rules, of_sequencers.max(of_followers), share_ppm))
}

/// Warns if there are more regions in a list than machines to put there.
pub(in crate::sections) fn unused_regions(
    context: &Context<'_>,
    path: &str,
    placement: &MachinesPlan,
    count: u32,
) {
    if (1..placement.regions.len()).contains(&(count as usize)) {
        let machines = if count == 1 {
            "there is one machine, which takes".to_owned()
        } else {
            format!("the {count} machines take")
        };
        let message = format!(
            "{machines} only the first {count} of these {} regions; a machine does not move",
            placement.regions.len()
        );
        context.warn(&format!("{path}.regions"), message);
    }
}

pub(in crate::sections) fn written(
    machines: &MachinesPlan,
    fleet: &str,
    role: &str,
    latency: &LatencyTable,
) -> Option<Node> {
    let group = match &machines.hardware {
        Some(class) if class.name == format!("{fleet} {role}") => GroupBuilder::of(class),
        class => GroupBuilder::default().maybe("hardware", class.as_ref().map(|class| text(&class.name))),
    };
    let regions =
        machines.regions.iter().map(|region| text(&population::region_name(latency, usize::from(*region))));
    let regions = (!machines.regions.is_empty()).then(|| list(regions.collect()));
    (*machines != MachinesPlan::default()).then(|| group.maybe("regions", regions).node())
}

/// Only what differs from the L1, if that is given, so that the rest still follows the scenario's `execution`.
pub(crate) fn written_execution(fleet: &FleetModel, l1: Option<&ChainModel>) -> Option<Node> {
    let (execution, inherited) = (&fleet.execution, l1.map(|l1| l1.state).unwrap_or_default());
    let on_rollups = |execution: &ExecutionPlan| ExecutionPlan {
        algorithm: execution.algorithm.without_list(),
        ..execution.clone()
    };
    let (execution, l1) = (&on_rollups(execution), l1.map(|l1| on_rollups(&l1.execution)));
    let differs = |is_same: fn(&ExecutionPlan, &ExecutionPlan) -> bool| {
        l1.as_ref().is_none_or(|l1| !is_same(execution, l1))
    };
    let group = GroupBuilder::default()
        .maybe("algorithm", differs(|a, b| a.algorithm == b.algorithm).then(|| execution.algorithm.written()))
        .maybe("cores", execution.cores.filter(|_| differs(|a, b| a.cores == b.cores)).map(whole))
        .maybe(
            "speed",
            differs(|a, b| a.speed_ppm == b.speed_ppm).then(|| quantity(Factor(execution.speed_ppm))),
        )
        .maybe("profile", differs(|a, b| a.profile == b.profile).then(|| text(&execution.profile.name)));
    (differs(|a, b| a == b) || fleet.state != inherited).then(|| {
        group.and(Some(GroupBuilder::of(&fleet.state).differing_from(&inherited.written()).node())).node()
    })
}
