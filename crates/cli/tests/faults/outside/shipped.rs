//! Tests the `photos` and `vault` extensions, per-extension job limits and `extension remove`.

use crate::{
    capsules::{Http, HttpClients as _, alone},
    extensions::ask,
};
use althing_harness::{Machine, words};
use althing_operations::text::encode_base64;
use althing_testing::until;
use serde_json::{Value, json};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const PHOTO: &[u8] = include_bytes!("../../capsules/media/1965.jpg");
const DISPATCH: &str = "action:jobs.dispatch.v1";

fn install(machine: &Machine, name: &str) {
    let package = format!("{ROOT}/target/extensions/{name}.wasm");
    machine.user.says(&["extension", "install", &package, "--grant", "all"]);
}

fn remove(machine: &Machine, name: &str) {
    machine.user.says(&["extension", "disable", name]);
    machine.user.says(&["extension", "remove", name, "--yes"]);
}

fn jobs(http: &Http, state: &str) -> Vec<Value> {
    let page = http.call("query:jobs.list.v1", json!({"state": state, "limit": 1000}));
    page["jobs"].as_array().unwrap().clone()
}

fn mark(http: &Http, path: &str) -> Value {
    let input = json!({"entry": path, "namespace": "vault", "fields": {"keep": true}});
    http.call("action:vdfs.update_metadata.v1", input)["id"].take()
}

#[test]
fn photos_and_vault_have_under_100_lines() {
    for name in ["photos", "vault"] {
        let source =
            std::fs::read_to_string(format!("{ROOT}/packages/extensions/{name}/src/lib.rs"));
        assert!(source.unwrap().lines().count() < 100, "{name}");
    }
}

#[tokio::test]
async fn manifest_limits_open_jobs_and_remove_cleans_up_everything_but_entries() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let user = &machine.user;
    let job = json!({"type": "sum"});
    let later = json!({"type": "sum", "start_in_us": 1_u64 << 40});
    let secret =
        json!({"name": "busy/key", "secret": "sesame", "receivers": ["https://127.0.0.1"]});
    let steps = [
        ask("action:jobs.dispatch_many.v1", &json!({"jobs": [job, job, job]})),
        ask(DISPATCH, &job),
        ask(DISPATCH, &later),
        ask(DISPATCH, &job),
        ask("action:jobs.cancel.v1", &json!({"id": 2})),
        ask(DISPATCH, &job),
        ask("action:jobs.retry.v1", &json!({"id": 2})),
        ask("action:credentials.store.v1", &secret),
        ask("action:kv.put.v1", &json!({"key": "/busy/kept", "value": "1"})),
    ];
    let operations = [DISPATCH, "action:jobs.cancel.v1", "action:jobs.retry.v1"];
    let operations =
        [&operations[..], &["action:credentials.store.v1", "action:kv.put.v1"]].concat();
    let manifest = json!({
        "topics": ["news"], "limits": {"jobs_max": 2}, "settings": {"init": steps},
        "grants": [{"operations": operations, "job_types": ["sum"], "path": "/busy", "reason": "To test."}],
    });
    // A user's job is neither counted against the limit nor cancelled on removal.
    http.call(DISPATCH, job);
    user.run_with(&["credentials", "store", "busy", "--for", "https://127.0.0.1"], b"a person's");
    let answers = http.probe("busy").install(manifest).logged("info");
    let kinds: Vec<_> =
        answers.iter().map(|one| one["error"]["kind"].as_str().unwrap_or("")).collect();
    assert_eq!(
        kinds,
        ["invalid", "", "", "exhausted", "", "", "exhausted", "", ""],
        "{answers:#?}"
    );
    assert!(answers[3]["error"]["retry_after_ms"].is_u64());
    let credentials = |input| {
        http.call("query:credentials.list.v1", input)["credentials"].as_array().unwrap().len()
    };
    assert_eq!(credentials(json!({"extension": "busy"})), 1);

    // After rotation, the jobs belong to the extension's old key.
    user.says(&["realm-keys", "rotate"]);
    remove(&machine, "busy");
    let counts = ["queued", "delayed", "cancelled"].map(|state| jobs(&http, state).len());
    assert_eq!((counts, &jobs(&http, "queued")[0]["id"]), ([1, 0, 3], &json!(1)));
    assert_eq!((credentials(json!({"extension": "busy"})), credentials(json!({}))), (0, 1));
    assert!(!user.says(&["grants"]).contains("events_subscribe"));
    assert_eq!(http.keys("/.althing/nodes/extensions/"), 0, "no cursor stays");
    assert_eq!(user.says(&["kv", "get", "/busy/kept"]), "1");
}

#[tokio::test]
async fn photos_stores_thumbnails_only_alongside_their_pictures() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let sidecar = |path: &str| {
        http.call("query:vdfs.list_sidecars.v1", json!({"entry": path}))["sidecars"][0].clone()
    };
    let has_thumbnail = |path: &str| sidecar(path)["size"].as_u64() > Some(0);
    for path in ["/photos/2026/B%C3%A4ume%201.JPG", "/other/a.jpg"] {
        http.put(path, PHOTO).ok();
    }
    http.put("/photos/0-damaged.heif", b"bytes").ok();
    http.put("/photos/0.txt", b"bytes").ok();
    install(&machine, "photos");
    until("the old picture has one", async || has_thumbnail("/photos/2026/Bäume 1.JPG")).await;
    http.put("/photos/new.unknown", PHOTO).ok();
    until("the new picture has one", async || has_thumbnail("/photos/new.unknown")).await;
    assert!(sidecar("/other/a.jpg").is_null() && sidecar("/photos/0.txt").is_null());
    assert_eq!(http.keys("/processed_photos/"), 0);

    http.put("/photos/new.unknown", b"\xff\xd8\xff").ok();
    until("the old content's is gone", async || !has_thumbnail("/photos/new.unknown")).await;
    assert!(!http.needs("extension-photos"));
}

#[tokio::test]
async fn exposed_legacy_thumbnails_are_reported_and_migrated() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let says = |line| machine.user.says(&words(line));
    let grant =
        json!({"operations": ["query:vdfs.*"], "path": "/processed_photos", "reason": "To test."});
    http.probe("photos").install(json!({"version": "0.1.0", "grants": [grant]}));
    for name in ["open.heic", "ann/private.jpg", "destroyed.jpg", "trashed.jpg"] {
        http.put(&format!("/photos/{name}"), b"bytes").ok();
        http.put(&format!("/processed_photos/{name}.jpg"), PHOTO).ok();
    }
    http.put("/processed_photos/mine.jpg", PHOTO).ok();
    http.put("/processed_photos/poster.png.jpg", &[1; 200_000]).ok();
    says("token new ann --role household");
    says("private add /photos/ann ann");
    says("file rm /photos/destroyed.jpg --for-good");
    says("file rm /processed_photos/trashed.jpg.jpg");
    until("the owner is told", async || http.needs("extension-photos")).await;

    assert!(says("media take-over --dry-run").contains("would take over 4 thumbnails"));
    assert_eq!(http.keys("/processed_photos/"), 5);
    says("media take-over --yes");
    assert_eq!(http.keys("/processed_photos/"), 2, "the results of other jobs stay");
    let trash = http.call("query:trash.list.v1", json!({"path": "/processed_photos"}));
    assert_eq!(trash["versions"], json!([]));
    let tile = http.call("query:media.thumbnail.v1", json!({"path": "/photos/open.heic"}));
    assert_eq!(tile["data_base64"], encode_base64(PHOTO));
    until("the problem is gone", async || !http.needs("extension-photos")).await;
}

#[tokio::test]
async fn vault_moves_marked_files_only_if_encryption_is_enabled() {
    const TEXT: &[u8] = b"the code of the safe is 4711";
    let machine = alone(&[]).await;
    let http = machine.http();
    let set = |prefix: &str, cipher: &str| {
        let policy = json!({"encryption": cipher, "compression": "none"});
        http.call("action:policy.set.v1", json!({"prefix": prefix, "policy": policy}));
    };
    let is_on_disk = || {
        let mut chunks = machine.files("capsules/chunks").into_iter().flat_map(std::fs::read);
        chunks.any(|chunk| chunk.windows(TEXT.len()).any(|bytes| bytes == TEXT))
    };
    let path_of =
        |id: &Value| http.call("query:vdfs.get_entry.v1", json!({"entry": id}))["path"].take();
    set("/documents", "none");
    set("/vault", "none");
    http.put("/documents/home/safe.txt", TEXT).ok();
    http.put("/documents/open.txt", b"open").ok();
    let safe = mark(&http, "/documents/home/safe.txt");
    assert!(is_on_disk());

    install(&machine, "vault");
    http.probe("vault").until_troubled("does not encrypt").await;
    assert_eq!(path_of(&safe), "/documents/home/safe.txt");
    set("/vault", "chacha20-poly1305");
    until("the file moves", async || http.keys("/vault/home/safe.txt") > 0).await;
    assert_eq!(path_of(&safe), "/vault/home/safe.txt");
    assert_eq!(http.get("/vault/home/safe.txt").ok(), TEXT);
    until("the plain chunk is gone", async || {
        http.gc();
        !is_on_disk()
    })
    .await;

    machine.user.says(&["kv", "put", "/documents/value", "plain"]);
    let value = mark(&http, "/documents/value");
    http.put("/documents/home/safe.txt", b"a second file").ok();
    let second = mark(&http, "/documents/home/safe.txt");
    until("the second file moves", async || http.keys("/vault/home/safe-2.txt") > 0).await;
    assert_eq!(path_of(&second), "/vault/home/safe-2.txt");
    assert_eq!(path_of(&value), "/documents/value");
    assert_eq!(http.get("/documents/open.txt").ok(), b"open");
}
