//! Minimal HTTP, WebDAV and S3 requests without a third-party client.

use data_encoding::{BASE64, HEXLOWER};
use ring::{digest, hmac};
use serde_json::Value;
use std::{
    io::{Read, Write},
    net::TcpStream,
    time::SystemTime,
};

/// Percent-encodes the non-ASCII bytes of `text`.
fn encoded(text: &str) -> String {
    let encode =
        |byte: u8| if byte.is_ascii() { char::from(byte).into() } else { format!("%{byte:02X}") };
    text.bytes().map(encode).collect()
}

/// Sends a request. Read the returned stream to EOF for the response.
pub(crate) fn send(host: &str, line: &str, headers: &str, body: &[u8]) -> TcpStream {
    let line = encoded(line);
    let head = format!(
        "{line} HTTP/1.0\r\nhost: {host}\r\ncontent-length: {}\r\n{headers}\r\n",
        body.len()
    );
    let mut stream = TcpStream::connect(host).unwrap();
    stream.write_all(&[head.as_bytes(), body].concat()).unwrap();
    stream
}

/// Sends a request. Returns the body on success and the full response on failure.
pub(crate) fn request(
    host: &str,
    line: &str,
    headers: &str,
    body: &[u8],
) -> Result<Vec<u8>, String> {
    let mut answer = Vec::new();
    send(host, line, headers, body).read_to_end(&mut answer).map_err(|error| error.to_string())?;
    match answer.windows(4).position(|bytes| bytes == b"\r\n\r\n") {
        Some(end) if answer["HTTP/1.0 ".len()] == b'2' => Ok(answer.split_off(end + 4)),
        _ => Err(String::from_utf8_lossy(&answer).into()),
    }
}

/// Returns the header that signs in with the output of `password new`.
pub(crate) fn basic(login: &Value) -> String {
    let [user, password] = ["user", "password"].map(|it| login[it].as_str().unwrap());
    format!("authorization: Basic {}\r\n", BASE64.encode(format!("{user}:{password}").as_bytes()))
}

/// Returns the header that names the target of a WebDAV copy or move.
pub(crate) fn destination(path: &str) -> String {
    format!("destination: /dav{}\r\n", encoded(path))
}

/// Returns the signature headers for an S3 request. The query in `target` must be sorted and encoded.
pub(crate) fn signed(credentials: &Value, host: &str, method: &str, target: &str) -> String {
    signed_copy(credentials, host, method, target, None)
}

/// Like [`signed`], but with an optional copy `source`.
pub(crate) fn signed_copy(
    credentials: &Value,
    host: &str,
    method: &str,
    target: &str,
    source: Option<&str>,
) -> String {
    let source_name = if source.is_some() { "x-amz-copy-source;" } else { "" };
    let names = format!("host;x-amz-content-sha256;{source_name}x-amz-date");
    let source =
        source.map(encoded).map(|path| format!("x-amz-copy-source:{path}\n")).unwrap_or_default();
    let [access, secret] = ["access_key", "secret_key"].map(|it| credentials[it].as_str().unwrap());
    let time =
        humantime::format_rfc3339_seconds(SystemTime::now()).to_string().replace(['-', ':'], "");
    let scope = format!("{}/us-east-1/s3/aws4_request", &time[..8]);
    let target = &encoded(target);
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let headers = format!("x-amz-content-sha256:UNSIGNED-PAYLOAD\n{source}x-amz-date:{time}\n");
    let canonical =
        format!("{method}\n{path}\n{query}\nhost:{host}\n{headers}\n{names}\nUNSIGNED-PAYLOAD");
    let hash = HEXLOWER.encode(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
    let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{hash}");
    let sign = |key: Vec<u8>, part: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
    };
    let signature = HEXLOWER
        .encode(&scope.split('/').chain([&*text]).fold(format!("AWS4{secret}").into(), sign));
    let headers = format!(
        "{headers}authorization: AWS4-HMAC-SHA256 Credential={access}/{scope}, SignedHeaders={names}, \
             Signature={signature}\n"
    );
    headers.replace('\n', "\r\n")
}
