//! An HTTP request, as the handler receives it.

use super::{Fields, bad_request, percent};
use crate::Result;
use serde::de::DeserializeOwned;

const VISITOR: &str = "althing-visitor";
const VISITOR_NAME: &str = "althing-visitor-name";
const HOOK: &str = "althing-hook";

/// An HTTP request. The methods that parse its body fail with a [`bad_request`].
#[derive(Clone, Debug)]
pub struct Request {
    method: String,
    path: String,
    query: Fields,
    headers: Fields,
    visitor: Option<String>,
    visitor_name: Option<String>,
    hook: Option<String>,
    body: Vec<u8>,
}

impl Request {
    /// The method, like `GET`.
    pub fn method(&self) -> &str {
        &self.method
    }

    /// The percent-decoded path, without the query.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The fields of the query.
    pub fn query(&self) -> &Fields {
        &self.query
    }

    /// The first value of the header `name`, which is case-insensitive.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(&name.to_ascii_lowercase())
    }

    /// All headers, with names in lower case.
    pub fn headers(&self) -> &Fields {
        &self.headers
    }

    /// The id of the signed-in person, or `None` for a webhook.
    pub fn visitor(&self) -> Option<&str> {
        self.visitor.as_deref()
    }

    /// What the signed-in person is called. Show this, but decide by [`Self::visitor`], because a name can change.
    pub fn visitor_name(&self) -> Option<&str> {
        self.visitor_name.as_deref().or(self.visitor())
    }

    /// The label of the webhook, or `None` for a person.
    pub fn hook(&self) -> Option<&str> {
        self.hook.as_deref()
    }

    /// The body, exactly as sent.
    pub fn body(&self) -> &[u8] {
        &self.body
    }

    /// Decodes the body as UTF-8, without a byte order mark.
    pub fn text(&self) -> Result<&str> {
        str::from_utf8(&self.body)
            .map(|text| text.strip_prefix('\u{feff}').unwrap_or(text))
            .map_err(|_| bad_request("the request body is not valid text; send UTF-8"))
    }

    /// Parses the body as JSON.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T> {
        serde_json::from_str(self.text()?).map_err(|error| {
            bad_request(format!("the request body is not the expected JSON: {error}"))
        })
    }

    /// Parses the body as a URL-encoded form.
    pub fn form(&self) -> Result<Fields> {
        let media_type = self.header("content-type").unwrap_or_default();
        if media_type.to_ascii_lowercase().starts_with("multipart/") {
            return Err(bad_request(
                "multipart forms are not supported; send the form URL-encoded",
            ));
        }
        let text = self.text()?;
        if str::from_utf8(&percent::decode_bytes(text)).is_err() {
            return Err(bad_request(
                "the form is not valid text; percent-encode its fields as UTF-8",
            ));
        }
        Ok(Fields::parse_form(text))
    }
}

/// Building a request for a test.
impl Request {
    /// Creates a request. `target` is a path with an optional query.
    pub fn new(method: &str, target: &str) -> Self {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Self {
            method: method.into(),
            path: percent::decode(path),
            query: Fields::parse_form(query),
            headers: Fields::default(),
            visitor: None,
            visitor_name: None,
            hook: None,
            body: Vec::new(),
        }
    }

    /// Adds a header.
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        let name = name.to_ascii_lowercase();
        if name == VISITOR {
            self.visitor = Some(percent::decode(value));
        } else if name == VISITOR_NAME {
            self.visitor_name = Some(percent::decode(value));
        } else if name == HOOK {
            self.hook = Some(percent::decode(value));
        }
        self.headers.push(name, value.into());
        self
    }

    /// Makes a person the sender.
    pub fn with_visitor(self, name: &str) -> Self {
        self.with_header(VISITOR, &percent::escape(name))
    }

    /// Makes a webhook the sender.
    pub fn with_hook(self, label: &str) -> Self {
        self.with_header(HOOK, &percent::escape(label))
    }

    /// Sets the body.
    pub fn with_body(self, body: impl Into<Vec<u8>>) -> Self {
        Self { body: body.into(), ..self }
    }
}
