//! Tests `http.request` against a mock resolver and two local servers.
//!
//! The tests use only the host name `localhost` and one port, so even a broken guard can reach only these servers.

mod answers;
mod places;
mod server;
mod streaming;

use crate::node::Node;
use althing_operations::Operation;
use althing_outbound::http::{self, Guard};
use althing_protocol::{Kind, Result, sys, v1};
use althing_test_host::key;
use serde_json::{Value, json};
use server::Server;
use std::{
    net::IpAddr,
    sync::{Arc, Mutex},
};

const QUERY: &str = "query:http.request.v1";
const ACTION: &str = "action:http.request.v1";
const CALLER: u8 = 2;
/// The address that tests grant access to.
const OPEN: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(127, 0, 0, 2));
/// The address that must never be reached. The system resolver returns it for `localhost`.
const FORBIDDEN: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

/// Queued responses for the mock resolver. The last one repeats.
#[derive(Default)]
struct Names {
    answers: Vec<Vec<IpAddr>>,
    look_ups: usize,
}

struct World {
    node: Node,
    guard: Guard,
    operations: Vec<Operation>,
    names: Arc<Mutex<Names>>,
    open: Server,
    forbidden: Server,
    /// `http://localhost:PORT`.
    origin: String,
}

impl World {
    async fn new() -> Self {
        let node = Node::new().await;
        let names = Arc::<Mutex<Names>>::default();
        node.storing_capsules().await;
        let shared = names.clone();
        let resolver: http::Resolver = Arc::new(move |_| {
            let mut names = shared.lock().unwrap();
            let answer = names.answers[names.look_ups.min(names.answers.len() - 1)].clone();
            names.look_ups += 1;
            Box::pin(async { Ok(answer) })
        });
        let guard = Guard { resolver };
        let operations = http::operations(&node.outbound, guard.clone());
        let [open, forbidden] = Server::pair([OPEN, FORBIDDEN]).await;
        let origin = format!("http://localhost:{}", open.address.port());
        let world = Self { node, guard, operations, names, open, forbidden, origin };
        world.resolve(&[&[OPEN]]);
        world
    }

    /// Creates a fixture in which the caller may GET and POST to the allowed server by host name.
    async fn granted() -> Self {
        let world = Self::new().await;
        world.grant("http_get|http_post", &world.origin).await;
        world.grant("http_private", &OPEN.to_string()).await;
        world
    }

    fn resolve(&self, answers: &[&[IpAddr]]) {
        let answers = answers.iter().map(|it| it.to_vec()).collect();
        *self.names.lock().unwrap() = Names { answers, look_ups: 0 };
    }

    fn look_ups(&self) -> usize {
        self.names.lock().unwrap().look_ups
    }

    async fn grant(&self, method: &str, prefix: &str) {
        self.grant_of("node", method, prefix).await;
    }

    async fn grant_of(&self, program: &str, method: &str, prefix: &str) {
        let subject = format!("key:{}", key(CALLER).public());
        let program = program.into();
        let method = method.into();
        let prefix = prefix.into();
        let grant = v1::Grant { subject, program, method, prefix, ..v1::Grant::default() };
        self.node.submit(sys::grant(&grant)).await;
    }

    /// Calls operation `name`. A `url` starting with a slash is relative to the test origin.
    async fn call(&self, name: &str, url: &str, mut input: Value) -> Result<Value> {
        let origin = if url.starts_with('/') { self.origin.as_str() } else { "" };
        input["url"] = format!("{origin}{url}").into();
        let operation = self.operations.iter().find(|it| it.descriptor().name == name).unwrap();
        operation.run(althing_test_host::context(&self.node.realm, CALLER), input).await
    }

    async fn get(&self, url: &str) -> Result<Value> {
        self.call(QUERY, url, json!({})).await
    }
}

#[track_caller]
fn refused<T: std::fmt::Debug>(result: Result<T>, kind: Kind, words: &str) {
    let error = result.unwrap_err();
    assert!(error.kind == kind && error.message.contains(words), "{error}");
    assert!(!error.message.contains("sesame"), "{error}");
}
