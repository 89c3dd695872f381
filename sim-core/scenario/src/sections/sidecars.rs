//! `chain.sidecars` and the times of a payload that depend on it: the keys, and how they are resolved, written back and described.

use super::chain::{ChainSpec, Surroundings};
use super::rollups::{MachinesSpec, SectionResolver, machines};
use crate::WarningKind;
use crate::consensus::{ConsensusSpec, PayloadSpec, SlotsSpec};
use crate::error::ScenarioError;
use crate::estimate::contents::{blocks_of_rollup, facts, largest_block};
use crate::resolve::Context;
use crate::warnings::if_written;
use sim_model::chain::limits::MESSAGE_BYTES_MAX;
use sim_model::consensus::beacon::ProversPlan;
use sim_model::consensus::formula::{BLOBS, FIRST_OF_TRIE, Facts};
use sim_model::consensus::path::{
    AwaitedBy, SenderSpec, SidecarContents, SidecarModel, SidecarRule, SidecarSender, SidecarTopic, Trigger,
    Validation,
};
use sim_model::execution::profile::follows_trie;
use sim_model::keys::group::{GroupBuilder, list, text};
use sim_model::keys::tree::Node;
use sim_model::keys::units::Duration;
use sim_model::keys::{Keys, SpecOf};
use sim_model::model::formula::Measure;
use sim_model::model::{ChainModel, FleetModel, Model, PathModel};

const KEY: &str = "chain.sidecars";
const LIST_SIZE: &str = "access_list_bytes";
const SIDECARS_MAX: usize = 16;
const STEPS: [(&str, Trigger); 3] =
    [("block", Trigger::Block), ("payload", Trigger::Payload), ("execution", Trigger::Execution)];

/// A message that each block causes. Its size and times may be expressions over the block, such as "1 s + 20 ms * gas_used / 1 Mgas".
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct SidecarSpec {
    #[key(flatten)]
    keys: SpecOf<SidecarModel>,
    /// What a sender needs first: "payload" (the transactions), "block" (under ePBS, the consensus block), "execution", or the name of
    /// another sidecar.
    #[key(default = "payload")]
    after: String,
    /// With `from: Provers(..)`, their links, hardware and regions.
    prover: Option<MachinesSpec>,
}

/// The provers of a chain. They are resolved before its sidecars, because interventions and hosts can select them.
pub(super) fn provers(
    context: &Context<'_>,
    specs: &[SidecarSpec],
    chain: &str,
    around: &mut Surroundings<'_>,
) -> Result<Option<ProversPlan>, ScenarioError> {
    let mut provers = None;
    for (position, spec) in specs.iter().enumerate() {
        let section = format!("{KEY}.{position}");
        if !matches!(spec.keys.rule.from, Some(SenderSpec::Provers(_))) {
            if_written(context, &format!("{section}.prover"), "it needs `from: Provers(..)`");
            continue;
        }
        let from = format!("{section}.from");
        if provers.is_some() {
            return Err(context.error(&from, "the provers send another sidecar already"));
        }
        let count = context.settings::<SidecarRule>(&section, &spec.keys.rule)?.from.count();
        context.count_within(&from, count, 1..=around.nodes.count)?;
        let (resolver, prover) =
            (SectionResolver { context, section: &section }, spec.prover.clone().unwrap_or_default());
        let machines = resolver.machines(chain, "prover", &prover, around.nodes, around.latency)?;
        provers = Some(ProversPlan { count, machines });
    }
    Ok(provers)
}

/// Checks the expressions of one chain, or of a fleet on it.
pub(super) struct Formulas<'a> {
    context: &'a Context<'a>,
    chain: &'a ChainModel,
    is_of_fleet: bool,
    has_trie: bool,
    /// The extremes of its blocks, as estimated.
    blocks: Vec<(&'static str, Facts)>,
}

impl<'a> Formulas<'a> {
    pub fn new(
        context: &'a Context<'a>,
        model: &Model,
        chain: &'a ChainModel,
        blocks: Vec<(&'static str, Facts)>,
    ) -> Self {
        let has_trie = model.nodes.runs(&chain.execution.profile, follows_trie);
        Self { context, chain, is_of_fleet: false, has_trie, blocks }
    }

    pub fn of_fleet(context: &'a Context<'a>, model: &'a Model, fleet: &FleetModel) -> Self {
        let (chain, has_trie) = (&model.chains[fleet.l1 as usize], follows_trie(&fleet.execution.profile));
        Self { context, chain, is_of_fleet: true, has_trie, blocks: blocks_of_rollup(fleet) }
    }

    /// The largest value of an expression.
    pub fn largest(&self, path: &str, measure: Measure, text: &str) -> Result<u64, ScenarioError> {
        let error = |problem: String| self.context.error(path, problem);
        let formula = measure
            .parse(text)
            .map_err(|problem| problem.help.into_iter().fold(error(problem.text), ScenarioError::help))?;
        if !self.has_trie && formula.columns.iter().any(|fact| *fact >= FIRST_OF_TRIE) {
            return Err(error(
                "only a cost profile that follows the trie counts keys and trie nodes".to_owned(),
            )
            .help("see `execution.profile`"));
        }
        if self.is_of_fleet && formula.columns.iter().any(|fact| [0, BLOBS].contains(fact)) {
            return Err(error("the blocks of rollups have no access lists and no blobs".to_owned()));
        }
        if !self.chain.has_access_lists() && formula.columns.contains(&0) {
            return Err(error("these blocks have no access lists".to_owned())
                .help("set `execution.algorithm: AccessList`"));
        }
        if self.chain.blobs.is_none() && formula.columns.contains(&BLOBS) {
            return Err(error("these blocks have no blobs".to_owned()).help("see `chain.blobs`"));
        }
        self.blocks.iter().try_fold(0, |most, (kind, facts)| {
            let place = if formula.columns.is_empty() { String::new() } else { format!(" for {kind} block") };
            Ok(formula.value(facts).map_err(|problem| error(problem + &place))?.max(most))
        })
    }

    /// A time after the slot's start that matters to the payload timeliness committee.
    fn in_slot(&self, path: &str, text: Option<&String>) -> Result<Option<String>, ScenarioError> {
        let Some(text) = text else { return Ok(None) };
        let Some(payload) = self.chain.consensus.clock().payload else {
            if_written(self.context, path, "only ePBS has a payload timeliness committee; see `awaited_by`");
            return Ok(None);
        };
        if self.largest(path, Measure::Time, text)? > payload.votes_ns {
            let votes = Duration(payload.votes_ns);
            self.context.warn(path, format!("this can be after `consensus.payload.votes`, and whatever comes after those {votes} is late"));
        }
        Ok(Some(text.clone()))
    }

    fn warn_of_early_deadlines(&self, path: &PathModel) {
        let Some(payload) = self.chain.consensus.clock().payload else { return };
        let key = if path.due_at.is_some() { "consensus.payload.due" } else { "consensus.payload.reveal" };
        let later = path
            .sidecars
            .iter()
            .enumerate()
            .filter(|(_, sidecar)| sidecar.rule.after == Trigger::Payload && sidecar.due.is_some());
        for (key, due) in later
            .map(|(at, sidecar)| (format!("{KEY}.{at}.due"), &sidecar.due))
            .chain([(key.to_owned(), &path.due_at)])
        {
            let early = self.blocks.iter().find(|(_, facts)| {
                let ns = |text: &Option<String>| Measure::Time.parse(text.as_ref()?).ok()?.value(facts).ok();
                ns(due).unwrap_or(payload.due_ns) <= ns(&path.reveal_at).unwrap_or(payload.reveal_ns)
            });
            if let Some((kind, _)) = early {
                self.context.warn(
                    &key,
                    format!("for {kind} block, the deadline has passed when the payload is revealed"),
                );
            }
        }
    }

    fn sidecar(
        &self,
        position: usize,
        spec: &SidecarSpec,
        names: &[String],
    ) -> Result<SidecarModel, ScenarioError> {
        let (context, name, path) =
            (self.context, &names[position], |key: &str| format!("{KEY}.{position}.{key}"));
        let triggers =
            || STEPS.into_iter().chain(names.iter().map(String::as_str).zip((0..).map(Trigger::Sidecar)));
        if triggers().filter(|trigger| trigger.0 == name).count() > 1 {
            return Err(context.error(&path("name"), format!("the name `{name}` is taken")));
        }
        let wanted = spec.after.as_str();
        let after = match triggers().find(|trigger| trigger.0 == wanted) {
            Some((_, Trigger::Block)) if self.chain.consensus.clock().payload.is_none() => Trigger::Payload,
            Some((_, trigger)) => trigger,
            None => {
                let error = context.error(&path("after"), format!("there is no step or sidecar `{wanted}`"));
                return Err(error.allowed(wanted, triggers().map(|trigger| trigger.0)));
            }
        };
        let mut keys = spec.keys.clone();
        keys.name = Some(name.clone());
        if keys.rule.holds == Some(SidecarContents::AccessList) {
            self.largest(&path("holds"), Measure::Size, LIST_SIZE)?;
            keys.size.get_or_insert_with(|| LIST_SIZE.to_owned());
        }
        if keys.size.is_none() {
            return Err(context.error(&path("size"), "a sidecar needs a size"));
        }
        let mut sidecar: SidecarModel = context.settings(&format!("{KEY}.{position}"), &keys)?;
        sidecar.rule.after = after;
        context.count_within(&path("needed"), sidecar.rule.needed, 1..=sidecar.rule.from.count())?;
        if self.largest(&path("size"), Measure::Size, &sidecar.size)? > MESSAGE_BYTES_MAX {
            context.warn(&path("size"), "this can exceed the 10 MiB of a message in Ethereum's gossipsub, and is delivered all the same");
        }
        self.largest(&path("delay"), Measure::Time, &sidecar.delay)?;
        self.largest(&path("verify"), Measure::Time, &sidecar.verify)?;
        sidecar.due = self.in_slot(&path("due"), sidecar.due.as_ref())?;
        Ok(sidecar)
    }
}

/// Resolves a chain's path, except for its validation classes.
pub(crate) fn resolve(
    context: &Context<'_>,
    spec: &ChainSpec,
    model: &Model,
    chain: &ChainModel,
) -> Result<PathModel, ScenarioError> {
    if !chain.consensus.executes() {
        if_written(context, KEY, "`Broadcast` has no blocks");
        return Ok(PathModel::default());
    }
    let specs = spec.chain.sidecars.as_deref().unwrap_or_default();
    let [reveal_at, due_at] = match &spec.consensus {
        Some(ConsensusSpec::Slots(SlotsSpec { payload: Some(PayloadSpec::Later(later)), .. })) => {
            later.expressions()
        }
        _ => [None; 2],
    };
    if specs.is_empty() && reveal_at.or(due_at).is_none() {
        return Ok(PathModel::default());
    }
    context.at_most(KEY, specs.len(), SIDECARS_MAX, "sidecars")?;
    let mut blocks = vec![("the largest", facts(chain, largest_block(model, chain)))];
    blocks.extend(chain.workload.has_users().then(|| ("an empty", facts(chain, Default::default()))));
    let formulas = Formulas::new(context, model, chain, blocks);
    let names: Vec<String> = specs
        .iter()
        .enumerate()
        .map(|(at, sidecar)| sidecar.keys.name.clone().unwrap_or_else(|| at.to_string()))
        .collect();
    let sidecars = specs
        .iter()
        .enumerate()
        .map(|(at, sidecar_spec)| formulas.sidecar(at, sidecar_spec, &names))
        .collect::<Result<Vec<_>, _>>()?;
    (0..sidecars.len()).try_for_each(|position| check(context, chain, &sidecars, position))?;
    let path = PathModel {
        sidecars,
        validation: Vec::new(),
        steps: Vec::new(),
        reveal_at: formulas.in_slot("consensus.payload.reveal", reveal_at)?,
        due_at: formulas.in_slot("consensus.payload.due", due_at)?,
    };
    formulas.warn_of_early_deadlines(&path);
    Ok(path)
}

/// Whether a publisher has the state after a block as soon as it publishes it.
fn publishes_executed(chain: &ChainModel) -> bool {
    chain.bids().is_none() && !chain.execution.pipeline.is_deferred()
}

/// Refuses a sidecar that waits for itself, and a second access list.
fn check(
    context: &Context<'_>,
    chain: &ChainModel,
    all: &[SidecarModel],
    position: usize,
) -> Result<(), ScenarioError> {
    let refuse = |key: &str, problem: &str| Err(context.error(&format!("{KEY}.{position}.{key}"), problem));
    let (rule, is_list) =
        (all[position].rule, |sidecar: &SidecarModel| sidecar.rule.holds == SidecarContents::AccessList);
    if is_list(&all[position]) && all[..position].iter().any(is_list) {
        return refuse("holds", "the access list is a sidecar already");
    }
    let before = |trigger: &Trigger| {
        if let Trigger::Sidecar(other) = trigger { Some(all[*other].rule.after) } else { None }
    };
    let needs = |step: Trigger| {
        std::iter::successors(Some(rule.after), before).take(all.len()).any(|trigger| trigger == step)
    };
    let is_from_publisher = |sidecar: &SidecarModel| {
        sidecar.rule.after != Trigger::Execution || sidecar.rule.from == SidecarSender::Publisher
    };
    let is_needed = rule.gate(Validation::Witness) == AwaitedBy::Execution
        && !(publishes_executed(chain) && all.iter().all(is_from_publisher));
    if needs(Trigger::Sidecar(position)) {
        refuse("after", "this sidecar waits for itself")
    } else if rule.after == Trigger::Block
        && rule.holds != SidecarContents::Data
        && rule.from != SidecarSender::Publisher
    {
        refuse(
            "after",
            "before the payload is revealed, only its builder (`from: Publisher`) knows what this holds",
        )
    } else if needs(Trigger::Execution) && is_needed {
        refuse("after", "this sidecar waits for itself: it is sent after the execution that needs it")
    } else {
        Ok(())
    }
}

/// Warns of sidecar keys that have no effect. The chain must already have its classes of validation.
pub(super) fn warn_of_idle_keys(context: &Context<'_>, model: &Model, chain: &ChainModel) {
    let path = &chain.path;
    for (position, SidecarModel { rule, due, .. }) in path.sidecars.iter().enumerate() {
        let key = |name: &str| format!("{KEY}.{position}.{name}");
        if path.awaits(rule) && rule.needed > 1 && !context.written(&key("needed")) {
            context.warn(
                &key("from"),
                "nodes wait for all senders, so one that is down can halt the chain; see `needed`",
            );
        }
        let is_awaited = due.is_some()
            || path.awaits(rule)
            || path.sidecars.iter().any(|sidecar| sidecar.rule.after == Trigger::Sidecar(position));
        let note = |name: &str, text: &str| context.warn(&key(name), WarningKind::Note.message(text));
        let class = match rule.holds {
            SidecarContents::Witness => Some(Validation::Witness),
            SidecarContents::Proof => Some(Validation::Proof),
            _ => None,
        };
        // The metrics of proofs measure what provers send, even if it is optional.
        let is_measured = rule.from.are_provers();
        let is_measured_proof = is_measured && rule.holds == SidecarContents::Proof;
        match class.filter(|by| !path.has_class(*by) && !is_measured_proof) {
            Some(by) if is_awaited => {
                note("holds", &format!("no node validates by `{by:?}`, so this saves no work"))
            }
            Some(by) => context.warn(
                &key("holds"),
                format!(
                    "no node validates by `{by:?}`, so this only takes bandwidth; see `chain.validation`"
                ),
            ),
            None => {}
        }
        let is_proposer_publisher = !chain.has_builders() || chain.bids().is_some();
        if rule.from == SidecarSender::Proposer && is_proposer_publisher {
            note("from", "on this chain, the proposer is also the publisher");
        }
        if rule.after == Trigger::Execution
            && rule.from == SidecarSender::Publisher
            && publishes_executed(chain)
        {
            note("after", "a block is executed while it is built, so its publisher does not wait for that");
        }
        if !is_awaited && !is_measured && rule.needed < rule.from.count() {
            if_written(context, &key("needed"), "nothing waits for this sidecar; see `awaited_by`");
        }
        let (usual, protocol) = (SidecarRule::of(rule.holds).topic, |topic: SidecarTopic| {
            model.network.gossip_of(topic.on_the_wire())
        });
        if rule.topic != usual && protocol(rule.topic) == protocol(usual) {
            context.warn(
                &key("topic"),
                format!(
                    "this topic has the same protocol as the default, `{usual:?}`; see `network.protocols`"
                ),
            );
        }
    }
}

pub(super) fn written(chain: &ChainModel, model: &Model) -> Node {
    let (path, provers) = (&chain.path, chain.beacon.as_ref().and_then(|beacon| beacon.provers.as_ref()));
    let sidecar = |sidecar: &SidecarModel| {
        let after = match sidecar.rule.after {
            Trigger::Sidecar(other) => &path.sidecars[other].name,
            step => {
                STEPS.iter().find(|named_step| named_step.1 == step).map_or("", |named_step| named_step.0)
            }
        };
        let prover = provers.filter(|_| sidecar.rule.from.are_provers()).and_then(|provers| {
            machines::written(&provers.machines, &chain.name, "prover", &model.network.latency)
        });
        GroupBuilder::of(sidecar).with("after", text(after)).maybe("prover", prover).node()
    };
    list(path.sidecars.iter().map(sidecar).collect())
}

pub(super) fn described(path: &PathModel) -> String {
    let sidecars = path
        .sidecars
        .iter()
        .map(|sidecar| format!("; a sidecar of {} ({:?})", sidecar.size, sidecar.rule.holds));
    let times = [("revealed", &path.reveal_at), ("due", &path.due_at)].into_iter();
    let times =
        times.filter_map(|(what, time)| Some(format!("; each payload is {what} at {}", time.as_ref()?)));
    times
        .chain(sidecars)
        .chain(path.validation.iter().map(|(_, by)| format!("; validation by {by:?}")))
        .collect()
}
