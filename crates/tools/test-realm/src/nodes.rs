//! Helpers for in-process test clusters with real connections.

pub use crate::key;

use crate::founding;
use althing_protocol::{Contact, JoinToken, SEMANTICS, SecretKey, sys, v1};
use althing_realm::{Founding, Freshness, Identity, Options, Realm};
use althing_state::Key;
pub use althing_testing::until;
use std::{path::Path, sync::Arc};

pub fn founder() -> SecretKey {
    key(1)
}

pub fn options(dir: &Path, node: u8) -> Options {
    let identity = Identity {
        key: key(100 + node),
        listen: Some("127.0.0.1:0".parse().unwrap()),
        address: "127.0.0.1:0".into(),
        labels: Vec::new(),
    };
    Options {
        identity: Some(identity),
        disk_low_water_bytes: 0,
        guest_instances_max: 16,
        ..Options::new(dir.join(node.to_string()))
    }
}

pub async fn found(dir: &Path) -> Arc<Realm> {
    found_at(dir, SEMANTICS).await
}

pub async fn found_at(dir: &Path, semantics: u32) -> Arc<Realm> {
    let options = options(dir, 1);
    let founding = Founding { node: key(101).public(), ..founding(&founder()) };
    Realm::create_at(&options, founding, semantics).unwrap();
    Realm::open(options).await.unwrap()
}

pub async fn run(realm: &Realm, instruction: v1::Instruction) -> v1::Outcome {
    realm.submit_as(&founder(), vec![instruction]).await.unwrap().remove(0)
}

/// Invites node `node` through `realm` as a voter, and opens it.
pub async fn join(realm: &Realm, dir: &Path, node: u8) -> Arc<Realm> {
    join_as(realm, options(dir, node), v1::MemberRole::Voter).await
}

/// Invites a node through `realm`, and opens it.
pub async fn join_as(realm: &Realm, options: Options, role: v1::MemberRole) -> Arc<Realm> {
    until("the address of the first member", async || {
        !realm.members().unwrap()[0].address.is_empty()
    })
    .await;
    let members = realm.members().unwrap();
    let first = &members[0];
    let id = members.len() as u64 + 1;
    let secret = key(200 + id as u8);
    let invite = v1::MemberInvite {
        invite: secret.public().0.to_vec(),
        role: role.into(),
        expires_us: u64::MAX,
    };
    run(realm, sys::member_invite(&invite)).await;
    let contact =
        Contact { address: first.address.clone(), key: first.key.as_slice().try_into().unwrap() };
    let token = JoinToken { realm: realm.id(), secret, contacts: vec![contact] };
    assert_eq!(Realm::join(&options, &token).await.unwrap(), id);
    Realm::open(options).await.unwrap()
}

pub async fn three(dir: &Path) -> [Arc<Realm>; 3] {
    let first = found(dir).await;
    let second = join(&first, dir, 2).await;
    let third = join(&first, dir, 3).await;
    until("three voters", async || {
        let members = first.standing().unwrap().members;
        members.voters.len() == 3 && !members.is_joint && members.is_decided
    })
    .await;
    // A member may become a voter before it has reported its address.
    until("three addresses", async || {
        first.members().unwrap().iter().all(|member| !member.address.is_empty())
    })
    .await;
    [first, second, third]
}

pub async fn value(realm: &Realm, path: &str, read: Freshness) -> Option<Vec<u8>> {
    let view = realm.view(read).await.unwrap();
    view.get(&Key::new("sys", path.as_bytes())).unwrap().map(|value| value.to_vec())
}
