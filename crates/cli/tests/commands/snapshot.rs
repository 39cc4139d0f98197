//! Saves a snapshot from a running node, and restores it into a stopped one.

use althing_harness::User;
use std::fs;

#[test]
fn restore_rolls_a_node_back_to_the_snapshot() {
    let user = User::new();
    let node = user.up();
    user.deploy("counter");
    user.says(&["kv", "put", "/a", "before"]);
    user.says(&["call", "counter", "increment", r#"{"by":4}"#]);
    let saved = user.json(&["snapshot", "save", "good"]);
    user.says(&["kv", "put", "/a", "after"]);
    user.says(&["call", "counter", "increment"]);
    let file = saved["path"].as_str().unwrap().to_owned();

    let (code, kind, _) = user.fails(&["snapshot", "restore", &file, "--yes"]);
    assert_eq!((code, kind.as_str()), (9, "unavailable"), "the node runs");
    node.interrupt();

    let dry = user.json(&["snapshot", "restore", &file, "--dry-run"]);
    assert_eq!(dry["state_hash"], saved["state_hash"]);
    let mut broken = fs::read(&file).unwrap();
    let middle = broken.len() / 2;
    broken[middle] ^= 1;
    fs::write(user.path("broken"), broken).unwrap();
    let broken = user.path("broken");
    let (code, ..) = user.fails(&["snapshot", "restore", broken.to_str().unwrap(), "--yes"]);
    assert_eq!(code, 2);
    let node = user.up();
    assert_eq!(user.says(&["kv", "get", "/a"]), "after", "neither changed anything");
    node.interrupt();

    let restored = user.json(&["snapshot", "restore", &file, "--yes"]);
    assert!(fs::exists(restored["previous"].as_str().unwrap()).unwrap());
    let _node = user.up();
    assert_eq!(user.says(&["kv", "get", "/a"]), "before");
    assert_eq!(user.says(&["call", "counter", "increment"]), "5", "images came along");
    user.says(&["log", "verify"]);
}

#[test]
fn a_snapshot_of_another_realm_is_refused() {
    let user = User::new();
    let other = User::new();
    let node = other.up();
    let saved = other.json(&["snapshot", "save"]);
    node.interrupt();
    let node = user.up();
    node.interrupt();
    let file = saved["path"].as_str().unwrap();
    let (_, _, message) = user.fails(&["snapshot", "restore", file, "--yes"]);
    assert!(message.contains("belongs to realm"), "{message}");
}

/// Only the snapshot file survives from the original machine.
#[test]
fn snapshot_restores_a_realm_on_another_machine() {
    let lost = User::new();
    let node = lost.up();
    lost.deploy("counter");
    lost.says(&["call", "counter", "increment", r#"{"by":4}"#]);
    let saved = lost.json(&["snapshot", "save"]);
    node.interrupt();
    let file = saved["path"].as_str().unwrap();
    assert!(file.starts_with('/'), "{file}");

    for is_made in [false, true] {
        let user = User::new();
        if is_made {
            user.says(&["init"]);
        }
        let restored = user.json(&["snapshot", "restore", file, "--yes"]);
        assert_eq!((&restored["realm"], &restored["elsewhere"]), (&saved["realm"], &true.into()));
        let node = user.up();
        assert_eq!(user.json(&["status"])["realm"], saved["realm"]);
        user.says(&["kv", "put", "/a", "1"]);
        // Snapshots contain no images. A call fails without waiting, until the program is deployed again.
        let (_, kind, message) = user.fails(&["call", "counter", "increment"]);
        assert!(kind == "conflict" && message.contains("althing enable counter"), "{message}");
        let (_, kind, message) = user.fails(&["enable", "counter"]);
        assert!(kind == "not-found" && message.contains("althing deploy"), "{message}");
        let (component, manifest) = althing_harness::package("counter");
        let component = component.to_str().unwrap();
        let manifest = manifest.to_str().unwrap();
        let deployed = user.says(&["deploy", component, "--manifest", manifest]);
        assert!(deployed.contains("althing enable counter"), "{deployed}");
        user.says(&["enable", "counter"]);
        assert_eq!(user.says(&["call", "counter", "increment"]), "5");
        user.says(&["log", "verify"]);
        node.interrupt();
        let again = user.json(&["snapshot", "restore", file, "--yes"]);
        assert_eq!(again["elsewhere"], true, "the file knows the lost machine's keys only");
        let _node = user.up();
        user.says(&["kv", "put", "/a", "2"]);
        assert_eq!(user.says(&["call", "counter", "increment"]), "5", "images came along");
    }
}

/// After a kill, the node must replay recent calls, but the program's image is corrupt.
#[test]
fn redeploying_a_lost_program_unblocks_startup() {
    let user = User::new();
    let node = user.up();
    user.deploy("counter");
    user.says(&["call", "counter", "increment", r#"{"by":4}"#]);
    drop(node);
    fs::remove_dir_all(user.path("data/realm/cache")).unwrap();
    let (component, manifest) = althing_harness::package("counter");
    let inspected = user.json(&["inspect", component.to_str().unwrap()]);
    let hash = inspected["hash"].as_str().unwrap();
    let image = user.path("data/realm/blobs/whole").join(&hash[..2]).join(hash);
    assert!(image.exists());
    fs::write(&image, "").unwrap();

    let mut node = user.start(&["up", "--listen", "127.0.0.1:0"]);
    let component = component.to_str().unwrap();
    let manifest = manifest.to_str().unwrap();
    let deploy = || user.run(&["deploy", component, "--manifest", manifest]);
    // Retry, since the node takes a while to find that no peer has the program.
    let is_deployed = (0..600).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(50));
        deploy().code == 0
    });
    assert!(is_deployed, "{:?}", deploy());
    node.line();
    assert_eq!(user.says(&["call", "counter", "increment"]), "5");
}
