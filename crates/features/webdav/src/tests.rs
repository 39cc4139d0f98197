//! Tests single requests, above all the malformed ones.

use crate::{
    Admitted, Agent,
    drive::Drive,
    files::{Activity, Device, Files},
    probe, refuse,
    service::answer,
};
use althing_capsules::{Body, body_of};
use althing_protocol::Error;
use althing_test_host::{OWNER, TestHost, TestNode, context};
use althing_vdfs::Tree;
use futures::{FutureExt, StreamExt, future, stream};
use http::{HeaderMap, HeaderValue, Method, Request};
use std::sync::Arc;
use tokio::sync::Semaphore;

/// A node with the file `/d/a`.
struct Server {
    drive: Drive,
    activity: Arc<Activity>,
    _node: TestNode,
}

impl Server {
    async fn start() -> Arc<Self> {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.storing_capsules().await;
        let drive =
            Drive { tree: Tree::new(&capsules), capsules, context: context(&node.realm, OWNER) };
        let server = Arc::new(Self { drive, activity: Arc::default(), _node: node });
        server.send("MKCOL /d", "", 201).await;
        server.send("PUT /d/a", "old", 201).await;
        server
    }

    fn files(&self, agent: Agent) -> Files {
        let device = Device { name: "laptop".into(), agent, activity: Arc::clone(&self.activity) };
        Files::new(self.drive.clone(), device, None)
    }

    /// The value of the first `property` in the listing of `path`.
    async fn property(&self, path: &str, property: &str) -> Option<String> {
        let asking = "<propfind xmlns='DAV:'><prop><getlastmodified/><checksums xmlns='http://owncloud.org/ns'/>\
                      </prop></propfind>";
        let listing = self.send(&format!("PROPFIND {path}"), asking, 207).await;
        Some(listing.split_once(&format!(":{property}>"))?.1.split('<').next()?.to_owned())
    }

    /// Sends `METHOD PATH | HEADER | ...`, with the headers in Latin-1. Checks the status, and returns the body.
    async fn send(&self, head: &str, body: &str, status: u16) -> String {
        self.stream(head, body_of(body.into()), status).await
    }

    async fn stream(&self, text: &str, body: Body, status: u16) -> String {
        let mut lines = text.split(" | ");
        let (method, path) = lines.next().unwrap().split_once(' ').unwrap();
        let mut request = Request::builder().method(method).uri(format!("/dav{path}"));
        for line in lines {
            let (name, value) = line.split_once(": ").unwrap();
            request = request.header(name, Vec::from_iter(value.chars().map(|it| it as u8)));
        }
        let (head, ()) = request.body(()).unwrap().into_parts();
        let agent = Agent::of(&head.headers);
        self.activity.cleanups.note(&head);
        let permit = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
        let request =
            Admitted { head, body, permit, free_bytes: future::ready(Some(4_711)).boxed() };
        let answered = answer(self.files(agent), request).await;
        let (head, body) = answered.unwrap_or_else(|error| refuse(error, agent)).into_parts();
        let body = axum::body::to_bytes(body, usize::MAX).await.unwrap();
        let body = String::from_utf8(body.into()).unwrap();
        assert_eq!(head.status, status, "{text}: {body}");
        body
    }
}

#[tokio::test]
async fn bad_requests_leave_the_old_version() {
    let server = Server::start().await;
    for (head, status) in [
        ("PUT /d/a | x-expected-entity-length: 4", 400),
        ("PUT /d/a | x-expected-entity-length: 2", 400),
        ("PUT /d/a | content-range: bytes 0-2/9", 400),
        ("PATCH /d/a", 405),
        ("PUT /d/a | if: (<a:b", 400),
        ("PUT /d/a | if: ([\"])", 400),
        ("PUT /d/a | if-match: \"", 400),
        ("PUT /d/a | if: </dav/d/a> ([\"other\"])", 412),
        ("PUT /d/a | if-none-match: *", 412),
        ("PUT /d/a | oc-checksum: SHA1:c00dbbc9dadfbe1e232e93a729dd4752fade0abf", 400),
        ("PUT /d/a | oc-checksum: md5:", 400),
        ("PUT /d/x/%2e%2e/a", 400),
        ("PUT /d%2Fa", 400),
        ("PUT /d/a%0A", 400),
        ("PUT /d/a/b", 409),
        ("PUT /d", 405),
        ("PUT /.althing/x", 400),
        ("DELETE /", 403),
        ("DELETE /d/a/", 404),
        ("DELETE /d/a | if-match: \"other\"", 412),
        ("MOVE /d/a | destination: /dav/d/../b", 400),
        ("MOVE /d/a | destination: /davb", 400),
        ("MOVE /d/a | destination: /dav/", 403),
        ("MOVE /d | destination: /dav/d/a", 403),
    ] {
        server.send(head, "new", status).await;
    }
    let broken = body_of("new".into()).chain(stream::iter([Err(Error::invalid("broke off"))]));
    server.stream("PUT /d/a", broken.boxed(), 400).await;
    assert_eq!(server.send("GET /d/a", "", 200).await, "old");
}

#[tokio::test]
async fn a_condition_must_still_hold_after_the_upload() {
    let server = Server::start().await;
    let rival = Arc::clone(&server);
    let slow = stream::once(async move {
        rival.send("PUT /d/b", "first", 201).await;
        Ok(bytes::Bytes::from("second"))
    });
    server.stream("PUT /d/b | if-none-match: *", slow.boxed(), 412).await;
    assert_eq!(server.send("GET /d/b", "", 200).await, "first");
}

#[tokio::test]
async fn xml_and_depth_have_limits() {
    let server = Server::start().await;
    let asking = |props: &str| format!("<propfind xmlns='DAV:'><prop>{props}</prop></propfind>");
    for (body, status) in [
        (asking(&("<a>".repeat(15) + &"</a>".repeat(15))), 400),
        (asking(&"<a/>".repeat(255)), 400),
        (asking(&format!("<a xmlns='{}'/>", "n".repeat(2_048))), 400),
        (asking(&" ".repeat(64 << 10)), 413),
        (format!("<!DOCTYPE propfind [<!ENTITY e 'x'>]>{}", asking("&e;")), 400),
        ("<!-- nothing -->".into(), 400),
    ] {
        server.send("PROPFIND /d", &body, status).await;
    }
    server.send("PROPFIND /d | depth: infinity | x-litmus: 1", "", 403).await;
    assert!(
        server.send("PROPFIND /", &asking("<quota-available-bytes/>"), 207).await.contains("4711")
    );
}

#[tokio::test]
async fn names_times_and_ranges_come_back() {
    let server = Server::start().await;
    let path = "/d/%23%3F%25%3B%26%3C";
    server.send(&format!("PUT {path} | x-oc-mtime: 86400"), "01234", 201).await;
    server.send("PUT /d/late | x-oc-mtime: 999999999999999", "", 201).await;
    let date = "Sat, 03 Jan 1970 00:00:00 GMT";
    let update = format!(
        "<propertyupdate xmlns='DAV:'><set><prop><Win32LastModifiedTime xmlns='urn:schemas-microsoft-com:'>{date}\
         </Win32LastModifiedTime></prop></set></propertyupdate>"
    );
    server.send("PROPPATCH /d/a", &update, 207).await;
    let listing = server.send("PROPFIND /d", "", 207).await;
    assert!([path, date, "02 Jan 1970"].iter().all(|it| listing.contains(it)), "{listing}");
    for (header, status, content) in [
        ("range: bytes=1-2", 206, "12"),
        ("range: bytes=-2", 206, "34"),
        ("range: bytes=5-", 416, ""),
        ("range: bytes=0-0,2-2", 200, "01234"),
        ("range: bytes=0-18446744073709551615", 200, "01234"),
    ] {
        assert_eq!(server.send(&format!("GET {path} | {header}"), "", status).await, content);
    }
}

#[tokio::test]
async fn overwriting_a_folder_keeps_its_other_files() {
    let server = Server::start().await;
    server.send("MKCOL /e", "", 201).await;
    server.send("PUT /e/b", "moved", 201).await;
    server.send("MOVE /e/b | destination: /dav/d", "", 403).await;
    server.send("MOVE /e | destination: /dav/d | overwrite: F", "", 412).await;
    server.send("MOVE /e | destination: /dav/d", "", 204).await;
    server.send("PROPFIND /e", "", 404).await;
    assert_eq!(server.send("GET /d/a", "", 200).await, "old");
    assert_eq!(server.send("GET /d/b", "", 200).await, "moved");
}

#[tokio::test]
async fn a_folder_without_a_marker_outlives_its_last_file() {
    let server = Server::start().await;
    server.files(Agent::Other).delete_file("/d/", None).await.unwrap();
    server.send("DELETE /d/a", "", 204).await;
    server.send("PUT /d/a", "new", 201).await;
}

#[tokio::test]
async fn a_device_lists_its_own_spelling_and_cannot_delete_by_the_other() {
    let server = Server::start().await;
    server.send("MKCOL /d/%C3%A4", "", 201).await;
    server.send("PUT /d/%C3%BC", "old", 201).await;
    server.send("PUT /d/u%CC%88", "new", 204).await;
    server.send("MOVE /d/a | destination: /dav/d/a%CC%88/a", "", 201).await;
    let listing = server.send("PROPFIND /d", "", 207).await;
    for (stored, own) in [("/d/%C3%BC", "/d/u%CC%88"), ("/d/%C3%A4/", "/d/a%CC%88/")] {
        assert!(listing.contains(own) && !listing.contains(stored), "{listing}");
        server.send(&format!("DELETE {stored}"), "", 403).await;
        server.send(&format!("DELETE {own}"), "", 204).await;
    }
}

#[tokio::test]
async fn a_lock_taken_during_an_upload_stops_it_and_is_listed_as_text() {
    const LOCK: &str = "<lockinfo xmlns='DAV:'><lockscope><exclusive/></lockscope>\
        <locktype><write/></locktype><owner>&lt;b</owner></lockinfo>";
    let server = Server::start().await;
    let rival = Arc::clone(&server);
    let slow = stream::once(async move {
        rival.send("LOCK /d/a", LOCK, 200).await;
        Ok(bytes::Bytes::from("new"))
    });
    server.stream("PUT /d/a", slow.boxed(), 423).await;
    let listing = server.send("PROPFIND /d | user-agent: Microsoft-WebDAV", "", 207).await;
    assert_eq!(xmltree::Element::parse(listing.as_bytes()).unwrap().children.len(), 2);
    for part in [">/dav/d/<", "<D:owner>&lt;b<", "getcontentlength>3<", "Attributes>00000010<"] {
        assert!(listing.contains(part), "{part}: {listing}");
    }
}

#[tokio::test]
async fn only_a_date_from_the_node_identifies_a_version() {
    let server = Server::start().await;
    let date = server.property("/d/a", "getlastmodified").await.unwrap();
    server.send(&format!("GET /d/a | if-modified-since: {date}"), "", 304).await;
    server.send(&format!("GET /d/a | if-range: {date} | range: bytes=1-"), "", 206).await;
    let put = format!("PUT /d/a | x-oc-mtime: 1700000000 | if-unmodified-since: {date}");
    server.send(&put, "first", 204).await;

    let date = server.property("/d/a", "getlastmodified").await.unwrap();
    for time in [1_700_000_000, 1_600_000_000] {
        server.send(&format!("PUT /d/a | x-oc-mtime: {time}"), "other", 204).await;
        server.send(&format!("PUT /d/a | if-unmodified-since: {date}"), "blind", 412).await;
        for condition in ["if-modified-since", "range: bytes=1- | if-range"] {
            assert_eq!(
                server.send(&format!("GET /d/a | {condition}: {date}"), "", 200).await,
                "other"
            );
        }
    }
}

#[tokio::test]
async fn a_file_time_may_be_before_1970() {
    let server = Server::start().await;
    server.send("PUT /d/a | x-oc-mtime: -207878400", "scan", 204).await;
    let listed = server.property("/d/a", "getlastmodified").await;
    assert_eq!(listed.unwrap(), "Sat, 01 Jun 1963 00:00:00 GMT");
    assert_eq!(server.send("GET /d/a", "", 200).await, "scan");
    server.send("PUT /d/a | x-oc-mtime: 253402300799", "last", 204).await;
    assert!(server.property("/d/a", "getlastmodified").await.unwrap().contains("Dec 9999"));
}

#[tokio::test]
async fn checksums_follow_a_move_and_end_with_their_bytes() {
    const SHA1: &str = "SHA1:a9993e364706816aba3e25717850c26c9cd0d89d";
    const MD5: &str = "MD5:900150983cd24fb0d6963f7d28e17f72";
    let server = Server::start().await;
    for sent in [SHA1, MD5] {
        server.send(&format!("PUT /d/a | oc-checksum: {sent}"), "abc", 204).await;
    }
    server.send("MOVE /d/a | destination: /dav/d/b", "", 201).await;
    assert_eq!(server.property("/d/b", "checksum").await.unwrap(), format!("{SHA1} {MD5}"));
    server.send("PUT /d/b | oc-checksum: ADLER32:1", "abd", 204).await;
    assert_eq!(server.property("/d/b", "checksum").await, None);
}

#[tokio::test]
async fn keepass_saves_a_database_with_an_umlaut() {
    let server = Server::start().await;
    server.send("PUT /d/K%C3%B6.kdbx", "old", 201).await;
    server.send("PUT /d/K%C3%B6.kdbx.tmp", "new", 201).await;
    server.send("DELETE /d/K%C3%B6.kdbx", "", 204).await;
    server.send("MOVE /d/K%C3%B6.kdbx.tmp | destination: http://node/dav/d/Kä.kdbx", "", 400).await;
    server.send("MOVE /d/K%C3%B6.kdbx.tmp | destination: http://node/dav/d/Kö.kdbx", "", 201).await;
    assert_eq!(server.send("GET /d/K%C3%B6.kdbx", "", 200).await, "new");
}

#[tokio::test]
async fn a_mac_copies_an_icon_and_saves_although_it_has_forgotten_its_lock() {
    const MAC: &str = "user-agent: WebDAVFS/3.0.0";
    const LOCK: &str = "<lockinfo xmlns='DAV:'><lockscope><exclusive/></lockscope>\
        <locktype><write/></locktype></lockinfo>";
    let server = Server::start().await;
    server.send("PROPFIND /d/Icon%0D", "", 404).await;
    server.send("PUT /d/Icon%0D", "icon", 201).await;
    assert_eq!(server.send("GET /d/Icon%0D", "", 200).await, "icon");

    server.send(&format!("LOCK /d/a | {MAC}"), LOCK, 200).await;
    server.send("PUT /d/a", "another program's", 423).await;
    server.send(&format!("PUT /d/a | {MAC}"), "saved", 204).await;
}

#[test]
fn only_windows_finds_a_drive_at_the_top_and_a_mac_sees_no_outage_as_a_deletion() {
    for (agent, finds_drive, in_outage) in [
        ("DavClnt", true, 503),
        ("Microsoft-WebDAV-MiniRedir/10.0.22631", true, 503),
        ("gvfs/1.50.3", false, 503),
        ("WebDAVFS/3.0.0", false, 423),
    ] {
        let mut headers = HeaderMap::new();
        headers.insert("user-agent", HeaderValue::from_static(agent));
        assert_eq!(probe(&Method::OPTIONS, &headers).is_some(), finds_drive, "{agent}");
        assert_eq!(
            refuse(Error::unavailable("no leader"), Agent::of(&headers)).status(),
            in_outage
        );
    }
}

#[tokio::test]
async fn rclone_cannot_clean_up_an_upload_whose_size_has_changed() {
    const RCLONE: &str = "user-agent: rclone/v1.73.0 | authorization: Basic abc";
    let server = Server::start().await;
    for (path, stored, status) in [("/d/same", "new", 204), ("/d/resized", "resized", 403)] {
        server.send(&format!("PUT {path} | content-length: 3 | {RCLONE}"), "new", 201).await;
        server.send(&format!("PUT {path}"), stored, 204).await;
        server.send(&format!("PROPFIND {path} | {RCLONE}"), "", 207).await;
        server.send(&format!("DELETE {path} | {RCLONE}"), "", status).await;
    }
    server.send(&format!("DELETE /d/resized | {RCLONE}"), "", 204).await;
}
