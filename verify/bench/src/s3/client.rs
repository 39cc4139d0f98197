//! One S3 client for all servers. It signs each request with SigV4, and does not hash payloads.

use crate::{
    http::Connection,
    load::{self, Done},
};
use anyhow::{Result, ensure};
use data_encoding::HEXLOWER;
use rand::Rng;
use ring::{digest, hmac};
use std::time::{Instant, SystemTime};

pub(super) const REGION: &str = "us-east-1";
pub(super) const BUCKET: &str = "/bench";
const SIGNED_HEADERS: &str = "host;x-amz-content-sha256;x-amz-date";
const PAYLOAD: &str = "UNSIGNED-PAYLOAD";
/// Each block of this length differs between puts, so that no server can deduplicate.
const STAMP_EVERY_BYTES: usize = 1 << 10;

/// A running S3 server.
pub(super) struct Server {
    pub(super) name: &'static str,
    pub(super) process: u32,
    pub(super) host: String,
    pub(super) access_key: String,
    pub(super) secret_key: String,
}

impl Server {
    pub(super) async fn put(&self, path: &str, body: &[u8]) -> Result<()> {
        Session::open(self).await?.ask("PUT", path, body).await.map(drop)
    }
}

/// A connection and its signing key. All requests use the time at which it was opened.
struct Session {
    connection: Connection,
    host: String,
    /// The SigV4 timestamp, like `20260102T030405Z`.
    time: String,
    scope: String,
    access_key: String,
    key: hmac::Key,
}

impl Session {
    async fn open(server: &Server) -> Result<Self> {
        let time = humantime::format_rfc3339_seconds(SystemTime::now())
            .to_string()
            .replace(['-', ':'], "");
        let scope = format!("{}/{REGION}/s3/aws4_request", &time[..8]);
        let key_of = |bytes: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, bytes);
        let secret = key_of(format!("AWS4{}", server.secret_key).as_bytes());
        let key = scope
            .split('/')
            .fold(secret, |key, part| key_of(hmac::sign(&key, part.as_bytes()).as_ref()));
        let host = server.host.clone();
        let access_key = server.access_key.clone();
        Ok(Self { connection: Connection::open(&host).await?, host, time, scope, access_key, key })
    }

    /// Signs and sends a request. `path` must not need escaping.
    async fn ask(&mut self, method: &str, path: &str, body: &[u8]) -> Result<&[u8]> {
        let Self { connection, host, time, scope, access_key, key } = self;
        let canonical = format!(
            "{method}\n{path}\n\nhost:{host}\nx-amz-content-sha256:{PAYLOAD}\nx-amz-date:{time}\n\n\
             {SIGNED_HEADERS}\n{PAYLOAD}"
        );
        let hash = HEXLOWER.encode(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
        let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{hash}");
        let signature = HEXLOWER.encode(hmac::sign(key, text.as_bytes()).as_ref());
        let head = format!(
            "{method} {path} HTTP/1.1\r\nhost: {host}\r\nx-amz-content-sha256: {PAYLOAD}\r\n\
             x-amz-date: {time}\r\nauthorization: AWS4-HMAC-SHA256 Credential={access_key}/{scope}, \
             SignedHeaders={SIGNED_HEADERS}, Signature={signature}\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        connection.ask(&head, body).await
    }
}

fn path(folder: u64, number: u64) -> String {
    format!("{BUCKET}/{folder:016x}/{number}")
}

/// Puts new objects of random bytes into a new folder.
pub(super) struct Putter {
    session: Session,
    pub(super) folder: u64,
    number: u64,
    object: Vec<u8>,
}

impl Putter {
    pub(super) async fn connect(server: &Server, bytes: usize) -> Result<Self> {
        let session = Session::open(server).await?;
        let mut object = vec![0; bytes];
        rand::rng().fill_bytes(&mut object);
        Ok(Self { session, folder: rand::random(), number: 0, object })
    }
}

impl load::Client for Putter {
    async fn next(&mut self) -> Result<Done> {
        for stretch in self.object.chunks_exact_mut(STAMP_EVERY_BYTES) {
            stretch[..8].copy_from_slice(&self.number.to_le_bytes());
        }
        let path = path(self.folder, self.number);
        let begun = Instant::now();
        self.session.ask("PUT", &path, &self.object).await?;
        self.number += 1;
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}

/// Repeatedly fetches the first `objects` objects written by a [`Putter`].
pub(super) struct Getter {
    session: Session,
    folder: u64,
    objects: u64,
    bytes: usize,
    number: u64,
}

impl Getter {
    pub(super) async fn connect(
        server: &Server,
        folder: u64,
        objects: u64,
        bytes: usize,
    ) -> Result<Self> {
        Ok(Self { session: Session::open(server).await?, folder, objects, bytes, number: 0 })
    }
}

impl load::Client for Getter {
    async fn next(&mut self) -> Result<Done> {
        let path = path(self.folder, self.number);
        let begun = Instant::now();
        let object = self.session.ask("GET", &path, &[]).await?;
        let is_right = object.len() == self.bytes && object.starts_with(&self.number.to_le_bytes());
        ensure!(is_right, "{path}: its {} bytes are not those of the put", object.len());
        self.number = (self.number + 1) % self.objects;
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}
