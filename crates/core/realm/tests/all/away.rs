//! Tests members that fall behind because they were offline or cannot be dialled.

use crate::nodes::{found, join, join_as, options, run, until, value};
use althing_protocol::{sys, v1};
use althing_realm::{Freshness, Identity, Options, Realm};

/// Makes node `to` the leader. Retries, because a transfer is refused during a change of members.
async fn lead(realm: &Realm, to: u64) {
    until("another leader", async || {
        let _ = realm.transfer_leader(Some(to)).await;
        realm.standing().unwrap().leader == Some(to)
    })
    .await;
}

/// Takes the third member offline, and restarts it after a fourth has joined and become leader.
async fn comes_back(role: v1::MemberRole) {
    let dir = tempfile::tempdir().unwrap();
    let first = found(dir.path()).await;
    let second = join(&first, dir.path(), 2).await;
    let third = join_as(&first, options(dir.path(), 3), role).await;
    until("three that follow", async || {
        let is_level = third.catch_up().await.is_done();
        is_level && third.standing().unwrap().members.learners.len() == usize::from(!votes(role))
    })
    .await;
    third.shutdown().await.unwrap();
    drop(third);
    let fourth = join(&first, dir.path(), 4).await;
    let voters = 3 + usize::from(votes(role));
    until("its vote", async || first.standing().unwrap().members.voters.len() == voters).await;
    lead(&first, 4).await;
    run(&fourth, sys::put(b"/late", b"1")).await;

    // The third node's member list does not include the new leader.
    let third = Realm::open(options(dir.path(), 3)).await.unwrap();
    until("what the leader sends", async || {
        value(&third, "/late", Freshness::Local).await.is_some()
    })
    .await;
    assert_eq!(third.members().unwrap().len(), 4);
    if votes(role) {
        // Without the first node, the quorum needs the third node's vote.
        first.shutdown().await.unwrap();
    }
    run(&second, sys::put(b"/after", b"1")).await;
    assert!(value(&third, "/after", Freshness::Linearizable).await.is_some());
    for node in [first, second, third, fourth] {
        node.shutdown().await.unwrap();
    }
}

fn votes(role: v1::MemberRole) -> bool {
    role == v1::MemberRole::Voter
}

#[tokio::test(flavor = "multi_thread")]
async fn voter_follows_a_leader_that_joined_while_it_was_offline() {
    comes_back(v1::MemberRole::Voter).await;
}

/// A learner never campaigns, so it still considers the old leader current.
#[tokio::test(flavor = "multi_thread")]
async fn learner_follows_a_leader_that_joined_while_it_was_offline() {
    comes_back(v1::MemberRole::Learner).await;
}

fn without_port(options: Options) -> Options {
    let only_dials = |identity| Identity { listen: None, address: String::new(), ..identity };
    Options { identity: options.identity.clone().map(only_dials), ..options }
}

#[tokio::test(flavor = "multi_thread")]
async fn machine_can_join_while_the_leader_is_not_listening() {
    let dir = tempfile::tempdir().unwrap();
    let first = found(dir.path()).await;
    let second = join_as(&first, without_port(options(dir.path(), 2)), v1::MemberRole::Voter).await;
    until("two voters", async || first.standing().unwrap().members.voters.len() == 2).await;
    // Give member 2 the highest priority so that it keeps the leadership.
    let highest = v1::MemberSet { id: 2, priority: Some(200), ..v1::MemberSet::default() };
    run(&first, sys::member_set(&highest)).await;
    lead(&first, 2).await;

    // The new node's address is not in the state until it reports to a leader.
    let third = join(&first, dir.path(), 3).await;
    until("three voters", async || third.standing().unwrap().members.voters.len() == 3).await;
    for node in [third, second, first] {
        node.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn non_listening_learner_can_be_promoted_and_lead() {
    let dir = tempfile::tempdir().unwrap();
    let first = found(dir.path()).await;
    let second = join(&first, dir.path(), 2).await;
    let options = without_port(options(dir.path(), 3));
    let third = join_as(&first, options, v1::MemberRole::Learner).await;
    let set = |id, role: v1::MemberRole| {
        let role = Some(role.into());
        sys::member_set(&v1::MemberSet { id, role, ..v1::MemberSet::default() })
    };
    run(&first, set(3, v1::MemberRole::Voter)).await;
    until("three voters", async || first.standing().unwrap().members.voters.len() == 3).await;
    lead(&first, 3).await;
    // The third node joined as a learner. As leader, it must use the roles in the state.
    run(&first, set(2, v1::MemberRole::Learner)).await;
    until("two voters", async || {
        let members = first.standing().unwrap().members;
        assert!(members.voters.contains(&3), "{members:?}");
        members.learners.contains(&2)
    })
    .await;
    run(&second, sys::put(b"/after", b"1")).await;
    for node in [second, third, first] {
        node.shutdown().await.unwrap();
    }
}
