//! Listens on loopback for the provider's OAuth redirect.
//!
//! Any web page or local program can reach the port, so only a request with the secret `state` is accepted.

use althing_operations::text::on_one_line;
use althing_outbound::http::Url;
use althing_protocol::{Error, Result};
use futures::{StreamExt as _, stream};
use std::{collections::HashMap, future::ready, net::Ipv4Addr, pin::pin, time::Duration};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
    time::timeout,
};

/// Maximum size of the request headers. They include the cookies of other servers on loopback.
const HEAD_BYTES_MAX: u64 = 128 << 10;
/// Timeout for reading request headers, because browsers open connections that they never use.
const HEAD_WAIT: Duration = Duration::from_secs(10);
const CONNECTIONS_MAX: usize = 64;
/// Maximum length of the provider's text in a message.
const WORDS_CHARS_MAX: usize = 200;

pub(super) struct Listener {
    socket: TcpListener,
    /// The redirect URI.
    pub(super) address: String,
}

/// A request awaiting its response.
pub(super) struct Visit {
    stream: TcpStream,
    query: HashMap<String, String>,
}

impl Listener {
    pub(super) async fn bind(port: Option<u16>) -> Result<Self> {
        let port = port.unwrap_or_default();
        let failed = |error| {
            Error::conflict(format!(
                "port {port} on loopback: {error}; free it, or give another --port"
            ))
        };
        let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.map_err(failed)?;
        let address = format!("http://{}/", socket.local_addr().map_err(failed)?);
        Ok(Self { socket, address })
    }

    /// Waits for the first request with a matching `state`.
    pub(super) async fn visit(&self, state: &str, wait: Duration) -> Result<Visit> {
        let accepted = stream::repeat(()).then(|()| self.socket.accept());
        let visits = accepted.map(|accepted| async move {
            let visit = timeout(HEAD_WAIT, Visit::read(accepted.ok()?.0)).await.ok()??;
            if visit.query.get("state").is_some_and(|given| given == state) {
                return Some(visit);
            }
            visit
                .send("400 Bad Request", "This is not the login that Althing is waiting for.")
                .await;
            None
        });
        let mut visits = pin!(visits.buffer_unordered(CONNECTIONS_MAX).filter_map(ready));
        timeout(wait, visits.next()).await.ok().flatten().ok_or_else(|| {
            Error::unavailable(format!(
                "login: no browser came back to {} within {}; repeat the command, and open its address on this machine",
                self.address,
                humantime::format_duration(wait)
            ))
        })
    }
}

impl Visit {
    /// Reads all headers, because closing a socket with unread bytes discards the response.
    async fn read(mut stream: TcpStream) -> Option<Self> {
        let mut lines = BufReader::new((&mut stream).take(HEAD_BYTES_MAX)).split(b'\n');
        let first = String::from_utf8(lines.next_segment().await.ok()??).ok()?;
        while !lines.next_segment().await.ok()??.trim_ascii().is_empty() {}
        let (target, _) = first.strip_prefix("GET /")?.split_once(' ')?;
        let url = Url::parse(&format!("http://localhost/{target}")).ok()?;
        Some(Self { query: url.query_pairs().into_owned().collect(), stream })
    }

    /// Returns the authorization code, or the provider's error.
    pub(super) fn code(&self) -> Result<&str> {
        let field = |name: &str| self.query.get(name).map(String::as_str);
        field("code").ok_or_else(|| {
            let words: Vec<_> =
                ["error", "error_description"].into_iter().filter_map(field).collect();
            Error::denied(format!(
                "login: the provider sent no code, and said \"{}\"; check the options, and \
                 repeat the command",
                on_one_line(&words.join(": "), WORDS_CHARS_MAX)
            ))
        })
    }

    /// Shows `text` in the browser.
    pub(super) async fn answer(self, text: &str) {
        self.send("200 OK", text).await;
    }

    /// Sends a plain-text response. `text` may come from the provider, so it must not be rendered as HTML.
    async fn send(mut self, status: &str, text: &str) {
        let page = format!(
            "HTTP/1.1 {status}\r\nContent-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n\
             Cache-Control: no-store\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{text}",
            text.len()
        );
        // Ignore errors, since the result is also printed in the terminal.
        let _ = timeout(HEAD_WAIT, self.stream.write_all(page.as_bytes())).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn requests_without_the_right_state_are_ignored() {
        let listener = Listener::bind(None).await.unwrap();
        let at = listener.socket.local_addr().unwrap();
        assert!(Listener::bind(Some(at.port())).await.err().unwrap().message.contains("--port"));
        assert!(
            listener.visit("s", Duration::ZERO).await.err().unwrap().message.contains("no browser")
        );
        let browser = async {
            let endless = format!(
                "GET /?state=s&code=a HTTP/1.1\r\n{}",
                "a: b\r\n".repeat(HEAD_BYTES_MAX as usize / 5)
            );
            let mut open = Vec::new();
            for request in [
                "",
                "\u{16}\u{3}é\r\n\r\n",
                &endless,
                "GET /favicon.ico HTTP/1.1\r\n\r\n",
                "GET /?state=t&code=a HTTP/1.1\r\n\r\n",
                "GET /?state=s&code=b%2Fc HTTP/1.1\r\nHost: here\r\n\r\n",
            ] {
                let mut stream = TcpStream::connect(at).await.unwrap();
                let _ = stream.write_all(request.as_bytes()).await;
                open.push(stream);
            }
            open
        };
        let (visit, _open) = tokio::join!(listener.visit("s", Duration::from_secs(60)), browser);
        assert_eq!(visit.unwrap().code().unwrap(), "b/c");
    }
}
