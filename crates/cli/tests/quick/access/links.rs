//! Tests that a shared link exposes the selected pictures but not their GPS locations.

use super::{Home, bearer, request};
use crate::http::signed;
use data_encoding::BASE64;
use serde_json::{Value, json};
use std::fs;

const PHOTO: &[u8] = include_bytes!("place.jpg");
/// 48° 51′, as encoded in the photo's Exif data.
const LATITUDE: &[u8] = b"\0\0\0\x30\0\0\0\x01\0\0\0\x33\0\0\0\x01";
const ISSUE: &str = "action:token.issue.v1";
const OWNER: &str = "data/callers/local.token";

fn latitude_at(file: &[u8]) -> Option<usize> {
    file.windows(LATITUDE.len()).position(|bytes| bytes == LATITUDE)
}

fn put_photo(home: &Home, path: &str) {
    fs::write(home.user.path("photo"), PHOTO).unwrap();
    home.does(&format!("file put photo {path}"));
}

fn get(home: &Home, name: &str, target: &str, headers: &str) -> Result<Vec<u8>, String> {
    let token = fs::read_to_string(home.user.path(name)).unwrap();
    let headers = bearer(token.trim()) + headers;
    request(home.host("address"), &format!("GET /v1/capsules{target}"), &headers, b"")
}

#[test]
fn guest_cannot_obtain_the_gps_position_or_a_hash_that_reveals_it() {
    let home = Home::new();
    let path = "/photos/a.jpg";
    put_photo(&home, path);
    home.issue(json!({"name": "gran", "role": "guest", "prefix": "/photos"}));
    let aunt = home.s3_token("aunt", "--role guest --prefix /photos");

    let shared = get(&home, "gran", path, "").unwrap();
    assert_eq!((shared.len(), latitude_at(&shared)), (PHOTO.len(), None));
    assert_eq!(get(&home, "gran", "/photos/a.jpg?raw=true", "").unwrap(), shared);
    let middle = latitude_at(PHOTO).unwrap() + 2;
    let range = format!("range: bytes={middle}-\r\n");
    assert_eq!(get(&home, "gran", path, &range).unwrap(), shared[middle..]);
    let headers = signed(&aunt, home.host("s3"), "GET", path);
    assert_eq!(request(home.host("s3"), "GET /photos/a.jpg", &headers, b"").unwrap(), shared);

    let piece = home.asks("gran", "query:capsule.read.v1", json!({"path": path}));
    let sidecar = json!({"entry": path, "name": "copy", "data_base64": BASE64.encode(PHOTO)});
    home.call("action:vdfs.write_sidecar.v1", sidecar);
    let listed = home.call("query:vdfs.list_sidecars.v1", json!({"entry": path}));
    let input = json!({"entry": path, "name": "copy", "writer": listed["sidecars"][0]["writer"]});
    let sidecar = home.asks("gran", "query:vdfs.read_sidecar.v1", input);
    for answer in [&piece, &sidecar] {
        assert!(answer.contains(&BASE64.encode(&shared)), "{answer}");
    }

    let original = &home.call("query:capsule.stat.v1", json!({"path": path}))["capsule"];
    let mut answers = vec![
        home.asks("gran", "query:capsule.stat.v1", json!({"path": path})),
        home.asks("gran", "query:capsule.list.v1", json!({"prefix": "/photos/"})),
        home.asks("gran", "query:vdfs.search.v1", json!({"path": "/photos", "text": "a.jpg"})),
        home.s3(&aunt, "GET /photos?list-type=2", "").unwrap(),
    ];
    let owner = home.s3_token("owner", "--role operator");
    let versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    home.s3(&owner, "PUT /photos?versioning=", versioning).unwrap();
    put_photo(&home, path);
    answers.push(home.s3(&aunt, "GET /photos?versions=", "").unwrap());
    assert!(answers.iter().all(|answer| answer.contains("a.jpg")), "{answers:?}");
    for answer in answers.iter().chain([&piece, &sidecar]) {
        for hash in [&original["hash"], &original["result"]["etag"]] {
            assert!(!answer.contains(&hash.as_str().unwrap()[..32]), "{answer}");
        }
    }

    home.does("grant gran sys/get|put --prefix /gran");
    home.refuses("as gran file cp /photos/a.jpg /gran/a.jpg", "has a position");
}

#[test]
fn gps_positions_require_owner_consent_or_another_grant() {
    let home = Home::new();
    put_photo(&home, "/photos/a.jpg");
    home.file("/photos/notes.txt", "What a view");
    home.file("/photos/walk/day", "<gpx><trkpt lat='48.8' lon='2.3'/></gpx>");
    home.issue(json!({"name": "ann", "role": "guest", "prefix": "/photos", "positions": true}));
    home.token("ben", "--role guest --prefix /photos --positions");
    let notes = home.does("token new gran --out gran --role guest --prefix /photos");
    assert!(notes.contains("cannot open /photos/walk/day: the file is a track"), "{notes}");
    assert_eq!(notes.matches("cannot open").count(), 1, "{notes}");
    let input = json!({"path": "/photos", "paths": ["/photos/a.jpg"]});
    assert_eq!(home.call("query:share.check.v1", input)["files"], json!([]));

    home.refuses("as gran file get /photos/walk/day", "its position cannot be removed");
    assert_eq!(get(&home, "gran", "/photos/notes.txt", "").unwrap(), b"What a view");
    home.does("grant gran sys/get --prefix /");
    for name in [OWNER, "ann", "ben", "gran"] {
        assert_eq!(get(&home, name, "/photos/a.jpg", "").unwrap(), PHOTO, "{name}");
        assert!(get(&home, name, "/photos/walk/day", "").is_ok(), "{name}");
    }
    // Making the folder private stops the broader grant from applying to it.
    home.does("private add /photos ann");
    home.token("late", "--grant sys/get|list|no_positions --prefix /photos");
    home.does("grant late sys/get --prefix /");
    assert!(get(&home, "gran", "/photos/a.jpg", "").is_err());
    assert_eq!(latitude_at(&get(&home, "late", "/photos/a.jpg", "").unwrap()), None);
}

#[test]
fn link_to_selected_files_does_not_reveal_other_files() {
    let home = Home::new();
    for name in ["a", "a-secret", "deep/b", "deep/secret", "secret/c", "whole/d"] {
        put_photo(&home, &format!("/photos/{name}"));
    }
    let paths = ["/photos/a", "/photos/deep/b", "/photos/whole/"];
    home.issue(json!({"name": "gran", "role": "guest", "prefix": "/photos", "paths": paths}));
    home.token("aunt", &format!("--role guest --prefix /photos --only {}", paths.join(" --only ")));
    for name in ["gran", "aunt"] {
        let top = home.json(&format!("as {name} file list /photos"));
        assert_eq!(top["folders"], json!(["/photos/deep/", "/photos/whole/"]));
        let all = home.json(&format!("as {name} file list /photos --recursive"));
        let listed: Vec<_> =
            all["capsules"].as_array().unwrap().iter().map(|it| &it["path"]).collect();
        assert_eq!(listed, ["/photos/a", "/photos/deep/b", "/photos/whole/d"]);
        assert_eq!(latitude_at(&get(&home, name, "/photos/a", "").unwrap()), None);
        for command in ["file get /photos/a-secret", "kv list /photos/", "file list /"] {
            home.refuses(&format!("as {name} {command}"), "lacks a grant");
        }
    }

    home.does("private add /photos/secret aunt");
    let link = |role: &str, paths: Value| json!({"name": "link", "role": role, "prefix": "/photos", "paths": paths});
    for (input, reason) in [
        (link("guest", json!([])), "choose 1 to 200"),
        (link("guest", json!(vec!["/photos/a"; 201])), "choose 1 to 200"),
        (link("guest", json!(["/photos2/a"])), "not in the shared folder"),
        (link("guest", json!(["/photos/secret/c"])), "reserves it for others"),
        (link("reader", json!(["/photos/a"])), "are for guests"),
    ] {
        let answer = home.asks(OWNER, ISSUE, input);
        assert!(answer.contains(reason), "{answer}");
    }
    home.refuses(
        "token new link --role reader --prefix /photos --only /photos/a",
        "are for guests",
    );
}
