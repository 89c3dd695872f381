//! Parts of a study that search for the fewest rollups that serve a demand, in the scenario `how-many-rollups`.

mod map;

use super::{Files, Lab, table};
use anyhow::{Result, bail};
use serde::Deserialize;
use sim_core::observe::format::{count, three_digits};
use sim_core::observe::metrics::{self, Missing};
use sim_core::observe::saturation::RollupBottleneck;
use sim_core::scenario::plan::Plan;
use sim_core::scenario::{Changes, Scenario};
use sim_core::sweep::find::{self, Asked, Extras, Open, Progress, Question, Reading, page};

const NAME: &str = "how-many-rollups";
/// The demand of the scenario, tx/s.
const SIMULATED: f64 = 500.0;
const SERVED: [&str; 2] = ["soft_p95 <= 4 s", "follower_lag_p95 <= 4 s"];
const SHOWN: [&str; 5] =
    ["action_cost", "action_gas_cost", "action_data_cost", "action_slippage_cost", "action_waiting_cost"];

/// A demand and the machines that are to serve it.
#[derive(Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
struct Point {
    /// Transactions per second.
    demand: f64,
    speed: f64,
    /// The followers' downlink.
    mbps: f64,
}

impl Point {
    /// The keys that simulate it at this rate: machines are slowed down by the same factor as the demand.
    fn at(self, rate: f64) -> String {
        let scale = rate / self.demand;
        format!(
            r#""rollups.0.demand.rate": "{rate} tx/s", "rollups.0.execution.speed": {:.6}, "rollups.0.follower.down": "{:.0} bit/s""#,
            self.speed * scale,
            self.mbps * 1e6 * scale
        )
    }
}

/// The keys that simulate a point at this rate, followed by `more`. Accounts, gas and blobs grow with the rate.
fn keys(point: Point, rate: f64, more: &[String]) -> String {
    let times = rate / SIMULATED;
    let grown = format!(
        r#""rollups.0.demand.accounts": {}, "rollups.0.gas_limit": "{} Mgas", "chain.blobs": (target: {}, max: {})"#,
        10_000.0 * times,
        200.0 * times,
        14.0 * times,
        21.0 * times
    );
    let grown = (times > 1.0).then_some(grown);
    [&[point.at(rate)], grown.as_slice(), more].concat().join(", ")
}

/// The fewest rollups of a case.
struct Fewest {
    /// The number and its interval; `None` if no number in the range serves the demand.
    count: Option<[u64; 3]>,
    /// Why one fewer, or the most that were tried, does not.
    bottleneck: Option<RollupBottleneck>,
    cause: String,
    /// [`SHOWN`] at that number.
    costs: Vec<Reading>,
}

impl Fewest {
    fn number(&self) -> String {
        match self.count {
            None => "none".to_owned(),
            Some([count, low, high]) if low == high => count.to_string(),
            Some([count, low, high]) => format!("{count} ({low} to {high})"),
        }
    }

    /// One of the costs with its interval.
    fn cost(&self, part: usize) -> String {
        let Some(cost) = self.costs.get(part) else { return String::new() };
        match cost.bounds {
            Some(own) => metrics::at(cost.metric).format_interval(own.mean, own.ends),
            None => cost.value.err().map_or("", Missing::word).to_owned(),
        }
    }

    /// The cost of an action in the unit of the CSV file's column.
    fn cost_micro_eth(&self) -> String {
        let written = |gwei: f64| three_digits(gwei / 1e3);
        match self.costs.first().map(|cost| cost.value) {
            Some(Ok(cost)) => format!("{} ± {}", written(cost.mean), written(cost.half.unwrap_or(0.0))),
            _ => self.cost(0),
        }
    }

    fn row(&self, name: &str) -> Vec<String> {
        let costs = (0..SHOWN.len()).map(|part| self.cost(part));
        [name.to_owned(), self.number(), self.cause.clone()].into_iter().chain(costs).collect()
    }
}

const COLUMNS: [&str; 8] = [
    "",
    "fewest rollups",
    "bottleneck with fewer",
    "cost per action",
    "gas",
    "L1 data",
    "pool fees and slippage",
    "waiting",
];

/// The changes that make these cases the arms of the scenario.
fn arms(cases: &[String], set: &[String]) -> Changes {
    let arms: Vec<String> =
        cases.iter().enumerate().map(|(n, keys)| format!(r#"("{n}", {{ {keys} }})"#)).collect();
    let compare = format!("compare=[{}]", arms.join(", "));
    Changes { set: set.iter().cloned().chain([compare]).collect(), ..Changes::default() }
}

/// The fewest rollups, from `least` to `most`, with which each case meets the conditions.
fn fewest(lab: &Lab, seeds: u32, cases: &[String], (least, most): (u32, u32)) -> Result<Vec<Fewest>> {
    let asked = Asked {
        field: format!("rollups.0.count={least}..{most}"),
        until: SERVED.iter().map(ToString::to_string).collect(),
        along: Vec::new(),
        changes: arms(cases, &[]),
        replications: seeds,
        precision_ppm: 50_000,
    };
    let mut extras = Extras::default();
    extras.show = SHOWN.map(str::to_owned).into();
    let mut question = Question::read_with(&lab.scenario(NAME), &asked, &extras)?;
    // The scenario as it is, which is no case.
    question.arms.remove(0);
    let store = page::open(&lab.runs.join(NAME))?;
    let found = |answer: find::Answer| match answer.limit {
        Ok(limit) if !limit.is_greatest => {
            let (count, low, high) = limit.ends();
            let whole = |end: Option<f64>| end.unwrap_or(count).round().max(1.0) as u64;
            let cause = limit.of_rollups.map_or("", RollupBottleneck::name).to_owned();
            let count = Some([count as u64, whole(low), whole(high)]);
            Ok(Fewest { count, bottleneck: limit.of_rollups, cause, costs: limit.shown })
        }
        Err(Open::Nowhere(_)) => {
            let cause =
                answer.notes.iter().rfind(|note| note.contains("bottleneck")).cloned().unwrap_or_default();
            Ok(Fewest { count: None, bottleneck: None, cause, costs: Vec::new() })
        }
        other => bail!("{}: no fewest number from {least} to {most}: {other:?}", cases[answer.cell.arm]),
    };
    find::answer(&question, &store, lab.jobs, &Progress::default(), &|| 0.0)?.into_iter().map(found).collect()
}

/// The plans of these cases, shortened for a fingerprint.
fn samples(lab: &Lab, cases: &[String], shorter: &[String]) -> Result<Vec<Plan>> {
    Ok(Scenario::load_with(lab.scenario(NAME), &arms(cases, shorter))?.arms)
}

/// A table of the fewest rollups of each design.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Designs {
    seeds: u32,
    point: Point,
    rows: Vec<Design>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Design {
    name: String,
    /// The demand that is simulated, tx/s.
    rate: f64,
    /// The minimum and maximum number of rollups that are tried.
    range: (u32, u32),
    /// Further changes, each written as an entry of an arm.
    #[serde(default)]
    keys: Vec<String>,
}

impl Designs {
    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Plan>> {
        let cases: Vec<String> = self.rows.iter().map(|row| keys(self.point, SIMULATED, &row.keys)).collect();
        samples(lab, &cases, shorter)
    }

    pub fn table(&self, lab: &Lab) -> Result<String> {
        let row = |design: &Design| {
            let case = keys(self.point, design.rate, &design.keys);
            Ok(fewest(lab, self.seeds, &[case], design.range)?.remove(0).row(&design.name))
        };
        let rows: Vec<Vec<String>> = self.rows.iter().map(row).collect::<Result<_>>()?;
        let Point { demand, speed, mbps } = self.point;
        Ok(format!(
            "{}\nThe demand is {} tx/s, the execution speed {speed}x and the followers' downlink {mbps} Mbit/s. Each row has {} seeds.",
            table(&COLUMNS, rows),
            count(demand as u64),
            self.seeds
        ))
    }
}

/// A map of the fewest rollups over execution speed and the followers' bandwidth, for each demand.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RollupMap {
    seeds: u32,
    /// Transactions per second, each with the rate that is simulated and the maximum number of rollups that is tried.
    demands: Vec<(u64, f64, u32)>,
    speeds: Vec<f64>,
    /// The followers' downlinks, Mbit/s.
    bandwidths: Vec<f64>,
}

impl RollupMap {
    /// The cells of one demand's map, row by row.
    fn points(&self, demand: u64) -> Vec<Point> {
        let point = |mbps: f64, speed: f64| Point { demand: demand as f64, speed, mbps };
        self.bandwidths
            .iter()
            .flat_map(|&mbps| self.speeds.iter().map(move |&speed| point(mbps, speed)))
            .collect()
    }

    /// The last cell of each demand.
    pub fn samples(&self, lab: &Lab, shorter: &[String]) -> Result<Vec<Plan>> {
        let last = self.demands.iter().filter_map(|(demand, ..)| self.points(*demand).pop());
        samples(lab, &last.map(|point| keys(point, SIMULATED, &[])).collect::<Vec<_>>(), shorter)
    }

    /// Writes the figure and the CSV file, and returns a table of the rates that were simulated.
    pub fn part(&self, lab: &Lab, files: &mut Files) -> Result<String> {
        let (mut maps, mut csv) =
            (Vec::new(), "tx_per_second,speed,downlink_mbps,rollups,bottleneck,cost_micro_eth\n".to_owned());
        for &(demand, rate, most) in &self.demands {
            let points = self.points(demand);
            let cases: Vec<String> = points.iter().map(|point| keys(*point, rate, &[])).collect();
            let found = fewest(lab, self.seeds, &cases, (1, most))?;
            for (Point { speed, mbps, .. }, own) in points.into_iter().zip(&found) {
                csv += &format!(
                    "{demand},{speed},{mbps},{},\"{}\",{}\n",
                    own.number(),
                    own.cause,
                    own.cost_micro_eth()
                );
            }
            maps.push((format!("{} tx/s", count(demand)), found));
        }
        files.extend([(format!("{NAME}.svg"), map::svg(self, &maps)), (format!("{NAME}.csv"), csv)]);
        let row = |&(demand, rate, most): &(u64, f64, u32)| {
            vec![count(demand), count(rate as u64), format!("1 to {most}")]
        };
        Ok(table(&["demand, tx/s", "simulated at, tx/s", "rollups tried"], self.demands.iter().map(row)))
    }
}
