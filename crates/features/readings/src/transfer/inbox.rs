//! Merges batches from one spoke into the hub's realm.

use super::parcel::{self, AHEAD_US_MAX, ReadingBatch};
use crate::claim::{self, Claim};
use crate::draft::Draft;
use crate::recorder::OPEN_BYTES_MAX;
use crate::sensors::Sensors;
use crate::series::{HISTORY, HOUR_US, READINGS};
use crate::store::{self, Write};
use crate::submit::submit;
use crate::{close, cycle, flight, keep};
use althing_operations::Freshness;
use althing_protocol::{Error, PublicKey, Result, SecretKey, v1};
use althing_realm::{Realm, View};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Maximum series with history per spoke, including those it no longer measures.
pub(super) const HISTORIES_MAX: usize = 4_096;

/// Writes one spoke's readings, and maintains their history like a recorder.
///
/// An inbox also stores an opaque *note* for its caller. The note is never newer than the readings, even in a snapshot.
pub struct Inbox {
    realm: Arc<Realm>,
    secret: SecretKey,
    node: String,
    /// Cycles numbered below this are compacted.
    closed: u64,
    /// Bytes of cycle data written since the last compaction.
    open_bytes: usize,
}

impl Inbox {
    /// Creates an inbox for the spoke named `node`. `secret` is the hub node's signing key.
    pub fn new(realm: Arc<Realm>, secret: SecretKey, node: String) -> Self {
        Self { realm, secret, node, closed: 0, open_bytes: 0 }
    }

    /// Checks that no other machine has the name `node`, and returns the note of `spoke`. Reads the disk.
    ///
    /// # Errors
    /// Returns `conflict` if the name is taken, identifying the other machine and the remedy.
    pub fn note(
        realm: &Realm,
        view: &View,
        node: &str,
        spoke: &PublicKey,
    ) -> Result<Option<Vec<u8>>> {
        let members = realm.members()?;
        if members.iter().any(|member| member.key == spoke.0) {
            return Err(Error::conflict(format!(
                "spoke {node}: is a member of the hub's realm, which has its readings already; set \
                 cluster.role = \"voter\" there"
            )));
        }
        let claim = Claim::read(view, node)?;
        if let Some(own) = claim.as_ref().filter(|claim| claim.machine == spoke.to_string()) {
            return Ok(own.note.clone());
        }
        let holder = claim.and_then(|claim| Some((claim.holder(realm, &members)?, claim.note)));
        let remedy = "give this machine another cluster.node_id";
        if node == claim::MQTT_IN {
            return Err(Error::conflict(format!(
                "name {node}: is reserved for MQTT topics; {remedy}"
            )));
        }
        if let Some((other, Some(_))) = holder {
            return Err(Error::conflict(format!(
                "name {node}: belongs to the spoke with key {other}; {remedy}. If this machine replaces that \
                 spoke, find its grant with `althing grants` on the hub, and remove it with `althing revoke`"
            )));
        }
        // Check member names too, since a member without a board has not claimed its name yet.
        if holder.is_some() || members.iter().any(|member| is_called(member, node)) {
            return Err(Error::conflict(format!(
                "name {node}: belongs to a member of the hub's realm; {remedy}"
            )));
        }
        Ok(None)
    }

    /// Claims the name for `spoke`, and stores its initial note.
    ///
    /// # Errors
    /// Returns `conflict` if another machine has the name, or any error from the realm.
    pub async fn open(&self, spoke: PublicKey, note: Vec<u8>) -> Result<()> {
        let view = self.realm.view(Freshness::Linearizable).await?;
        let realm = Arc::clone(&self.realm);
        let node = self.node.clone();
        let writes = store::blocking(move || {
            Self::note(&realm, &view, &node, &spoke)?;
            let after = Claim::read(&view, &node)?.map_or(0, |claim| claim.modify);
            Ok(vec![claim::write(&node, &spoke, after), Write::put(claim::spoke_key(&node), note)])
        });
        submit(&self.realm, &self.secret, writes.await?).await
    }

    /// Merges `parcel`, then stores `note`. Unchanged keys are not written.
    ///
    /// # Errors
    /// Returns `exhausted` if the spoke has too many series, or any error from the realm. The old note is kept on
    /// error.
    pub async fn take(&mut self, parcel: ReadingBatch, note: Vec<u8>) -> Result<()> {
        let view = self.realm.view(Freshness::Linearizable).await?;
        self.open_bytes += parcel.cycles.values().map(Vec::len).sum::<usize>();
        let node = self.node.clone();
        let mut writes =
            store::blocking(move || plan(&view, &node, parcel, store::now_us())).await?;
        writes.push(Write::put(claim::spoke_key(&self.node), note));
        // Transactions in an entry can fail independently, so write the note separately unless everything fits in one.
        let is_atomic = store::transactions(writes.clone()).len() == 1;
        let last = writes.split_off(if is_atomic { 0 } else { writes.len() - 1 });
        submit(&self.realm, &self.secret, writes).await?;
        submit(&self.realm, &self.secret, last).await?;
        if self.open_bytes <= OPEN_BYTES_MAX {
            return Ok(());
        }
        self.close(store::now_us() + AHEAD_US_MAX + 1, self.realm.earliest_now_us()).await
    }

    /// Compacts the hours completed by `now_us`, and deletes expired history. Runs at most once an hour.
    ///
    /// # Errors
    /// Returns any error from the realm.
    pub async fn tidy(&mut self, now_us: u64) -> Result<()> {
        let until = now_us / HOUR_US * HOUR_US;
        if until > self.closed { self.close(until, now_us).await } else { Ok(()) }
    }

    async fn close(&mut self, until: u64, now_us: u64) -> Result<()> {
        let realm = Arc::clone(&self.realm);
        let secret = self.secret.clone();
        close::run(realm, secret, self.node.clone(), until, now_us).await?;
        self.closed = until.min(now_us);
        self.open_bytes = 0;
        Ok(())
    }
}

fn is_called(member: &v1::Member, node: &str) -> bool {
    let labels = member.labels();
    let label = labels.get("name").or_else(|| labels.get("host"));
    label.is_some_and(|label| claim::plain(label) == node)
}

/// The writes that merge `parcel`.
fn plan(view: &View, node: &str, parcel: ReadingBatch, now_us: u64) -> Result<Vec<Write>> {
    let ReadingBatch { newest, cycles, hours, measured, .. } = parcel;
    let known = flight::known(view, node)?;
    if measured.iter().any(|name| !known.contains_key(name)) {
        check_histories(view, node, measured)?;
    }
    let mut draft = Draft::new(view.clone());
    for (name, points) in hours {
        draft.add(&format!("{node}/{name}").parse()?, points)?;
    }
    let mut writes = draft.writes();
    let cycles = cycles.into_iter();
    writes.extend(cycles.map(|(number, value)| Write::put(cycle::key(node, number), value)));
    let mut sensors = Sensors::default();
    sensors.remember(known);
    for (name, reading) in newest {
        let (plugin, within) = parcel::split(&name);
        sensors.check_room(plugin, within)?;
        if sensors.is_newest(&name, &reading, now_us + AHEAD_US_MAX) {
            sensors.hear(&name, &reading);
            writes.push(Write::put(format!("{READINGS}{node}/{name}"), reading.to_json()));
        }
    }
    // Make the writes conditional, since another node may also be acting as a hub.
    store::changing(view, writes)
}

fn check_histories(view: &View, node: &str, mut names: BTreeSet<String>) -> Result<()> {
    let kept = keep::series_of(view, node)?.into_iter();
    names.extend(kept.map(|series| format!("{}/{}", series.plugin, series.name)));
    if names.len() <= HISTORIES_MAX {
        return Ok(());
    }
    Err(Error::exhausted(format!(
        "spoke {node}: would have the history of more than {HISTORIES_MAX} series; delete the keys of old \
         series below {HISTORY}{node}"
    )))
}
