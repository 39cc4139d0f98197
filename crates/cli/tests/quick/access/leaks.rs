//! Random people, rights and ends, with a marker in each name, value and file. Then each token tries everything.
//!
//! The property: a marker reaches only a caller whom [`Rules`] allows. `ALTHING_MODEL_SEED` names the first seed, and
//! `ALTHING_MODEL_SECONDS` goes on with the next seeds for that long.

use super::{
    Home, now_us,
    probe::{Finds, Probe, end_of, marker},
    reading,
    rules::{Rules, is_within},
};
use rand::{
    RngExt, SeedableRng,
    rngs::StdRng,
    seq::{IndexedRandom, IteratorRandom, SliceRandom},
};
use serde_json::{Value, json};
use std::{
    collections::{BTreeMap, BTreeSet},
    env, thread,
    time::Instant,
};

const FOLDERS: [&str; 6] =
    ["/home", "/home/ann", "/home/ann/album", "/home/anna", "/shared", "/readings/bath/scales"];
/// Each round has each kind of step, in a random order.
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

/// The place of the marker with the same number.
struct Planted {
    path: String,
    is_present: bool,
    /// The people who could read the marker while it was present.
    witnesses: BTreeSet<String>,
}

struct Run {
    home: Home,
    rules: Rules,
    random: StdRng,
    planted: Vec<Planted>,
    credentials: BTreeMap<String, Value>,
    /// The grants of `give_grant`, with their ids.
    given: Vec<(Value, (String, &'static str))>,
}

#[test]
fn a_marker_reaches_only_its_readers() {
    let number = |name| env::var(name).map_or(0, |text| text.parse::<u64>().unwrap());
    let begun = Instant::now();
    for seed in number("ALTHING_MODEL_SEED").. {
        eprintln!("seed {seed}");
        let mut run = Run::new(seed);
        run.play();
        run.check();
        if begun.elapsed().as_secs() >= number("ALTHING_MODEL_SECONDS") {
            return;
        }
    }
}

impl Run {
    fn new(seed: u64) -> Self {
        let (home, random) = (Home::new(), StdRng::seed_from_u64(seed));
        // The owner plants markers in private folders too.
        for folder in FOLDERS {
            home.does(&format!("grant local sys/* --prefix {folder}"));
        }
        let grants = vec![("role:household".into(), ""), ("role:reader".into(), "")];
        let rules = Rules { grants, ..Rules::default() };
        let (planted, credentials, given) = Default::default();
        Self { home, rules, random, planted, credentials, given }
    }

    fn play(&mut self) {
        self.add_member("household");
        self.add_member("reader");
        for _ in 0..ROUNDS {
            let mut steps = STEPS;
            steps.shuffle(&mut self.random);
            for step in steps {
                for step in [Self::plant, step] {
                    step(self);
                    self.note_witnesses();
                }
                self.delete();
            }
        }
        // Each run ends with a marker in a private folder.
        self.close();
        self.plant_in(self.rules.private.last().copied().unwrap());
        // The newest token has the widest grant, and no right to any past.
        self.add_member("household");
        self.note_witnesses();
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
        self.rules.people.iter().choose(&mut self.random).unwrap().clone()
    }

    fn subject(&mut self) -> String {
        if self.random.random_ratio(1, 3) { "role:parents".into() } else { self.person() }
    }

    fn token(&mut self, flags: &str) -> String {
        let name = format!("person{}", self.credentials.len());
        self.credentials.insert(name.clone(), self.does(format!("token new {name} --s3 {flags}")));
        self.home.user.write(&name, self.credentials[&name]["secret_key"].as_str().unwrap());
        self.rules.people.insert(name.clone());
        name
    }

    fn add_member(&mut self, role: &str) {
        let name = self.token(&format!("--role {role}"));
        self.rules.roles.insert((name, format!("role:{role}")));
    }

    fn add_person(&mut self) {
        let folder = self.folder();
        let is_private = self.rules.private.iter().any(|private| is_within(folder, private));
        let right = match self.random.random_range(0..4) {
            0 => return self.add_member("household"),
            1 if !is_private => "--role guest --ttl 1h",
            2 if !is_private => "--role writer",
            _ => "--grant sys/*",
        };
        let name = self.token(&format!("{right} --prefix {folder}"));
        self.rules.grants.push((name, folder));
    }

    fn end_person(&mut self) {
        let name = if self.random.random() {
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
        let (subject, folder) = (self.subject(), self.folder());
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
        let (name, role) =
            (self.person(), ["household", "parents"].choose(&mut self.random).unwrap());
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
                let (subject, folder) = (self.subject(), self.folder());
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
        // The plain copies of its exclusive grants have other ids.
        self.given.retain(|(_, (_, other))| *other != folder);
    }

    fn plant(&mut self) {
        let folder = self.folder();
        self.plant_in(folder);
    }

    /// The name and the content have a marker each, because a request may know the name.
    fn plant_in(&mut self, folder: &str) {
        let number = self.planted.len();
        let (path, text) = (format!("{folder}/{}", marker(number)), marker(number + 1));
        if folder.starts_with("/readings") || self.random.random() {
            let time_us = if self.random.random() { now_us() } else { 1 };
            self.does(format!("kv put {path} {}", reading(&text, time_us)));
        } else {
            eprintln!("  capsule put {path}");
            self.home.file(&path, &text);
            let metadata = json!({"entry": path, "namespace": "notes", "fields": {"about": text}});
            self.home.call("action:vdfs.update_metadata.v1", metadata);
            self.home.call(
                "action:vdfs.write_sidecar.v1",
                json!({"entry": path, "name": "text", "data": text}),
            );
        }
        let planted =
            || Planted { path: path.clone(), is_present: true, witnesses: BTreeSet::new() };
        self.planted.extend([planted(), planted()]);
    }

    fn delete(&mut self) {
        let Planted { path, is_present, .. } = self.planted.choose(&mut self.random).unwrap();
        if *is_present && self.random.random() {
            let path = path.clone();
            eprintln!("  delete {path}");
            self.home.call("action:vdfs.delete_entry.v1", json!({"entry": path}));
            self.planted.iter_mut().for_each(|it| it.is_present &= it.path != path);
        }
    }

    fn note_witnesses(&mut self) {
        for planted in self.planted.iter_mut().filter(|it| it.is_present) {
            let readers = self.rules.people.iter().filter(|it| self.rules.reads(it, &planted.path));
            planted.witnesses.extend(readers.cloned());
        }
    }

    fn check(&self) {
        let rules = &self.rules;
        for (name, finds) in self.probe(|probe| probe.read()) {
            self.assert_within(name, &finds, |it| {
                it.witnesses.contains(name) || rules.holds(name, &it.path)
            });
            for (number, Planted { path, is_present, .. }) in self.planted.iter().enumerate() {
                let is_due = *is_present && rules.reads(name, path);
                assert!(!is_due || finds.contains_key(&number), "{name} does not find {path}");
            }
        }
        self.check_access();
        // An undelete by one person brings the past to the others.
        for (name, finds) in self.probe(|probe| probe.act()) {
            self.assert_within(name, &finds, |_| true);
        }
    }

    fn assert_within(&self, name: &str, finds: &Finds, is_in_time: impl Fn(&Planted) -> bool) {
        for (number, request) in finds.iter().filter(|_| !self.rules.reads_log(name)) {
            let planted = &self.planted[*number];
            let path = &planted.path;
            assert!(self.rules.reads(name, path), "{name} sees the closed {path}: {request}");
            assert!(is_in_time(planted), "{name} sees {path} from before its right: {request}");
        }
    }

    /// `althing access` names the readers of the rules.
    fn check_access(&self) {
        for path in FOLDERS.map(|folder| format!("{folder}/file")) {
            let access = self.home.json(&format!("access {path}"));
            for (name, credentials) in &self.credentials {
                let subject = format!("key:{}", credentials["key"].as_str().unwrap());
                let mut rights = access["rights"].as_array().unwrap().iter();
                let is_named =
                    rights.any(|it| it["subject"] == subject && it["methods"][0] == "sys/get");
                assert_eq!(is_named, self.rules.reads(name, &path), "{name} at {path}");
            }
        }
    }

    fn probe(&self, work: fn(&mut Probe<'_>)) -> Vec<(&str, Finds)> {
        let operations = self.home.call("query:operation.list.v1", json!({}));
        let files = BTreeSet::from_iter(self.planted.iter().map(|it| it.path.as_str()));
        thread::scope(|scope| {
            let running = Vec::from_iter(self.credentials.iter().map(|(name, credentials)| {
                let folders = FOLDERS.into_iter().chain([""]);
                let mut probe = Probe {
                    user: &self.home.user,
                    hosts: ["address", "s3"].map(|listener| self.home.host(listener)),
                    name,
                    credentials,
                    operations: operations["operations"].as_array().unwrap(),
                    folders: folders
                        .map(|folder| (folder, self.rules.reads(name, folder)))
                        .collect(),
                    files: &files,
                    finds: Finds::new(),
                };
                scope.spawn(move || {
                    work(&mut probe);
                    (name.as_str(), probe.finds)
                })
            }));
            running.into_iter().map(|thread| thread.join().unwrap()).collect()
        })
    }
}
