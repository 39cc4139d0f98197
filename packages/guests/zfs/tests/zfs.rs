//! Tests the contract against a map-based model in an in-memory realm. Set `ZFS_SEEDS=1000` for a long run.

#![allow(clippy::unwrap_used)]

use althing_sdk::{
    serde_json::{Value, json},
    testing::Realm,
};
use std::collections::{BTreeMap, BTreeSet};
use zfs::{NAME_BYTES_MAX, PAGE_ITEMS_MAX, PATH_BYTES_MAX, PATHS_MAX, Zfs};

/// Maps file names to capsule ids.
type Files = BTreeMap<String, String>;

struct Pool {
    realm: Realm,
    /// The ids of the capsules at `/in/0`, `/in/1`, ...
    ids: Vec<String>,
    volumes: BTreeMap<String, Files>,
    random: u64,
}

impl Pool {
    fn new(seed: u64) -> Self {
        let mut realm = Realm::new();
        realm.capsules.grant("test", "/");
        let ids = (0..5).map(|n| realm.capsules.put(&format!("/in/{n}"), "x")).collect();
        Self { realm, ids, volumes: BTreeMap::new(), random: seed }
    }

    fn call(&mut self, method: &str, args: Value) -> Result<Value, String> {
        self.realm.apply::<Zfs>(method, &args.to_string())
    }

    fn ask(&mut self, method: &str, args: &Value) -> Value {
        self.realm.query::<Zfs>(method, &args.to_string()).unwrap()
    }

    /// Runs a paginated query and collects all items.
    fn all(&mut self, method: &str, mut args: Value) -> Vec<Value> {
        let mut items = Vec::new();
        loop {
            let page = self.ask(method, &args);
            items.extend(page["items"].as_array().unwrap().clone());
            let Some(next) = page.get("next") else { return items };
            args["after"] = next.clone();
        }
    }

    fn fill(&mut self, dataset: &str, files: usize) {
        let paths: Vec<_> = (0..files).map(|n| format!("/zfs/{dataset}/{n:06}")).collect();
        for paths in paths.chunks(PATHS_MAX) {
            self.call("put", json!({"capsule": "/in/0", "paths": paths})).unwrap();
        }
    }

    /// Frees all garbage, and returns how many calls that took.
    fn free(&mut self) -> u32 {
        (1..).find(|_| self.call("free", json!({})).unwrap()["freeing"] == false).unwrap()
    }

    /// Makes a call and returns the number of rows it changed.
    fn writes(&mut self, method: &str, args: Value) -> usize {
        let before = self.realm.db.clone();
        self.call(method, args).unwrap();
        let after = &self.realm.db;
        let keys: BTreeSet<_> = before.keys().chain(after.keys()).collect();
        keys.into_iter().filter(|key| before.get(*key) != after.get(*key)).count()
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) as usize % bound
    }

    /// Generates consecutive names, so that entire nodes are filled or emptied.
    fn names(&mut self) -> Vec<String> {
        let most = [3, 40, 900][self.below(3)];
        let first = self.below(1_500);
        (first..=first + self.below(most)).map(|n| format!("{:02}/é{n:04}", n / 100)).collect()
    }

    fn step(&mut self) {
        // A dash sorts before the slash, and a letter after it.
        let dataset = ["a", "a-b", "ab"][self.below(3)];
        let name = ["x", "y"][self.below(2)];
        let snapshot = format!("{dataset}@{name}");
        let (live, kept) =
            (self.volumes.get(dataset).cloned(), self.volumes.get(&snapshot).cloned());
        let (method, args, target, files) = match self.below(12) {
            0..=3 => return self.put(dataset),
            4..=5 => return self.remove(dataset),
            6 | 7 => {
                let args = json!({"dataset": dataset, "name": name});
                ("snapshot", args, snapshot, live.filter(|_| kept.is_none()))
            }
            8 => ("rollback", json!({"snapshot": snapshot}), dataset.to_owned(), kept),
            9 => {
                let clone = ["a", "a-b", "ab"][self.below(3)];
                let files = kept.filter(|_| !self.volumes.contains_key(clone));
                ("clone", json!({"snapshot": snapshot, "dataset": clone}), clone.to_owned(), files)
            }
            10 => return self.destroy(&snapshot),
            _ => return self.destroy(dataset),
        };
        assert_eq!(self.call(method, args).is_ok(), files.is_some(), "{method} {target}");
        self.volumes.extend(files.map(|files| (target, files)));
    }

    fn put(&mut self, dataset: &str) {
        let (names, capsule) = (self.names(), self.below(5));
        let paths: Vec<_> = names.iter().map(|name| format!("/zfs/{dataset}/{name}")).collect();
        self.call("put", json!({"capsule": format!("/in/{capsule}"), "paths": paths})).unwrap();
        self.call("move", json!({"from": paths[0], "to": format!("/zfs/{dataset}/moved")}))
            .unwrap();
        let files = self.volumes.entry(dataset.to_owned()).or_default();
        files.extend(names.iter().map(|name| (name.clone(), self.ids[capsule].clone())));
        let moved = files.remove(&names[0]).unwrap();
        files.insert("moved".into(), moved);
    }

    fn remove(&mut self, dataset: &str) {
        let names = self.names();
        let paths: Vec<_> = names.iter().map(|name| format!("/zfs/{dataset}/{name}")).collect();
        let removed = self
            .volumes
            .get_mut(dataset)
            .map_or(0, |files| names.iter().filter(|name| files.remove(*name).is_some()).count());
        assert_eq!(self.call("remove", json!({"paths": paths})), Ok(json!({"files": removed})));
    }

    fn destroy(&mut self, name: &str) {
        let has_snapshots = self.volumes.keys().any(|it| it.starts_with(&format!("{name}@")));
        let goes = !has_snapshots && self.volumes.remove(name).is_some();
        assert_eq!(self.call("destroy", json!({"name": name})).is_ok(), goes, "{name}");
    }

    fn check_list(&mut self) {
        let prefix =
            ["/zfs/", "/zfs/a", "/zfs/a/", "/zfs/ab/0", "/zfs/a@", "/zfs/a@x/"][self.below(6)];
        let delimiter = ["", "/", "b"][self.below(3)];
        let mut expected = BTreeMap::new();
        for (volume, files) in &self.volumes {
            for (name, id) in files.iter().filter(|_| volume.contains('@') == prefix.contains('@'))
            {
                let path = format!("/zfs/{volume}/{name}");
                let Some(rest) = path.strip_prefix(prefix) else { continue };
                match rest.find(delimiter).filter(|_| !delimiter.is_empty()) {
                    Some(at) => expected.insert(path[..=prefix.len() + at].to_owned(), json!(null)),
                    None => expected.insert(path, json!(id)),
                };
            }
        }
        let limit = if expected.len() < 50 { 1 } else { 200 };
        let listed =
            self.all("list", json!({"prefix": prefix, "delimiter": delimiter, "limit": limit}));
        let pair = |item: &Value| (item["path"].as_str().unwrap().to_owned(), item["id"].clone());
        assert_eq!(Vec::from_iter(listed.iter().map(pair)), Vec::from_iter(expected));
    }

    fn check_diff(&mut self) {
        let names = Vec::from_iter(self.volumes.keys().cloned());
        if names.is_empty() {
            return;
        }
        let (from, to) = (&names[self.below(names.len())], &names[self.below(names.len())]);
        let (old, new) = (&self.volumes[from], &self.volumes[to]);
        let differs = |name: &String| {
            let change = match (old.get(name), new.get(name)) {
                (None, _) => "added",
                (_, None) => "removed",
                (a, b) if a != b => "changed",
                _ => return None,
            };
            Some(json!({"name": name, "change": change}))
        };
        let all: BTreeSet<_> = old.keys().chain(new.keys()).collect();
        let expected: Vec<_> = all.into_iter().filter_map(differs).collect();
        assert_eq!(self.all("diff", json!({"from": from, "to": to, "limit": 150})), expected);
    }

    fn check_holds_and_sums(&mut self) {
        self.free();
        let named: BTreeSet<_> = self.volumes.values().flat_map(Files::values).cloned().collect();
        assert_eq!(BTreeSet::from_iter(self.realm.capsules.held("test").into_keys()), named);
        for dataset in self.all("datasets", json!({"limit": 1})) {
            let snapshots = self.all("snapshots", json!({"dataset": dataset["name"], "limit": 1}));
            for volume in snapshots.iter().chain([&dataset]) {
                let files = json!(self.volumes[volume["name"].as_str().unwrap()].len());
                assert_eq!((&volume["files"], &volume["bytes"]), (&files, &files));
            }
        }
    }
}

#[test]
fn random_calls_match_the_model_without_leaks() {
    for seed in 0..std::env::var("ZFS_SEEDS").map_or(3, |seeds| seeds.parse().unwrap()) {
        println!("seed {seed}");
        let mut pool = Pool::new(seed);
        for step in 0..80 {
            pool.step();
            pool.check_list();
            pool.check_diff();
            if step % 20 == 19 {
                pool.check_holds_and_sums();
            }
        }
        // A snapshot sorts after its dataset.
        pool.volumes.clone().keys().rev().for_each(|name| pool.destroy(name));
        pool.check_holds_and_sums();
        assert!(pool.realm.db.len() <= 1, "only the counter of nodes stays");
    }
}

#[test]
fn snapshot_clone_and_rollback_take_constant_writes() {
    let writes = |files| {
        let mut pool = Pool::new(0);
        pool.fill("a", files);
        let snapshot = pool.writes("snapshot", json!({"dataset": "a", "name": "x"}));
        let clone = pool.writes("clone", json!({"snapshot": "a@x", "dataset": "b"}));
        assert_eq!(pool.realm.capsules.held("test")[&pool.ids[0]], files as u64);
        pool.fill("a", files);
        [snapshot, clone, pool.writes("rollback", json!({"snapshot": "a@x"}))]
    };
    assert_eq!((writes(10), writes(3_000)), ([2, 2, 3], [2, 2, 3]));
}

#[test]
fn diff_does_not_load_shared_nodes() {
    let mut pool = Pool::new(0);
    pool.fill("a", 3_000);
    pool.call("snapshot", json!({"dataset": "a", "name": "x"})).unwrap();
    pool.call("remove", json!({"paths": ["/zfs/a/001500"]})).unwrap();
    let db = &mut pool.realm.db;
    let shared: Vec<_> = db.keys().filter(|key| key[0] == b'r').cloned().collect();
    assert!(shared.len() > 20);
    shared.iter().for_each(|key| drop(db.remove(&[b"n", &key[1..]].concat()).unwrap()));
    let changes = pool.all("diff", json!({"from": "a@x", "to": "a"}));
    assert_eq!(changes, [json!({"name": "001500", "change": "removed"})]);
}

#[test]
fn a_large_tree_takes_several_pages_to_compare_and_several_calls_to_free() {
    let mut pool = Pool::new(0);
    pool.fill("a", 20_001);
    pool.fill("b", 20_001);
    let page = pool.ask("diff", &json!({"from": "a", "to": "b"}));
    assert_eq!(page, json!({"items": [], "next": "019999"}));
    assert!(pool.ask("list", &json!({"prefix": "/zfs/"})).to_string().len() < 64 << 10);

    assert_eq!(pool.call("destroy", json!({"name": "a"})), Ok(json!({"freeing": true})));
    assert!(pool.free() > 5);
    pool.call("destroy", json!({"name": "b"})).unwrap();
    (0..5).for_each(|_| pool.fill("c", 1));
    assert!(pool.realm.capsules.held("test")[&pool.ids[0]] < 20_001, "a write frees too");
}

#[test]
fn a_write_happens_only_if_its_conditions_hold() {
    let mut pool = Pool::new(0);
    let id = pool.realm.capsules.put("/zfs/a/b", "new");
    let write = |revision: &Value| {
        let expect = [json!({"path": "/zfs/a/b", "revision": revision})];
        json!({"expect": expect, "put": ["/zfs/a/b"], "delete": []})
    };
    assert_eq!(pool.call("write", write(&json!(1))), Ok(json!({"succeeded": false})));
    assert_eq!(pool.call("write", write(&json!(0))), Ok(json!({"succeeded": true})));
    assert_eq!(pool.call("write", write(&json!(0))), Ok(json!({"succeeded": false})));
    let file = pool.ask("get", &json!({"path": "/zfs/a/b"}));
    assert_eq!((&file["id"], &file["size"]), (&json!(id), &json!(3)));
    assert_eq!(pool.call("write", write(&file["revision"])), Ok(json!({"succeeded": true})));
}

#[test]
fn invalid_input_is_rejected_with_a_reason() {
    let mut pool = Pool::new(0);
    pool.fill("a", 1);
    let put = |path: &str| ("put", json!({"capsule": "/in/0", "paths": ["/zfs/a/ok", path]}));
    for ((method, args), reason) in [
        (put("/photos/a"), "lies in no dataset"),
        (put("/zfs/a"), "lies in no dataset"),
        (put("/zfs//a"), "wants 1 to"),
        (put(&format!("/zfs/{}/a", "n".repeat(NAME_BYTES_MAX + 1))), "wants 1 to"),
        (put("/zfs/a@x/b"), "lies in a snapshot"),
        (put("/zfs/a/../b"), "has a control character, or a part"),
        (put(&format!("/zfs/a/{}", "n".repeat(PATH_BYTES_MAX))), "use at most"),
        (("put", json!({"capsule": "/in/none", "paths": ["/zfs/a/b"]})), "/in/none"),
        (("remove", json!({"paths": vec!["/zfs/a/b"; PATHS_MAX + 1]})), "name at most"),
        (("move", json!({"from": "/zfs/a/000000", "to": "/zfs/b/c"})), "another dataset"),
        (("move", json!({"from": "/zfs/a/none", "to": "/zfs/a/c"})), "does not exist"),
        (("snapshot", json!({"dataset": "a", "name": "x/y"})), "wants 1 to"),
        (("rollback", json!({"snapshot": "a"})), "wants DATASET@NAME"),
    ] {
        let refusal = pool.call(method, args).unwrap_err();
        assert!(refusal.contains(reason), "{refusal}");
    }
    let too_many = json!({"limit": PAGE_ITEMS_MAX + 1}).to_string();
    assert!(pool.realm.query::<Zfs>("datasets", &too_many).is_err());
    assert_eq!(pool.all("list", json!({"prefix": "/zfs/"})).len(), 1);
}
