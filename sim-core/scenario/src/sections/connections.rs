//! `network.connections` and `network.links`: the keys, and how they are resolved, written back, described and warned about.

use crate::data::hardware_class_names;
use crate::error::ScenarioError;
use crate::resolve::Context;
use crate::warnings::{has_written, if_minor, if_written};
use sim_model::gossip::params::GossipPlan;
use sim_model::keys::group::{GroupBuilder, names, real, whole};
use sim_model::keys::tree::Node;
use sim_model::keys::units::{BitRate, Duration, Real, Share, Size};
use sim_model::keys::{Declared, Keys, Settings, below, thousands};
use sim_model::model::{Model, NetworkModel, NodesModel};
use sim_model::net::connections::{ConnectionsKeys, Stack};
use sim_model::net::params::{
    CLASS_LOSSES_MAX, ClassLoss, ClientMix, HardwareClass, LinkDiscipline, TransportKeys, TransportPlan,
};
use std::collections::{BTreeMap, BTreeSet};

/// Transport effects on top of bandwidth and latency.
#[derive(Clone, Debug, PartialEq, Keys)]
pub struct ConnectionsSpec {
    #[key(flatten)]
    keys: ConnectionsKeys,
    #[key(flatten)]
    congestion: TransportKeys,
    /// Packet loss on the access links of up to 8 hardware classes, as in `{ "home-staker": 0.001 }`. A connection has the sum of
    /// `loss` and the rates at its two ends. It needs `transport`. Allowed: 0 to 0.2 each. Default: the preset's, or else none.
    pub class_loss: Option<BTreeMap<String, Real>>,
    /// Shares of the gossipsub implementations, as in `{ "go-libp2p": 47, "lighthouse": 53 }`. `go-libp2p` and `rust-libp2p` follow
    /// their libraries' rules for requests and send queues. `lighthouse` is `rust-libp2p` with five eighths of
    /// `network.gossip.mesh`. It needs `transport`. Default: the preset's, or else the specification, with unbounded queues.
    pub clients: Option<BTreeMap<String, u64>>,
}

/// The largest loss in the study `transport`.
const VALIDATED_LOSS_PPM: u64 = 5_000;

const LOSS_MAX_PPM: u64 = 200_000;
/// The names of the shares of a [`ClientMix`].
const CLIENTS: [&str; 3] = ["go-libp2p", "rust-libp2p", "lighthouse"];

const PATH: &str = "network.connections";

fn path(field: &str) -> String {
    below(PATH, field)
}

/// Sets a network's `connections` and `transport`. The transport and the links follow each other unless both are written.
pub(super) fn resolve(
    context: &Context<'_>,
    mut spec: ConnectionsSpec,
    nodes: &NodesModel,
    network: &mut NetworkModel,
) -> Result<(), ScenarioError> {
    let has_written_links = context.written("network.links");
    if !context.mentioned(&path("transport")) {
        let is_turned_off = context.mentioned(PATH) && !context.written(PATH);
        // A preset has `Fifo` only for its datagrams. Writing the `MaxMin` that replaces it must not lose the transport.
        let of_preset = context.in_preset::<LinkDiscipline>("network.links").unwrap_or(network.links);
        let lost_datagrams =
            of_preset == LinkDiscipline::Fifo && !matches!(network.gossip, GossipPlan::Coded(_));
        if has_written_links && network.links == LinkDiscipline::Fifo {
            spec.congestion.transport = None;
        } else if spec.congestion.window.is_some() || lost_datagrams && !is_turned_off {
            spec.congestion.transport.get_or_insert(Stack::Quic);
        }
    }
    if spec.congestion.transport.is_some() && !has_written_links {
        network.links = LinkDiscipline::MaxMin;
    }
    network.connections = context.settings(PATH, &spec.keys)?;
    if spec.congestion.transport.is_none() {
        if_written(context, &path("window"), "congestion control is turned off");
        let keys = TransportKeys::table().names.iter().chain(&["class_loss", "clients"]);
        if let Some(field) = keys
            .filter(|field| !["transport", "window"].contains(*field))
            .find(|field| has_written(context, &path(field)))
        {
            let error =
                context.error(&path(field), format!("`{field}` has no effect without congestion control"));
            let is_fifo = has_written_links && network.links == LinkDiscipline::Fifo;
            let remedy = if is_fifo { "leave out `links: Fifo`" } else { "add `transport: Quic`" };
            return Err(error.help(format!("{remedy}, or remove `{field}`")));
        }
    } else if !network.links.shares_both_ends() {
        let problem = format!("congestion control does not work with `network.links: {:?}`", network.links);
        return Err(context.error(&path("transport"), problem).help("set `network.links` to `MaxMin`"));
    } else {
        network.transport = Some(transport(context, network, &spec, nodes)?);
    }
    check_background(context, network, nodes)
}

fn transport(
    context: &Context<'_>,
    network: &NetworkModel,
    spec: &ConnectionsSpec,
    nodes: &NodesModel,
) -> Result<TransportPlan, ScenarioError> {
    let mut transport: TransportPlan = context.settings(PATH, &spec.congestion)?;
    if transport.is_cold {
        if_written(context, &path("warm"), "connections start cold");
        transport.warm_bytes = 0;
    }
    if transport.stack == Stack::Tcp {
        if_written(context, &path("tcp"), "`transport` is TCP already");
        transport.tcp_ppm = 0;
        if_minor(
            context,
            &path("warm"),
            "`Tcp` restarts the congestion window after idle time; `TcpNoRestart` keeps it",
        );
    }
    let mut losses = transport.class_loss.iter_mut();
    for (name, loss) in spec.class_loss.iter().flatten() {
        let here = path(&format!("class_loss.{name}"));
        // `loss` is that of whole connections, so it includes the preset's loss at their two ends as far as it can.
        let included_ppm = if context.written(&here) { 0 } else { network.connections.loss_ppm / 2 };
        let loss_ppm =
            context.between(&here, loss.0, (0, LOSS_MAX_PPM), Real)?.saturating_sub(included_ppm) as u32;
        let Some(class) = nodes.hardware.iter().position(|(class, _)| class.name == *name) else {
            super::nodes::named(context, name, &here)?;
            let known: BTreeSet<&str> =
                nodes.hardware.iter().map(|(class, _)| class.name.as_str()).take(50).collect();
            let known = known.into_iter().collect::<Vec<_>>().join(", ");
            if context.written(&here) && context.in_preset::<Real>(&here) != Some(*loss) {
                if_written(
                    context,
                    &here,
                    &format!("no node has this hardware class; the classes are {known}"),
                );
            }
            continue;
        };
        let too_many = || {
            context.error(&here, format!("at most {CLASS_LOSSES_MAX} classes can have a loss of their own"))
        };
        if loss_ppm > 0 {
            *losses.next().ok_or_else(too_many)? = Some(ClassLoss { class: class as u16, loss_ppm });
        }
    }
    if let Some(shares) = &spec.clients {
        transport.clients = clients(context, shares)?;
    }
    Ok(transport)
}

fn clients(context: &Context<'_>, shares: &BTreeMap<String, u64>) -> Result<ClientMix, ScenarioError> {
    let mut mix = [0; CLIENTS.len()];
    for (name, share) in shares {
        let here = path(&format!("clients.{name}"));
        let unknown = || context.error(&here, format!("unknown client `{name}`")).allowed(name, CLIENTS);
        let place = CLIENTS.iter().position(|known| known == name).ok_or_else(unknown)?;
        mix[place] = context.between(&here, *share, (0, 1_000_000), thousands)? as u32;
    }
    let [go, rust, lighthouse] = mix;
    if mix == [0; 3] {
        return Err(context.error(&path("clients"), "no client has a share above 0"));
    }
    Ok(ClientMix { go, rust, lighthouse })
}

/// Background traffic must be below the slowest link's rate.
fn check_background(
    context: &Context<'_>,
    network: &NetworkModel,
    nodes: &NodesModel,
) -> Result<(), ScenarioError> {
    // A preset's traffic takes at most half of a link, so files with slower links keep working.
    if !context.written("network.connections.background") {
        return Ok(());
    }
    let (background_bps, factor) =
        (network.connections.background_bps, u128::from(network.bandwidth_scale_ppm));
    let links = nodes.hardware.iter().map(|(class, _)| (class.up_bps.min(class.down_bps), &class.name));
    let Some((slowest, name)) = links.min() else { return Ok(()) };
    let slowest = u64::try_from(u128::from(slowest) * factor / 1_000_000).unwrap_or(u64::MAX);
    let [all, link_rate] = [background_bps, slowest].map(BitRate);
    if background_bps >= slowest {
        let problem = format!("background traffic of {all} uses up the whole {link_rate} of class `{name}`");
        return Err(context.error("network.connections.background", problem));
    }
    if background_bps > slowest - slowest / 2 {
        let message = format!(
            "background traffic takes at most half of a link, so the {link_rate} of class `{name}` carry less of it than {all}"
        );
        context.warn("network.connections.background", message);
    }
    Ok(())
}

/// The largest loss between two nodes, parts per million.
pub(super) fn worst_loss_ppm(network: &NetworkModel) -> u64 {
    let of_classes = network.transport.into_iter().flat_map(|transport| transport.class_loss).flatten();
    network.connections.loss_ppm + 2 * of_classes.map(|class| u64::from(class.loss_ppm)).max().unwrap_or(0)
}

/// The key to which a warning about loss points, if the scenario sets one.
pub(super) fn loss_key(context: &Context<'_>) -> Option<String> {
    ["loss", "class_loss"].into_iter().map(path).find(|key| context.written(key))
}

/// The clients with a share above zero.
fn shares(mix: ClientMix) -> impl Iterator<Item = (&'static str, u32)> {
    CLIENTS.into_iter().zip([mix.go, mix.rust, mix.lighthouse]).filter(|(_, share)| *share > 0)
}

pub(super) fn written(network: &NetworkModel, nodes: &NodesModel) -> Node {
    let group = GroupBuilder::of(&network.connections);
    let Some(transport) = network.transport else { return group.node() };
    let has_losses = transport.class_loss.iter().any(Option::is_some);
    let loss_of = |(index, (class, _)): (usize, &(HardwareClass, _))| {
        let loss_ppm = transport
            .class_loss
            .iter()
            .flatten()
            .find(|loss| usize::from(loss.class) == index)
            .map(|loss| loss.loss_ppm);
        // A built-in class that is left out would have the preset's loss.
        let is_built_in = has_losses && hardware_class_names().contains(&class.name.as_str());
        Some((class.name.clone(), real(loss_ppm.or(is_built_in.then_some(0))?.into())))
    };
    let losses: BTreeMap<_, _> = nodes.hardware.iter().enumerate().rev().filter_map(loss_of).collect();
    let clients: Vec<_> =
        shares(transport.clients).map(|(name, share)| (name.to_owned(), whole(share))).collect();
    group
        .and(Some(transport.written()))
        .maybe("class_loss", (!losses.is_empty()).then(|| names(losses.into_iter())))
        .maybe("clients", (!clients.is_empty()).then(|| names(clients.into_iter())))
        .node()
}

pub(super) fn described(network: &NetworkModel) -> String {
    let loss_ppm = network.connections.loss_ppm;
    let window = network.window_bytes().map(|bytes| format!("; windows of at most {}", Size(bytes)));
    let loss = (loss_ppm > 0).then(|| format!("; packet loss {}", Real(loss_ppm)));
    [network.transport.as_ref().map(described_transport), window, loss].into_iter().flatten().collect()
}

fn described_transport(transport: &TransportPlan) -> String {
    let mut text = format!(
        "; congestion control of {:?}, buffers of {}",
        transport.stack,
        Duration(transport.buffer_ns)
    );
    if transport.is_cold {
        text += "; connections start cold";
    }
    if transport.tcp_ppm > 0 {
        text += &format!("; {} of the connections over TCP", Share(transport.tcp_ppm));
    }
    let clients: Vec<String> =
        shares(transport.clients).map(|(name, share)| format!("{name} {share}")).collect();
    if !clients.is_empty() {
        text += &format!("; gossipsub clients {}", clients.join(", "));
    }
    text
}

pub(super) fn warnings(context: &Context<'_>, model: &Model) {
    let network = &model.network;
    if network.transport.is_some() && worst_loss_ppm(network) > VALIDATED_LOSS_PPM {
        context.warn(
            &loss_key(context).unwrap_or_else(|| "network.connections".to_owned()),
            "congestion control is validated against a real stack only with up to 0.5 % loss",
        );
    }
    let mut protocols =
        std::iter::once(&network.gossip).chain(network.protocols.iter().map(|(_, protocol)| protocol));
    if protocols.all(|protocol| protocol.mesh().is_none()) {
        if_written(context, &path("clients"), "no topic uses gossipsub");
    }
}
