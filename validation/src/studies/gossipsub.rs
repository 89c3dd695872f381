//! The study `gossipsub`: Lightcone against the real `libp2p-gossipsub`, and the experiments that locate its misses.

mod published;
mod set_ups;

use super::{Lab, Results, Study, table};
use crate::reference::gossipsub::{Case, Figures, run};
use crate::reference::job::Job;
use crate::reference::{Links, simulate};
use anyhow::{Result, ensure};
use sim_core::Model;
use std::sync::Mutex;

/// The largest errors of the median, the p95 and the duplicates that count as agreement.
const BANDS: Figures = [0.15, 0.25, 0.2];
/// The graphs of the seeds 401 to 431 and 601 to 620 were used in the development of the model.
const FIRST_SEED: u64 = 701;

/// The largest messages come first.
fn grid() -> Vec<Case> {
    let all = [Links::Even, Links::Fast, Links::Mixed];
    let mut cases: Vec<Case> = [8_000, 2_000, 500, 100]
        .into_iter()
        .flat_map(|size| all.map(|links| Case::new(links, size)))
        .collect();
    let burst = |links, burst, kilobytes| Case { burst, kilobytes, ..Case::new(links, burst * kilobytes) };
    cases.extend([
        burst(Links::Even, 16, 128),
        burst(Links::Mixed, 16, 128),
        burst(Links::Fast, 32, 16),
        Case { kilobytes: 100, beside_kilobytes: Some(500), ..Case::new(Links::Even, 500) },
        Case { beside_kilobytes: Some(100), ..Case::new(Links::Mixed, 500) },
        Case { nodes: 60, messages: 20, interval_ms: 100, ..Case::new(Links::Even, 64) },
        Case::new(Links::Fast, 10),
        Case::new(Links::Mixed, 10),
    ]);
    cases.into_iter().zip(FIRST_SEED..).map(|(case, seed)| Case { seed, ..case }).collect()
}

fn name(case: &Case) -> String {
    let details = [
        (case.burst > 1).then(|| format!(", {} at once", case.burst)),
        case.beside_kilobytes.map(|kilobytes| format!(", beside a topic of {kilobytes} kB")),
        (case.interval_ms < 1_000).then(|| format!(", every {} ms", case.interval_ms)),
    ];
    let (links, details) =
        (format!("{:?}", case.links).to_lowercase(), String::from_iter(details.into_iter().flatten()));
    format!("{} kB, {} nodes, {links} links{details}", case.kilobytes, case.nodes)
}

fn ratios(simulated: Figures, reference: Figures) -> Figures {
    std::array::from_fn(|at| simulated[at] / reference[at])
}

fn agrees(ratios: &Figures) -> bool {
    ratios.iter().zip(BANDS).all(|(ratio, band)| (ratio - 1.0).abs() <= band)
}

fn written(ratios: &Figures) -> String {
    let text = ratios.map(|ratio| format!("{ratio:.2}")).join(" / ");
    if agrees(ratios) { text } else { format!("**{text}**") }
}

/// A case in the reference, with a change to its job.
fn real(lab: &Lab, case: &Case, change: impl Fn(&mut Job)) -> Result<(Figures, f64)> {
    let mut job = case.job(&simulate(&case.model(&[])?)?)?;
    change(&mut job);
    let outcome = run(&job, &lab.runs)?;
    Ok((case.real(&job, &outcome)?, outcome.mesh_degree))
}

fn simulated(case: &Case, set: &[&str]) -> Result<Figures> {
    case.simulated(&simulate(&case.model(set)?)?)
}

/// Maps cases on two threads. Only one thread begins with the first cases, whose reference takes up to 12 GB.
fn each<C: Sync, T: Send>(lab: &Lab, cases: &[C], work: impl Fn(&C) -> Result<T> + Sync) -> Result<Vec<T>> {
    let (left, done) = (Mutex::new(cases.iter().enumerate()), Mutex::new(Vec::new()));
    let next = &|thread: usize| {
        let mut left = left.lock().expect("no thread panics");
        if thread == 0 { left.next() } else { left.next_back() }
    };
    std::thread::scope(|scope| {
        let (work, done) = (&work, &done);
        for thread in 0..lab.jobs.get().min(2) {
            scope.spawn(move || {
                while let Some((at, case)) = next(thread) {
                    let result = work(case);
                    done.lock().expect("no thread panics").push((at, result));
                }
            });
        }
    });
    let mut done = done.into_inner().expect("no thread panics");
    done.sort_by_key(|(at, _)| *at);
    done.into_iter().map(|(_, result)| result).collect()
}

/// For each case that does not agree: how far the reference moves with its seed, and the error with buffers that never overflow.
fn misses(lab: &Lab, cases: &[Case]) -> Result<String> {
    let rows = each(lab, cases, |case| {
        let (first, _) = real(lab, case, |_| {})?;
        let (second, _) = real(lab, case, |job| job.seed += 1_000)?;
        let (deep, _) = real(lab, case, |job| job.network.buffer_ns = 10_000_000_000)?;
        let errors = [
            ratios(simulated(case, &[])?, first),
            ratios(second, first),
            ratios(simulated(case, &["network.connections.buffer=10 s"])?, deep),
        ];
        Ok([name(case)].into_iter().chain(errors.iter().map(written)).collect())
    })?;
    Ok(table(
        &["case", "Lightcone", "the reference with another seed", "Lightcone, with buffers of 10 s in both"],
        rows,
    ))
}

/// The cheapest cases again, with meshes that the real nodes choose themselves.
fn own_meshes(lab: &Lab) -> Result<String> {
    let cases: Vec<Case> = grid()
        .into_iter()
        .filter(|case| case.kilobytes == 10 || case.nodes == 200 && case.links == Links::Even)
        .collect();
    let rows = each(lab, &cases, |case| {
        let (reference, degree) = real(lab, case, |job| job.first_mesh = None)?;
        Ok(vec![name(case), format!("{degree:.1}"), written(&ratios(simulated(case, &[])?, reference))])
    })?;
    Ok(table(&["case", "mean mesh degree in the reference", "Lightcone"], rows))
}

pub(super) struct Gossipsub;

impl Study for Gossipsub {
    fn name(&self) -> &'static str {
        "gossipsub"
    }

    fn samples(&self, _: &Lab) -> Result<Vec<Model>> {
        grid().iter().map(|case| case.model(&[])).collect()
    }

    fn run(&self, lab: &Lab) -> Result<Results> {
        let cases = grid();
        let comparisons = each(lab, &cases, |case| {
            let (reference, _) = real(lab, case, |_| {})?;
            let [cold, warm] = [simulated(case, &[])?, simulated(case, &["network.connections.cold=false"])?];
            Ok((reference, [cold, warm].map(|figures| ratios(figures, reference))))
        })?;
        ensure!(
            comparisons.iter().all(|(reference, _)| reference[2] > 1.0),
            "the reference's meshes have not formed"
        );
        let rows = cases.iter().zip(&comparisons).map(|(case, ([median, p95, duplicates], [cold, warm]))| {
            vec![
                name(case),
                format!("{median:.0} / {p95:.0} / {duplicates:.1}"),
                written(cold),
                written(warm),
            ]
        });
        let columns = ["case", "reference: median / p95 in ms / duplicates", "Lightcone", "Lightcone, warm"];
        let summary = ["cold, as in the reference", "warm"].into_iter().enumerate().map(|(start, name)| {
            let all = || comparisons.iter().map(|(_, ratios)| ratios[start]);
            let worst = |at: usize| {
                format!("{:.2}", all().map(|ratios| ratios[at].max(1.0 / ratios[at])).fold(1.0, f64::max))
            };
            let within = format!("{} of {}", all().filter(agrees).count(), cases.len());
            [name.to_owned(), within].into_iter().chain((0..BANDS.len()).map(worst)).collect()
        });
        let totals = [
            "connections start",
            "cases that agree",
            "largest error of the median",
            "of the p95",
            "of the duplicates",
        ];
        let missed: Vec<Case> = cases
            .iter()
            .zip(&comparisons)
            .filter(|(_, (_, [cold, _]))| !agrees(cold))
            .map(|(case, _)| *case)
            .collect();
        let parts = [
            ("summary", table(&totals, summary)),
            ("grid", table(&columns, rows)),
            ("misses", misses(lab, &missed)?),
            ("own-meshes", own_meshes(lab)?),
            ("set-ups", set_ups::compared(lab)?),
            ("mainnet", published::mainnet()?),
            ("emulations", published::emulations()?),
        ];
        Ok(Results {
            parts: parts.map(|(marker, text)| (marker.to_owned(), text)).into(),
            seeds: "Each case has a graph and a seed of its own, so the spread over the cases is the measure of the error. `.ci/gossipsub` \
                    builds the reference, and names it in `LIGHTCONE_GOSSIPSUB`."
                .to_owned(),
            ..Results::default()
        })
    }
}
