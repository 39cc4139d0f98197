//! Test data that every binary must be able to serve.

use crate::capsules::{HttpClients as _, noise, placement::place};
use althing_harness::{Cluster, Machine};
use std::collections::BTreeMap;

/// Larger than any chunk.
pub(super) const LARGE_BYTES: usize = (3 << 20) + 1;
const SMALL_BYTES: usize = 1_000;
const READINGS: &str = "time,humidity (%)\n2026-01-01T10:00:00Z,61\n2026-01-01T11:00:00Z,62.5\n";
const SERIES: &str = "cellar/logger/humidity";

pub(super) struct Contents {
    /// Expected content of each file, including deleted ones.
    files: BTreeMap<String, Vec<u8>>,
    token: String,
}

impl Contents {
    /// Populates the realm with a key, a token, readings, a queued job and files in the folder `old`.
    pub(super) async fn put_into(cluster: &Cluster) -> Self {
        place(cluster, "/shards", "2+1").await;
        let founder = &cluster.machines[0];
        let user = &founder.user;
        user.says(&["kv", "put", "/note", "hello"]);
        let token = user.json(&["token", "new", "phone", "--grant", "sys/get"])["token"].clone();
        user.write("logger.csv", READINGS);
        let csv = user.path("logger.csv");
        user.says(&["readings", "import", csv.to_str().unwrap(), "--as", "cellar/logger"]);
        user.says(&["job", "submit", "gate", "--to", "/results", "--unchecked"]);
        let mut contents = Self { files: BTreeMap::new(), token: token.as_str().unwrap().into() };
        contents.put_files(founder, "old").await;
        contents
    }

    /// Puts the [`paths`] of `folder` through `machine`, and waits until all members have their parts.
    pub(super) async fn put_files(&mut self, machine: &Machine, folder: &str) {
        let http = machine.http();
        for path in paths(folder) {
            let length = if path.ends_with("large") { LARGE_BYTES } else { SMALL_BYTES };
            let bytes = noise(self.files.len() as u64, length);
            http.put(&path, &bytes).ok();
            self.files.insert(path, bytes);
        }
        http.settle().await;
    }

    /// Checks that each machine returns the exact files of `folder`.
    pub(super) fn check_files(&self, machines: &[Machine], folder: &str) {
        for machine in machines {
            for path in paths(folder) {
                let bytes = machine.http().get(&path).ok();
                assert!(bytes == self.files[&path], "{path} differs at {}", machine.address);
            }
        }
    }

    /// Checks that every machine serves the data from [`Self::put_into`] and the files in `folders`, and reports no
    /// corruption.
    pub(super) fn check(&self, machines: &[Machine], folders: &[&str]) {
        folders.iter().for_each(|folder| self.check_files(machines, folder));
        for Machine { user, .. } in machines {
            user.write("phone.token", &self.token);
            let token = user.path("phone.token");
            let note = user.says(&["--token-file", token.to_str().unwrap(), "kv", "get", "/note"]);
            assert_eq!(note, "hello");
            let from = "2026-01-01T00:00:00Z";
            let history = user.says(&["readings", "export", "--csv", SERIES, "--from", from]);
            assert!(history.contains(",61,") && history.contains(",62.5,"), "{history}");
            assert_eq!(user.json(&["job", "show", "1"])["state"], "queued");
            assert_eq!(user.json(&["log", "verify"])["agrees"], true);
            user.says(&["file", "verify"]);
        }
    }
}

/// Returns the paths of a small and a large file, each both replicated and sharded.
pub(super) fn paths(folder: &str) -> impl Iterator<Item = String> {
    ["copies", "shards"]
        .into_iter()
        .flat_map(move |form| ["small", "large"].map(|size| format!("/{form}/{folder}/{size}")))
}
