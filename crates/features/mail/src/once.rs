//! A single fetch on behalf of a caller.

use crate::{
    Account, Fetched, Mail, State,
    fetch::Fetcher,
    mail::occupied,
    scope,
    source::{self, Source, lease_name},
    status::{self, Fault, Report},
};
use althing_capsules::write_need;
use althing_context::lease::LeaseTerms;
use althing_operations::Context;
use althing_outbound::{
    credentials::{self, Receiver},
    http::Guard,
};
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, blocking};
use futures::FutureExt;
use std::{net::SocketAddr, sync::Arc, time::Duration};
use tokio::time::{Instant, timeout};

/// Lease duration. If this node dies during a fetch, others can fetch once the lease expires.
const LEASE: Duration = Duration::from_secs(30);
/// Timeout for one fetch, excluding time spent waiting for new mail.
const FETCH_TIME_MAX: Duration = Duration::from_secs(600);
/// Interval for polling all folders while waiting for new mail.
const WAITING_POLL: Duration = Duration::from_secs(10);

pub(crate) struct Once {
    pub(crate) mail: Arc<Mail>,
    pub(crate) context: Context,
    pub(crate) account: String,
    pub(crate) source: Source,
    pub(crate) limit: usize,
    pub(crate) wait: Duration,
}

impl Once {
    /// Runs the fetch. The caller's grant for the account must already be checked.
    pub(crate) async fn run(self) -> Result<Fetched> {
        let checked = self.allow().await?;
        scope::check(&self.mail, &self.account, &self.source, checked.as_deref()).await?;
        // Spawn a task so that the lease is released even if the client disconnects.
        let task = self.mail.node.tracker().clone().spawn(async move {
            let mail = &self.mail;
            let name = &self.account;
            let _turn = mail.turn(name)?;
            let terms = LeaseTerms { name: lease_name(name), note: "fetches mail", ttl: LEASE };
            let lease = mail.node.take_lease(&terms).await;
            let lease =
                lease.map_err(|e| if e.kind == Kind::Conflict { occupied(name) } else { e })?;
            let fetch = self.report(checked.as_deref()).boxed();
            let held = lease.hold(mail.node.stopping().run_until_cancelled(fetch)).await;
            let fetched = held.map_err(|lost| Error::unavailable(lost.message))?;
            fetched.unwrap_or_else(|| {
                Err(Error::unavailable("this node is shutting down; fetch again later"))
            })
        });
        task.await.map_err(|error| Error::internal(format!("fetching mail: {error}")))?
    }

    /// Runs the pre-connection checks. If an extension chose the server, returns its validated addresses.
    async fn allow(&self) -> Result<Option<Vec<SocketAddr>>> {
        let Self { mail, context, account, source, .. } = self;
        let is_own = credentials::is_own(&source.credential);
        context.allow(&credentials::use_need(&source.credential)?).await?;
        source.allow_writing(context).await?;
        // A custom CA could let another server impersonate this one and obtain the secret.
        if source.ca.is_some() && !is_own {
            context.allow(&write_need(&credentials::key(&source.credential)?, false)).await?;
        }
        if mail.node.realm.observes() {
            return Err(Error::conflict(
                "this node is an observer and cannot fetch mail; try a member",
            ));
        }
        let view = mail.node.realm.view(Freshness::Linearizable).await?;
        let name = account.clone();
        let is_followed = blocking(move || {
            status::check_room(&view, &name)?;
            Ok(source::revision(&view, &name)? > 0)
        });
        if is_followed.await? {
            return Err(Error::conflict(format!(
                "account {account}: a node follows it, so its mail arrives automatically; see `althing mail`, or choose another name"
            )));
        }
        // A DNS lookup leaks the name, so first check that the credential lists the host.
        credentials::check_receiver(&mail.outbound, &source.credential, &source.address).await?;
        let Receiver { host, port, .. } = source.server()?;
        match is_own {
            true => {
                Guard::default().addresses(context, &source.address, &host, port).await.map(Some)
            }
            false => Ok(None),
        }
    }

    /// Fetches, and records the outcome in the realm.
    async fn report(&self, checked: Option<&[SocketAddr]>) -> Result<Fetched> {
        let fetched = timeout(FETCH_TIME_MAX + self.wait, self.fetch(checked)).await;
        let fetched = fetched.unwrap_or_else(|_| {
            let seconds = FETCH_TIME_MAX.as_secs();
            let slow =
                format!("the fetch has taken {seconds} s; the next fetch continues from there");
            Err(Error::unavailable(slow).into())
        });
        let account = Account::of(&self.account, &self.source);
        let account = match &fetched {
            Ok(_) => Account { state: State::Fetched, ..account },
            Err(fault) => account.failing(fault),
        };
        // Only log this failure, so that the caller still receives the list of stored messages.
        if let Err(error) = (Report { fence: 0, revision: 0, account }).write(&self.mail).await {
            tracing::warn!(%error, "the state of the mail account {} could not be written", self.account);
        }
        fetched.map_err(|fault| Error::from(fault.failure).at(format!("account {}", self.account)))
    }

    async fn fetch(&self, checked: Option<&[SocketAddr]>) -> Result<Fetched, Fault> {
        let Self { mail, context, account, source, .. } = self;
        let mut fetcher = Fetcher::open(mail, context, account, source, checked).await?;
        let mut fetched = fetcher.pass(self.limit).await?;
        let until = Instant::now() + self.wait;
        while fetched.stored.is_empty() && !fetched.more && Instant::now() < until {
            fetcher.wait((until - Instant::now()).min(WAITING_POLL)).await?;
            let Fetched { known, too_large, .. } = fetched;
            fetched = fetcher.pass(self.limit).await?;
            (fetched.known, fetched.too_large) =
                (fetched.known + known, fetched.too_large + too_large);
        }
        fetcher.session.close().await;
        Ok(fetched)
    }
}
