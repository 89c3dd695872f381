//! Cost profiles, by name or from a file.

use crate::failure::Failure;
use sim_core::Library;
use sim_model::execution::params::CostProfile;
use std::path::Path;

/// Whatever a profile's `base` can name, or a file in the same format.
pub fn profile(name: &str) -> Result<CostProfile, Failure> {
    if let Some(built_in) = sim_model::execution::profile::base(name) {
        return Ok(built_in);
    }
    Library::of(Path::new(name).file_name().map_or(Path::new(""), Path::new)).cost_profile(name).map_err(
        |missing| {
            let known = if missing.allowed.is_empty() {
                String::new()
            } else {
                format!("; there are {}", missing.allowed.join(", "))
            };
            Failure::BadInput(format!("{}{known}", missing.problem))
        },
    )
}

/// The median and the p90 of the relative prediction errors, in words.
pub fn errors_in_words(predicted_over_measured: &[f64]) -> String {
    let mut errors: Vec<f64> = predicted_over_measured.iter().map(|ratio| (ratio - 1.0).abs()).collect();
    errors.sort_by(f64::total_cmp);
    let rank = |share: f64| errors.get(((errors.len() as f64 * share).ceil() as usize).saturating_sub(1));
    match (rank(0.5), rank(0.9)) {
        (Some(half), Some(most)) => {
            format!("median error {:.0} %, p90 {:.0} %", half * 100.0, most * 100.0)
        }
        _ => "nothing to compare".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_are_those_of_a_rank() {
        let ratios: Vec<f64> = (1..=10).map(|n| 1.0 - f64::from(n) / 100.0).collect();
        assert_eq!(errors_in_words(&ratios), "median error 5 %, p90 9 %");
        assert_eq!(errors_in_words(&[1.25]), "median error 25 %, p90 25 %");
        assert_eq!(errors_in_words(&[]), "nothing to compare");
    }
}
