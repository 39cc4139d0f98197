//! The lease that gives the broker to one node.

use crate::neighbours::Site;
use althing_jobs::uptime;
use althing_protocol::{Error, Kind, NODE_ROLE, Result, SYS, decode, leases, v1};
use althing_realm::View;
use std::time::Duration;
use tokio::time::{sleep, timeout};

const NAME: &str = "althing/mqtt";
/// Between two tries of a renewal.
const PAUSE: Duration = Duration::from_millis(500);
/// A node that stops waits no longer for its release. Without the release, the lease runs out.
const RELEASE_WAIT: Duration = Duration::from_secs(2);

/// The grant that lets the nodes of a new realm hold the lease on the broker.
pub fn grants() -> Vec<v1::Grant> {
    vec![v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: SYS.into(),
        method: leases::HOLD.into(),
        prefix: NAME.into(),
        ..v1::Grant::default()
    }]
}

/// The command that gives an older realm this grant, if the realm lacks it.
pub(super) fn missing_grant(site: &Site) -> Option<String> {
    let is_missing = site.realm.allow(&site.node.public(), &leases::need(NAME)).is_err();
    is_missing
        .then(|| format!("althing grant role:{NODE_ROLE} {SYS}/{} --prefix {NAME}", leases::HOLD))
}

/// The lease in `view`, whichever node has it. Blocks.
pub(super) fn find(view: &View) -> Result<Option<v1::Lease>> {
    let found = althing_machine::leases::get(view, NAME);
    Ok(found
        .map_err(|error| Error::internal(format!("lease {NAME}: {error}")))?
        .and_then(|named| named.lease))
}

/// A lease that this node has, or had.
pub(super) struct Lease<'a> {
    site: &'a Site,
    fence: u64,
    pub(super) ttl: Duration,
    /// The uptime at which the node asked for the lease. The entry cannot be older.
    asked: Duration,
}

impl<'a> Lease<'a> {
    /// Takes the lease, if `found` says that it is free. After a crash, the node goes on with its own lease.
    pub(super) async fn take(site: &'a Site, found: Option<v1::Lease>, ttl_s: u32) -> Result<Self> {
        let instruction = match found {
            None => leases::acquire(&v1::LeaseAcquire {
                name: NAME.into(),
                ttl_us: u64::from(ttl_s) * 1_000_000,
                note: "the connection to the MQTT broker".into(),
            }),
            Some(own) if own.holder == site.node.public().0 => leases::renew(&held(own.fence)),
            Some(_) => return Err(Error::conflict(format!("lease {NAME}: another node has it"))),
        };
        let asked = uptime::now();
        let named: v1::NamedLease = decode("lease", &submit(site, instruction).await?)?;
        let v1::Lease { fence, ttl_us, .. } = named.lease.unwrap_or_default();
        Ok(Self { site, fence, ttl: Duration::from_micros(ttl_us), asked })
    }

    /// Renews the lease. Returns when the lease is lost, or has only a fifth of its time left: the clocks may differ.
    pub(super) async fn keep(&self) -> Error {
        let mut renewed = self.asked;
        loop {
            let deadline = uptime::sleep_until(renewed + self.ttl * 4 / 5);
            renewed = tokio::select! {
                biased;
                () = deadline => return Error::unavailable(format!("lease {NAME}: was not renewed in time")),
                asked = self.renew(renewed + self.ttl / 3) => match asked {
                    Ok(asked) => asked,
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
            match submit(self.site, leases::renew(&held(self.fence))).await {
                Ok(_) => return Ok(asked),
                Err(error) if matches!(error.kind, Kind::Conflict | Kind::Denied) => {
                    return Err(error);
                }
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    /// Writes a key that disappears with the lease. A former holder cannot write.
    pub(super) async fn put(&self, key: &str, value: Vec<u8>) -> Result<()> {
        let put = v1::Op { op: Some(v1::op::Op::Put(v1::Put { key: key.into(), value })) };
        let txn = Some(v1::Txn { success: vec![put], ..v1::Txn::default() });
        let args = v1::LeaseTxn { name: NAME.into(), fence: Some(self.fence), txn, bind: true };
        submit(self.site, leases::txn(&args)).await.map(drop)
    }

    pub(super) async fn release(self) {
        let _ = timeout(RELEASE_WAIT, submit(self.site, leases::release(&held(self.fence)))).await;
    }
}

fn held(fence: u64) -> v1::LeaseHeld {
    v1::LeaseHeld { name: NAME.into(), fence }
}

async fn submit(site: &Site, instruction: v1::Instruction) -> Result<Vec<u8>> {
    let outcome = site.realm.submit_as(&site.node, vec![instruction]).await?.pop();
    match outcome.and_then(|outcome| outcome.result) {
        Some(v1::outcome::Result::Output(output)) => Ok(output),
        Some(v1::outcome::Result::Failure(failure)) => Err((&failure).into()),
        None => Err(Error::internal(format!("lease {NAME}: the instruction has no outcome"))),
    }
}
