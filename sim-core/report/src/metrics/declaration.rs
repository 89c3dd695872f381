//! The functions with which `built_in.rs` declares metrics: one for each kind and each family, and methods for the rest.

use super::needs::Needs;
use super::{BLOCKS_DECOMPOSED, Kind, Metric, MetricScope, Prominence, Quantity, Source, Value};
use crate::drift::Course;
use crate::economy::EconomySummary;
use crate::measure::ArmSummary;
use crate::precision::Sampling;
use crate::rollup_summary::RollupSummary;
use crate::slots::SlotSummary;
use sim_model::execution::stages::ExecutionStage;
use sim_model::kernel::stats::Distribution;
use sim_model::model::metrics::{Better, Unit};
use sim_model::records::latency::Milestone;
use sim_model::records::record::{Part, Resource};

/// The name of the figure that shows the stages of execution.
pub(crate) const STAGES_FIGURE: &str = "execution-stages";

/// Defines a constant for each `NAME = declaration;`, and `REGISTRY`.
macro_rules! metrics {
    ($($name:ident = $declaration:expr;)*) => {
        #[allow(non_camel_case_types, clippy::upper_case_acronyms)]
        enum Position {
            $($name),*
        }

        $(
            /// A built-in metric, which `docs/metrics.md` defines under its name in lower case.
            pub const $name: &Metric = {
                const NAME: [u8; stringify!($name).len()] = super::declaration::lower_case(stringify!($name));
                &$declaration.named(&NAME, Position::$name as usize)
            };
        )*

        /// All built-in metrics, in the order of the columns of tables.
        pub static REGISTRY: &[Metric] = &[$($name.copied()),*];
    };
}

pub(super) use metrics;

pub(super) const fn lower_case<const N: usize>(name: &str) -> [u8; N] {
    let mut bytes = *name.as_bytes().first_chunk::<N>().expect("N is the length of the name");
    bytes.make_ascii_lowercase();
    bytes
}

/// A metric of any kind. Its label is a singular noun phrase, which fits into "The ... is 5 ms".
pub(super) const fn metric(kind: Kind, unit: Unit, label: &'static str) -> Metric {
    Metric {
        kind,
        unit,
        better: Better::Neither,
        scope: MetricScope::Chain,
        prominence: Prominence::Detail,
        name: "",
        position: 0,
        label,
        meaning: "",
        percent: None,
        needs: Needs::Nothing,
        needs_finality: false,
        may_be_redefined: false,
        is_forecast: false,
        sampling: Sampling::Continuous,
        trials: None,
        figure: None,
        quantities: &[],
        course: None,
        includes: None,
        source: Source::Scenario,
        definition: None,
    }
}

/// A time, of which less is better.
pub(super) const fn time(label: &'static str) -> Metric {
    metric(Kind::Time, Unit::Milliseconds, label).better(Better::Less)
}

/// A share. One of events, and not of amounts, also needs [`Metric::counted`] or [`Metric::per_block`].
pub(super) const fn share(label: &'static str) -> Metric {
    metric(Kind::Share, Unit::Share, label)
}

pub(super) const fn utilisation(label: &'static str) -> Metric {
    metric(Kind::Utilisation, Unit::Share, label)
}

pub(super) const fn rate(unit: Unit, label: &'static str) -> Metric {
    metric(Kind::Rate, unit, label).of_filled_slots()
}

pub(super) const fn level(unit: Unit, label: &'static str) -> Metric {
    metric(Kind::Level, unit, label)
}

/// The times at which blocks reach a milestone at the nodes. Each [`Metric::percentile`] of them is a metric.
pub(super) const fn block_times(label: &'static str, milestone: Milestone) -> Metric {
    time(label).follows(Course::Nodes(milestone)).sourced(Source::Blocks(milestone))
}

/// A percentile of [`block_times`] over the nodes that were up.
pub(super) const fn online(of_all_nodes: &'static Metric) -> Metric {
    Metric {
        prominence: Prominence::Detail,
        source: Source::Online(of_all_nodes),
        definition: None,
        ..*of_all_nodes
    }
}

/// The mean part that a cause has in the time until a block is verified.
pub(super) const fn cause(label: &'static str, part: Part) -> Metric {
    let course = match part {
        Part::Build
        | Part::SerialisationUp
        | Part::SerialisationDown
        | Part::Propagation
        | Part::Execution
        | Part::Offline => Course::Bounded,
        _ => Course::Cause(part),
    };
    time(label).follows(course).sourced(Source::Cause(part))
}

/// The share of the blocks that a resource delays most.
pub(super) const fn bound_by(resource: Resource) -> Metric {
    share("").counted(BLOCKS_DECOMPOSED).sourced(Source::BoundBy(resource))
}

/// The time of a stage in the execution of a chain's mean block.
pub(super) const fn stage(label: &'static str, stage: ExecutionStage) -> Metric {
    time(label)
        .follows(Course::Bounded)
        .figure(STAGES_FIGURE)
        .validated_as(&[Quantity::Stages])
        .sourced(Source::Stage(stage))
}

/// A [`stage`] of a rollup's mean block.
pub(super) const fn on_rollups(stage: &Metric) -> Metric {
    stage.copied().needs(Needs::Rollups)
}

impl Metric {
    pub(super) const fn better(mut self, better: Better) -> Self {
        self.better = better;
        self
    }

    /// Shows it among the key figures.
    pub(super) const fn key(mut self) -> Self {
        self.prominence = Prominence::Key;
        self
    }

    /// Lets a scenario define a metric of its name. Every new metric needs this, because existing scenarios may have that name.
    pub(super) const fn redefinable(mut self) -> Self {
        self.may_be_redefined = true;
        self
    }

    pub(super) const fn means(mut self, meaning: &'static str) -> Self {
        self.meaning = meaning;
        self
    }

    /// Makes a time a percentile, and from the p90 on a tail.
    pub(super) const fn percentile(mut self, percent: u32) -> Self {
        self.percent = Some(percent);
        if percent >= 90 {
            self.kind = Kind::Tail;
        }
        self
    }

    /// What a scenario must have for it, which also decides whether it describes the chain or rollups.
    pub(super) const fn needs(mut self, needs: Needs) -> Self {
        (self.needs, self.scope) = (needs, needs.scope());
        self
    }

    /// It has a value only once blocks are final.
    pub(super) const fn awaits_finality(mut self) -> Self {
        self.needs_finality = true;
        self
    }

    /// It is a share of independent events, among as many trials as another metric gives.
    pub(super) const fn counted(mut self, size: &'static Self) -> Self {
        (self.sampling, self.trials) = (Sampling::Counted, Some(size));
        self
    }

    /// Like [`Metric::counted`], for events that a block affects together, such as votes.
    pub(super) const fn per_block(mut self, size: &'static Self) -> Self {
        (self.sampling, self.trials) = (Sampling::PerBlock, Some(size));
        self
    }

    /// It is proportional to the share of the slots that have a block, so its interval allows for missed slots that no run had.
    pub(super) const fn of_filled_slots(mut self) -> Self {
        self.sampling = Sampling::FilledSlots;
        self
    }

    /// Like [`Metric::of_filled_slots`], if it is inversely proportional to that share.
    pub(super) const fn per_filled_slot(mut self) -> Self {
        self.sampling = Sampling::PerFilledSlot;
        self
    }

    /// The name of the figure with which a report about it begins.
    pub(super) const fn figure(mut self, name: &'static str) -> Self {
        self.figure = Some(name);
        self
    }

    /// The quantities whose predictions give its model error. Without any, it is not validated.
    pub(super) const fn validated_as(mut self, quantities: &'static [Quantity]) -> Self {
        self.quantities = quantities;
        self
    }

    /// The times that it is made of, by which it is tested for growth without bound. Every time needs this or [`Metric::includes`].
    pub(super) const fn follows(mut self, course: Course) -> Self {
        self.course = Some(course);
        self
    }

    /// Another metric is part of it, so it is unbounded whenever that one is.
    pub(super) const fn includes(mut self, part: &'static Self) -> Self {
        self.includes = Some(part);
        self
    }

    pub(super) const fn reads(self, read: fn(&ArmSummary) -> Value) -> Self {
        self.sourced(Source::Run(read))
    }

    pub(super) const fn reads_rollups(self, read: fn(&RollupSummary) -> Value) -> Self {
        self.sourced(Source::Rollups(read))
    }

    pub(super) const fn reads_economy(self, read: fn(&EconomySummary) -> Value) -> Self {
        self.sourced(Source::Economy(read))
    }

    pub(super) const fn reads_slots(self, read: fn(&SlotSummary) -> Value) -> Self {
        self.sourced(Source::Slots(read))
    }

    /// Makes it a distribution of times, of which each [`Metric::percentile`] is a metric.
    pub(super) const fn ranks(self, times: fn(&ArmSummary) -> Option<&Distribution>) -> Self {
        self.sourced(Source::Times(times))
    }

    const fn sourced(mut self, source: Source) -> Self {
        self.source = source;
        self
    }

    /// Completes a declaration. An incomplete one does not compile.
    pub(super) const fn named(mut self, name: &'static [u8], position: usize) -> Self {
        let Ok(name) = str::from_utf8(name) else { panic!("an identifier is text") };
        assert!(!matches!(self.source, Source::Scenario), "a metric must say how it is read");
        assert!(
            !self.meaning.is_empty() || matches!(self.source, Source::Cause(_) | Source::BoundBy(_)),
            "a metric must say what it means"
        );
        assert!(
            !matches!(self.unit, Unit::Milliseconds) || self.course.is_some() || self.includes.is_some(),
            "a time must say what it follows or includes"
        );
        (self.name, self.position) = (name, position);
        self
    }

    /// A clone of a built-in metric, for constants.
    pub(super) const fn copied(&self) -> Self {
        Self { definition: None, ..*self }
    }
}
