//! A node's cores and speed, and what scheduling on them costs.

use crate::execution::params::ExecutionPlan;
use crate::net::params::HardwareClass;

/// Parts per million in one.
pub const PPM: u64 = 1_000_000;

/// The cores a block runs on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Machine {
    /// Cores used, at least 1.
    pub cores: u32,
    /// Speed of one core relative to the profile's reference core, parts per million.
    pub speed_ppm: u64,
}

impl Machine {
    /// A machine of a hardware class under a plan: the plan's cores, else the class's; the product of both
    /// speeds, rounded to the nearest ppm and at least 1.
    pub fn of(plan: &ExecutionPlan, class: &HardwareClass) -> Self {
        let product = u128::from(plan.speed_ppm) * u128::from(class.speed_ppm);
        let speed = (product + u128::from(PPM / 2)) / u128::from(PPM);
        Self {
            cores: plan.cores.unwrap_or(class.cores).max(1),
            speed_ppm: u64::try_from(speed).unwrap_or(u64::MAX).max(1),
        }
    }
}

/// What scheduling costs on the reference core, ps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Costs {
    /// Handing one task to a core.
    pub dispatch_ps: u64,
    /// What versioned memory adds to one read or write of an execution.
    pub versioned_access_ps: u64,
    /// Validating one read.
    pub validate_read_ps: u64,
    /// Committing one write in order.
    pub commit_write_ps: u64,
    /// Speed of each core when n are busy, parts per million, for n = 1, 2, ...; the last repeats. Every
    /// entry is in 1..=1_000_000. Empty: full speed.
    pub core_efficiency_ppm: Vec<u64>,
}

impl Costs {
    /// The ideal machine: scheduling is free, and cores do not slow each other down.
    pub const FREE: Self = Self {
        dispatch_ps: 0,
        versioned_access_ps: 0,
        validate_read_ps: 0,
        commit_write_ps: 0,
        core_efficiency_ppm: Vec::new(),
    };

    /// Speed of each core when `busy` cores are busy, parts per million.
    #[inline]
    pub fn efficiency_ppm(&self, busy: usize) -> u64 {
        let last = self.core_efficiency_ppm.len().saturating_sub(1);
        self.core_efficiency_ppm.get(busy.saturating_sub(1).min(last)).copied().unwrap_or(PPM)
    }
}

/// Time for work at a speed, rounded up.
#[inline]
pub fn stretch(work_ps: u64, speed_ppm: u64) -> u64 {
    if speed_ppm == PPM {
        return work_ps;
    }
    let time = (u128::from(work_ps) * u128::from(PPM)).div_ceil(u128::from(speed_ppm.max(1)));
    u64::try_from(time).unwrap_or(u64::MAX)
}
