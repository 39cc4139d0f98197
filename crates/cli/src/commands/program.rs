//! `althing call`, `query`, `logs`.

use super::{
    arguments::{self, By},
    inline, programs, shown,
};
use crate::{
    prelude::*,
    values::{self, Source},
};
use althing_node::api::realm::{
    ACTOR_LOGS, ActorLogsInput, PROGRAM_LOGS, PROGRAM_QUERY, ProgramLogsInput, QueryInput,
};
use althing_operations::{api::PROGRAM_CALL, sys::CallInput, text::decode_base64};
use althing_protocol::{Hash, ProgramId, limits};
use data_encoding::BASE64;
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
    /// Let the contract write capsules, even if it opens none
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
    fn input(self) -> Result<CallInput> {
        let mut input =
            CallInput { program: self.program, method: self.method, ..Default::default() };
        match self.args {
            Some(args) if self.raw => {
                input.args_base64 = Some(BASE64.encode(&args.read(limits::INSTRUCTION_BYTES_MAX)?));
            }
            Some(args) => input.args = Some(args.read_json(limits::INSTRUCTION_BYTES_MAX)?),
            None if self.raw => return Err(Error::invalid("--raw: needs args")),
            None => {}
        }
        Ok(input)
    }
}

pub(crate) async fn call(context: &Context, args: Call) -> Outcome {
    let mut input = args.method.input()?;
    if args.writes || !args.capsule.is_empty() {
        input.capsules = Some(args.capsule.into_iter().map(capsule).collect());
    }
    context.defer(PROGRAM_CALL, &input)?;
    let remote = context.remote().await?;
    arguments::check(&remote, By::Call, &input).await?;
    let Answer { output: called, json } = remote.answer(PROGRAM_CALL, &input).await?;
    given(context.out, &json, called.output, called.output_base64)?;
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
    let CallInput { program, method, args, args_base64, .. } = input;
    let input = QueryInput { program, method, args, args_base64 };
    let Answer { output: answered, json } = remote.answer(PROGRAM_QUERY, &input).await?;
    given(context.out, &json, answered.output, answered.output_base64)
}

/// What a program gave: JSON for people, or its bytes as they are.
fn given(out: Output, document: &Value, output: Option<Value>, base64: Option<String>) -> Outcome {
    match &output {
        None if !out.json() => {
            out.bytes(&decode_base64("output_base64", &base64.unwrap_or_default())?)
        }
        _ => out.show(document, || or_blank(output.as_ref().map(shown))),
    }
}

pub(crate) async fn logs(context: &Context, args: Logs) -> Outcome {
    const POLL: Duration = Duration::from_millis(500);
    /// As many as a node keeps.
    const LINES_MAX: u64 = 1_000;
    let remote = context.remote().await?;
    let is_actor = is_actor(&remote, &args.of).await;
    let (mut after, mut wanted) = (0, args.lines);
    loop {
        let (id, limit) = (args.of.clone(), Some(LINES_MAX));
        let output = match is_actor {
            true => remote.send(ACTOR_LOGS, &ActorLogsInput { actor: id, after, limit }).await?,
            false => {
                remote.send(PROGRAM_LOGS, &ProgramLogsInput { program: id, after, limit }).await?
            }
        };
        let lines = &output.lines;
        for line in &lines[lines.len().saturating_sub(wanted)..] {
            context.out.item(&json!(line), || {
                // The lines of one actor need not all say that they are.
                let actor = line.actor.as_ref().filter(|id| **id != args.of);
                let actor = or_blank(actor.map(|id| format!("{id}: ")));
                format!("{:>8}  {:5}  {actor}{}", line.index, line.level, printable(&line.text))
            })?;
        }
        after = lines.last().map_or(after, |last| last.number);
        if !args.follow {
            return Ok(());
        }
        wanted = usize::MAX;
        tokio::time::sleep(POLL).await;
    }
}

/// Whether `name` means an actor. If a program has the name too, it means the program.
async fn is_actor(remote: &Remote, name: &str) -> bool {
    // A reader of a program's log may lack the grant to see the programs.
    ProgramId::new(name).is_err() || programs::is_missing(remote, name).await
}
