//! Prefetching for the events of streams, step by step.

use super::MaxMin;
use crate::kernel::prefetch::{PrefetchPass, prefetch, prefetch_all, prefetch_wide};

impl MaxMin {
    /// An event of a stream of `node` is due at `at_ns`. Returns its receiver in the step that finds it.
    #[inline(always)]
    pub fn prefetch_end(&self, index: u32, node: usize, at_ns: u64, step: PrefetchPass) -> Option<usize> {
        let index = index as usize;
        if step == PrefetchPass::First {
            prefetch_wide(&self.streams, index);
            prefetch(&self.links, node);
            prefetch(&self.levels, node);
            if let Some((_, progress)) = self.control.as_deref() {
                prefetch_all(progress.get(index..index + 2).unwrap_or_default());
            }
            return None;
        }
        let stream = &self.streams[index];
        if stream.due_ns != at_ns {
            return None;
        }
        let down = stream.links[1] as usize;
        match step {
            PrefetchPass::Second => {
                prefetch(&self.links, down);
                prefetch(&self.levels, down);
                prefetch_all(&self.links[node].flows);
                self.queues.prefetch(stream.queue);
                if let Some((windows, progress)) = self.control.as_deref() {
                    windows.prefetch(node, &progress[index]);
                }
            }
            PrefetchPass::Third => {
                prefetch_all(&self.links[down].flows);
                self.prefetch_rivals(node);
            }
            _ => self.prefetch_rivals(down),
        }
        (step == PrefetchPass::Second).then_some(stream.message.to.index())
    }

    /// A full link will recompute its shares.
    #[inline(always)]
    fn prefetch_rivals(&self, link: usize) {
        if self.levels[link] < self.links[link].bits_per_ns {
            self.prefetch_streams_of(link);
        }
    }

    #[inline(always)]
    pub(super) fn prefetch_streams_of(&self, link: usize) {
        for flow in &self.links[link].flows {
            prefetch(&self.streams, flow.stream as usize);
            prefetch(&self.links, flow.other as usize);
        }
    }

    /// Streams to these nodes are about to begin.
    #[inline(always)]
    pub fn prefetch_receivers(&self, nodes: &[u32]) {
        let downlinks = || nodes.iter().map(|node| (node + self.nodes) as usize);
        downlinks().for_each(|link| prefetch(&self.links, link));
        downlinks().for_each(|link| prefetch_all(&self.links[link].flows));
    }

    /// A datagram is about to reach a node.
    #[inline(always)]
    pub fn prefetch_downlink(&self, node: usize) {
        prefetch(&self.links, node + self.nodes as usize);
    }

    /// A node may send, which interrupts its streams or queues behind them.
    #[inline(always)]
    pub fn prefetch_sender(&self, node: usize, step: PrefetchPass) {
        match step {
            PrefetchPass::First => prefetch(&self.links, node),
            PrefetchPass::Second => prefetch_all(&self.links[node].flows),
            PrefetchPass::Third => self.links[node]
                .flows
                .iter()
                .for_each(|flow| prefetch_wide(&self.streams, flow.stream as usize)),
            PrefetchPass::Fourth => {}
        }
    }
}
