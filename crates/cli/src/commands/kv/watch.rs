//! `althing kv watch`.

use super::capsule;
use crate::prelude::*;
use althing_capsules::claimed_size;
use althing_client::{KeyChange, Watch};
use althing_operations::text::{changed_key, decode_base64};
use futures::StreamExt;
use std::time::Duration;

/// Delay before reconnecting.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Print each change of a key, or of all keys with a prefix, until Ctrl-C
#[derive(Debug, clap::Args)]
#[command(after_help = "\
If the node stops, the command goes on at another member that its token leads to, or waits until
the node is back. It misses nothing.

Examples:
  althing kv watch /notes/first
  althing kv watch /notes/ --prefix
  althing kv watch /notes/ --prefix --from 1")]
pub(crate) struct Args {
    /// The key or, with --prefix, a key prefix
    key: String,
    /// Watch all keys that start with KEY
    #[arg(long)]
    prefix: bool,
    /// Start at this log entry instead of now
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(u64).range(1..))]
    from: Option<u64>,
    /// KEY is in base64, for a key that is not text
    #[arg(long)]
    base64: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let key = if args.base64 { decode_base64("the key", &args.key)? } else { args.key.into() };
    if key.ends_with(b"/") && !args.prefix {
        let key = preview(&key, usize::MAX);
        eprintln!("watching only the key {key} itself; for all keys below it, add --prefix");
    }
    let mut watch =
        Watch { key, is_prefix: args.prefix, from: args.from.unwrap_or(0), after: None };
    let mut node = Node::New;
    loop {
        match follow(context, &mut watch, &mut node).await? {
            Err(error) if node != Node::New && error.kind == Kind::Unavailable => {
                if node == Node::Here {
                    eprintln!("{}; waiting for the node", error.message);
                    node = Node::Away;
                }
                tokio::time::sleep(RECONNECT_DELAY).await;
            }
            Err(error) => return Err(error.into()),
            Ok(()) => {}
        }
    }
}

/// The connection state last reported to the user.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Node {
    /// Never connected. Errors are fatal in this state.
    New,
    Here,
    Away,
}

/// Prints changes until the connection ends. The outer error is an output failure.
async fn follow(context: &Context, watch: &mut Watch, node: &mut Node) -> Result<Result<()>, Stop> {
    let asked = watch.from;
    let opened = async {
        let client = context.remote().await?.client;
        Ok((client.watch(watch).await?, client.endpoint().url.clone()))
    };
    let (mut changes, url) = match opened.await {
        Ok(opened) => opened,
        Err(error) => return Ok(Err(error)),
    };
    if *node == Node::Away {
        // In a cluster, we may have reconnected to a different member.
        match url.starts_with("https://") {
            true => eprintln!("going on at {url}"),
            false => eprintln!("the node is back"),
        }
    }
    if asked > 0 && watch.from > asked {
        eprintln!(
            "the watch begins at entry {}: this token had no right to earlier entries",
            watch.from
        );
    }
    *node = Node::Here;
    while let Some(change) = changes.next().await {
        let change = match change {
            Ok(change) => change,
            Err(error) => return Ok(Err(error)),
        };
        (watch.from, watch.after) = (change.index, Some(change.position));
        let document = changed_key(change.key.clone(), change.value.clone(), change.index);
        context.out.item(&document, || shown(&change))?;
    }
    Ok(Ok(()))
}

fn shown(change: &KeyChange) -> String {
    let key = preview(&change.key, usize::MAX);
    let value_of = |value: &[u8]| claimed_size(value).map_or_else(|| preview(value, 80), capsule);
    let value = change.value.as_deref().map_or_else(|| "(deleted)".into(), value_of);
    format!("{:>8}  {key}  {value}", change.index)
}
