//! `althing log`: reads and verifies the realm's log.

use super::{inline, names::Names};
use crate::prelude::*;
use althing_node::{
    api::realm::{LOG_LIST, LOG_VERIFY, LogListInput, REALM_STATUS},
    outputs::log::{Page, ShownEntry, ShownEvent, ShownInstruction, Verified, VerifyRange},
};
use althing_operations::Op;
use futures::StreamExt as _;

/// Entries per page, and per batch when following.
const PAGE_ENTRIES: usize = 256;

/// Read and verify the log, which holds every change in order
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing log tail --follow
  althing log show 42
  althing log verify")]
pub(crate) enum Command {
    /// Show the last entries
    Tail {
        /// How many entries
        #[arg(short = 'n', long, default_value_t = 10, value_name = "ENTRIES")]
        lines: u64,
        /// Start at this index instead
        #[arg(long, value_name = "INDEX")]
        from: Option<u64>,
        /// Follow output
        #[arg(short, long)]
        follow: bool,
    },
    /// Show one entry and what it did
    Show {
        /// Index of the entry
        index: u64,
    },
    /// Recompute chains and signatures, from genesis or from the oldest checkpoint that is kept
    Verify,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Tail { lines, from, follow } => tail(context, lines, from, follow).await,
        Command::Show { index } => show(context, index).await,
        Command::Verify => verify(context).await,
    }
}

async fn tail(context: &Context, lines: u64, from: Option<u64>, follow: bool) -> Outcome {
    let remote = context.remote().await?;
    let status = remote.send(REALM_STATUS, &Nothing {}).await?;
    let last = status.index;
    let first = status.first_kept;
    let from = from.unwrap_or_else(|| (last + 1).saturating_sub(lines)).max(first);
    let names = Names::of(&remote).await;
    let mut next = print(&remote, &names, from, last).await?;
    if !follow {
        return Ok(());
    }
    // The stream only signals new entries. The operation returns their details.
    let news = remote.client.log(next, true).await?;
    let mut news = news.ready_chunks(PAGE_ENTRIES);
    while let Some(entries) = news.next().await {
        let last = entries.into_iter().next_back().transpose()?.map_or(0, |entry| entry.index);
        next = print(&remote, &names, next, last).await?;
    }
    Ok(())
}

/// Prints the entries from `next` to `last`, and returns the next index.
async fn print(remote: &Remote, names: &Names, mut next: u64, last: u64) -> Result<u64, Stop> {
    while next <= last {
        let limit = (last - next + 1).min(PAGE_ENTRIES as u64);
        let entries = entries(remote, next, limit).await?;
        for entry in &entries {
            remote.out.item(entry, || line(entry, names))?;
        }
        match entries.last() {
            Some(entry) => next = entry.index + 1,
            None => break,
        }
    }
    Ok(next)
}

async fn entries(remote: &Remote, from: u64, limit: u64) -> Result<Vec<Answer<ShownEntry>>> {
    // With `--json`, each entry is printed as the node sent it.
    let op = Op::<_, Page<_>>::new(LOG_LIST.name());
    let input = LogListInput { from: Some(from), limit: Some(limit), ..Default::default() };
    Ok(remote.send(op, &input).await?.entries)
}

async fn show(context: &Context, index: u64) -> Outcome {
    let remote = context.remote().await?;
    let found = entries(&remote, index, 1).await?.into_iter().next();
    let entry = found.ok_or_else(|| {
        Error::not_found(format!(
            "entry {index}: not in the log yet; `althing status` names the last"
        ))
    })?;
    let names = Names::of(&remote).await;
    context.out.show(&entry, || page(&entry, &names))
}

/// Formats an entry as one line.
fn line(entry: &ShownEntry, names: &Names) -> String {
    let instructions = entry.instructions.as_slice();
    let author = names.or_short(entry.author.as_deref().unwrap_or_default());
    let mut said = match (instructions, entry.summary.as_str()) {
        ([], words) if is_about_jobs_or_leases(entry) => {
            format!("{}  {}", entry.kind, output::printable(words))
        }
        ([], _) => format!("{}  {}", entry.kind, emitted(entry)).trim_end().to_owned(),
        (_, words) => format!("{}  {}", printable(&author), printable(words)),
    };
    let mut outcomes = instructions.iter().filter_map(|instruction| instruction.outcome.as_ref());
    if let Some(outcome) = outcomes.find(|outcome| !outcome.ok) {
        let message = preview(or_blank(outcome.message.as_ref()).as_bytes(), 60);
        said.push_str(&format!("  ({}: {message})", or_blank(outcome.kind.as_ref())));
    }
    format!("{:>8}  {:24}  {said}", entry.index, or_blank(entry.timestamp_us.map(time)))
}

/// Whether `entry` has job or lease events. There can be hundreds, so the node's summary is shown instead.
fn is_about_jobs_or_leases(entry: &ShownEntry) -> bool {
    let mut events = entry.outcome.iter().flat_map(|outcome| &outcome.events);
    events.any(|event| event.topic.starts_with("jobs.") || event.topic.starts_with("leases."))
}

/// Lists the event topics of an entry without instructions, such as the tick that completes an upgrade.
fn emitted(entry: &ShownEntry) -> String {
    let topic = |event: &ShownEvent| format!("{}/{}", event.program, event.topic);
    let events = entry.outcome.iter().flat_map(|outcome| &outcome.events);
    in_runs(events.map(topic))
}

/// Collapses consecutive equal names into a count.
fn in_runs(names: impl Iterator<Item = String>) -> String {
    let names = Vec::from_iter(names);
    let runs = names.chunk_by(|a, b| a == b).map(|run| match run.len() {
        1 => run[0].clone(),
        count => format!("{} x{count}", run[0]),
    });
    runs.collect::<Vec<_>>().join(", ")
}

/// Formats an entry in full.
fn page(entry: &ShownEntry, names: &Names) -> String {
    let mut pairs = vec![
        ("index", entry.index.to_string()),
        ("term", entry.term.to_string()),
        ("kind", entry.kind.clone()),
    ];
    let optional = [
        ("time", entry.timestamp_us.map(output::time)),
        ("author", entry.author.as_ref().map(|key| names.with_key(key))),
        ("session", entry.session.map(|session| session.to_string())),
        ("sequence", entry.sequence.map(|sequence| sequence.to_string())),
        ("signature", entry.signature.clone()),
        ("did", is_about_jobs_or_leases(entry).then(|| entry.summary.clone())),
        ("emitted", entry.outcome.is_some().then(|| emitted(entry))),
    ];
    pairs.extend(optional.into_iter().filter_map(|(name, value)| Some((name, value?))));
    if let Some(checkpoint) = entry.checkpoint.clone() {
        pairs.extend([
            ("holds", String::new()),
            ("entry_chain", checkpoint.entry_chain),
            ("index", checkpoint.index.to_string()),
            ("result_chain", checkpoint.result_chain),
            ("state_hash", checkpoint.state_hash),
        ]);
    }
    let instructions =
        entry.instructions.iter().map(|instruction| format!("\n\n{}", called(instruction)));
    fields(&pairs) + &instructions.collect::<String>()
}

fn called(instruction: &ShownInstruction) -> String {
    let either = |json: &Option<Value>, base64: &Option<String>| {
        json.as_ref().map_or_else(|| or_blank(base64.as_ref()), inline)
    };
    let args = either(&instruction.args, &instruction.args_base64);
    let done = match &instruction.outcome {
        None => "its outcome is no longer kept".to_owned(),
        Some(outcome) if outcome.ok => {
            let gave = either(&outcome.output, &outcome.output_base64);
            format!("ok, fuel {}  {}", output::number(outcome.fuel), preview(gave.as_bytes(), 80))
        }
        Some(outcome) => {
            format!("{}: {}", or_blank(outcome.kind.as_ref()), or_blank(outcome.message.as_ref()))
        }
    };
    let name = format!("{}/{}", instruction.program, instruction.method);
    format!("{name}  {}\n  {}", preview(args.as_bytes(), 80), output::printable(&done))
}

async fn verify(context: &Context) -> Outcome {
    let remote = context.patient_remote().await?;
    // Decode separately, so that a malformed response is not reported as a corrupt log.
    match remote.send_undecoded(LOG_VERIFY, &Nothing {}).await {
        Ok(json) => {
            let mut verdict = Answer { output: LOG_VERIFY.decode(&json)?, json };
            verdict.json["agrees"] = true.into();
            context.out.show(&verdict, || verified(&verdict))
        }
        // The node responded, and found a mismatch.
        Err(e) if e.kind == Kind::Internal => {
            let verdict = json!({ "agrees": false, "reason": e.message });
            context.out.show(&verdict, || format!("the log does not verify: {}", e.message))?;
            Err(Stop::Refuted)
        }
        Err(e) => Err(e.into()),
    }
}

fn verified(verdict: &Verified) -> String {
    let from = match verdict.from {
        VerifyRange::Checkpoint(index) => format!("the oldest checkpoint kept, at entry {index}"),
        VerifyRange::Genesis => "genesis".to_owned(),
    };
    let pairs = [
        ("from", from),
        ("to", format!("entry {}", verdict.to)),
        ("entries", output::number(verdict.entries)),
        ("signatures", output::number(verdict.signatures)),
        ("checkpoints", output::number(verdict.checkpoints)),
        ("entry chain", verdict.entry_chain.clone()),
        ("result chain", verdict.result_chain.clone()),
        ("state on disk", format!("entry {}", verdict.state_index)),
        ("its hash", verdict.state_hash.clone()),
    ];
    let list =
        |ids: &[u64]| ids.iter().map(|id| format!("member {id}")).collect::<Vec<_>>().join(", ");
    let same = (!verdict.same_as.is_empty()).then(|| ("same as", list(&verdict.same_as)));
    let conclusion = match verdict.not_compared.as_slice() {
        [] => "everything matches".to_owned(),
        others => format!("everything matches on this node; not compared with {}", list(others)),
    };
    format!("{}\n\n{conclusion}", fields(&pairs.into_iter().chain(same).collect::<Vec<_>>()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry() -> ShownEntry {
        let put =
            |ok: Value| json!({ "program": "sys", "method": "put", "args": "/a", "outcome": ok });
        let entry = json!({
            "index": 7, "term": 1, "kind": "signed", "timestamp_us": 1_500_000, "author": "ab".repeat(32),
            "session": 3, "sequence": 9, "summary": "put /a, failed to put /a",
            "instructions": [
                put(json!({ "index": 7, "ok": true, "fuel": 0 })),
                put(json!({ "index": 7, "ok": false, "kind": "denied", "message": "put: no\u{7}", "fuel": 0 })),
            ],
        });
        serde_json::from_value(entry).unwrap()
    }

    #[test]
    fn the_short_format_shows_the_summary_and_the_first_failure() {
        let line = line(&entry(), &Names::default());
        assert!(line.contains("1970-01-01") && line.contains("(denied: put: no"), "{line}");
        assert!(line.contains("abababababab  put /a, failed to put /a  (denied: "), "{line}");
    }

    #[test]
    fn a_tick_shows_its_events() {
        let event = json!({ "program": "sys", "topic": "program.activated", "data_text": "p" });
        let tick = json!({ "index": 7, "term": 1, "kind": "tick", "timestamp_us": 1_500_000, "summary": "" });
        let mut tick: ShownEntry = serde_json::from_value(tick).unwrap();
        let names = Names::default();
        assert!(line(&tick, &names).ends_with("  tick"), "{}", line(&tick, &names));
        let outcome = json!({ "index": 7, "ok": true, "fuel": 5, "events": [event] });
        tick.outcome = serde_json::from_value(outcome).unwrap();
        for text in [line(&tick, &names), page(&tick, &names)] {
            assert!(text.contains("sys/program.activated"), "{text}");
        }
    }

    #[test]
    fn the_long_format_has_every_instruction_and_no_control_characters() {
        let page = page(&entry(), &Names::default());
        assert_eq!(page.matches("sys/put  /a").count(), 2);
        assert!(!page.contains('\u{7}') && page.contains("session   3"), "{page}");
    }
}
