//! Tests browser form uploads.

use super::*;
use data_encoding::BASE64;
use serde_json::{Value, json};

const TYPE: [(&str, &str); 1] = [("content-type", "multipart/form-data; boundary=\"edge\"")];

/// Builds a policy, signed long ago, that allows a file of 2 to 20 bytes in `box` and any values for `fields`.
fn policy(fields: Pairs<'_>) -> Value {
    let mut conditions = vec![
        json!({"bucket": "box"}),
        json!(["starts-with", "$key", "in/"]),
        json!(["content-length-range", 2, 20]),
    ];
    let names = fields.iter().map(|(name, _)| *name).chain(["x-amz-algorithm", "x-amz-credential"]);
    conditions.extend(names.map(|name| json!(["starts-with", format!("${name}"), ""])));
    json!({"expiration": "2100-01-01T00:00:00Z", "conditions": conditions})
}

fn form(policy: &Value, fields: Pairs<'_>, file: &str) -> String {
    let policy = BASE64.encode(policy.to_string().as_bytes());
    let scope = scope("20200101");
    let credential = format!("{}/{scope}", access_key());
    let signature = sign(&scope, &policy);
    let own = [
        ("Policy", policy.as_str()),
        ("x-amz-algorithm", "AWS4-HMAC-SHA256"),
        ("x-amz-credential", &credential),
        ("x-amz-signature", &signature),
    ];
    let part = |name: &str, value: &str| {
        format!(
            "--edge\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"C:\\ä;b.txt\"\r\n\r\n{value}\r\n"
        )
    };
    let parts = fields.iter().chain(&own).map(|(name, value)| part(name, value));
    format!("{}{}--edge--\r\n", Vec::from_iter(parts).concat(), part("file", file))
}

async fn post(node: &Node, url: &str, form: &str) -> Reply {
    node.exchange(unsigned(&format!("POST {url}"), &TYPE), form, 100).await
}

#[tokio::test]
async fn a_form_upload_works_however_its_body_is_split() {
    let node = Node::start().await;
    let tags =
        "<Tagging><TagSet><Tag><Key>kind</Key><Value>a bill</Value></Tag></TagSet></Tagging>";
    let fields = [
        ("key", "in/${filename}"),
        ("Content-Type", "text/x"),
        ("x-amz-meta-by", "ann"),
        ("tagging", tags),
    ];
    for piece_bytes in [1, 2, 7, 8, 9, 4_096] {
        let file = format!("{piece_bytes}\r\n--edg\r\n\r");
        let form = form(&policy(&fields), &fields, &file);
        node.exchange(unsigned("POST box.localhost/", &TYPE), &form, piece_bytes).await.is(204, "");
        let got = node.get("/box/in/%C3%A4%3Bb.txt").await;
        assert_eq!(got.body, file);
        let headers =
            ["content-type", "x-amz-meta-by", "x-amz-tagging-count"].map(|it| got.header(it));
        assert_eq!(headers, [Some("text/x"), Some("ann"), Some("1")]);
    }
    let fields = [("key", "in/a"), ("success_action_status", "201")];
    post(&node, "/box", &form(&policy(&fields), &fields, "text")).await.is(201, "<Key>in/a</Key>");
    let fields = [("key", "in/a"), ("success_action_redirect", "https://app.test/done?n=1")];
    let reply = post(&node, "/box", &form(&policy(&fields), &fields, "text")).await;
    let target = reply.is(303, "").header("location").unwrap();
    assert!(
        target.starts_with("https://app.test/done?n=1&bucket=box&key=in%2Fa&etag=%22"),
        "{target}"
    );
}

#[tokio::test]
async fn a_bad_form_stores_nothing() {
    let node = Node::start().await;
    node.put("/box/private", "secret").await;
    let key = ("key", "in/a");
    let with = |field: (&str, &str)| form(&policy(&[field]), &[key, field], "text");
    let plain = policy(&[]);
    let mut expired = policy(&[]);
    expired["expiration"] = json!("2020-01-01T00:00:00Z");
    let good = form(&plain, &[key], "text");
    for (form, status, words) in [
        (form(&plain, &[key], "x"), 400, "EntityTooSmall"),
        (form(&plain, &[key], &"x".repeat(21)), 400, "EntityTooLarge"),
        (form(&plain, &[("key", "out/a")], "text"), 403, "field key"),
        (form(&plain, &[], "text"), 400, "field key"),
        (form(&plain, &[key, key], "text"), 400, "twice"),
        (form(&plain, &[key, ("x-amz-meta-by", "ann")], "text"), 403, "no condition"),
        (form(&expired, &[key], "text"), 403, "expired"),
        (form(&json!({}), &[key], "text"), 400, "InvalidPolicyDocument"),
        (with(("acl", "public-read")), 501, "x-amz-acl"),
        (with(("x-amz-copy-source", "box/private")), 400, "InvalidArgument"),
        (with(("x-amz-checksum-crc32", "y/Q5Jg==")), 400, "BadDigest"),
        (with(("x-ignore-me", &"x".repeat(20 << 10))), 400, "MaxPostPreDataLengthExceededError"),
        (good.replace("20200101", "20200102"), 403, "SignatureDoesNotMatch"),
        (good.replace("aws4_request", "aws4_request/more"), 400, "aws4_request"),
        (good.replace("Policy", "x-ignore-policy"), 403, "no policy"),
        (good.replace("--edge--", "cut"), 400, "MalformedPOSTRequest"),
    ] {
        post(&node, "/box", &form).await.is(status, words);
    }
    post(&node, "/other", &good).await.is(403, "field bucket");
    post(&node, "/box%2Fother", &good).await.is(400, "InvalidBucketName");
    post(&node, "/box/in/a", &good).await.is(405, "MethodNotAllowed");
    node.get("/box/in/a").await.is(404, "NoSuchKey");
    post(&node, "/box", &good).await.is(204, "");
}
