//! `althing explain`: an entry, run again and told step by step.

use super::inline;
use crate::prelude::*;
use althing_node::{
    api::realm::{ExplainInput, LOG_EXPLAIN},
    outputs::log::{
        BytesShown, CallShown, ChangeShown, DeliveryShown, InstructionShown, ShownEvent,
        ShownExplanation, ShownInstruction, ShownOutcome,
    },
};
use althing_operations::actor::{ShownFailure, ShownStepKind};

/// Characters of an argument, a result or a value on a line.
const WIDTH: usize = 72;

/// Run an entry again on a copy of the state, and show what it did step by step
///
/// First, the node rebuilds the state before the entry: it starts from a snapshot, or from the first
/// entry, and runs all entries from there again. The more entries, the longer this takes. The realm
/// does not change. The exit code is 1 if the result differs from the result that the node recorded.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing explain 42
  althing explain 90210 --snapshot before-upgrade
  althing explain 42 --json")]
pub(crate) struct Args {
    /// Index of the entry
    index: u64,
    /// Start from this snapshot of the node [default: the nearest before the entry, or genesis]
    #[arg(long, value_name = "NAME")]
    snapshot: Option<String>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.patient_remote().await?;
    let input = ExplainInput { index: args.index, snapshot: args.snapshot };
    let told = remote.answer(LOG_EXPLAIN, &input).await?;
    context.out.show(&told, || page(&told))?;
    verdict(told.agrees != Some(false))
}

fn page(told: &ShownExplanation) -> String {
    let from = match told.replayed_from {
        0 => "genesis".to_owned(),
        index => format!("the snapshot of entry {index}"),
    };
    let mut lines = vec![format!("entry {}, run again from {from}", told.index)];
    if let Some(reason) = &told.refused {
        lines.extend(["".to_owned(), format!("refused  {reason}")]);
    }
    for instruction in &told.instructions {
        lines.push(String::new());
        self::instruction(&mut lines, instruction);
    }
    paragraph(&mut lines, "delivered to actors", told.deliveries.iter().map(delivery));
    paragraph(&mut lines, "emitted by the tick", told.events.iter().map(event));
    let logged = told.logs.iter().map(|line| {
        let writer = line.actor.as_ref().unwrap_or(&line.program);
        format!("  {writer}  {:5}  {}", line.level, printable(&line.text))
    });
    paragraph(&mut lines, "logged", logged);
    lines.push(String::new());
    comparison(&mut lines, told);
    lines.join("\n")
}

/// Adds the `items` below their `title`, if there are any.
fn paragraph(lines: &mut Vec<String>, title: &str, items: impl ExactSizeIterator<Item = String>) {
    if items.len() > 0 {
        lines.extend([String::new(), title.to_owned()].into_iter().chain(items));
    }
}

fn instruction(lines: &mut Vec<String>, told: &InstructionShown) {
    let ShownInstruction { program, method, args, args_base64, .. } = &told.instruction;
    lines.push(format!("{program}/{method}  {}", payload(args.as_ref(), args_base64.as_ref())));
    let InstructionShown { author, session, sequence, .. } = told;
    lines.push(format!("  author   {author}  session {session}, number {sequence}"));
    for grant in &told.grants {
        let given = format!("{}/{}", grant.program, grant.method);
        let under = if grant.prefix.is_empty() { "" } else { " under " };
        let prefix = &grant.prefix;
        let need = printable(&grant.need);
        lines.push(format!("  granted  {need}  by {given}{under}{prefix} for {}", grant.subject));
    }
    if !told.ran {
        lines.push("  did not run: it was refused, or an earlier entry has decided it".to_owned());
    }
    let calls = told.calls.iter().map(|it| call(it, 2)).collect();
    section(lines, "calls to the host", calls, told.calls_dropped);
    section(lines, "changed", told.writes.iter().map(change).collect(), told.writes_dropped);
    if let Some(told) = &told.instruction.outcome {
        outcome(lines, told);
    }
}

/// What became of a message, on a line.
fn delivery(told: &DeliveryShown) -> String {
    let actor = &told.actor;
    let Some(step) = &told.step else {
        let reason = told.failure.as_ref().map(failed).unwrap_or_default();
        return format!("  {actor}  not delivered: {reason}");
    };
    let message = match &step.kind {
        ShownStepKind::Message(mail) => payload(Some(&mail.message), None),
        _ => String::new(),
    };
    let became = match step.failure.as_ref().or(told.failure.as_ref()) {
        Some(failure) => failed(failure),
        None => format!("ok, sent {}", step.sends.len()),
    };
    let fuel = output::number(step.fuel);
    format!("  {actor}  step {}  {message}  fuel {fuel}  {became}", step.step)
}

fn failed(failure: &ShownFailure) -> String {
    format!("{}: {}", failure.kind, printable(&failure.message))
}

/// A guest's bytes on a line: as JSON, or else in their `other` form.
fn payload(json: Option<&Value>, other: Option<&String>) -> String {
    let text = json.map(inline).or_else(|| other.cloned()).unwrap_or_default();
    preview(text.as_bytes(), WIDTH)
}

fn section(lines: &mut Vec<String>, title: &str, items: Vec<String>, dropped: u64) {
    if items.is_empty() {
        return;
    }
    lines.push(format!("  {title}"));
    lines.extend(items);
    if dropped > 0 {
        lines.push(format!("    and {} more", output::number(dropped)));
    }
}

fn call(told: &CallShown, depth: usize) -> String {
    let args = told.args.iter().map(|(name, value)| format!("{name}={value}"));
    let args = args.collect::<Vec<_>>().join(", ");
    let result = match told.result.as_str() {
        "" => String::new(),
        result => format!(" = {}", preview(result.as_bytes(), WIDTH)),
    };
    let granted =
        told.granted_to.as_ref().map_or_else(String::new, |grant| format!("  granted by {grant}"));
    let (indent, args, fuel) = ("  ".repeat(depth), printable(&args), number(told.fuel));
    let line = format!("{indent}{}({args}){result}  fuel {fuel}{granted}", told.function);
    told.calls.iter().fold(line, |lines, inner| lines + "\n" + &call(inner, depth + 1))
}

fn change(told: &ChangeShown) -> String {
    let side =
        |side: &Option<BytesShown>| side.as_ref().map_or_else(|| "nothing".to_owned(), bytes);
    let (key, old, new) = (bytes(&told.key), side(&told.old), side(&told.new));
    format!("    {} {key}: {old} -> {new}", told.keyspace)
}

/// Bytes on a line: text in quotes, or base64, and how many there are.
fn bytes(told: &BytesShown) -> String {
    let start = |text: &str| preview(text.as_bytes(), WIDTH);
    match (&told.text, told.base64.as_deref().unwrap_or_default()) {
        (Some(text), _) => format!("\"{}\"", start(text)),
        (None, base64) => format!("base64 {} ({})", start(base64), number(told.bytes)),
    }
}

fn outcome(lines: &mut Vec<String>, told: &ShownOutcome) {
    let done = if told.ok {
        format!("ok  {}", payload(told.output.as_ref(), told.output_base64.as_ref()))
    } else {
        let message = printable(told.message.as_deref().unwrap_or_default());
        format!("{}: {message}", told.kind.as_deref().unwrap_or_default())
    };
    lines.push(format!("  outcome  {done}"));
    lines.push(format!("  fuel     {}", output::number(told.fuel)));
    lines.extend(told.events.iter().map(event));
}

fn event(event: &ShownEvent) -> String {
    let other = event.data_text.as_ref().or(event.data_base64.as_ref());
    let (topic, data) = (printable(&event.topic), payload(event.data.as_ref(), other));
    format!("  event    {}  {topic}  {data}", event.program)
}

fn comparison(lines: &mut Vec<String>, told: &ShownExplanation) {
    if let Some(digest) = &told.writes_digest {
        lines.push(format!("digest of the writes  {digest}"));
    }
    lines.push(match told.agrees {
        Some(true) => "the result is the one that the node recorded".to_owned(),
        Some(false) => "the result is NOT the one that the node recorded; that is:".to_owned(),
        None => "the node keeps no result of this entry to compare with".to_owned(),
    });
    if told.agrees == Some(false) {
        let digest = told.recorded_writes_digest.as_deref().unwrap_or_default();
        lines.push(format!("digest of the writes  {digest}"));
        told.recorded.iter().for_each(|recorded| outcome(lines, recorded));
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    fn told(agrees: bool) -> ShownExplanation {
        let step = json!({
            "step": 4, "kind": "message", "from": {"kind": "key", "key": "cd"}, "message": {"n": 1},
            "sent": 6, "hops": 0, "index": 7, "timestamp_us": 1, "image": "ef", "after": "01",
            "fuel": 12, "previous": "02",
        });
        let told = json!({
            "index": 7, "replayed_from": 3, "agrees": agrees, "writes_digest": "ab".repeat(32),
            "deliveries": [
                {"actor": "bank/bob", "step": step},
                {"actor": "nobody", "failure": {"kind": "not-found", "message": "does not exist"}},
            ],
            "instructions": [{
                "author": "cd".repeat(32), "session": 1, "sequence": 2, "ran": true,
                "program": "shop", "method": "buy", "args": {"n": 1},
                "grants": [{"need": "shop/buy", "subject": "any", "program": "shop", "method": "*"}],
                "calls": [{
                    "function": "programs.call", "args": [["program", "\"bank\""]],
                    "result": "\"5\"", "fuel": 110_000, "granted_to": "program:shop bank/*",
                    "calls": [{"function": "db.put", "args": [["key", "\"k\u{7}\""]], "fuel": 5_001}],
                }],
                "calls_dropped": 4,
                "writes": [{
                    "keyspace": "bank", "key": {"text": "k", "bytes": 1},
                    "new": {"base64": "/w==", "bytes": 1},
                }],
                "outcome": {"index": 7, "ok": true, "output": 5, "fuel": 120_000,
                    "events": [{"program": "bank", "topic": "paid", "data": 5}]},
            }],
        });
        serde_json::from_value(told).unwrap()
    }

    #[test]
    fn a_page_tells_it_in_order() {
        let page = page(&told(true));
        for line in [
            "entry 7, run again from the snapshot of entry 3",
            "shop/buy  {\"n\":1}",
            "  granted  shop/buy  by shop/* for any",
            &format!(
                "    programs.call(program=\"bank\") = \"5\"  fuel {}  granted by program:shop bank/*",
                output::number(110_000)
            ),
            "    and 4 more",
            "    bank \"k\": nothing -> base64 /w== (1)",
            "  event    bank  paid  5",
            "  bank/bob  step 4  {\"n\":1}  fuel 12  ok, sent 0",
            "  nobody  not delivered: not-found: does not exist",
            "the result is the one that the node recorded",
        ] {
            assert!(page.contains(line), "{line} in\n{page}");
        }
        assert!(page.contains("\n      db.put(") && !page.contains('\u{7}'), "{page}");
    }

    #[test]
    fn a_divergence_is_not_overlooked() {
        assert!(page(&told(false)).contains("is NOT the one"));
    }
}
