//! `althing kv`: reads and writes the `sys` key-value store.

mod lease;
mod watch;

use super::confirm;
use crate::{
    pages::Pages,
    prelude::*,
    values::{self, Source},
};
use althing_capsules::{attached, path::RESERVED};
use althing_client::shell_word;
use althing_node::api::realm::{Item, KV_GET, KvGetInput};
use althing_operations::{
    Op,
    api::{KV_CAS, KV_DELETE, KV_PUT, KV_TXN},
    sys::{
        CasInput, DeleteInput, Expected, KeyInput, OpOutput, PutInput, PutOutput, PutStep, Step,
        TxnInput, TxnOutput,
    },
    text::{self, text_or_base64},
};
use althing_protocol::{is_prefix, limits};
use lease::Lease;

/// Read and write keys
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing kv put /notes/first hello
  althing kv put /photos/one @one.jpg
  althing kv put /leader desktop --if-absent
  althing kv put /printer desktop --lease printer
  althing kv get /photos/one > one.jpg
  althing kv list /notes/
  althing kv del --prefix /notes/ --dry-run
  echo '{\"success\": [{\"put\": {\"key\": \"/a\", \"value\": \"1\"}}]}' | althing kv txn -")]
pub(crate) enum Command {
    Put(Put),
    /// Print the value of a key, byte for byte
    Get {
        /// The key
        key: String,
        /// KEY is in base64, for a key that is not text
        #[arg(long)]
        base64: bool,
    },
    Del(Del),
    List(List),
    Txn(Txn),
    Watch(watch::Args),
}

/// Write a key
#[derive(Debug, clap::Args)]
pub(crate) struct Put {
    /// The key
    key: String,
    #[arg(help = values::HELP, allow_hyphen_values = true)]
    value: Source,
    /// Write only if the key does not exist
    #[arg(long, group = "expected")]
    if_absent: bool,
    /// Write only if the key has this value
    #[arg(long, group = "expected", value_name = "VALUE")]
    if_value: Option<Source>,
    /// Write only if the key was last changed at this log index
    #[arg(long, group = "expected", value_name = "INDEX")]
    if_modify: Option<u64>,
    #[command(flatten)]
    lease: Lease,
    /// Keep the key when the lease ends [default: the key disappears with the lease]
    #[arg(long, requires = "lease")]
    keep: bool,
    /// KEY is in base64, for a key that is not text
    #[arg(long)]
    base64: bool,
}

/// Delete a key, or all keys with a prefix
#[derive(Debug, clap::Args)]
pub(crate) struct Del {
    /// The key or, with --prefix, a key prefix
    key: String,
    /// Delete all keys that start with KEY; asks first. /.althing stays unless KEY names it
    #[arg(long)]
    prefix: bool,
    /// Do not ask
    #[arg(long, requires = "prefix")]
    yes: bool,
    /// Only say what would be deleted
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    lease: Lease,
    /// KEY is in base64, for a key that is not text
    #[arg(long)]
    base64: bool,
}

/// List keys in order
#[derive(Debug, clap::Args)]
pub(crate) struct List {
    /// List only keys that start with this
    #[arg(default_value = "")]
    prefix: String,
    /// Start after this key
    #[arg(long, value_name = "KEY")]
    after: Option<String>,
    /// The maximum number of keys to list
    #[arg(long, default_value_t = 1_000)]
    limit: u64,
    /// Include the metadata and sidecars of entries, which are stored below PATH/.vdfs/
    #[arg(long)]
    all: bool,
}

/// Run several reads and writes as one transaction: all of them, or none
#[derive(Debug, clap::Args)]
#[command(after_long_help = "\
The document has three lists. You can leave each of them out:

  {\"conditions\": [{\"key\": \"/stock\", \"comparison\": \"equal\", \"value\": \"1\"}],
   \"success\":    [{\"put\": {\"key\": \"/stock\", \"value\": \"0\"}}, {\"get\": {\"key\": \"/buyer\"}}],
   \"failure\":    [{\"get\": {\"key\": \"/stock\"}}]}

A comparison is equal, not-equal, less or greater. It compares one of value, create and modify.
Write bytes that are not text as key_base64 and value_base64.
With --lease and \"bind\": true, the keys that the transaction puts disappear with the lease.")]
pub(crate) struct Txn {
    /// The document: JSON text, @FILE, or @- for stdin
    document: Source,
    #[command(flatten)]
    lease: Lease,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Put(args) => put(context, args).await,
        Command::Get { key, base64 } => get(context, &key, base64).await,
        Command::Del(args) if args.prefix => delete_prefix(context, args).await,
        Command::Del(args) => delete(context, args).await,
        Command::List(args) => list(context, args).await,
        Command::Txn(args) => txn(context, args).await,
        Command::Watch(args) => watch::run(context, args).await,
    }
}

async fn put(context: &Context, args: Put) -> Outcome {
    let (key, key_base64) = named(&args.key, args.base64);
    let (value, value_base64) = text_or_base64(args.value.read(limits::VALUE_BYTES_MAX)?);
    let mut expected = Expected {
        absent: args.if_absent.then_some(true),
        modify: args.if_modify,
        ..Expected::default()
    };
    if let Some(old) = &args.if_value {
        (expected.value, expected.value_base64) =
            text_or_base64(old.read(limits::VALUE_BYTES_MAX)?);
    }
    let output = if expected == Expected::default() {
        let ((lease, fence), bind) = (args.lease.required()?, args.keep.then_some(false));
        let input = PutInput { key, key_base64, value, value_base64, lease, fence, bind };
        context.perform(KV_PUT, &input).await?
    } else if args.lease.is_named() {
        let put = PutStep { key, key_base64, value, value_base64 };
        args.lease.put_if(context, put, expected, !args.keep).await?
    } else {
        let input = CasInput { key, key_base64, expected, value, value_base64 };
        context.perform(KV_CAS, &input).await?
    };
    context.out.show(&output, || {
        let PutOutput { create, modify } = *output;
        let made = if create == modify { "created" } else { "changed" };
        format!("{made} at {modify}")
    })
}

/// Returns the request's `key` and `key_base64` fields.
fn named(key: &str, is_base64: bool) -> (Option<String>, Option<String>) {
    if is_base64 { (None, Some(key.into())) } else { (Some(key.into()), None) }
}

async fn get(context: &Context, typed: &str, is_base64: bool) -> Outcome {
    let (key, key_base64) = named(typed, is_base64);
    let output = context.remote().await?.answer(KV_GET, &KvGetInput { key, key_base64 }).await?;
    if context.out.json() {
        return context.out.show(&output, String::new);
    }
    // If output is redirected, a capsule's record could be mistaken for its content.
    if let Some(bytes) = output.capsule_bytes {
        let key = shell_word(typed);
        let size = output::size(bytes);
        return Err(Error::invalid(format!(
            "key {key}: holds a file of {size}; read it with `althing file get {key}`, or its \
             record with --json"
        ))
        .into());
    }
    context.out.bytes(&output.value_bytes()?)
}

async fn delete(context: &Context, args: Del) -> Outcome {
    let (key, key_base64) = named(&args.key, args.base64);
    if args.dry_run {
        let input = KvGetInput { key, key_base64 };
        let found = context.remote().await?.send(KV_GET, &input).await;
        let existed = none_if(&[Kind::NotFound], found)?.is_some();
        let output = json!({ "dry_run": true, "keys": u64::from(existed) });
        return context.out.show(&output, || {
            if existed { format!("would delete {}", args.key) } else { "nothing to delete".into() }
        });
    }
    let (lease, fence) = args.lease.required()?;
    let output = context.perform(KV_DELETE, &DeleteInput { key, key_base64, lease, fence }).await?;
    context.out.show(&output, || if output.existed { "deleted" } else { "was not there" }.into())
}

/// Counts, asks for confirmation, then deletes page by page. Keys written concurrently may remain.
async fn delete_prefix(context: &Context, args: Del) -> Outcome {
    let remote = context.remote().await?;
    let mut keys = 0u64;
    let start = match args.base64 {
        true => text::decode_base64("the start of the keys", &args.key)?,
        false => args.key.clone().into_bytes(),
    };
    let mut pages = Pages::of_keys(&remote, &start);
    while let Some(page) = pages.next(u64::MAX).await? {
        let page = deletable(&page, &start)?;
        keys += page.len() as u64;
        if args.dry_run {
            page.iter().try_for_each(|key| context.out.say(preview(key, usize::MAX)))?;
        }
    }
    if args.dry_run {
        let output = json!({ "dry_run": true, "keys": keys });
        return context.out.show(&output, || format!("would delete {}", counted(keys, "key")));
    }
    if keys > 0 {
        confirm(args.yes, &format!("Delete {} under {:?}?", counted(keys, "key"), args.key))?;
    }
    let mut deleted = 0u64;
    let mut pages = Pages::of_keys(&remote, &start);
    while let Some(page) = pages.next(u64::MAX).await? {
        let page = deletable(&page, &start)?;
        for some in page.chunks(limits::TXN_OPS_MAX) {
            let success = some.iter().map(|key| deletion(key)).collect();
            let (lease, fence) = args.lease.required()?;
            let txn = TxnInput { success, lease, fence, ..Default::default() };
            let output = remote.send(KV_TXN, &txn).await?;
            let there = |result: &&OpOutput| matches!(result, OpOutput::Delete { existed: true });
            deleted += output.results.iter().filter(there).count() as u64;
        }
    }
    let keys = counted(deleted, "key");
    context.out.show(&json!({ "deleted": deleted }), || format!("deleted {keys}"))
}

/// Returns the keys to delete. Policies and realm keys are skipped unless `start` targets them, since losing the realm
/// keys loses all capsules.
fn deletable(page: &[Item], start: &[u8]) -> Result<Vec<Vec<u8>>> {
    let is_reserved = |key: &[u8]| is_prefix(RESERVED.as_bytes(), key);
    let mut keys = page.iter().map(Item::key_bytes).collect::<Result<Vec<_>>>()?;
    keys.retain(|key| is_reserved(start) || !is_reserved(key));
    Ok(keys)
}

/// Formats the placeholder shown instead of a capsule's record.
fn capsule(bytes: u64) -> String {
    format!("(capsule, {})", output::size(bytes))
}

/// Builds a transaction step that deletes `key`.
fn deletion(key: &[u8]) -> Step {
    let (key, key_base64) = text_or_base64(key.to_vec());
    Step::Delete(KeyInput { key, key_base64 })
}

fn row(item: &Item) -> Result<Vec<String>> {
    let value = match item.capsule_bytes {
        Some(bytes) => capsule(bytes),
        None => preview(&item.value_bytes()?, 60),
    };
    Ok(vec![preview(&item.key_bytes()?, usize::MAX), item.modify.to_string(), value])
}

async fn list(context: &Context, args: List) -> Outcome {
    let remote = context.remote().await?;
    let mut pages = Pages::new(&remote, args.prefix.as_bytes());
    pages.input.after = args.after;
    let is_attached = |key: &[u8]| attached::split(&String::from_utf8_lossy(key)).is_some();
    let shows_all = args.all || is_attached(args.prefix.as_bytes());
    let mut items = Vec::new();
    let mut hidden = 0;
    while let Some(page) = pages.next(args.limit.saturating_sub(items.len() as u64)).await? {
        for pair in page {
            if !shows_all && is_attached(&pair.key_bytes()?) {
                hidden += 1;
            } else {
                items.push(pair);
            }
        }
    }
    let more = pages.more;
    let doubt = super::doubts::of_empty_list(&args.prefix).filter(|_| items.is_empty());
    doubt.inspect(|doubt| context.out.note(doubt));
    let rows = items.iter().map(row).collect::<Result<Vec<_>>>()?;
    context.out.show(&json!({ "items": items, "more": more }), || {
        let mut text = table(&["KEY", "CHANGED", "VALUE"], rows, "no keys");
        if hidden > 0 {
            let keys = counted(hidden, "key");
            text += &format!("\n(not shown: {keys} of metadata and sidecars; add --all)");
        }
        if more {
            text.push_str("\n(there are more: --limit, --after)");
        }
        text
    })
}

async fn txn(context: &Context, args: Txn) -> Outcome {
    let document = args.document.read_json(4 * limits::INSTRUCTION_BYTES_MAX)?;
    // Send the document untyped and let the operation validate it.
    let op = Op::<Value, TxnOutput>::new(KV_TXN.name());
    let output = context.perform(op, &args.lease.add_to(document)?).await?;
    context.out.show(&output, || {
        let branch = if output.succeeded { "held: success" } else { "did not hold: failure" };
        let lines = output.results.iter().map(|result| json!(result).to_string());
        std::iter::once(format!("conditions {branch}")).chain(lines).collect::<Vec<_>>().join("\n")
    })
}
