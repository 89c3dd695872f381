//! A downlink that receives streams: the arithmetic of the receiving end.
//!
//! **Captures.** A message is received while it is still being sent, so two equal links cost its transfer time once. It is complete
//! when its last bit has arrived, or later if the link was overloaded. Work is served in the order in which last bits arrive; a message
//! that was in flight while the link was idle, or was slower than the link, has used that time already.
//!
//! **Leaves out.** Messages that have not fully arrived take no bandwidth from those that have. Only [`IDLE_TIMES`] idle periods before
//! the current work are kept. Beyond that, the two with the least work between them, relative to its age, are merged; comparatively
//! short work never separates them. Links shared at both ends ([`MaxMin`](sim_model::net::params::LinkDiscipline::MaxMin)) do not need this
//! arithmetic for large messages.
//!
//! **Checked against.** Times worked out by hand below; all idle times kept, never more than the rate, and first in first
//! out, for random arrivals (`tests/it/net_links.rs`).

/// Idle times that a link remembers.
pub const IDLE_TIMES: usize = 5;

/// The state of a downlink.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Downlink {
    /// All that has arrived is complete from this moment on, ns.
    free_ns: u64,
    /// The latest idle time, ns; what does not fit here is in [`IdleGaps`].
    idle_ns: u32,
    /// The work since then, up to `free_ns`, ns.
    worked_ns: u32,
}

/// Idle times of a link before its latest, [from, until) in ns, oldest first; empty ones come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(align(64))]
pub struct IdleGaps([[u64; 2]; IDLE_TIMES - 1]);

impl IdleGaps {
    /// Appends the latest idle period.
    fn push(&mut self, latest: [u64; 2]) {
        let periods = &mut self.0;
        if periods[0][0] < periods[0][1] {
            // No room: the smallest work between two periods, relative to its age, counts as done before both.
            let next = |place: usize| periods.get(place + 1).unwrap_or(&latest)[0];
            let gap = |place: usize| next(place) - periods[place][1];
            let age = |place: usize| latest[1] - periods[place][1];
            let mut harms = [0.0; IDLE_TIMES - 1];
            for (place, harm) in harms.iter_mut().enumerate() {
                *harm = real(gap(place)) / real(age(place).max(1));
            }
            let least = |best: (usize, f32), other: (usize, f32)| if other.1 < best.1 { other } else { best };
            let (place, _) = harms.into_iter().enumerate().fold((0, f32::INFINITY), least);
            let joined = periods[place][0] + gap(place);
            let mut all = [latest; IDLE_TIMES];
            all[..IDLE_TIMES - 1].copy_from_slice(periods);
            // Selected by index, because a branch on `place` would mostly be mispredicted.
            for (index, kept) in periods.iter_mut().enumerate() {
                *kept = all[index + usize::from(index >= place)];
            }
            periods[place][0] = joined;
            return;
        }
        periods.copy_within(1.., 0);
        periods[IDLE_TIMES - 2] = latest;
    }

    /// Uses idle time from `first_ns` on for `left_ns` of work; returns the time used.
    fn take(&mut self, first_ns: u64, left_ns: u64) -> u64 {
        let mut used_ns = 0;
        for [from, until] in std::mem::take(self).0 {
            let start = from.max(first_ns).min(until);
            let end = until.min(start + left_ns - used_ns);
            used_ns += end - start;
            for part in [[from, start], [end, until]] {
                if part[0] < part[1] {
                    self.push(part);
                }
            }
        }
        used_ns
    }
}

impl Downlink {
    /// All that has arrived is complete from this moment on, ns.
    #[inline]
    pub fn free_ns(&self) -> u64 {
        self.free_ns
    }

    /// Receives a message whose bits arrived from `first_ns` to `last_ns` and occupy the link for `work_ns`. Returns when it
    /// is complete, ns. Calls come in the order of `last_ns`.
    #[inline(always)]
    pub fn take_in(&mut self, earlier: &mut IdleGaps, first_ns: u64, last_ns: u64, work_ns: u64) -> u64 {
        if first_ns >= self.free_ns {
            let idle_ns = first_ns - self.free_ns;
            let joined_ns = u64::from(self.idle_ns) + idle_ns;
            let idle_ns = if self.worked_ns < u32::MAX && u64::from(self.worked_ns) <= joined_ns / NEGLIGIBLE
            {
                // As if that work had been done before both.
                joined_ns
            } else {
                self.set_aside(earlier);
                idle_ns
            };
            self.set(earlier, [first_ns - idle_ns, first_ns], first_ns + work_ns);
        } else {
            self.queue(earlier, first_ns, work_ns);
        }
        last_ns.max(self.free_ns)
    }

    /// The latest idle time, [from, until), ns.
    fn latest(&self) -> [u64; 2] {
        let until_ns = self.free_ns - u64::from(self.worked_ns);
        [until_ns - u64::from(self.idle_ns), until_ns]
    }

    /// Sets the latest idle time and the end of the work that follows it.
    #[inline(always)]
    fn set(&mut self, earlier: &mut IdleGaps, [from_ns, until_ns]: [u64; 2], free_ns: u64) {
        *self = Self { free_ns, idle_ns: short(until_ns - from_ns), worked_ns: short(free_ns - until_ns) };
        if self.idle_ns == u32::MAX || self.worked_ns == u32::MAX {
            self.spill(earlier, [from_ns, until_ns]);
        }
    }

    /// Moves idle time that 32 bits cannot describe to `earlier`: a transfer of many seconds may have used it.
    #[cold]
    #[inline(never)]
    fn spill(&mut self, earlier: &mut IdleGaps, [from_ns, until_ns]: [u64; 2]) {
        self.idle_ns = if self.worked_ns == u32::MAX { 0 } else { u32::MAX / 2 };
        let until_ns = until_ns - u64::from(self.idle_ns);
        if from_ns < until_ns {
            earlier.push([from_ns, until_ns]);
        }
    }

    #[cold]
    #[inline(never)]
    fn set_aside(&mut self, earlier: &mut IdleGaps) {
        let latest = self.latest();
        if latest[0] < latest[1] {
            earlier.push(latest);
        }
    }

    #[inline(never)]
    fn queue(&mut self, earlier: &mut IdleGaps, first_ns: u64, work_ns: u64) {
        let [mut from_ns, until_ns] = self.latest();
        // It ends at least 1 ns after earlier work, which preserves the order.
        let wanted_ns = work_ns.saturating_sub(1);
        let mut used_ns = if first_ns < from_ns { earlier.take(first_ns, wanted_ns) } else { 0 };
        let start_ns = first_ns.max(from_ns);
        let end_ns = until_ns.min(start_ns.saturating_add(wanted_ns - used_ns));
        if end_ns > start_ns {
            used_ns += end_ns - start_ns;
            if start_ns > from_ns {
                earlier.push([from_ns, start_ns]);
            }
            from_ns = end_ns;
        }
        self.set(earlier, [from_ns, until_ns], self.free_ns.saturating_add(work_ns - used_ns));
    }

    /// The link's rate changes at `at_ns`, and the backlog takes as long as `stretched` says. Removes and returns the
    /// idle times so far, oldest first, because they had another rate.
    pub(super) fn change(
        &mut self,
        earlier: &mut IdleGaps,
        at_ns: u64,
        stretched: impl Fn(u64) -> u64,
    ) -> Vec<[u64; 2]> {
        let idle = std::mem::take(earlier).0.into_iter().chain([self.latest(), [self.free_ns, at_ns]]);
        let free_ns = at_ns.saturating_add(stretched(self.free_ns.saturating_sub(at_ns)));
        self.set(earlier, [at_ns; 2], free_ns);
        idle.filter(|[from_ns, until_ns]| from_ns < until_ns).collect()
    }

    /// Forgets what is not complete at `at_ns`.
    pub(super) fn fail(&mut self, at_ns: u64) {
        *self = Self { free_ns: self.free_ns.min(at_ns), ..Self::default() };
    }
}

/// Two idle periods are merged if together they are this many times the work between them.
const NEGLIGIBLE: u64 = 8;

/// A time as a float. Signed numbers convert in one instruction.
fn real(ns: u64) -> f32 {
    ns.min(i64::MAX as u64) as i64 as f32
}

fn short(ns: u64) -> u32 {
    u32::try_from(ns).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    type Line = (Downlink, IdleGaps);

    fn take(line: &mut Line, first_ns: u64, last_ns: u64, work_ns: u64) -> u64 {
        line.0.take_in(&mut line.1, first_ns, last_ns, work_ns)
    }

    #[test]
    fn what_comes_slower_than_the_line_is_complete_with_its_last_bit() {
        let mut line = Line::default();
        // Four at once, each at a quarter of the rate.
        let ends: Vec<u64> = (0..4).map(|_| take(&mut line, 1_000, 1_400, 100)).collect();
        assert_eq!(ends, [1_400; 4]);
        // A fifth is too much.
        assert_eq!(take(&mut line, 1_000, 1_400, 100), 1_500);
    }

    #[test]
    fn what_comes_faster_than_the_line_waits_for_it() {
        let mut line = Line::default();
        assert_eq!(take(&mut line, 0, 20, 100), 100);
        assert_eq!(take(&mut line, 0, 20, 100), 200);
        assert_eq!(take(&mut line, 150, 170, 100), 300);
        assert_eq!(take(&mut line, 500, 520, 100), 600);
    }

    #[test]
    fn small_messages_do_not_hold_up_a_large_one_that_they_overtake() {
        let mut line = Line::default();
        // The large one comes in from 1,000 to 2,000 at a tenth above its own rate; a small one comes in between.
        assert_eq!(take(&mut line, 1_500, 1_501, 1), 1_501);
        assert_eq!(take(&mut line, 1_900, 1_901, 1), 1_901);
        assert_eq!(take(&mut line, 1_000, 2_000, 900), 2_000);
        // Now the link has been busy: the next large one must wait for what it cannot have received before.
        assert_eq!(take(&mut line, 1_000, 2_000, 900), 2_801);
    }

    #[test]
    fn messages_of_many_seconds_wait_for_each_other() {
        let mut line = Line::default();
        let second = 1_000_000_000;
        assert_eq!(take(&mut line, 10 * second, 11 * second, 8 * second), 18 * second);
        assert_eq!(take(&mut line, 10 * second, 12 * second, 8 * second), 26 * second);
        assert_eq!(take(&mut line, 30 * second, 31 * second, second), 31 * second);
    }

    #[test]
    fn nothing_is_complete_before_what_arrived_before_it() {
        let mut line = Line::default();
        let mut last = 0;
        for step in 0..2_000_u64 {
            let arrived = 1_000 + step * 7;
            let end = take(&mut line, arrived - step * 37 % 900, arrived, 1 + step * 13 % 11);
            assert!(end >= arrived && (end > last || end == arrived), "{step}: {end} after {last}");
            last = end;
        }
    }
}
