//! A lightweight HTTP/1.1 client with keep-alive.
//!
//! Clients and servers share the cores, so a costly client would make the servers look alike. This
//! client takes one write and one read for a small request, and no second task.

use anyhow::{Context, Result, ensure};
use bytes::Buf;
use tokio::{
    io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
};

/// The maximum response size, including headers. The largest benchmark object is a quarter of this.
const ANSWER_BYTES_MAX: u64 = 256 << 20;

pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
    /// The last response body.
    body: Vec<u8>,
}

impl Connection {
    pub(crate) async fn open(host: &str) -> Result<Self> {
        let stream = TcpStream::connect(host).await.with_context(|| format!("reaching {host}"))?;
        stream.set_nodelay(true)?;
        Ok(Self { stream: BufReader::new(stream), body: Vec::new() })
    }

    /// Sends a request and returns the response body. `head` must end with an empty line.
    pub(crate) async fn ask(&mut self, head: &str, body: &[u8]) -> Result<&[u8]> {
        self.stream.get_mut().write_all_buf(&mut Buf::chain(head.as_bytes(), body)).await?;
        read_answer(&mut self.stream, &mut self.body).await?;
        Ok(&self.body)
    }
}

/// Reads one response, failing on a non-success status.
async fn read_answer(stream: impl AsyncBufRead + Unpin, body: &mut Vec<u8>) -> Result<()> {
    let mut stream = stream.take(ANSWER_BYTES_MAX);
    let mut head = String::with_capacity(1 << 10);
    while !head.ends_with("\r\n\r\n") {
        ensure!(stream.read_line(&mut head).await? > 0, "an answer ends in its head: {head:?}");
    }
    let mut headers = head.lines().filter_map(|line| line.split_once(':'));
    let length = headers.find(|(name, _)| name.eq_ignore_ascii_case("content-length"));
    let length = length.and_then(|(_, length)| length.trim().parse::<usize>().ok());
    let length = length.filter(|length| *length as u64 <= ANSWER_BYTES_MAX);
    body.resize(length.with_context(|| format!("an answer without a usable length: {head:?}"))?, 0);
    stream.read_exact(body).await.context("an answer ends in its body")?;
    ensure!(head.starts_with("HTTP/1.1 2"), "refused: {}", String::from_utf8_lossy(body));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANSWER: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n42";

    #[tokio::test]
    async fn responses_are_parsed_regardless_of_read_size() {
        let two = ANSWER.repeat(2);
        for size in 1..=two.len() {
            let mut stream = BufReader::with_capacity(size, two.as_bytes());
            for mut body in [Vec::new(), b"an earlier body".to_vec()] {
                read_answer(&mut stream, &mut body).await.unwrap();
                assert_eq!(body, b"42");
            }
        }
    }

    #[tokio::test]
    async fn an_error_status_or_truncated_response_fails() {
        let cut = (0..ANSWER.len()).map(|end| ANSWER[..end].to_owned());
        for answer in cut.chain([ANSWER.replace("200", "429"), ANSWER.replace("Length", "Type")]) {
            assert!(read_answer(answer.as_bytes(), &mut Vec::new()).await.is_err(), "{answer:?}");
        }
    }
}
