//! Subnets: items that only some nodes carry.
//!
//! **Captures.** Every subnet has members and a mesh of its own. A member's peers there are neighbours that are members
//! too; a member with too few finds more among all members, as clients look for peers by subnet. A publisher that is not a member finds
//! members in the same way. A peer that is offline is replaced at once by another member.
//!
//! **Leaves out.** The search itself; other changes of peers, as in a partition; announcements within a subnet.
//!
//! **Parameters.** Members, peers wanted. **Source.** Ethereum's consensus specification (Fulu, p2p interface: one topic for
//! each subnet of data columns); libp2p's gossipsub (a mesh for each topic).
//!
//! **Checked against.** Degrees and connectedness, below.

use super::Topology;
use crate::kernel::prefetch::{PrefetchPass, prefetch, prefetch_all};
use petgraph::unionfind::UnionFind;
use sim_model::kernel::random::{Purpose, draw, uniform_below};
use std::borrow::Cow;

/// The members of each subnet, and their peers there.
#[derive(Clone, Debug)]
pub struct Subnets {
    count: u32,
    nodes: u32,
    /// `[node * words + subnet / 64]`: membership.
    joined: Vec<u64>,
    words: usize,
    /// Members by subnet.
    members: Vec<Vec<u32>>,
    /// `[subnet * nodes + node]`: where its peers begin.
    starts: Vec<u32>,
    peers: Vec<u32>,
    wanted: u32,
}

impl Subnets {
    /// `count` subnets over a graph; `is_member(node, subnet)`. Members want `wanted` peers.
    pub fn new(
        seed: u64,
        topology: &Topology,
        count: u32,
        wanted: u32,
        is_member: impl Fn(u32, u32) -> bool,
    ) -> Self {
        let nodes = topology.nodes();
        let words = count.div_ceil(64) as usize;
        let mut joined = vec![0; nodes as usize * words];
        let mut subnets = Self {
            count,
            nodes,
            joined: Vec::new(),
            words,
            members: Vec::with_capacity(count as usize),
            starts: Vec::with_capacity(count as usize * nodes as usize + 1),
            peers: Vec::new(),
            wanted,
        };
        for subnet in 0..count {
            let members: Vec<u32> = (0..nodes).filter(|node| is_member(*node, subnet)).collect();
            for node in &members {
                joined[*node as usize * words + subnet as usize / 64] |= 1 << (subnet % 64);
            }
            let mesh = Mesh { seed, topology, subnet, wanted: wanted as usize, members: &members };
            for peers in mesh.form() {
                subnets.starts.push(subnets.peers.len() as u32);
                subnets.peers.extend(peers);
            }
            subnets.members.push(members);
        }
        subnets.starts.push(subnets.peers.len() as u32);
        subnets.joined = joined;
        subnets
    }

    /// Number of subnets.
    pub fn count(&self) -> u32 {
        self.count
    }

    /// Number of members of a subnet.
    pub fn members(&self, subnet: u32) -> u32 {
        self.members[subnet as usize].len() as u32
    }

    /// Whether a node is a member of a subnet.
    #[inline]
    pub fn has(&self, node: u32, subnet: u32) -> bool {
        self.joined[node as usize * self.words + subnet as usize / 64] >> (subnet % 64) & 1 == 1
    }

    /// Prefetches a member's peers.
    #[inline(always)]
    pub(super) fn prefetch(&self, node: u32, subnet: u32, step: PrefetchPass) {
        let place = subnet as usize * self.nodes as usize + node as usize;
        match step {
            PrefetchPass::First => {
                prefetch(&self.starts, place);
                prefetch(&self.joined, node as usize * self.words);
            }
            PrefetchPass::Second => {
                prefetch_all(&self.peers[self.starts[place] as usize..self.starts[place + 1] as usize])
            }
            PrefetchPass::Third | PrefetchPass::Fourth => {}
        }
    }

    /// The peers to which a node sends a subnet's items.
    pub fn peers(&self, topology: &Topology, node: u32, subnet: u32) -> Vec<u32> {
        self.peers_of(topology, node, subnet).into_owned()
    }

    /// The same without a copy for members.
    #[inline]
    pub(super) fn peers_of(&self, topology: &Topology, node: u32, subnet: u32) -> Cow<'_, [u32]> {
        if self.has(node, subnet) {
            let place = subnet as usize * self.nodes as usize + node as usize;
            return self.peers[self.starts[place] as usize..self.starts[place + 1] as usize].into();
        }
        let neighbours = topology.neighbours(node).iter().copied();
        let mut there: Vec<u32> = neighbours.filter(|peer| self.has(*peer, subnet)).collect();
        // Neighbours are sorted by number, so they are rotated to vary which comes first.
        let turn = node.wrapping_mul(0x9e37_79b1).wrapping_add(subnet.wrapping_mul(7)) as usize;
        let members = &self.members[subnet as usize];
        let least = self.least().min(members.len());
        let from = turn % members.len().max(1);
        for peer in members[from..].iter().chain(&members[..from]) {
            if there.len() >= least {
                break;
            }
            if !there.contains(peer) {
                there.push(*peer);
            }
        }
        let first = turn % there.len().max(1);
        there.rotate_left(first);
        there.truncate(self.wanted.max(1) as usize);
        there.into()
    }

    /// Replaces those of a node's `peers` that are offline by members that are not, as far as there are any.
    pub(super) fn replace_offline(
        &self,
        node: u32,
        subnet: u32,
        peers: &mut Vec<u32>,
        is_down: impl Fn(u32) -> bool,
    ) {
        let members = &self.members[subnet as usize];
        let offline: Vec<u32> = peers.extract_if(.., |peer| is_down(*peer)).collect();
        for peer in offline {
            // The same replacement for every item, and another one for every pair of nodes.
            let drawn = draw(u64::from(subnet), Purpose::SUBNET, u64::from(node), u64::from(peer));
            let (before, after) = members.split_at(uniform_below(drawn, members.len() as u64) as usize);
            let is_new = |other: &&u32| **other != node && !is_down(**other) && !peers.contains(other);
            let Some(other) = after.iter().chain(before).find(is_new) else { break };
            peers.push(*other);
        }
    }

    /// A node with fewer peers looks for more.
    fn least(&self) -> usize {
        (self.wanted as usize * 3 / 4).max(1)
    }

    /// Bytes held.
    pub fn heap_bytes(&self) -> usize {
        let members: usize = self.members.iter().map(Vec::len).sum();
        self.joined.len() * 8 + (members + self.starts.len() + self.peers.len()) * 4
    }
}

struct Mesh<'a> {
    seed: u64,
    topology: &'a Topology,
    subnet: u32,
    wanted: usize,
    members: &'a [u32],
}

impl Mesh<'_> {
    /// Peers of every node.
    fn form(&self) -> Vec<Vec<u32>> {
        let mut peers = vec![Vec::new(); self.topology.nodes() as usize];
        let mut parts = UnionFind::<u32>::new(peers.len());
        let mut join = |peers: &mut Vec<Vec<u32>>, a: u32, b: u32| {
            if a != b && !peers[a as usize].contains(&b) {
                peers[a as usize].push(b);
                peers[b as usize].push(a);
                parts.union(a, b);
            }
        };
        for &node in self.members {
            let is_member = |peer: &u32| self.members.binary_search(peer).is_ok();
            let mut near: Vec<u32> =
                self.topology.neighbours(node).iter().copied().filter(is_member).collect();
            near.sort_by_cached_key(|peer| self.draw(node, u64::from(*peer)));
            for peer in near {
                if peers[node as usize].len() < self.wanted && peers[peer as usize].len() < self.wanted {
                    join(&mut peers, node, peer);
                }
            }
        }
        // A node with under 75 % of the wanted peers looks further; others accept up to 150 %.
        let (least, most) = ((self.wanted * 3 / 4).max(1), (self.wanted * 3 / 2).max(2));
        for &node in self.members {
            for attempt in 0..4 * self.wanted as u64 {
                if peers[node as usize].len() >= least.min(self.members.len() - 1) {
                    break;
                }
                let drawn = self.draw(node, 1 << 32 | attempt);
                let peer = self.members[uniform_below(drawn, self.members.len() as u64) as usize];
                if peers[peer as usize].len() < most {
                    join(&mut peers, node, peer);
                }
            }
        }
        // Join the remaining components.
        for pair in self.members.windows(2) {
            if !parts.equiv(pair[0], pair[1]) {
                peers[pair[0] as usize].push(pair[1]);
                peers[pair[1] as usize].push(pair[0]);
                parts.union(pair[0], pair[1]);
            }
        }
        peers
    }

    fn draw(&self, node: u32, counter: u64) -> u64 {
        draw(self.seed, Purpose::SUBNET, u64::from(self.subnet) << 32 | u64::from(node), counter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::net::params::TopologyPlan;

    #[test]
    fn members_push_to_members_and_reach_all_of_them() {
        let plan = TopologyPlan::RandomRegular { degree: 12 };
        let topology = Topology::build(&plan, 300, |n| draw(3, Purpose::TOPOLOGY, 0, n)).expect("a graph");
        // Every fourth node in all subnets, the others in one of 16.
        let is_member = |node: u32, subnet: u32| node.is_multiple_of(4) || node % 16 == subnet;
        let subnets = Subnets::new(5, &topology, 16, 8, is_member);
        for subnet in 0..16 {
            let members: Vec<u32> = (0..300).filter(|node| subnets.has(*node, subnet)).collect();
            assert_eq!(members.len() as u32, subnets.members(subnet));
            let mut reached = vec![members[0]];
            let mut next = 0;
            while let Some(node) = reached.get(next).copied() {
                next += 1;
                let peers = subnets.peers(&topology, node, subnet);
                assert!((6..=13).contains(&peers.len()), "{node} has {} peers", peers.len());
                for peer in peers {
                    assert!(subnets.has(peer, subnet) && peer != node);
                    assert!(subnets.peers(&topology, peer, subnet).contains(&node));
                    if !reached.contains(&peer) {
                        reached.push(peer);
                    }
                }
            }
            assert_eq!(reached.len(), members.len());
            // An outsider finds members, too.
            let outsider = (0..300).find(|node| !subnets.has(*node, subnet)).expect("one");
            let known = subnets.peers(&topology, outsider, subnet);
            assert!(!known.is_empty() && known.iter().all(|peer| subnets.has(*peer, subnet)));
        }
    }

    #[test]
    fn a_subnet_of_one_or_of_nobody_has_no_peers() {
        let topology = Topology::build(&TopologyPlan::FullMesh, 5, |n| n).expect("a graph");
        let subnets = Subnets::new(1, &topology, 2, 8, |node, subnet| subnet == 0 && node == 3);
        assert!(subnets.peers(&topology, 3, 0).is_empty() && subnets.peers(&topology, 0, 1).is_empty());
        assert_eq!(subnets.peers(&topology, 0, 0), [3]);
    }
}
