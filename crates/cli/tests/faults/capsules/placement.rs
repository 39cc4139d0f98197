//! Tests that on-disk layout follows a placement program's decision, and that faulty programs never block a put.

use super::{
    MIB, noise,
    shards::{Part, parts},
};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine, package};
use althing_testing::until;
use serde_json::{Value, json};
use std::{collections::BTreeSet, fs, process::Command};
use wit_component::{ComponentEncoder, StringEncoding, embed_component_metadata};

/// Wasm snippets keyed by a folder's first letter. Each edits the result at offset 2,048, initially `replicate 2`: tag,
/// scheme at +4, `require` at +8, `spread-by` at +24, compression at +36, encryption at +38.
const FOLDERS: [(char, &str); 12] = [
    ('t', "unreachable"),
    ('l', "(loop $next (br $next))"),
    ('r', "(call $recurse)"),
    (
        'f',
        "(i32.store8 (i32.const 2048) (i32.const 1)) (i64.store (i32.const 2052) (i64.const 0x400000400))",
    ),
    ('5', "(i32.store8 (i32.const 2053) (i32.const 5))"),
    ('0', "(i32.store8 (i32.const 2053) (i32.const 0))"),
    ('p', "(i32.store (i32.const 2052) (i32.const 0x000301))"),
    // 2+1, spread by `room`.
    (
        's',
        "(i32.store (i32.const 2052) (i32.const 0x010201)) (i32.store8 (i32.const 2072) (i32.const 1)) (i64.store (i32.const 2076) (i64.const 0x400000400))",
    ),
    // Only on `room=loft`.
    ('o', "(i64.store (i32.const 2056) (i64.const 0x100000410))"),
    // LZ4 and ChaCha20.
    ('c', "(i32.store (i32.const 2084) (i32.const 0x02010201))"),
    // No compression, no encryption.
    ('n', "(i32.store (i32.const 2084) (i32.const 0x00010001))"),
    // One extra copy per previous call.
    ('m', "(i32.store8 (i32.const 2053) (global.get $calls))"),
];

/// Writes a placement program whose behaviour depends on the path's first letter, and returns its file path.
fn unruly(machine: &Machine) -> String {
    let case = |(letter, code): (char, &str)| {
        format!("(if (i32.eq (local.get $letter) (i32.const {})) (then {code}))", letter as u32)
    };
    let text = format!(
        r#"(module (memory (export "memory") 2)
            (data (i32.const 1024) "roomloft") (data (i32.const 1040) "\00\04\00\00\04\00\00\00\04\04\00\00\04\00\00\00")
            (global $free (mut i32) (i32.const 4096)) (global $calls (mut i32) (i32.const 0))
            (func $recurse (call $recurse))
            (func (export "cabi_realloc") (param i32 i32 i32) (param $bytes i32) (result i32)
                (global.get $free)
                (global.set $free (i32.and (i32.const -8) (i32.add (global.get $free) (i32.add (local.get $bytes) (i32.const 7))))))
            (func (export "decide") (param $path i32) (param i32 i64 i32 i32 i32 i32 i32 i32 i32 i32 i32) (result i32)
                (local $letter i32)
                (local.set $letter (i32.load8_u offset=1 (local.get $path)))
                (global.set $calls (i32.add (global.get $calls) (i32.const 1)))
                (i32.store8 (i32.const 2053) (i32.const 2))
                {} (i32.const 2048)))"#,
        FOLDERS.map(case).join("\n")
    );
    let mut module = wat::parse_str(text).unwrap();
    let mut worlds = wit_parser::Resolve::new();
    let world = include_str!("../../../../../wit/placement/world.wit");
    let id = worlds.push_str("world.wit", world).unwrap();
    let world = worlds.select_world(&[id], None).unwrap();
    embed_component_metadata(&mut module, &worlds, world, StringEncoding::UTF8).unwrap();
    let component = ComponentEncoder::default().module(&module).unwrap().encode().unwrap();
    machine.user.write("unruly.toml", "name = 'unruly'");
    let file = machine.user.path("unruly.wasm");
    fs::write(&file, component).unwrap();
    file.to_str().unwrap().to_owned()
}

/// Deploys `file`, and waits until each running machine can run it.
async fn deploy(cluster: &Cluster, file: &str) {
    let image = json!({"image": cluster.running().user.json(&["deploy", file])["image"]});
    for http in cluster.machines.iter().filter(|machine| machine.runs()).map(Machine::http) {
        let state = || http.call("query:image.status.v1", image.clone())["state"].clone();
        until("the machine has the image", async || state() != "absent").await;
    }
}

/// Applies the shipped placement program to `prefix`. An empty `scheme` lets the program choose.
pub(crate) async fn place(cluster: &Cluster, prefix: &str, scheme: &str) {
    deploy(cluster, package("placement").0.to_str().unwrap()).await;
    let args = if scheme.is_empty() { json!({}) } else { json!({"scheme": scheme}) };
    let policy = json!({"placement": {"program": "placement", "args": args}});
    cluster.running().http().set_policy(prefix, policy);
}

/// Runs `put`, and returns each machine's new files once `count` machines have each new chunk.
async fn written(cluster: &Cluster, count: usize, put: impl FnOnce()) -> Vec<Vec<Part>> {
    let all = || cluster.machines.iter().map(parts);
    let old: BTreeSet<_> = all().flatten().map(|part| part.chunk).collect();
    put();
    let mut new = Vec::new();
    until("each chunk lies on as many machines as it should", async || {
        new = all().collect::<Vec<_>>();
        new.iter_mut().for_each(|own| own.retain(|part| !old.contains(&part.chunk)));
        let files = |of: &Part| new.iter().flatten().filter(|part| part.chunk == of.chunk).count();
        new.iter().flatten().all(|part| files(part) == count)
    })
    .await;
    new
}

/// Returns the kinds of part stored on each machine, e.g. `copy` or `2+1.0`.
fn forms(written: &[Vec<Part>]) -> Vec<String> {
    let of = |own: &Vec<Part>| BTreeSet::from_iter(own.iter().map(|part| part.form.clone()));
    written.iter().map(|own| Vec::from_iter(of(own)).join(" ")).collect()
}

fn sorted(mut forms: Vec<String>) -> Vec<String> {
    forms.sort();
    forms
}

fn explain(machine: &Machine, path: &str) -> Value {
    machine.http().call("query:capsule.explain.v1", json!({"path": path}))
}

#[tokio::test]
async fn storage_follows_the_decision_and_no_program_blocks_a_put() {
    let room = |name| Machine::new(&[&format!("node.labels={{room=\"{name}\"}}")]);
    let mut machines = ["loft"; 3].map(room);
    let s3 = format!("{}:9000", machines[0].address);
    machines[0].set(&format!("s3.listen={s3}"));
    let cluster = Cluster::on(machines.into()).await;
    // An owner-assigned label overrides the node's own.
    let hall = json!({"id": 2, "given": {"room": "hall"}});
    cluster.machines[0].http().call("action:member.set.v1", hall);
    cluster.machines[0].http().put("/first", b"makes the keys").ok();
    cluster.machines[0].http().settle().await;
    deploy(&cluster, &unruly(&cluster.machines[0])).await;
    cluster.machines[0].http().set_policy("/", json!({"placement": "unruly"}));
    faults_give_the_default_and_a_warning(&cluster).await;
    constraints_and_packing_are_followed(&cluster).await;
    place(&cluster, "/films", "").await;
    the_decision_comes_before_the_first_chunk(&cluster).await;
    a_trial_changes_nothing(&cluster.machines[0]);
    parts_of_s3_lie_where_the_whole_will(&cluster, &s3).await;
}

async fn faults_give_the_default_and_a_warning(cluster: &Cluster) {
    let node = &cluster.machines[1];
    let http = cluster.machines[1].http();
    let faults = [
        ("/trap", "trapped"),
        ("/loop", "fuel"),
        ("/recursion", "stack"),
        ("/failure", "failed: room"),
        ("/5-copies", "5 nodes that keep chunks, but the realm has 3"),
        ("/0-copies", "no node would keep"),
        ("/parity-0", "without parity"),
        ("/shards-in-one-room", "\"room\", but the realm has 2"),
    ];
    for (path, words) in faults {
        let new = written(cluster, 3, || drop(http.put(path, path.as_bytes()).ok())).await;
        assert_eq!(forms(&new), ["copy"; 3], "{path}");
        assert_eq!(http.get(path).ok(), path.as_bytes());
        let explained = explain(node, path);
        let warning = explained["decided"]["warning"].as_str().unwrap();
        assert!(warning.starts_with("program unruly: ") && warning.contains(words), "{warning}");
        assert_eq!(explained["again"]["is_same"], true, "{explained}");
    }
    assert!(http.metric("placement_warnings_total") >= faults.len());
    assert!(node.log().matches("placement: using the default").count() < faults.len() / 2);
    assert!(node.user.says(&["file", "explain", "/loop"]).contains("the default applies"));
    // The program counts its calls, but each call has a fresh instance.
    for path in ["/memory/a", "/memory/b", "/memory/c"] {
        let new = written(cluster, 1, || drop(http.put(path, path.as_bytes()).ok())).await;
        assert_eq!(sorted(forms(&new)), ["", "", "copy"]);
    }
}

async fn constraints_and_packing_are_followed(cluster: &Cluster) {
    let http = cluster.machines[0].http();
    for path in ["/only-loft/a", "/only-loft/b", "/only-loft/c"] {
        let new = written(cluster, 2, || drop(http.put(path, path.as_bytes()).ok())).await;
        assert_eq!(forms(&new), ["copy", "", "copy"]);
    }
    http.set_policy("/chacha", json!({"placement": "unruly", "encryption": "none"}));
    http.set_policy("/none/open", json!({"placement": "unruly", "encryption": "none"}));
    // The same bytes each time: chunks with different compression or encryption must not be shared.
    let text = "a secret that repeats ".repeat(1_000);
    // A chunk's third and fourth bytes identify its compression and cipher.
    for (path, packing) in
        [("/zstd", [1, 1]), ("/chacha/a", [2, 2]), ("/none/a", [0, 1]), ("/none/open/a", [0, 0])]
    {
        let new = written(cluster, 2, || drop(http.put(path, text.as_bytes()).ok())).await;
        let stored = fs::read(&new.concat()[0].file).unwrap();
        assert_eq!(stored[2..4], packing, "{path}");
        let is_encrypted = packing[1] != 0;
        assert_eq!(String::from_utf8_lossy(&stored).contains("a secret"), !is_encrypted, "{path}");
        let stat = http.call("query:capsule.stat.v1", json!({"path": path}));
        assert_eq!(stat["capsule"]["encrypted"], is_encrypted, "{path}");
        assert!(http.get(path).ok() == text.as_bytes());
    }
}

async fn the_decision_comes_before_the_first_chunk(cluster: &Cluster) {
    let node = &cluster.machines[0];
    let http = cluster.machines[0].http();
    let user = &node.user;
    let size = 4 * MIB + 7;
    let file = user.path("film");
    fs::write(&file, noise(1, size)).unwrap();
    let named = ["file", "put", file.to_str().unwrap(), "/films/named"];
    let named = [&named[..], &["--type", "video/mp4", "--meta", "by=Ann & Bo"]].concat();
    let piped = || user.run_with(&["file", "put", "-", "/films/piped.mp4"], &noise(3, size)).code;
    let puts: [(&str, usize, &dyn Fn()); 3] = [
        ("/films/named", size, &|| drop(user.says(&named))),
        ("/films/http.mp4", size, &|| drop(http.put("/films/http.mp4", &noise(2, size)).ok())),
        ("/films/piped.mp4", 4 * MIB, &|| assert_eq!(piped(), 0)),
    ];
    for (seed, (path, seen, put)) in (1..).zip(puts) {
        let new = written(cluster, 3, put).await;
        assert_eq!(sorted(forms(&new)), ["2+1.0", "2+1.1", "2+1.2"], "{path}");
        assert!(cluster.machines[2].http().get(path).ok() == noise(seed, size));
        let explained = explain(node, path);
        let capsule = &explained["decided"]["facts"]["capsule"];
        assert_eq!(
            (&capsule["size"], &capsule["content_type"]),
            (&json!(seen), &json!("video/mp4"))
        );
        assert_eq!(explained["again"]["is_same"], true);
        assert_eq!(explained["now"]["layout"], explained["layout"]);
        // Member ids are 1-based machine indexes.
        let members = explained["layout"]["members"].as_array().unwrap().iter();
        for (index, member) in members.enumerate() {
            assert_eq!(forms(&new)[member.as_u64().unwrap() as usize - 1], format!("2+1.{index}"));
        }
    }
    let said = user.says(&["file", "explain", "/films/named"]);
    for words in ["erasure 2+1", "the same decision", "by=Ann & Bo", "room=hall", "shard 3 of 2+1"]
    {
        assert!(said.contains(words), "{said}");
    }
    let new = written(cluster, 3, || drop(http.put("/films/small.mp4", b"short").ok())).await;
    assert_eq!(forms(&new), ["copy"; 3]);
}

fn a_trial_changes_nothing(node: &Machine) {
    let (shipped, _) = package("placement");
    let test = |args: &[&str]| {
        let command = ["placement", "test", shipped.to_str().unwrap(), "--prefix", "/films"];
        node.user.run(&[&command[..], args].concat())
    };
    for (args, code, words) in [
        (&[][..], 0, "0 of 4 files would move"),
        (&["--arg", "scheme=3"], 0, "3 of 4 files would move"),
        (&["--arg", "scheme=3", "--limit", "1"], 0, "raise --limit"),
        (&["--arg", "scheme=4+2"], 1, "takes 6 nodes"),
    ] {
        let ran = test(args);
        assert!(ran.code == code && ran.out.contains(words), "{ran:?}");
    }
    assert_eq!(explain(node, "/films/named")["layout"]["stripe"], json!({"data": 2, "parity": 1}));
    let (.., refusal) =
        node.user.fails(&["placement", "test", package("relay").0.to_str().unwrap()]);
    assert!(refusal.contains("is not a placement program"), "{refusal}");
}

fn facts_stay_with_callers_that_may_see_them(node: &Machine) {
    let owner = node.http();
    let input = json!({"path": "/public/a"});
    owner.put("/marriage/divorce", b"papers").ok();
    owner.call("action:capsule.copy.v1", json!({"from": "/marriage/divorce", "to": "/public/a"}));
    let guest = node.guest(&["--grant", "sys/get", "--prefix", "/public"]);
    guest.try_call("query:capsule.explain.v1", input.clone()).refused(403, "members");
    node.user.says(&["grant", "guest", "sys/members"]);
    let shown = guest.call("query:capsule.explain.v1", input.clone());
    assert!(!shown.to_string().contains("divorce"), "{shown}");
    assert!(owner.call("query:capsule.explain.v1", input).to_string().contains("divorce"));
}

async fn parts_of_s3_lie_where_the_whole_will(cluster: &Cluster, address: &str) {
    let node = &cluster.machines[0];
    let bytes = noise(4, 5 * MIB);
    let token = node.user.json(&["token", "new", "camera", "--s3", "--role", "writer"]);
    let [access, secret] = ["access_key", "secret_key"].map(|key| token[key].as_str().unwrap());
    let s3 = |query: &str, args: &[&str]| {
        let mut curl = Command::new("curl");
        curl.args([
            "-si",
            "--fail-with-body",
            "--noproxy",
            "*",
            "--aws-sigv4",
            "aws:amz:us-east-1:s3",
        ]);
        curl.args([
            "-H",
            "x-amz-content-sha256: UNSIGNED-PAYLOAD",
            "-u",
            &format!("{access}:{secret}"),
        ]);
        let output = curl.args(args).arg(format!("http://{address}/films/s3?{query}")).output();
        let (output, text) = output.map(|it| (it.status, String::from_utf8(it.stdout))).unwrap();
        assert!(output.success(), "{text:?}");
        text.unwrap()
    };
    let between = |text: &str, start: &str, end: char| {
        text.split_once(start).unwrap().1.split(end).next().unwrap().to_owned()
    };
    let begun = s3("uploads=", &["-X", "POST", "-H", "content-type: video/mp4"]);
    let id = between(&begun, "<UploadId>", '<');
    let file = node.user.path("part");
    fs::write(&file, &bytes).unwrap();
    let new = written(cluster, 3, || {
        let sent = s3(&format!("partNumber=1&uploadId={id}"), &["-T", file.to_str().unwrap()]);
        let etag = between(&sent, "etag: ", '\r');
        let part = format!("<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>");
        let all = format!("<CompleteMultipartUpload>{part}</CompleteMultipartUpload>");
        s3(&format!("uploadId={id}"), &["-H", "content-type: text/xml", "--data", &all]);
    });
    assert_eq!(sorted(forms(&new.await)), ["2+1.0", "2+1.1", "2+1.2"]);
    assert_eq!(explain(node, "/films/s3")["decided"]["facts"]["capsule"]["size"], bytes.len());
    assert!(node.http().get("/films/s3").ok() == bytes);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn missing_program_is_reported_and_does_not_block_puts() {
    let mut node = Machine::new(&[]);
    node.start().await;
    let http = node.http();
    let user = &node.user;
    let set = |program| json!({"prefix": "/", "policy": {"placement": program}});
    http.try_call("action:policy.set.v1", set("unruly")).refused(404, "`althing deploy` adds it");
    user.deploy("relay");
    http.try_call("action:policy.set.v1", set("relay")).refused(400, "is not a placement program");
    user.says(&["deploy", &unruly(&node)]);
    http.call("action:policy.set.v1", set("unruly"));
    let warning = |node: &Machine, path: &str| {
        node.http().put(path, b"bytes").ok();
        assert_eq!(node.http().get(path).ok(), b"bytes");
        explain(node, path)["decided"]["warning"].as_str().unwrap_or_default().to_owned()
    };
    assert_eq!(warning(&node, "/memory"), "");
    facts_stay_with_callers_that_may_see_them(&node);
    user.says(&["disable", "unruly"]);
    assert!(warning(&node, "/memory-disabled").contains("althing enable unruly"));
    user.says(&["enable", "unruly"]);

    node.terminate();
    for folder in ["realm/blobs", "realm/cache"] {
        fs::remove_dir_all(node.data().join(folder)).unwrap();
    }
    node.start().await;
    assert!(warning(&node, "/memory-no-image").contains("is not on member 1"));
    let fetches = |node: &Machine| node.log().matches("others that answered").count();
    until("the node has asked for the image", async || fetches(&node) > 0).await;
    for _ in 0..4 {
        warning(&node, "/memory-no-image");
    }
    assert!(fetches(&node) < 4, "each put has asked for the image");
    let said = node.user.says(&["file", "explain", "/memory"]);
    assert!(said.contains("not possible: image"), "{said}");
    node.user.says(&["disable", "unruly"]);
    node.user.says(&["program", "remove", "unruly", "--yes"]);
    assert!(warning(&node, "/memory-removed").contains("is not in this realm"));
}
