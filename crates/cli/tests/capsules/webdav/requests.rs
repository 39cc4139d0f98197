//! Tests ranges, conditions, chunked bodies and the free room.

use super::device::{finish, house_with_file};
use std::io::Read;

#[test]
fn a_range_returns_its_bytes_unless_the_file_has_changed() {
    // Long enough for several chunks.
    let text = (0..800_000).map(|number: u32| number.to_string()).collect::<String>();
    let size = text.len();
    let (house, ann) = house_with_file(&text);
    for (asked, range) in [
        ("0-0", 0..1),
        ("5-4500000", 5..4_500_001),
        ("4600000-", 4_600_000..size),
        ("4600000-99999999", 4_600_000..size),
        ("-7", size - 7..size),
    ] {
        let reply = ann.send("GET /docs/a", &[&format!("Range: bytes={asked}")], "");
        assert_eq!(reply.status, 206, "{asked}");
        let granted = format!("bytes {}-{}/{size}", range.start, range.end - 1);
        assert_eq!(reply.header("content-range"), granted);
        assert!(reply.body == text[range], "{asked}");
    }
    assert_eq!(ann.send("GET /docs/a", &[&format!("Range: bytes={size}-")], "").status, 416);

    let unchanged = format!("If-Range: {}", ann.does("HEAD /docs/a", &[], "").header("etag"));
    let resume = || ann.send("GET /docs/a", &["Range: bytes=1-2", &unchanged], "").body;
    assert_eq!(resume(), "12");
    house.put("/docs/a", "newer");
    assert_eq!(resume(), "newer");
    for ignored in ["0-18446744073709551615", "0-0,2-2", "x"] {
        assert_eq!(
            ann.does("GET /docs/a", &[&format!("Range: bytes={ignored}")], "").body,
            "newer"
        );
    }
}

#[test]
fn a_false_condition_changes_nothing() {
    let (house, ann) = house_with_file("old");
    let old = ann.does("HEAD /docs/a", &[], "").header("etag");
    let if_old = format!("If-Match: {old}");
    let new = ann.does("PUT /docs/a", &[&if_old], "new").header("etag");
    assert_eq!(ann.send("GET /docs/a", &[&format!("If-None-Match: {new}")], "").status, 304);
    assert_eq!(ann.does("GET /docs/a", &[&format!("If-None-Match: {old}")], "").body, "new");

    for condition in [
        if_old.as_str(),
        &format!("If: ([{old}])"),
        "If-None-Match: *",
        "If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT",
    ] {
        for request in ["PUT /docs/a", "DELETE /docs/a", "MOVE /docs/a /docs/b"] {
            assert_eq!(ann.send(request, &[condition], "").status, 412, "{request}, {condition}");
        }
    }
    for malformed in ["If: (", "If: ([\"])", "If-Match: \""] {
        assert_eq!(ann.send("PUT /docs/a", &[malformed], "").status, 400, "{malformed}");
    }
    assert_eq!(ann.send("PUT /docs/b", &["If-Match: *"], "").status, 412);
    assert_eq!(house.paths("/docs"), ["/docs/a"]);
    assert_eq!(house.says("file get /docs/a"), "new");
}

#[test]
fn a_condition_must_still_hold_when_the_upload_ends() {
    let (house, ann) = house_with_file("old");
    let if_old = format!("If-Match: {}", ann.does("HEAD /docs/a", &[], "").header("etag"));
    for (path, condition) in [("/docs/a", if_old.as_str()), ("/docs/b", "If-None-Match: *")] {
        let mut upload =
            ann.begin_chunked(&format!("PUT {path}"), &[condition, "Expect: 100-continue"]);
        // The node asks for the body only after its first check.
        let mut interim = [0; 25];
        upload.read_exact(&mut interim).unwrap();
        assert_eq!(String::from_utf8_lossy(&interim), "HTTP/1.1 100 Continue\r\n\r\n");
        house.put(path, "faster");
        assert_eq!(finish(upload, "4\r\nslow\r\n0\r\n\r\n"), Some(412), "{condition}");
        assert_eq!(house.says(&format!("file get {path}")), "faster");
    }
}

#[test]
fn a_chunked_body_is_stored_with_or_without_its_length() {
    let (house, ann) = house_with_file("old");
    for (path, headers) in [("/docs/b", &[][..]), ("/docs/c", &["X-Expected-Entity-Length: 5"][..])]
    {
        let upload = ann.begin_chunked(&format!("PUT {path}"), headers);
        assert_eq!(finish(upload, "2\r\nwh\r\n3\r\nole\r\n0\r\n\r\n"), Some(201));
        assert_eq!(house.says(&format!("file get {path}")), "whole");
    }
}

#[test]
fn a_member_sees_the_free_room() {
    const QUOTA: &str = "<propfind xmlns='DAV:'><prop><quota-available-bytes/></prop></propfind>";
    let (house, ann) = house_with_file("old");
    let disk = rustix::fs::statvfs(house.user.path("data")).unwrap();
    for request in ["PROPFIND /", "PROPFIND /docs/"] {
        let free = althing_harness::until("the node has measured its disk", || {
            let body = ann.send(request, &["Depth: 0"], QUOTA).body;
            body.split_once("quota-available-bytes")?
                .1
                .split(['>', '<'])
                .nth(1)?
                .parse::<u64>()
                .ok()
        });
        // Other tests fill and free the same disk.
        assert!((1 << 20..disk.f_blocks * disk.f_frsize).contains(&free), "{free}");
    }
}
