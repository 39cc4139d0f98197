//! Input validation for the requests of clients and guests.

use super::{
    Method, Request, Url, address,
    header::{HeaderMap, HeaderName, HeaderValue},
    limits::{HEADER_BYTES_MAX, HEADERS_MAX, TIMEOUT_MS, TIMEOUT_MS_MAX},
    place,
};
use althing_operations::text::{on_one_line, optional_bytes};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{collections::BTreeMap, time::Duration};

/// Headers that callers may not set. The node sets the first few itself; the rest could override the host, method or
/// path that the grant allows.
const REFUSED: &str = "host content-length transfer-encoding accept-encoding connection keep-alive upgrade te \
    trailer expect proxy-authorization proxy-connection forwarded x-forwarded-host x-http-method \
    x-http-method-override x-method-override x-original-url x-rewrite-url";

/// A request to a web server.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename = "HttpRequest")]
pub(super) struct Input {
    /// The address, like `https://api.example.com/v1/rates?of=EUR`.
    url: String,
    /// Default: `GET`. The query accepts only `GET` and `HEAD`.
    method: Option<String>,
    /// Names and values of headers.
    #[serde(default)]
    headers: BTreeMap<String, String>,
    /// The body, as text.
    body: Option<String>,
    /// The body, in base64.
    body_base64: Option<String>,
    /// The name of a credential. The node adds its header, and the caller never sees the secret.
    pub(super) credential: Option<String>,
    /// Only for the action: if the status is 2xx, the body is stored as a file at this path.
    pub(super) capsule: Option<String>,
    /// With `false`, a redirect is returned instead of followed. Default: `true`.
    pub(super) follow_redirects: Option<bool>,
    /// Total timeout, including redirects and the body. Default: 30,000. Maximum: 300,000.
    timeout_ms: Option<u64>,
}

impl Input {
    pub(super) fn method(&self) -> Result<Method> {
        self.method.as_deref().map_or(Ok(Method::GET), place::method)
    }

    pub(super) fn timeout(&self) -> Result<Duration> {
        match self.timeout_ms.unwrap_or(TIMEOUT_MS) {
            ms @ 1..=TIMEOUT_MS_MAX => Ok(Duration::from_millis(ms)),
            ms => Err(Error::invalid(format!("timeout_ms {ms}: use 1 to {TIMEOUT_MS_MAX}"))),
        }
    }

    /// Builds the request, moving the body out of `self`.
    pub(super) fn request(&mut self) -> Result<Request> {
        let url = url(&self.url)?;
        let body = optional_bytes("body", self.body.take(), self.body_base64.take())?;
        let method = self.method()?;
        let given: Vec<_> =
            self.headers.iter().map(|(name, value)| (name.as_str(), value.as_bytes())).collect();
        let headers = headers(&given, self.credential.as_deref())?;
        Ok(Request { method, url, headers, body: body.unwrap_or_default() })
    }
}

/// Parses a caller's address.
pub(super) fn url(text: &str) -> Result<Url> {
    let url = address(text).ok_or_else(|| {
        Error::invalid(
            "url: is not an HTTP address; use one like https://HOST/PATH, with %20 for a space",
        )
    })?;
    place::check(&url).map_err(|error| Error::invalid(format!("url: {}", error.message)))?;
    Ok(url)
}

/// Checks the names and values of a caller's headers. `credential` names the one that the node will add.
pub(super) fn headers(given: &[(&str, &[u8])], credential: Option<&str>) -> Result<HeaderMap> {
    let bytes: usize = given.iter().map(|(name, value)| name.len() + value.len()).sum();
    if given.len() > HEADERS_MAX || bytes > HEADER_BYTES_MAX {
        return Err(Error::invalid(format!(
            "headers: too many or too long; use at most {HEADERS_MAX}, with {HEADER_BYTES_MAX} bytes in all"
        )));
    }
    let each = given.iter().map(|(name, value)| {
        header(name, value, credential)
            .map_err(|fault| Error::invalid(format!("header {:?}: {fault}", on_one_line(name, 80))))
    });
    each.collect()
}

fn header(
    name: &str,
    value: &[u8],
    credential: Option<&str>,
) -> Result<(HeaderName, HeaderValue), &'static str> {
    let name = HeaderName::from_bytes(name.as_bytes())
        .map_err(|_| "is not a valid name; use letters, digits and -")?;
    // Some servers treat `_` as `-`.
    let read_as = name.as_str().replace('_', "-");
    if REFUSED.split(' ').any(|refused| refused == read_as) {
        return Err("only the node may set this header; leave it out");
    }
    if credential.is_some() && matches!(read_as.as_str(), "range" | "request-range") {
        return Err(
            "could leak the credential piece by piece if the server echoes it; leave it out",
        );
    }
    let value = HeaderValue::from_bytes(value);
    Ok((name, value.map_err(|_| "contains a line break or a control character; give one line")?))
}
