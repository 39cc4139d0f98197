//! `althing doctor`.

use crate::{commands::job::show::reason, prelude::*, service::machine};
use althing_node::{
    api::{DOCTOR_CHECK, NODE_ACCEPT_CLOCK, realm::JOBS_OVERVIEW},
    outputs::doctor::{Checked, Diagnosis, Finding, TaskError, TaskStatus},
};
use althing_operations::Freshness;
use std::{
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

/// Check a running or stopped node, and suggest a fix for each problem
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The checks cover quorum, clocks, disk, versions, ports, certificates, images, capsules, roles and
the last backup. If the node is stopped, the command reads its data directory: all of the state and
all of the log. The exit code is 1 if there is a finding.

Examples:
  althing doctor
  althing doctor --ignore two-voters
  althing doctor --accept-clock")]
pub(crate) struct Args {
    /// Leave out the finding with this id; may be repeated
    #[arg(long, value_name = "ID")]
    ignore: Vec<String>,
    /// Confirm that this machine's clock is right, though it is far from the node's last run or from the
    /// log's clock. Runs no check
    #[arg(long, conflicts_with = "ignore")]
    accept_clock: bool,
    /// Confirm that a new disk has replaced this machine's disk for files. Runs no check
    #[arg(long, conflicts_with_all = ["ignore", "accept_clock"])]
    accept_disk: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    if args.accept_disk {
        return accept_disk(context);
    }
    let stopped = stopped_here(context)?;
    if args.accept_clock {
        return accept_clock(context, stopped).await;
    }
    let diagnosis = match stopped {
        Some(data) => althing_node::diagnose(&data, &super::up::overrides(context)),
        None => ask(context).await,
    };
    let mut diagnosis = diagnosis.or_else(unanswered)?;
    diagnosis.findings.retain(|finding| !args.ignore.contains(&finding.id));
    context.out.show(&diagnosis, || shown(&diagnosis))?;
    verdict(diagnosis.findings.is_empty())
}

/// Returns the data directory if the command targets the local node and that node is down.
fn stopped_here(context: &Context) -> Result<Option<PathBuf>> {
    let is_down = context.endpoints().is_err_and(|error| error.kind == Kind::Unavailable);
    if !is_down || context.globals.url.is_some() {
        return Ok(None);
    }
    let data = context.data()?;
    check_owner(&data).map(|()| Some(data))
}

/// Rejects users who do not own `data`: opening the state and log may create files that the node could not read. Root
/// is allowed in the system-wide directory, where files are chowned to the node's user on exit.
fn check_owner(data: &Path) -> Result<()> {
    let user = rustix::process::geteuid();
    let owner = fs::metadata(data).map_or(user.as_raw(), |found| found.uid());
    if owner == user.as_raw() || (user.is_root() && machine::owns(data)) {
        return Ok(());
    }
    let sudo = if machine::owns(data) { "sudo".to_owned() } else { format!("sudo -u '#{owner}'") };
    Err(Error::denied(format!(
        "data directory {}: its node is stopped, and the directory belongs to another user; run the \
         command with `{sudo}` before it",
        data.display()
    )))
}

/// Requests a diagnosis from the running node. Also lists stuck and paused jobs, since the former only become findings
/// after a minute and the latter never do.
async fn ask(context: &Context) -> Result<Diagnosis> {
    let remote = context.unflushed_remote().await?;
    let mut diagnosis = remote.send(DOCTOR_CHECK, &Nothing {}).await?;
    if diagnosis.findings.iter().all(|it| it.check != "node")
        && let Some(house) = diagnosis.checks.iter_mut().find(|it| it.check == "house")
        && let Ok(jobs) = remote.client.send(JOBS_OVERVIEW, &Nothing {}, Freshness::Local).await
        && let Some(it) = jobs.waiting.iter().find(|it| it.waits.remedy.is_some())
    {
        house.seen += &format!(" Jobs of type {} are waiting: {}", it.job_type, reason(&it.waits));
    }
    Ok(diagnosis)
}

/// Converts a failed diagnosis request into a finding. Refusals are propagated.
fn unanswered(error: Error) -> Result<Diagnosis> {
    if !matches!(error.kind, Kind::Unavailable | Kind::Internal) {
        return Err(error);
    }
    let check = "node".to_owned();
    let id = "no-answer".to_owned();
    let finding = format!("The node did not respond to the checks: {}.", error.message);
    let remedy =
        "If the node is starting, wait. Otherwise stop it, and run `althing doctor` on its machine.".to_owned();
    Ok(Diagnosis {
        is_running: false,
        checks: vec![Checked { check: check.clone(), seen: "No check has run.".into() }],
        findings: vec![Finding { check, id, finding, remedy, command: None }],
        tasks: Vec::new(),
    })
}

async fn accept_clock(context: &Context, stopped: Option<PathBuf>) -> Outcome {
    let accepted = match stopped {
        Some(data) => althing_node::accept_clock(&data)?,
        None => context.unflushed_remote().await?.send(NODE_ACCEPT_CLOCK, &Nothing {}).await?,
    };
    context.out.show(&accepted, || match Duration::from_micros(accepted.lead_us).as_secs() {
        0 => "This machine's clock is accepted as correct.".to_owned(),
        lead_s => format!(
            "This machine's clock is accepted as correct. The log's clock stays {} ahead.",
            output::duration(lead_s)
        ),
    })
}

fn accept_disk(context: &Context) -> Outcome {
    if context.globals.url.is_some() {
        let refusal =
            "--accept-disk: works on a data directory; run it on the node's machine, without --url";
        return Err(Error::invalid(refusal).into());
    }
    althing_node::accept_disk(&context.data()?)?;
    context.out.show(&json!({ "accepted": true }), || {
        "The node accepts the current capsules folder, and fills it from the other members. Without other \
         members, restore a backup."
            .to_owned()
    })
}

fn task_line(TaskStatus { feature, name, state, last_error, .. }: &TaskStatus) -> String {
    let error = last_error.as_ref().map(|TaskError { kind, message, time_us }| {
        let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_micros(*time_us));
        let lines = message.as_ref().unwrap_or(kind).lines().map(str::trim);
        format!("; last error at {time}: {}", Vec::from_iter(lines).join(" "))
    });
    format!("  {feature:16}  {name:36}  {state}{}", error.unwrap_or_default())
}

/// Formats one line per check and task, then one paragraph per finding.
fn shown(diagnosis: &Diagnosis) -> String {
    let Diagnosis { checks, findings, tasks, .. } = diagnosis;
    let width = checks.iter().map(|checked| checked.check.len()).max().unwrap_or(0);
    let line = |Checked { check, seen }: &Checked| {
        let own = findings.iter().filter(|it| it.check == *check);
        // A check can have a finding even if the values it displays look healthy.
        match Vec::from_iter(own.map(|it| it.id.as_str())).join(", ").as_str() {
            // The `house` line shows the overall result.
            "" if check == "house" && !findings.is_empty() => {
                format!("{check:width$}  PROBLEM  {seen}")
            }
            "" => format!("{check:width$}  ok       {seen}"),
            ids => format!("{check:width$}  PROBLEM  See {ids} below. {seen}"),
        }
    };
    let mut lines: Vec<_> = checks.iter().map(line).collect();
    if !tasks.is_empty() {
        lines.extend([String::new(), "Background tasks".to_owned()]);
        lines.extend(tasks.iter().map(task_line));
    }
    for Finding { id, finding, remedy, command, .. } in findings {
        lines.extend([String::new(), format!("{id}: {finding}"), format!("  Remedy: {remedy}")]);
        lines.extend(command.iter().map(|command| format!("  Try: {command}")));
    }
    let sum = match findings.len() as u64 {
        0 => "No findings.".to_owned(),
        count => format!("{}.", counted(count, "finding")),
    };
    lines.extend([String::new(), sum]);
    lines.iter().map(|line| printable(line)).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unresponsive_node_is_a_finding_but_denied_access_is_an_error() {
        let diagnosis = unanswered(Error::unavailable("it\u{1b}[2J waits")).unwrap();
        let text = shown(&diagnosis);
        let start = "node  PROBLEM  See no-answer below. No check has run.\n\nno-answer: ";
        assert!(text.starts_with(start), "{text}");
        assert!(text.contains("it\\u{1b}[2J waits.\n  Remedy: ") && text.ends_with("\n1 finding."));
        assert!(unanswered(Error::denied("token: revoked")).is_err());
    }
}
