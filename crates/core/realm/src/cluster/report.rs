//! Publishes this node's address and labels in the state, so that the others can find it.

use crate::{Realm, realm::Core};
use althing_protocol::{Result, limits::LABELS_MAX, sys, v1};
use std::{sync::Arc, time::Duration};
use tokio::time::timeout;

/// Poll interval when no change is signalled.
const TICK: Duration = Duration::from_millis(500);
/// Timeout for this node's address and labels to appear in the state.
const ANNOUNCED_WAIT: Duration = Duration::from_secs(1);
/// Labels managed by [`Realm::set_label`]. After a restart, they keep their stored value until set again.
const RUNTIME_LABELS: [&str; 1] = ["capsules_free"];

impl Realm {
    /// Sets a label at runtime. Each change appends a log entry. The label is omitted if the node has too many.
    pub fn set_label(&self, name: &str, value: Option<String>) {
        let former = self.core.cluster.changing.lock().insert(name.to_owned(), value.clone());
        if former != Some(value) {
            self.core.cluster.members_changed.send_replace(());
        }
    }

    /// Returns the advertised address, or an empty string if this node cannot be dialled.
    pub fn peer_address(&self) -> String {
        self.core.cluster.address()
    }

    /// Waits briefly until the state has this node's address and labels. The report needs a leader.
    pub async fn announced(&self) {
        // `run` may be resting.
        self.core.cluster.members_changed.send_replace(());
        let mut applied = self.core.progress.watch();
        let is_said = |_: &u64| matches!(pending_report(&self.core), Ok(None));
        // Without a leader, `run` sends the report later.
        let _ = timeout(ANNOUNCED_WAIT, applied.wait_for(is_said)).await;
    }
}

/// Republishes the address and labels whenever the state is out of date, until aborted. Runs as a separate task so that
/// waiting for a leader blocks nothing else.
pub(crate) async fn run(core: Arc<Core>) {
    let mut changed = core.cluster.members_changed.subscribe();
    loop {
        if let Err(error) = report(&core).await {
            tracing::warn!(%error, "reporting this node's address failed");
        }
        tokio::select! {
            () = core.pause(TICK) => {}
            told = changed.changed() => if told.is_err() { return },
        }
    }
}

/// Submits the report if it differs from the state. Does nothing if this node is not yet a member.
///
/// # Errors
/// Fails if there is no leader or the `node` role's grant was revoked.
async fn report(core: &Arc<Core>) -> Result<()> {
    let Some(identity) = &core.cluster.identity else { return Ok(()) };
    let Some(said) = pending_report(core)? else { return Ok(()) };
    core.submit_as(&identity.key, vec![sys::member_report(&said)]).await?;
    Ok(())
}

/// This node's report, if it differs from the state.
fn pending_report(core: &Core) -> Result<Option<v1::MemberReport>> {
    let Some(identity) = &core.cluster.identity else { return Ok(None) };
    let members = core.members()?;
    let own = members.iter().find(|member| member.id == core.cluster.me && member.is_current());
    let Some(own) = own else { return Ok(None) };
    let labels = with_changing(core, identity.labels.clone(), &own.labels);
    let said = v1::MemberReport { address: core.cluster.address(), labels };
    Ok(((&own.address, &own.labels) != (&said.address, &said.labels)).then_some(said))
}

/// Merges the runtime labels into `labels`, which is sorted by name. A runtime label replaces one of the same name.
fn with_changing(core: &Core, mut labels: Vec<v1::Label>, stored: &[v1::Label]) -> Vec<v1::Label> {
    let mut changing = core.cluster.changing.lock().clone();
    for label in stored.iter().filter(|label| RUNTIME_LABELS.contains(&label.name.as_str())) {
        changing.entry(label.name.clone()).or_insert_with(|| Some(label.value.clone()));
    }
    for (name, value) in changing {
        let Some(value) = value else { continue };
        match labels.binary_search_by(|label| label.name.cmp(&name)) {
            Ok(at) => labels[at].value = value,
            Err(at) if labels.len() < LABELS_MAX => labels.insert(at, v1::Label { name, value }),
            Err(_) => {}
        }
    }
    labels
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        Founding, Identity, Options,
        cluster::message::Members,
        testing::{key, options},
    };
    use althing_protocol::limits::{BATCH_PAYLOADS_MAX, SESSION_WINDOW};
    use althing_testing::until;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_blocked_report_does_not_delay_directory_updates() {
        let dir = tempfile::tempdir().unwrap();
        let identity = Identity {
            key: key(1),
            listen: Some("127.0.0.1:0".parse().unwrap()),
            address: "127.0.0.1:0".into(),
            labels: Vec::new(),
        };
        let options = Options { identity: Some(identity), ..options(dir.path()) };
        let founder = key(1).public();
        let founding = Founding { name: "test".into(), founder, node: founder, grants: Vec::new() };
        Realm::create(&options, founding).unwrap();
        let realm = Realm::open(options).await.unwrap();
        let core = &realm.core;
        until("its address", async || pending_report(core).unwrap().is_none()).await;

        // Exhaust the node key's in-flight limit with instructions blocked on an image.
        let fetching = core.cluster.fetching.lock().await;
        let stage = v1::Stage {
            program: "p".into(),
            image: vec![7; 32],
            manifest: Some(v1::Manifest::default()),
            signature: None,
        };
        let count = BATCH_PAYLOADS_MAX.min(SESSION_WINDOW as usize / 2);
        let waiting: Vec<_> = (0..SESSION_WINDOW as usize / 2 / count)
            .map(|_| {
                let realm = Arc::clone(&realm);
                let stage = vec![sys::stage(&stage); count];
                tokio::spawn(async move { realm.submit_as(&key(1), stage).await })
            })
            .collect();
        let is_full = async || core.intake.waiting() >= waiting.len();
        until("a full queue", is_full).await;
        // Closing the links changes the address that the node must report.
        core.cluster.links.close().await;
        assert!(pending_report(core).unwrap().is_some());
        for id in 7..10_u8 {
            let key = key(id).public();
            let member = v1::Member { id: id.into(), key: key.0.to_vec(), ..v1::Member::default() };
            let told = Members { as_of: u64::from(id) << 32, members: vec![member] };
            crate::cluster::roster::hear_of_members(core, told).await.unwrap();
            let knows = async || core.cluster.links.directory().id(&key) == Some(id.into());
            until("what was told in the book", knows).await;
        }
        assert!(pending_report(core).unwrap().is_some(), "it still waits to say that");
        drop(fetching);
        for submitted in waiting {
            assert!(submitted.await.unwrap().is_err(), "there is no such image");
        }
        realm.shutdown().await.unwrap();
    }
}
