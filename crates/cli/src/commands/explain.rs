//! `althing explain`: replays a log entry and shows each step.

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

/// Maximum characters shown of an argument, a result or a value.
const WIDTH: usize = 72;

/// Run an entry again on a copy of the state, and show what it did step by step
///
/// First, the node rebuilds the state before the entry: it starts from the nearest of the snapshots
/// that it keeps, and runs the entries from there again. A recent entry is explained fastest. The realm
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
    let shown = remote.answer(LOG_EXPLAIN, &input).await?;
    context.out.show(&shown, || page(&shown))?;
    verdict(shown.agrees != Some(false))
}

fn page(shown: &ShownExplanation) -> String {
    let from = match shown.replayed_from {
        0 => "genesis".to_owned(),
        index => format!("the snapshot of entry {index}"),
    };
    let mut lines = vec![format!("entry {}, run again from {from}", shown.index)];
    if let Some(reason) = &shown.refused {
        lines.extend(["".to_owned(), format!("refused  {reason}")]);
    }
    for instruction in &shown.instructions {
        lines.push(String::new());
        self::instruction(&mut lines, instruction);
    }
    paragraph(&mut lines, "delivered to actors", shown.deliveries.iter().map(delivery));
    paragraph(&mut lines, "emitted by the tick", shown.events.iter().map(event));
    let logged = shown.logs.iter().map(|line| {
        let writer = line.actor.as_ref().unwrap_or(&line.program);
        format!("  {writer}  {:5}  {}", line.level, printable(&line.text))
    });
    paragraph(&mut lines, "logged", logged);
    lines.push(String::new());
    comparison(&mut lines, shown);
    lines.join("\n")
}

/// Adds the `items` below their `title`, if there are any.
fn paragraph(lines: &mut Vec<String>, title: &str, items: impl ExactSizeIterator<Item = String>) {
    if items.len() > 0 {
        lines.extend([String::new(), title.to_owned()].into_iter().chain(items));
    }
}

fn instruction(lines: &mut Vec<String>, shown: &InstructionShown) {
    let ShownInstruction { program, method, args, args_base64, .. } = &shown.instruction;
    lines.push(format!("{program}/{method}  {}", payload(args.as_ref(), args_base64.as_ref())));
    let InstructionShown { author, session, sequence, .. } = shown;
    lines.push(format!("  author   {author}  session {session}, number {sequence}"));
    for grant in &shown.grants {
        let given = format!("{}/{}", grant.program, grant.method);
        let under = if grant.prefix.is_empty() { "" } else { " under " };
        let prefix = &grant.prefix;
        let need = printable(&grant.need);
        lines.push(format!("  granted  {need}  by {given}{under}{prefix} for {}", grant.subject));
    }
    if !shown.ran {
        lines.push("  did not run: it was refused, or an earlier entry has decided it".to_owned());
    }
    let calls = shown.calls.iter().map(|it| call(it, 2)).collect();
    section(lines, "calls to the host", calls, shown.calls_dropped);
    section(lines, "changed", shown.writes.iter().map(change).collect(), shown.writes_dropped);
    if let Some(shown) = &shown.instruction.outcome {
        outcome(lines, shown);
    }
}

/// Formats a message's delivery as one line.
fn delivery(shown: &DeliveryShown) -> String {
    let actor = &shown.actor;
    let Some(step) = &shown.step else {
        let reason = shown.failure.as_ref().map(failed).unwrap_or_default();
        return format!("  {actor}  not delivered: {reason}");
    };
    let message = match &step.kind {
        ShownStepKind::Message(mail) => payload(Some(&mail.message), None),
        _ => String::new(),
    };
    let became = match step.failure.as_ref().or(shown.failure.as_ref()) {
        Some(failure) => failed(failure),
        None => format!("ok, sent {}", step.sends.len()),
    };
    let fuel = output::number(step.fuel);
    format!("  {actor}  step {}  {message}  fuel {fuel}  {became}", step.step)
}

fn failed(failure: &ShownFailure) -> String {
    format!("{}: {}", failure.kind, printable(&failure.message))
}

/// Formats a guest's bytes as one line: as JSON, or else in their `other` form.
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

fn call(shown: &CallShown, depth: usize) -> String {
    let args = shown.args.iter().map(|(name, value)| format!("{name}={value}"));
    let args = args.collect::<Vec<_>>().join(", ");
    let result = match shown.result.as_str() {
        "" => String::new(),
        result => format!(" = {}", preview(result.as_bytes(), WIDTH)),
    };
    let granted =
        shown.granted_to.as_ref().map_or_else(String::new, |grant| format!("  granted by {grant}"));
    let indent = "  ".repeat(depth);
    let args = printable(&args);
    let fuel = number(shown.fuel);
    let line = format!("{indent}{}({args}){result}  fuel {fuel}{granted}", shown.function);
    shown.calls.iter().fold(line, |lines, inner| lines + "\n" + &call(inner, depth + 1))
}

fn change(shown: &ChangeShown) -> String {
    let skipped = shown.old.as_ref().zip(shown.new.as_ref()).map_or(0, same_start);
    let side = |side: &Option<BytesShown>| {
        side.as_ref().map_or_else(|| "nothing".to_owned(), |side| bytes(side, skipped))
    };
    let key = bytes(&shown.key, 0);
    let old = side(&shown.old);
    let new = side(&shown.new);
    let change = match shown.differs {
        Some(differs) if differs.bytes == 0 => format!("{new}, as before"),
        Some(differs) if differs.bytes > WIDTH as u64 / 2 && is_cut(shown) => format!(
            "{old} -> {new} (cut: the differences span {} bytes, from byte {})",
            number(differs.bytes),
            number(differs.offset)
        ),
        _ => format!("{old} -> {new}"),
    };
    format!("    {} {key}: {change}", shown.keyspace)
}

fn is_cut(shown: &ChangeShown) -> bool {
    [&shown.old, &shown.new].into_iter().flatten().any(|side| characters(side).count() > WIDTH)
}

fn characters(shown: &BytesShown) -> std::str::Chars<'_> {
    shown.text.as_ref().or(shown.base64.as_ref()).map_or("", String::as_str).chars()
}

/// How many characters to leave out so that the first difference is well within the line.
fn same_start((old, new): (&BytesShown, &BytesShown)) -> usize {
    let same = characters(old).zip(characters(new)).take_while(|(old, new)| old == new).count();
    let fits = |side| characters(side).count() <= WIDTH;
    if old == new || (fits(old) && fits(new)) { 0 } else { same.saturating_sub(WIDTH / 3) }
}

/// Formats bytes as quoted text or base64, without the first `skipped` characters.
fn bytes(shown: &BytesShown, skipped: usize) -> String {
    let dots = if skipped > 0 || shown.offset > 0 { "…" } else { "" };
    let part = preview(String::from_iter(characters(shown).skip(skipped)).as_bytes(), WIDTH);
    match shown.text {
        Some(_) => format!("\"{dots}{part}\""),
        None => format!("base64 {dots}{part} ({})", number(shown.bytes)),
    }
}

fn outcome(lines: &mut Vec<String>, shown: &ShownOutcome) {
    let done = if shown.ok {
        format!("ok  {}", payload(shown.output.as_ref(), shown.output_base64.as_ref()))
    } else {
        let message = printable(shown.message.as_deref().unwrap_or_default());
        format!("{}: {message}", shown.kind.as_deref().unwrap_or_default())
    };
    lines.push(format!("  outcome  {done}"));
    lines.push(format!("  fuel     {}", output::number(shown.fuel)));
    lines.extend(shown.events.iter().map(event));
}

fn event(event: &ShownEvent) -> String {
    let other = event.data_text.as_ref().or(event.data_base64.as_ref());
    let topic = printable(&event.topic);
    let data = payload(event.data.as_ref(), other);
    format!("  event    {}  {topic}  {data}", event.program)
}

fn comparison(lines: &mut Vec<String>, shown: &ShownExplanation) {
    if let Some(digest) = &shown.writes_digest {
        lines.push(format!("digest of the writes  {digest}"));
    }
    lines.push(match shown.agrees {
        Some(true) => "the result is the one that the node recorded".to_owned(),
        Some(false) => "the result is NOT the one that the node recorded, which was:".to_owned(),
        None => "the node has no recorded result for this entry to compare with".to_owned(),
    });
    if shown.agrees == Some(false) {
        let digest = shown.recorded_writes_digest.as_deref().unwrap_or_default();
        lines.push(format!("digest of the writes  {digest}"));
        shown.recorded.iter().for_each(|recorded| outcome(lines, recorded));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn shown(agrees: bool) -> ShownExplanation {
        let step = json!({
            "step": 4, "kind": "message", "from": {"kind": "key", "key": "cd"}, "message": {"n": 1},
            "sent": 6, "hops": 0, "index": 7, "timestamp_us": 1, "image": "ef", "after": "01",
            "fuel": 12, "previous": "02",
        });
        let shown = json!({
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
        serde_json::from_value(shown).unwrap()
    }

    #[test]
    fn the_output_lists_the_steps_in_order() {
        let page = page(&shown(true));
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
    fn a_change_late_in_a_value_is_shown() {
        let value = |state: &str| {
            let text = format!("{} state={state}", "x".repeat(100));
            json!({"bytes": text.len(), "text": text})
        };
        let key = json!({"text": "k", "bytes": 1});
        let write = json!({"keyspace": "a", "key": key, "old": value("on"), "new": value("off")});
        let line = change(&serde_json::from_value(write).unwrap());
        assert!(line.contains("x state=on\" -> \"…x") && line.ends_with("x state=off\""), "{line}");
    }

    #[test]
    fn a_line_says_if_it_hides_a_difference_or_has_none() {
        let line = |bytes: u64| {
            let value = json!({"bytes": 5_000, "text": "x".repeat(1_024)});
            let key = json!({"text": "k", "bytes": 1});
            let differs = json!({"offset": 700, "bytes": bytes});
            let write = json!({"keyspace": "a", "key": key, "old": value, "new": value, "differs": differs});
            change(&serde_json::from_value(write).unwrap())
        };
        assert!(line(900).ends_with("span 900 bytes, from byte 700)"), "{}", line(900));
        assert!(line(0).ends_with("as before"), "{}", line(0));
    }

    #[test]
    fn a_divergence_is_reported() {
        assert!(page(&shown(false)).contains("is NOT the one"));
    }
}
