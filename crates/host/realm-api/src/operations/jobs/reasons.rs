//! Messages that explain why a job is waiting. They embed untrusted names, and users paste the suggested commands.

use super::survey::Worker;
use althing_machine::jobs::Brake;
use althing_operations::{
    jobs::{JobWait, requirement_text},
    text::{on_one_line, shell_word, steers},
};
use althing_protocol::{RequiredGrant, v1};
use data_encoding::HEXLOWER;

const TEXT_CHARS_MAX: usize = 500;
/// Maximum workers or jobs listed in one message.
const NAMED_MAX: usize = 3;
const WORKERS: &str = "althing job workers";
const NEW_WORKER: &str = "althing token new helper --role worker --out helper.token && \
                          althing worker --token-file helper.token";

fn passing(reason: &str, text: &str, remedy: Option<&str>) -> JobWait {
    JobWait {
        reason: reason.into(),
        text: on_one_line(text, TEXT_CHARS_MAX),
        // Control characters could disguise the command.
        remedy: remedy.filter(|command| !command.contains(steers)).map(Into::into),
        is_stuck: false,
    }
}

fn stuck(reason: &str, text: &str, remedy: &str) -> JobWait {
    JobWait { is_stuck: true, ..passing(reason, text, Some(remedy)) }
}

pub(super) fn no_worker() -> JobWait {
    stuck("no-worker", "the realm has no worker", NEW_WORKER)
}

pub(super) fn no_type(name: &str, has_package: bool) -> JobWait {
    if has_package {
        return stuck("type", &format!("{name} is a task, and no worker runs tasks"), NEW_WORKER);
    }
    if name.starts_with('/') {
        let put = format!("althing file put TASK.wasm {}", shell_word(name));
        return stuck("type", &format!("the package {name} does not exist"), &put);
    }
    let text = format!("no worker has the command {name}, and no such task is installed");
    stuck("type", &text, "althing job types")
}

pub(super) fn labels(spec: &v1::JobSpec) -> JobWait {
    let all: Vec<_> = spec.requires.iter().map(requirement_text).collect();
    let labels = if all.len() == 1 { "the label" } else { "all the labels" };
    let text = format!("no worker has {labels} {} and runs {}", all.join(", "), spec.job_type);
    stuck("label", &text, WORKERS)
}

pub(super) fn grant(worker: &Worker, need: &RequiredGrant) -> JobWait {
    let method = &need.method;
    let path = String::from_utf8_lossy(&need.path);
    let mut text = format!("worker {} lacks a grant for sys/{method}", worker.name);
    let mut command =
        format!("althing grant key:{} sys/{method}", HEXLOWER.encode(&worker.row.key));
    if !path.is_empty() {
        // Suggest a grant for the folder, since later jobs will read other files in it.
        let folder = path.rsplit_once('/').map(|(folder, _)| folder);
        let prefix = folder.filter(|folder| method == "get" && folder.len() > 1).unwrap_or(&path);
        text = format!("{text} at {path}");
        command = format!("{command} --prefix {}", shell_word(prefix));
    }
    stuck("grant", &text, &command)
}

/// A worker chooses its own name and labels, so suggesting a grant could open a reserved path to an impostor.
pub(super) fn reserved(worker: &Worker, need: &RequiredGrant) -> JobWait {
    let text = format!("{}, which is reserved for other keys", grant(worker, need).text);
    stuck("grant", &text, WORKERS)
}

pub(super) fn away(workers: &[&Worker]) -> JobWait {
    let text = format!("every matching worker has stopped or is offline: {}", names(workers));
    stuck("away", &text, WORKERS)
}

pub(super) fn silent(workers: &[&Worker]) -> JobWait {
    let text = format!("a matching worker is idle but not responding: {}", names(workers));
    passing("silent", &text, Some(WORKERS))
}

pub(super) fn busy(workers: &[&Worker]) -> JobWait {
    passing("busy", &format!("every matching worker is busy: {}", names(workers)), None)
}

pub(super) fn next(workers: &[&Worker]) -> JobWait {
    passing("next", &format!("the job is waiting to be claimed by {}", names(workers)), None)
}

pub(super) fn behind(first: u64) -> JobWait {
    let text =
        format!("too many jobs that no worker can take are ahead of it, such as job {first}");
    stuck("behind", &text, &format!("althing job show {first}"))
}

pub(super) fn brake(brake: Brake) -> JobWait {
    match brake {
        Brake::Paused(selector) if selector == "*" => {
            stuck("paused", "the queue is paused", "althing job resume")
        }
        Brake::Paused(selector) => {
            let resume = format!("althing job resume {}", shell_word(&selector));
            stuck("paused", &format!("jobs with {selector} are paused"), &resume)
        }
        Brake::Limit(v1::JobLimit { selector, jobs_max }) => {
            let text = format!("the limit for {selector} is reached: {jobs_max} at once");
            let raised = shell_word(&format!("{selector}={}", jobs_max.saturating_add(1)));
            let raise = format!("althing job rules --limit {raised}");
            JobWait { is_stuck: jobs_max == 0, ..passing("limit", &text, Some(&raise)) }
        }
        Brake::Serial(schedule) => {
            passing("serial", &format!("another job of the schedule {schedule} is running"), None)
        }
    }
}

pub(super) fn delayed(job: &v1::Job, now_us: u64) -> JobWait {
    let left = match job.start_us.saturating_sub(now_us).div_ceil(1_000_000) {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} minutes", (seconds + 30) / 60),
        seconds @ ..172_800 => format!("{} hours", (seconds + 1_800) / 3_600),
        seconds => format!("{} days", (seconds + 43_200) / 86_400),
    };
    let (reason, text) = match job.attempt {
        0 => ("start", format!("the job starts in {left}")),
        last => {
            ("backoff", format!("attempt {last} failed, and the next attempt is due in {left}"))
        }
    };
    passing(reason, &text, Some(&format!("althing job retry {}", job.id)))
}

pub(super) fn blocked(after: &[u64]) -> JobWait {
    let text = format!("the job runs after {}", few(after.iter().map(|id| format!("job {id}"))));
    passing("after", &text, after.first().map(|id| format!("althing job show {id}")).as_deref())
}

fn names(workers: &[&Worker]) -> String {
    few(workers.iter().map(|worker| worker.name.clone()))
}

fn few(mut items: impl ExactSizeIterator<Item = String>) -> String {
    let named = Vec::from_iter(items.by_ref().take(NAMED_MAX)).join(", ");
    match items.len() {
        0 => named,
        others => format!("{named} and {others} more"),
    }
}
