//! Node leases: each assigns one piece of work to one member.

use crate::{NodeContext, note_error, task};
use althing_operations::uptime;
use althing_protocol::{Error, Kind, NODE_ROLE, Result, SYS, decode, leases, v1};
use althing_realm::{Freshness, View, blocking};
use futures::FutureExt as _;
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

/// The prefix of node lease names, as in `althing/mqtt`.
const PREFIX: &str = "althing";
/// Delay between attempts to take or renew a lease.
const PAUSE: Duration = Duration::from_millis(500);
/// Timeout for releasing a lease on shutdown. If it elapses, the lease is left to expire.
const RELEASE_WAIT: Duration = Duration::from_secs(2);

/// The grant that lets the nodes of a new realm hold their leases.
pub fn grants() -> Vec<v1::Grant> {
    vec![v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: SYS.into(),
        method: leases::HOLD.into(),
        prefix: PREFIX.into(),
        ..v1::Grant::default()
    }]
}

/// Looks up lease `name`, regardless of its holder. Blocks.
///
/// # Errors
/// `internal` if the state cannot be read.
pub fn find(view: &View, name: &str) -> Result<Option<v1::Lease>> {
    let found = althing_machine::leases::get(view, name);
    Ok(found
        .map_err(|error| Error::internal(format!("lease {name}: {error}")))?
        .and_then(|named| named.lease))
}

/// Parameters for acquiring a lease.
pub struct LeaseTerms {
    /// The lease name, such as `althing/mqtt`.
    pub name: String,
    /// The lease's purpose, shown by `althing leases`.
    pub note: &'static str,
    /// Time to live, which bounds the failover delay if the holder dies.
    pub ttl: Duration,
}

impl NodeContext {
    /// Tries once to take the lease. After a crash, the node resumes its own lease.
    ///
    /// # Errors
    /// `conflict` if another node holds the lease. Nothing is written to the log if local state already shows that.
    pub async fn take_lease(&self, terms: &LeaseTerms) -> Result<Arc<Lease>> {
        let LeaseTerms { name, note, ttl } = terms;
        let view = self.realm.view(Freshness::Local).await?;
        let own_name = name.to_owned();
        let instruction = match blocking(move || find(&view, &own_name)).await? {
            None => leases::acquire(&v1::LeaseAcquire {
                name: name.into(),
                ttl_us: u64::try_from(ttl.as_micros()).unwrap_or(u64::MAX),
                note: (*note).into(),
            }),
            Some(own) if own.holder == self.key.public().0 => {
                leases::renew(&v1::LeaseHeld { name: name.into(), fence: own.fence })
            }
            Some(_) => return Err(Error::conflict(format!("lease {name}: another node holds it"))),
        };
        let asked = uptime::now();
        let named: v1::NamedLease = decode("lease", &submit(self, instruction).await?)?;
        let v1::Lease { fence, ttl_us, .. } = named.lease.unwrap_or_default();
        let ttl = Duration::from_micros(ttl_us);
        let asked = Mutex::new(asked);
        Ok(Arc::new(Lease { node: self.clone(), name: name.into(), fence, ttl, asked }))
    }

    /// Competes for a lease until `stop` is cancelled, and runs `work` whenever this node has the lease.
    ///
    /// `ask` is called before each attempt and returns the lease terms and an argument for `work`. If it returns
    /// `None`, it is retried after the next log entry.
    pub async fn while_leased<T, A, W>(
        &self,
        stop: &CancellationToken,
        ask: impl Fn() -> A,
        work: impl Fn(Arc<Lease>, T) -> W,
    ) where
        A: Future<Output = Result<Option<(LeaseTerms, T)>>> + Send,
        W: Future<Output = ()> + Send,
    {
        let mut applied = self.realm.applied();
        loop {
            task::note_state("waits for its lease");
            let wait = async {
                loop {
                    applied.mark_unchanged();
                    let asked = ask().boxed().await.transpose();
                    let is_wanted = asked.is_some();
                    match asked {
                        Some(Ok((terms, value))) => match self.take_lease(&terms).await {
                            Ok(lease) => return (lease, value),
                            Err(error) if error.kind == Kind::Conflict => {}
                            Err(error) => note_error(&error),
                        },
                        Some(Err(error)) => note_error(&error),
                        None => task::note_state("has no work"),
                    }
                    sleep(PAUSE).await;
                    if !is_wanted {
                        let _ = applied.changed().await;
                        task::note_state("waits for its lease");
                    }
                }
            };
            let Some((lease, value)) = stop.run_until_cancelled(wait).await else { return };
            let work = stop.run_until_cancelled(work(Arc::clone(&lease), value).boxed());
            if let Err(error) = lease.hold(work).await {
                tracing::warn!(%error, "this node is giving up the work under a lease");
                note_error(&error);
            }
        }
    }
}

/// A lease acquired by this node, possibly since lost. It excludes other nodes, but not other local tasks.
pub struct Lease {
    node: NodeContext,
    name: String,
    /// Fencing token: the log index at which the lease was granted.
    pub fence: u64,
    /// How long the lease lasts after each renewal.
    pub ttl: Duration,
    /// Uptime when the acquisition or last renewal was requested, a lower bound on when it took effect.
    asked: Mutex<Duration>,
}

impl Lease {
    /// Renews the lease while `work` runs, then releases it unless another task still shares it.
    ///
    /// # Errors
    /// If the lease is lost, in which case `work` is cancelled.
    pub async fn hold<T>(self: Arc<Self>, work: impl Future<Output = T>) -> Result<T> {
        task::note_state("has its lease");
        let done = tokio::select! {
            // A node that wakes from a long sleep must check its deadline before doing anything else.
            biased;
            lost = self.keep().boxed() => Err(lost),
            done = Box::pin(work) => Ok(done),
        };
        task::note_state(task::RUNS);
        if let Some(lease) = Arc::into_inner(self).filter(|_| done.is_ok()) {
            lease.release().boxed().await;
        }
        done
    }

    /// Like [`Self::hold`], but lets `work` finish even if the lease is lost.
    pub async fn outlast<T>(self: Arc<Self>, work: impl Future<Output = T>) -> T {
        let mut work = Box::pin(work);
        match self.hold(&mut work).await {
            Ok(done) => done,
            Err(_) => work.await,
        }
    }

    /// Whether it is still safe to act as the holder. After a long suspend, this detects expiry before [`Self::hold`]
    /// returns.
    pub fn is_fresh(&self) -> bool {
        uptime::now() < self.asked() + self.ttl * 4 / 5
    }

    fn asked(&self) -> Duration {
        *self.asked.lock()
    }

    /// Keeps renewing until the lease is lost or only a fifth of its TTL remains, a margin for clock drift.
    async fn keep(&self) -> Error {
        loop {
            let renewed = self.asked();
            let deadline = uptime::sleep_until(renewed + self.ttl * 4 / 5);
            tokio::select! {
                biased;
                () = deadline => return Error::unavailable(format!("lease {}: was not renewed in time", self.name)),
                asked = self.renew(renewed + self.ttl / 3) => match asked {
                    Ok(asked) => *self.asked.lock() = asked,
                    Err(error) => return error,
                },
            };
        }
    }

    /// Renews the lease at uptime `due`, with retries. Returns the uptime of the successful attempt.
    async fn renew(&self, due: Duration) -> Result<Duration> {
        uptime::sleep_until(due).await;
        loop {
            let asked = uptime::now();
            match submit(&self.node, leases::renew(&self.held())).await {
                Ok(_) => return Ok(asked),
                Err(error) if matches!(error.kind, Kind::Conflict | Kind::Denied) => {
                    return Err(error);
                }
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    /// Writes a key that is deleted when the lease ends.
    ///
    /// # Errors
    /// `conflict` if the lease is no longer held.
    pub async fn put(&self, key: &str, value: Vec<u8>) -> Result<()> {
        let put = v1::Op::put(key, value);
        self.txn(v1::Txn { success: vec![put], ..v1::Txn::default() }, true).await.map(drop)
    }

    /// Runs a transaction and returns its output. With `bind`, the written keys are deleted when the lease ends.
    ///
    /// # Errors
    /// `conflict` if the lease is no longer held.
    pub async fn txn(&self, txn: v1::Txn, bind: bool) -> Result<Vec<u8>> {
        let name = self.name.clone();
        let fence = Some(self.fence);
        submit(&self.node, leases::txn(&v1::LeaseTxn { name, fence, txn: Some(txn), bind })).await
    }

    /// Releases the lease, ignoring errors.
    async fn release(self) {
        let _ = timeout(RELEASE_WAIT, submit(&self.node, leases::release(&self.held()))).await;
    }

    fn held(&self) -> v1::LeaseHeld {
        v1::LeaseHeld { name: self.name.clone(), fence: self.fence }
    }
}

async fn submit(node: &NodeContext, instruction: v1::Instruction) -> Result<Vec<u8>> {
    let mut outcomes = node.realm.submit_as(&node.key, vec![instruction]).await?;
    outcomes.pop().unwrap_or_default().into_output()
}
