//! An in-memory S3 server with fault injection.

use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    io::{BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::Arc,
    thread,
};

/// Pseudo status that closes the connection without responding.
pub(super) const CUT: u16 = 0;

/// Maps a request line to the status to fail with.
type Fault = Box<dyn FnMut(&str) -> Option<u16> + Send>;

#[derive(Default)]
pub(super) struct Server {
    pub(super) objects: BTreeMap<String, Vec<u8>>,
    pub(super) fault: Option<Fault>,
}

fn between<'a>(text: &'a str, start: &str, ends: &[char]) -> Option<&'a str> {
    text.split_once(start)?.1.split(ends).next()
}

impl Server {
    /// Serves the bucket `b`. Also returns the endpoint.
    pub(super) fn start() -> (Arc<Mutex<Self>>, String) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Arc::<Mutex<Self>>::default();
        let started = (Arc::clone(&server), format!("http://{}", listener.local_addr().unwrap()));
        thread::spawn(move || listener.incoming().for_each(|it| server.lock().serve(&it.unwrap())));
        started
    }

    fn serve(&mut self, mut stream: &TcpStream) {
        let mut reader = BufReader::new(stream);
        let mut head = String::new();
        while reader.read_line(&mut head).unwrap() > 2 {}
        let length = between(&head, "content-length: ", &['\r']).unwrap_or("0");
        let mut body = vec![0; length.parse().unwrap()];
        reader.read_exact(&mut body).unwrap();
        let line = head.lines().next().unwrap();
        let (status, more, body) = match self.fault.as_mut().and_then(|fault| fault(line)) {
            Some(CUT) => return,
            Some(status) => (status, String::new(), Vec::new()),
            None => self.answer(&head, body),
        };
        let head = format!(
            "HTTP/1.1 {status} X\r\nconnection: close\r\netag: \"1\"\r\n{more}content-length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all(&[head.as_bytes(), &body].concat()).unwrap();
    }

    fn answer(&mut self, head: &str, body: Vec<u8>) -> (u16, String, Vec<u8>) {
        let key = between(head, " /b/", &[' ']);
        let ok = |text: String| (200, String::new(), text.into());
        if let Some(prefix) = between(head, "prefix=", &['&', ' ']).map(|it| it.replace("%2F", "/"))
        {
            let items =
                self.objects.iter().filter(|it| it.0.starts_with(&prefix)).map(|(key, bytes)| {
                    let time = "<LastModified>2026-01-01T00:00:00Z</LastModified>";
                    format!(
                        "<Contents><Key>{key}</Key><Size>{}</Size>{time}</Contents>",
                        bytes.len()
                    )
                });
            return ok(format!(
                "<ListBucketResult>{}</ListBucketResult>",
                String::from_iter(items)
            ));
        }
        if head.starts_with("POST") {
            let key = between(str::from_utf8(&body).unwrap(), "<Key>", &['<']).unwrap();
            self.objects.remove(key);
            return ok(format!("<DeleteResult><Deleted><Key>{key}</Key></Deleted></DeleteResult>"));
        }
        if head.starts_with("PUT") {
            self.objects.insert(key.unwrap().into(), body);
            return ok(String::new());
        }
        let Some(bytes) = self.objects.get(key.unwrap()) else {
            return (404, String::new(), Vec::new());
        };
        let Some(range) = between(head, "range: bytes=", &['\r']) else { return ok(String::new()) };
        let (first, last) = range.split_once('-').unwrap();
        let part = bytes[first.parse().unwrap()..=last.parse().unwrap()].to_vec();
        (206, format!("content-range: bytes {range}/{}\r\n", bytes.len()), part)
    }
}
