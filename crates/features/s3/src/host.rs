//! Whether the bucket stands in the host name or in the path.

use crate::{
    buckets,
    functions::Call,
    refusal::Answer,
    screen::{has, text},
};
use althing_protocol::Error;
use hyper::http::request::Parts;
use s3s::{
    S3Result,
    host::{S3Host, VirtualHost},
    path::check_bucket_name,
};
use std::net::IpAddr;

/// The names by which clients call the node, in lower case and without a port.
#[derive(Clone, Default)]
pub struct Hosts {
    /// The host `BUCKET.DOMAIN` names a bucket. `localhost` is such a domain in any case.
    pub domains: Vec<String>,
    /// Further names of the node itself.
    pub names: Vec<String>,
}

/// The target of a request.
#[derive(Clone, Default)]
pub(crate) struct Address {
    /// In path style, and encoded as in a URL.
    pub(crate) path: String,
    /// A host name that may begin with a bucket, since the node does not know its domain.
    unknown_host: Option<String>,
}

impl Hosts {
    pub(crate) fn address(&self, head: &Parts) -> Address {
        let (host, path) = (bare(text(&head.headers, "host").unwrap_or_default()), head.uri.path());
        if let Some(bucket) = self.bucket(&host) {
            return Address { path: format!("/{bucket}{path}"), unknown_host: None };
        }
        Address { path: path.into(), unknown_host: (!self.is_own(&host)).then_some(host) }
    }

    fn is_own(&self, host: &str) -> bool {
        host.parse::<IpAddr>().is_ok()
            || self.domains.iter().chain(&self.names).any(|it| it == host)
    }

    /// The longest domain counts.
    fn bucket<'a>(&self, host: &'a str) -> Option<&'a str> {
        let domains = self.domains.iter().map(String::as_str).chain(["localhost"]);
        let buckets = domains.filter_map(|domain| host.strip_suffix(domain)?.strip_suffix('.'));
        buckets.min().filter(|bucket| check_bucket_name(bucket) && !self.is_own(host))
    }
}

/// A signature of version 2 covers the bucket of the host name.
impl S3Host for Hosts {
    fn parse_host_header<'a>(&'a self, host: &'a str) -> S3Result<VirtualHost<'a>> {
        Ok(match self.bucket(&bare(host)) {
            Some(bucket) => VirtualHost::new(host).with_bucket(bucket.to_owned()),
            None => VirtualHost::new(host),
        })
    }
}

impl Address {
    /// The bucket, and the key behind it.
    pub(crate) fn split(&self) -> (&str, &str) {
        let path = self.path.strip_prefix('/').unwrap_or_default();
        path.split_once('/').unwrap_or((path, ""))
    }

    /// Refuses a request for `/` that is no list of buckets. Its client has put the bucket into the host name.
    pub(crate) fn check_root(&self, is_get: bool, parameters: &[(String, String)]) -> Answer<()> {
        let fits = |name| has("bucket-region continuation-token max-buckets prefix x-id", name);
        if self.path != "/" || (is_get && parameters.iter().all(|(name, _)| fits(name))) {
            return Ok(());
        }
        Err(Error::invalid(
            "path /: names no bucket; set the client to path style, or add the domain of its endpoint to s3.domains of the node",
        )
        .into())
    }

    /// Refuses a request whose host name begins with one bucket, and whose path begins with something else.
    pub(crate) async fn check_host(&self, call: &Call) -> Answer<()> {
        let Some(host) = &self.unknown_host else { return Ok(()) };
        for (dot, _) in host.match_indices('.') {
            let (bucket, domain) = (&host[..dot], &host[dot + 1..]);
            if !check_bucket_name(bucket) || bucket == self.split().0 {
                continue;
            }
            if buckets::first(call, bucket, None).await.is_ok_and(|first| first.is_some()) {
                return Err(Error::invalid(format!(
                    "host {host}: may or may not name the bucket {bucket}; add to s3.domains of the node either {domain} for host style, or {host} for path style"
                ))
                .into());
            }
        }
        Ok(())
    }
}

fn bare(host: &str) -> String {
    let name = host.rsplit_once(':').map_or(host, |(name, _)| name);
    name.trim_end_matches('.').to_ascii_lowercase()
}
