//! `althing call`, `query` and `program logs`.

use super::{
    arguments::{self, By},
    inline, ops, programs, shown,
};
use crate::{
    prelude::*,
    values::{self, Source},
};
use althing_node::{
    api::realm::{
        ACTOR_LOGS, ActorLogsInput, DescribeInput, PROGRAM_LOGS, PROGRAM_QUERY, PROGRAM_QUERY_LOGS,
        ProgramLogsInput, QueryInput,
    },
    outputs::programs::LoggedLine,
};
use althing_operations::{
    api::{KV_CAS, KV_DELETE, KV_PUT, KV_TXN, PROGRAM_CALL},
    sys::CallInput,
    text::decode_base64,
};
use althing_protocol::{Hash, ProgramId, SYS, limits, phrases};
use data_encoding::BASE64;
use std::{collections::BTreeMap, time::Duration};

/// Call a method of a program, as an instruction in the log
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing call counter increment '{\"by\": 2}'
  althing call tagger set_rule @rule.json
  althing call wc count '{\"path\": \"/books/edda.txt\"}' --capsule /books/edda.txt
  althing call sys put '{\"key\": \"/notes/first\", \"value\": \"hello\"}'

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

/// Show what a program or an actor logged
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A node keeps the last 1,000 lines of each program, until the node stops. For a program with actors,
these are the lines of all its actors together. What queries have logged on other members is marked
with their number.

Examples:
  althing program logs counter --follow
  althing program logs bank/alice")]
pub(crate) struct Logs {
    /// A program, or the id of an actor
    #[arg(value_name = "PROGRAM|ACTOR")]
    of: String,
    /// Follow output
    #[arg(short, long)]
    follow: bool,
    /// Number of recent lines to show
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
    if input.program == SYS && input.args_base64.is_none() {
        let args = input.args.unwrap_or_else(|| json!({}));
        return ops::call(context, operation_of_sys(&input.method)?, args).await;
    }
    context.defer(PROGRAM_CALL, &input)?;
    let remote = context.remote().await?;
    arguments::check(&remote, By::Call, &input).await?;
    let answer = remote.answer(PROGRAM_CALL, &input).await;
    let Answer { output: called, json } = answer.map_err(|it| with_log(it, &input.program))?;
    print_output(context.out, &json, called.output, called.output_base64)?;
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

/// Maps a `sys` method to the equivalent JSON operation, since `sys` itself only accepts protobuf.
fn operation_of_sys(method: &str) -> Result<&'static str> {
    match method {
        "put" => Ok(KV_PUT.name()),
        "delete" => Ok(KV_DELETE.name()),
        "compare_and_swap" => Ok(KV_CAS.name()),
        "txn" => Ok(KV_TXN.name()),
        _ => Err(Error::invalid(format!(
            "`{}` of sys: takes no JSON here, as put, delete, compare_and_swap and txn do; `althing ops \
             list` has the operations for its other methods",
            printable(method)
        ))),
    }
}

/// Adds a pointer to the program's log if `error` is a panic, since outcomes omit the panic message.
fn with_log(error: Error, program: &str) -> Error {
    if !phrases::is_panic(&error) {
        return error;
    }
    error.reworded(format!(
        "{}; for its message, run `althing program logs {program}`",
        error.message
    ))
}

/// Normalises a capsule id or path, adding a missing leading slash as other commands do.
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
    let answer = remote.answer(PROGRAM_QUERY, &input).await;
    let Answer { output: answered, json } = answer.map_err(|it| with_log(it, &input.program))?;
    print_output(context.out, &json, answered.output, answered.output_base64)
}

/// Prints a program's output as formatted JSON or as raw bytes.
fn print_output(
    out: Output,
    document: &Value,
    output: Option<Value>,
    base64: Option<String>,
) -> Outcome {
    match &output {
        None if !out.json() => {
            out.bytes(&decode_base64("output_base64", &base64.unwrap_or_default())?)
        }
        _ => out.show(document, || or_blank(output.as_ref().map(shown))),
    }
}

pub(crate) async fn logs(context: &Context, args: Logs) -> Outcome {
    const POLL: Duration = Duration::from_millis(500);
    let remote = context.remote().await?;
    let is_actor = is_actor(&remote, &args.of).await;
    let mut tail = Tail { is_actor, ..Tail::new(&args.of) };
    tail.print_new_lines(&remote, args.lines).await?;
    if !args.follow {
        return Ok(());
    }
    loop {
        tokio::time::sleep(POLL).await;
        tail.print_new_lines(&remote, usize::MAX).await?;
    }
}

/// Follows a program's or actor's log without repeating lines.
pub(super) struct Tail {
    of: String,
    is_actor: bool,
    /// Number of the last line read.
    after: u64,
    /// The same for the queries that each other member has served.
    after_by_member: BTreeMap<u64, u64>,
}

/// A line, and the member that has logged it if that is another one.
#[derive(serde::Serialize)]
struct Line {
    #[serde(flatten)]
    logged: LoggedLine,
    #[serde(skip_serializing_if = "Option::is_none")]
    member: Option<u64>,
}

impl Tail {
    pub(super) fn new(program: &str) -> Self {
        Self { of: program.to_owned(), is_actor: false, after: 0, after_by_member: BTreeMap::new() }
    }

    /// Prints new log lines, limited to the last `wanted`.
    pub(super) async fn print_new_lines(&mut self, remote: &Remote, wanted: usize) -> Outcome {
        let mut lines = self.own_lines(remote).await?;
        if !self.is_actor {
            lines.extend(self.lines_of_others(remote).await?);
            lines.sort_by_key(|line| line.logged.index);
        }
        for line in &lines[lines.len().saturating_sub(wanted)..] {
            remote.out.item(&json!(line), || {
                let LoggedLine { index, level, actor, text, .. } = &line.logged;
                // Omit the actor's id when showing that actor's own log.
                let actor = actor.as_ref().filter(|id| **id != self.of).map(|id| format!("{id}: "));
                let source = or_blank(actor.or(line.member.map(|id| format!("member {id}: "))));
                format!("{index:>8}  {level:5}  {source}{}", printable(text))
            })?;
        }
        Ok(())
    }

    async fn own_lines(&mut self, remote: &Remote) -> Result<Vec<Line>> {
        /// Number of log lines that a node retains.
        const LINES_MAX: u64 = 1_000;
        let id = self.of.clone();
        let after = self.after;
        let limit = Some(LINES_MAX);
        let output = match self.is_actor {
            true => remote.send(ACTOR_LOGS, &ActorLogsInput { actor: id, after, limit }).await?,
            false => {
                remote.send(PROGRAM_LOGS, &ProgramLogsInput { program: id, after, limit }).await?
            }
        };
        self.after = output.lines.last().map_or(after, |last| last.number);
        Ok(output.lines.into_iter().map(|logged| Line { logged, member: None }).collect())
    }

    async fn lines_of_others(&mut self, remote: &Remote) -> Result<Vec<Line>> {
        let input = DescribeInput { program: self.of.clone() };
        let mut lines = Vec::new();
        for log in remote.send(PROGRAM_QUERY_LOGS, &input).await?.members {
            let last = log.lines.last().map_or(0, |last| last.number);
            // A lower number means that the member has started again.
            let after =
                self.after_by_member.insert(log.member, last).filter(|after| *after <= last);
            let new = log.lines.into_iter().filter(|line| Some(line.number) > after);
            lines.extend(new.map(|logged| Line { logged, member: Some(log.member) }));
        }
        Ok(lines)
    }
}

/// Whether `name` refers to an actor. A program with the same name takes precedence.
async fn is_actor(remote: &Remote, name: &str) -> bool {
    // Assume a program unless it is known to be missing, since the caller may not be allowed to list programs.
    ProgramId::new(name).is_err() || programs::is_missing(remote, name).await
}
