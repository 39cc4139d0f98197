//! The steps that plant markers in names, values, files and automations.

use super::{Planted, Run, SCALES, State, marker};
use crate::access::{
    now_us,
    probe::{AUTOMATION, SEARCH_WORDS, embedding, paper, picture},
    reading,
};
use althing_capsules::path::decomposed;
use althing_harness::until;
use data_encoding::BASE64;
use image::ImageFormat;
use rand::RngExt;
use serde_json::json;
use std::{collections::BTreeSet, fs};

impl Run {
    pub(super) fn plant(&mut self) {
        let folder = self.folder();
        self.plant_in(folder);
    }

    pub(super) fn plant_in(&mut self, folder: &str) {
        if folder.starts_with("/readings") || self.random.random() {
            self.plant_value(folder);
        } else {
            self.plant_file(folder);
        }
    }

    /// Records a new marker at `path`, and returns its number.
    pub(super) fn mark(&mut self, path: &str) -> usize {
        self.planted.push(Planted {
            path: path.into(),
            state: State::Present,
            moved_from: None,
            witnesses: BTreeSet::new(),
        });
        self.note_witnesses();
        self.planted.len() - 1
    }

    /// Creates a path with its own marker, distinct from the content's, because a request may already contain the path.
    pub(super) fn new_path(&mut self, folder: &str) -> String {
        let path = format!("{folder}/{}", marker(self.planted.len()));
        self.mark(&path);
        path
    }

    /// Like [`Self::new_path`], and picks the file's Unicode form.
    pub(super) fn new_file(&mut self, folder: &str) -> String {
        let path = self.new_path(folder);
        if self.random.random() {
            self.from_a_mac.insert(path.clone());
        }
        path
    }

    /// Returns `path` as its writer spells it.
    pub(super) fn spelled(&self, path: &str) -> String {
        if self.from_a_mac.contains(path) { decomposed(path).into() } else { path.into() }
    }

    /// The marker in the content of `path`.
    pub(super) fn content(&mut self, path: &str) -> &mut Planted {
        let mut all = self.planted.iter_mut().enumerate();
        all.find(|(number, it)| it.path == path && !path.ends_with(&marker(*number))).unwrap().1
    }

    pub(super) fn plant_value(&mut self, folder: &str) -> String {
        let path = self.new_path(folder);
        let text = marker(self.mark(&path));
        let time_us = if self.random.random() { now_us() } else { 1 };
        self.does(format!("kv put {path} {}", reading(&text, time_us)));
        path
    }

    pub(super) fn plant_file(&mut self, folder: &str) -> String {
        let path = self.new_file(folder);
        self.plant_file_at(&path);
        path
    }

    /// Stores a marked picture with metadata, sidecars, words and an embedding.
    pub(super) fn plant_file_at(&mut self, composed: &str) {
        let number = self.mark(composed);
        let path = self.spelled(composed);
        let text = marker(number);
        let bytes = [picture(number, ImageFormat::Png), text.clone().into()].concat();
        fs::write(self.home.user.path("file"), bytes).unwrap();
        self.does(format!("file put file {path}"));
        let stat = self.home.call("query:capsule.stat.v1", json!({"path": path}));
        self.ids.insert(composed.into(), stat["capsule"]["id"].clone());

        let metadata = json!({"entry": path, "namespace": "notes", "fields": {"about": text}});
        self.home.call("action:vdfs.update_metadata.v1", metadata);
        let thumbnail = picture(number, ImageFormat::Jpeg);
        self.words.push(number);
        for (name, bytes) in
            [("text", text.as_bytes()), ("ocr.txt", text.as_bytes()), ("thumbnail.jpg", &thumbnail)]
        {
            let sidecar = json!({"entry": path, "name": name, "data_base64": BASE64.encode(bytes)});
            self.home.call("action:vdfs.write_sidecar.v1", sidecar);
        }
        let entries = json!([{"entry": path, "embedding": embedding()}]);
        self.home.call("action:vdfs.set_embeddings.v1", json!({"entries": entries}));
    }

    /// Stores a marked PDF, and waits until the nodes have read it.
    pub(super) fn plant_paper(&mut self, folder: &str) {
        let path = self.new_path(folder);
        let number = self.mark(&path);
        fs::write(self.home.user.path("file"), paper(number)).unwrap();
        self.does(format!("file put file {path}"));
        self.words.push(number);
        let search = json!({"path": folder, "text": marker(number)});
        let hit = || self.home.call(SEARCH_WORDS, search.clone())["entries"][0].is_object();
        until("the words of the paper", || hit().then_some(()));
    }

    /// Creates an automation that includes the name and unit of a private reading.
    pub(super) fn automate(&mut self) {
        self.does(format!("private add {SCALES} local"));
        self.rules.private.insert(SCALES);
        let path = self.plant_value(SCALES);
        let series = path.trim_start_matches("/readings/");
        let when = json!({"kind": "limit", "series": series, "above": 0});
        let on = json!({"operation": "action:kv.put.v1", "input": {"key": "/lamp", "value": "on"}});
        self.home
            .call("action:automation.set.v1", json!({"name": AUTOMATION, "when": when, "on": on}));
    }

    pub(super) fn note_witnesses(&mut self) {
        for planted in self.planted.iter_mut().filter(|it| it.state == State::Present) {
            let readers = self.rules.people.iter().filter(|it| self.rules.reads(it, &planted.path));
            planted.witnesses.extend(readers.cloned());
        }
    }
}
