//! The tables about a scenario's own contracts.

use maud::{Html, html};
use sim_model::records::format::{count, duration, percent, three_digits};
use sim_model::records::record::RunRecord;
use sim_model::workload::application::record::{ApplicationRecord, CallRecord};

/// The tables of every run that has an application. Those of arms are folded away.
pub(super) fn markup(records: &[RunRecord]) -> Html {
    let all: Vec<(&RunRecord, &ApplicationRecord)> = records
        .iter()
        .flat_map(|run| run.applications.iter().map(move |application| (run, application)))
        .collect();
    html! {
        @if let Some((first, _)) = all.first() {
            h2 id="calls" { "Calls and conflicts" }
            @for (run, application) in &all {
                details open[run.model.name == first.model.name] {
                    summary { code { (run.model.name) } " on " code { (application.name) } ", " (count(application.blocks)) " blocks" }
                    (calls(application))
                    (conflicts(application))
                    (super::cores::markup(&application.schedule))
                }
            }
            p.small {
                "A block's critical path is its longest chain of transactions that each read what the previous one wrote. The \
                 parallelism of a slot is the serial execution time over that chain if the slot were the only conflict, so the \
                 next row's figure applies once a conflict is removed. Times exclude sender recovery and the state root, so \
                 a block gains less than that. Block-level access lists remove these limits."
            }
        }
    }
}

/// A function's row, and for a generator those of the functions that it has chosen.
fn with_parts(call: &CallRecord) -> impl Iterator<Item = (bool, &CallRecord)> {
    std::iter::once((false, call)).chain(call.generated.iter().map(|part| (true, part)))
}

fn calls(application: &ApplicationRecord) -> Html {
    const HEADS: [&str; 8] = [
        "function",
        "calls",
        "mean gas",
        "gas limit",
        "mean time",
        "share of critical path",
        "reverted",
        "first reason",
    ];
    html! {
        div.scroll { table {
            thead { tr { @for head in HEADS { th { (head) } } } }
            tbody { @for (is_part, call) in application.calls.iter().flat_map(with_parts) { tr {
                td { @if is_part { "– to " } code { (call.name) } }
                td { (count(call.count)) }
                td { (count(call.gas / call.count.max(1))) }
                td { (count(call.gas_limit)) }
                td { (duration(call.serial_ns / call.count.max(1))) }
                td { (percent(call.critical_path_ns as f64 / application.critical_path_ns.max(1) as f64)) }
                td { (percent(call.reverted as f64 / call.count.max(1) as f64)) }
                td { (call.reason.as_deref().unwrap_or("")) }
            } } }
        } }
    }
}

fn conflicts(application: &ApplicationRecord) -> Html {
    html! {
        @if application.conflicts.is_empty() {
            p { "No transaction read what another of its block wrote." }
        } @else {
            div.scroll { table {
                thead { tr { @for head in ["contended state", "parallelism", "writes", "written by"] { th { (head) } } } }
                tbody { @for conflict in &application.conflicts { tr {
                    td title={ (conflict.address) " " (conflict.slot.as_deref().unwrap_or("")) } { code { (conflict.name) } }
                    td { (three_digits(application.serial_ns as f64 / conflict.chain_ns.max(1) as f64)) "x" }
                    td { (count(conflict.writes)) }
                    td { (conflict.written_by.join(", ")) }
                } } }
            } }
        }
    }
}
