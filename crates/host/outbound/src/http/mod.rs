//! Outgoing HTTP.
//!
//! ```text
//!   operations ─> journey ─> guard ─> exchange ─> body        the requests of clients and guests
//!   input, quota  redirects  grants,  one hop     size, gzip
//!                 │ echo     addresses
//!
//!   streaming ─────────────> guard ─> exchange                `wasi:http`, with the same input rules and quota
//!
//!   send, webhook ─────────────────> exchange                 the node's own requests
//!
//!   place    maps URLs to grant paths              scope    classifies IP addresses
//! ```
//!
//! Proxy environment variables are ignored. Only `journey` follows redirects.

mod body;
mod echo;
mod exchange;
mod guard;
mod input;
mod journey;
mod operations;
pub mod place;
mod quota;
mod scope;
mod simulation;
mod streaming;
mod webhook;

pub use exchange::{Bounds, Request, Response, send};
pub use guard::{Guard, Resolver};
pub use operations::{Answer, operations};
pub(crate) use quota::Quota;
pub use reqwest::{Method, StatusCode, Url, header};
pub use simulation::Simulation;
pub use streaming::Chunks;
pub use webhook::WebhookFormat;
pub(crate) use webhook::post;

/// Limits on HTTP requests made by clients and guests.
pub mod limits {
    use std::num::NonZeroU32;

    /// Maximum decompressed size of an inline response. Fits an extension's default reply limit when base64-encoded.
    pub const INLINE_BYTES_MAX: u64 = 2 << 20;
    /// Maximum decompressed size of a response saved as a capsule.
    pub const CAPSULE_BYTES_MAX: u64 = 1 << 30;
    /// Default request timeout.
    pub const TIMEOUT_MS: u64 = 30_000;
    /// Maximum request timeout.
    pub const TIMEOUT_MS_MAX: u64 = 300_000;
    /// Maximum redirects per request.
    pub const REDIRECTS_MAX: usize = 10;
    /// Maximum headers per request.
    pub const HEADERS_MAX: usize = 64;
    /// Maximum total size of header names and values.
    pub const HEADER_BYTES_MAX: usize = 32 << 10;
    /// Rate limit and burst size per caller and node. Each redirect counts as a request.
    pub const REQUESTS_PER_MINUTE: NonZeroU32 = NonZeroU32::new(600).unwrap();
    /// Maximum concurrent requests per caller and node. Further requests queue.
    pub const OPEN_PER_CALLER_MAX: usize = 8;
}

/// Parses an HTTP or HTTPS URL.
pub fn address(text: &str) -> Option<Url> {
    // The parser would treat any words after the URL as part of its path.
    let url = Url::parse(text).ok().filter(|_| !text.trim().contains(char::is_whitespace))?;
    matches!(url.scheme(), "http" | "https").then_some(url)
}
