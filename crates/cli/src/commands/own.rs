//! `althing own`: grants owner permissions to this machine.

use super::{
    key::words,
    rights::{self, Rights},
};
use crate::prelude::*;
use althing_backup::recovery;
use althing_node::{LOCAL, api::TOKEN_LIST};
use althing_protocol::{PublicKey, sys, v1};

/// Make this machine an owner of the realm, with the 24 recovery words
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Run it on a member, for example after the first machine is lost. Commands on this machine may then
do everything that they could on the first one. The words are not stored. With --key, that key
signs in their place.

Examples:
  althing own
  althing own --words words.txt
  althing --key founder own")]
pub(crate) struct Args {
    /// File with the words [default: ask on the terminal, or read stdin]
    #[arg(long, value_name = "FILE")]
    words: Option<String>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    // Detect an unreachable node before the user types 24 words.
    let local = context.own_remote().await?;
    let tokens = local.send(TOKEN_LIST, &Nothing {}).await?.tokens;
    let key = tokens.iter().find(|token| token.name == LOCAL && !token.is_everywhere);
    let key =
        key.ok_or_else(|| Error::not_found("caller local: is missing; start the node again"))?;
    let key: PublicKey = key.key.parse()?;
    let signer = match (context.signer()?, &args.words) {
        (Some(signer), None) => signer,
        _ => words::read(args.words.as_deref())?,
    };
    let signer = context.remote_signing_with(signer).await?;

    // Grant `*/*` first. `local` needs it to list the realm's grants, which determine the remaining ones.
    let mut first = lacking(&key, &Rights::if_shown(&local).await?.grants);
    first.retain(|grant| grant.program == "*");
    give(&signer, &first).await?;
    give(&signer, &lacking(&key, &Rights::of(&local).await?.grants)).await?;
    context.out.show(&json!({ "local": key.to_string() }), || {
        "This machine is an owner: its commands may do everything in the realm.".to_owned()
    })
}

async fn give(signer: &Remote, grants: &[v1::Grant]) -> Result<()> {
    let given = rights::submit(signer, &grants.iter().map(sys::grant).collect::<Vec<_>>()).await;
    given.map_err(|error| match error.kind {
        Kind::Denied => Error::denied(
            "key: may not grant in this realm; give the realm's newest 24 words, or the founder's key",
        ),
        _ => error,
    })
}

/// Returns the owner grants that `key` still lacks, given the existing grants `present`. `*/*` alone does not cover the
/// reserved path.
pub(super) fn lacking(key: &PublicKey, present: &[(u64, v1::Grant)]) -> Vec<v1::Grant> {
    let mut grants = recovery::grants(key, present);
    grants.retain(|grant| !recovery::is_mark(grant) && present.iter().all(|(_, it)| it != grant));
    grants
}
