//! Tests datasets: the mounted `zfs` contract and `althing zfs`.

use althing_harness::House;
use std::{fs, process::Command};
use walkdir::WalkDir;

const LOUD: &str = "transform:\n  - name: loud\n    image: file://uppercase.wasm\n";

/// Deploys a prebuilt sample, so that tests do not wait for a build.
fn deploy_sample(house: &House, name: &str, program: &str) {
    for file in [format!("{name}.wasm"), format!("{name}.toml")] {
        house.take(&format!("target/guests/{file}"), &file);
    }
    house.says(&format!("deploy {name}.wasm --as {program}"));
}

pub(crate) fn with_datasets() -> House {
    let house = House::new();
    deploy_sample(&house, "zfs", "zfs");
    house.says("zfs list --yes");
    house
}

/// Returns the total size of all chunks on disk.
fn stored_bytes(house: &House) -> u64 {
    let files = WalkDir::new(house.user.path("data/capsules")).into_iter().flatten();
    files.flat_map(|file| file.metadata()).filter(|it| it.is_file()).map(|it| it.len()).sum()
}

#[test]
fn first_use_prompts_and_preserves_existing_programs_and_files() {
    let house = House::new();
    house.ends("zfs list", 2, "confirm with --yes");
    deploy_sample(&house, "counter", "zfs");
    house.ends("zfs list --yes", 5, "a program of its own");
    assert!(
        house.says("programs").contains("zfs") && !house.says("grants").contains("program:zfs")
    );

    house.says("disable zfs");
    house.says("program remove zfs --yes");
    deploy_sample(&house, "zfs", "zfs");
    house.put("/zfs/mine/a", "mine");
    house.ends("zfs list --yes", 5, "/zfs/mine/a");
    house.says("file mv /zfs/ /old-zfs/");
    house.ends("zfs list --yes", 0, "no datasets");
    house.says("zfs adopt /old-zfs/mine");
    assert_eq!(house.says("zfs get mine/a"), "mine");
    // Files in a mount are counted even though they have no keys.
    assert!(house.says("file status").contains("1 capsule"));
    deploy_sample(&house, "wc", "wc");
    house.says("grant program:wc sys/get --prefix /zfs");
    let count = ["call", "wc", "count", r#"{"path": "/zfs/mine/a"}"#, "--capsule", "/zfs/mine/a"];
    assert!(house.user.fails(&count).2.contains("lies in a mount"));

    house.says("disable zfs");
    house.ends("file list /", 0, "/zfs/");
    house.ends("file list /zfs", 5, "mount /zfs");
}

#[test]
fn files_of_datasets_and_snapshots_appear_in_the_main_tree() {
    let house = with_datasets();
    for path in
        ["/a/1", "/zfs-old/1", "/zz/1", "/zfs/p/d/1", "/zfs/p/d/2", "/zfs/p/e", "/zfs/p-2/f"]
    {
        house.put(path, path);
    }
    house.says("zfs snapshot p@one");
    let all = ["/a/1", "/zfs-old/1", "/zfs/p-2/f", "/zfs/p/d/1", "/zfs/p/d/2", "/zfs/p/e", "/zz/1"];
    assert_eq!(house.paths("/"), all);
    for pair in all.windows(2) {
        let page = house.json(&format!("file list -r / --limit 1 --after {}", pair[0]));
        assert_eq!(page["capsules"][0]["path"], pair[1]);
    }
    assert_eq!(house.json("zfs list p")["folders"][0], "/zfs/p/d/");

    house.says("zfs move p/d/1 p-2/");
    house.says("--key founder file cp /a/1 /zfs/p/e");
    house.says("--key founder file mv /zfs/p/d/2 /zfs/p/g");
    assert_eq!(house.says("zfs diff p@one"), "- d/1\n- d/2\nM e\n+ g\n");
    let token = String::from_utf8(house.read("data/callers/local.token")).unwrap();
    let url = format!("{}/v1/capsules/zfs/p@one/e", house.url);
    let curl = Command::new("curl").args(["-sf", "--oauth2-bearer", token.trim(), &url]).output();
    assert_eq!(curl.unwrap().stdout, b"/zfs/p/e");
    house.says("file cp /zfs/p@one/d/2 /a/2");
    assert_eq!(house.says("file get /a/2"), "/zfs/p/d/2");

    let revision = house.json("file stat /zfs/p/g")["capsule"]["revision"].as_u64().unwrap();
    let remove = |revision| {
        format!(
            r#"ops call action:capsule.remove.v1 {{"path":"/zfs/p/g","if_revision":{revision}}}"#
        )
    };
    house.ends(&remove(revision - 1), 5, "expected revision");
    house.says(&remove(revision));

    house.ends("zfs remove p@one/e", 2, "in a snapshot, which never changes");
    house.ends("file cp /a/1 /zfs/p@one/new", 2, "in a snapshot, which never changes");
    house.ends("file cp /a/1 /zfs/loose", 2, "holds only folders");
    house.ends("entry show /zfs/p/e", 2, "have no entries");
    house.says("zfs rollback p@one --yes");
    assert_eq!(house.paths("/zfs/p"), all[3..6]);
}

#[test]
fn dataset_paths_cannot_bypass_grants_or_policies() {
    let house = with_datasets();
    house.take("target/transforms/uppercase.wasm", "uppercase.wasm");
    house.user.write("loud.yaml", LOUD);
    house.says("policy set /p/loud loud.yaml");
    for path in ["/p/loud/a", "/p/private/a", "/p/open"] {
        house.put(path, "abc");
    }
    house.ends("zfs adopt /p", 5, "has a different policy");
    house.says("policy set /zfs/p/loud loud.yaml");
    house.says("zfs adopt /p");
    house.says("zfs snapshot p@one");
    house.says("zfs clone p@one q");
    house.says("grant local sys/get|list --prefix /zfs/p/private --exclusive");

    house.says("token new all --grant sys/get|list --prefix /zfs --out all.token");
    for volume in ["p", "p@one", "q"] {
        let get = format!("--token-file all.token zfs get {volume}/loud/a");
        assert_eq!(house.says(&get), "ABC");
        house.ends(&format!("{get} --raw"), 4, "sys/get_raw");
        assert_eq!(house.says(&format!("zfs get {volume}/loud/a --raw")), "abc");
    }
    for path in ["p/private/a", "p@one/private/a", "p@one/private/missing"] {
        house.ends(&format!("--token-file all.token zfs get {path}"), 4, "/zfs/p/private");
    }
    let listed = house.says("--token-file all.token zfs list -r p@one");
    assert!(listed.contains("/open") && !listed.contains("private"), "{listed}");

    house.says("token new one --grant sys/get|put --prefix /zfs/q --out one.token");
    house.says("--token-file one.token zfs put loud.yaml q/");
    house.ends("--token-file one.token zfs put loud.yaml p/", 4, "sys/put");
    house.ends("--token-file one.token zfs clone p@one r", 4, "zfs/clone");

    house.user.write("other.yaml", &LOUD.replace("loud", "other"));
    house.says("policy set /zfs/q other.yaml");
    house.ends("zfs get q/loud/a", 4, "different on-read transforms");
}

#[test]
fn a_snapshot_keeps_the_bytes_until_it_is_destroyed() {
    const SIZE: u64 = 1 << 20;
    let house = with_datasets();
    let bytes = house.random("big", SIZE as usize);
    house.says("file put big /p/");
    house.put("/p/taken", "old");
    house.put("/zfs/p/taken", "new");
    house.put("/p/tagged", "with a sidecar");
    house.says("sidecar put /p/tagged note paid");
    house.ends("zfs adopt /p", 5, "sidecars");
    house.ends("zfs adopt /p", 5, "/zfs/p/taken exists");
    assert_eq!(house.paths("/p"), ["/p/tagged", "/p/taken"]);
    house.says("file rm -r /p --yes");
    house.ends("zfs adopt /p", 0, "moved 0 files");
    assert_eq!(house.says("zfs get p/taken"), "new");

    house.says("zfs snapshot p@one");
    house.says("zfs remove -r p --yes");
    house.says("file empty-trash --yes");
    house.says("file gc");
    assert!((SIZE..2 * SIZE).contains(&stored_bytes(&house)));
    assert!(house.bytes("zfs get p@one/big") == bytes);

    house.ends("zfs rm -r p@one --yes", 2, "`althing zfs destroy` removes a snapshot");
    house.ends("zfs destroy p --yes", 8, "has the snapshot p@one");
    house.says("zfs destroy p --recursive --yes");
    house.says("file empty-trash --yes");
    house.says("file gc");
    assert!(stored_bytes(&house) < SIZE / 8);
}

/// Builds a contract that returns `answer` to every query, or loops forever if it is `None`.
fn hostile(answer: Option<&str>) -> Vec<u8> {
    let text = answer.unwrap_or_default().replace('"', "\\22");
    let length = answer.map_or(0, str::len);
    let work = if answer.is_some() { "" } else { "(loop br 0)" };
    let export = |name| {
        format!(
            r#"(func (export "{name}") (param "method" string) (param "args" (list u8))
                 (result (result (list u8) (error string)))
                 (canon lift (core func $i "run")
                   (memory (core memory $i "memory")) (realloc (core func $i "realloc"))))"#
        )
    };
    let component = format!(
        r#"(component
             (core module $m
               (memory (export "memory") 1)
               (data (i32.const 16) "{text}")
               (func (export "realloc") (param i32 i32 i32 i32) (result i32) i32.const 4096)
               (func (export "run") (param i32 i32 i32 i32) (result i32)
                 {work}
                 (i32.store (i32.const 4) (i32.const 16))
                 (i32.store (i32.const 8) (i32.const {length}))
                 i32.const 0))
             (core instance $i (instantiate $m))
             {} {})"#,
        export("apply"),
        export("query")
    );
    wat::parse_str(component).unwrap()
}

#[test]
fn the_node_refuses_a_mount_that_would_hide_files() {
    let house = House::new();
    house.put("/photos/1", "one");
    for signer in ["", "--key founder"] {
        house.ends(
            &format!("{signer} kv put /.althing/mounts/photos odd"),
            5,
            "a mount would hide",
        );
    }
    assert_eq!(house.paths("/"), ["/photos/1"]);
    house.says("kv put /.althing/mounts/photo odd");
}

#[test]
fn malicious_mount_does_not_affect_other_paths() {
    let house = House::new();
    house.put("/a/1", "one");
    house.says("kv put /.althing/mounts/odd odd");
    assert_eq!(house.paths("/"), ["/a/1"], "a mount without its program is empty");
    house.user.write("odd.toml", "name = \"odd\"\n");
    let foreign = format!(r#"{{"items":[{{"path":"/odd/b","id":"{}"}}]}}"#, "0".repeat(64));
    for (answer, reason) in [
        (None, "mount /odd"),
        (Some("[1"), "invalid response"),
        (Some(r#"{"items":[],"next":"on"}"#), "empty page"),
        (Some(r#"{"items":[{"path":"/odd/a/"}],"next":"on"}"#), "which is invalid"),
        (Some(r#"{"items":[{"path":"/odd/..","id":""}]}"#), "which is invalid"),
        (Some(foreign.as_str()), "holds no capsule"),
    ] {
        fs::write(house.user.path("odd.wasm"), hostile(answer)).unwrap();
        house.says("deploy odd.wasm");
        let ran = house.user.run(&["file", "list", "/odd"]);
        assert!(ran.code != 0 && ran.err.contains(reason), "{ran:?}");
        assert_eq!(house.json("file list /")["folders"], serde_json::json!(["/a/", "/odd/"]));
    }
}

#[test]
fn both_unicode_forms_lead_to_one_folder_of_a_dataset() {
    let house = with_datasets();
    house.put("/zfs/papers/Bu\u{308}ro/a", "text");
    house.put("/zfs/papers/Büro/b", "text");
    let stat = house.json("file stat /zfs/papers/Büro/b");
    assert_eq!(stat["capsule"]["path"], "/zfs/papers/Bu\u{308}ro/b");
    house.says("private add /zfs/papers/Büro role:parents");
    house.ends("file stat /zfs/papers/Bu\u{308}ro/a", 4, "reserves");
}
