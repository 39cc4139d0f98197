//! The leader refreshes tokens before anybody needs them, and deletes the tokens of grants that are gone.

use super::{
    refresh::{self, Account},
    sealed::{CREDENTIALS, CREDENTIALS_MAX, Sealed, unseal},
    tokens::{self, Newest, TOKENS},
};
use crate::{Outbound, stored};
use althing_capsules::{Capsules, Change};
use althing_protocol::Result;
use althing_realm::{Freshness, View, now_us};
use futures::{StreamExt as _, stream};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

/// Interval for scanning the credentials of a busy realm.
const SCAN_INTERVAL: Duration = Duration::from_secs(1);
/// Delay after an error in the realm itself, such as a missing grant.
const FAULT_PAUSE: Duration = Duration::from_secs(10);
/// Maximum concurrent refreshes. A stalled provider occupies only one slot.
const REFRESHES_MAX: usize = 16;

/// The work that one view asks for.
#[derive(Default)]
struct Plan {
    /// Each account with the revision of its tokens.
    due: Vec<(Account, u64)>,
    /// The time of the first refresh that is not due yet.
    next_us: Option<u64>,
    /// Keys of tokens whose grant is gone.
    orphans: BTreeSet<String>,
}

pub(crate) async fn run(outbound: Arc<Outbound>) {
    outbound.node.while_leader(|| keep(&outbound)).await;
}

async fn keep(outbound: &Arc<Outbound>) {
    let mut applied = outbound.node.realm.applied();
    loop {
        sleep(SCAN_INTERVAL).await;
        applied.mark_unchanged();
        // Each refresh applies an entry.
        match round(outbound).await {
            Ok(next_us) => {
                let wait_us = next_us.map_or(u64::MAX, |next_us| next_us.saturating_sub(now_us()));
                let _ = timeout(Duration::from_micros(wait_us), applied.changed()).await;
            }
            Err(error) => {
                tracing::debug!(%error, "the token refresh is delayed");
                althing_context::note_error(&error);
                sleep(FAULT_PAUSE).await;
            }
        }
    }
}

/// Returns the time of the next refresh.
async fn round(outbound: &Arc<Outbound>) -> Result<Option<u64>> {
    let Plan { due, next_us, orphans } = outbound.capsules.inspect(Freshness::Local, plan).await?;
    let renewals = stream::iter(due).map(|(account, revision)| {
        let outbound = Arc::clone(outbound);
        async move { refresh::renew(&outbound, &account, revision).await }
    });
    let renewed: Vec<_> = renewals.buffer_unordered(REFRESHES_MAX).collect().await;
    for key in orphans {
        outbound.capsules.commit_as_node(Change::default().delete(&key)).await?;
    }
    renewed.into_iter().collect::<Result<()>>().map(|()| next_us)
}

/// Tokens are written after their grant. So if a view has tokens and not their grant, the grant is gone. Blocks.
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
            // A newer node may be able to read the credential.
            None => plan.orphans.retain(|key| !key.starts_with(&format!("{TOKENS}{name}/"))),
        }
    }
    Ok(plan)
}
