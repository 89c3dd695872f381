//! Blocks that reached their size or transaction limit before their gas limit.
//!
//! Only the builder knows why it stopped. Result folders and sweeps keep that as a warning of the run, which is read
//! back here.

use super::super::Run;
use super::Limit;
use crate::chain::limits::WARNING_MARK;

/// The limit that a run's warning names, if it is this warning and is about at least half of the blocks.
pub(crate) fn bottleneck(warning: &str) -> Option<Limit> {
    let (shows, setting) = warning.split_once(" (`").filter(|(shows, _)| shows.contains(WARNING_MARK))?;
    let (key, value) = setting.strip_suffix(')')?.split_once("`, ")?;
    let mut counts = shows.split(' ').filter_map(|word| word.parse::<u64>().ok());
    let (limited, measured) = (counts.next()?, counts.next()?);
    (limited >= measured.div_ceil(2)).then(|| Limit {
        key: key.to_owned(),
        value: value.to_owned(),
        shows: shows.to_owned(),
    })
}

pub(super) fn reached(run: &Run<'_>) -> Vec<Limit> {
    run.record.warnings.iter().filter_map(|warning| bottleneck(warning)).collect()
}
