//! `althing key revoke`: immediately revokes all of a key's permissions.

use super::rights;
use crate::{
    commands::{audit, names::Names, share},
    prelude::*,
};

/// Revoke all of a key's permissions now, and list the changes it made
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The key loses its grants and roles, and its programs go to a founder. No change is undone. The
last founder is not revoked. To take one grant away, use `althing revoke`.
The shared links that the key made end; `althing share list` shows all links.

Examples:
  althing key revoke laptop
  althing key revoke laptop --since 4711")]
pub(crate) struct Args {
    /// Name of the key, or the public key in hexadecimal
    key: String,
    /// List changes starting at this log entry [default: the first entry]
    #[arg(long, value_name = "INDEX")]
    since: Option<u64>,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    let key = names.printed_key(&remote, &args.key).await?;
    let links = share::ending_with(&remote, &key).await;
    let taken = rights::revoke(&remote, &key).await;
    let taken = taken.map_err(|error| rights::by_name(&error, &key, &args.key))?;
    let mut notes = taken.changed.notes.clone();
    notes.extend(links);
    notes.extend(rights::trust_note(&remote, &key).await);
    let done = match taken.is_empty() {
        true => format!("key {} has no grant, no role and no program", args.key),
        false => format!("revoked key {}: {}", args.key, rights::in_words(&taken)),
    };
    // Print this now, because searching a long log is slow.
    context.out.say([vec![done], notes.clone()].concat().join("\n"))?;

    let changes = audit::changes_of(&remote, &key, args.since.unwrap_or(0)).await;
    let changes = changes.map_err(|error| {
        let fault = "has no rights now, but its changes are not listed";
        error.reworded(format!("key {}: {fault}: {}", args.key, error.message))
    })?;
    let document = json!({ "key": key.to_string(), "revoked": rights::in_json(&taken), "notes": notes, "changes": changes });
    context.out.show(&document, || format!("\n{}", changes.text(&names)))
}
