//! `althing program keys`: shows what a contract stores.

use crate::prelude::*;
use althing_node::{
    api::realm::{PROGRAM_KEYS, ProgramKeysInput},
    outputs::programs::ProgramKey,
};

/// Maximum characters shown of a key or a value.
const WIDTH: usize = 72;

/// List a contract's keys and values
#[derive(Debug, clap::Args)]
#[command(after_help = "\
This bypasses the contract's own checks, so it needs sys/program_keys and sys/log_read. Long values
are shortened, except with --json.

Examples:
  althing program keys counter
  althing program keys guestbook entry/ --limit 1000 --json")]
pub(crate) struct Args {
    /// The contract
    program: String,
    /// Only keys that start with this text
    prefix: Option<String>,
    /// Maximum number of keys to list
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..))]
    limit: u64,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    let Args { program, prefix, limit } = args;
    let remote = context.remote().await?;
    let mut input = ProgramKeysInput { program, prefix, ..Default::default() };
    let mut items: Vec<ProgramKey> = Vec::new();
    let more = loop {
        input.limit = Some(limit - items.len() as u64);
        let page = remote.send(PROGRAM_KEYS, &input).await?;
        items.extend(page.items);
        if page.next.is_none() || items.len() as u64 >= limit {
            break page.next.is_some();
        }
        input.after_base64 = page.next;
    };
    context.out.show(&json!({ "items": items, "more": more }), || {
        let table = Columns::of(items.iter())
            .column("KEY", |it| cell(it.key.as_deref(), it.key_base64.as_deref()))
            .column("VALUE", |it| cell(it.value.as_deref(), it.value_base64.as_deref()))
            .or("no keys");
        if more { format!("{table}\n(there are more: --limit)") } else { table }
    })
}

fn cell(text: Option<&str>, base64: Option<&str>) -> String {
    match text {
        Some(text) => preview(text.as_bytes(), WIDTH),
        None => format!("base64:{}", preview(base64.unwrap_or_default().as_bytes(), WIDTH)),
    }
}
