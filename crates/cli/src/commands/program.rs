//! `althing call`, `query`, `logs`.

use super::{
    arguments::{self, By},
    inline, shown,
};
use crate::{
    answer::Answer,
    context::{Context, Remote},
    exit::Outcome,
    output::{self, fields},
    values::{self, Source},
};
use althing_node::outputs::programs::{self, Lines};
use althing_operations::{sys::CallOutput, text::decode_base64};
use althing_protocol::{Error, Hash, Kind, ProgramId, Result, limits};
use data_encoding::BASE64;
use serde_json::{Map, Value, json};
use std::time::Duration;

/// Call a method of a program, as an instruction in the log
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing call counter increment '{\"by\": 2}'
  althing call tagger set_rule @rule.json
  althing call wc count '{\"path\": \"/books/edda.txt\"}' --capsule /books/edda.txt

`althing describe PROGRAM` lists the methods and their arguments.")]
pub(crate) struct Call {
    #[command(flatten)]
    method: Method,
    /// A capsule that the contract may open: a path, or the id of a held capsule; may be repeated
    #[arg(long, value_name = "PATH|ID")]
    capsule: Vec<String>,
    /// Let the contract write capsules, although it opens none
    #[arg(long)]
    writes: bool,
}

/// Query a program, without changing anything
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing query counter value
  althing query counter value --read local

`althing describe PROGRAM` lists the queries and their arguments.")]
pub(crate) struct Query {
    #[command(flatten)]
    method: Method,
}

#[derive(Debug, clap::Args)]
struct Method {
    /// The program
    program: String,
    /// The method
    method: String,
    #[arg(help = format!("The args as JSON: {}", values::HELP), allow_hyphen_values = true)]
    args: Option<Source>,
    /// Send the args as they are, whether or not they are JSON
    #[arg(long)]
    raw: bool,
}

/// Show what a program or an actor logged on this node
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A node keeps the last 1,000 lines of each program, until the node stops. For a program with actors,
these are the lines of all its actors together.

Examples:
  althing program logs counter --follow
  althing program logs bank/alice")]
pub(crate) struct Logs {
    /// A program, or the id of an actor
    #[arg(value_name = "PROGRAM|ACTOR")]
    of: String,
    /// Wait for more
    #[arg(short, long)]
    follow: bool,
    /// The number of last lines to show
    #[arg(short = 'n', long, default_value_t = 100, value_name = "LINES")]
    lines: usize,
}

impl Method {
    fn input(&self) -> Result<Value> {
        let mut input = Map::new();
        input.insert("program".into(), self.program.clone().into());
        input.insert("method".into(), self.method.clone().into());
        match &self.args {
            Some(args) if self.raw => {
                let bytes = args.read(limits::INSTRUCTION_BYTES_MAX)?;
                input.insert("args_base64".into(), BASE64.encode(&bytes).into());
            }
            Some(args) => {
                input.insert("args".into(), args.read_json(limits::INSTRUCTION_BYTES_MAX)?);
            }
            None if self.raw => return Err(Error::invalid("--raw: needs args")),
            None => {}
        }
        Ok(input.into())
    }
}

pub(crate) async fn call(context: &Context, args: Call) -> Outcome {
    const CALL: &str = "action:program.call.v1";
    let mut input = args.method.input()?;
    if args.writes || !args.capsule.is_empty() {
        input["capsules"] = args.capsule.into_iter().map(capsule).collect();
    }
    context.defer(CALL, &input)?;
    let remote = context.remote().await?;
    arguments::check(&remote, By::Call, &input).await?;
    let Answer::<CallOutput> { output: called, json } = remote.ask(CALL, input).await?;
    given(context, &json, called.output, called.output_base64)?;
    if context.verbose() {
        let pairs = [("index", called.index.to_string()), ("fuel", output::number(called.fuel))];
        context.out.say(fields(&pairs))?;
        for event in called.events {
            let data = inline(&event.data.unwrap_or_default());
            context.out.say(format!("event  {}  {data}", event.topic))?;
        }
    }
    Ok(())
}

/// As in the other commands, a path may lack its first slash.
fn capsule(text: String) -> String {
    let is_whole = text.starts_with('/') || text.parse::<Hash>().is_ok();
    if is_whole { text } else { format!("/{text}") }
}

pub(crate) async fn query(context: &Context, args: Query) -> Outcome {
    let input = args.method.input()?;
    let remote = context.remote().await?;
    arguments::check(&remote, By::Query, &input).await?;
    let Answer::<programs::Answer> { output: answered, json } =
        remote.ask("query:program.query.v1", input).await?;
    given(context, &json, answered.output, answered.output_base64)
}

/// What a program gave: JSON for people, or its bytes as they are.
fn given(
    context: &Context,
    document: &Value,
    output: Option<Value>,
    base64: Option<String>,
) -> Outcome {
    if context.out.json() {
        return context.out.show(document, String::new);
    }
    match &output {
        Some(json) => context.out.show(document, || shown(json)),
        None => context.out.bytes(&decode_base64("output_base64", &base64.unwrap_or_default())?),
    }
}

pub(crate) async fn logs(context: &Context, args: Logs) -> Outcome {
    const POLL: Duration = Duration::from_millis(500);
    /// As many as a node keeps.
    const LINES_MAX: u64 = 1_000;
    let remote = context.remote().await?;
    let (operation, field) = logged_by(&remote, &args.of).await?;
    let mut input = json!({ field: args.of, "limit": LINES_MAX });
    let mut wanted = args.lines;
    loop {
        let output: Lines = remote.ask(operation, input.clone()).await?;
        let lines = &output.lines;
        for line in &lines[lines.len().saturating_sub(wanted)..] {
            context.out.item(&json!(line), || {
                // The lines of one actor need not all say that they are.
                let actor = line.actor.as_ref().filter(|id| **id != args.of);
                format!(
                    "{:>8}  {:5}  {}{}",
                    line.index,
                    line.level,
                    actor.map(|id| format!("{id}: ")).unwrap_or_default(),
                    output::printable(&line.text)
                )
            })?;
        }
        if let Some(last) = lines.last() {
            input["after"] = last.number.into();
        }
        if !args.follow {
            return Ok(());
        }
        wanted = usize::MAX;
        tokio::time::sleep(POLL).await;
    }
}

/// The operation that reads what `name` logged, and its field for the name. A program comes before an
/// actor of the same name.
async fn logged_by(remote: &Remote, name: &str) -> Result<(&'static str, &'static str)> {
    const ACTOR: (&str, &str) = ("query:actor.logs.v1", "actor");
    if ProgramId::new(name).is_err() {
        return Ok(ACTOR);
    }
    match remote.call("query:program.show.v1", json!({ "program": name })).await {
        Err(error) if error.kind == Kind::NotFound => Ok(ACTOR),
        // Who may read the log of a program need not see which programs there are.
        Ok(_) | Err(_) => Ok(("query:program.logs.v1", "program")),
    }
}
