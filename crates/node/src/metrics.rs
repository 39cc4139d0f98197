//! Metrics in the Prometheus text format. The registry is per node, not per process.
//!
//! `docs/reference/metrics.md` lists every metric. A test generates its tables from a node's response.

use crate::{host::Host, house::House};
use althing_backup::schedule::Status;
use althing_capsules::Report;
use althing_operations::jobs::{JobCounts, JobsOverview};
use althing_operations::memory::BUDGET;
use althing_operations::{Freshness, input_schema};
use althing_protocol::{Error, Result};
use althing_readings::Reading;
use althing_realm::{access::ReadCheck, blocking};
use prometheus_client::encoding::{EncodeLabelSet, text::encode};
use prometheus_client::metrics::{
    counter::{ConstCounter, Counter},
    family::Family,
    gauge::{ConstGauge, Gauge},
    histogram::Histogram,
};
use prometheus_client::registry::Registry;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock, atomic::AtomicU64};
use std::time::Instant;

/// Histogram buckets, spanning in-memory reads to writes on a slow disk.
const LATENCY_BUCKETS_S: [f64; 12] =
    [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 2.5];

/// The status fields that are counters, and their help texts. All other fields are gauges.
const COUNTED: [(&str, &str); 4] = [
    ("instructions", "Instructions run since the node started"),
    ("failures", "Instructions that failed since the node started"),
    ("fuel", "Fuel used since the node started"),
    ("log_flushes", "Flushes of the log since the node started"),
];

/// Help texts for the status gauges, taken from the status fields' doc comments.
static FIELD_HELP: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let mut help = BTreeMap::new();
    describe("realm", input_schema::<althing_realm::Status>().as_value(), &mut help);
    describe("capsules", input_schema::<Report>().as_value(), &mut help);
    help
});

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct RequestLabels {
    /// An operation name, `submit` or `unknown`, so the cardinality is bounded.
    operation: String,
    /// `ok`, or the kind of the error.
    result: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct Of {
    operation: String,
}

/// Counts of requests.
pub(crate) struct Metrics {
    requests: Family<RequestLabels, Counter>,
    latency: Family<Of, Histogram, fn() -> Histogram>,
    pub(crate) connections: Gauge,
    pub(crate) connections_refused: Counter,
}

impl Metrics {
    pub(crate) fn new() -> Self {
        Self {
            requests: Family::default(),
            latency: Family::new_with_constructor(|| Histogram::new(LATENCY_BUCKETS_S)),
            connections: Gauge::default(),
            connections_refused: Counter::default(),
        }
    }

    /// Runs `work` and records its metrics under `operation`.
    pub(crate) async fn observe<T>(
        &self,
        operation: &str,
        work: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let started = Instant::now();
        let result = work.await;
        let of = Of { operation: operation.to_owned() };
        self.latency.get_or_create(&of).observe(started.elapsed().as_secs_f64());
        let kind = result.as_ref().map_or_else(|error| error.kind.name(), |_| "ok");
        self.requests.get_or_create(&RequestLabels { operation: of.operation, result: kind }).inc();
        result
    }
}

/// Renders all metrics, including the readings that pass `check`. A stopped realm reports only a subset.
pub(crate) async fn render(host: Arc<Host>, check: ReadCheck) -> Result<String> {
    let capsules = host.features.capsules.report().await.ok();
    let jobs = althing_realm_api::jobs_overview(&host.realm).await.ok();
    let readings = althing_readings::current(&host.realm, check).await.unwrap_or_default();
    let house = host.house.cached().await.ok().map(|seen| seen.house);
    let backups = host.features.live.schedule.status(Freshness::Local).await.ok();
    let text = blocking(move || {
        let mut registry = Registry::with_prefix("althing");
        register_requests(&mut registry, &host);
        register_care(&mut registry, house, backups);
        register_status(&mut registry, &host, capsules)?;
        jobs.inspect(|jobs| register_jobs(&mut registry, jobs));
        register_readings(&mut registry, &readings);
        let mut text = String::new();
        encode(&mut text, &registry)
            .map_err(|error| Error::internal(format!("metrics: {error}")))?;
        Ok(text)
    });
    text.await
}

fn register_requests(registry: &mut Registry, host: &Host) {
    let metrics = &host.metrics;
    registry.register("requests", "Requests that were answered", metrics.requests.clone());
    registry.register(
        "request_seconds",
        "Time from a request's admission to its answer",
        metrics.latency.clone(),
    );
    registry.register("connections", "Open connections", metrics.connections.clone());
    registry.register(
        "connections_refused",
        "Connections closed because there were too many",
        metrics.connections_refused.clone(),
    );
    for (name, help, permits) in [
        ("requests_in_flight", "Requests in progress", &host.admission.requests),
        ("jobs_polls", "Worker polls waiting at this node", &host.admission.polls),
        ("streams_open", "Open streams", &host.admission.streams),
    ] {
        registry.register(name, help, ConstGauge::new(permits.in_use() as f64));
    }
    for (name, help, bytes) in [
        ("requests_memory_bytes", "Memory that requests hold", BUDGET.used_bytes()),
        ("requests_memory_limit_bytes", "Memory that requests may hold", BUDGET.bytes()),
    ] {
        registry.register(name, help, ConstGauge::new(bytes as f64));
    }
}

fn register_care(registry: &mut Registry, house: Option<Arc<House>>, backups: Option<Status>) {
    let mut gauge = |name, help, number: u64| {
        registry.register(name, help, ConstGauge::new(number.cast_signed()));
    };
    if let Some(house) = house {
        gauge("needs", "Problems that need attention", house.needs.len() as u64);
        gauge("warnings", "Other findings of the doctor", house.warnings.len() as u64);
        gauge("voters_spare", "Voters that may fail before writes stop", house.spare);
    }
    if let Some(backups) = backups {
        let seconds = backups.last.as_ref().map_or(0, |last| last.time_us / 1_000_000);
        gauge("backup_last_timestamp_seconds", "Start of the last good backup, or 0", seconds);
    }
}

fn register_status(registry: &mut Registry, host: &Host, capsules: Option<Report>) -> Result<()> {
    let mut numbers = BTreeMap::new();
    flatten("realm", &json!(host.realm.status()?), &mut numbers);
    flatten("capsules", &json!(capsules), &mut numbers);
    // The suffix `_total` is reserved for counters.
    if let Some(actors) = numbers.remove("realm_actors_total") {
        registry.register(
            "realm_actors",
            "Actors, including stopped ones",
            ConstGauge::new(actors),
        );
    }
    for (name, help) in COUNTED {
        if let Some(number) = numbers.remove(&format!("realm_{name}")) {
            registry.register(name, help, ConstCounter::new(number as u64));
        }
    }
    for (name, help, count) in host.features.capsules.counters() {
        registry.register(format!("capsules_{name}"), help, ConstCounter::new(count));
    }
    for (name, number) in numbers {
        let help = FIELD_HELP.get(&name).cloned().unwrap_or_default();
        registry.register(name, help, ConstGauge::new(number));
    }
    Ok(())
}

fn register_readings(registry: &mut Registry, readings: &[Reading]) {
    let values = Family::<_, Gauge<f64, AtomicU64>>::default();
    for Reading { node, plugin, name, unit, value, .. } in readings {
        let labels = [("node", node), ("plugin", plugin), ("name", name), ("unit", unit)];
        if let Some(value) = value {
            values.get_or_create(&labels.map(|(label, text)| (label, text.clone()))).set(*value);
        }
    }
    registry.register("reading", "The newest value of each series, unless it is stale", values);
}

/// Registers job metrics. Type and group names are user-defined, so they are not used as labels.
fn register_jobs(registry: &mut Registry, jobs: &JobsOverview) {
    let (kept, entered) = (Family::<_, Gauge>::default(), Family::<_, Counter>::default());
    for ((state, now), (_, ever)) in by_state(jobs.counts).into_iter().zip(by_state(jobs.entered)) {
        kept.get_or_create(&[("state", state)]).set(now.cast_signed());
        entered.get_or_create(&[("state", state)]).inc_by(ever);
    }
    registry.register("jobs", "Jobs that the realm keeps", kept);
    registry.register("jobs_entered", "Times that a job entered a state", entered);
    registry.register("jobs_lost", "Attempts whose lease ran out", ConstCounter::new(jobs.lost));
    let stuck = jobs.waiting.iter().filter(|alike| alike.waits.is_stuck).map(|alike| alike.jobs);
    let present = jobs.workers.iter().filter(|worker| !worker.is_away);
    let slots = present.clone().map(|worker| u64::from(worker.slots));
    for (name, help, number) in [
        ("jobs_workers", "Workers that are online", present.count() as u64),
        ("jobs_slots", "Jobs that online workers can run at once", slots.sum()),
        ("jobs_stuck", "Queued jobs that wait until a person acts", stuck.sum()),
    ] {
        registry.register(name, help, ConstGauge::new(number.cast_signed()));
    }
}

fn by_state(counts: JobCounts) -> [(&'static str, u64); 7] {
    [
        ("queued", counts.queued),
        ("delayed", counts.delayed),
        ("blocked", counts.blocked),
        ("running", counts.running),
        ("done", counts.done),
        ("dead", counts.dead),
        ("cancelled", counts.cancelled),
    ]
}

/// Collects every number in `value` under its field path. Strings are skipped.
fn flatten(path: &str, value: &Value, numbers: &mut BTreeMap<String, f64>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                flatten(&format!("{path}_{name}"), value, numbers);
            }
        }
        Value::Number(number) => {
            numbers.extend(number.as_f64().map(|number| (path.to_owned(), number)));
        }
        Value::Bool(flag) => {
            numbers.insert(path.to_owned(), f64::from(u8::from(*flag)));
        }
        _ => {}
    }
}

/// Collects the first sentence of each field's description in `schema`, keyed by its [`flatten`] name.
fn describe(path: &str, schema: &Value, help: &mut BTreeMap<String, String>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}_{name}");
        describe(&path, field, help);
        let text = field["description"].as_str().unwrap_or_default().replace('\n', " ");
        // The registry adds the full stop.
        let sentence = text.split(". ").next().unwrap_or_default().trim_end_matches('.');
        help.insert(path, sentence.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_metrics_are_named_by_field_path() {
        let mut numbers = BTreeMap::new();
        let status = json!({"index": 7, "name": "home", "log": {"flushes": 2}, "leads": true});
        flatten("realm", &status, &mut numbers);
        let expected = [("realm_index", 7.0), ("realm_leads", 1.0), ("realm_log_flushes", 2.0)];
        let expected = expected.map(|(name, number)| (name.to_owned(), number));
        assert_eq!(numbers, BTreeMap::from(expected));
    }
}
