//! `chain.builders`: the keys, and how they are resolved, written back, described and warned about.

use super::beacon::{is_inherited, refuse_empty, usual_count};
use super::chain::{ChainRulesSpec, Surroundings};
use super::rollups::{MachinesSpec, SectionResolver, machines};
use crate::error::ScenarioError;
use crate::library::duration;
use crate::resolve::Context;
use crate::warnings::{has_written, if_minor, if_written};
use sim_model::consensus::building::BuildersPlan;
use sim_model::keys::group::GroupBuilder;
use sim_model::keys::tree::Node;
use sim_model::keys::units::Share;
use sim_model::keys::{Keys, SpecOf, below};
use sim_model::model::{ChainModel, Model};
use sim_model::net::params::MachinesPlan;
use sim_model::workload::params::WorkloadPlan;

const KEY: &str = "chain.builders";
/// Builders and relays that publish need a node with at least this uplink, or else get the hardware of a data centre, bit/s.
const SERVICE_BPS_MIN: u64 = 500_000_000;

/// Builders that build blocks for proposers, and relays that publish them (MEV-Boost). Both take over nodes. If no node has an
/// uplink of 500 Mbit/s, their default hardware is "datacenter", unless the proposers publish.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct BuildersSpec {
    #[key(flatten)]
    keys: SpecOf<BuildersPlan>,
    /// The builders' links, hardware and regions.
    pub builder: Option<MachinesSpec>,
    /// The relays' links, hardware and regions.
    pub relay: Option<MachinesSpec>,
}

/// Why a chain has no use for the builders of its scenario, or would have none if they were not written.
fn reason_to_yield(
    context: &Context<'_>,
    spec: &BuildersSpec,
    chain: &ChainModel,
    around: &Surroundings<'_>,
    is_written: bool,
) -> Option<&'static str> {
    let (inherits, has_clock) =
        (!is_written || is_inherited(context, around, "builders"), chain.consensus.slots().is_some());
    let orders_batches = matches!(chain.workload, WorkloadPlan::Opaque(_))
        || chain.workload.has_users() && !is_inherited(context, around, "batches");
    // An ideal preset has data centres propose in place of relays, so it needs its builders only for payloads.
    let is_ideal = !is_written && context.in_preset::<String>("chain.proposer_hardware").is_some();
    if !chain.consensus.executes() {
        Some("`Broadcast` has no blocks")
    } else if orders_batches && (inherits || !has_clock) {
        Some("a leader orders batches itself")
    } else if inherits && !has_clock && spec.keys.relays != Some(0) {
        Some("only `Slots` inherits relays; write it for this chain")
    } else if is_ideal && chain.consensus.clock().payload.is_none() {
        Some("the preset's builders only supply payloads under ePBS")
    } else {
        None
    }
}

pub(super) fn resolve(
    context: &Context<'_>,
    rules: &ChainRulesSpec,
    chain: &ChainModel,
    around: &mut Surroundings<'_>,
) -> Result<Option<BuildersPlan>, ScenarioError> {
    refuse_empty(context, "builders", "share: 0.925")?;
    let Some(spec) = &rules.builders else { return Ok(None) };
    if let Some(why) = reason_to_yield(context, spec, chain, around, has_written(context, KEY)) {
        if_written(context, KEY, why);
        return Ok(None);
    }
    let (clock, nodes) = (chain.consensus.clock(), around.nodes.count);
    let (mut keys, has_payloads) = (spec.keys.clone(), clock.payload.is_some());
    let count = keys.count.unwrap_or(usual_count(spec.builder.as_ref(), nodes));
    // A small network has fewer nodes than the preset has builders.
    keys.count = Some(if context.written("chain.builders.count") { count } else { count.min(nodes.into()) });
    let relays = keys.relays.unwrap_or(usual_count(spec.relay.as_ref(), nodes));
    keys.relays = Some(if has_payloads { 0 } else { relays });
    let plan: BuildersPlan = context.settings(KEY, &keys)?;
    context.count_within("chain.builders.count", plan.count, 1..=nodes)?;
    context.count_within("chain.builders.relays", plan.relays, 0..=nodes)?;
    let slot_ns = longest_slot_ns(chain);
    let cutoff_ns = plan.cutoff_ns.unwrap_or(clock.attest_by_ns);
    context.between("chain.builders.cutoff", cutoff_ns, (0, slot_ns), duration)?;
    report_idle_keys(
        context,
        spec,
        &plan,
        chain,
        reason_to_yield(context, spec, chain, around, false).is_some(),
    );

    let (has_relays, takes_bids) = (plan.relays > 0, plan.relays == 0 && !has_payloads);
    // On a residential link, a publisher would need many seconds for a block's columns, and would decide every result.
    let is_slow = !takes_bids && around.nodes.drawn_classes().all(|class| class.up_bps < SERVICE_BPS_MIN);
    let mut machines_of = |role: &str, given: &Option<MachinesSpec>| {
        let mut role_spec = given.clone().unwrap_or_default();
        if is_slow
            && role_spec == (MachinesSpec { regions: role_spec.regions.clone(), ..MachinesSpec::default() })
        {
            role_spec.hardware = Some("datacenter".to_owned());
        }
        let section = SectionResolver { context, section: KEY };
        section.machines(&chain.name, role, &role_spec, around.nodes, around.latency)
    };
    let may_execute = !chain.execution.pipeline.is_deferred() || context.written("chain.builders.executed");
    Ok(Some(BuildersPlan {
        relay: if has_relays { machines_of("relay", &spec.relay)? } else { MachinesPlan::default() },
        builder: machines_of("builder", &spec.builder)?,
        private_ppm: if chain.workload.users().is_some() { plan.private_ppm } else { 0 },
        cutoff_ns: (has_relays && cutoff_ns < slot_ns).then_some(cutoff_ns),
        is_executed: plan.is_executed && takes_bids && may_execute,
        ..plan
    }))
}

/// A view lasts up to its timeout.
fn longest_slot_ns(chain: &ChainModel) -> u64 {
    let clock = chain.consensus.clock();
    clock.slot_ns.max(clock.attest_by_ns)
}

/// If the chain `needs_writing` to have builders, the only key that is written has the effect of turning them on.
fn report_idle_keys(
    context: &Context<'_>,
    spec: &BuildersSpec,
    plan: &BuildersPlan,
    chain: &ChainModel,
    needs_writing: bool,
) {
    let entries = context.tree.find(KEY).map_or(&[][..], Node::entries);
    let written = entries.iter().filter(|entry| has_written(context, &below(KEY, &entry.key)));
    let warn = if needs_writing && written.count() == 1 { if_minor } else { if_written };
    let idle = |keys: &[&str], why: &str| keys.iter().for_each(|key| warn(context, &below(KEY, key), why));
    if chain.consensus.clock().payload.is_some() {
        let why = "under ePBS, builders publish their payloads themselves";
        idle(&["relay", "cutoff", "executed"], why);
        if spec.keys.relays != Some(0) {
            idle(&["relays"], why);
        }
    } else if plan.relays == 0 {
        idle(&["relay", "cutoff"], "`chain.builders.relays` is 0");
        if chain.workload == WorkloadPlan::Empty {
            if_minor(
                context,
                "chain.builders.executed",
                "blocks are empty, so executing them takes hardly any time",
            );
        }
    } else {
        idle(&["executed"], "behind a relay, a proposer does not see the block that it signs");
    }
    if plan.private_ppm > 0 && chain.workload.users().is_none() {
        idle(&["private"], "it is a share of the accounts of `Users`");
    }
    // These machines still replace nodes, so their keys are not wholly without effect.
    let mut described = ["relays", "count", "relay", "builder"].map(|key| below(KEY, key)).into_iter();
    if plan.share_ppm == 0
        && let Some(path) = described.find(|path| context.written(path))
    {
        context.warn(&path, "`chain.builders.share` is 0, so builders and relays supply no block");
    }
}

pub(super) fn written(builders: &BuildersPlan, chain: &ChainModel, model: &Model) -> Node {
    let (name, latency) = (chain.name.as_str(), &model.network.latency);
    let cutoff_ns = (builders.relays > 0).then(|| builders.cutoff_ns.unwrap_or(longest_slot_ns(chain)));
    GroupBuilder::of(&BuildersPlan { cutoff_ns, ..builders.clone() })
        .only_if("private", chain.workload.users().is_some())
        .only_if("relays", chain.consensus.clock().payload.is_none())
        .only_if("executed", chain.bids().is_some())
        .maybe("builder", machines::written(&builders.builder, name, "builder", latency))
        .maybe("relay", machines::written(&builders.relay, name, "relay", latency))
        .node()
}

/// A chain's builders in words, after a semicolon.
pub(super) fn described(builders: &BuildersPlan, chain: &ChainModel) -> String {
    let table = chain.beacon.as_ref().and_then(|beacon| beacon.replayed());
    let blocks = if table.is_some_and(|table| table.rows.iter().any(|row| row.is_relayed.is_some())) {
        "the table's relayed blocks".to_owned()
    } else {
        format!("{} of the blocks", Share(builders.share_ppm))
    };
    let execution = match chain.bids() {
        Some(bids) if bids.is_executed => ", executed before signing",
        Some(_) => ", executed after signing",
        None => "",
    };
    format!("; {blocks} from builders{execution}")
}
