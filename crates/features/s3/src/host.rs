//! Works out whether the bucket is in the host name or in the path.

use crate::{buckets, functions::Call, refusal::Answer, screen::text};
use althing_protocol::Error;
use hyper::{Method, http::request::Parts};
use s3s::{
    S3Result,
    host::{S3Host, VirtualHost},
    path::check_bucket_name,
};
use std::net::IpAddr;

/// The parameters that `ListBuckets` accepts.
const LIST_BUCKETS_PARAMETERS: [&str; 5] =
    ["bucket-region", "continuation-token", "max-buckets", "prefix", "x-id"];

/// The node's host names, in lower case and without ports.
#[derive(Clone, Default)]
pub struct Hosts {
    /// Base domains for `BUCKET.DOMAIN` addressing. `localhost` is always included.
    pub domains: Vec<String>,
    /// Additional host names for the node itself.
    pub names: Vec<String>,
    /// Matches the realm's host names, which can change at runtime.
    pub is_realm: Option<IsName>,
}

/// A predicate on host names.
pub type IsName = std::sync::Arc<dyn Fn(&str) -> bool + Send + Sync>;

/// The target of a request.
#[derive(Clone, Default)]
pub(crate) struct Address {
    /// The URL-encoded, path-style request path.
    pub(crate) path: String,
    /// The host, if its domain is unrecognised. It may start with a bucket name.
    unknown_host: Option<String>,
}

impl Hosts {
    pub(crate) fn address(&self, head: &Parts) -> Address {
        let host = bare(text(&head.headers, "host").unwrap_or_default());
        let path = head.uri.path();
        if let Some(bucket) = self.bucket(&host) {
            return Address { path: format!("/{bucket}{path}"), unknown_host: None };
        }
        Address { path: path.into(), unknown_host: (!self.is_own(&host)).then_some(host) }
    }

    fn is_own(&self, host: &str) -> bool {
        host.parse::<IpAddr>().is_ok()
            || self.domains.iter().chain(&self.names).any(|it| it == host)
            || self.is_realm.as_ref().is_some_and(|is_realm| is_realm(host))
    }

    /// Extracts the bucket from `host`, using the longest matching domain.
    fn bucket<'a>(&self, host: &'a str) -> Option<&'a str> {
        let domains = self.domains.iter().map(String::as_str).chain(["localhost"]);
        let buckets = domains.filter_map(|domain| host.strip_suffix(domain)?.strip_suffix('.'));
        buckets.min().filter(|bucket| check_bucket_name(bucket) && !self.is_own(host))
    }
}

/// A version 2 signature covers the bucket in the host name.
impl S3Host for Hosts {
    fn parse_host_header<'a>(&'a self, host: &'a str) -> S3Result<VirtualHost<'a>> {
        Ok(match self.bucket(&bare(host)) {
            Some(bucket) => VirtualHost::new(host).with_bucket(bucket.to_owned()),
            None => VirtualHost::new(host),
        })
    }
}

impl Address {
    pub(crate) fn bucket(&self) -> &str {
        self.bucket_and_key().0
    }

    pub(crate) fn key(&self) -> &str {
        self.bucket_and_key().1
    }

    fn bucket_and_key(&self) -> (&str, &str) {
        let path = self.path.strip_prefix('/').unwrap_or_default();
        path.split_once('/').unwrap_or((path, ""))
    }

    /// Rejects requests for `/` other than `ListBuckets`, which mean that the client put the bucket in the host name.
    pub(crate) fn check_root(
        &self,
        method: &Method,
        parameters: &[(String, String)],
    ) -> Answer<()> {
        let lists_buckets = method == Method::GET
            && parameters.iter().all(|(name, _)| LIST_BUCKETS_PARAMETERS.contains(&name.as_str()));
        if self.path != "/" || lists_buckets {
            return Ok(());
        }
        Err(Error::invalid(
            "path /: no bucket given; set the client to path style, or add its endpoint's domain to the node's s3.domains",
        )
        .into())
    }

    /// Rejects a request whose host name starts with a bucket that differs from the one in its path.
    pub(crate) async fn check_host(&self, call: &Call) -> Answer<()> {
        let Some(host) = &self.unknown_host else { return Ok(()) };
        for (dot, _) in host.match_indices('.') {
            let bucket = &host[..dot];
            let domain = &host[dot + 1..];
            if !check_bucket_name(bucket) || bucket == self.bucket() {
                continue;
            }
            if buckets::first(call, bucket, None).await.is_ok_and(|first| first.is_some()) {
                return Err(Error::invalid(format!(
                    "host {host}: might refer to the bucket {bucket}; in the node's s3.domains, add either {domain} for host style, or {host} for path style"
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
