//! Short human-readable summaries of log entries. They omit the author so that a name can be prepended, as in "phone
//! put /notes/first".

mod capsules;
mod jobs;

use super::{ShownEntry, ShownInstruction};
use althing_operations::text::on_one_line;
use althing_protocol::{
    ACTOR, SYS, TokenRole,
    capsules::{CALL, WRITE},
    grant::{NOBODY, OPENED},
    tables::IMPORT,
};
use serde_json::Value;

/// The longest name in a summary, in characters.
const NAME_CHARS_MAX: usize = 80;
/// Maximum groups of similar actions listed in a summary. The rest are only counted.
const RUNS_MAX: usize = 3;

/// Finds what the person with a key is called.
pub(super) type NameOf<'a> = &'a dyn Fn(&str) -> Option<String>;

/// One action in a summary.
#[derive(Debug, PartialEq)]
struct SummaryAction {
    /// The verb, as in "deleted".
    past: &'static str,
    /// The verb, as in "failed to delete".
    base: &'static str,
    /// The object of the verb.
    object: String,
    /// The word for several objects, as in "deleted 3 keys".
    plural: Option<&'static str>,
}

impl SummaryAction {
    fn new(past: &'static str, base: &'static str, object: impl Into<String>) -> Self {
        Self { past, base, object: object.into(), plural: None }
    }

    fn many(self, plural: &'static str) -> Self {
        Self { plural: Some(plural), ..self }
    }

    /// Whether two actions can be merged: they are identical, or share a verb and a countable object type.
    fn is_like(&self, other: &Self) -> bool {
        let is_counted = self.plural.is_some() && self.plural == other.plural;
        self == other || (is_counted && self.past == other.past)
    }
}

/// Consecutive actions of one kind.
struct Run {
    first: SummaryAction,
    succeeded: bool,
    count: usize,
    /// Whether all actions in the group have the same object.
    is_same: bool,
}

/// The summary of `entry`.
pub(super) fn of(entry: &ShownEntry, name_of: NameOf<'_>) -> String {
    match entry.kind.as_str() {
        "signed" => signed(&entry.instructions, name_of),
        "checkpoint" => {
            let index = entry.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.index);
            format!("agreed on the state of entry {index}")
        }
        "tick" => tick(entry),
        _ => "settled who leads and who votes".to_owned(),
    }
}

pub(super) fn signed(instructions: &[ShownInstruction], name_of: NameOf<'_>) -> String {
    in_runs(instructions.iter().map(|instruction| {
        (deed(instruction, name_of), instruction.outcome.as_ref().is_none_or(|outcome| outcome.ok))
    }))
}

/// Summarises actions, each paired with whether it succeeded.
fn in_runs(deeds: impl Iterator<Item = (SummaryAction, bool)>) -> String {
    let mut runs: Vec<Run> = Vec::new();
    for (deed, succeeded) in deeds {
        match runs.last_mut() {
            Some(run) if run.succeeded == succeeded && run.first.is_like(&deed) => {
                run.count += 1;
                run.is_same &= run.first == deed;
            }
            _ => runs.push(Run { first: deed, succeeded, count: 1, is_same: true }),
        }
    }
    let more = runs.len().saturating_sub(RUNS_MAX);
    let mut told: Vec<_> = runs.iter().take(RUNS_MAX).map(Run::words).collect();
    told.extend((more > 0).then(|| format!("and {more} more")));
    told.join(", ")
}

impl Run {
    fn words(&self) -> String {
        let Self { first, count, .. } = self;
        let verb = match self.succeeded {
            true => first.past.to_owned(),
            false => format!("failed to {}", first.base),
        };
        let whole = format!("{verb} {}", first.object);
        match first.plural {
            _ if *count == 1 => whole,
            Some(plural) if !self.is_same => format!("{verb} {count} {plural}"),
            _ => format!("{whole}, {count} times"),
        }
    }
}

/// Summarises a tick by its events, because a tick has no instructions.
fn tick(entry: &ShownEntry) -> String {
    let events = entry.outcome.iter().flat_map(|outcome| &outcome.events);
    let deeds = events.filter(|event| event.program == SYS).filter_map(|event| {
        if event.topic != "program.activated" {
            return jobs::of_event(event);
        }
        let program = named(event.data_text.as_deref()?);
        Some(SummaryAction::new("finished", "finish", format!("the upgrade of {program}")))
    });
    let words = in_runs(deeds.map(|deed| (deed, true)));
    if words.is_empty() { "did what was due".to_owned() } else { words }
}

fn deed(instruction: &ShownInstruction, name_of: NameOf<'_>) -> SummaryAction {
    let args = instruction.args.as_ref().unwrap_or(&Value::Null);
    let output = instruction.outcome.as_ref().and_then(|outcome| outcome.output.as_ref());
    let output = output.unwrap_or(&Value::Null);
    let told = match instruction.program.as_str() {
        SYS if instruction.method == "semantics" => {
            Some(SummaryAction::new("raised", "raise", format!("the semantics to {}", args["to"])))
        }
        SYS if instruction.method == CALL => capsules::call(args),
        SYS => of_keys(&instruction.method, args, output)
            .or_else(|| jobs::of_jobs(&instruction.method, args, output))
            .or_else(|| jobs::of_leases(&instruction.method, args, output))
            .or_else(|| of_grants(&instruction.method, args, name_of))
            .or_else(|| of_programs(&instruction.method, args))
            .or_else(|| of_members(&instruction.method, args, output)),
        ACTOR => of_actors(&instruction.method, args),
        _ => None,
    };
    told.unwrap_or_else(|| {
        let method = format!("{}/{}", instruction.program, instruction.method);
        SummaryAction::new("called", "call", named(&method))
    })
}

fn of_keys(method: &str, args: &Value, output: &Value) -> Option<SummaryAction> {
    Some(match method {
        "put" => SummaryAction::new("put", "put", text(args, "key")).many("keys"),
        "delete" => SummaryAction::new("deleted", "delete", text(args, "key")).many("keys"),
        "compare_and_swap" => {
            SummaryAction::new("changed", "change", text(args, "key")).many("keys")
        }
        "txn" | WRITE => {
            let taken =
                if output["succeeded"] == Value::Bool(false) { "failure" } else { "success" };
            if let Some(deed) = args[taken].as_array().and_then(|ops| capsules::deed(ops)) {
                return Some(deed);
            }
            let writes = |op: &&Value| op.get("get").is_none();
            let count = args[taken].as_array().map_or(0, |ops| ops.iter().filter(writes).count());
            let keys = if count == 1 { "key" } else { "keys" };
            SummaryAction::new("changed", "change", format!("{count} {keys} in one step"))
        }
        "session_open" => SummaryAction::new("opened", "open", "a session").many("sessions"),
        "session_close" => SummaryAction::new("closed", "close", "a session").many("sessions"),
        _ => return None,
    })
}

fn of_grants(method: &str, args: &Value, name_of: NameOf<'_>) -> Option<SummaryAction> {
    let role = || text(args, "role");
    let holder = |key: &str| name_of(key).map_or_else(|| "a key".to_owned(), |name| named(&name));
    let member = || holder(args["key"].as_str().unwrap_or_default());
    Some(match method {
        "grant" if args["subject"] == NOBODY && args["method"] == OPENED => {
            SummaryAction::new("opened", "open", text(args, "prefix"))
        }
        "grant" if args["subject"] == NOBODY && args["exclusive"] == true => {
            let [program, method, path] = ["program", "method", "prefix"].map(|it| text(args, it));
            SummaryAction::new(
                "reserved",
                "reserve",
                format!("{path} for its holders ({program}/{method})"),
            )
        }
        "grant" => {
            let program = text(args, "program");
            let method = text(args, "method");
            let at = match text(args, "prefix") {
                prefix if prefix.is_empty() => String::new(),
                prefix => format!(" at {prefix}"),
            };
            let subject = text(args, "subject");
            let subject = match subject.split_once(':') {
                Some(("key", key)) => holder(key),
                Some((kind, name)) => format!("{kind} {name}"),
                None => subject,
            };
            SummaryAction::new("granted", "grant", format!("{program}/{method}{at} to {subject}"))
        }
        "revoke" => SummaryAction::new("revoked", "revoke", format!("grant {}", args["id"])),
        "people.add_device" if args["code_ends_us"] != 0 => {
            SummaryAction::new("made", "make", "a sign-in code")
        }
        "people.add_device" => {
            SummaryAction::new("added", "add", format!("the device {}", text(args, "name")))
        }
        "people.sign_out" => SummaryAction::new("signed out", "sign out", "a device"),
        "role_add" | "role_remove" => match (TokenRole::parse(&role()), method) {
            (Some(TokenRole::End(_)), "role_add") => {
                SummaryAction::new("set", "set", "the expiry of a token")
            }
            (Some(TokenRole::End(_)), _) => {
                SummaryAction::new("dropped", "drop", "the previous expiry of a token")
            }
            (Some(TokenRole::Name(name)), "role_add") => {
                SummaryAction::new("made", "make", format!("the token {name}"))
            }
            (Some(TokenRole::Name(name)), _) => {
                SummaryAction::new("ended", "end", format!("the token {name}"))
            }
            (None, "role_add") => {
                SummaryAction::new("gave", "give", format!("{} the role {}", member(), role()))
            }
            (None, _) => {
                SummaryAction::new("took", "take", format!("the role {} from {}", role(), member()))
            }
        },
        _ => return None,
    })
}

fn of_programs(method: &str, args: &Value) -> Option<SummaryAction> {
    let program = text(args, "program");
    Some(match method {
        "stage" => {
            let version = text(&args["manifest"], "version");
            SummaryAction::new("staged", "stage", format!("{program} {version}").trim_end())
        }
        "activate" => SummaryAction::new("activated", "activate", program),
        "rollback" => SummaryAction::new("rolled", "roll", format!("{program} back")),
        "disable" => SummaryAction::new("disabled", "disable", program),
        "enable" => SummaryAction::new("enabled", "enable", program),
        "remove" => SummaryAction::new("removed", "remove", program),
        IMPORT => {
            let rows = format!("rows into the table {} of {program}", text(args, "table"));
            SummaryAction::new("imported", "import", rows)
        }
        "program_rules" => {
            SummaryAction::new("changed", "change", format!("who manages {program}"))
        }
        _ => return None,
    })
}

fn of_members(method: &str, args: &Value, output: &Value) -> Option<SummaryAction> {
    let machine = |id: &Value| match id {
        Value::Null => "a machine".to_owned(),
        id => format!("machine {id}"),
    };
    Some(match method {
        "member_invite" => SummaryAction::new("invited", "invite", "a machine"),
        "member_uninvite" => SummaryAction::new("revoked", "revoke", "an invitation"),
        "member_join" => SummaryAction::new("admitted", "admit", machine(&output["id"])),
        "member_set" => match text(args, "role") {
            role if role.is_empty() => {
                SummaryAction::new("changed", "change", machine(&args["id"]))
            }
            role => {
                SummaryAction::new("made", "make", format!("{} a {role}", machine(&args["id"])))
            }
        },
        "member_report" => SummaryAction::new("reported", "report", "its address"),
        "member_remove" => SummaryAction::new("removed", "remove", machine(&args["id"])),
        "member_leave" => SummaryAction::new("left", "leave", "the realm"),
        _ => return None,
    })
}

fn of_actors(method: &str, args: &Value) -> Option<SummaryAction> {
    let actor = text(args, "actor");
    let topic = || format!("{}/{}", text(args, "program"), text(args, "topic"));
    Some(match method {
        "spawn" => SummaryAction::new("started", "start", actor).many("actors"),
        "send" => {
            SummaryAction::new("sent", "send", format!("a message to {actor}")).many("messages")
        }
        "request" => {
            SummaryAction::new("sent", "send", format!("a request to {actor}")).many("requests")
        }
        "stop" => SummaryAction::new("stopped", "stop", actor).many("actors"),
        "remove" => SummaryAction::new("removed", "remove", actor).many("actors"),
        "rollback" => {
            SummaryAction::new("rolled", "roll", format!("{actor} back to step {}", args["to"]))
        }
        "retry" => {
            SummaryAction::new("sent", "send", format!("dead letter {} again", args["letter"]))
        }
        "send_at" | "send_every" => {
            SummaryAction::new("set", "set", format!("timer {} of {actor}", text(args, "timer")))
                .many("timers")
        }
        "cancel" => SummaryAction::new(
            "cancelled",
            "cancel",
            format!("timer {} of {actor}", text(args, "timer")),
        ),
        "subscribe" => {
            SummaryAction::new("subscribed", "subscribe", format!("{actor} to {}", topic()))
        }
        "unsubscribe" => {
            SummaryAction::new("unsubscribed", "unsubscribe", format!("{actor} from {}", topic()))
        }
        _ => return None,
    })
}

/// Returns a text argument for display, or a placeholder if it is binary.
fn text(args: &Value, field: &str) -> String {
    match args.get(field).and_then(Value::as_str) {
        Some(text) => named(text),
        None if args.get(format!("{field}_base64")).is_some() => format!("a {field} in bytes"),
        None => String::new(),
    }
}

fn named(text: &str) -> String {
    on_one_line(text, NAME_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ShownOutcome;
    use serde_json::json;

    fn done(program: &str, method: &str, args: Value, output: Option<Value>) -> ShownInstruction {
        let outcome = ShownOutcome {
            index: 9,
            ok: output.is_some(),
            kind: None,
            message: None,
            refusal: None,
            retry_after_ms: None,
            output,
            output_base64: None,
            events: Vec::new(),
            fuel: 0,
        };
        ShownInstruction {
            program: program.into(),
            method: method.into(),
            args: Some(args),
            args_base64: None,
            outcome: Some(outcome),
        }
    }

    fn ok(program: &str, method: &str, args: Value) -> ShownInstruction {
        done(program, method, args, Some(json!({})))
    }

    #[test]
    fn entries_have_readable_summaries() {
        let delete = |key: &str| ok("sys", "delete", json!({ "key": key }));
        let put = |key: &str| ok("sys", "put", json!({ "key": key, "value": "v" }));
        let count = || ok("counter", "increment", json!({"by": 1}));
        let join = done("sys", "member_join", json!({"key": "ab"}), Some(json!({"id": 2})));
        let txn = json!({"conditions": [], "success": [{"put": {}}, {"get": {}}, {"delete": {}}], "failure": []});
        let grant =
            json!({"subject": "role:reader", "program": "sys", "method": "get", "prefix": "/a"});
        let reservation = json!({"subject": NOBODY, "program": "sys", "method": "get", "prefix": "/a", "exclusive": true});
        let role = |key: &str| ok("sys", "role_add", json!({"role": "owner", "key": key}));
        let stage = json!({"program": "counter", "manifest": {"version": "1.2.0"}});
        for (instructions, words) in [
            (vec![put("/notes/first")], "put /notes/first"),
            (vec![delete("/a"), delete("/b"), delete("/c")], "deleted 3 keys"),
            (vec![count()], "called counter/increment"),
            (vec![count(), count()], "called counter/increment, 2 times"),
            (vec![join], "admitted machine 2"),
            (vec![done("sys", "member_join", json!({}), None)], "failed to admit a machine"),
            (vec![done("sys", "put", json!({"key": "/a"}), None)], "failed to put /a"),
            (
                vec![put("/a"), done("shop", "buy", json!(1), None)],
                "put /a, failed to call shop/buy",
            ),
            (vec![ok("sys", "txn", txn)], "changed 2 keys in one step"),
            (vec![role("aa")], "gave Änne the role owner"),
            (vec![role("bb")], "gave a key the role owner"),
            (vec![ok("sys", "grant", reservation)], "reserved /a for its holders (sys/get)"),
            (vec![ok("sys", "grant", grant)], "granted sys/get at /a to role reader"),
            (
                vec![
                    ok("sys", "stage", stage),
                    ok("sys", "activate", json!({"program": "counter"})),
                ],
                "staged counter 1.2.0, activated counter",
            ),
            (vec![ok("actor", "spawn", json!({"actor": "bank/alice"}))], "started bank/alice"),
            (vec![ok("sys", "put", json!({"key_base64": "/w=="}))], "put a key in bytes"),
            (
                vec![put("/a"), delete("/a"), put("/a"), delete("/a"), put("/b")],
                "put /a, deleted /a, put /a, and 2 more",
            ),
        ] {
            assert_eq!(signed(&instructions, &|key| (key == "aa").then(|| "Änne".into())), words);
        }
    }

    #[test]
    fn untrusted_names_are_truncated_to_one_line() {
        let put = |key: &str| signed(&[ok("sys", "put", json!({ "key": key }))], &|_| None);
        assert_eq!(put("<b>a</b>"), "put <b>a</b>");
        assert_eq!(put("a\n\u{202e}b\u{1b}[2J"), "put a\u{fffd}\u{fffd}b\u{fffd}[2J");
        assert_eq!(put(&"ä".repeat(500)).chars().count(), "put ".len() + NAME_CHARS_MAX);
    }
}
