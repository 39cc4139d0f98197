//! Reads from S3 with the credentials in an archive.

use althing_harness::User;
use serde_json::Value;
use std::{fs, process::Command};

pub(super) struct Response {
    /// The values of each header, by its name in lower case.
    pub(super) headers: Value,
    pub(super) body: Vec<u8>,
}

/// Sends a `GET` that must succeed.
pub(super) fn get(user: &User, url: &str) -> Response {
    let credentials = fs::read_to_string(user.path("tokens/laptop.s3")).unwrap();
    let keys: Vec<_> = credentials.lines().filter_map(|line| line.split(" = ").nth(1)).collect();
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--fail-with-body", "--noproxy", "*"]);
    curl.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", &keys.join(":")]);
    curl.args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
    curl.args(["--write-out", "%{stderr}%{header_json}"]);
    let output = curl.arg(url).output().unwrap();
    assert!(output.status.success(), "{url}: {output:?}");
    Response { headers: serde_json::from_slice(&output.stderr).unwrap(), body: output.stdout }
}
