//! `FairShare` becomes `MaxMin`, a fixed window becomes a transport's, and the time for validation becomes the hosts'.

use serde_json::{Value, json};
use sim_model::net::connections::Stack;
use sim_model::net::hosts::HostRule;
use sim_model::net::params::TransportPlan;

/// The default of `network.connections.buffer`.
const BUFFER_NS: u64 = 100_000_000;

pub(super) fn upgrade(model: &mut Value) {
    model.get_mut("origin").into_iter().for_each(upgrade);
    let Some(network) = model.get_mut("network").filter(|network| network.is_object()) else { return };
    let [window_bytes, slow_start_ns] =
        ["window_bytes", "slow_start_ns"].map(|field| take(network, "connections", field));
    let validation_ns = take(network, "transport", "validation_ns_per_mb");
    let has_window = window_bytes > 0 || slow_start_ns > 0;
    if has_window || network["links"] == "FairShare" {
        network["links"] = json!("MaxMin");
    }
    if has_window {
        if !network["transport"].is_object() {
            let stack = if slow_start_ns > 0 { Stack::Tcp } else { Stack::Quic };
            network["transport"] = json!(TransportPlan::new(stack, BUFFER_NS));
        }
        network["transport"]["window_bytes"] = json!(window_bytes);
    }
    if validation_ns > 0 {
        if model["host"].is_null() {
            model["host"] = json!({ "all": HostRule::default() });
        }
        if let Some(per_mb) = model.pointer_mut("/host/all/per_mb_ns") {
            *per_mb = json!(per_mb.as_u64().unwrap_or(0).saturating_add(validation_ns));
        }
    }
}

/// Removes a number from a group of the network. One that is absent is 0.
fn take(network: &mut Value, group: &str, field: &str) -> u64 {
    let removed =
        network.get_mut(group).and_then(Value::as_object_mut).and_then(|fields| fields.remove(field));
    removed.and_then(|number| number.as_u64()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sim_model::net::hosts::HostModel;

    #[test]
    fn a_stored_window_and_time_for_validation_are_kept() {
        let transport = |model: &Value| {
            serde_json::from_value::<TransportPlan>(model["network"]["transport"].clone()).unwrap()
        };
        let connections = json!({ "window_bytes": 256_000, "slow_start_ns": 1 });
        let mut model = json!({ "network": { "links": "FairShare", "connections": connections } });
        upgrade(&mut model);
        assert_eq!(model["network"]["links"], "MaxMin");
        assert_eq!((transport(&model).stack, transport(&model).window_bytes), (Stack::Tcp, 256_000));

        model["network"]["transport"]["validation_ns_per_mb"] = json!(35);
        upgrade(&mut model);
        let host: HostModel = serde_json::from_value(model["host"].clone()).unwrap();
        assert_eq!(host.all, HostRule { per_mb_ns: 35, ..HostRule::default() });
    }
}
