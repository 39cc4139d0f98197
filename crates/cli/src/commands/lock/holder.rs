//! The lease of `althing lock`: the wait for the name, the renewals, and the time that is left.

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

/// If a release gets no answer, this many more nodes are asked.
const RELEASE_RETRIES: u32 = 2;
/// The interval for polling a held name, and for retrying an offline node.
const PAUSE: Duration = Duration::from_millis(100);
/// The poll interval after several lost races.
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// The longest wait for one node. Then the next node is asked.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(10);
/// The longest time between SIGTERM and SIGKILL.
const GRACE_MAX: Duration = Duration::from_secs(10);

/// A lease that this process has, or had.
pub(super) struct Holder<'a> {
    link: Link<'a>,
    args: &'a Args,
    pub(super) fence: u64,
    /// The uptime at which the last call that succeeded was sent. Its entry cannot be older.
    renewed: Duration,
    /// Why the calls since then have failed.
    failure: Option<Error>,
}

impl<'a> Holder<'a> {
    /// Waits for the name. While others hold the name, this function only reads.
    pub(super) async fn acquire(context: &'a Context, args: &'a Args) -> Result<Self> {
        let ttl_us = u64::try_from(args.ttl.as_micros()).unwrap_or(u64::MAX);
        leases::check_ttl(ttl_us)?;
        let input =
            AcquireInput { name: args.name.clone(), ttl_us: Some(ttl_us), note: args.note()? };
        // A signing connection holds the key's persistent session, which the command may need.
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
            // An acquire without an answer may have taken the name.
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

    /// If the answer to the acquire was slow, renews before the command starts.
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

    /// The command is dead one period before the lease ends, because the next leader's clock may be ahead.
    pub(super) fn deadline(&self) -> Deadline {
        // The realm has ended the lease, so another holder may run already.
        if self.failure.as_ref().is_some_and(is_about_lease) {
            return Deadline::default();
        }
        let grace = GRACE_MAX.min(self.period() / 2);
        Deadline { term: self.renewed + self.args.ttl - self.period() - grace, grace }
    }

    /// Why the command may no longer run, if so. A loss is final.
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
            // The guard has begun to end the command.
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

/// Each lost race costs an entry of the log. So the losers poll less often, and at different moments.
fn pause_after(lost_races: u32) -> Duration {
    let longest = PAUSE_MAX.min(PAUSE * 8_u32.saturating_pow(lost_races));
    longest.mul_f64(0.5 + f64::from(uptime::now().subsec_micros() % 100) / 200.0)
}

/// An observer, a realm at semantics 1 and a session have conflicts too. Those say nothing about the name.
fn is_about_lease(error: &Error) -> bool {
    error.is(Cause::LeaseConflict)
}

fn is_worth_waiting(error: &Error) -> bool {
    is_about_lease(error) || error.kind == Kind::Unavailable
}

/// A connection that moves on to the next node when a node gives no answer.
struct Link<'a> {
    context: &'a Context,
    client: Option<Client>,
    lock_folder: Option<LockFolder>,
    turn: usize,
    /// The acquires that were sent.
    acquires: u32,
}

impl Link<'_> {
    /// Acquires a free name. Returns the fence, and the uptime at which the call was sent.
    async fn take(&mut self, input: &AcquireInput) -> Result<(u64, Duration)> {
        let name = &input.name;
        let wait = ANSWER_WAIT_MAX;
        let found = self.ask(LEASES_GET, &LeasesGetInput { name: name.clone() }, wait).await?;
        let held = match found.lease {
            None => None,
            // The note is unique, so the answer to an acquire was lost. If another key has copied the note,
            // the realm refuses the renewal.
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
        // After a write without an answer, the same session could repeat the outcome of an older renewal.
        let lock_folder = self.lock_folder.as_ref().filter(|_| self.acquires == 0);
        let session_file = lock_folder.map(|lock_folder| lock_folder.session_file.clone());
        let options = Options { answer_timeout: ANSWER_WAIT, session_file, ..Options::default() };
        // A node that has started again may have another port.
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
