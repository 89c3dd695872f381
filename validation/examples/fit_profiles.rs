//! Repeats the fit of the profiles that follow the trie, and prints their fitted costs and all figures.
//!
//! Each cost is solved by bisection for the one figure that determines it. The costs depend on each other a little, so all are
//! solved again for several rounds.

use anyhow::Result;
use sim_model::execution::profile::PRICE_MAX_PS;
use validation::checks::published::{self, Figure, Profiles};

const ROUNDS: usize = 5;

fn set(profiles: &mut Profiles, name: &str, entries: &[&str], value: u64) {
    let profile = profiles.get_mut(name).expect("a built-in profile");
    profile.unit_ps.extend(entries.iter().map(|entry| ((*entry).to_owned(), value)));
}

/// The value that best matches a figure, to within 0.1 %.
fn solved(figure: &Figure, name: &str, entries: &[&str], mut profiles: Profiles) -> u64 {
    let current_ps = profiles[name].unit_ps[entries[0]];
    let mut error = |value| {
        set(&mut profiles, name, entries, value);
        (figure.simulated)(&profiles) - figure.published
    };
    let (mut low, mut high) = (1, PRICE_MAX_PS);
    let rises = error(high) > error(low);
    while high - low > 1 + low / 1_000 {
        let middle = ((low as f64 * high as f64).sqrt() as u64).max(low + 1);
        *(if (error(middle) < 0.0) == rises { &mut low } else { &mut high }) = middle;
    }
    // Of equally good values, such as batches that are smaller than the number of cores, the profile's own stays.
    [current_ps, low, high]
        .into_iter()
        .map(|value| (error(value).abs(), value))
        .min_by(|a, b| a.0.total_cmp(&b.0))
        .map_or(current_ps, |best| best.1)
}

fn main() -> Result<()> {
    let (mut profiles, figures) = (published::profiles()?, published::figures()?);
    for _ in 0..ROUNDS {
        for figure in &figures {
            if let Some((name, entries)) = &figure.fits {
                let value = solved(figure, name, entries, profiles.clone());
                set(&mut profiles, name, entries, value);
            }
        }
        for (name, other, entries) in published::borrowed() {
            let value = profiles[&other].unit_ps[entries[0]];
            set(&mut profiles, &name, entries, value);
        }
    }
    for Figure { case, published, fits, simulated, .. } in &figures {
        let fitted = |(name, entries): &(String, &[&str])| {
            format!(": {entries:?} = {}", profiles[name].unit_ps[entries[0]])
        };
        println!(
            "{case}: {:.2} against {published:.2}{}",
            simulated(&profiles),
            fits.as_ref().map(fitted).unwrap_or_default()
        );
    }
    Ok(())
}
