//! A mock OpenAI chat completions server on loopback.
#![allow(missing_docs, reason = "a test fixture")]

use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    io::{self, BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

type Script = dyn Fn(&Value) -> (u16, String) + Send + Sync;

pub struct ModelServer {
    address: SocketAddr,
    requests: Arc<Mutex<Vec<Value>>>,
}

/// Builds a successful completion response containing `content`.
pub fn completion(content: &str) -> (u16, String) {
    (200, json!({"choices": [{"message": {"role": "assistant", "content": content}}]}).to_string())
}

impl ModelServer {
    /// Starts a server that calls `model` with each request body to produce the reply.
    pub fn start(model: impl Fn(&Value) -> String + Send + Sync + 'static) -> Self {
        Self::at("127.0.0.1", move |request| completion(&model(request)))
    }

    /// Starts a server on `host` where `script` returns the status and body. Status 0 makes it hang until the client
    /// disconnects.
    pub fn at(
        host: &str,
        script: impl Fn(&Value) -> (u16, String) + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind((host, 0)).unwrap();
        let server = Self { address: listener.local_addr().unwrap(), requests: Arc::default() };
        let (script, requests): (Arc<Script>, _) = (Arc::new(script), server.requests.clone());
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let script = script.clone();
                let requests = requests.clone();
                thread::spawn(move || serve(&stream, &*script, &requests));
            }
        });
        server
    }

    pub fn origin(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Returns the node settings for using this server.
    pub fn settings(&self) -> [String; 2] {
        [format!("ai.endpoint={}/v1", self.origin()), "ai.model=scripted".to_owned()]
    }

    /// Returns all request bodies received so far, each with an added `headers` field.
    pub fn requests(&self) -> Vec<Value> {
        self.requests.lock().unwrap().clone()
    }
}

fn serve(mut stream: &TcpStream, script: &Script, requests: &Mutex<Vec<Value>>) -> io::Result<()> {
    let mut reader = BufReader::new(stream);
    let mut head =
        reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    assert_eq!(head.next().as_deref(), Some("POST /v1/chat/completions HTTP/1.1"));
    let pair = |line: String| line.split_once(": ").map(|(a, b)| (a.to_lowercase(), b.to_owned()));
    let headers: BTreeMap<_, _> = head.filter_map(pair).collect();
    let mut body = vec![0; headers["content-length"].parse().unwrap()];
    reader.read_exact(&mut body)?;
    let mut request: Value = serde_json::from_slice(&body)?;
    request["headers"] = json!(headers);
    requests.lock().unwrap().push(request.clone());
    match script(&request) {
        (0, _) => io::copy(&mut reader, &mut io::sink()).map(drop),
        (status, body) => {
            let head = format!("Content-Length: {}\r\nConnection: close", body.len());
            stream.write_all(format!("HTTP/1.1 {status} X\r\n{head}\r\n\r\n{body}").as_bytes())
        }
    }
}
