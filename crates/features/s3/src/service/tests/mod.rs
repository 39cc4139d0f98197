//! Tests raw HTTP requests against a real node.

mod cors;
mod forms;
mod requests;

use super::*;
use crate::{dispatch::encode, screen::header_of};
use althing_realm::Realm;
use althing_test_host::{OWNER, TestHost, TestNode, context, key};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use hyper::{HeaderMap, Uri};
use ring::{digest, hmac};
use s3s::dto::{Timestamp, TimestampFormat};
use std::time::SystemTime;
use tokio::sync::Semaphore;

const SECRET: &str = "secret";

type Pairs<'a> = &'a [(&'a str, &'a str)];

/// A gate that authenticates every request as the owner.
struct Owner(Arc<Realm>);

impl Gate for Owner {
    fn caller(&self, _: &str) -> Option<Caller> {
        Some(context(&self.0, OWNER).caller)
    }

    fn admit<'a>(
        self: Arc<Self>,
        _: &'a str,
        _: Caller,
        check: GrantCheck,
        work: Work<'a>,
    ) -> BoxFuture<'a, Result<()>> {
        let permit = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
        Box::pin(context(&self.0, OWNER).admit(check, |context| work(context, permit)))
    }
}

struct Node {
    service: Service,
    _node: TestNode,
}

#[derive(Debug)]
struct Reply {
    status: u16,
    headers: HeaderMap,
    body: String,
}

impl Reply {
    fn header(&self, name: &str) -> Option<&str> {
        screen::text(&self.headers, name)
    }

    #[track_caller]
    fn is(&self, status: u16, words: &str) -> &Self {
        assert!(self.status == status && self.body.contains(words), "{self:?}");
        self
    }
}

impl Node {
    async fn start() -> Self {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.storing_capsules().await;
        let sealed = capsules.seal_secret(&access_key(), SECRET.as_bytes()).await.unwrap();
        capsules.commit(&context(&node.realm, OWNER), sealed).await.unwrap();
        let hosts = Hosts {
            domains: vec!["s3.test".into()],
            names: vec!["photos.own.test".into()],
            is_realm: None,
        };
        let service = Service::new(capsules, Arc::new(Owner(Arc::clone(&node.realm))), hosts);
        Self { service, _node: node }
    }

    /// Sends a signed request. `line` is the method and URL, with the host defaulting to 127.0.0.1.
    async fn send(&self, line: &str, headers: Pairs<'_>, body: &str) -> Reply {
        self.exchange(signed(line, headers), body, usize::MAX).await
    }

    async fn get(&self, url: &str) -> Reply {
        self.send(&format!("GET {url}"), &[], "").await
    }

    async fn put(&self, url: &str, body: &str) {
        self.send(&format!("PUT {url}"), &[], body).await.is(200, "");
    }

    async fn exchange(&self, mut head: Parts, body: &str, piece_bytes: usize) -> Reply {
        head.headers.insert(header::CONTENT_LENGTH, body.len().into());
        let pieces = body.as_bytes().chunks(piece_bytes).map(|it| Ok(Bytes::copy_from_slice(it)));
        let body = (!body.is_empty()).then(|| stream::iter(Vec::from_iter(pieces)).boxed());
        let (head, mut body) = self.service.clone().answer(head, body).await.into_parts();
        let body = body.store_all_limited(1 << 20).await.unwrap();
        let body = String::from_utf8(body.to_vec()).unwrap();
        Reply { status: head.status.as_u16(), headers: head.headers, body }
    }
}

fn access_key() -> String {
    key(OWNER).public().to_string()
}

fn unsigned(line: &str, headers: Pairs<'_>) -> Parts {
    let (method, url) = line.split_once(' ').unwrap();
    let host = if url.starts_with('/') { "127.0.0.1:9000" } else { "" };
    let uri: Uri = format!("http://{host}{url}").parse().unwrap();
    let mut head = Request::builder().method(method).uri(uri).body(()).unwrap().into_parts().0;
    head.headers.extend(headers.iter().map(|(name, value)| header_of(name, value).unwrap()));
    head
}

fn signed(line: &str, headers: Pairs<'_>) -> Parts {
    let time = now();
    let own = [("x-amz-content-sha256", "UNSIGNED-PAYLOAD"), ("x-amz-date", &time)];
    let mut head = unsigned(line, &[headers, &own].concat());
    let (names, signature) = signature(&head, &time);
    let credential = format!("{}/{}", access_key(), scope(&time));
    let value = format!(
        "AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders={names}, Signature={signature}"
    );
    head.headers.insert(header::AUTHORIZATION, value.parse().unwrap());
    head
}

/// Builds a presigned request. `line` must end with a query string, which may be empty.
fn presigned(line: &str) -> Parts {
    let time = now();
    let credential = encode(&format!("{}/{}", access_key(), scope(&time)));
    let line = format!(
        "{line}&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential={credential}&X-Amz-Date={time}&X-Amz-Expires=600&X-Amz-SignedHeaders=host"
    );
    unsigned(&format!("{line}&X-Amz-Signature={}", signature(&unsigned(&line, &[]), &time).1), &[])
}

/// Returns the signed header names and the SigV4 signature.
fn signature(head: &Parts, time: &str) -> (String, String) {
    let text =
        |name: &str| (name.to_owned(), screen::text(&head.headers, name).unwrap().to_owned());
    let mut headers: Vec<_> = head.headers.keys().map(|name| text(name.as_str())).collect();
    headers.push(("host".into(), head.uri.authority().unwrap().to_string()));
    headers.sort();
    let names = headers.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(";");
    let lines = headers
        .iter()
        .map(|(name, value)| format!("{name}:{value}\n"))
        .collect::<Vec<_>>()
        .concat();
    let mut query = Vec::from_iter(
        screen::parameters(&head.uri).map(|(it, value)| [encode(&it), encode(&value)]),
    );
    query.sort();
    let query = query.iter().map(|pair| pair.join("=")).collect::<Vec<_>>().join("&");
    let canonical = format!(
        "{}\n{}\n{query}\n{lines}\n{names}\nUNSIGNED-PAYLOAD",
        head.method,
        head.uri.path()
    );
    let hash = HEXLOWER.encode(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
    (names, sign(&scope(time), &format!("AWS4-HMAC-SHA256\n{time}\n{}\n{hash}", scope(time))))
}

fn sign(scope: &str, text: &str) -> String {
    let next = |key: Vec<u8>, part: &str| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
    };
    HEXLOWER.encode(&scope.split('/').chain([text]).fold(format!("AWS4{SECRET}").into(), next))
}

fn scope(time: &str) -> String {
    format!("{}/us-east-1/s3/aws4_request", &time[..8])
}

fn now() -> String {
    let mut text = Vec::new();
    Timestamp::from(SystemTime::now()).format(TimestampFormat::DateTime, &mut text).unwrap();
    format!("{}Z", str::from_utf8(&text[..19]).unwrap().replace(['-', ':'], ""))
}
