use super::{Refusal, Settings};
use serde_json::{Value, json};

/// A queue.
#[derive(Clone, Debug, PartialEq, Settings)]
#[settings(QueueSpec)]
struct Queue {
    /// Its size.
    #[key(default = 8, range = "1..=1_000")]
    slots: u32,
    /// The reserved part. Default: half of `slots`.
    #[key(default = { slots / 2 }, range = "0..=slots")]
    reserved: u32,
    /// Its timeout.
    #[key(timeout: Duration, default = "2 s", range = "1 s..=1 min", step = 1_000_000)]
    #[cost(None)]
    timeout_ms: u64,
    /// Whether it refuses what does not fit.
    #[key(refuses: bool, negated, default = true)]
    grows: bool,
    /// Its order.
    #[key(default = Arrival)]
    order: Order,
    name: String,
}

/// An order.
#[derive(Clone, Debug, PartialEq, Settings)]
#[settings(OrderSpec)]
enum Order {
    /// By arrival.
    Arrival,
    /// By popularity.
    #[key(exponent: Real, range = "0..=2")]
    Zipf { exponent_ppm: u64 },
}

fn resolved(written: Value, base: Option<&Queue>) -> Result<Queue, Refusal> {
    Queue::resolve(&serde_json::from_value(written).expect("it can be read"), "queue", base)
}

#[test]
fn defaults_follow_the_keys_that_they_name() {
    let usual = Queue {
        slots: 8,
        reserved: 4,
        timeout_ms: 2_000,
        grows: false,
        order: Order::Arrival,
        name: String::new(),
    };
    assert_eq!(Queue::usual(), usual);
    assert_eq!(resolved(json!({ "slots": 30 }), None), Ok(Queue { slots: 30, reserved: 15, ..usual }));
}

#[test]
fn a_base_replaces_the_defaults_and_not_what_is_written() {
    let base = Queue { slots: 20, reserved: 1, name: "preset".to_owned(), ..Queue::usual() };
    let expected = Queue { timeout_ms: 1_500, grows: true, ..base.clone() };
    assert_eq!(resolved(json!({ "timeout": "1.5 s", "refuses": false }), Some(&base)), Ok(expected));
}

#[test]
fn ranges_include_their_ends() {
    let is_accepted = |slots: u64| resolved(json!({ "slots": slots }), None).is_ok();
    assert_eq!([0, 1, 1_000, 1_001].map(is_accepted), [false, true, true, false]);
    let refused_key = |written: Value| resolved(written, None).err().map(|refusal| refusal.path);
    assert_eq!(refused_key(json!({ "reserved": 8 })), None);
    assert_eq!(refused_key(json!({ "reserved": 9 })).as_deref(), Some("queue.reserved"));
    assert_eq!(refused_key(json!({ "order": { "Zipf": 2.1 } })).as_deref(), Some("queue.order"));
}

#[test]
fn values_are_written_back_in_their_units() {
    let queue = Queue { grows: true, order: Order::Zipf { exponent_ppm: 800_000 }, ..Queue::usual() };
    assert_eq!(
        queue.written().to_ron(),
        r#"(slots: 8, reserved: 4, timeout: "2 s", refuses: false, order: Zipf(0.8))"#
    );
}

#[test]
fn the_help_states_the_declared_range_and_default() {
    let schema = schemars::schema_for!(QueueSpec).to_value();
    let help = |key: &str| schema["properties"][key]["description"].as_str().map(str::to_owned);
    assert_eq!(help("slots").as_deref(), Some("Its size. Allowed: 1 to 1,000. Default: 8."));
    assert_eq!(
        help("reserved").as_deref(),
        Some("The reserved part. Allowed: 0 to `slots`. Default: half of `slots`.")
    );
}

#[test]
fn the_schema_has_the_constant_ranges_of_whole_numbers() {
    let schema = schemars::schema_for!(QueueSpec).to_value();
    let bounds = |key: &str| ["minimum", "maximum"].map(|end| schema["properties"][key][end].as_u64());
    assert_eq!(bounds("slots"), [Some(1), Some(1_000)]);
    assert_eq!(bounds("reserved")[1], None);
    assert_eq!(bounds("timeout"), [None, None]);
}
