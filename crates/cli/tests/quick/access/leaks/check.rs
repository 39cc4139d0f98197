//! Tries every request with every token, and compares the markers that come back with the model.

use super::{ELDER, FOLDERS, OPEN, Planted, Run, State, marker, sharing::ALBUMS};
use crate::access::probe::{Finds, Probe, SEARCH_WORDS};
use serde_json::json;
use std::{collections::BTreeSet, thread};

impl Run {
    pub(super) fn check(&self) {
        let mut faults = self.app_faults();
        for (name, finds) in self.probe(|probe| probe.read()) {
            faults.extend(self.leaks(name, &finds, |it| self.may_see(name, it)));
            for (number, Planted { path, state, .. }) in self.planted.iter().enumerate() {
                let is_due = *state == State::Present && self.rules.reads(name, path);
                if is_due && !finds.contains_key(&number) {
                    faults.push(format!("{name} does not find {path}"));
                }
            }
        }
        if self.home.trashed(ELDER, OPEN).is_empty() {
            faults.push(format!("{ELDER} does not find the trash from before the cut"));
        }
        let search = json!({"path": "/albums", "text": "marker"});
        if !self
            .home
            .run(&format!("as {ELDER} ops call {SEARCH_WORDS} {search}"))
            .out
            .contains("image.png")
        {
            faults.push(format!("{ELDER} does not find words"));
        }
        faults.extend(self.access_faults());
        for (name, finds) in self.probe(|probe| probe.undelete()) {
            faults.extend(self.leaks(name, &finds, |it| self.may_see(name, it)));
        }
        // One person's undelete makes old content visible to the others.
        for (name, finds) in self.probe(|probe| probe.act()) {
            faults.extend(self.leaks(name, &finds, |it| {
                it.state != State::Destroyed && it.paths().any(|path| self.rules.reads(name, path))
            }));
        }
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }

    pub(super) fn may_see(&self, name: &str, planted: &Planted) -> bool {
        let is_witness = planted.witnesses.contains(name);
        let shows =
            |path| self.rules.reads(name, path) && (is_witness || self.rules.holds(name, path));
        !self.is_lost_to(name, planted) && planted.paths().any(shows)
    }

    /// Returns whether the marker is destroyed or in another user's private folder, which overrides any earlier access.
    fn is_lost_to(&self, name: &str, Planted { path, state, .. }: &Planted) -> bool {
        *state == State::Destroyed || (self.rules.is_private(path) && !self.rules.reads(name, path))
    }

    fn lost_to(&self, name: &str) -> Vec<&str> {
        let lost = self.planted.iter().filter(|it| self.is_lost_to(name, it));
        let gone = lost.filter(|it| it.moved_from.is_some() || it.state == State::Destroyed);
        gone.flat_map(Planted::paths).collect()
    }

    pub(super) fn leaks(
        &self,
        name: &str,
        finds: &Finds,
        may_see: impl Fn(&Planted) -> bool,
    ) -> Vec<String> {
        let mut leaks = Vec::new();
        for (number, request) in finds {
            let planted = &self.planted[*number];
            if !may_see(planted) && !self.reads_in_log(name, &planted.path) {
                leaks.push(format!(
                    "{name} sees {} of {}: {request}",
                    marker(*number),
                    planted.path
                ));
            }
        }
        leaks
    }

    /// Compares the readers that `althing access` lists with the model.
    fn access_faults(&self) -> Vec<String> {
        let mut faults = Vec::new();
        for path in FOLDERS.map(|folder| format!("{folder}/file")) {
            let access = self.home.json(&format!("access {path}"));
            for (name, credentials) in &self.credentials {
                let Some(key) = credentials["key"].as_str() else { continue };
                let subject = format!("key:{key}");
                let mut rights = access["rights"].as_array().unwrap().iter();
                let is_named =
                    rights.any(|it| it["subject"] == subject && it["methods"][0] == "sys/get");
                if is_named != self.rules.reads(name, &path) {
                    faults.push(format!("`althing access {path}` is wrong about {name}"));
                }
            }
        }
        faults
    }

    fn probe(&self, work: fn(&mut Probe<'_>)) -> Vec<(&str, Finds)> {
        let operations = self.home.call("query:operation.list.v1", json!({}));
        let files = BTreeSet::from_iter(self.planted.iter().map(|it| it.path.as_str()));
        let first = self.home.first_kept().max(self.after_cut);
        thread::scope(|scope| {
            let running: Vec<_> = self
                .credentials
                .iter()
                .map(|(name, credentials)| {
                    let folders = FOLDERS.into_iter().chain([""]);
                    let mut probe = Probe {
                        user: &self.home.user,
                        hosts: ["address", "s3"].map(|listener| self.home.host(listener)),
                        name,
                        credentials,
                        operations: operations["operations"].as_array().unwrap(),
                        folders: folders
                            .map(|folder| (folder, self.rules.reads(name, folder)))
                            // These have no last value that a watch could wait for.
                            .chain(ALBUMS.map(|folder| (folder, false)))
                            .collect(),
                        files: &files,
                        ids: &self.ids,
                        words: &self.words,
                        lost: self.lost_to(name),
                        snapshots: &self.snapshots,
                        first,
                        finds: Finds::new(),
                    };
                    scope.spawn(move || {
                        work(&mut probe);
                        (name.as_str(), probe.finds)
                    })
                })
                .collect();
            running.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }
}
