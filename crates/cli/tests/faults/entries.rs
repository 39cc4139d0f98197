//! Tests entries, metadata and sidecars on a real node, covering kills, tokens and the capsule HTTP routes. See
//! `crates/host/vdfs` for the other entry tests.

use crate::capsules::{Http, HttpClients as _, alone, noise};
use althing_operations::text::{decode_base64, encode_base64};
use althing_vdfs::limits::{METADATA_BYTES_MAX, SIDECARS_MAX};
use serde_json::{Value, json};

const CREATE: &str = "action:vdfs.create_entry.input.v1";
const UPDATE: &str = "action:vdfs.update_metadata.v1";
const MOVE: &str = "action:vdfs.move_entry.v1";
const WRITE: &str = "action:vdfs.write_sidecar.v1";
const READ: &str = "query:vdfs.read_sidecar.v1";
const GET: &str = "query:vdfs.get_entry.v1";

impl Http {
    fn entry(&self, entry: impl Into<Value>) -> Value {
        self.call(GET, json!({"entry": entry.into()}))
    }

    fn sidecar(&self, entry: &str, name: &str) -> Vec<u8> {
        let mut input = json!({"entry": entry, "name": name, "offset": 0});
        let mut bytes = Vec::new();
        while !input["offset"].is_null() {
            let piece = self.call(READ, input.clone());
            bytes.extend(decode_base64("data", piece["data_base64"].as_str().unwrap()).unwrap());
            input["offset"] = piece["next"].clone();
        }
        bytes
    }

    pub(crate) fn keys(&self, prefix: &str) -> usize {
        self.call("query:kv.list.v1", json!({"prefix": prefix}))["items"].as_array().unwrap().len()
    }

    /// Fetches all pages and returns their paths, with `|` between pages.
    fn pages(&self, operation: &str, mut input: Value) -> String {
        let mut pages = Vec::new();
        loop {
            let page: althing_vdfs::EntryPage =
                serde_json::from_value(self.call(operation, input.clone())).unwrap();
            pages.push(
                page.entries
                    .into_iter()
                    .map(|entry| entry.path)
                    .chain(page.folders)
                    .collect::<Vec<_>>()
                    .join(" "),
            );
            let Some(next) = page.next else { return pages.join("|") };
            input["after"] = next.into();
        }
    }
}

#[tokio::test]
async fn id_metadata_and_sidecars_move_and_are_deleted_with_their_entry() {
    let mut machine = alone(&[]).await;
    let http = machine.http();
    http.put("/d/a", b"one").ok();
    let id = http.entry("/d/a")["id"].clone();
    http.call(MOVE, json!({"entry": id, "to": "/d/b"}));
    http.call(WRITE, json!({"entry": id, "name": "../x/.vdfs/y z", "data": "side"}));
    http.call(UPDATE, json!({"entry": id, "namespace": "n", "fields": {"f": "private words"}}));
    http.put("/d/b", b"two").ok();
    http.try_call(WRITE, json!({"entry": id, "name": "late", "if_revision": 1}))
        .refused(409, "revision");
    http.call("action:capsule.move.v1", json!({"from": "/d/b", "to": "/d/c"}));
    http.put("/d/a", b"other").ok();
    assert_ne!(http.entry("/d/a")["id"], id);
    assert_eq!(http.entry(id.clone())["path"], "/d/c");
    machine.kill();
    machine.start().await;
    http.gc();
    assert_eq!(http.entry(id.clone())["metadata"], json!({"n": {"f": "private words"}}));
    assert_eq!(http.sidecar("/d/c", "../x/.vdfs/y z"), b"side");
    for file in machine.files("realm") {
        assert!(
            !String::from_utf8_lossy(&std::fs::read(file).unwrap_or_default())
                .contains("private words")
        );
    }
    let list = http.call("query:capsule.list.v1", json!({"prefix": "/d/"}));
    assert_eq!((list["capsules"].as_array().unwrap().len(), &list["folders"]), (2, &json!([])));
    http.remove("/d/c");
    assert_eq!(http.keys("/d/"), 1);
    http.try_call(GET, json!({"entry": id})).refused(404, "does not exist");
}

#[tokio::test]
async fn writers_are_isolated_and_limited_to_their_grants() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let guest = machine.guest(&["--grant", "sys/get|put|list", "--prefix", "/open"]);
    http.call(CREATE, json!({"path": "/open/a"}));
    http.call(WRITE, json!({"entry": "/open/a", "name": "s", "data": "owner"}));
    let listed = guest.call("query:vdfs.list_sidecars.v1", json!({"entry": "/open/a"}));
    guest
        .put(listed["sidecars"][0]["path"].as_str().unwrap(), b"forged")
        .refused(400, "holds sidecars");
    guest
        .try_call(READ, json!({"entry": "/open/a", "name": "s"}))
        .refused(404, "set writer to key:");
    guest.call(WRITE, json!({"entry": "/open/a", "name": "s", "data": "guest"}));
    assert_eq!([&http, &guest].map(|caller| caller.sidecar("/open/a", "s")), [b"owner", b"guest"]);
    let hidden = http.call(CREATE, json!({"path": "/opener"}))["id"].clone();
    guest.try_call(GET, json!({"entry": hidden})).refused(403, "at its path");
    guest.try_call(MOVE, json!({"entry": "/open/a", "to": "/open/b"})).refused(403, "sys/delete");
    assert_eq!(guest.pages("query:vdfs.search.v1", json!({"path": "/open"})), "/open/a");
    http.try_call(GET, json!({"entry": "/.althing/nodes/keys"}))
        .refused(400, "choose another path");
}

#[tokio::test]
async fn maximum_size_entry_can_be_moved() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let large = noise(1, (2 << 20) + 3);
    http.call(CREATE, json!({"path": "/a"}));
    http.put("/a/.vdfs?upload=u&offset=0", &large[..2 << 20]).ok();
    let rest = json!({"path": "/a/.vdfs", "upload": "u", "offset": 2 << 20, "data_base64": encode_base64(&large[2 << 20..])});
    let size = &http.call("action:capsule.append.v1", rest)["offset"];
    for number in 0..SIDECARS_MAX {
        http.call(WRITE, json!({"entry": "/a", "name": number.to_string()}));
    }
    http.call(WRITE, json!({"entry": "/a", "name": "9", "upload": {"name": "u", "size": size}}));
    http.try_call(WRITE, json!({"entry": "/a", "name": "more"})).refused(409, "which is the limit");
    http.try_call(WRITE, json!({"entry": "/a", "name": "n".repeat(256)}))
        .refused(400, "1 to 255 bytes");
    let fields =
        |bytes: usize| json!({"entry": "/a", "namespace": "n", "fields": {"f": "x".repeat(bytes)}});
    http.try_call(UPDATE, fields(METADATA_BYTES_MAX)).refused(400, "a sidecar for more");
    http.call(UPDATE, fields(METADATA_BYTES_MAX - 14));
    http.call(MOVE, json!({"entry": "/a", "to": "/b"}));
    assert!(http.sidecar("/b", "9") == large);
    assert_eq!((http.keys("/a"), http.keys("/b")), (0, SIDECARS_MAX + 3));
    let beyond = http.call(READ, json!({"entry": "/b", "name": "9", "offset": u64::MAX}));
    assert_eq!(beyond["data_base64"], "");
}
