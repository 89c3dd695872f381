//! Today's effective number of rollups, divided among its causes by their Shapley values.

use super::cells::{Case, Solved, load, solve};
use crate::studies;
use crate::studies::frontier::SEEDS;
use crate::studies::{Lab, with_interval};
use anyhow::Result;

const SCENARIO: &str = "todays-rollups";

/// What removing a cause takes away, as a mean over all orders of removal. The bits of a value's position are the causes that are gone.
fn shapley(values: &[f64], cause: usize) -> f64 {
    let (causes, factorial) = (values.len().ilog2(), |n: u32| (1..=n).map(f64::from).product::<f64>());
    let effect = |gone: usize| {
        let orders = factorial(gone.count_ones()) * factorial(causes - 1 - gone.count_ones());
        orders * (values[gone] - values[gone | 1 << cause])
    };
    (0..values.len()).filter(|gone| gone >> cause & 1 == 0).map(effect).sum::<f64>() / factorial(causes)
}

pub(super) fn table(lab: &Lab, causes: &[Case]) -> Result<String> {
    let subsets: Vec<usize> = (0..1 << causes.len()).collect();
    let cells = solve(lab, &subsets, |gone, seed| {
        let removed = causes.iter().enumerate().filter(|(at, _)| gone >> at & 1 == 1);
        let set: Vec<_> = [format!("seed={seed}")]
            .into_iter()
            .chain(removed.flat_map(|(_, cause)| cause.change.clone()))
            .collect();
        let mut model = load(lab, SCENARIO, &set)?;
        model.continue_from(&load(lab, SCENARIO, &set[..1])?);
        Ok(model)
    })?;
    let of_seed = |seed| cells.iter().map(|cell| Some(Solved::rollups(cell.seeds().get(seed)?))).collect();
    let by_seed: Vec<Vec<f64>> = (0..SEEDS.len()).filter_map(of_seed).collect();
    let (all, text) = (cells.len() - 1, |gone: usize| cells[gone].text(Solved::rollups));
    let rows = causes.iter().enumerate().map(|(at, cause)| {
        let sustained: Vec<f64> = by_seed.iter().map(|values| shapley(values, at)).collect();
        vec![cause.name.clone(), with_interval(&sustained), text(1 << at), text(all ^ 1 << at)]
    });
    let table =
        studies::table(&["cause", "rollups that it sustains", "rollups without it", "with it alone"], rows);
    let failed =
        cells.iter().filter_map(|cell| Some(format!(" In one combination, {}.", cell.0.as_ref().err()?)));
    Ok(format!(
        "{table}\nThere are {} rollups with all causes, and {} with none.{}",
        text(0),
        text(all),
        failed.collect::<String>()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_share_what_only_they_together_sustain() {
        // The first sustains 1 alone, and the other two 3 together.
        let values = [5.0, 4.0, 2.0, 1.0, 2.0, 1.0, 2.0, 1.0];
        assert_eq!([0, 1, 2].map(|cause| shapley(&values, cause)), [1.0, 1.5, 1.5]);
    }
}
