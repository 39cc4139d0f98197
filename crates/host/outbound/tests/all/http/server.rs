//! A mock HTTP server whose behaviour is selected by the request path.

use data_encoding::BASE64;
use flate2::{Compression, write::GzEncoder};
use std::{
    io::Write,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex},
};
use tokio::{
    io::{self, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
};

pub(super) struct Server {
    pub(super) address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Server {
    /// Starts two servers on the same port at different addresses.
    pub(super) async fn pair([one, other]: [IpAddr; 2]) -> [Self; 2] {
        loop {
            let first = TcpListener::bind((one, 0)).await.unwrap();
            if let Ok(second) = TcpListener::bind((other, first.local_addr().unwrap().port())).await
            {
                return [first, second].map(Self::on);
            }
        }
    }

    fn on(listener: TcpListener) -> Self {
        let server = Self { address: listener.local_addr().unwrap(), requests: Arc::default() };
        let requests = server.requests.clone();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(BufReader::new(stream), requests.clone()));
            }
        });
        server
    }

    pub(super) fn count(&self) -> usize {
        self.requests.lock().unwrap().len()
    }

    /// The requests since the last call, with their bodies.
    pub(super) fn take(&self) -> Vec<String> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }
}

async fn serve(
    mut stream: BufReader<TcpStream>,
    requests: Arc<Mutex<Vec<String>>>,
) -> io::Result<()> {
    let mut request = String::new();
    while !request.ends_with("\r\n\r\n") && stream.read_line(&mut request).await? > 0 {}
    let length = header(&request, "content-length").parse().unwrap_or(0);
    (&mut stream).take(length).read_to_string(&mut request).await?;
    requests.lock().unwrap().push(request.clone());
    let target = request.split(' ').nth(1).unwrap_or_default();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    stream.write_all(&answer(path, query, &request)).await?;
    if path.starts_with("/stall") {
        stream.read_u8().await?;
    }
    if path == "/endless" {
        loop {
            stream.write_all(&[b'a'; 1 << 16]).await?;
        }
    }
    Ok(())
}

fn header<'a>(request: &'a str, name: &str) -> &'a str {
    request.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Builds the raw response. Bodies without `Content-Length` end when the connection closes.
fn answer(path: &str, query: &str, request: &str) -> Vec<u8> {
    let with =
        |head: &str, body: &[u8]| [format!("HTTP/1.1 {head}\r\n\r\n").as_bytes(), body].concat();
    let zipped = "200 OK\r\ncontent-encoding: gzip";
    let sent = header(request, "authorization");
    let filler = || vec![b'a'; query.parse().unwrap()];
    match path.rsplit('/').next().unwrap_or_default() {
        status @ ("302" | "303" | "307") => with(&format!("{status} x\r\nlocation: {query}"), b""),
        "loop" => with("302 x\r\nlocation: /loop", b""),
        "missing" => with("404 x", b"no such page"),
        "bytes" => with("200 OK\r\nset-cookie: a=1\r\nset-cookie: b=2", b"\xff\x00"),
        "size" => with("200 OK\r\ncontent-type: text/x-filler", &filler()),
        "gzip" => with(zipped, &gzip(&filler())),
        "bomb" => with(zipped, &gzip(&[0; 1 << 18]).repeat(40_000)),
        "cut-gzip" => with(zipped, &gzip(b"a longer text")[..20]),
        "brotli" => with("200 OK\r\ncontent-encoding: br", b"?"),
        "short" | "stall-body" => with("200 OK\r\ncontent-length: 999999999999", b"hi"),
        "long" => with("200 OK\r\ncontent-length: 2", b"hi, and more"),
        "stall" => Vec::new(),
        "smtp" => b"220 ready\r\n".to_vec(),
        "echo" => with("401 x", request.as_bytes()),
        "echo-late" => with(zipped, &gzip(&[&filler(), request.as_bytes()].concat())),
        "echo-base64" => with("200 OK", BASE64.encode(request.as_bytes()).as_bytes()),
        "echo-header" => with(&format!("200 OK\r\nx-seen: {sent}"), b""),
        "echo-location" => with(&format!("302 x\r\nlocation: /{}", sent.replace(' ', "%20")), b""),
        _ => with("200 OK", b"hello"),
    }
}
