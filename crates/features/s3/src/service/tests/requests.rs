//! Tests handling of hosts, query parameters and headers.

use super::*;
use rand::{RngExt, SeedableRng, rngs::StdRng};

#[tokio::test]
async fn virtual_hosted_requests_are_served_or_rejected() {
    let node = Node::start().await;
    node.put("photos.localhost:9000/docs/b.txt", "photo").await;
    node.put("/docs/b.txt", "letter").await;
    for url in ["/photos/docs/b.txt", "PHOTOS.s3.test/docs/b.txt", "photos.lan/photos/docs/b.txt"] {
        node.get(url).await.is(200, "photo");
    }
    for host in [
        "localhost",
        "s3.localhost",
        "s3.test",
        "photos.own.test",
        "files.unknown.lan",
        "[::1]:9000",
    ] {
        node.get(&format!("{host}/docs/b.txt")).await.is(200, "letter");
        node.get(&format!("{host}/")).await.is(200, "<Name>photos</Name>");
        for line in
            ["GET HOST/?list-type=2", "GET HOST/?delimiter=%2F", "PUT HOST/", "POST HOST/?delete"]
        {
            node.send(&line.replace("HOST", host), &[], "").await.is(400, "path style");
        }
    }
    node.get("photos.localhost/?list-type=2").await.is(200, "<Key>docs/b.txt</Key>");
    for line in ["GET HOST/docs/b.txt", "DELETE HOST/docs/b.txt", "GET HOST/", "GET HOST/?prefix=d"]
    {
        node.send(&line.replace("HOST", "photos.unknown.lan"), &[], "").await.is(400, "s3.domains");
    }
    node.get("/docs/b.txt").await.is(200, "letter");
}

#[tokio::test]
async fn only_a_well_formed_write_changes_an_object() {
    const PARAMETERS: &str = "partNumber=1 partnumber=1 uploadId=7 UploadId=7 uploadId uploads tagging Tagging acl \
        versionId=7 versionid=null retention legal-hold renameObject attributes delete cors x-id=UploadPart \
        part%4Eumber=2 +uploadId=7 X-Amz-Write-Offset-Bytes=3 x-amz-copy-source-range=bytes%3D0-1";
    const HEADERS: [(&str, &str); 11] = [
        ("content-range", "bytes 0-2/9"),
        ("if-match", "\"other\""),
        ("x-amz-copy-source-if-match", "\"other\""),
        ("x-amz-copy-source-range", "bytes=0-1"),
        ("x-amz-expected-bucket-owner", "1"),
        ("x-amz-if-match-size", "1"),
        ("x-amz-mfa", "1 2"),
        ("x-amz-object-lock-mode", "COMPLIANCE"),
        ("x-amz-rename-source", "box/source"),
        ("x-amz-server-side-encryption", "aws:kms"),
        ("x-amz-write-offset-bytes", "3"),
    ];
    let node = Node::start().await;
    node.put("/box/source", "copied").await;
    node.put("/box/a", "whole").await;
    let parameters: Vec<_> = PARAMETERS.split(' ').collect();
    let mut random = StdRng::seed_from_u64(1);
    let mut writes = 0;
    for _ in 0..400 {
        let method = ["PUT", "PUT", "DELETE", "POST", "GET"][random.random_range(..5_usize)];
        let parameter_count = random.random_range(0..3);
        let header_count = random.random_range(0..4) / 3;
        let query =
            (0..parameter_count).map(|_| parameters[random.random_range(..parameters.len())]);
        let line = format!("{method} /box/a?{}", Vec::from_iter(query).join("&"));
        let mut headers: Vec<_> =
            (0..header_count).map(|_| HEADERS[random.random_range(..HEADERS.len())]).collect();
        let is_copy = random.random_bool(0.3);
        headers.extend(is_copy.then_some(("x-amz-copy-source", "box/source")));
        headers.extend(random.random_bool(0.3).then_some(("x-amz-next-release", "on")));
        let reply =
            node.send(&line, &headers, if method == "PUT" && !is_copy { "part" } else { "" }).await;
        assert!(reply.status != 403 && reply.status != 500, "{line} {headers:?}: {reply:?}");
        let expected = match (parameter_count + header_count, method, is_copy) {
            (0, "PUT", false) => "part",
            (0, "PUT", true) => "copied",
            (0, "DELETE", false) => "NoSuchKey",
            _ => "whole",
        };
        let found = node.get("/box/a").await.body;
        assert!(found.contains(expected), "{line} {headers:?}: left {found}");
        if expected != "whole" {
            writes += 1;
            node.put("/box/a", "whole").await;
        }
    }
    assert!(writes > 10);
}

#[tokio::test]
async fn advisory_headers_are_ignored_and_others_honoured_or_rejected() {
    let node = Node::start().await;
    let hints =
        [("x-amz-object-annotation-directive", "EXCLUDE"), ("x-amz-request-payer", "requester")];
    node.send("PUT /box/a", &hints, "whole").await.is(200, "");
    for name in ["x-amz-grant-read", "x-amz-checksum-sha512", "x-amz-if-novel", "x-amz-acl"] {
        node.send("PUT /box/a", &[(name, "1")], "part").await.is(501, name);
    }
    for query in
        ["partNumber=1", "uploadId=1", "partNumber=1&uploadid=1", "x-id=PutObject&x-id=PutObject"]
    {
        node.send(&format!("PUT /box/a?{query}"), &[], "part").await.is(400, "InvalidArgument");
    }
    node.get("/box/a?partNumber=1").await.is(501, "partNumber");
    node.get("/box/a?fresh=1").await.is(200, "whole");
}

#[tokio::test]
async fn query_string_headers_are_treated_as_headers() {
    let node = Node::start().await;
    let put = async |url: &str, body: &str| {
        node.exchange(presigned(&format!("PUT {url}")), body, 4).await
    };
    let empty = "x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32";
    put(&format!("/box/a?{empty}&x-amz-meta-by=ann&x-id=PutObject"), "note").await.is(200, "");
    put("/box/a?x-amz-checksum-crc32=y%2FQ5Jg%3D%3D", "other").await.is(400, "BadDigest");
    put("/box/a?x-amz-acl=public-read", "other").await.is(501, "x-amz-acl");
    put("/box/b?x-amz-copy-source=box%2Fa", "").await.is(200, "CopyObjectResult");
    assert_eq!(node.get("/box/b").await.is(200, "note").header("x-amz-meta-by"), Some("ann"));

    // Signature Version 2 signs these parameters as headers, so none can be added to a presigned URL.
    let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, SECRET.as_bytes());
    let signature = hmac::sign(&key, b"PUT\n\n\n4102444800\nx-amz-meta-by:bob\n/box/c");
    let signature = encode(&data_encoding::BASE64.encode(signature.as_ref()));
    let line = format!(
        "PUT box.localhost/c?AWSAccessKeyId={}&Expires=4102444800&Signature={signature}&x-amz-meta-by=bob",
        access_key()
    );
    node.exchange(unsigned(&line, &[]), "own", 4).await.is(200, "");
    let copy = unsigned(&format!("{line}&x-amz-copy-source=box%2Fa"), &[]);
    node.exchange(copy, "", 4).await.is(403, "SignatureDoesNotMatch");
    assert_eq!(node.get("/box/c").await.is(200, "own").header("x-amz-meta-by"), Some("bob"));
}

#[tokio::test]
async fn stored_headers_round_trip_and_some_responses_have_no_body() {
    let node = Node::start().await;
    let kept = [("content-disposition", "attachment; filename=\"Grüße.pdf\""), ("expires", "0")];
    let put = node.send("PUT /box/a", &kept, "whole").await;
    let known = [("if-none-match", put.is(200, "").header("etag").unwrap())];
    for (line, headers, status, body) in [
        ("GET /box/a", &[][..], 200, "whole"),
        ("HEAD /box/a", &[][..], 200, ""),
        ("GET /box/a", &known[..], 304, ""),
    ] {
        let reply = node.send(line, headers, "").await;
        assert_eq!((reply.status, reply.body.as_str()), (status, body));
        assert_eq!(reply.header("content-length"), (status == 200).then_some("5"));
        assert!(kept.iter().all(|(name, value)| reply.header(name) == Some(*value)), "{reply:?}");
        assert_eq!(reply.header("content-security-policy"), Some("sandbox"));
    }
    assert_eq!(node.send("HEAD /box/missing", &[], "").await.is(404, "").body, "");
    let reply = node.get("/box/a?response-content-disposition=%C3%A4&response-expires=-1").await;
    assert_eq!(
        [reply.header("content-disposition"), reply.header("expires")],
        [Some("ä"), Some("-1")]
    );
    node.get("/box/a?response-expires=%0A").await.is(400, "not allowed in a header");
}

#[tokio::test(start_paused = true)]
async fn a_body_times_out_only_if_the_client_stalls() {
    use althing_capsules::limits::STALL_MAX;
    use futures::TryStreamExt;
    for (pause, is_whole) in [(STALL_MAX * 3 / 4, true), (STALL_MAX * 2, false)] {
        let wire = stream::iter(0..10).then(move |_| tokio::time::sleep(pause));
        let backlog = Backlog::default();
        let wire = backlog.clone().bound(wire.map(|()| Ok(Bytes::from_static(b"x"))).boxed());
        // Buffer the entire chunk before yielding it, as s3s does.
        let chunk =
            wire.try_fold(Vec::new(), |all, it| async move { Ok([all, it.to_vec()].concat()) });
        let mut decoded =
            backlog.drain(body::blob(stream::once(chunk).map_ok(Bytes::from).boxed()));
        let end = loop {
            match tokio::time::timeout(STALL_MAX, decoded.next()).await.unwrap().unwrap() {
                Ok(piece) if piece.is_empty() => {}
                end => break end,
            }
        };
        assert_eq!(end.ok().map(|chunk| chunk.len()), is_whole.then_some(10));
    }
}

#[tokio::test]
async fn a_chunk_that_s3s_buffers_is_bounded() {
    use futures::TryStreamExt;
    let wire = stream::repeat(Ok(Bytes::from(vec![0; 1 << 20]))).take(40);
    let buffered = Backlog::default().bound(wire.boxed()).try_collect::<Vec<_>>().await;
    assert!(buffered.unwrap_err().message.contains("smaller chunks"));
}
