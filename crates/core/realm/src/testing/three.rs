//! An in-process three-node test cluster with real connections.

use super::{invite, key};
use crate::{Identity, Options, Realm};
use althing_protocol::{Contact, JoinToken, v1};
pub(crate) use althing_testing::until;
use std::{path::Path, sync::Arc};
use tempfile::TempDir;

pub(crate) fn options(dir: &Path, node: u8) -> Options {
    let identity = Identity {
        key: key(100 + node),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        address: "127.0.0.1:0".into(),
        labels: Vec::new(),
    };
    let dir = dir.join(node.to_string()).join("realm");
    Options { identity: Some(identity), guest_instances_max: 16, ..super::options(&dir) }
}

/// Three voters of one realm. The founder is `key(1)`.
pub(crate) struct Three {
    pub(crate) dir: TempDir,
    pub(crate) first: Arc<Realm>,
    pub(crate) second: Arc<Realm>,
    pub(crate) third: Arc<Realm>,
}

impl Three {
    pub(crate) async fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let first = found(dir.path()).await;
        let second = join(&first, &dir, 2).await;
        let third = join(&first, &dir, 3).await;
        for node in [&first, &second, &third] {
            until("three voters", async || node.standing().unwrap().members.voters.len() == 3)
                .await;
        }
        Self { dir, first, second, third }
    }

    /// Options of the third node.
    pub(crate) fn options(&self) -> Options {
        options(self.dir.path(), 3)
    }

    /// The address and key of the first node.
    pub(crate) fn contact(&self) -> Contact {
        let address = self.first.core.cluster.address();
        Contact { address, key: key(101).public() }
    }
}

/// Founds a realm on node 1. The founder is `key(1)`.
pub(crate) async fn found(dir: &Path) -> Arc<Realm> {
    super::found(options(dir, 1), key(101).public()).await
}

pub(crate) async fn join(realm: &Realm, dir: &TempDir, node: u8) -> Arc<Realm> {
    let known = || realm.members().unwrap()[0].address.clone();
    until("the address of the first member", async || !known().is_empty()).await;
    let first = &realm.core.cluster.identity.as_ref().unwrap().key;
    let token = invite(realm, key(200 + node), v1::MemberRole::Voter).await;
    let contacts = vec![Contact { address: known(), key: first.public() }];
    let token = JoinToken { contacts, ..token };
    let options = options(dir.path(), node);
    Realm::join(&options, &token).await.unwrap();
    Realm::open(options).await.unwrap()
}

/// Shuts a node down and waits for its files to be released.
pub(crate) async fn end(realm: Arc<Realm>) {
    realm.shutdown().await.unwrap();
    let core = Arc::downgrade(&realm.core);
    drop(realm);
    until("the end of a realm", async || core.strong_count() == 0).await;
}
