//! A chain had relays, bids or the builders of payloads. Each becomes `building.builders`.

use crate::migrate::items;
use serde_json::{Value, json};

pub(super) fn upgrade(model: &mut Value) {
    for chain in items(model.get_mut("chains")) {
        let relays = take(chain, "/beacon", "relays").filter(Value::is_object).map(|mut builders| {
            builders["relays"] = take(&mut builders, "", "count").unwrap_or(json!(0));
            builders["count"] = take(&mut builders, "", "builders").unwrap_or_default();
            builders
        });
        let for_all_blocks = |count: &Value, is_executed: &Value| json!({ "share_ppm": 1_000_000, "count": count, "relays": 0, "is_executed": is_executed });
        let bids = take(chain, "/building", "bids")
            .map(|bids| for_all_blocks(&bids["builders"], &bids["is_executed"]));
        let of_payloads = take(chain, "/consensus/Slots/payload", "builders")
            .filter(|count| count.as_u64() != Some(0))
            .map(|count| for_all_blocks(&count, &json!(false)));
        if let Some(builders) = relays.or(bids).or(of_payloads)
            && let Some(chain) = chain.as_object_mut()
            && let Some(building) = chain.entry("building").or_insert(json!({})).as_object_mut()
        {
            building.insert("builders".to_owned(), builders);
        }
    }
    model.get_mut("origin").into_iter().for_each(upgrade);
}

/// Removes a field from the object at a JSON pointer, and returns its value unless that is null.
fn take(root: &mut Value, pointer: &str, field: &str) -> Option<Value> {
    root.pointer_mut(pointer)?.as_object_mut()?.remove(field).filter(|value| !value.is_null())
}
