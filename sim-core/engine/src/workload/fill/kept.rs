//! The series of transactions that runs with different gas limits share, as those of a search do. This cache never affects a result.

use crate::execution::series::TxSeries;
use sim_model::kernel::sorted::SortedMap;
use std::sync::{Arc, Mutex, PoisonError};

/// The maximum number of cached transactions, at about 4 kB each.
const TRANSACTIONS_MAX: usize = 64_000;
/// A series is evicted after this many uses of others.
const IDLE_MAX: u32 = 512;

#[derive(Debug, Default)]
struct CacheEntry {
    /// Threads wait only for the series that they need.
    series: Arc<Mutex<Option<TxSeries>>>,
    transactions: usize,
    /// The uses of others since its last one.
    idle: u32,
}

/// Series by name. One is kept from its second use on, because most runs have a single gas limit.
#[derive(Debug, Default)]
pub(in crate::workload) struct KeptSeries(Mutex<SortedMap<String, CacheEntry>>);

impl KeptSeries {
    /// Lets `work` continue the series of this name, or else a new one.
    pub(super) fn with<T>(
        &self,
        name: &str,
        new: impl FnOnce() -> TxSeries,
        work: impl FnOnce(&mut TxSeries) -> T,
    ) -> T {
        // A panic elsewhere loses a series, and leaves none half extended.
        let all = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (is_known, place) = {
            let mut all = all();
            all.retain(|key, kept| {
                kept.idle = if key == name { 0 } else { kept.idle + 1 };
                kept.idle < IDLE_MAX
            });
            (all.contains_key(name), Arc::clone(&all.entry(name.to_owned()).or_default().series))
        };
        let mut place = place.lock().unwrap_or_else(PoisonError::into_inner);
        let mut series = place.take().unwrap_or_else(new);
        let result = work(&mut series);
        let mut all = all();
        let others =
            all.iter().filter(|(key, _)| *key != name).map(|(_, kept)| kept.transactions).sum::<usize>();
        // A search returns to its series in turn, so dropping the oldest for a new one would lose each before its next use.
        let stays = is_known && others + series.len() <= TRANSACTIONS_MAX;
        all.entry(name.to_owned()).or_default().transactions = if stays { series.len() } else { 0 };
        *place = stays.then_some(series);
        result
    }
}
