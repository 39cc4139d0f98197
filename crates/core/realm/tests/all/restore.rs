//! Restoring a snapshot as a realm with a single voter.

use crate::nodes::{found, join, options, run, until, value};
use althing_protocol::sys;
use althing_realm::{Freshness, Owner, Realm};

#[tokio::test(flavor = "multi_thread")]
async fn the_only_voter_is_restored_whatever_its_member_id() {
    let dir = tempfile::tempdir().unwrap();
    let again = tempfile::tempdir().unwrap();
    let first = found(dir.path()).await;
    let second = join(&first, dir.path(), 2).await;
    until("two voters", async || first.standing().unwrap().members.voters.len() == 2).await;
    let shared = dir.path().join("shared");
    // Raft's membership reaches the state only when its entry is applied.
    run(&second, sys::put(b"/shared", b"1")).await;
    second.view(Freshness::Linearizable).await.unwrap();
    second.save_snapshot(&shared).await.unwrap();
    // With several voters, a new machine replaces the first, and the others are removed.
    let node = options(again.path(), 3).identity.unwrap().key.public();
    let owner = Some(Owner { node, operator: node });
    let restored = Realm::restore(options(again.path(), 3), &shared, None, owner).await.unwrap();
    assert_eq!((restored.member, restored.former.len()), (1, 2));
    let third = Realm::open(options(again.path(), 3)).await.unwrap();
    run(&third, sys::put(b"/alone", b"1")).await;
    assert!(value(&third, "/shared", Freshness::Linearizable).await.is_some());
    third.verify(|_, _| {}).await.unwrap();
    third.shutdown().await.unwrap();

    run(&second, sys::member_remove(1)).await;
    until("the second is alone", async || {
        let standing = second.standing().unwrap();
        standing.leads && standing.members.voters.len() == 1
    })
    .await;
    run(&second, sys::put(b"/kept", b"1")).await;
    second.view(Freshness::Linearizable).await.unwrap();
    let alone = dir.path().join("alone");
    second.save_snapshot(&alone).await.unwrap();
    run(&second, sys::put(b"/gone", b"1")).await;
    for node in [first, second] {
        node.shutdown().await.unwrap();
    }
    Realm::restore(options(again.path(), 2), &alone, None, None).await.unwrap();
    let second = Realm::open(options(again.path(), 2)).await.unwrap();
    assert_eq!(second.status().unwrap().member, 2);
    run(&second, sys::put(b"/after", b"1")).await;
    for (path, is_there) in [("/kept", true), ("/gone", false), ("/after", true)] {
        let found = value(&second, path, Freshness::Linearizable).await;
        assert_eq!(found.is_some(), is_there, "{path}");
    }
    second.shutdown().await.unwrap();
}
