//! Puts as JSON over HTTP/1.1 with keep-alive, to a node and to etcd's gateway.

use super::{PUT, Revision, pair};
use crate::{
    http::Connection,
    load::{self, Done},
};
use anyhow::{Context, Result};
use data_encoding::BASE64;
use serde_json::Value;
use std::time::Instant;

/// Selects the server's request and response format.
pub(crate) enum Api {
    Althing { token: String },
    Etcd,
}

impl Api {
    /// Builds the request headers, up to the content length.
    fn head(&self, host: &str) -> String {
        let (path, token) = match self {
            Self::Althing { token } => ("/v1/call", format!("authorization: Bearer {token}\r\n")),
            Self::Etcd => ("/v3/kv/put", String::new()),
        };
        format!(
            "POST {path} HTTP/1.1\r\nhost: {host}\r\n{token}content-type: application/json\r\n\
             content-length: "
        )
    }

    /// Builds the JSON body. `key` and `value` must not need escaping.
    fn body(&self, key: &str, value: &str) -> String {
        match self {
            Self::Althing { .. } => {
                format!(r#"{{"operation":"{PUT}","input":{{"key":"{key}","value":"{value}"}}}}"#)
            }
            Self::Etcd => {
                let [key, value] = [key, value].map(|text| BASE64.encode(text.as_bytes()));
                format!(r#"{{"key":"{key}","value":"{value}"}}"#)
            }
        }
    }

    fn revision(&self, answer: &Value) -> Option<u64> {
        match self {
            Self::Althing { .. } => answer["output"]["modify"].as_u64(),
            Self::Etcd => answer["header"]["revision"].as_str()?.parse().ok(),
        }
    }
}

/// Which keys a client writes.
#[derive(Clone, Copy)]
pub(crate) enum Keys {
    Own,
    /// The same key as all others.
    Shared,
}

/// A client that sends puts over one connection.
pub(crate) struct Putter {
    at: usize,
    api: Api,
    keys: Keys,
    head: String,
    connection: Connection,
    number: u64,
    revision: Revision,
}

impl Putter {
    pub(crate) async fn connect(at: usize, url: &str, api: Api) -> Result<Self> {
        let host = url.trim_start_matches("http://");
        let head = api.head(host);
        let connection = Connection::open(host).await?;
        let revision = Revision::default();
        Ok(Self { at, api, keys: Keys::Own, head, connection, number: 0, revision })
    }

    pub(crate) fn writing(self, keys: Keys) -> Self {
        Self { keys, ..self }
    }
}

impl load::Client for Putter {
    async fn next(&mut self) -> Result<Done> {
        let (key, value) = pair(self.at, self.number);
        self.number += 1;
        let body = match self.keys {
            Keys::Own => self.api.body(&key, &value),
            Keys::Shared => self.api.body("/shared", &value),
        };
        let head = format!("{}{}\r\n\r\n", self.head, body.len());
        let begun = Instant::now();
        let answer = self.connection.ask(&head, body.as_bytes()).await?;
        let answer = serde_json::from_slice(answer).context("an answer is not JSON")?;
        let took = begun.elapsed();
        self.revision.advance(self.api.revision(&answer), &answer)?;
        Ok(Done { count: 1, took })
    }
}
