//! What all panels show of a node or a link: its stage with the shown block, and its tooltip.

use crate::theme::Tokens;
use eframe::egui::{Color32, Pos2, Ui};
use sim_core::live::change::{class_name, region_name};
use sim_core::live::format;
use sim_core::live::scene::Scene;
use sim_core::live::selection::Ends;
use sim_engine::simulation::snapshot::{LinkDetail, MessageTotals, NO_SENDER, NodeState};

/// A node's stage with the shown block at the shown time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// Not received.
    Waiting,
    /// Received.
    Arrived,
    /// Executed.
    Executed,
    /// Voted for.
    Voted,
    /// Final.
    Final,
}

impl Stage {
    /// All, in order.
    pub const ALL: [Self; 5] = [Self::Waiting, Self::Arrived, Self::Executed, Self::Voted, Self::Final];

    /// The stage of a node at a time, and since when.
    pub fn of(state: &NodeState, at_ns: u64) -> (Self, u64) {
        let by = |ns: u64| ns > 0 && ns <= at_ns;
        if by(state.final_ns) {
            (Self::Final, state.final_ns)
        } else if by(state.voted_ns) {
            (Self::Voted, state.voted_ns)
        } else if by(state.executed_ns) {
            (Self::Executed, state.executed_ns)
        } else if by(state.arrived_ns) {
            (Self::Arrived, state.arrived_ns)
        } else {
            (Self::Waiting, 0)
        }
    }

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Arrived => "arrived",
            Self::Executed => "executed",
            Self::Voted => "voted",
            Self::Final => "final",
        }
    }

    /// Its colour.
    pub fn colour(self, tokens: &Tokens) -> Color32 {
        match self {
            Self::Waiting => tokens.waiting,
            Self::Arrived => tokens.arrived,
            Self::Executed => tokens.executed,
            Self::Voted => tokens.voted,
            Self::Final => tokens.finalised,
        }
    }
}

/// Distance from a point to the segment between two others.
pub fn to_segment(point: Pos2, a: Pos2, b: Pos2) -> f32 {
    let along = b - a;
    let share = ((point - a).dot(along) / along.length_sq().max(1e-6)).clamp(0.0, 1.0);
    point.distance(a + along * share)
}

/// A node's description and its stage.
pub fn tip(ui: &mut Ui, scene: &Scene, node: u32) {
    let (Some(model), Some(placement)) = (scene.model(), scene.placement()) else { return };
    let region = placement.regions.get(node as usize).map_or(0, |r| usize::from(*r));
    let class = placement.classes.get(node as usize).map_or(0, |c| usize::from(*c));
    let hardware = class_name(model, class);
    ui.strong(format!("Node {node}"));
    ui.label(format!("{}, {hardware}", region_name(model, region)));
    let (Some(state), Some(block)) = (scene.state(node), scene.block()) else { return };
    let (stage, since_ns) = Stage::of(state, scene.shown_ns);
    if stage == Stage::Waiting {
        ui.label("waiting for the block");
    } else {
        let after = since_ns.saturating_sub(block.slot_start_ns);
        ui.label(format!("{} {} {}", stage.name(), format::duration(after), scene.terms().since_start));
    }
    if state.sender != NO_SENDER && stage != Stage::Waiting {
        ui.label(format!("first copy from node {}", state.sender));
    }
}

/// What a link is and what is on it.
pub fn link_tip(ui: &mut Ui, scene: &Scene, ends: Ends) {
    let [a, b] = ends;
    ui.strong(format!("Link {a} - {b}"));
    let (Some(model), Some(placement)) = (scene.model(), scene.placement()) else { return };
    let region = |node: u32| {
        let region = placement.regions.get(node as usize).map_or(0, |r| usize::from(*r));
        region_name(model, region)
    };
    ui.label(format!("{} - {}", region(a), region(b)));
    let Some(detail) = scene.snapshot().link.as_deref().filter(|l| l.ends == ends) else { return };
    ui.label(format!("one-way latency {}", format::duration(detail.latency_ns[0])));
    ui.label(on_it(detail));
    for (node, queues) in ends.iter().zip(&detail.queues) {
        let up = total(&queues.uplink);
        if up.messages > 0 {
            ui.label(format!(
                "queued at node {node}'s uplink: {} ({})",
                format::plural(up.messages, "message"),
                format::bytes(up.bytes)
            ));
        }
    }
    ui.weak("Click for details");
}

/// What is on a link, in words.
fn on_it(detail: &LinkDetail) -> String {
    let both = total(detail.load.as_flattened());
    match both.messages {
        0 => "no messages now".to_owned(),
        n => format!("{} queued or in flight, {}", format::plural(n, "message"), format::bytes(both.bytes)),
    }
}

/// All kinds together.
fn total(loads: &[MessageTotals]) -> MessageTotals {
    loads.iter().fold(MessageTotals::default(), |sum, l| MessageTotals {
        messages: sum.messages + l.messages,
        bytes: sum.bytes + l.bytes,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use eframe::egui::pos2;

    #[test]
    fn the_distance_to_a_link_is_that_to_its_nearest_point() {
        let (a, b) = (pos2(0.0, 0.0), pos2(10.0, 0.0));
        assert_eq!(to_segment(pos2(4.0, 3.0), a, b), 3.0);
        assert_eq!(to_segment(pos2(13.0, 4.0), a, b), 5.0);
        assert_eq!(to_segment(pos2(3.0, 4.0), a, a), 5.0);
    }
}
