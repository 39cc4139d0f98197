//! Members that know less than the others: they were away, or nobody can dial them.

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

/// The third member follows the first and goes away. It returns after a fourth has joined and become leader.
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

    // The third node knows only the first two, and not the leader.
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
async fn a_voter_that_was_away_follows_a_leader_that_it_does_not_know() {
    comes_back(v1::MemberRole::Voter).await;
}

/// A learner never stands for election, so its log still names the old leader.
#[tokio::test(flavor = "multi_thread")]
async fn a_learner_that_was_away_follows_a_leader_that_it_does_not_know() {
    comes_back(v1::MemberRole::Learner).await;
}

fn without_port(options: Options) -> Options {
    let only_dials = |identity| Identity { listen: None, address: String::new(), ..identity };
    Options { identity: options.identity.clone().map(only_dials), ..options }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_machine_joins_while_the_leader_only_dials() {
    let dir = tempfile::tempdir().unwrap();
    let first = found(dir.path()).await;
    let second = join_as(&first, without_port(options(dir.path(), 2)), v1::MemberRole::Voter).await;
    until("two voters", async || first.standing().unwrap().members.voters.len() == 2).await;
    // With the highest priority, it hands over to nobody.
    let highest = v1::MemberSet { id: 2, priority: Some(200), ..v1::MemberSet::default() };
    run(&first, sys::member_set(&highest)).await;
    lead(&first, 2).await;

    // Its address is not in the state until it has reported to a leader.
    let third = join(&first, dir.path(), 3).await;
    until("three voters", async || third.standing().unwrap().members.voters.len() == 3).await;
    for node in [third, second, first] {
        node.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_that_only_dials_is_made_a_voter_and_leads() {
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
