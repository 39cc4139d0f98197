//! Acquires and renews the lease for `althing lock`, and tracks its expiry.

use super::{Args, guard::Deadline, lock_folder::LockFolder};
use crate::{context::ANSWER_WAIT, prelude::*};
use althing_client::{Client, Options};
use althing_node::api::realm::{LEASES_GET, LeasesGetInput};
use althing_operations::{
    Freshness, Op,
    api::{LEASES_ACQUIRE, LEASES_RELEASE, LEASES_RENEW},
    sys::{AcquireInput, HeldInput, ShownLease},
    uptime,
};
use althing_protocol::{Cause, leases};
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use std::{mem, time::Duration};
use tokio::time::{sleep, timeout};

/// How many other nodes to try if a release gets no response.
const RELEASE_RETRIES: u32 = 2;
/// Interval for polling a contended lease and for retrying an offline node.
const PAUSE: Duration = Duration::from_millis(100);
/// Maximum poll interval, reached after repeatedly losing the race for the lease.
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// Per-node timeout before failing over to the next node.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(10);
/// Maximum delay between SIGTERM and SIGKILL.
const GRACE_MAX: Duration = Duration::from_secs(10);

/// A lease acquired by this process. It may have been lost since.
pub(super) struct Holder<'a> {
    link: Link<'a>,
    args: &'a Args,
    pub(super) fence: u64,
    /// Uptime when the last successful request was sent, a lower bound on when the lease was renewed.
    renewed: Duration,
    /// The latest error since the last successful renewal.
    failure: Option<Error>,
}

impl<'a> Holder<'a> {
    /// Waits for the lease and acquires it. Only polls with reads while someone else holds it.
    pub(super) async fn acquire(context: &'a Context, args: &'a Args) -> Result<Self> {
        let ttl_us = u64::try_from(args.ttl.as_micros()).unwrap_or(u64::MAX);
        leases::check_ttl(ttl_us)?;
        let input =
            AcquireInput { name: args.name.clone(), ttl_us: Some(ttl_us), note: args.note()? };
        // Drop a signing connection, because it locks the key's persistent session, which the command may need.
        let client = Some(context.remote().await?.client).filter(|it| it.author().is_none());
        let mut link =
            Link { context, client, lock_folder: LockFolder::take(context), turn: 0, acquires: 0 };
        let patience = if args.no_wait { Some(Duration::ZERO) } else { args.wait };
        let begun = uptime::now();
        let mut reported = None;
        let mut has_last_try = true;
        loop {
            let obstacle = match link.take(&input).await {
                Ok((fence, renewed)) => {
                    let holder = Self { link, args, fence, renewed, failure: None };
                    return holder.freshened().await;
                }
                Err(error) if is_worth_waiting(&error) => error,
                Err(error) => return Err(error),
            };
            let left = patience.unwrap_or(Duration::MAX).saturating_sub(uptime::now() - begun);
            // An acquire request that got no response may still have succeeded.
            let is_in_doubt = link.acquires > 0 && obstacle.kind == Kind::Unavailable;
            if left.is_zero() && !(is_in_doubt && mem::take(&mut has_last_try)) {
                return Err(obstacle.reworded(printable(&obstacle.message)));
            }
            if reported.replace(obstacle.kind) != Some(obstacle.kind) {
                context.out.note(&format!("{}; waiting", obstacle.message));
            }
            sleep(pause_after(link.acquires).min(left)).await;
        }
    }

    /// Renews the lease before the command starts if acquiring it was slow.
    async fn freshened(mut self) -> Result<Self> {
        let sent = uptime::now();
        if sent >= self.renewed + self.period() {
            self.call(LEASES_RENEW, ANSWER_WAIT_MAX).await?;
            self.renewed = sent;
        }
        Ok(self)
    }

    fn period(&self) -> Duration {
        self.args.ttl / 5
    }

    /// Returns the kill deadline: one renewal period before the lease expires, in case a new leader's clock is ahead.
    pub(super) fn deadline(&self) -> Deadline {
        // The lease is gone and another holder may already be running, so kill immediately.
        if self.failure.as_ref().is_some_and(is_about_lease) {
            return Deadline::default();
        }
        let grace = GRACE_MAX.min(self.period() / 2);
        Deadline { term: self.renewed + self.args.ttl - self.period() - grace, grace }
    }

    /// Returns the reason if the lease has been lost. A loss is permanent.
    pub(super) fn loss(&self) -> Option<&str> {
        let reason = self.failure.as_ref().map(|error| error.message.as_str());
        let late = "no renewal came in time; if the machine or the realm is slow, raise --ttl";
        (uptime::now() >= self.deadline().term).then(|| reason.unwrap_or(late))
    }

    /// Waits until a renewal is due, and tries once.
    pub(super) async fn renew(&mut self) {
        if self.failure.is_some() {
            sleep(PAUSE).await;
        }
        uptime::sleep_until(self.renewed + self.period()).await;
        let sent = uptime::now();
        match self.call(LEASES_RENEW, ANSWER_WAIT_MAX.min(self.period())).await {
            Err(error) => self.failure = Some(error),
            // Too late: the guard is already terminating the command.
            Ok(()) if self.loss().is_some() => {}
            Ok(()) => (self.renewed, self.failure) = (sent, None),
        }
    }

    pub(super) async fn release(mut self) -> Result<()> {
        let mut retries = 0;
        while uptime::now() < self.renewed + self.args.ttl
            && !self.failure.as_ref().is_some_and(is_about_lease)
        {
            match self.call(LEASES_RELEASE, ANSWER_WAIT_MAX.min(self.args.ttl)).await {
                Err(error) if error.kind == Kind::Unavailable && retries < RELEASE_RETRIES => {
                    retries += 1
                }
                // An earlier, unanswered attempt has already released the lease.
                Err(error) if retries > 0 && is_about_lease(&error) => break,
                answer => return answer,
            }
        }
        Ok(())
    }

    async fn call<O: DeserializeOwned>(
        &mut self,
        op: Op<HeldInput, O>,
        wait: Duration,
    ) -> Result<()> {
        let input = HeldInput { name: self.args.name.clone(), fence: self.fence };
        self.link.ask(op, &input, wait).await.map(drop)
    }
}

/// Computes a jittered exponential backoff, since every failed acquire costs a log entry.
fn pause_after(lost_races: u32) -> Duration {
    let longest = PAUSE_MAX.min(PAUSE * 8_u32.saturating_pow(lost_races));
    longest.mul_f64(0.5 + f64::from(uptime::now().subsec_micros() % 100) / 200.0)
}

/// Whether `error` is a lease conflict, as opposed to a conflict caused by an observer, semantics 1 or a session.
fn is_about_lease(error: &Error) -> bool {
    error.is(Cause::LeaseConflict)
}

fn is_worth_waiting(error: &Error) -> bool {
    is_about_lease(error) || error.kind == Kind::Unavailable
}

/// A connection that fails over to the next node when one does not respond.
struct Link<'a> {
    context: &'a Context,
    client: Option<Client>,
    lock_folder: Option<LockFolder>,
    turn: usize,
    /// Number of acquire requests sent.
    acquires: u32,
}

impl Link<'_> {
    /// Acquires the lease if it is free. Returns the fence and the uptime when the request was sent.
    async fn take(&mut self, input: &AcquireInput) -> Result<(u64, Duration)> {
        let name = &input.name;
        let wait = ANSWER_WAIT_MAX;
        let found = self.ask(LEASES_GET, &LeasesGetInput { name: name.clone() }, wait).await?;
        let held = match found.lease {
            None => None,
            // Our note is unique, so an earlier acquire succeeded but its response was lost. If another key copied the
            // note, the realm rejects the renewal.
            Some(ShownLease { fence, note, .. }) if input.note == note => {
                Some(HeldInput { name: name.clone(), fence })
            }
            Some(ShownLease { fence, note, .. }) => {
                let note = if note.is_empty() { note } else { format!(" ({note})") };
                return Err(Error::conflict(format!(
                    "lease {name}: is held since entry {fence}{note}"
                ))
                .because(Cause::LeaseConflict));
            }
        };
        self.acquires = self.acquires.saturating_add(1);
        let sent = uptime::now();
        let lease = match held {
            None => self.ask(LEASES_ACQUIRE, input, wait).await?,
            Some(held) => self.ask(LEASES_RENEW, &held, wait).await?,
        };
        Ok((lease.fence, sent))
    }

    async fn ask<I: Serialize + JsonSchema, O: DeserializeOwned>(
        &mut self,
        op: Op<I, O>,
        input: &I,
        wait: Duration,
    ) -> Result<O> {
        let asked =
            Box::pin(async { self.client().await?.send(op, input, Freshness::default()).await });
        let answer = timeout(wait, asked).await.unwrap_or_else(|_| {
            Err(Error::unavailable(format!("node: no answer within {} ms", wait.as_millis())))
        });
        if answer.as_ref().is_err_and(|error| error.kind == Kind::Unavailable) {
            (self.client, self.turn) = (None, self.turn + 1);
        }
        answer
    }

    async fn client(&mut self) -> Result<&Client> {
        let client = match self.client.take() {
            Some(client) => client,
            None => self.connect().await?,
        };
        Ok(self.client.insert(client))
    }

    async fn connect(&mut self) -> Result<Client> {
        // Don't reuse the session after an unanswered write: it could replay the outcome of an earlier renewal.
        let lock_folder = self.lock_folder.as_ref().filter(|_| self.acquires == 0);
        let session_file = lock_folder.map(|lock_folder| lock_folder.session_file.clone());
        let options = Options { answer_timeout: ANSWER_WAIT, session_file, ..Options::default() };
        // Rediscover the endpoints, since a restarted node may use a different port.
        let nodes = self.context.endpoints()?;
        let signer = self.context.signer()?;
        let last_turn = self.turn + nodes.len() - 1;
        loop {
            let node = &nodes[self.turn % nodes.len()];
            match Client::connect_with(node, signer.clone(), options.clone()).await {
                Err(_) if self.turn < last_turn => self.turn += 1,
                connected => return connected,
            }
        }
    }
}
