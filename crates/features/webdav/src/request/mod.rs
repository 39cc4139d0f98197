//! Validates a request, so that the library sees only input that it handles correctly.

pub(crate) mod body;
mod conditions;
mod path;

pub use path::{ROOT, split_url};
pub(crate) use path::{UrlPath, encoded, parent_of};

use althing_protocol::{Error, Result};
use http::{HeaderMap, Method, header, request::Parts};

/// A request without its body.
pub(crate) struct Head {
    pub(crate) method: Method,
    pub(crate) path: UrlPath,
    pub(crate) headers: HeaderMap,
}

impl Head {
    pub(crate) fn parse(parts: Parts) -> Result<Self> {
        let path = UrlPath::parse(parts.uri.path())?;
        let mut headers = parts.headers;
        conditions::normalise(&mut headers)?;
        Ok(Self { method: parts.method, path, headers })
    }

    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// Whether the request depends on the file's present version.
    pub(crate) fn is_conditional(&self) -> bool {
        let names = [header::IF_MATCH, header::IF_NONE_MATCH, header::IF_UNMODIFIED_SINCE];
        names.iter().any(|name| self.headers.contains_key(name))
            || self.text("if").is_some_and(|lists| lists.contains("\"]"))
    }

    /// The node has checked the host in this header.
    pub(crate) fn destination(&self) -> Result<UrlPath> {
        let value = self.headers.get("destination");
        let url = value.and_then(|value| str::from_utf8(value.as_bytes()).ok());
        let url = url.ok_or_else(|| Error::invalid("header destination: expected a URL"))?;
        UrlPath::parse(split_url(url).1)
    }

    pub(crate) fn may_overwrite(&self) -> Result<bool> {
        match self.headers.get("overwrite").map(|value| value.as_bytes()) {
            None | Some(b"T" | b"t") => Ok(true),
            Some(b"F" | b"f") => Ok(false),
            Some(_) => Err(Error::invalid("header overwrite: expected T or F")),
        }
    }
}
