//! Summaries of job and lease instructions and tick events.

use super::{SummaryAction, of_keys, text};
use crate::ShownEvent;
use althing_protocol::leases::KEY_DELETED;
use serde_json::Value;

pub(super) fn of_jobs(method: &str, args: &Value, output: &Value) -> Option<SummaryAction> {
    let on_job =
        |past, base| SummaryAction::new(past, base, format!("job {}", args["id"])).many("jobs");
    let the = |thing: &str| format!("the {thing} {}", text(args, "name"));
    Some(match method {
        "jobs.request" => {
            let job = output.get("id").map_or_else(|| "a job".to_owned(), |id| format!("job {id}"));
            let past = if output["existed"] == true { "asked again for" } else { "asked for" };
            SummaryAction::new(past, "ask for", format!("{job} ({})", text(args, "type")))
                .many("jobs")
        }
        "jobs.offer" if args["slots"] == 0 => SummaryAction::new("stopped", "stop", the("worker")),
        "jobs.offer" => SummaryAction::new("offered", "offer", the("worker")),
        "jobs.claim" => {
            let jobs = match output["jobs"].as_array().map(Vec::as_slice) {
                None => "jobs".to_owned(),
                Some([]) => "no job".to_owned(),
                Some([job]) => format!("job {}", job["id"]),
                Some(jobs) => format!("{} jobs", jobs.len()),
            };
            SummaryAction::new("claimed", "claim", jobs)
        }
        "jobs.renew" => on_job("renewed the lease of", "renew the lease of"),
        "jobs.progress" => on_job("reported on", "report on"),
        "jobs.complete" => on_job("completed", "complete"),
        "jobs.fail" if args["cause"] == "worker-stops" => on_job("gave back", "give back"),
        "jobs.fail" if output["state"] == "dead" => on_job("gave up on", "give up on"),
        "jobs.fail" => on_job("reported a failure of", "report a failure of"),
        "jobs.cancel" => on_job("cancelled", "cancel"),
        "jobs.retry" => on_job("retried", "retry"),
        "jobs.configure" => SummaryAction::new("changed", "change", "the rules of the queue"),
        "jobs.schedule" | "jobs.reschedule" => {
            SummaryAction::new("set", "set", the("schedule")).many("schedules")
        }
        "jobs.unschedule" => {
            SummaryAction::new("removed", "remove", the("schedule")).many("schedules")
        }
        _ => return None,
    })
}

pub(super) fn of_leases(method: &str, args: &Value, output: &Value) -> Option<SummaryAction> {
    let lease = format!("the lease {}", text(args, "name"));
    Some(match method {
        "leases.acquire" => SummaryAction::new("acquired", "acquire", lease).many("leases"),
        "leases.renew" => SummaryAction::new("renewed", "renew", lease).many("leases"),
        "leases.release" => SummaryAction::new("released", "release", lease).many("leases"),
        "leases.txn" => {
            let deed = match args["txn"]["success"].as_array().map(Vec::as_slice) {
                Some([op]) if op["put"].is_object() && output["succeeded"] != false => {
                    of_keys("put", &op["put"], output)?
                }
                _ => of_keys("txn", &args["txn"], output)?,
            };
            SummaryAction { object: format!("{} under {lease}", deed.object), ..deed }
        }
        _ => return None,
    })
}

/// Summarises a `sys` event emitted by a tick.
pub(super) fn of_event(event: &ShownEvent) -> Option<SummaryAction> {
    let data = event.data.as_ref().unwrap_or(&Value::Null);
    let on_job =
        |past, base| SummaryAction::new(past, base, format!("job {}", data["id"])).many("jobs");
    Some(match event.topic.as_str() {
        "jobs.queued" => on_job("queued", "queue"),
        "jobs.delayed" | "jobs.blocked" => on_job("put off", "put off"),
        "jobs.dead" => on_job("gave up on", "give up on"),
        "jobs.cancelled" => on_job("cancelled", "cancel"),
        "leases.ended" => {
            SummaryAction::new("ended", "end", format!("the lease {}", text(data, "name")))
                .many("leases")
        }
        KEY_DELETED => {
            let key = event.data_text.as_deref().and_then(|data| data.split_once(' '));
            let key = super::named(key.map_or("a key in bytes", |(_, key)| key));
            SummaryAction::new("deleted", "delete", key).many("keys")
        }
        _ => return None,
    })
}
