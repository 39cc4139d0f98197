use super::*;
use crate::{
    Identity, Opening, Options, VerifyRange,
    testing::{
        activate, component, copy, key, put, run, stage,
        three::{Three, end, found, join, options, until},
    },
};
use althing_protocol::{Kind, SYS};
use althing_state::Key;
use std::sync::Arc;
use tempfile::TempDir;

fn has(realm: &Realm, path: &str) -> bool {
    realm.core.store.view().get(&Key::new(SYS, path.as_bytes())).unwrap().is_some()
}

async fn survive(options: Options) -> Result<Survived> {
    let snapshot = options.dir.join("snapshot");
    Opening::begin(options).await?.recover(key(7).public(), &snapshot).await
}

/// Restarts the node. Also returns its state file as of the restart.
async fn restart(realm: Arc<Realm>, options: Options) -> (Arc<Realm>, Vec<u8>) {
    end(realm).await;
    let state = fs::read(state_path(&options.dir)).unwrap();
    (Realm::open(options).await.unwrap(), state)
}

/// After a crash, the state on disk lacks entries that the log has.
#[tokio::test(flavor = "multi_thread")]
async fn recovery_replays_the_log_until_an_image_is_missing() {
    let Three { dir, first, second, third } = Three::new().await;
    let own = || options(dir.path(), 3);
    let (third, old_state) = restart(third, own()).await;
    put(&first, "early", 3).await;
    let bytes = component(1);
    let image = althing_protocol::Hash(*blake3::hash(&bytes).as_bytes());
    for node in [&first, &second, &third] {
        node.blobs().put(&bytes).unwrap();
    }
    run(&first, stage("counter", &image)).await;
    run(&first, activate("counter", &image)).await;
    put(&first, "late", 1).await;
    until("the last put", async || has(&third, "/late/0")).await;
    for node in [third, second, first] {
        end(node).await;
    }
    fs::write(state_path(&own().dir), old_state).unwrap();

    let poor = TempDir::new().unwrap();
    let poor = || options(poor.path(), 3);
    copy(&own().dir, &poor().dir);
    for folder in ["blobs", "cache"] {
        fs::remove_dir_all(poor().dir.join(folder)).unwrap();
    }
    for (options, is_whole) in [(own(), true), (poor(), false)] {
        let Survived { recovered, stuck, .. } = survive(options.clone()).await.unwrap();
        assert_eq!(recovered.former.iter().map(|former| former.id).collect::<Vec<_>>(), [1, 2]);
        assert_eq!(stuck.is_none(), is_whole, "{stuck:?}");
        if let Some(Stuck { first, last, why }) = stuck {
            assert!(first == recovered.index && last > first && why.contains("image"), "{why}");
        }
        let realm = Realm::open(options).await.unwrap();
        assert_eq!((has(&realm, "/early/2"), has(&realm, "/late/0")), (true, is_whole));
        let written = realm.submit_as(&key(7), vec![althing_protocol::sys::put("/new", "1")]).await;
        assert!(written.is_ok() && has(&realm, "/new"), "the operator may write: {written:?}");
        assert_eq!(realm.verify(|_, _| {}).await.unwrap().from, VerifyRange::Genesis);
        end(realm).await;
    }
    let refused = survive(own()).await.unwrap_err();
    assert!(refused.message.contains("needs no recovery"), "{refused}");
}

/// A backup's log can extend past its state.
#[tokio::test(flavor = "multi_thread")]
async fn two_restores_of_one_backup_reject_each_other() {
    let dir = TempDir::new().unwrap();
    let backup = TempDir::new().unwrap();
    let realm = found(dir.path()).await;
    put(&realm, "kept", 3).await;
    let (realm, state) = restart(realm, options(dir.path(), 1)).await;
    put(&realm, "dropped", 1).await;
    end(realm).await;
    copy(&options(dir.path(), 1).dir, backup.path());
    fs::write(state_path(backup.path()), state).unwrap();
    let restore = |options: &Options| {
        let _ = fs::remove_dir_all(&options.dir);
        copy(backup.path(), &options.dir);
        let owner = Owner { node: key(109).public(), operator: key(1).public() };
        Realm::recover(&options.dir, owner).unwrap()
    };

    let mut successor = options(dir.path(), 9);
    let one = restore(&successor);
    assert!(one.is_elsewhere && one.member == 1, "{one:?}");
    let realm = Realm::open(successor.clone()).await.unwrap();
    assert!(has(&realm, "/kept/2") && !has(&realm, "/dropped/0"));
    assert_eq!(realm.verify(|_, _| {}).await.unwrap().from, VerifyRange::Genesis);
    assert_eq!(realm.decided(0, 1, 0, false).await.unwrap_err().kind, Kind::NotFound);
    assert!(realm.check_no_recovery(0, one.index + 1).is_err());
    assert!(realm.check_no_recovery(0, one.index).is_ok());

    let second = join(&realm, &dir, 2).await;
    until("two voters", async || second.standing().unwrap().members.voters.len() == 2).await;
    assert!(second.first_kept().unwrap() > one.index, "it got a snapshot");
    assert_eq!(realm.log.compact(2).await.unwrap(), 3, "withheld entries can be purged");

    let address = realm.peer_address();
    end(realm).await;
    assert_ne!(restore(&successor).line, one.line);
    let listen = Some(address.parse().unwrap());
    successor.identity =
        successor.identity.map(|identity| Identity { listen, address, ..identity });
    let realm = Realm::open(successor).await.unwrap();
    until("the second says so", async || !second.other_histories().is_empty()).await;
    put(&realm, "other", 1).await;
    assert!(!has(&second, "/other/0"));
    assert_eq!(realm.members().unwrap().len(), 1);
    end(second).await;
    end(realm).await;
}
