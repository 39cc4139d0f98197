//! `althing describe`.

use super::{inspect, tables};
use crate::{prelude::*, schema};
use althing_node::{
    api::realm::{DescribeInput, PROGRAM_DESCRIBE},
    outputs::programs::Description,
};
use althing_sandbox::Kind;
use std::path::Path;

/// Show what a program can do: its calls and queries, their arguments, and its tables
#[derive(Debug, clap::Args)]
#[command(after_help = "\
For a program with actors, it shows the JSON schemas of their messages and states.

Examples:
  althing describe counter
  althing describe build/guestbook.wasm")]
pub(crate) struct Args {
    /// The program, or a contract that is not deployed: a .wasm file
    #[arg(value_name = "PROGRAM|FILE")]
    of: String,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    if args.of.ends_with(".wasm") {
        let (kind, description) = in_file(Path::new(&args.of))?;
        let document = json!({ "kind": kind, "description": description });
        // An undeployed file has no program id, so use a placeholder.
        return context.out.show(&document, || shown(&args.of, "PROGRAM", &kind, description));
    }
    let input = DescribeInput { program: args.of.clone() };
    let answer = context.remote().await?.answer(PROGRAM_DESCRIBE, &input).await?;
    let Description { program, kind, description, tables, .. } = answer.output;
    context.out.show(&answer.json, || {
        let mut parts = vec![shown(&args.of, &program, &kind, description)];
        if !tables.is_empty() {
            parts.push(format!("Tables: althing program export {program} TABLE"));
            parts.extend(tables.iter().map(tables::describe));
        }
        parts.join("\n\n")
    })
}

/// Reads the kind and description from a component file.
fn in_file(file: &Path) -> Result<(String, Option<Value>)> {
    let image = inspect::image(file)?;
    let kind = althing_sandbox::inspect(&image)?.kind;
    if kind == Kind::Actor {
        return Err(Error::invalid(format!(
            "{}: actors describe their messages when they run; deploy the program, then give its name here",
            file.display()
        )));
    }
    let json = althing_sandbox::description(&image);
    let description = json.and_then(|json| serde_json::from_str::<Value>(json).ok());
    Ok((kind.to_string(), description))
}

fn shown(name: &str, program: &str, kind: &str, description: Option<Value>) -> String {
    let Some(description) = description.as_ref().filter(|it| !it.is_null()) else {
        let lack = match kind {
            "placement" => {
                "is a placement program, and has no calls; a policy names it with `placement`"
            }
            "actor" => "does not describe its messages and states",
            _ => {
                "does not describe its calls and queries; if an older version of althing built it, \
                 build it again"
            }
        };
        return format!("{name}: {lack}");
    };
    if kind == "actor" {
        return super::shown(description);
    }
    let mut parts = Vec::from_iter(paragraphs(description, ""));
    for (title, list, command) in [("Calls", "calls", "call"), ("Queries", "queries", "query")] {
        let methods = schema::list(description, list);
        if !methods.is_empty() {
            parts.push(format!(
                "{title}: althing {command} {program} METHOD '{{\"ARGUMENT\": VALUE}}'"
            ));
            parts.extend(methods.iter().map(method));
        }
    }
    parts.join("\n\n")
}

/// Formats a method with its description, and one argument per line.
fn method(method: &Value) -> String {
    let mut lines = vec![format!("  {}", printable(&schema::text(method, "name")))];
    lines.extend(paragraphs(method, "    "));
    let args = method.get("args").unwrap_or(&Value::Null);
    match args.get("properties").and_then(Value::as_object) {
        Some(properties) => {
            let required = schema::list(args, "required");
            let is_required = |name: &str| required.iter().any(|one| one == name);
            // Required arguments keep the author's order. The others are sorted by name.
            let first = required.iter().filter_map(|name| properties.get_key_value(name.as_str()?));
            let rest = properties.iter().filter(|(name, _)| !is_required(name));
            let text = first
                .chain(rest)
                .map(|(name, rule)| (name.as_str(), argument(rule, is_required(name))));
            let text = fields(&text.collect::<Vec<_>>());
            lines.extend(text.lines().map(|line| format!("      {line}")));
        }
        None => lines.push(format!("      instead of {{...}}: {}", schema::words(args))),
    }
    lines.join("\n")
}

/// Formats an argument's type, optionality and description.
fn argument(rule: &Value, is_required: bool) -> String {
    let mut text = schema::words(rule);
    match rule.get("default") {
        _ if is_required => {}
        Some(default) if !default.is_null() => text.push_str(&format!(", default {default}")),
        _ => text.push_str(", optional"),
    }
    let about = schema::text(rule, "description");
    if about.is_empty() { text } else { format!("{text}. {}", about.replace('\n', " ")) }
}

/// Formats the `about` field of `of`, one paragraph per line.
fn paragraphs(of: &Value, indent: &str) -> Option<String> {
    let about = schema::text(of, "about");
    let lines = about.lines().filter(|line| !line.is_empty());
    let lines: Vec<_> = lines.map(|line| format!("{indent}{}", printable(line))).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}
