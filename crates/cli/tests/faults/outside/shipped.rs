//! The extensions `photos` and `vault`, the limit of an extension's jobs, and `remove`.

use crate::{
    capsules::{Http, HttpClients as _, alone},
    extensions::ask,
};
use althing_harness::Machine;
use althing_testing::until;
use serde_json::{Value, json};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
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
async fn the_manifest_limits_open_jobs_and_remove_ends_all_but_the_entries() {
    let machine = alone(&[]).await;
    let (http, user) = (machine.http(), &machine.user);
    let (job, later) = (json!({"type": "sum"}), json!({"type": "sum", "start_in_us": 1_u64 << 40}));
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
    // The job of a person neither counts nor ends.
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

    // The jobs now belong to a key that the extension no longer uses.
    user.says(&["keys", "rotate"]);
    remove(&machine, "busy");
    let counts = ["queued", "delayed", "cancelled"].map(|state| jobs(&http, state).len());
    assert_eq!((counts, &jobs(&http, "queued")[0]["id"]), ([1, 0, 3], &json!(1)));
    assert_eq!((credentials(json!({"extension": "busy"})), credentials(json!({}))), (0, 1));
    assert!(!user.says(&["grants"]).contains("events_subscribe"));
    assert_eq!(http.keys("/.althing/nodes/extensions/"), 0, "no cursor stays");
    assert_eq!(user.says(&["kv", "get", "/busy/kept"]), "1");
}

#[tokio::test]
async fn photos_asks_once_for_each_picture_and_waits_at_its_limit() {
    let machine = alone(&[]).await;
    let http = machine.http();
    for path in
        ["/photos/2026/B%C3%A4ume%201.JPG", "/photos/a.txt", "/photos/done.png", "/other/a.jpg"]
    {
        http.put(path, b"bytes").ok();
    }
    http.put("/processed_photos/done.png.jpg", b"bytes").ok();
    install(&machine, "photos");
    until("the old picture has a job", async || !jobs(&http, "queued").is_empty()).await;
    let first = http.call("query:jobs.show.v1", json!({"id": 1}));
    assert_eq!(first["inputs"], json!(["/photos/2026/Bäume 1.JPG"]), "{first}");
    assert_eq!(first["folder"], "2026");

    for number in 0..32 {
        let ending = ["png", "heif", "jfif", "HIF", "unknown"][number % 5];
        let bytes: &[u8] = if ending == "unknown" { b"\xff\xd8\xff" } else { b"bytes" };
        http.put(&format!("/photos/{number}.{ending}"), bytes).ok();
    }
    let audit = || http.call("query:extension.audit.v1", json!({"name": "photos"})).to_string();
    until("photos waits", async || audit().contains("limits.jobs_max is 32")).await;
    assert_eq!(jobs(&http, "queued").len(), 32);
    http.remove("/photos/0.png");
    http.call("action:jobs.cancel.v1", json!({"id": 2}));
    until("the last picture has a job", async || jobs(&http, "queued").len() == 32).await;

    remove(&machine, "photos");
    assert!(jobs(&http, "queued").is_empty());
    install(&machine, "photos");
    until("the jobs are back", async || jobs(&http, "queued").len() == 32).await;
    assert_eq!(jobs(&http, "cancelled").len(), 1, "no picture has a second job");
}

#[tokio::test]
async fn vault_moves_marked_files_and_only_under_encryption() {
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
