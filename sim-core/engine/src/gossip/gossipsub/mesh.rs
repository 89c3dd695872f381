//! The mesh of peers that push items to each other.

use crate::kernel::prefetch::prefetch;
use crate::kernel::wheel::sort_keys;
use crate::net::Topology;
use sim_model::kernel::random::{Purpose, draw};
use std::sync::Arc;

/// [`Mesh::outside`] expects to sort this many neighbours beyond a margin of 25 %.
const SPARE: usize = 6;

/// The mesh: a subset of the connections, with nearly equal degrees.
#[derive(Clone)]
pub(in crate::gossip) struct Mesh {
    topology: Arc<Topology>,
    seed: u64,
    /// By directed edge (position in the topology's adjacency): the neighbour is in the owner's mesh.
    members: Vec<bool>,
    /// By node: the number of its members, then these in the order of their edges, then room for the other neighbours.
    rows: Vec<u32>,
}

impl Mesh {
    /// A mesh without members.
    pub fn new(topology: &Arc<Topology>, seed: u64) -> Self {
        let edges = topology.neighbours.len();
        let rows = vec![0; edges + topology.nodes() as usize];
        Self { topology: Arc::clone(topology), seed, members: vec![false; edges], rows }
    }

    #[inline(always)]
    fn row(&self, node: u32) -> usize {
        self.topology.offsets[node as usize] as usize + node as usize
    }

    /// Prefetches the node's mesh peers.
    #[inline(always)]
    pub fn prefetch(&self, node: u32) {
        prefetch(&self.rows, self.row(node));
    }

    /// The node's mesh peers.
    #[inline]
    pub fn peers(&self, node: u32) -> &[u32] {
        let row = &self.rows[self.row(node)..];
        &row[1..=row[0] as usize]
    }

    /// The number of mesh peers.
    #[inline]
    pub fn degree(&self, node: u32) -> u32 {
        self.rows[self.row(node)]
    }

    /// Whether an edge's target is in the mesh of its source.
    pub fn has(&self, edge: usize) -> bool {
        self.members[edge]
    }

    /// Adds a neighbour to the mesh or removes it.
    pub fn set(&mut self, node: u32, edge: usize, member: bool) {
        if std::mem::replace(&mut self.members[edge], member) == member {
            return;
        }
        let row = self.row(node);
        let edges = self.topology.edge_range(node);
        let mut degree = 0;
        for edge in edges.filter(|edge| self.members[*edge]) {
            degree += 1;
            self.rows[row + degree] = self.topology.neighbours[edge];
        }
        self.rows[row] = degree as u32;
    }

    /// Lays out a symmetric mesh: every node in turn asks random neighbours that still have room. A node that wants a small
    /// mesh has room for the grafts of those that want a larger one.
    pub fn form(&mut self, wanted: impl Fn(u32) -> u32) {
        for node in 0..self.topology.nodes() {
            for edge in self.shuffled_edges(node, 0) {
                if self.degree(node) >= wanted(node) {
                    break;
                }
                let peer = self.topology.neighbours[edge];
                if self.degree(peer) < wanted(peer).max(wanted(node)) && !self.members[edge] {
                    self.set_both(node, edge, true);
                }
            }
        }
    }

    /// Gives the nodes that found their neighbours' meshes full a place in them, and joins the mesh's components. Gossipsub's
    /// heartbeat does the former and its gossip makes up for the latter; other protocols have neither.
    pub(in crate::gossip) fn complete(&mut self, degree: u32) {
        for node in 0..self.topology.nodes() {
            while self.degree(node) + 2 <= degree && self.step_between(node) {}
        }
        let mut parts = petgraph::unionfind::UnionFind::new(self.topology.nodes() as usize);
        for node in 0..self.topology.nodes() {
            self.peers(node).iter().for_each(|peer| _ = parts.union(node, *peer));
        }
        for node in (0..self.topology.nodes()).filter(|_| degree > 0) {
            for edge in self.shuffled_edges(node, 0) {
                if parts.union(node, self.topology.neighbours[edge]) {
                    self.set_both(node, edge, true);
                }
            }
        }
    }

    /// Puts the node between two of its neighbours that are each other's peers, which keeps their degrees. False if there are none.
    fn step_between(&mut self, node: u32) -> bool {
        let free: Vec<usize> =
            self.shuffled_edges(node, 0).into_iter().filter(|edge| !self.members[*edge]).collect();
        let neighbours = &self.topology.neighbours;
        let triangle = free.iter().find_map(|first| {
            let mut shared = self.topology.edge_range(neighbours[*first]).filter(|edge| self.members[*edge]);
            shared.find_map(|edge| {
                Some([*first, edge, *free.iter().find(|second| neighbours[**second] == neighbours[edge])?])
            })
        });
        let Some([first, shared, second]) = triangle else { return false };
        self.set_both(self.topology.neighbours[first], shared, false);
        self.set_both(node, first, true);
        self.set_both(node, second, true);
        true
    }

    fn set_both(&mut self, node: u32, edge: usize, member: bool) {
        self.set(node, edge, member);
        self.set(self.topology.neighbours[edge], self.topology.reverse[edge] as usize, member);
    }

    /// The node's edges in an order that depends on (seed, node, round) only.
    pub fn shuffled_edges(&self, node: u32, round: u64) -> Vec<usize> {
        let key = |edge: usize| (self.rank(node, round, edge), edge);
        let mut edges: Vec<(u64, usize)> = self.topology.edge_range(node).map(key).collect();
        edges.sort_unstable();
        edges.into_iter().map(|(_, edge)| edge).collect()
    }

    /// The first `wanted(count)` of the `count` neighbours outside the mesh, in that order.
    pub(super) fn outside(&self, node: u32, round: u64, wanted: impl Fn(usize) -> usize) -> Vec<u32> {
        let all = self.topology.edge_range(node);
        let outside = all.len() - self.degree(node) as usize;
        let wanted = wanted(outside).min(outside);
        // Ranks are uniform, so the first ones nearly always lie below this bound, and only those need sorting.
        let bound = (u64::MAX / outside.max(1) as u64).saturating_mul((wanted + wanted / 4 + SPARE) as u64);
        // A key is the upper half of a rank, then the edge's position.
        let (mut keys, mut count) = (vec![0; all.len()], 0);
        for (position, edge) in (0..).zip(all.clone()) {
            let rank = self.rank(node, round, edge);
            keys[count] = rank >> 32 << 32 | position;
            count += usize::from(!self.has(edge) & (rank <= bound));
        }
        keys.truncate(count);
        sort_keys(&mut keys);
        let neighbour = |edge: usize| self.topology.neighbours[edge];
        if count < wanted || keys.windows(2).any(|pair| (pair[0] ^ pair[1]) >> 32 == 0) {
            let edges = self.shuffled_edges(node, round).into_iter().filter(|edge| !self.has(*edge));
            return edges.take(wanted).map(neighbour).collect();
        }
        keys[..wanted].iter().map(|key| neighbour(all.start + *key as u32 as usize)).collect()
    }

    #[inline(always)]
    fn rank(&self, node: u32, round: u64, edge: usize) -> u64 {
        draw(self.seed, Purpose::GOSSIP, u64::from(node) << 32 | round, edge as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::net::params::TopologyPlan;

    #[test]
    fn a_completed_mesh_leaves_nobody_out() {
        let topology = Arc::new(Topology::build(&TopologyPlan::FullMesh, 6, |_| 0).expect("a full mesh"));
        let mut was_left_out = false;
        for seed in 0..300 {
            let mut mesh = Mesh::new(&topology, seed);
            mesh.form(|_| 4);
            was_left_out |= (0..6).any(|node| mesh.degree(node) == 0);
            mesh.complete(4);
            assert!((0..6).all(|node| (3..=4).contains(&mesh.degree(node))), "seed {seed}");
        }
        assert!(was_left_out);
    }

    #[test]
    fn announcements_go_to_the_first_of_all_shuffled_neighbours_outside_the_mesh() {
        let topology = Topology::build(&TopologyPlan::FullMesh, 71, |_| 0).expect("a full mesh");
        let mut mesh = Mesh::new(&Arc::new(topology), 1);
        mesh.form(|_| 8);
        for round in 0..3_000 {
            let (node, wanted) = (round as u32 % 71, round as usize % 75);
            let edges = mesh.shuffled_edges(node, round).into_iter().filter(|edge| !mesh.has(*edge));
            let first: Vec<u32> = edges.take(wanted).map(|edge| mesh.topology.neighbours[edge]).collect();
            assert_eq!(mesh.outside(node, round, |_| wanted), first);
        }
    }
}
