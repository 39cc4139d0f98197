//! Puts as JSON over HTTP/1.1 with keep-alive, to a node and to etcd's gateway.
//!
//! Clients and servers share the cores, so a costly client would make the servers look alike. This
//! client takes one write and one read for a request, and no second task.

use super::{PUT, Revision, pair};
use crate::load::{self, Done};
use anyhow::{Context, Result, ensure};
use data_encoding::BASE64;
use serde_json::Value;
use std::time::Instant;
use tokio::{
    io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
};

/// An answer with its head. The answer to a put has a few hundred bytes.
const ANSWER_BYTES_MAX: u64 = 64 << 10;

/// The server, as far as requests and answers differ.
pub(super) enum Api {
    Althing { token: String },
    Etcd,
}

impl Api {
    /// The head of each request, up to the length of the body.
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

    /// The keys and values of the bench need no escapes.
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

/// One connection.
pub(super) struct Putter {
    at: usize,
    api: Api,
    head: String,
    stream: BufReader<TcpStream>,
    number: u64,
    revision: Revision,
}

impl Putter {
    pub(super) async fn connect(at: usize, url: &str, api: Api) -> Result<Self> {
        let host = url.trim_start_matches("http://");
        let stream = TcpStream::connect(host).await.with_context(|| format!("reaching {url}"))?;
        stream.set_nodelay(true)?;
        let (head, stream) = (api.head(host), BufReader::new(stream));
        Ok(Self { at, api, head, stream, number: 0, revision: Revision::default() })
    }
}

impl load::Client for Putter {
    async fn next(&mut self) -> Result<Done> {
        let (key, value) = pair(self.at, self.number);
        self.number += 1;
        let body = self.api.body(&key, &value);
        let request = format!("{}{}\r\n\r\n{body}", self.head, body.len());
        let begun = Instant::now();
        self.stream.write_all(request.as_bytes()).await?;
        let answer = read_answer(&mut self.stream).await?;
        let took = begun.elapsed();
        self.revision.advance(self.api.revision(&answer), &answer)?;
        Ok(Done { count: 1, took })
    }
}

/// Reads one answer. Any status but 200 is an error.
async fn read_answer(stream: impl AsyncBufRead + Unpin) -> Result<Value> {
    let mut stream = stream.take(ANSWER_BYTES_MAX);
    let mut head = String::with_capacity(1 << 10);
    while !head.ends_with("\r\n\r\n") {
        ensure!(stream.read_line(&mut head).await? > 0, "an answer ends in its head: {head:?}");
    }
    let mut headers = head.lines().filter_map(|line| line.split_once(':'));
    let length = headers.find(|(name, _)| name.eq_ignore_ascii_case("content-length"));
    let length = length.and_then(|(_, length)| length.trim().parse::<u16>().ok());
    let length = length.with_context(|| format!("an answer without a usable length: {head:?}"))?;
    let mut body = vec![0; length.into()];
    stream.read_exact(&mut body).await.context("an answer ends in its body")?;
    ensure!(head.starts_with("HTTP/1.1 200 "), "refused: {}", String::from_utf8_lossy(&body));
    serde_json::from_slice(&body).context("an answer is not JSON")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    const ANSWER: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n42";

    #[tokio::test]
    async fn answers_may_arrive_in_pieces_of_any_size() {
        let two = ANSWER.repeat(2);
        for size in 1..=two.len() {
            let mut stream = BufReader::with_capacity(size, two.as_bytes());
            assert_eq!(read_answer(&mut stream).await.unwrap(), 42);
            assert_eq!(read_answer(&mut stream).await.unwrap(), 42);
        }
    }

    #[tokio::test]
    async fn a_refusal_or_a_cut_answer_is_no_put() {
        let cut = (0..ANSWER.len()).map(|end| ANSWER[..end].to_owned());
        for answer in cut.chain([ANSWER.replace("200", "429"), ANSWER.replace("Length", "Type")]) {
            assert!(read_answer(answer.as_bytes()).await.is_err(), "{answer:?}");
        }
    }
}
