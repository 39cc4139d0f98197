//! Unpacks the archive of a release, and runs this version on it.

use althing_harness::{House, Network, User, mosquitto::Mosquitto, until};
use althing_protocol::SEMANTICS;
use althing_testing::checkout;
use serde_json::Value;
use std::{fs, path::PathBuf, process::Command};

/// Where the archived nodes expect their broker.
const BROKER_PORT: u16 = 1883;

/// A file like `6f6f575/data.tar.gz`.
pub(super) fn pinned(file: &str) -> PathBuf {
    checkout().join("verify/corpus/releases").join(file)
}

/// A user whose home has the contents of `archive`.
pub(super) fn unpacked(archive: &str) -> User {
    let user = User::new();
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(pinned(archive)).arg("--no-same-owner").arg("-C").arg(user.path(""));
    assert!(tar.status().unwrap().success(), "{archive}");
    user
}

/// Like [`unpacked`], but the data directory comes from the newest backup in the archive.
pub(super) fn restored(archive: &str) -> User {
    let user = unpacked(archive);
    fs::remove_dir_all(user.path("data")).unwrap();
    let [backup, words] = ["backup/", "words.txt"].map(|name| user.path(name));
    user.says(&["restore", backup.to_str().unwrap(), "--words", words.to_str().unwrap()]);
    let house = House::of(user, &[]);
    house.says("open --yes");
    house.stop()
}

/// Reads a JSON file in the home of `user`.
pub(super) fn read_json(user: &User, file: &str) -> Value {
    serde_json::from_slice(&fs::read(user.path(file)).unwrap()).unwrap()
}

/// Waits until the running node has switched to the newest semantics by itself.
pub(super) fn wait_for_switch(user: &User) {
    until("the realm switches its semantics", || {
        (user.json(&["status"])["semantics"] == SEMANTICS).then_some(())
    });
}

/// Starts the node with S3, and waits for the switch. Also returns the address of S3.
pub(super) fn start_with_s3(user: User) -> (House, String) {
    let (node, said) = user.up_with(&["--set", "s3.listen=127.0.0.1:0"]);
    wait_for_switch(&user);
    (House::with_node(user, node), said["s3"].as_str().unwrap().to_owned())
}

/// Runs `checks` beside the broker that the archive names. Both are in a network namespace, because the node must not
/// connect to a broker of this machine.
pub(super) fn with_broker(checks: impl AsyncFnOnce(Mosquitto) + Send) {
    Network::of(1).within(0, || {
        tokio::runtime::Runtime::new().unwrap().block_on(async {
            let mut broker = Mosquitto::configured_at(BROKER_PORT, "mqtt", "allow_anonymous true");
            broker.start().await;
            checks(broker).await;
        });
    });
}

/// Makes a command line use one of the archive's tokens.
pub(super) fn by(token: &str, line: &str) -> String {
    format!("--token-file tokens/{token}.token {line}")
}
