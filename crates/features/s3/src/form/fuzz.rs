//! `cargo xtask fuzz s3`. The input is a line with the media type, and then the body of a form.
//!
//! The `policy` field is plain JSON and assumed to be signed, because no mutation would survive Base64 and HMAC.

use super::{
    conclude, file, headers, policy,
    reader::{Fields, Reader},
};
use crate::{limits::FORM_FIELDS_BYTES_MAX, refusal::Answer};
use althing_fuzz::{Target, piece_bytes};
use bytes::Bytes;
use data_encoding::BASE64;
use futures::{StreamExt, TryStreamExt, executor::block_on, stream};
use memchr::memmem;
use s3s::HttpResponse;

const TAGS: &str = "<Tagging><TagSet><Tag><Key>a</Key><Value>&lt;</Value></Tag></TagSet></Tagging>";

#[derive(Debug, PartialEq)]
struct Upload {
    fields: Fields,
    file_name: String,
    content: Vec<u8>,
}

#[test]
fn fuzz_target() {
    let seeds = vec![
        seed("Content-Type", "image/png, image/jpeg"),
        seed("acl", "private"),
        seed("tagging", TAGS),
        seed("x-amz-meta-room", "cellar"),
        seed("success_action_status", "201"),
        seed("success_action_redirect", "https://example.org/done?a=1#top"),
    ];
    let input_bytes_max = FORM_FIELDS_BYTES_MAX + (4 << 10);
    Target { check, seeds, input_bytes_max, allocation_bytes_max: 1 << 20 }.run();
}

/// A form with one optional field, whose policy allows any value there.
fn seed(name: &str, value: &str) -> Vec<u8> {
    let policy = serde_json::json!({
        "expiration": "2999-01-01T00:00:00Z",
        "conditions": [{"key": "a/b"}, ["starts-with", format!("${name}"), ""], ["content-length-range", 1, 99]],
    });
    let head = "--edge\r\nContent-Disposition: form-data";
    let mut form = String::from("multipart/form-data; boundary=edge\n");
    for (name, value) in [("key", "a/b"), (name, value), ("policy", &policy.to_string())] {
        form += &format!("{head}; name=\"{name}\"\r\n\r\n{value}\r\n");
    }
    form += &format!("{head}; name=file; filename=\"C:\\a.txt\"\r\n\r\n");
    form += "nearly\r\n--edg\r\n--edge--\r\n";
    form.into()
}

fn check(input: &[u8]) -> bool {
    let Some(line_end) = memchr::memchr(b'\n', input) else { return false };
    let Ok(media_type) = str::from_utf8(&input[..line_end]) else { return false };
    let body = &input[line_end + 1..];
    let run = |piece_bytes| {
        block_on(upload(media_type, body, piece_bytes)).map_err(|refusal| refusal.error)
    };
    let whole = run(usize::MAX);
    assert_eq!(whole, run(piece_bytes(input)));

    let Ok(upload) = whole else { return false };
    let part = [b"\r\n\r\n", &upload.content[..], b"\r\n--"].concat();
    assert!(memmem::find(body, &part).is_some(), "the file is not a whole part of the form");
    assert!(!upload.file_name.contains(['/', '\\']));
    conclude(HttpResponse::default(), &upload.fields, "/bucket/key").is_ok()
}

/// Runs the steps of [`super::post`] that do not need a node.
async fn upload(media_type: &str, body: &[u8], piece_bytes: usize) -> Answer<Upload> {
    let pieces: Vec<_> = body.chunks(piece_bytes).map(Bytes::copy_from_slice).collect();
    let mut reader = Reader::new(media_type, stream::iter(pieces).map(Ok).boxed())?;
    let (mut fields, file_name) = reader.fields().await?;
    let field_bytes: usize = fields.iter().map(|(name, value)| name.len() + value.len()).sum();
    assert!(field_bytes <= FORM_FIELDS_BYTES_MAX);

    if let Some(policy) = fields.get_mut("policy") {
        *policy = BASE64.encode(policy.as_bytes());
    }
    let sizes = policy::check(&fields)?;
    headers(&fields)?;
    let content = file(reader, sizes.clone()).try_collect::<Vec<_>>().await?.concat();
    assert!(sizes.contains(&(content.len() as u64)));
    Ok(Upload { fields, file_name, content })
}
