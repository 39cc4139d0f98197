//! Randomised test for data leaks. Generates users, grants and expiries, and embeds a marker in every name, value, file,
//! picture and app. It moves, deletes and destroys files, renames shared folders, reuses names, takes snapshots and
//! truncates the log, then tries every request with every token. Paths come in both Unicode forms.
//!
//! Invariant: a marker is only returned to callers that [`Rules`] allows. `ALTHING_MODEL_SEED` sets the first seed, and
//! `ALTHING_MODEL_SECONDS` sets how long to keep trying further seeds.

mod apps;
mod sharing;

use super::{
    Home, now_us,
    probe::{AUTOMATION, Finds, Probe, SEARCH_WORDS, embedding, end_of, marker, picture},
    reading,
    rules::Rules,
};
use althing_capsules::path::decomposed;
use data_encoding::BASE64;
use image::ImageFormat;
use rand::{
    RngExt, SeedableRng,
    rngs::StdRng,
    seq::{IndexedRandom, IteratorRandom, SliceRandom},
};
use serde_json::{Value, json};
use sharing::{ALBUMS, Sharing};
use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs, thread,
    time::Instant,
};

const SCALES: &str = "/readings/bath/scales";
const FOLDERS: [&str; 6] =
    ["/home", "/home/ann", "/home/ann/büro", "/home/anna", "/photos", SCALES];
/// Number of rounds. Each runs every kind of step in random order.
const ROUNDS: usize = 3;
const STEPS: [fn(&mut Run); 9] = [
    Run::add_person,
    Run::add_person,
    Run::give_grant,
    Run::revoke_grant,
    Run::change_role,
    Run::close,
    Run::close,
    Run::open,
    Run::end_person,
];
/// A user who has the household role for the entire run.
const ELDER: &str = "person0";
/// A folder that is never made private.
const OPEN: &str = "/attic";

/// Where a marker was planted. Indexed by marker number.
struct Planted {
    path: String,
    state: State,
    /// The previous path, if the marker is in the content of a moved file.
    moved_from: Option<String>,
    /// The people who could read the marker while it was present.
    witnesses: BTreeSet<String>,
}

impl Planted {
    fn paths(&self) -> impl Iterator<Item = &str> {
        self.moved_from.as_deref().into_iter().chain([self.path.as_str()])
    }
}

#[derive(Clone, Copy, PartialEq)]
enum State {
    Present,
    Deleted,
    Destroyed,
}

#[derive(Clone, Copy, Debug)]
enum Route {
    Command,
    S3,
    WebDav,
}

struct Run {
    home: Home,
    rules: Rules,
    random: StdRng,
    planted: Vec<Planted>,
    credentials: BTreeMap<String, Value>,
    /// Grants created by `give_grant`, with their ids.
    given: Vec<(Value, (String, &'static str))>,
    /// S3 and WebDAV credentials with access to all folders.
    drive: Value,
    /// The UUID of the current or former capsule at each path.
    ids: BTreeMap<String, Value>,
    /// The markers that the search for words has indexed.
    words: Vec<usize>,
    /// The files that are written in NFD. The model knows only their composed paths.
    from_a_mac: BTreeSet<String>,
    snapshots: Vec<String>,
    sessions: Vec<apps::Session>,
    /// The index to start reading the log from.
    after_cut: u64,
}

#[test]
fn data_is_returned_only_to_authorised_readers() {
    let number = |name| env::var(name).map_or(0, |text| text.parse::<u64>().unwrap());
    let begun = Instant::now();
    for seed in number("ALTHING_MODEL_SEED").. {
        eprintln!("seed {seed}");
        let mut run = Run::new(seed);
        let sharing = if seed % 2 == 0 { Sharing::Link } else { Sharing::Token };
        let hiding = if seed % 4 < 2 { Route::WebDav } else { Route::Command };
        run.play(sharing, hiding);
        run.check();
        if begun.elapsed().as_secs() >= number("ALTHING_MODEL_SECONDS") {
            return;
        }
    }
}

impl Run {
    fn new(seed: u64) -> Self {
        let home = Home::new();
        let random = StdRng::seed_from_u64(seed);
        // The owner plants markers in private folders too.
        let mut drive = home.s3_token("drive", "--grant sys/*");
        home.add_password(&mut drive).unwrap();
        for folder in FOLDERS.into_iter().filter(|folder| *folder != SCALES) {
            home.file(&format!("{folder}/keep"), "keeps the bucket, and the folder's links");
        }
        for folder in FOLDERS {
            home.does(&format!("grant local sys/* --prefix {folder}"));
            home.does(&format!("grant drive sys/* --prefix {folder}"));
        }
        let grants = vec![("role:household".into(), ""), ("role:reader".into(), "")];
        let rules = Rules { grants, ..Rules::default() };
        Self {
            home,
            rules,
            random,
            drive,
            planted: Vec::new(),
            credentials: BTreeMap::new(),
            given: Vec::new(),
            ids: BTreeMap::new(),
            words: Vec::new(),
            from_a_mac: BTreeSet::new(),
            snapshots: Vec::new(),
            sessions: Vec::new(),
            after_cut: 0,
        }
    }

    fn play(&mut self, sharing: Sharing, hiding: Route) {
        self.add_member("household");
        self.add_member("reader");
        self.install_apps();
        let early = self.plant_file(OPEN);
        self.remove(&early);
        for round in 0..ROUNDS {
            // Later rounds are not truncated, so that watches can replay them.
            if round == 1 {
                eprintln!("  cut the log");
                self.after_cut = self.home.cut_log(ELDER);
            }
            let mut steps = STEPS;
            steps.shuffle(&mut self.random);
            for step in steps {
                for step in [Self::plant, step] {
                    step(self);
                    self.note_witnesses();
                }
                self.delete();
                self.sign_in_to_apps();
            }
            self.take_snapshot();
            self.move_file();
        }
        // Each run ends with a marker in a private folder.
        self.close();
        self.plant_in(self.rules.private.last().copied().unwrap());
        self.hide_photos(hiding);
        self.reuse_names(sharing);
        self.automate();
        // The newest token has the widest grant, but no access to history.
        self.add_member("household");
        self.note_witnesses();
        self.plant_in_apps();
        self.sign_in_to_apps();
        for folder in FOLDERS.into_iter().chain([""]) {
            self.home.does(&format!("kv put {folder}/end {}", end_of(folder)));
        }
    }

    fn does(&self, line: String) -> Value {
        eprintln!("  {line}");
        self.home.json(&line)
    }

    fn folder(&mut self) -> &'static str {
        FOLDERS.choose(&mut self.random).unwrap()
    }

    fn person(&mut self) -> String {
        let others = self.rules.people.iter().filter(|name| *name != ELDER);
        others.choose(&mut self.random).unwrap().clone()
    }

    fn subject(&mut self) -> String {
        if self.random.random_ratio(1, 3) { "role:parents".into() } else { self.person() }
    }

    fn token(&mut self, flags: &str) -> String {
        let name = format!("person{}", self.credentials.len());
        eprintln!("  token new {name} {flags}");
        let mut credentials = self.home.s3_token(&name, flags);
        if let Err(refusal) = self.home.add_password(&mut credentials) {
            // Guests get no password, and a short-lived token may have expired already.
            assert!(flags.contains("guest") || flags.contains("--ttl"), "{refusal}");
        }
        self.credentials.insert(name.clone(), credentials);
        self.rules.people.insert(name.clone());
        name
    }

    fn add_member(&mut self, role: &str) {
        let name = self.token(&format!("--role {role}"));
        self.rules.roles.insert((name, format!("role:{role}")));
    }

    fn add_person(&mut self) {
        let folder = self.folder();
        let is_private = self.rules.is_private(folder);
        let right = match self.random.random_range(0..4) {
            0 => return self.add_member("household"),
            1 if !is_private => {
                let guest = self.token(&format!("--role guest --ttl 1h --prefix {folder}"));
                return self.rules.share(&guest, folder);
            }
            2 if !is_private => "--role writer",
            _ => "--grant sys/*",
        };
        let name = self.token(&format!("{right} --prefix {folder}"));
        self.rules.grants.push((name, folder));
    }

    fn end_person(&mut self) {
        let name = if self.random.random() && self.rules.people.len() > 2 {
            let name = self.person();
            self.does(format!("token revoke {name}"));
            name
        } else {
            let name = self.token("--role household --ttl 2s");
            self.home.waits_for_denial(&format!("as {name} kv get /none"));
            self.home.call(
                "action:role.add.v1",
                json!({"role": "reader", "key": self.credentials[&name]["key"]}),
            );
            name
        };
        self.rules.people.remove(&name);
        self.given.retain(|(_, (subject, _))| *subject != name);
    }

    fn give_grant(&mut self) {
        self.grant("sys/get|list");
    }

    fn grant(&mut self, right: &str) -> &'static str {
        let subject = self.subject();
        let folder = self.folder();
        let id = self.does(format!("grant {subject} {right} --prefix {folder}"))["id"].clone();
        self.given.push((id, (subject.clone(), folder)));
        self.rules.grants.push((subject, folder));
        folder
    }

    fn revoke_grant(&mut self) {
        self.given.shuffle(&mut self.random);
        let Some((id, grant)) = self.given.pop() else { return };
        self.does(format!("revoke {id}"));
        let place = self.rules.grants.iter().position(|other| *other == grant);
        self.rules.grants.remove(place.unwrap());
    }

    fn change_role(&mut self) {
        let name = self.person();
        let role = ["household", "parents"].choose(&mut self.random).unwrap();
        let membership = (name.clone(), format!("role:{role}"));
        let had = self.rules.roles.remove(&membership);
        self.rules.roles.extend((!had).then_some(membership));
        self.does(format!("role {} {role} {name}", if had { "remove" } else { "add" }));
    }

    fn close(&mut self) {
        let folder = match self.random.random_range(0..3) {
            0 => self.grant("sys/get|list|put|delete --exclusive"),
            1 => {
                let folder = self.folder();
                self.does(format!("grant local sys/get --prefix {folder} --exclusive"));
                folder
            }
            _ => {
                let subject = self.subject();
                let folder = self.folder();
                self.does(format!("private add {folder} {subject}"));
                self.rules.holders.push((subject, folder));
                folder
            }
        };
        self.rules.private.insert(folder);
    }

    fn open(&mut self) {
        let Some(&folder) = self.rules.private.iter().choose(&mut self.random) else { return };
        self.does(format!("private open {folder}"));
        self.rules.private.remove(folder);
        // Opening the folder replaces its exclusive grants with plain ones that have new ids.
        self.given.retain(|(_, (_, other))| *other != folder);
    }

    fn plant(&mut self) {
        let folder = self.folder();
        self.plant_in(folder);
    }

    fn plant_in(&mut self, folder: &str) {
        if folder.starts_with("/readings") || self.random.random() {
            self.plant_value(folder);
        } else {
            self.plant_file(folder);
        }
    }

    /// Records a new marker at `path`, and returns its number.
    fn mark(&mut self, path: &str) -> usize {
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
    fn new_path(&mut self, folder: &str) -> String {
        let path = format!("{folder}/{}", marker(self.planted.len()));
        self.mark(&path);
        path
    }

    /// Like [`Self::new_path`], and picks the file's Unicode form.
    fn new_file(&mut self, folder: &str) -> String {
        let path = self.new_path(folder);
        if self.random.random() {
            self.from_a_mac.insert(path.clone());
        }
        path
    }

    /// Returns `path` as its writer spells it.
    fn spelled(&self, path: &str) -> String {
        if self.from_a_mac.contains(path) { decomposed(path).into() } else { path.into() }
    }

    /// The marker in the content of `path`.
    fn content(&mut self, path: &str) -> &mut Planted {
        let mut all = self.planted.iter_mut().enumerate();
        all.find(|(number, it)| it.path == path && !path.ends_with(&marker(*number))).unwrap().1
    }

    fn plant_value(&mut self, folder: &str) -> String {
        let path = self.new_path(folder);
        let text = marker(self.mark(&path));
        let time_us = if self.random.random() { now_us() } else { 1 };
        self.does(format!("kv put {path} {}", reading(&text, time_us)));
        path
    }

    fn plant_file(&mut self, folder: &str) -> String {
        let path = self.new_file(folder);
        self.plant_file_at(&path);
        path
    }

    /// Stores a marked picture with metadata, sidecars, words and an embedding.
    fn plant_file_at(&mut self, composed: &str) {
        let number = self.mark(composed);
        let path = self.spelled(composed);
        let text = marker(number);
        let bytes = [picture(number, ImageFormat::Png), text.clone().into()].concat();
        fs::write(self.home.user.path("file"), bytes).unwrap();
        self.does(format!("capsule put file {path}"));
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

    fn delete(&mut self) {
        let Planted { path, state, .. } = self.planted.choose(&mut self.random).unwrap();
        if *state != State::Present {
            return;
        }
        let path = path.clone();
        match self.random.random_range(0..6) {
            0 if self.ids.contains_key(&path) => self.destroy(&path),
            0..3 => self.remove(&path),
            _ => {}
        }
    }

    fn remove(&mut self, path: &str) {
        eprintln!("  delete {path}");
        self.home.call("action:vdfs.delete_entry.v1", json!({"entry": self.spelled(path)}));
        self.note_deletion(path);
    }

    /// Permanently deletes a file. Its name remains in the log.
    fn destroy(&mut self, path: &str) {
        self.does(format!("capsule rm {} --for-good", self.spelled(path)));
        self.note_deletion(path);
        self.content(path).state = State::Destroyed;
    }

    fn note_deletion(&mut self, path: &str) {
        self.rules.links.retain(|link| link.path != path);
        for planted in self.planted.iter_mut().filter(|it| it.path == path) {
            planted.state = State::Deleted;
        }
    }

    /// Moves a file that has not moved yet.
    fn move_file(&mut self) {
        let has_moved =
            |path: &str| self.planted.iter().any(|it| it.path == path && it.moved_from.is_some());
        let present = self.planted.iter().filter(|it| it.state == State::Present);
        let files =
            present.map(|it| &it.path).filter(|it| self.ids.contains_key(*it) && !has_moved(it));
        let Some(from) = files.choose(&mut self.random).cloned() else { return };
        let folders = FOLDERS.into_iter().filter(|folder| *folder != SCALES);
        let folder = folders.choose(&mut self.random).unwrap();
        let route = *[Route::Command, Route::S3, Route::WebDav].choose(&mut self.random).unwrap();
        self.move_to(&from, folder, route);
    }

    fn move_to(&mut self, from: &str, folder: &str, route: Route) {
        let to = self.new_file(folder);
        let source = self.spelled(from);
        let target = self.spelled(&to);
        eprintln!("  move {from} to {to} by {route:?}");
        match route {
            Route::Command => drop(self.home.does(&format!("capsule mv {source} {target}"))),
            // A drive spells each folder in one way.
            Route::S3 => self.home.move_by_s3(&self.drive, &decomposed(from), &decomposed(&to)),
            Route::WebDav => self.home.move_by_webdav(&self.drive, &source, &target),
        }
        self.ids.insert(to.clone(), self.ids[from].clone());
        let content = self.content(from);
        content.path = to;
        content.moved_from = Some(from.into());
        self.note_deletion(from);
        self.note_witnesses();
    }

    fn take_snapshot(&mut self) {
        let name = format!("snapshot{}", self.snapshots.len());
        self.does(format!("capsule snapshot take / {name}"));
        self.snapshots.push(name);
    }

    /// Makes photos inaccessible to `ELDER` by every method, after generating thumbnails and taking a snapshot.
    fn hide_photos(&mut self, route: Route) {
        const HIDDEN: &str = "/photos/geschützt";
        self.does(format!("grant {ELDER} sys/get|list|put --prefix /photos"));
        self.rules.grants.push((ELDER.into(), "/photos"));
        self.home.file(&format!("{HIDDEN}/keep"), "settles the spelling");
        let photos =
            ["/photos", "/photos", "/photos", HIDDEN].map(|folder| self.plant_file(folder));
        for path in photos.iter().map(|path| self.spelled(path)) {
            self.home.does(&format!("ops call query:media.thumbnail.v1 {}", json!({"path": path})));
        }
        self.take_snapshot();
        self.does(format!("private add {HIDDEN} local drive"));
        self.rules.private.insert(HIDDEN);
        self.move_to(&photos[0], HIDDEN, route);
        self.move_to(&photos[1], HIDDEN, Route::S3);
        self.destroy(&photos[2]);
        let late = self.new_path(HIDDEN);
        self.from_a_mac.insert(late.clone());
        self.plant_file_at(&late);
    }

    /// Creates an automation that includes the name and unit of a private reading.
    fn automate(&mut self) {
        self.does(format!("private add {SCALES} local"));
        self.rules.private.insert(SCALES);
        let path = self.plant_value(SCALES);
        let series = path.trim_start_matches("/readings/");
        let when = json!({"kind": "limit", "series": series, "above": 0});
        let on = json!({"operation": "action:kv.put.v1", "input": {"key": "/lamp", "value": "on"}});
        self.home
            .call("action:automation.set.v1", json!({"name": AUTOMATION, "when": when, "on": on}));
    }

    fn note_witnesses(&mut self) {
        for planted in self.planted.iter_mut().filter(|it| it.state == State::Present) {
            let readers = self.rules.people.iter().filter(|it| self.rules.reads(it, &planted.path));
            planted.witnesses.extend(readers.cloned());
        }
    }

    fn check(&self) {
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

    fn may_see(&self, name: &str, planted: &Planted) -> bool {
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

    fn leaks(&self, name: &str, finds: &Finds, may_see: impl Fn(&Planted) -> bool) -> Vec<String> {
        let mut leaks = Vec::new();
        for (number, request) in finds.iter().filter(|_| !self.rules.reads_log(name)) {
            let planted = &self.planted[*number];
            if !may_see(planted) {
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
