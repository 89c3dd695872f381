//! `network.connections` and `network.links`: the keys, and how they are resolved, written back, described and warned about.
//!
//! A connection has congestion control or a fixed window. A scenario that turns its preset's congestion control off gets the window.

use super::network::{ForwardSpec, LinksSpec, NetworkSpec};
use crate::net::data::hardware_class_names;
use crate::scenario::error::ScenarioError;
use crate::scenario::library::duration;
use crate::scenario::model::{Model, NetworkModel, NodesModel};
use crate::scenario::plan::{
    CLASS_LOSSES_MAX, ClassLoss, ClientMix, ConnectionsPlan, HardwareClass, LinkDiscipline, Stack,
    TransportPlan,
};
use crate::scenario::resolve::{Context, thousands};
use crate::scenario::tree::Node;
use crate::scenario::units::{BitRate, Duration, Factor, Real, Share, Size};
use crate::scenario::warnings::{has_written, if_written};
use crate::scenario::written::group::{Group, choice, flag, names, quantity, real, whole};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Transport effects on top of bandwidth and latency.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ConnectionsSpec {
    /// A fixed window, as a simpler alternative to `transport`: the maximum number of bytes that a connection carries per round
    /// trip, regardless of bandwidth. Real stacks have no such limit. Setting it turns a preset's `transport` off.
    /// Allowed: 1 kB to 1 GB. Default: no limit; "256 kB" if a preset's `transport` is turned off.
    pub window: Option<Size>,
    /// Idle time after which slow start applies: a connection that has sent nothing large for this long restarts with a
    /// window of ten packets, which doubles every round trip. It belongs to the fixed window's model, so setting it turns a
    /// preset's `transport` off. Allowed: 1 ms to 1 h. Default: never.
    pub slow_start: Option<Duration>,
    /// Packet loss rate of every connection. A lost packet is retransmitted one round trip later, but a lost erasure-coded chunk
    /// is not. A preset's `class_loss` applies as far as it exceeds half of this. Allowed: 0 to 0.2. Default: 0; 0.001 if a preset's `transport` is
    /// turned off.
    pub loss: Option<Real>,
    /// Header overhead, as a share of message bytes. Allowed: 0 to 1. Default: 0.
    pub headers: Option<Real>,
    /// Background traffic on every link, in both directions, that is not simulated as messages, such as "1.4 Mbit/s".
    /// It takes at most half of a link's bandwidth.
    /// Allowed: less than the bandwidth of the slowest link. Default: none.
    pub background: Option<BitRate>,
    /// Congestion control: every connection has a congestion window that follows this stack's rules. It needs
    /// `network.links: MaxMin`; other link models turn a preset's transport off. Default: none.
    pub transport: Option<TransportSpec>,
    /// The time for which an access link's buffer holds packets before it drops them. It needs `transport`. Allowed: 1 ms to
    /// 10 s. Default: "100 ms".
    pub buffer: Option<Duration>,
    /// Connections start as if they had carried messages of this size before, which has opened their windows. It needs
    /// `transport`. Allowed: 0 B to 1 GB. Default: the size of their first large message.
    pub warm: Option<Size>,
    /// Packet loss on the access links of up to 8 hardware classes, as in `{ "home-staker": 0.001 }`. A connection has the sum of
    /// `loss` and the rates at its two ends. It needs `transport`. Allowed: 0 to 0.2 each. Default: none.
    pub class_loss: Option<BTreeMap<String, Real>>,
    /// Shares of the gossipsub implementations, as in `{ "go-libp2p": 47, "lighthouse": 53 }`. `go-libp2p` and `rust-libp2p` follow
    /// their libraries' rules for requests and send queues. `lighthouse` is `rust-libp2p` with five eighths of
    /// `network.gossip.mesh`. It needs `transport`. Default: the specification, with unbounded queues.
    pub clients: Option<BTreeMap<String, u64>>,
    /// Superseded by `host.per_mb`.
    /// Time per megabyte for which a node validates a block before forwarding it, in addition to the check of `network.forward`.
    /// It replaces a preset's `host.per_mb`, which applies to all messages. It needs `transport`. Allowed: 0 to 10 s. Default: "0 ms".
    pub validation: Option<Duration>,
    /// The share of the connections that use TCP instead of `transport`'s QUIC. Their windows shrink between blocks. Allowed: 0 to 1.
    /// Default: 0.
    pub tcp: Option<Share>,
    /// Whether connections start with their initial window, as in a short emulation, instead of warm. It replaces `warm`, and needs
    /// `transport`. Default: false.
    pub cold: Option<bool>,
}

/// A transport stack.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum TransportSpec {
    /// QUIC as in rust-libp2p (quinn): Cubic. This one is validated against the real stack.
    Quic,
    /// QUIC as in go-libp2p (quic-go): Reno, a larger initial window, and flow control that grows from 512 KiB.
    QuicGo,
    /// yamux over Linux TCP: Cubic, slow start after idle time, and flow control that grows from 256 KiB.
    Tcp,
}

/// The largest loss in the study `transport`.
const VALIDATED_LOSS_PPM: u64 = 5_000;
/// The buffer unless a scenario sets it, and its bounds, ns.
const BUFFER_NS: u64 = 100_000_000;
const BUFFER_RANGE_NS: (u64, u64) = (1_000_000, 10_000_000_000);

const LOSS_MAX_PPM: u64 = 200_000;
/// The keys that have no meaning without a transport.
const NEED_TRANSPORT: [&str; 7] = ["buffer", "warm", "class_loss", "clients", "validation", "tcp", "cold"];
/// The names of the shares of a [`ClientMix`].
const CLIENTS: [&str; 3] = ["go-libp2p", "rust-libp2p", "lighthouse"];
/// What stands in for a preset's congestion control and `class_loss` if a scenario turns its transport off.
const FIXED_WINDOW: Size = Size(256_000);
const FIXED_WINDOW_LOSS: Real = Real(1_000);

fn path(field: &str) -> String {
    format!("network.connections.{field}")
}

pub(super) fn resolve(
    context: &Context<'_>,
    network: &NetworkSpec,
    nodes: &NodesModel,
) -> Result<(LinkDiscipline, Option<TransportPlan>, ConnectionsPlan), ScenarioError> {
    let mut spec = network.connections.clone().unwrap_or_default();
    let links = context.given("network.links", network.links)?;
    let is_set = |field: &str| context.mentioned(&path(field));
    let fixed = ["window", "slow_start"].into_iter().find(|field| context.written(&path(field)));
    let is_turned_off = if is_set("transport") {
        spec.transport.is_none() && context.in_preset::<TransportSpec>(&path("transport")).is_some()
    } else {
        spec.transport.take_if(|_| links != LinksSpec::MaxMin || fixed.is_some()).is_some()
    };
    if is_turned_off {
        spec.window = spec.window.or((!is_set("window")).then_some(FIXED_WINDOW));
        spec.loss = spec.loss.or((!is_set("loss")).then_some(FIXED_WINDOW_LOSS));
        if let Some(field) = fixed.filter(|_| !is_set("transport")) {
            let message =
                "this selects the fixed window, and turns off the preset's congestion control and clients";
            context.warn(&path(field), message);
        }
    }
    let (links, transport) = match (spec.transport, links) {
        (None, _)
            if let Some(field) = NEED_TRANSPORT.iter().find(|field| has_written(context, &path(field))) =>
        {
            let error =
                context.error(&path(field), format!("`{field}` has no effect without congestion control"));
            return Err(error.help(format!("add `transport: Quic`, or remove `{field}`")));
        }
        (None, LinksSpec::Fifo) => (LinkDiscipline::Fifo, None),
        (None, LinksSpec::FairShare) => (LinkDiscipline::FairShare, None),
        (None, LinksSpec::MaxMin) => (LinkDiscipline::MaxMin, None),
        (Some(_), LinksSpec::Fifo | LinksSpec::FairShare) => {
            let problem = format!("congestion control does not work with `network.links: {links:?}`");
            return Err(context.error(&path("transport"), problem).help("set `network.links` to `MaxMin`"));
        }
        (Some(_), _) if spec.slow_start.is_some() => {
            let error = context.error(&path("slow_start"), "`transport` has its own slow start");
            return Err(error.help("remove `slow_start`; `transport: Tcp` restarts after idle time"));
        }
        (Some(stack), _) => (LinkDiscipline::MaxMin, Some(transport(context, network, stack, &spec, nodes)?)),
    };
    let share = |field: &str, value: Option<Real>, most: u64| match value {
        None => Ok(0),
        Some(value) => context.between(&path(field), value.0, (0, most), Real),
    };
    let window = |window: Size| context.between(&path("window"), window.0, (1_000, 1_000_000_000), Size);
    let idle = |idle: Duration| {
        context.between(&path("slow_start"), idle.0, (1_000_000, 3_600_000_000_000), duration)
    };
    let connections = ConnectionsPlan {
        window_bytes: spec.window.map(window).transpose()?.unwrap_or(0),
        slow_start_ns: spec.slow_start.map(idle).transpose()?.unwrap_or(0),
        loss_ppm: share("loss", spec.loss, LOSS_MAX_PPM)?,
        headers_ppm: share("headers", spec.headers, 1_000_000)?,
        background_bps: background(context, spec.background, network.bandwidth, nodes)?,
    };
    Ok((links, transport, connections))
}

fn transport(
    context: &Context<'_>,
    network: &NetworkSpec,
    stack: TransportSpec,
    spec: &ConnectionsSpec,
    nodes: &NodesModel,
) -> Result<TransportPlan, ScenarioError> {
    let stack = match stack {
        TransportSpec::Quic => Stack::Quic,
        TransportSpec::QuicGo => Stack::QuicGo,
        TransportSpec::Tcp => Stack::Tcp,
    };
    let buffer_ns = spec.buffer.map_or(BUFFER_NS, |buffer| buffer.0);
    let mut transport =
        TransportPlan::new(stack, context.between(&path("buffer"), buffer_ns, BUFFER_RANGE_NS, duration)?);
    transport.warm_bytes =
        context.between(&path("warm"), spec.warm.map_or(0, |size| size.0), (0, 1_000_000_000), Size)?;
    transport.is_cold = spec.cold == Some(true);
    if transport.is_cold {
        if_written(context, &path("warm"), "connections start cold");
        transport.warm_bytes = 0;
    }
    let validation_ns = spec.validation.map_or(0, |time| time.0);
    transport.validation_ns_per_mb =
        context.between(&path("validation"), validation_ns, (0, 10_000_000_000), duration)?;
    if network.forward == Some(ForwardSpec::AfterExecution) {
        if_written(context, &path("validation"), "blocks are forwarded after their execution");
        transport.validation_ns_per_mb = 0;
    }
    transport.tcp_ppm =
        context.between(&path("tcp"), spec.tcp.map_or(0, |share| share.0), (0, 1_000_000), Share)?;
    if stack == Stack::Tcp {
        if_written(context, &path("tcp"), "`transport` is TCP already");
        transport.tcp_ppm = 0;
    }
    let mut losses = transport.class_loss.iter_mut();
    for (name, loss) in spec.class_loss.iter().flatten() {
        let here = path(&format!("class_loss.{name}"));
        // `loss` is that of whole connections, so it includes the preset's loss at their two ends as far as it can.
        let included_ppm = if context.written(&here) { 0 } else { spec.loss.map_or(0, |loss| loss.0 / 2) };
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

/// The background traffic on every link, which must be below the slowest link's rate.
fn background(
    context: &Context<'_>,
    value: Option<BitRate>,
    factor: Option<Factor>,
    nodes: &NodesModel,
) -> Result<u64, ScenarioError> {
    let Some(BitRate(background_bps)) = value else { return Ok(0) };
    // A preset's traffic takes at most half of a link, so files with slower links keep working.
    if !context.written("network.connections.background") {
        return Ok(background_bps);
    }
    let factor = u128::from(factor.map_or(1_000_000, |factor| factor.0));
    let links = nodes.hardware.iter().map(|(class, _)| (class.up_bps.min(class.down_bps), &class.name));
    let Some((slowest, name)) = links.min() else { return Ok(background_bps) };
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
    Ok(background_bps)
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
    let (connections, given) = (&network.connections, |value: u64, node: Node| (value > 0).then_some(node));
    let group = Group::default()
        .maybe("window", given(connections.window_bytes, quantity(Size(connections.window_bytes))))
        .maybe("slow_start", given(connections.slow_start_ns, quantity(Duration(connections.slow_start_ns))))
        .maybe("loss", given(connections.loss_ppm, real(connections.loss_ppm)))
        .maybe("headers", given(connections.headers_ppm, real(connections.headers_ppm)))
        .maybe(
            "background",
            given(connections.background_bps, quantity(BitRate(connections.background_bps))),
        );
    let Some(transport) = network.transport else {
        // Otherwise these would be the stand-ins for the default preset's transport.
        let is_ideal = *connections == ConnectionsPlan::default();
        let none = |value: u64| (value == 0 && !is_ideal).then(|| choice("None"));
        return group
            .maybe("window", none(connections.window_bytes))
            .maybe("loss", none(connections.loss_ppm))
            .node();
    };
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
        .with("transport", choice(stack_name(transport.stack)))
        .with("buffer", quantity(Duration(transport.buffer_ns)))
        .maybe("warm", given(transport.warm_bytes, quantity(Size(transport.warm_bytes))))
        .maybe("class_loss", (!losses.is_empty()).then(|| names(losses.into_iter())))
        .maybe("clients", (!clients.is_empty()).then(|| names(clients.into_iter())))
        .maybe(
            "validation",
            given(transport.validation_ns_per_mb, quantity(Duration(transport.validation_ns_per_mb))),
        )
        .maybe("tcp", given(transport.tcp_ppm, quantity(Share(transport.tcp_ppm))))
        .with("cold", flag(transport.is_cold))
        .node()
}

fn stack_name(stack: Stack) -> &'static str {
    match stack {
        Stack::Quic => "Quic",
        Stack::QuicGo => "QuicGo",
        Stack::Tcp => "Tcp",
    }
}

pub(super) fn described(network: &NetworkModel) -> String {
    let ConnectionsPlan { window_bytes, loss_ppm, .. } = network.connections;
    let window = (window_bytes > 0).then(|| format!("; a fixed window of {}", Size(window_bytes)));
    let loss = (loss_ppm > 0).then(|| format!("; packet loss {}", Real(loss_ppm)));
    [network.transport.as_ref().map(described_transport), window, loss].into_iter().flatten().collect()
}

fn described_transport(transport: &TransportPlan) -> String {
    let mut text = format!(
        "; congestion control of {}, buffers of {}",
        stack_name(transport.stack),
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
    if transport.validation_ns_per_mb > 0 {
        text += &format!("; validation {} per MB", Duration(transport.validation_ns_per_mb));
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
