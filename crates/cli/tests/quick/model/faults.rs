//! Injects faults and recovers as the manual describes. No fault may lose a file version.

use super::{PATHS, Run, bytes};
use althing_harness::until;
use rand::{RngExt, seq::IndexedRandom};
use serde_json::Value;
use std::{collections::BTreeSet, fs};

type Fault = (&'static str, fn(&mut Run));

pub(super) const ALL: [Fault; 4] = [
    ("a kill right after a deletion", Run::kill),
    ("a flipped bit in a backup", Run::rot_in_backup),
    ("a flipped bit in a chunk", Run::rot_in_chunk),
    ("a missing disk under a schedule", Run::missing_disk),
];

impl Run {
    fn kill(&mut self) {
        self.put(PATHS[0]);
        self.delete(PATHS[0]);
        self.node.start("");
    }

    fn flip_bit(&mut self, folder: &str) {
        let all =
            walkdir::WalkDir::new(self.node.user.path(folder)).sort_by_file_name().into_iter();
        let files = Vec::from_iter(all.map(|it| it.unwrap().into_path()).filter(|it| it.is_file()));
        let file = files.choose(&mut self.random).unwrap();
        let mut bytes = fs::read(file).unwrap();
        let at = self.random.random_range(0..bytes.len());
        bytes[at] ^= 1;
        fs::write(file, bytes).unwrap();
    }

    fn rot_in_backup(&mut self) {
        self.node.json("backup rotting/");
        self.flip_bit("rotting/packs");
        assert_ne!(self.node.run("backup rotting/ --check").code, 0);
        self.node.json("backup rotting/");
        self.node.replace_machine("rotting/");
    }

    fn rot_in_chunk(&mut self) {
        self.node.json("backup usb/");
        self.flip_bit("disk/chunks");
        self.node.run("file gc");
        self.node.json("restore usb/ --words words --path / --to out/");
        for (path, content) in &self.model.files {
            assert!(
                fs::read(self.node.user.path(&format!("out{path}"))).unwrap() == bytes(*content),
                "{path}"
            );
        }
        self.node.replace_machine("usb/");
    }

    /// Runs scheduled backups with the disk missing until retention has pruned, then destroys the machine.
    fn missing_disk(&mut self) {
        let [place, disk] = ["nightly", "disk"].map(|name| self.node.user.path(name));
        let schedule =
            format!("backup.to={} backup.interval=1s backup.keep_last=1", place.display());
        self.node.start(&schedule);
        until("a backup", || self.nightly().pop());
        self.node.kill();
        fs::remove_dir_all(&disk).unwrap();
        fs::create_dir(disk).unwrap();
        let id = |backup: &Value| backup["id"].as_str().unwrap().to_owned();
        let mut seen = BTreeSet::from_iter(self.nightly().iter().map(id));
        let before = seen.len();
        self.node.start(&schedule);
        until("two more backups", || {
            seen.extend(self.nightly().iter().map(id));
            (seen.len() >= before + 2).then_some(())
        });
        self.node.kill();
        let complete = self.nightly().into_iter().rfind(|it| it["gaps"].as_u64().unwrap_or(0) == 0);
        let complete = id(&complete.expect("retention has left no complete backup"));
        self.node.replace_machine(&format!("nightly/ --id {complete}"));
    }

    fn nightly(&self) -> Vec<Value> {
        let listed: Value =
            serde_json::from_str(&self.node.run("backup nightly/ --list").out).unwrap_or_default();
        listed["backups"].as_array().cloned().unwrap_or_default()
    }
}
