//! Leases of nodes: each gives one piece of work to one member.

use crate::Site;
use althing_jobs::uptime;
use althing_protocol::{Error, Kind, NODE_ROLE, Result, SYS, decode, leases, v1};
use althing_realm::{Freshness, View, blocking};
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

/// The names of the nodes' leases lie below this name: `althing/mqtt`.
const PREFIX: &str = "althing";
/// Between two tries of a renewal.
const PAUSE: Duration = Duration::from_millis(500);
/// A node that stops waits no longer for its release. Without the release, the lease runs out.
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

/// The command that gives an older realm this grant, if this node may not hold `name`.
pub fn missing_grant(site: &Site, name: &str) -> Option<String> {
    let is_missing = site.realm.allow(&site.node.public(), &leases::need(name)).is_err();
    is_missing
        .then(|| format!("althing grant role:{NODE_ROLE} {SYS}/{} --prefix {PREFIX}", leases::HOLD))
}

/// The lease in `view`, whichever node has it. Blocks.
///
/// # Errors
/// `internal` if the state cannot be read.
pub fn find(view: &View, name: &str) -> Result<Option<v1::Lease>> {
    let found = althing_machine::leases::get(view, name);
    Ok(found
        .map_err(|error| Error::internal(format!("lease {name}: {error}")))?
        .and_then(|named| named.lease))
}

/// A lease that this node has, or had. It keeps other nodes out, but not other tasks of this node.
pub struct Lease {
    site: Arc<Site>,
    name: String,
    /// The index of the entry that gave the lease.
    pub fence: u64,
    /// The time from a renewal to the end of the lease.
    pub ttl: Duration,
    /// The uptime at which the node asked for the lease, or for its last renewal. The entry cannot be older.
    asked: Mutex<Duration>,
}

impl Lease {
    /// Takes the lease. After a crash, the node goes on with its own lease.
    ///
    /// # Errors
    /// `conflict` if another node has the lease. If this node knows that already, it writes nothing.
    pub async fn take(site: &Arc<Site>, name: &str, note: &str, ttl: Duration) -> Result<Self> {
        let (view, own_name) = (site.realm.view(Freshness::Local).await?, name.to_owned());
        let instruction = match blocking(move || find(&view, &own_name)).await? {
            None => leases::acquire(&v1::LeaseAcquire {
                name: name.into(),
                ttl_us: u64::try_from(ttl.as_micros()).unwrap_or(u64::MAX),
                note: note.into(),
            }),
            Some(own) if own.holder == site.node.public().0 => {
                leases::renew(&v1::LeaseHeld { name: name.into(), fence: own.fence })
            }
            Some(_) => return Err(Error::conflict(format!("lease {name}: another node has it"))),
        };
        let asked = uptime::now();
        let named: v1::NamedLease = decode("lease", &submit(site, instruction).await?)?;
        let v1::Lease { fence, ttl_us, .. } = named.lease.unwrap_or_default();
        let ttl = Duration::from_micros(ttl_us);
        Ok(Self { site: Arc::clone(site), name: name.into(), fence, ttl, asked: Mutex::new(asked) })
    }

    /// Whether the holder may still act. A node that wakes from a long sleep learns here before [`Self::keep`] returns.
    pub fn is_fresh(&self) -> bool {
        uptime::now() < self.asked() + self.ttl * 4 / 5
    }

    fn asked(&self) -> Duration {
        *self.asked.lock()
    }

    /// Renews the lease. Returns when the lease is lost, or has only a fifth of its time left: the clocks may differ.
    pub async fn keep(&self) -> Error {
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

    /// Tries from the uptime `due` on. Gives the uptime of the try that succeeded.
    async fn renew(&self, due: Duration) -> Result<Duration> {
        uptime::sleep_until(due).await;
        loop {
            let asked = uptime::now();
            match submit(&self.site, leases::renew(&self.held())).await {
                Ok(_) => return Ok(asked),
                Err(error) if matches!(error.kind, Kind::Conflict | Kind::Denied) => {
                    return Err(error);
                }
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    /// Writes a key that disappears with the lease.
    ///
    /// # Errors
    /// `conflict` for a former holder.
    pub async fn put(&self, key: &str, value: Vec<u8>) -> Result<()> {
        let put = v1::Op { op: Some(v1::op::Op::Put(v1::Put { key: key.into(), value })) };
        self.txn(v1::Txn { success: vec![put], ..v1::Txn::default() }, true).await.map(drop)
    }

    /// Runs a transaction, and gives its output. With `bind`, its keys disappear with the lease.
    ///
    /// # Errors
    /// `conflict` for a former holder.
    pub async fn txn(&self, txn: v1::Txn, bind: bool) -> Result<Vec<u8>> {
        let (name, fence) = (self.name.clone(), Some(self.fence));
        submit(&self.site, leases::txn(&v1::LeaseTxn { name, fence, txn: Some(txn), bind })).await
    }

    /// Frees the name for the other nodes.
    pub async fn release(self) {
        let _ = timeout(RELEASE_WAIT, submit(&self.site, leases::release(&self.held()))).await;
    }

    fn held(&self) -> v1::LeaseHeld {
        v1::LeaseHeld { name: self.name.clone(), fence: self.fence }
    }
}

async fn submit(site: &Site, instruction: v1::Instruction) -> Result<Vec<u8>> {
    site.realm
        .submit_as(&site.node, vec![instruction])
        .await?
        .pop()
        .unwrap_or_default()
        .into_output()
}
