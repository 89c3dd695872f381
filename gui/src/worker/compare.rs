//! Runs side by side. The current simulation is suspended during a comparison, and resumed after it.

use super::Report;
use super::run::{Live, Runner, stopped};
use sim_core::live::divergence::{Act, Before, Diverged, different_block};
use sim_core::live::frame::Busy;
use sim_core::{Model, SimTime};
use std::sync::atomic::Ordering;
use std::time::Duration;
use web_time::Instant;

/// Nanoseconds per second.
const SECOND: u64 = 1_000_000_000;

impl Runner {
    /// Suspends the current simulation and runs others up to `until_ns`. If they are refused, it is resumed.
    pub(super) async fn compare(
        &mut self,
        models: Vec<Model>,
        generation: u64,
        until_ns: u64,
    ) -> Result<(), String> {
        let (before, playing) = (self.generation, self.playing);
        if self.aside.is_none() {
            self.aside = self.live.take();
        }
        if self.set_up(models, generation) {
            self.run_to(until_ns, "Catching up to the current time").await?;
            self.playing = playing;
            self.resume();
        } else {
            (self.live, self.generation) = (self.aside.take(), before);
        }
        self.publish(None);
        Ok(())
    }

    /// Resumes the suspended simulation.
    pub(super) fn end_comparison(&mut self, generation: u64) {
        if let Some(aside) = self.aside.take() {
            self.live = Some(aside);
        }
        (self.generation, self.playing) = (generation, false);
    }

    /// Goes to the first moment at which an arm diverges from the baseline, and reports it.
    pub(super) async fn find_divergence(&mut self, arm: usize) -> Result<(), String> {
        self.playing = false;
        self.settle()?;
        let known = |live: &Live| live.runs.divergence(arm);
        if self.live.as_ref().is_none_or(|l| arm == 0 || arm >= l.runs.runs().len()) {
            return Ok(());
        }
        // Run until a second differs.
        while let Some(live) = &self.live
            && known(live).is_none()
            && !live.runs.is_finished()
        {
            let (now_ns, end_ns) = (live.runs.now().0, live.runs.end().0);
            self.advance(now_ns + SECOND / 4, Instant::now() + Duration::from_millis(8))?;
            let share = now_ns as f32 / end_ns.max(1) as f32;
            self.publish_if_due(Some(Busy {
                what: "Looking for the first difference".to_owned(),
                share: Some(share),
            }));
            super::host::listen().await;
            if self.shared.cancel.swap(false, Ordering::Relaxed) || self.gone {
                return Ok(());
            }
        }
        let Some(coarse) = self.live.as_ref().and_then(known) else {
            let _ = self.outbox.send(Report::Diverged { arm, found: None });
            return Ok(());
        };
        // Everything was equal a second earlier, so search from there in ever shorter steps.
        let equal_ns = coarse.second.saturating_sub(1) * SECOND;
        self.seek(equal_ns, true).await?;
        let Some(live) = &mut self.live else { return Ok(()) };
        if live.runs.now().0 != equal_ns {
            return Ok(());
        }
        let until = SimTime(coarse.second * SECOND + 1);
        let shared = &self.shared;
        let go_on = |_| !shared.cancel.swap(false, Ordering::Relaxed);
        let Some(parting) = live.runs.parting(arm, until, go_on).map_err(stopped)? else {
            return self.seek(equal_ns, true).await;
        };
        let node = parting.nodes.first().copied().unwrap_or(0);
        self.seek(parting.at_ns, true).await?;
        let before = self.live.as_ref().map(|live| Before::new(&live.runs, arm, node));
        self.seek(parting.at_ns + 1, false).await?;
        let Some(live) = &self.live else { return Ok(()) };
        let comparable = live.runs.now().0 == parting.at_ns + 1;
        let cause = before.filter(|_| comparable).and_then(|before| before.cause(&live.runs, parting.at_ns));
        let block = match cause.as_ref().map(|cause| cause.act) {
            Some(Act::Published(key) | Act::Received(key) | Act::Executed(key)) => Some(key),
            _ => different_block(&live.runs, arm, node),
        };
        let (second, at_ns, nodes) = (coarse.second, parting.at_ns, parting.nodes);
        let diverged = Diverged { second, at_ns, nodes, block, cause };
        let _ = self.outbox.send(Report::Diverged { arm, found: Some(diverged) });
        Ok(())
    }
}
