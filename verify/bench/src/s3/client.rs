//! One client for all S3 servers and our WebDAV. It signs S3 requests with SigV4, and does not hash payloads.

use crate::{
    http::Connection,
    load::{self, Done},
};
use anyhow::{Result, ensure};
use data_encoding::{BASE64, HEXLOWER};
use rand::Rng;
use ring::{digest, hmac};
use std::time::{Instant, SystemTime};

pub(super) const REGION: &str = "us-east-1";
pub(super) const BUCKET: &str = "/bench";
const SIGNED_HEADERS: &str = "host;x-amz-content-sha256;x-amz-date";
const PAYLOAD: &str = "UNSIGNED-PAYLOAD";
/// Each block of this length differs between puts, so that no server can deduplicate.
const STAMP_EVERY_BYTES: usize = 1 << 10;

/// A running server.
pub(crate) struct Server {
    pub(crate) name: &'static str,
    pub(crate) process: u32,
    pub(crate) host: String,
    pub(crate) login: Login,
}

/// A protocol, with its credentials.
pub(crate) enum Login {
    S3 { access_key: String, secret_key: String },
    WebDav { user: String, password: String },
}

impl Server {
    pub(crate) async fn put(&self, path: &str, body: &[u8]) -> Result<()> {
        Session::open(self).await?.ask("PUT", path, body).await.map(drop)
    }
}

/// A connection and its credentials.
pub(crate) struct Session {
    connection: Connection,
    host: String,
    authorization: Authorization,
}

enum Authorization {
    Signed(Box<Signer>),
    Basic(String),
}

impl Session {
    pub(crate) async fn open(server: &Server) -> Result<Self> {
        let authorization = match &server.login {
            Login::S3 { access_key, secret_key } => {
                Authorization::Signed(Box::new(Signer::new(access_key, secret_key)))
            }
            Login::WebDav { user, password } => Authorization::Basic(basic(user, password)),
        };
        let host = server.host.clone();
        Ok(Self { connection: Connection::open(&host).await?, host, authorization })
    }

    /// Sends a request. `path` must not need escaping.
    pub(crate) async fn ask(&mut self, method: &str, path: &str, body: &[u8]) -> Result<&[u8]> {
        let host = &self.host;
        let (root, headers) = match &self.authorization {
            Authorization::Signed(signer) => ("", signer.headers(host, method, path)),
            Authorization::Basic(header) => ("/dav", header.clone()),
        };
        let head = format!(
            "{method} {root}{path} HTTP/1.1\r\nhost: {host}\r\n{headers}content-length: {}\r\n\r\n",
            body.len()
        );
        self.connection.ask(&head, body).await
    }
}

/// Returns the header line for Basic authentication.
pub(crate) fn basic(user: &str, password: &str) -> String {
    format!("authorization: Basic {}\r\n", BASE64.encode(format!("{user}:{password}").as_bytes()))
}

/// A SigV4 key. All requests use the time at which it was made.
struct Signer {
    /// The SigV4 timestamp, like `20260102T030405Z`.
    time: String,
    scope: String,
    access_key: String,
    key: hmac::Key,
}

impl Signer {
    fn new(access_key: &str, secret_key: &str) -> Self {
        let time = humantime::format_rfc3339_seconds(SystemTime::now())
            .to_string()
            .replace(['-', ':'], "");
        let scope = format!("{}/{REGION}/s3/aws4_request", &time[..8]);
        let key_of = |bytes: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, bytes);
        let secret = key_of(format!("AWS4{secret_key}").as_bytes());
        let key = scope
            .split('/')
            .fold(secret, |key, part| key_of(hmac::sign(&key, part.as_bytes()).as_ref()));
        Self { time, scope, access_key: access_key.to_owned(), key }
    }

    fn headers(&self, host: &str, method: &str, path: &str) -> String {
        let Self { time, scope, access_key, key } = self;
        let canonical = format!(
            "{method}\n{path}\n\nhost:{host}\nx-amz-content-sha256:{PAYLOAD}\nx-amz-date:{time}\n\n\
             {SIGNED_HEADERS}\n{PAYLOAD}"
        );
        let hash = HEXLOWER.encode(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
        let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{hash}");
        let signature = HEXLOWER.encode(hmac::sign(key, text.as_bytes()).as_ref());
        format!(
            "x-amz-content-sha256: {PAYLOAD}\r\nx-amz-date: {time}\r\n\
             authorization: AWS4-HMAC-SHA256 Credential={access_key}/{scope}, \
             SignedHeaders={SIGNED_HEADERS}, Signature={signature}\r\n"
        )
    }
}

fn path(folder: u64, number: u64) -> String {
    format!("{BUCKET}/{folder:016x}/{number}")
}

/// Puts new objects of random bytes into a new folder.
pub(crate) struct Putter {
    session: Session,
    pub(crate) folder: u64,
    number: u64,
    object: Vec<u8>,
}

impl Putter {
    pub(crate) async fn connect(server: &Server, bytes: usize) -> Result<Self> {
        let mut session = Session::open(server).await?;
        let folder: u64 = rand::random();
        if let Login::WebDav { .. } = server.login {
            session.ask("MKCOL", &format!("{BUCKET}/{folder:016x}"), &[]).await?;
        }
        let mut object = vec![0; bytes];
        rand::rng().fill_bytes(&mut object);
        Ok(Self { session, folder, number: 0, object })
    }
}

impl load::Client for Putter {
    async fn next(&mut self) -> Result<Done> {
        for stretch in self.object.as_chunks_mut::<STAMP_EVERY_BYTES>().0 {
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
pub(crate) struct Getter {
    session: Session,
    folder: u64,
    objects: u64,
    bytes: usize,
    number: u64,
}

impl Getter {
    pub(crate) async fn connect(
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
