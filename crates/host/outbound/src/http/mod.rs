//! Outgoing HTTP.
//!
//! ```text
//!   operations ─> journey ─> guard ─> exchange ─> body        the requests of clients and guests
//!   input, rate   redirects  grants,  one hop     size, gzip
//!                 │ echo     addresses
//!
//!   send, webhook ─────────────────> exchange                 the node's own requests
//!
//!   place    addresses as the paths of grants      scope    the pure check of an IP address
//! ```
//!
//! No request takes a proxy from the environment. Only `journey` follows a redirect.

mod body;
mod echo;
mod exchange;
mod guard;
mod input;
mod journey;
mod operations;
pub mod place;
mod scope;
mod webhook;

pub use exchange::{Bounds, Request, Response, send};
pub use guard::{Guard, Resolver};
pub use operations::{Answer, operations};
pub use reqwest::{Method, StatusCode, Url, header};
pub use webhook::WebhookFormat;
pub(crate) use webhook::post;

/// Limits of the requests of clients and guests. Units come last.
pub mod limits {
    use std::num::NonZeroU32;

    /// An answer in the output, after decompression. In base64 it fits into the default reply of an extension.
    pub const INLINE_BYTES_MAX: u64 = 2 << 20;
    /// An answer that becomes a capsule, after decompression.
    pub const CAPSULE_BYTES_MAX: u64 = 1 << 30;
    /// The time for a request, unless its input sets another.
    pub const TIMEOUT_MS: u64 = 30_000;
    /// The most time that an input may set.
    pub const TIMEOUT_MS_MAX: u64 = 300_000;
    /// Redirects of one request.
    pub const REDIRECTS_MAX: usize = 10;
    /// Headers of a request.
    pub const HEADERS_MAX: usize = 64;
    /// Their names and values together.
    pub const HEADER_BYTES_MAX: usize = 32 << 10;
    /// Requests of one caller at one node. Each hop counts. They may all come at once.
    pub const REQUESTS_PER_MINUTE: NonZeroU32 = NonZeroU32::new(600).unwrap();
    /// Requests of one caller that are under way at one node. The next one waits for a turn.
    pub const OPEN_PER_CALLER_MAX: usize = 8;
}

/// The address in `text`, if this module can send a request there.
pub fn address(text: &str) -> Option<Url> {
    // The parser would treat any words after the URL as part of its path.
    let url = Url::parse(text).ok().filter(|_| !text.trim().contains(char::is_whitespace))?;
    matches!(url.scheme(), "http" | "https").then_some(url)
}
