//! An HTTP/1.1 client for apps. Unlike a library, it can stall, take turns with the server, and send paths as written.

use althing_testing::PATIENCE;
use serde_json::Value;
use std::{
    collections::BTreeMap,
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
};

/// Sends each request to one node, with the same headers. It resolves no names, and follows no redirects.
#[derive(Clone)]
pub struct WebClient {
    node: SocketAddr,
    headers: BTreeMap<String, String>,
}

/// A request in progress.
pub struct Exchange(BufReader<TcpStream>);

pub struct Response {
    pub status: u16,
    head: String,
    pub body: Vec<u8>,
}

/// The parts of an `http://` address.
pub struct Url<'a> {
    /// With its port.
    pub host: &'a str,
    /// The path and the query.
    pub target: &'a str,
}

impl<'a> Url<'a> {
    #[track_caller]
    pub fn parse(url: &'a str) -> Self {
        let rest = url.trim().strip_prefix("http://").expect(url);
        let (host, target) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        Self { host, target }
    }
}

impl WebClient {
    /// A client of the node's own host.
    pub fn of(node: SocketAddr) -> Self {
        Self { node, headers: BTreeMap::from([("host".into(), node.to_string())]) }
    }

    /// The same client, as a script on a page of `app`. Unlike a browser, it takes its cookies along.
    pub fn at_app(&self, app: &str) -> Self {
        self.at_host(&format!("{app}.localhost:{}", self.node.port()))
    }

    fn at_host(&self, host: &str) -> Self {
        self.with("host", host).with("origin", &format!("http://{host}"))
    }

    /// The same client, after its host name has moved to another node.
    pub fn through(&self, node: SocketAddr) -> Self {
        Self { node, ..self.clone() }
    }

    pub fn with(&self, name: &str, value: &str) -> Self {
        let mut client = self.clone();
        client.headers.insert(name.into(), value.into());
        client
    }

    pub fn without(&self, name: &str) -> Self {
        let mut client = self.clone();
        client.headers.remove(name);
        client
    }

    pub fn header(&self, name: &str) -> &str {
        &self.headers[name]
    }

    /// Opens `url` as from a browser's address bar.
    pub fn navigate(&self, url: &str) -> Response {
        let Url { host, target } = Url::parse(url);
        self.with("host", host).without("origin").with("accept", "text/html").get(target)
    }

    /// Opens a sign-in address, and returns a client of that app with the cookies.
    #[track_caller]
    pub fn sign_in(&self, url: &str) -> Self {
        let response = self.navigate(url).has_status(303);
        self.at_host(Url::parse(url).host).with("cookie", &response.cookies())
    }

    pub fn get(&self, target: &str) -> Response {
        self.send(&format!("GET {target}"), "")
    }

    /// Sends a request like `POST /echo`.
    pub fn send(&self, line: &str, body: impl AsRef<[u8]>) -> Response {
        let body = body.as_ref();
        let mut exchange = self.with("content-length", &body.len().to_string()).begin(line);
        // A server may refuse the request and hang up before the body is written.
        let _ = exchange.0.get_mut().write_all(body);
        exchange.response()
    }

    pub fn send_json(&self, line: &str, body: &Value) -> Response {
        self.with("content-type", "application/json").send(line, body.to_string())
    }

    /// Sends only the head of a request.
    pub fn begin(&self, line: &str) -> Exchange {
        let mut head = format!("{line} HTTP/1.1\r\n");
        for (name, value) in &self.headers {
            head += &format!("{name}: {value}\r\n");
        }
        let mut stream = TcpStream::connect(self.node).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.set_write_timeout(Some(PATIENCE)).unwrap();
        stream.write_all((head + "\r\n").as_bytes()).unwrap();
        Exchange(BufReader::new(stream))
    }

    /// Begins a request whose body follows in chunks.
    pub fn stream(&self, line: &str) -> Exchange {
        self.with("transfer-encoding", "chunked").begin(line)
    }
}

impl Exchange {
    /// An empty chunk ends the body.
    pub fn write_chunk(&mut self, bytes: &[u8]) {
        self.try_write_chunk(bytes).unwrap();
    }

    /// Fails if the server has refused the request and hung up.
    pub fn try_write_chunk(&mut self, bytes: &[u8]) -> io::Result<()> {
        let size = format!("{:x}\r\n", bytes.len());
        self.0.get_mut().write_all(&[size.as_bytes(), bytes, b"\r\n"].concat())
    }

    /// Reads the response without its body.
    pub fn head(&mut self) -> Response {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head += &self.line().expect("the head of a response");
        }
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Response { status, head, body: Vec::new() }
    }

    /// Returns an empty chunk at the end of the body.
    pub fn read_chunk(&mut self) -> io::Result<Vec<u8>> {
        let size = usize::from_str_radix(self.line()?.trim(), 16).unwrap();
        let chunk = self.bytes(size)?;
        self.line().map(|_| chunk)
    }

    /// Asserts that the server hangs up without ending the body, so that no client takes it as complete.
    #[track_caller]
    pub fn breaks_off(mut self) {
        use io::ErrorKind::{ConnectionReset, UnexpectedEof};
        let error =
            self.remaining_chunks().map(|body| body.len()).expect_err("the body is complete");
        assert!(matches!(error.kind(), ConnectionReset | UnexpectedEof), "{error}");
    }

    /// Reads the whole response.
    pub fn response(mut self) -> Response {
        let mut response = self.head();
        let body = match response.header("content-length") {
            _ if matches!(response.status, 204 | 304) => Ok(Vec::new()),
            Some(length) => self.bytes(length.parse().unwrap()),
            None => self.remaining_chunks(),
        };
        response.body = body.expect(&response.head);
        response
    }

    fn remaining_chunks(&mut self) -> io::Result<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            let chunk = self.read_chunk()?;
            if chunk.is_empty() {
                return Ok(body);
            }
            body.extend(chunk);
        }
    }

    fn bytes(&mut self, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; count];
        self.0.read_exact(&mut bytes).map(|()| bytes)
    }

    fn line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        if line.ends_with('\n') { Ok(line) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }
}

impl Response {
    pub fn headers(&self, name: &str) -> Vec<&str> {
        let all = self.head.lines().filter_map(|line| line.split_once(": "));
        all.filter(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value).collect()
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers(name).first().copied()
    }

    /// The `Cookie` header with which a browser would continue.
    pub fn cookies(&self) -> String {
        let lines = self.headers("set-cookie").into_iter();
        lines.filter_map(|line| line.split(';').next()).collect::<Vec<_>>().join("; ")
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into()
    }

    #[track_caller]
    pub fn has_status(self, status: u16) -> Self {
        assert_eq!(self.status, status, "{}{:.999}", self.head, self.text());
        self
    }

    /// Asserts the status, and that the body contains `words`.
    #[track_caller]
    pub fn says(self, status: u16, words: &str) {
        let text = self.has_status(status).text();
        assert!(text.contains(words), "{words:?} is not in {text:.999}");
    }

    /// Asserts success, and returns the body.
    #[track_caller]
    pub fn ok(self) -> String {
        self.has_status(200).text()
    }

    #[track_caller]
    pub fn json(self) -> Value {
        serde_json::from_str(&self.ok()).unwrap()
    }
}
