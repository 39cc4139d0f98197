//! Refuses a source that would fetch, or show, more mail than its owner has chosen.

use crate::{
    Mail, imap,
    source::{ACCOUNTS, ACCOUNTS_MAX, Followed, Source},
};
use althing_context::Problem;
use althing_operations::{Context, RequiredGrant};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, View};
use std::{net::SocketAddr, sync::Arc};

/// Checks that `source` names a folder, and does not expose an inbox. `checked` limits the server's addresses.
pub(crate) async fn check(
    mail: &Mail,
    account: &str,
    source: &Source,
    checked: Option<&[SocketAddr]>,
) -> Result<()> {
    if source.folders.is_empty() {
        let offered = match folders(mail, source, checked).await {
            Ok(folders) => format!("the server has {}", folders.join(", ")),
            Err(error) => format!("the server's folders are unknown: {}", error.message),
        };
        return Err(Error::invalid(format!(
            "account {account}: needs a folder to fetch; name one with --folder; {offered}"
        )));
    }
    if source.exposes_inbox(&mail.node.realm)? {
        return Err(Error::conflict(format!(
            "account {account}: others could read the whole inbox in {}; name a folder of receipts with --folder, or a \
             private place with --to, or pass --shared",
            source.path
        )));
    }
    Ok(())
}

/// Checks that mail which went to a private place does not go to other people unasked, as after a typo.
pub(crate) async fn check_move(
    mail: &Mail,
    context: &Context,
    account: &str,
    former: &Source,
    new: &Source,
) -> Result<()> {
    let realm = &mail.node.realm;
    if new.shared || !former.is_private(realm)? {
        return Ok(());
    }
    let shared_steps = former.path.split('/').zip(new.path.split('/')).take_while(|(a, b)| a == b);
    let above_both = Vec::from_iter(shared_steps.map(|(step, _)| step)).join("/");
    let privacy = realm.privacy()?;
    let stays_in_folder = privacy.is_private(above_both.as_bytes());
    let reading = RequiredGrant::new(SYS, "get").at(new.path.as_str());
    if new.is_private(realm)? && (stays_in_folder || context.allow(&reading).await.is_ok()) {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "account {account}: its mail is private in {}, but others could read it in {}; name a private place of yours \
         with --to, or pass --shared",
        former.path, new.path
    )))
}

/// Reports the connected accounts that expose an inbox, as an older one may, or one whose folder is private no more.
pub(crate) async fn problems(mail: &Mail) -> Result<Vec<Problem>> {
    let realm = Arc::clone(&mail.node.realm);
    let read = move |view: &View| {
        let mut problems = Vec::new();
        for name in ACCOUNTS.names(view, ACCOUNTS_MAX)? {
            let Ok(Some((Followed { source, .. }, _))) = Followed::read(view, &name) else {
                continue;
            };
            if source.exposes_inbox(&realm)? {
                let title = format!("Others can read the whole inbox of {name}");
                let reason =
                    format!("All its mail is copied to {}, which is not private.", source.path);
                let remedy = "Connect it again with a folder of receipts or a private place, or say that it is \
                              shared. Then move or delete the mail that was copied.";
                let problem = Problem::new(format!("mail-inbox-{name}"), title, reason, remedy);
                problems.push(problem.command("althing mail connect --help"));
            }
        }
        Ok(problems)
    };
    mail.node.read(Freshness::Local, read).await
}

async fn folders(
    mail: &Mail,
    source: &Source,
    checked: Option<&[SocketAddr]>,
) -> Result<Vec<String>> {
    let opened = Box::pin(imap::open(&mail.outbound, source, checked)).await;
    opened.map_err(|fault| Error::from(fault.failure))?.folders().await
}
