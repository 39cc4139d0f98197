//! An HTTP response, as the handler returns it.

use super::{Fields, percent};
use crate::Result;
use serde::Serialize;

/// An HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    status: u16,
    headers: Fields,
    pub(super) body: Vec<u8>,
}

impl Response {
    /// A response without a body.
    pub fn empty(status: u16) -> Self {
        Self { status, headers: Fields::default(), body: Vec::new() }
    }

    /// A body of any media type, with status 200.
    pub fn bytes(content_type: &str, body: impl Into<Vec<u8>>) -> Self {
        Self { body: body.into(), ..Self::empty(200) }.with_header("content-type", content_type)
    }

    /// Plain text.
    pub fn text(text: impl Into<String>) -> Self {
        Self::bytes("text/plain; charset=utf-8", text.into())
    }

    /// A page. Pass any text that you insert through [`escape_html`].
    pub fn html(html: impl Into<String>) -> Self {
        Self::bytes("text/html; charset=utf-8", html.into())
    }

    /// `value` as JSON.
    pub fn json(value: &impl Serialize) -> Result<Self> {
        Ok(Self::bytes("application/json", serde_json::to_vec(value)?))
    }

    /// The stored file at `path`, of any size. The node streams it, and serves ranges.
    pub fn file(path: &str) -> Self {
        Self::empty(200).with_header("althing-file", &percent::escape(path))
    }

    /// Status 303, which the browser follows with a GET.
    pub fn redirect(url: &str) -> Self {
        Self::empty(303).with_header("location", &percent::encode(url))
    }

    /// Status 404.
    pub fn not_found() -> Self {
        Self::text("Not found").with_status(404)
    }

    /// Sets the status.
    pub fn with_status(self, status: u16) -> Self {
        Self { status, ..self }
    }

    /// Sets a header. Only `set-cookie` keeps its earlier values, because they cannot be joined with commas.
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        let name = name.to_ascii_lowercase();
        if name != "set-cookie" {
            self.headers.remove(&name);
        }
        self.headers.push(name, value.into());
        self
    }

    /// The status.
    pub fn status(&self) -> u16 {
        self.status
    }

    /// All headers, with names in lower case.
    pub fn headers(&self) -> &Fields {
        &self.headers
    }

    /// The body.
    pub fn body(&self) -> &[u8] {
        &self.body
    }
}

/// Makes `text` safe between tags and in quoted attributes.
pub fn escape_html(text: &str) -> String {
    text.replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;")
        .replace('"', "&quot;")
        .replace('\'', "&#39;")
}
