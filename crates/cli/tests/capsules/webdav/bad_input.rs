//! Tests broken uploads, oversized XML, paths beyond the caller's rights, and markup in names and files.

use super::device::{Device, EXCLUSIVE, finish, house_with_file};
use althing_harness::House;
use serde_json::json;
use std::{io::Write, net::Shutdown};

#[test]
fn a_broken_upload_leaves_the_old_version_and_no_new_file() {
    let (house, ann) = house_with_file("old");
    for request in ["PUT /docs/a", "PUT /docs/new"] {
        for (mut upload, part) in [
            (ann.begin(request, &[], 8 << 20), "x".repeat(5 << 20)),
            (ann.begin_chunked(request, &[]), "4\r\nhalf\r\n".to_owned()),
        ] {
            upload.write_all(part.as_bytes()).unwrap();
            upload.shutdown(Shutdown::Write).unwrap();
            assert!(finish(upload, "").is_none_or(|status| status >= 400), "{request}");
        }
        for header in [
            "X-Expected-Entity-Length: 8",
            "X-Expected-Entity-Length: 2",
            "Content-Range: bytes 0-3/8",
        ] {
            let upload = ann.begin_chunked(request, &[header]);
            assert_eq!(finish(upload, "4\r\nhalf\r\n0\r\n\r\n"), Some(400), "{request}, {header}");
        }
    }
    assert_eq!(ann.does("GET /docs/a", &[], "").body, "old");
    assert_eq!(house.paths("/docs"), ["/docs/a"]);
    assert_eq!(house.json("file list --deleted")["versions"], json!([]));
}

#[test]
fn rclones_delete_after_a_failed_put_leaves_the_old_version() {
    const RCLONE: &str = "User-Agent: rclone/v1.60.1";
    let (house, ann) = house_with_file("old");
    let status = |request: &str| ann.send(request, &[RCLONE], "").status;
    // This member has seen nothing of a run whose put died with another.
    assert_eq!(status("DELETE /docs/a"), 403);

    house.put("/docs/b", "unwanted");
    assert_eq!(status("PROPFIND /docs/"), 207);
    let upload = ann.begin_chunked("PUT /docs/a", &[RCLONE, "X-Expected-Entity-Length: 8"]);
    assert_eq!(finish(upload, "4\r\nhalf\r\n0\r\n\r\n"), Some(400));
    assert_eq!(status("DELETE /docs/a"), 403);
    assert_eq!(ann.does("GET /docs/a", &[], "").body, "old");
    assert_eq!(status("DELETE /docs/b"), 204);
    assert_eq!(status("DELETE /docs/a"), 204);
}

#[test]
fn xml_has_limits_and_no_entities() {
    const FIND: &str = "<propfind xmlns='DAV:'><prop><x>@</x></prop></propfind>";
    const PATCH: &str =
        "<propertyupdate xmlns='DAV:'><set><prop><x>@</x></prop></set></propertyupdate>";
    let (house, ann) = house_with_file("old");
    house.user.write("local", "a file beside the node");
    let external = format!("SYSTEM 'file://{}'", house.user.path("local").display());
    let lock = EXCLUSIVE.replace("somebody", "@");
    for (method, template) in [("PROPFIND", FIND), ("PROPPATCH", PATCH), ("LOCK", lock.as_str())] {
        let status =
            |body: &[u8]| ann.send(&format!("{method} /docs/a"), &["Depth: 0"], body).status;
        let with = |content: &str| template.replace('@', content);
        let nested =
            |depth: usize| with(&format!("{}{}", "<a>".repeat(depth), "</a>".repeat(depth)));
        let entity = |value: &str| format!("<!DOCTYPE x [<!ENTITY e {value}>]>{}", with("&e;"));
        for body in [
            nested(17),
            nested(9_000),
            with(&"<a/>".repeat(257)),
            with(&format!("<a xmlns='urn:{}'/>", "n".repeat(2 << 10))),
            with("<open>"),
            entity("'text'"),
            entity(&external),
        ] {
            assert_eq!(status(body.as_bytes()), 400, "{method} {body:.200}");
        }
        assert_eq!(status(&crate::from_windows(&entity("'text'"))), 400, "{method} in UTF-16");
        assert_eq!(status(with(&" ".repeat(64 << 10)).as_bytes()), 413, "{method}");
        assert!(matches!(status(nested(2).as_bytes()), 200 | 207), "{method} within the limits");
    }
    assert_eq!(ann.send("PROPFIND /", &["Depth: infinity"], "").status, 403);
}

#[test]
fn no_path_or_destination_leaves_the_callers_rights() {
    let house = House::new();
    house.put("/home/kid/own", "own");
    let foreign = ["/docs/a", "/home/kid/büro/a", "/home/kidder/a"];
    foreign.iter().for_each(|path| house.put(path, "confidential"));
    house.says("private add /home/kid/büro local");
    house.says("token new kid --role household --prefix /home/kid --out kid");
    let made = house.json("--token-file kid password new laptop");
    let kid = Device::signing_in(&house.user, "kid", made["password"].as_str().unwrap());
    kid.does("COPY /home/kid/own /home/kid/copy", &[], "");
    let before = house.paths("/");

    for folder in [
        "/docs",
        "//docs",
        "/home/kidder",
        "/home/kid/b%C3%BCro",
        "/home/kid/bu%CC%88ro",
        "/home/kid/./b%C3%BCro",
        "/home/kid/../../docs",
        "/home/kid/%2e%2e/%2E%2E/docs",
        "/home/kid/..%2F..%2Fdocs",
        "/home/kid/%00",
        "/home/kid/%FF",
        "/../v1/capsules/docs",
        "/.althing/nodes",
    ] {
        for (request, body) in [
            ("GET @/a", ""),
            ("PROPFIND @/a", ""),
            ("PUT @/a", ""),
            ("DELETE @/a", ""),
            ("DELETE @/", ""),
            ("MKCOL @/new", ""),
            ("LOCK @/a", EXCLUSIVE),
            ("COPY @/a /home/kid/taken", ""),
            ("MOVE @/a /home/kid/taken", ""),
            ("COPY /home/kid/own @/a", ""),
            ("MOVE /home/kid/own @/new", ""),
        ] {
            let request = request.replace('@', folder);
            let reply = kid.send(&request, &[], body);
            assert!(matches!(reply.status, 400 | 403 | 404 | 409), "{request}: {}", reply.head);
        }
    }
    for destination in ["/v1/capsules/home/kid/b", "/davx/home/kid/b", "b", ""] {
        let reply = kid.send("MOVE /home/kid/own", &[&format!("Destination: {destination}")], "");
        assert_eq!(reply.status, 400, "{destination}");
    }
    assert_eq!(house.paths("/"), before);
    for path in foreign {
        assert_eq!(house.says(&format!("file get {path}")), "confidential");
    }
}

#[test]
fn a_request_for_a_folder_spares_the_private_one_inside() {
    let (house, ann) = house_with_file("shared");
    house.put("/docs/mine/diary", "confidential");
    house.says("private add /docs/mine local");
    for request in
        ["COPY /docs/ /copy/", "MOVE /docs/ /moved/", "MOVE /copy/ /docs/", "DELETE /docs/"]
    {
        let reply = ann.send(request, &[], "");
        assert!(reply.status < 500 && !reply.body.contains("diary"), "{request}: {}", reply.body);
        let mut diaries = [house.paths("/"), house.paths("/docs/mine")].concat();
        diaries.retain(|path| path.ends_with("diary"));
        diaries.dedup();
        assert_eq!(diaries, ["/docs/mine/diary"], "{request}");
    }
}

#[test]
fn names_stay_text_and_stored_pages_never_run() {
    const MARKUP: &str = "/docs/%3Cscript%3E%26%22";
    let (_house, ann) = house_with_file("old");
    let missing = ann.send(&format!("GET {MARKUP}"), &[], "");
    assert_eq!(missing.status, 404);
    assert!(missing.header("content-type").starts_with("text/plain"));

    for extension in ["html", "svg", "xhtml"] {
        ann.does(&format!("PUT {MARKUP}.{extension}"), &[], "<script>alert(1)</script>");
        for headers in [&[][..], &["Range: bytes=0-"][..]] {
            let reply = ann.send(&format!("GET {MARKUP}.{extension}"), headers, "");
            assert_eq!(reply.body, "<script>alert(1)</script>");
            let policy = reply.header("content-security-policy");
            assert!(policy.starts_with("sandbox; default-src 'none'"), "{policy}");
            assert_eq!(reply.header("x-content-type-options"), "nosniff");
        }
    }
    ann.lock(&format!("{MARKUP}.html"));
    let listing = ann.send("PROPFIND /docs/", &["Depth: 1"], "").body;
    assert!(listing.contains("%3Cscript") && !listing.contains("<script"), "{listing}");
    assert!(!ann.does("GET /docs/", &[], "").body.contains("<script"));
}
