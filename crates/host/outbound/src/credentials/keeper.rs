//! Leader task that refreshes OAuth tokens ahead of expiry and deletes orphaned ones.

use super::{
    refresh::{self, Account},
    sealed::{CREDENTIALS, CREDENTIALS_MAX, Sealed, unseal},
    tokens::{self, Newest, TOKENS},
};
use crate::{Outbound, stored};
use althing_capsules::{Capsules, Change};
use althing_context::Wake;
use althing_protocol::Result;
use althing_realm::{Freshness, View, now_us};
use futures::{StreamExt as _, stream};
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// Interval for scanning the credentials of a busy realm.
const SCAN_INTERVAL: Duration = Duration::from_secs(1);
/// A refresh that is due within this time must not wait for a realm at rest.
const SOON_US: u64 = 60_000_000;
/// Maximum concurrent refreshes. A stalled provider occupies only one slot.
const REFRESHES_MAX: usize = 16;

/// The refreshes and deletions that are due in one view.
#[derive(Default)]
struct Plan {
    /// Accounts due for refresh, each with its token revision.
    due: Vec<(Account, u64)>,
    /// When the next refresh becomes due.
    next_us: Option<u64>,
    /// Keys of tokens whose OAuth grant no longer exists.
    orphans: BTreeSet<String>,
}

pub(crate) async fn keep(outbound: Arc<Outbound>) -> Result<Wake> {
    // Each refresh commits a log entry, which starts another round.
    Ok(match round(&outbound).await? {
        Some(next_us) if next_us < now_us() + SOON_US => Wake::After(SCAN_INTERVAL),
        Some(_) => Wake::Poll(SCAN_INTERVAL),
        None => Wake::OnChange(SCAN_INTERVAL),
    })
}

/// Runs due refreshes and deletions, and returns when the next refresh is due.
async fn round(outbound: &Arc<Outbound>) -> Result<Option<u64>> {
    let Plan { due, next_us, orphans } = outbound.capsules.inspect(Freshness::Local, plan).await?;
    let renewals = stream::iter(due).map(|(account, revision)| {
        let outbound = Arc::clone(outbound);
        async move {
            refresh::renew(&outbound, &account, revision)
                .await
                .map_err(althing_protocol::Error::from)
        }
    });
    let renewed: Vec<_> = renewals.buffer_unordered(REFRESHES_MAX).collect().await;
    for key in orphans {
        outbound.capsules.commit_as_node(Change::default().delete(&key)).await?;
    }
    renewed.into_iter().collect::<Result<()>>().map(|()| next_us)
}

/// Finds due refreshes and orphaned tokens. Tokens are written after their grant, so a missing grant must have been
/// deleted. Blocks.
fn plan(capsules: &Capsules, view: &View) -> Result<Plan> {
    let kept = stored::below(view, TOKENS, CREDENTIALS_MAX)?.into_iter();
    let orphans = kept.map(|(rest, _)| format!("{TOKENS}{rest}")).collect();
    let mut plan = Plan { orphans, ..Plan::default() };
    for (name, value) in stored::below(view, CREDENTIALS, usize::MAX)? {
        match &unseal(capsules, view, &format!("{CREDENTIALS}{name}"), &value)? {
            Some(Sealed::Oauth(grant)) => {
                plan.orphans.remove(&tokens::key(&name, grant));
                let Newest { tokens, revision } = Newest::read(capsules, view, &name, grant)?;
                match tokens.scheduled_us() {
                    Some(us) if us <= now_us() => {
                        plan.due.push((Account { name, grant: (**grant).clone() }, revision))
                    }
                    later => plan.next_us = plan.next_us.into_iter().chain(later).min(),
                }
            }
            Some(_) => {}
            // Keep the tokens of an unreadable credential, since a newer release may understand it.
            None => plan.orphans.retain(|key| !key.starts_with(&format!("{TOKENS}{name}/"))),
        }
    }
    Ok(plan)
}
