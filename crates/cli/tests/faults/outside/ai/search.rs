//! Labels, embeddings and search, with the real model.

use super::{CLASSIFY, install_without_grants, refuses, refuses_call, token};
use althing_ai::limits::{INDEX_ENTRIES_MAX, LABEL_BYTES_MAX, LABELS_MAX};
use althing_harness::{Machine, User};
use althing_vdfs::limits::{EMBEDDINGS_AT_ONCE_MAX, SIMILAR_ENTRIES_MAX};
use serde_json::{Value, json};

const SET: &str = "action:vdfs.set_embeddings.v1";
const SEARCH: &str = "query:vdfs.search_similar.v1";

pub(super) fn put(user: &User, path: &str, bytes: impl AsRef<[u8]>) {
    assert_eq!(user.run_with(&["file", "put", "-", path], bytes.as_ref()).code, 0);
}

pub(super) fn paths(user: &User, args: &[&str]) -> Vec<String> {
    let found = user.json(&[&["search"], args].concat());
    let results = found["results"].as_array().unwrap().iter();
    results.map(|result| result["entry"]["path"].as_str().unwrap().to_owned()).collect()
}

fn index(user: &User, args: &[&str]) -> (u64, u64) {
    let done = user.json(&[&["ai", "index"], args].concat());
    (done["indexed"].as_u64().unwrap(), done["unchanged"].as_u64().unwrap())
}

#[tokio::test]
async fn texts_and_entries_are_found_by_meaning() {
    let mut machine = Machine::new(&[]);
    machine.start().await;
    let user = &machine.user;
    refuses(user, &["ai", "embed", "bread"], "conflict", "`althing models install embeddings`");
    install_without_grants(user);
    embeddings_and_labels(user);
    put(user, "/open/1.txt", "The mechanic replaced the brake pads and the clutch.");
    put(user, "/open/2.txt", "Knead flour, yeast and water, then bake for an hour.");
    put(user, "/closed/3.txt", "The physician prescribed antibiotics for the infection.");
    assert_eq!(paths(user, &["car"]), [""; 0]);
    assert_eq!([index(user, &["/"]), index(user, &["/"])], [(3, 0), (0, 3)]);
    assert_eq!(paths(user, &["car repair", "--limit", "1"]), ["/open/1.txt"]);
    assert_eq!(paths(user, &["bread recipe"])[0], "/open/2.txt");
    assert_eq!(paths(user, &["--like", "/open/1.txt", "--in", "/open"]), ["/open/2.txt"]);
    grants_decide(user);
    an_embedding_follows_its_entry(user);
    odd_entries_do_not_stop_a_folder(user);
    callers_choose_texts(user);

    let before = user.json(&["search", "car repair"]);
    machine.kill();
    machine.start().await;
    assert_eq!(machine.user.json(&["search", "car repair"]), before);
    machine.user.says(&["models", "remove", "embeddings"]);
    refuses(&machine.user, &["search", "car repair"], "conflict", "not installed");
}

fn embeddings_and_labels(user: &User) {
    let made = user.json(&["ai", "embed", "This is an example sentence"]);
    let numbers: Vec<f64> = serde_json::from_value(made["embedding"].clone()).unwrap();
    assert!((numbers.iter().map(|n| n * n).sum::<f64>() - 1.0).abs() < 1e-4);
    // Reference values from ONNX Runtime with 32-bit weights. Its results with 8-bit weights differ by up to 0.018.
    let reference = [0.0677, 0.0635, 0.0487, 0.0793];
    assert!(numbers.iter().zip(reference).all(|(a, b)| (a - b).abs() < 0.025), "{numbers:?}");
    assert!(made["provider"] == "local" && made["model"] == "all-MiniLM-L6-v2");
    assert!(numbers.len() == 384 && made["truncated"] == false);
    assert_eq!(user.json(&["ai", "embed", &"a b ".repeat(200)])["truncated"], true);
    for (text, label) in [("Rye bread 3.40, milk 1.19", "food"), ("Flight to Oslo", "travel")] {
        let args = ["ai", "classify", text, "-l", "medicine", "-l", "food", "-l", "travel"];
        assert_eq!(user.json(&args)["result"]["label"], label);
    }
    let many: Vec<_> = (0..=LABELS_MAX).map(|number| number.to_string()).collect();
    let long = "x".repeat(LABEL_BYTES_MAX + 1);
    for labels in [json!([]), json!(many), json!(["a", "a"]), json!(["a", " "]), json!(["a", long])]
    {
        refuses_call(user, CLASSIFY, &json!({"text": "a", "labels": labels}), "invalid", "label");
    }
}

fn grants_decide(user: &User) {
    let file = token(user, "guest", &["sys/list", "--prefix", "/"]);
    let as_guest = |args: &[&'static str]| [args, &["--token-file", &file]].concat();
    let doctor = as_guest(&["a visit to the doctor", "--limit", "2"]);
    assert_eq!(paths(user, &doctor[..3])[0], "/closed/3.txt");
    assert_eq!(paths(user, &doctor), [""; 0]);
    let tokens = user.json(&["token", "list"]);
    let guest = tokens["tokens"].as_array().unwrap().iter().find(|token| token["name"] == "guest");
    let key = format!("key:{}", guest.unwrap()["key"].as_str().unwrap());
    user.says(&["grant", &key, "sys/get", "--prefix", "/open"]);
    // The hidden entry does not count towards the result limit.
    let seen = paths(user, &doctor);
    assert!(seen.len() == 2 && seen.iter().all(|path| path.starts_with("/open/")), "{seen:?}");
    refuses(user, &as_guest(&["search", "--like", "/closed/3.txt"]), "denied", "sys/get");
    let input = r#"{"entries": [{"entry": "/open/1.txt", "text": "spam"}]}"#;
    refuses(user, &as_guest(&["ops", "call", SET, input]), "denied", "sys/put");
}

fn an_embedding_follows_its_entry(user: &User) {
    user.says(&["file", "mv", "/open/1.txt", "/garage/1.txt"]);
    user.says(&["file", "rm", "/open/2.txt"]);
    assert_eq!(paths(user, &["car repair"]), ["/garage/1.txt", "/closed/3.txt"]);
    put(user, "/garage/1.txt", "Ann waters the roses; write to ann@example.org.");
    assert_eq!(user.json(&["search", "car repair"])["outdated"], 1);
    assert_eq!(index(user, &["/"]), (1, 1));
    assert_eq!(paths(user, &["gardening"])[0], "/garage/1.txt");
    // The existing embedding would leak words that the new policy redacts.
    let redact = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/transforms/redact.wasm");
    user.write(
        "policy.yaml",
        &format!("transform:\n  - name: private\n    image: file://{redact}\n"),
    );
    user.says(&["policy", "set", "/garage", user.path("policy.yaml").to_str().unwrap()]);
    assert_eq!(paths(user, &["gardening"]), ["/closed/3.txt"]);
    assert_eq!(index(user, &["/garage"]), (1, 0));
    assert_eq!(paths(user, &["gardening"])[0], "/garage/1.txt");
}

fn odd_entries_do_not_stop_a_folder(user: &User) {
    put(user, "/odd/empty.txt", "");
    put(user, "/odd/latin.txt", b"K\xe4se");
    put(user, "/odd/broken.pdf", "%PDF-1.4 and no more");
    put(user, "/odd/long.txt", "violin concert ".repeat(20_000));
    for number in 4..=INDEX_ENTRIES_MAX {
        put(user, &format!("/odd/{number}.bin"), [0, 0xff, 0, 0xfe, 0]);
    }
    user.says(&["kv", "put", "/odd/value", "The glacier melts"]);
    let done = user.json(&["ai", "index", "/odd"]);
    let unread = done["unread"].as_array().unwrap().iter().map(|unread| &unread["path"]);
    assert_eq!(unread.collect::<Vec<_>>(), ["/odd/broken.pdf", "/odd/latin.txt"], "{done}");
    assert_eq!(done["indexed"], INDEX_ENTRIES_MAX + 1);
    assert_eq!(index(user, &["/odd", "--values"]), (1, INDEX_ENTRIES_MAX as u64 + 1));
    assert_eq!(paths(user, &["ice and climate"])[0], "/odd/value");
    assert_eq!(paths(user, &["classical music"])[0], "/odd/long.txt");
}

fn callers_choose_texts(user: &User) {
    let entry = json!({"entry": "/odd/4.bin", "text": "Holiday at the beach"});
    user.says(&["ops", "call", SET, &json!({"entries": [entry]}).to_string()]);
    assert_eq!(index(user, &["/odd"]).0, 0);
    assert_eq!(paths(user, &["vacation by the sea"])[0], "/odd/4.bin");
    let many: Value = vec![entry.clone(); EMBEDDINGS_AT_ONCE_MAX + 1].into();
    refuses_call(user, SET, &json!({"entries": many}), "invalid", "entries");
    let absent = json!({"entries": [entry, {"entry": "/none", "text": "a"}]});
    refuses_call(user, SET, &absent, "not-found", "/none");
    refuses_call(user, SEARCH, &json!({"embedding": [1, 2]}), "invalid", "384");
    let input = json!({"text": "a", "limit": SIMILAR_ENTRIES_MAX + 1});
    refuses_call(user, SEARCH, &input, "invalid", "limit");
}
