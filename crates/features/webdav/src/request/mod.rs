//! Validates a request, so that the library sees only input that it handles correctly.

pub(crate) mod body;
mod conditions;
mod path;

pub use path::{ROOT, split_url};
pub(crate) use path::{UrlPath, encoded, parent_of};

use crate::{Agent, files::Entry};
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

    pub(crate) fn agent(&self) -> Agent {
        Agent::of(&self.headers)
    }

    /// Call this before the library sees the request.
    pub(crate) fn judge_dates(&mut self, entry: &Entry) {
        conditions::judge_dates(&mut self.headers, entry);
    }

    /// Whether the request depends on the file's present version.
    pub(crate) fn is_conditional(&self) -> bool {
        let names = [header::IF_MATCH, header::IF_NONE_MATCH, header::IF_UNMODIFIED_SINCE];
        names.iter().any(|name| self.headers.contains_key(name))
            || self.text("if").is_some_and(|lists| lists.contains("\"]"))
    }

    /// The node has checked the host in this header.
    pub(crate) fn destination(&self) -> Result<UrlPath> {
        let invalid =
            || Error::invalid("header destination: expected a URL, percent-encoded as UTF-8");
        let url = self.headers.get("destination").ok_or_else(invalid)?.as_bytes();
        if let Some(database) = self.database_of_keepass(url) {
            return Ok(database);
        }
        UrlPath::parse(split_url(str::from_utf8(url).map_err(|_| invalid())?).1)
    }

    /// KeePass 2 deletes its database, and then moves `NAME.tmp` to `NAME`, which it sends unescaped and in Latin-1.
    fn database_of_keepass(&self, destination: &[u8]) -> Option<UrlPath> {
        let database = self.path.bare.strip_suffix(".tmp")?;
        let url = String::from_iter(destination.iter().copied().map(char::from));
        let is_meant =
            !destination.is_ascii() && split_url(&url).1.strip_prefix(ROOT) == Some(database);
        is_meant.then(|| UrlPath { bare: database.to_owned(), has_slash: false })
    }

    pub(crate) fn may_overwrite(&self) -> Result<bool> {
        match self.headers.get("overwrite").map(|value| value.as_bytes()) {
            None | Some(b"T" | b"t") => Ok(true),
            Some(b"F" | b"f") => Ok(false),
            Some(_) => Err(Error::invalid("header overwrite: expected T or F")),
        }
    }
}
