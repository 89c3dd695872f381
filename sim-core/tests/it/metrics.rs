//! The registry of metrics, and the page of the manual that is written from it.

use sim_core::Scenario;
use sim_model::model::metrics::{Better, Unit};
use sim_report::metrics::{self, Kind, MetricScope, REGISTRY};
use std::collections::BTreeSet;

const INTRODUCTION: &str = "# Metrics

A metric is one number of one run. Scenarios (`answer`), `find`, `sensitivity`, `compare` and sweeps take these names, and each
arm in `summary.json` has them under `metrics`. `lightcone explain NAME` prints one entry. A metric without a value is
[not applicable, censored or failed](results.md#missing-values). Shares are fractions between 0 and 1.
An economy has [further ones](rollups.md#reading-an-economys-results) for each venue and class, and a scenario can [define its own](results.md#your-own-metrics).
";

fn table(heading: &str, scope: MetricScope) -> String {
    let rows = REGISTRY.iter().filter(|metric| metric.scope == scope).map(|metric| {
        let better = match metric.better {
            Better::Less => "lower",
            Better::More => "higher",
            Better::Neither => "-",
        };
        format!("| `{}` | {} | {better} | {} |\n", metric.name(), metric.unit.symbol(), metric.meaning())
    });
    format!(
        "\n## {heading}\n\n| metric | unit | better | meaning |\n|---|---|---|---|\n{}",
        rows.collect::<String>()
    )
}

#[test]
fn the_manual_lists_every_metric_with_its_unit_and_meaning() {
    let page = [
        INTRODUCTION,
        &table("Chains and their network", MetricScope::Chain),
        &table("Rollups", MetricScope::Fleet),
    ]
    .concat();
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/metrics.md");
    if std::env::var_os("LIGHTCONE_BLESS").is_some() {
        std::fs::write(file, &page).expect("the page can be written");
    }
    assert_eq!(
        std::fs::read_to_string(file).expect("the page"),
        page,
        "write it again with LIGHTCONE_BLESS=1"
    );
}

#[test]
fn names_and_labels_are_unique_and_times_end_in_their_unit() {
    let names: BTreeSet<&str> = REGISTRY.iter().map(|metric| metric.name()).collect();
    let labels: BTreeSet<String> = REGISTRY.iter().map(|metric| metric.label()).collect();
    assert_eq!((names.len(), labels.len()), (REGISTRY.len(), REGISTRY.len()));
    for metric in REGISTRY {
        assert_eq!(metric.name().ends_with("_ms"), metric.unit == Unit::Milliseconds, "{}", metric.name());
    }
}

/// Nothing reads a name, so this only keeps names from misleading their readers.
#[test]
fn names_agree_with_the_declarations() {
    for metric in REGISTRY {
        let has = |parts: &[&str]| parts.iter().any(|part| metric.name().contains(part));
        assert_eq!(has(&["_p9", "_peak_"]), metric.kind == Kind::Tail, "{metric}");
        assert_eq!(has(&["_share"]), metric.kind == Kind::Share, "{metric}");
        assert_eq!(has(&["_utilisation"]), metric.kind == Kind::Utilisation, "{metric}");
        assert_eq!(has(&["_growth"]), metric.kind == Kind::Growth, "{metric}");
        assert_eq!(has(&["final", "proven"]), metric.needs_finality, "{metric}");
        assert_eq!(metrics::find(metric.name()), Some(metric));
    }
}

#[test]
fn the_kind_of_a_defined_metric_follows_its_definition_and_not_its_name() {
    let text = r#"(version: 1, metrics: [
        (name: "final_gas_p95", table: "blocks", statistic: Mean, value: "gas_used"),
        (name: "slow", table: "node_blocks", statistic: Percentile("99 %"), value: "final_ns"),
    ])"#;
    let scenario = Scenario::parse(text, "a.ron".as_ref(), &Default::default(), &Default::default());
    let all = metrics::of_model(&scenario.expect("a scenario").base);
    let defined = all[REGISTRY.len()..].iter().map(|metric| (metric.kind, metric.needs_finality));
    assert_eq!(defined.collect::<Vec<_>>(), [(Kind::Level, false), (Kind::Tail, true)]);
}
