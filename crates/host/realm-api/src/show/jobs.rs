//! Converts `sys/jobs.*` arguments and outputs to JSON, matching the corresponding operation's input where there is
//! one.

use super::sys::{decode, plain, txn, txn_result};
use althing_operations::jobs::{
    ConfigureInput, DispatchInput, JobProgress, JobRules, JobSchedule, omitted_fields,
};
use althing_protocol::v1::{self, job_moment::Moment};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Decodes a job method's arguments, or returns `None` on failure.
pub(super) fn args(method: &str, bytes: &[u8]) -> Option<Value> {
    let shown = match method {
        "jobs.request" => decode(bytes, request),
        "jobs.offer" => decode(bytes, offer),
        "jobs.claim" => decode(bytes, |args: v1::JobClaim| {
            json!({
                "worker": args.worker, "jobs_max": args.jobs_max, "ttl_us": args.ttl_us,
                "room": limits(args.room), "has_suspect": args.has_suspect,
            })
        }),
        "jobs.renew" => decode(bytes, |held: v1::JobHeld| of_attempt(Some(held), json!({}))),
        "jobs.progress" => decode(bytes, |args: v1::JobProgress| {
            let report = json!({
                "progress": args.advance.map(JobProgress::from), "log": args.log,
                "checkpoint_bytes": args.checkpoint.map(|checkpoint| checkpoint.len()),
            });
            of_attempt(args.held, report)
        }),
        "jobs.complete" => decode(bytes, |args: v1::JobComplete| {
            let report = json!({"txn": args.txn.map(txn), "value": args.value, "log": args.log});
            of_attempt(args.held, report)
        }),
        "jobs.fail" => decode(bytes, |args: v1::JobFail| {
            let cause = args.cause().as_str_name().to_lowercase().replace('_', "-");
            of_attempt(args.held, json!({"cause": cause, "error": args.error, "log": args.log}))
        }),
        "jobs.cancel" | "jobs.retry" => plain::<v1::JobId>(bytes),
        "jobs.configure" => decode(bytes, configure),
        "jobs.schedule" => decode(bytes, schedule),
        "jobs.reschedule" => decode(bytes, reschedule),
        "jobs.unschedule" => plain::<v1::JobScheduleName>(bytes),
        _ => None,
    };
    shown.map(without_blanks)
}

/// Decodes a job method's output, or returns `None` on failure.
pub(super) fn output(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "jobs.request" | "jobs.fail" | "jobs.cancel" | "jobs.retry" => decode(
            bytes,
            |status: v1::JobStatus| json!({"id": status.id, "state": status.state().word(), "existed": status.existed}),
        ),
        "jobs.claim" => decode(
            bytes,
            |all: v1::JobsClaimed| json!({"jobs": all.jobs.into_iter().map(claimed).collect::<Value>()}),
        ),
        "jobs.complete" => decode(bytes, txn_result),
        "jobs.configure" => decode(bytes, |rules: v1::JobRules| json!(JobRules::from(rules))),
        "jobs.schedule" | "jobs.reschedule" => {
            decode(bytes, |row: v1::JobScheduled| json!({"next_us": row.next_us}))
        }
        _ => None,
    }
}

/// Removes empty fields, which would otherwise crowd out the useful ones.
fn without_blanks(mut shown: Value) -> Value {
    let blanks = [Value::Null, json!(""), json!([]), json!({})];
    if let Some(fields) = shown.as_object_mut() {
        fields.retain(|_, value| !blanks.contains(value));
    }
    shown
}

fn of_attempt(held: Option<v1::JobHeld>, mut report: Value) -> Value {
    let v1::JobHeld { id, fence } = held.unwrap_or_default();
    (report["id"], report["fence"]) = (id.into(), fence.into());
    report
}

fn request(args: v1::JobRequest) -> Value {
    let (start_at_us, start_in_us) = match args.start.and_then(|start| start.moment) {
        Some(Moment::AtUs(us)) => (Some(us), None),
        Some(Moment::InUs(us)) => (None, Some(us)),
        None => (None, None),
    };
    json!(DispatchInput {
        work: args.spec.unwrap_or_default().into(),
        idempotency_key: Some(args.idempotency_key),
        after: args.after,
        start_at_us,
        start_in_us,
        group: Some(args.group),
    })
}

fn offer(args: v1::JobOffer) -> Value {
    let labels: Value = args.labels.into_iter().map(|label| (label.name, label.value)).collect();
    let types: Value = args.types.into_iter().map(|offered| offered.name).collect();
    json!({
        "name": args.name, "labels": labels, "types": types,
        "runs_tasks": args.runs_tasks, "slots": args.slots,
    })
}

fn claimed(job: v1::Job) -> Value {
    let spec = job.spec.unwrap_or_default();
    let lease = job.lease.unwrap_or_default();
    json!({"id": job.id, "type": spec.job_type, "attempt": job.attempt, "fence": lease.fence})
}

fn limits(limits: Vec<v1::JobLimit>) -> BTreeMap<String, u32> {
    limits.into_iter().map(|limit| (limit.selector, limit.jobs_max)).collect()
}

fn configure(args: v1::JobRulesChange) -> Value {
    let v1::JobRulesChange { keep_us, keep_jobs, queue_jobs, limit, unlimit, pause, resume } = args;
    let limit = limits(limit);
    json!(ConfigureInput { keep_us, keep_jobs, queue_jobs, limit, unlimit, pause, resume })
}

fn schedule(args: v1::JobSchedule) -> Value {
    let name = args.name.clone();
    let mut shown = json!(JobSchedule::from(args));
    shown["name"] = name.into();
    shown
}

fn reschedule(args: v1::JobScheduleChange) -> Value {
    let mut shown = schedule(args.schedule.unwrap_or_default());
    for field in omitted_fields(&args.keep) {
        shown[field] = Value::Null;
    }
    shown["revision"] = args.revision.into();
    shown
}

#[cfg(test)]
mod tests {
    use crate::testing::{key, realm};
    use althing_protocol::{jobs, v1};
    use althing_realm::{LogEntry, Realm, changed_keys};

    /// Runs an instruction and asserts that its entry is summarised as `words` and contains no undecoded bytes.
    async fn check(realm: &Realm, instruction: v1::Instruction, words: &str) -> LogEntry {
        let index = realm.submit_as(&key(1), vec![instruction]).await.unwrap()[0].index;
        let entry = realm.entries(index, 1, usize::MAX).await.unwrap().remove(0);
        let shown = serde_json::json!(crate::show::show_with(&entry, &|_| None).unwrap());
        assert!(shown["summary"] == words && !shown.to_string().contains("_base64"), "{shown}");
        entry
    }

    #[tokio::test]
    async fn the_log_shows_a_jobs_lifecycle_and_result_keys() {
        let dir = tempfile::tempdir().unwrap();
        let realm = &realm(dir.path()).await;
        let spec = Some(v1::JobSpec { places: vec!["/out".into()], ..v1::JobSpec::of("shrink") });
        let request = v1::JobRequest { spec: spec.clone(), ..Default::default() };
        check(realm, jobs::request(&request), "asked for job 1 (shrink)").await;
        let types = vec![v1::JobType { name: "shrink".into(), ..Default::default() }];
        let offer = v1::JobOffer { name: "pc".into(), types, slots: 1, ..Default::default() };
        check(realm, jobs::offer(&offer), "offered the worker pc").await;
        let claim = async || {
            let worker = "pc".into();
            let ttl_us = 3_600_000_000;
            let claim = v1::JobClaim { worker, jobs_max: 1, ttl_us, ..Default::default() };
            let fence = check(realm, jobs::claim(&claim), "claimed job 1").await.index;
            Some(v1::JobHeld { id: 1, fence })
        };
        let held = claim().await;
        check(realm, jobs::renew(&held.unwrap()), "renewed the lease of job 1").await;
        let progress = v1::JobProgress { held, checkpoint: Some(vec![0xff]), ..Default::default() };
        check(realm, jobs::progress(&progress), "reported on job 1").await;
        let fail = v1::JobFail { held, error: "no".into(), ..Default::default() };
        check(realm, jobs::fail(&fail), "reported a failure of job 1").await;
        check(realm, jobs::cancel(1), "cancelled job 1").await;
        check(realm, jobs::retry(1), "retried job 1").await;

        let op = Some(v1::op::Op::Put(v1::Put { key: "/out/a".into(), value: "1".into() }));
        let txn = Some(v1::Txn { success: vec![v1::Op { op }], ..Default::default() });
        let result = v1::JobComplete { held: claim().await, txn, ..Default::default() };
        let done = check(realm, jobs::complete(&result), "completed job 1").await;
        assert_eq!(changed_keys(&done).unwrap()[0].key, b"/out/a");
        let twice = check(realm, jobs::complete(&result), "failed to complete job 1").await;
        assert_eq!(changed_keys(&twice).unwrap(), []);

        let rules = v1::JobRulesChange { pause: vec!["*".into()], ..Default::default() };
        check(realm, jobs::configure(&rules), "changed the rules of the queue").await;
        let name = "night".into();
        let cron = "@daily".into();
        let zone = "UTC".into();
        let schedule = v1::JobSchedule { name, cron, zone, spec, ..Default::default() };
        check(realm, jobs::schedule(&schedule), "set the schedule night").await;
        let keep = vec!["job_type".into()];
        let change = v1::JobScheduleChange { schedule: Some(schedule), keep, revision: None };
        check(realm, jobs::reschedule(&change), "set the schedule night").await;
        check(realm, jobs::unschedule("night"), "removed the schedule night").await;
        realm.shutdown().await.unwrap();
    }
}
