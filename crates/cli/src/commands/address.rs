//! `althing address`: manages the address shared by all members.

use crate::prelude::*;
use althing_node::api::address::{
    ADDRESS_NEW_AUTHORITY, ADDRESS_SET, ADDRESS_SHOW, ADDRESS_UNSET, AddressSetInput, AddressShown,
    AddressSignInput,
};

const NOBODY_LISTENS: &str = "No member listens on the network. To let phones in, run \
    `althing config set http.listen 0.0.0.0:3000` on each machine, and start its node again.";
const REPLACED: &str = "On each phone and computer, remove the old certificate, and install the new one. Until the old one \
    is removed, a stolen machine can still pose as the house there.";

/// Show or change the address at which phones and programs reach any member
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without a command, shows the address and the members behind it.

Examples:
  althing address
  althing address set attic
  althing address set house.fritz.box
  althing address certificate >house.crt")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Name the realm; links and bookmarks with the old name stop working
    Set {
        /// One word, which becomes WORD.local, or a name from the router's DNS
        name: String,
    },
    /// Forget the name from the router's DNS
    Unset,
    /// Print the CA certificate for all members
    Certificate,
    /// Replace a stolen CA certificate; every phone must install the new one
    NewAuthority,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let Some(command) = args.command else { return show(&remote, |_| None).await };
    let before = remote.send(ADDRESS_SHOW, &Nothing {}).await?;
    match command {
        Command::Set { name } => {
            remote.transact(ADDRESS_SET, &AddressSetInput { name, sign: false }).await?;
            show(&remote, |after| consequence(&before, after)).await
        }
        Command::Unset => {
            remote.transact(ADDRESS_UNSET, &AddressSignInput::default()).await?;
            show(&remote, |_| None).await
        }
        Command::NewAuthority => {
            remote.transact(ADDRESS_NEW_AUTHORITY, &AddressSignInput::default()).await?;
            show(&remote, |_| Some(REPLACED.to_owned())).await
        }
        Command::Certificate => {
            let certificate = before.authority.ok_or_else(|| {
                Error::not_found(
                    "certificate: the realm has none; the first member that listens on the network makes it, \
                     unless it uses its owner's certificate",
                )
            })?;
            let document = json!({ "certificate": certificate });
            remote.out.show(&document, || certificate.trim_end().to_owned())
        }
    }
}

/// Explains how a name change affects users of the old name.
fn consequence(before: &AddressShown, after: &AddressShown) -> Option<String> {
    if after.name != before.name {
        let new = &after.name;
        let old = &before.name;
        return Some(format!(
            "The realm is now called {new}. Links and bookmarks with {old} no longer work."
        ));
    }
    let note = "The certificate has changed. A phone or a program that uses this name must install it again.";
    (before.authority.is_some() && after.authority != before.authority).then(|| note.to_owned())
}

async fn show(remote: &Remote, note: impl Fn(&AddressShown) -> Option<String>) -> Outcome {
    let Answer { output: shown, json } = remote.answer(ADDRESS_SHOW, &Nothing {}).await?;
    remote.out.show(&json, || {
        let paragraphs = [Some(in_words(&shown)), note(&shown)];
        paragraphs.into_iter().flatten().collect::<Vec<_>>().join("\n\n")
    })
}

fn in_words(shown: &AddressShown) -> String {
    let Some(url) = &shown.url else {
        return format!("The realm is called {}. {NOBODY_LISTENS}", shown.name);
    };
    let mut pairs = vec![("address", url.clone())];
    pairs.extend(shown.s3_url.clone().map(|url| ("s3", url)));
    pairs.extend(
        shown.authority_sha256.clone().map(|hash| ("certificate", format!("SHA-256 {hash}"))),
    );
    pairs.extend(shown.members.iter().map(|member| {
        let part = match member.answers {
            true => format!("answers for {} while it runs", shown.name),
            false => format!("does not answer for {}", shown.name),
        };
        ("member", format!("{}: {}, {part}", member.id, member.url))
    }));
    let mut paragraphs = vec![fields(&pairs)];
    paragraphs.extend(shown.dns_name.as_ref().map(|name| {
        format!(
            "The router's DNS must give the addresses of these members for {name}. Each app needs \
             such an entry too; `althing app list` shows their names."
        )
    }));
    paragraphs.extend(shown.silence.as_ref().map(|why| {
        format!("This machine does not answer for {}: {}.", shown.name, printable(why))
    }));
    paragraphs.join("\n\n")
}
