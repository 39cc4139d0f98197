//! Model-based test: applies random file operations and faults to a real node and compares it with an in-memory map.
//!
//! Invariant: every acknowledged version can be read back, unless its folder has no trash or an owner destroyed it.
//! `ALTHING_MODEL_SEED` sets the first seed, and `ALTHING_MODEL_SECONDS` sets how long to keep trying further seeds.

mod faults;
mod node;

use crate::http::destination;
use node::Node;
use rand::{
    RngExt, SeedableRng,
    rngs::StdRng,
    seq::{IndexedRandom, SliceRandom},
};
use serde_json::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    time::Instant,
};

const PATHS: [&str; 6] =
    ["/docs/a", "/docs/b", "/docs/deep/c", "/photos/a", "/photos/b", "/scratch/a"];
/// A folder whose policy disables the trash.
const SCRATCH: &str = "/scratch/";
/// A file large enough to need a chunk list.
const VIDEO: (&str, Content) = ("/video", 14 << 20);
const STEPS_PER_FAULT: usize = 16;

/// File content, identified by a unique size that also seeds its bytes.
type Content = usize;

fn bytes(content: Content) -> Vec<u8> {
    let mut bytes = vec![0; content];
    blake3::Hasher::new().update(&content.to_le_bytes()).finalize_xof().fill(&mut bytes);
    bytes
}

#[derive(Clone, Default)]
struct Model {
    files: BTreeMap<String, Content>,
    trash: BTreeSet<(String, Content)>,
    /// Every content that each path has held. Destroying a path may also destroy deleted copies of these.
    history: BTreeSet<(String, Content)>,
}

impl Model {
    fn set(&mut self, path: &str, new: Option<Content>) {
        let old =
            self.files.remove(path).filter(|old| Some(*old) != new && !path.starts_with(SCRATCH));
        self.trash.extend(old.map(|old| (path.to_owned(), old)));
        if let Some(new) = new {
            self.trash.remove(&(path.to_owned(), new));
            self.history.insert((path.to_owned(), new));
            self.files.insert(path.to_owned(), new);
        }
    }
}

struct Run {
    node: Node,
    model: Model,
    random: StdRng,
    last_content: Content,
}

#[test]
fn each_acknowledged_version_can_be_read_back() {
    let number = |name| env::var(name).map_or(0, |text| text.parse::<u64>().unwrap());
    let begun = Instant::now();
    let mut seed = number("ALTHING_MODEL_SEED");
    loop {
        eprintln!("seed {seed}");
        Run::new(seed).play();
        if begun.elapsed().as_secs() >= number("ALTHING_MODEL_SECONDS") {
            return;
        }
        seed += 1;
    }
}

impl Run {
    fn new(seed: u64) -> Self {
        let node = Node::new();
        let mut model = Model::default();
        node.user.write("policy.yaml", "trash: off");
        node.json(&format!("policy set {SCRATCH} policy.yaml"));
        node.http("PUT", VIDEO.0, &bytes(VIDEO.1)).unwrap();
        model.set(VIDEO.0, Some(VIDEO.1));
        Self { node, model, random: StdRng::seed_from_u64(seed), last_content: 0 }
    }

    fn play(mut self) {
        let mut faults = faults::ALL;
        faults.shuffle(&mut self.random);
        for (name, fault) in faults {
            (0..STEPS_PER_FAULT).for_each(|_| self.step());
            eprintln!("  {name}");
            fault(&mut self);
            self.node.json("file gc");
            self.check();
        }
        for version in self.model.trash.clone() {
            self.undelete(version);
        }
    }

    fn step(&mut self) {
        let [path, other] = [(); 2].map(|()| *PATHS.choose(&mut self.random).unwrap());
        let Some(&content) = self.model.files.get(path) else { return self.put(path) };
        match self.random.random_range(0..16) {
            0..3 => self.put(path),
            3..6 => self.delete(path),
            6..10 if path != other => self.transfer(path, other, content),
            10 => self.ingest(),
            11 => drop(self.node.json("file gc")),
            12 => {
                self.node.json(&format!("file rm {path} --for-good"));
                self.model.files.remove(path);
                let of_path = self.model.history.iter().filter(|(old, _)| old == path);
                let mut gone = BTreeSet::from_iter(of_path.map(|(_, old)| *old));
                gone.retain(|old| self.model.files.values().all(|present| present != old));
                self.model.trash.retain(|(old, content)| old != path && !gone.contains(content));
                assert_eq!(self.node.run(&format!("file undelete {path}")).code, 3);
            }
            _ => {
                let all = Vec::from_iter(self.model.trash.clone());
                all.choose(&mut self.random)
                    .into_iter()
                    .for_each(|version| self.undelete(version.clone()));
            }
        }
    }

    fn new_content(&mut self) -> Content {
        self.last_content += self.random.random_range(1..4_000);
        self.last_content
    }

    fn put(&mut self, path: &str) {
        let content = self.new_content();
        match self.random.random_range(0..4) {
            0 => drop(self.node.http("PUT", path, &bytes(content)).unwrap()),
            1 => drop(self.node.s3("PUT", path, &bytes(content)).unwrap()),
            2 => {
                self.node.make_parents(path);
                self.node.dav("PUT", path, "", &bytes(content)).unwrap();
            }
            _ => assert_eq!(
                self.node.user.run_with(&["file", "put", "-", path], &bytes(content)).code,
                0
            ),
        }
        self.model.set(path, Some(content));
    }

    fn delete(&mut self, path: &str) {
        match self.random.random_range(0..6) {
            0 => drop(self.node.http("DELETE", path, &[]).unwrap()),
            1 => drop(self.node.s3("DELETE", path, &[]).unwrap()),
            2 => drop(self.node.json(&format!("file rm {path}"))),
            3 => drop(self.node.json(&format!("kv del {path} --key founder"))),
            4 => drop(self.node.dav("DELETE", path, "", &[]).unwrap()),
            _ => {
                self.node.json(&format!("kv put {path} text"));
                self.node.json(&format!("kv del {path}"));
            }
        }
        self.model.set(path, None);
    }

    fn transfer(&mut self, from: &str, to: &str, content: Content) {
        let command = *["cp", "mv", "mv", "mv --replace"].choose(&mut self.random).unwrap();
        let failure = if self.random.random() {
            let ran = self.node.run(&format!("file {command} {from} {to}"));
            (ran.code != 0).then_some(ran.err)
        } else {
            let method = if command == "cp" { "COPY" } else { "MOVE" };
            let overwrite = if command == "mv" { "overwrite: F\r\n" } else { "" };
            self.node.make_parents(to);
            self.node.dav(method, from, &(destination(to) + overwrite), &[]).err()
        };
        if command == "mv"
            && let Some(&present) = self.model.files.get(to)
        {
            return self.check_file(to, present);
        }
        assert_eq!(failure, None, "{command} {from} {to}");
        self.model.set(to, Some(content));
        if command != "cp" {
            self.model.files.remove(from);
            self.follow_versions(from, to, content);
        }
    }

    /// The moved file's own versions go along, and those of earlier files stay. Each must be at one of the two paths.
    fn follow_versions(&mut self, from: &str, to: &str, moved: Content) {
        let trash = self.node.json("file list --deleted");
        let has_left = |(path, content): &(String, Content)| {
            path == from && search(&trash, from, *content).is_none()
        };
        for (_, content) in Vec::from_iter(self.model.trash.extract_if(.., has_left)) {
            if content != moved {
                find(&trash, to, content);
                self.model.trash.insert((to.to_owned(), content));
                self.model.history.insert((to.to_owned(), content));
            }
        }
    }

    /// Ingests a local folder with one file replaced and another deleted, then runs one pass with that disk missing.
    fn ingest(&mut self) {
        const LINE: &str = "ingest nas --contents --prefix /scans --delete";
        let [nas, away] = ["nas", "nas-away"].map(|name| self.node.user.path(name));
        fs::create_dir_all(&nas).unwrap();
        let [replaced, deleted] = [(); 2].map(|()| self.random.random_range(0..4));
        for number in 0..4 {
            let path = format!("/scans/{number}");
            let file = nas.join(number.to_string());
            if number == deleted && fs::remove_file(&file).is_ok() {
                self.model.set(&path, None);
            } else if number == replaced || !file.exists() {
                let content = self.new_content();
                fs::write(file, bytes(content)).unwrap();
                self.model.set(&path, Some(content));
            }
        }
        self.node.json(LINE);
        fs::rename(&nas, &away).unwrap();
        self.node.user.write("nas/.DS_Store", "stray");
        assert_ne!(self.node.run(LINE).code, 0);
        fs::remove_dir_all(&nas).unwrap();
        fs::rename(away, nas).unwrap();
    }

    fn undelete(&mut self, (path, content): (String, Content)) {
        let trash = self.node.json("file list --deleted");
        let id = find(&trash, &path, content)["id"].as_str().unwrap();
        self.node.json(&format!("file undelete {path} --id {id} --replace"));
        self.model.set(&path, Some(content));
        self.check_file(&path, content);
        if let Some(name) = path.strip_prefix("/scans/") {
            fs::write(self.node.user.path("nas").join(name), bytes(content)).unwrap();
        }
    }

    fn check(&self) {
        self.model.files.iter().for_each(|(path, content)| self.check_file(path, *content));
        let trash = self.node.json("file list --deleted");
        self.model.trash.iter().for_each(|(path, content)| _ = find(&trash, path, *content));
    }

    fn check_file(&self, path: &str, content: Content) {
        let read = match content % 2 {
            0 => self.node.http("GET", path, &[]),
            _ => self.node.dav("GET", path, "", &[]),
        };
        let read = read.unwrap_or_else(|answer| panic!("{path} is lost: {answer}"));
        assert!(read == bytes(content), "{path} has version {}, not {content}", read.len());
    }
}

fn search<'a>(trash: &'a Value, path: &str, content: Content) -> Option<&'a Value> {
    let mut versions = trash["versions"].as_array().unwrap().iter();
    versions.find(|it| it["path"] == path && it["size"] == content)
}

fn find<'a>(trash: &'a Value, path: &str, content: Content) -> &'a Value {
    search(trash, path, content)
        .unwrap_or_else(|| panic!("version {content} of {path} is not in the trash"))
}
