//! Refreshes access tokens, with cluster-wide mutual exclusion.
//!
//! Many providers issue single-use refresh tokens and revoke the grant on reuse. A node therefore refreshes only under
//! a lease, and only if the tokens have not changed since it found them due. Callers always read tokens from the realm,
//! never from the provider's response, so tokens are durable before use.

use super::{
    endpoint, key,
    oauth::Grant,
    sealed::{Sealed, seal, unseal},
    shown::connect_command,
    tokens::{self, Newest, RefreshFailure, Tokens},
};
use crate::{
    Outbound,
    events::{self, Announcement},
    stored,
};
use althing_context::{Failure, NodeContext, access, lease::LeaseTerms};
use althing_protocol::{Error, Kind, Result, leases};
use althing_realm::{Freshness, kv, now_us};
use parking_lot::Mutex;
use serde_json::json;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{
    sync::Mutex as Turn,
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Event topic for a credential entering the `reconnect` state.
const RECONNECT_TOPIC: &str = "credentials/reconnect";
/// Long enough to outlast the provider request timeout, even if every renewal fails.
const LEASE_TTL: Duration = endpoint::ANSWER_WAIT.saturating_mul(3);
/// How long callers, and node shutdown, wait for a refresh in progress.
const REFRESH_WAIT: Duration = endpoint::ANSWER_WAIT.saturating_add(Duration::from_secs(5));
/// Interval for polling another node's refresh, and for retrying a write.
const PAUSE: Duration = Duration::from_millis(200);

/// The refreshes that run on this node.
#[derive(Default)]
pub(crate) struct Refreshes {
    /// Locks by credential name. A lease does not exclude the node's own tasks from each other.
    turns: Mutex<HashMap<String, Weak<Turn<()>>>>,
    tasks: TaskTracker,
    abandoned: CancellationToken,
}

impl Refreshes {
    fn turn(&self, name: &str) -> Arc<Turn<()>> {
        let mut turns = self.turns.lock();
        turns.retain(|_, turn| turn.strong_count() > 0);
        let turn = turns.get(name).and_then(Weak::upgrade).unwrap_or_default();
        turns.insert(name.to_owned(), Arc::downgrade(&turn));
        turn
    }

    /// Stops new refreshes and waits for running ones to store their tokens.
    pub(crate) async fn finish(&self) {
        self.tasks.close();
        let _ = timeout(REFRESH_WAIT, self.tasks.wait()).await;
        self.abandoned.cancel();
    }
}

/// A credential's name and OAuth grant, valid until the credential is replaced.
#[derive(Clone)]
pub(super) struct Account {
    pub(super) name: String,
    pub(super) grant: Grant,
}

/// Returns usable tokens. While refreshes fail, the old access token is used until it expires.
pub(super) async fn fresh(outbound: &Arc<Outbound>, account: &Account) -> Result<Tokens, Failure> {
    let name = &account.name;
    let seen = read(outbound, account).await?;
    if seen.tokens.due_us().is_none_or(|due_us| due_us > now_us()) {
        return usable(name, seen.tokens);
    }
    match renew(outbound, account, seen.revision).await {
        Err(failure) if failure.error.kind == Kind::NotFound => return Err(failure),
        Err(failure) => return usable(name, seen.tokens).map_err(|_| failure),
        Ok(()) => {}
    }
    let Newest { tokens, .. } = read(outbound, account).await?;
    // Use a freshly issued token as is, since refreshing again would not help.
    if tokens.failure.is_none() { Ok(tokens) } else { usable(name, tokens) }
}

fn usable(name: &str, tokens: Tokens) -> Result<Tokens, Failure> {
    match &tokens.failure {
        Some(RefreshFailure { reason, retry_us: None, .. }) => Err(Failure::fixed_by(Error::conflict(format!("credential {name}: {reason}")), connect_command(name))),
        _ if !tokens.has_expired(now_us()) => Ok(tokens),
        failure => Err(Error::unavailable(format!(
            "credential {name}: the access token has expired{}; the nodes still have the refresh token, so \
                 try again later",
            failure.as_ref().map(|failure| format!(", and {}", failure.reason)).unwrap_or_default())).into()),
    }
}

/// Returns once any node has replaced the tokens at `revision`. The new value may record a failure.
pub(super) async fn renew(
    outbound: &Arc<Outbound>,
    account: &Account,
    revision: u64,
) -> Result<(), Failure> {
    let name = &account.name;
    let renewed = timeout(REFRESH_WAIT, async {
        check_may_refresh(outbound, name)?;
        loop {
            let turn = outbound.refreshes.turn(name).lock_owned().await;
            if read(outbound, account).await?.revision != revision {
                return Ok(());
            }
            let own_outbound = Arc::clone(outbound);
            let account = account.clone();
            // Runs as a task, so that a disconnecting caller cannot cause a new refresh token to be lost.
            let task = outbound.refreshes.tasks.spawn(async move {
                let _turn = turn;
                let work = under_lease(&own_outbound, &account, revision);
                own_outbound.refreshes.abandoned.run_until_cancelled(Box::pin(work)).await
            });
            match task.await.ok().flatten().unwrap_or_else(|| Err(stopping())) {
                Err(error) if error.kind == Kind::Conflict => sleep(PAUSE).await,
                done => return Ok(done?),
            }
        }
    });
    renewed.await.unwrap_or_else(|_| {
        Err(Error::unavailable(format!(
            "credential {name}: a refresh did not finish within {} s; try again later",
            REFRESH_WAIT.as_secs()
        ))
        .into())
    })
}

fn stopping() -> Error {
    Error::unavailable("this node is shutting down; try another node")
}

/// Checks that this node could store new tokens. It comes before asking for them, which ends the old ones.
pub(super) fn check_may_refresh(outbound: &Outbound, name: &str) -> Result<()> {
    let NodeContext { realm, key: node, .. } = &outbound.node;
    let needs = [leases::need(&lease_name(name)), access::need("put", access::NODES)];
    needs.iter().try_for_each(|need| realm.allow(&node.public(), need))
}

fn lease_name(name: &str) -> String {
    format!("althing/credentials/{name}")
}

async fn read(outbound: &Outbound, account: &Account) -> Result<Newest> {
    let Account { name, grant } = account.clone();
    let newest = outbound.capsules.inspect(Freshness::Linearizable, move |capsules, view| {
        let key = key(&name)?;
        let stored = kv::get(view, &key)?.map(|stored| stored.value).unwrap_or_default();
        match &unseal(capsules, view, &key, &stored)? {
            Some(Sealed::Oauth(now)) if now.id == grant.id => {
                Newest::read(capsules, view, &name, &grant)
            }
            _ => Err(Error::not_found(format!(
                "credential {name}: was replaced or deleted during a refresh; try again"
            ))),
        }
    });
    newest.await
}

/// Takes the lease and refreshes the tokens. Returns `conflict` if another node holds it.
async fn under_lease(outbound: &Arc<Outbound>, account: &Account, revision: u64) -> Result<()> {
    if outbound.refreshes.tasks.is_closed() {
        return Err(stopping());
    }
    let name = lease_name(&account.name);
    let terms = LeaseTerms { name, note: "the refresh of a token", ttl: LEASE_TTL };
    let lease = outbound.node.take_lease(&terms).await?;
    let held = Arc::clone(&lease);
    let refresh = async move {
        let old = read(outbound, account).await?;
        if !held.is_fresh() {
            return Err(Error::unavailable(format!(
                "lease {}: was not renewed in time",
                terms.name
            )));
        }
        if old.revision == revision {
            // From here on, continue even if the lease is lost, so that the new tokens are not discarded.
            ask_and_keep(outbound, account, &old).await;
        }
        Ok(())
    };
    lease.outlast(refresh).await
}

/// Requests new tokens and retries storing them until that succeeds, since they exist only in memory.
async fn ask_and_keep(outbound: &Outbound, account: &Account, old: &Newest) {
    let next = endpoint::refresh(&account.grant, &old.tokens).await.unwrap_or_else(|refusal| {
        tracing::warn!("credential {}: {}", account.name, refusal.reason);
        old.tokens.failed(refusal.reason, refusal.may_pass, now_us())
    });
    let may_pass = |error: Error| error.kind != Kind::NotFound;
    while keep(outbound, account, old, &next).await.is_err_and(may_pass) {
        sleep(PAUSE).await;
    }
}

/// Stores the refresh result even without the lease, since a long-partitioned node may hold the only valid token.
async fn keep(outbound: &Outbound, account: &Account, old: &Newest, next: &Tokens) -> Result<()> {
    let Account { name, grant } = account;
    let now = read(outbound, account).await?;
    let is_news = match next.failure {
        Some(_) if next.refresh_token == old.tokens.refresh_token => now.revision == old.revision,
        _ => now.tokens.refresh_token == old.tokens.refresh_token,
    };
    if !is_news {
        return Ok(());
    }
    // The revision check fails if another node wrote first.
    let key = tokens::key(name, grant);
    let mut change = seal(&outbound.capsules, &key, next).await?.expect(&key, Some(now.revision));
    if let Some(RefreshFailure { reason, retry_us: None, .. }) = &next.failure {
        let payload = json!({"name": name, "reason": reason, "command": connect_command(name)});
        // The event is written in the same transaction as the change that it reports.
        let event =
            Announcement { topic: RECONNECT_TOPIC.into(), publisher: "node".into(), payload };
        change = change.put(events::KEY, stored::encode(&event)?);
    }
    outbound.capsules.commit_as_node(change).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_token_is_used_after_transient_failures_but_not_after_rejection() {
        let after = |life_s, may_pass| {
            let tokens = Tokens::new("a".into(), Some("r".into()), now_us(), Some(life_s));
            usable("work", tokens.failed(String::new(), may_pass, now_us()))
                .err()
                .map(|failure| failure.error.kind)
        };
        assert_eq!(after(3_600, true), None);
        assert_eq!(after(0, true), Some(Kind::Unavailable));
        assert_eq!(after(3_600, false), Some(Kind::Conflict));
    }
}
