//! The parts of a live run that are selected, or under the pointer.

use sim_engine::simulation::snapshot::{BlockKey, Followed};
use std::collections::BTreeSet;

/// A link by its two ends, the lower first.
pub type Ends = [u32; 2];

/// The latest selection, which the inspector shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Focus {
    /// The block that is shown.
    #[default]
    Block,
    /// The selected node.
    Node,
    /// The selected link.
    Link,
    /// The nodes that were brushed.
    Group,
}

/// The selection.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Selection {
    /// The part that the inspector shows.
    pub focus: Focus,
    /// Selected node.
    pub node: Option<u32>,
    /// Selected link.
    pub link: Option<Ends>,
    /// Block that is shown; `None`: the newest.
    pub block: Option<BlockKey>,
    /// Nodes that were brushed.
    pub nodes: BTreeSet<u32>,
    /// Fleet of rollups that is shown, counted from 0.
    pub fleet: u32,
    /// Its transaction or cross-rollup operation that is followed.
    pub followed: Option<Followed>,
    /// Node under the pointer, in any panel; reset in every frame.
    pub hovered: Option<u32>,
    /// Link under the pointer, likewise.
    pub hovered_link: Option<Ends>,
    /// Block under the pointer, likewise.
    pub hovered_block: Option<BlockKey>,
    absent: Absent,
}

/// The parts of a selection that the shown run does not have. Compared runs share one selection, but may differ in size.
#[derive(Clone, Debug, Default, PartialEq)]
struct Absent {
    node: Option<u32>,
    link: Option<Ends>,
    nodes: BTreeSet<u32>,
    fleet: Option<(u32, Option<Followed>)>,
    hovered: Option<u32>,
    hovered_link: Option<Ends>,
}

/// A part of a run that can be pointed at or selected.
#[derive(Clone, Debug, PartialEq)]
pub enum Pick {
    /// A node, or none.
    Node(Option<u32>),
    /// The link between two nodes.
    Link(u32, u32),
    Block(BlockKey),
    Nodes(BTreeSet<u32>),
    Fleet(u32),
    /// A transaction of that fleet, or none.
    Followed(Option<Followed>),
    /// The part of the selection that the inspector shows.
    Focus(Focus),
}

impl Selection {
    /// Selects a part.
    pub fn choose(&mut self, pick: Pick) {
        match pick {
            Pick::Node(node) => self.choose_node(node),
            Pick::Link(a, b) => self.choose_link(a, b),
            Pick::Block(block) => self.choose_block(block),
            Pick::Nodes(nodes) => self.choose_nodes(nodes),
            Pick::Fleet(fleet) => self.choose_fleet(fleet),
            Pick::Followed(followed) => self.followed = followed,
            Pick::Focus(focus) => self.focus = focus,
        }
    }

    /// Notes the parts under the pointer, in place of the earlier ones.
    pub fn hover(&mut self, picks: impl IntoIterator<Item = Pick>) {
        (self.hovered, self.hovered_link, self.hovered_block) = (None, None, None);
        for pick in picks {
            match pick {
                Pick::Node(node) => self.hovered = node,
                Pick::Link(a, b) => self.hovered_link = Some([a.min(b), a.max(b)]),
                Pick::Block(block) => self.hovered_block = Some(block),
                _ => {}
            }
        }
    }

    /// Selects a node, or none.
    pub fn choose_node(&mut self, node: Option<u32>) {
        (self.node, self.link, self.absent.node, self.absent.link) = (node, None, None, None);
        self.refocus(Focus::Node);
    }

    /// Selects the link between two nodes.
    pub fn choose_link(&mut self, a: u32, b: u32) {
        self.link = Some([a.min(b), a.max(b)]);
        self.refocus(Focus::Link);
    }

    /// Selects a block, or deselects it if it is selected.
    pub fn choose_block(&mut self, block: BlockKey) {
        self.block = Some(block).filter(|b| self.block != Some(*b));
        self.refocus(Focus::Block);
    }

    /// Selects a fleet of rollups.
    pub fn choose_fleet(&mut self, fleet: u32) {
        self.absent.fleet = None;
        if self.fleet != fleet {
            (self.fleet, self.followed) = (fleet, None);
        }
    }

    /// Selects nodes.
    pub fn choose_nodes(&mut self, nodes: BTreeSet<u32>) {
        (self.nodes, self.absent.nodes) = (nodes, BTreeSet::new());
        self.refocus(Focus::Group);
    }

    /// Shows what a run with this many nodes and fleets has of it, and keeps the rest for a larger run.
    pub fn fit(&mut self, nodes: u32, fleets: u32) {
        fn part<T: Copy>(shown: &mut Option<T>, absent: &mut Option<T>, exists: impl Fn(&T) -> bool) {
            let chosen = shown.or(*absent);
            (*shown, *absent) = (chosen.filter(&exists), chosen.filter(|value| !exists(value)));
        }
        let (has_node, has_link) = (|node: &u32| *node < nodes, |ends: &Ends| ends[0].max(ends[1]) < nodes);
        let absent = &mut self.absent;
        part(&mut self.node, &mut absent.node, has_node);
        part(&mut self.hovered, &mut absent.hovered, has_node);
        part(&mut self.link, &mut absent.link, has_link);
        part(&mut self.hovered_link, &mut absent.hovered_link, has_link);
        self.nodes.append(&mut absent.nodes);
        absent.nodes = self.nodes.split_off(&nodes);
        let fleet = absent.fleet.take().unwrap_or((self.fleet, self.followed));
        absent.fleet = Some(fleet).filter(|(index, _)| *index >= fleets.max(1));
        (self.fleet, self.followed) = if absent.fleet.is_some() { (0, None) } else { fleet };
    }

    /// The focus: `wanted` if it is selected, or else what is.
    fn refocus(&mut self, wanted: Focus) {
        let there = |focus: &Focus| match focus {
            Focus::Block => true,
            Focus::Node => self.node.is_some(),
            Focus::Link => self.link.is_some(),
            Focus::Group => !self.nodes.is_empty(),
        };
        let order = [wanted, Focus::Link, Focus::Node, Focus::Group, Focus::Block];
        self.focus = order.into_iter().find(there).unwrap_or_default();
    }

    /// Whether a node is among those that are brushed, or none are.
    pub fn includes(&self, node: u32) -> bool {
        self.nodes.is_empty() || self.nodes.contains(&node)
    }
}
