//! A client that sends exactly the requests that a test spells out.

use althing_harness::{House, User};
use data_encoding::BASE64;
use std::{
    fs,
    io::{ErrorKind, Read, Write},
    net::TcpStream,
    time::Duration,
};

pub(super) const EXCLUSIVE: &str = "<lockinfo xmlns='DAV:'><lockscope><exclusive/></lockscope>\
    <locktype><write/></locktype><owner>somebody</owner></lockinfo>";

pub(super) struct Device {
    address: String,
    credentials: String,
}

pub(super) struct Reply {
    pub(super) status: u16,
    pub(super) head: String,
    pub(super) body: String,
}

impl Reply {
    #[track_caller]
    pub(super) fn header(&self, name: &str) -> String {
        let mut headers = self.head.lines().filter_map(|line| line.split_once(": "));
        headers.find(|(key, _)| key.eq_ignore_ascii_case(name)).expect(name).1.to_owned()
    }
}

impl Device {
    /// Adds a member of the household, whose token is in `PERSON.token`, and gives their laptop a password.
    pub(super) fn of(owner: &User, person: &str) -> Self {
        let token = owner.path(&format!("{person}.token"));
        let token = token.to_str().unwrap();
        owner.says(&["token", "new", person, "--role", "household", "--out", token]);
        let made = owner.json(&["--token-file", token, "password", "new", "laptop"]);
        Self::signing_in(owner, person, made["password"].as_str().unwrap())
    }

    /// A device with these credentials, connected to the node of `user`.
    pub(super) fn signing_in(user: &User, name: &str, password: &str) -> Self {
        let credentials = format!("{name}:{password}");
        Self { address: address(user), credentials: BASE64.encode(credentials.as_bytes()) }
    }

    /// The same device, connected to the node of `user`.
    pub(super) fn at(&self, user: &User) -> Self {
        Self { address: address(user), credentials: self.credentials.clone() }
    }

    /// Sends the head of a request such as `PUT /a` or `MOVE /a /b`. HTTP/1.0 keeps the reply free of chunks.
    pub(super) fn begin(&self, request: &str, headers: &[&str], length: usize) -> TcpStream {
        let length = format!("Content-Length: {length}");
        self.begin_as("HTTP/1.0", request, &[headers, &[length.as_str()]].concat())
    }

    /// Sends the head of a request whose body follows in chunks.
    pub(super) fn begin_chunked(&self, request: &str, headers: &[&str]) -> TcpStream {
        let framing = ["Transfer-Encoding: chunked", "Connection: close"];
        self.begin_as("HTTP/1.1", request, &[headers, &framing].concat())
    }

    fn begin_as(&self, version: &str, request: &str, headers: &[&str]) -> TcpStream {
        let Self { address, credentials } = self;
        let words = Vec::from_iter(request.split(' '));
        let mut lines = vec![
            format!("{} /dav{} {version}", words[0], words[1]),
            format!("Host: {address}"),
            format!("Authorization: Basic {credentials}"),
        ];
        lines.extend(words.get(2).map(|to| format!("Destination: http://{address}/dav{to}")));
        lines.extend(headers.iter().map(ToString::to_string));
        let mut stream = TcpStream::connect(address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        stream.write_all(format!("{}\r\n\r\n", lines.join("\r\n")).as_bytes()).unwrap();
        stream
    }

    pub(super) fn send(&self, request: &str, headers: &[&str], body: impl AsRef<[u8]>) -> Reply {
        let mut stream = self.begin(request, headers, body.as_ref().len());
        let mut reply = Vec::new();
        // A node that refuses a request may reset the connection after its reply.
        let sent = stream.write_all(body.as_ref());
        let read = stream.read_to_end(&mut reply);
        let reply = String::from_utf8_lossy(&reply);
        let Some((head, body)) = reply.split_once("\r\n\r\n") else {
            panic!("{request}: no reply: {sent:?}, {read:?}");
        };
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Reply { status, head: head.into(), body: body.into() }
    }

    /// Sends a request that must succeed entirely.
    #[track_caller]
    pub(super) fn does(&self, request: &str, headers: &[&str], body: impl AsRef<[u8]>) -> Reply {
        let reply = self.send(request, headers, body);
        assert!((200..=204).contains(&reply.status), "{request}: {}\n{}", reply.head, reply.body);
        reply
    }

    /// Returns the lock's token, in angle brackets.
    #[track_caller]
    pub(super) fn lock(&self, path: &str) -> String {
        self.does(&format!("LOCK {path}"), &[], EXCLUSIVE).header("lock-token")
    }

    #[track_caller]
    pub(super) fn unlock(&self, path: &str, token: &str) {
        self.does(&format!("UNLOCK {path}"), &[&format!("Lock-Token: {token}")], "");
    }
}

/// Starts a node that has `/docs/a`, and connects Ann's laptop.
pub(super) fn house_with_file(content: &str) -> (House, Device) {
    let house = House::new();
    house.put("/docs/a", content);
    let ann = Device::of(&house.user, "ann");
    (house, ann)
}

/// Sends the rest of a request, and returns the reply's status. `None` if the node just closes the connection.
pub(super) fn finish(mut stream: TcpStream, rest: &str) -> Option<u16> {
    let mut reply = String::new();
    drop(stream.write_all(rest.as_bytes()));
    if let Err(error) = stream.read_to_string(&mut reply) {
        assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    }
    reply.split(' ').nth(1)?.parse().ok()
}

fn address(user: &User) -> String {
    let url = fs::read_to_string(user.path("data/address")).unwrap();
    url.trim().trim_start_matches("http://").trim_end_matches('/').to_owned()
}
