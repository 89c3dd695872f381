//! A chain's proofs, and an access list that travelled apart from its payload, were sidecars with settings of their own.

use crate::migrate::items;
use serde_json::{Value, json};

/// Appends them to the sidecars of each chain, in the order in which the engine did.
pub(super) fn upgrade(model: &mut Value) {
    for chain in items(model.get_mut("chains")) {
        if let Some(proofs) = take(chain, "/beacon", "proofs").filter(Value::is_object) {
            chain["beacon"]["provers"] = json!({ "count": proofs["provers"], "machines": proofs["prover"] });
            let classes = chain.pointer("/path/validation").and_then(Value::as_array);
            let has_class = classes.into_iter().flatten().any(|class| class[1] == "Proof");
            append(chain, of_proofs(&proofs, has_class));
        }
        if take(chain, "/consensus/Slots/payload", "access_list_apart") == Some(json!(true)) {
            let rule = json!({
                "holds": "AccessList", "from": "Publisher", "after": "Payload", "topic": "AccessList", "needed": 1, "awaited_by": "Nothing",
            });
            let sidecar = json!({ "name": "access list", "rule": rule, "size": "access_list_bytes", "delay": "0 s", "verify": "0 s" });
            append(chain, sidecar);
        }
    }
    model.get_mut("origin").into_iter().for_each(upgrade);
}

fn of_proofs(proofs: &Value, has_class: bool) -> Value {
    let (needed, awaited_by) = match proofs["needed"].as_u64().unwrap_or(0) {
        needed if has_class => (json!(needed.max(1)), "Nothing"),
        0 => (proofs["provers"].clone(), "Nothing"),
        needed => (json!(needed), "Verification"),
    };
    json!({
        "name": "proofs",
        "rule": {
            "holds": "Proof", "from": { "Provers": proofs["provers"] }, "after": "Payload", "topic": "Proof",
            "needed": needed, "awaited_by": awaited_by,
        },
        "size": format!("{} B", proofs["bytes"]),
        "delay": format!("min(24 h, {} ns + {} ns * gas_used / 1 Mgas)", proofs["delay_ns"], proofs["per_mgas_ns"]),
        "verify": format!("{} ns", proofs["verify_ns"]),
    })
}

fn take(chain: &mut Value, group: &str, field: &str) -> Option<Value> {
    chain.pointer_mut(group)?.as_object_mut()?.remove(field)
}

fn append(chain: &mut Value, sidecar: Value) {
    if !chain["path"].is_object() {
        chain["path"] = json!({});
    }
    match &mut chain["path"]["sidecars"] {
        Value::Array(sidecars) => sidecars.push(sidecar),
        absent => *absent = json!([sidecar]),
    }
}
