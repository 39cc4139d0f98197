//! Test harness with real hub and spoke realms, linked by an HTTP server that can drop or replay responses.

mod commands;
mod delivery;
mod pushes;

use super::*;
use crate::letter::{Mark, Push};
use althing_context::Features;
use althing_operations::Registry;
use althing_protocol::{Error, SecretKey, sys, v1};
use althing_readings::{Measurement, Quality};
use althing_realm::now_us;
use althing_test_host::{OWNER as FOUNDER, TestHost, TestNode, context, key, until};
use axum::{Json, Router, body::Bytes, extract::State, http::StatusCode, routing::get};
use futures::stream;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(120);
const HUB: u8 = 2;
const SPOKE: u8 = 3;

struct Machine {
    node: TestNode,
    realm: Arc<Realm>,
    secret: SecretKey,
    /// The commands that this machine's board has received.
    obeyed: Arc<Mutex<Vec<Command>>>,
}

impl Machine {
    async fn new(n: u8) -> Self {
        Self::with_grants(n, [althing_readings::grants(), grants()].concat()).await
    }

    async fn with_grants(n: u8, grants: Vec<v1::Grant>) -> Self {
        let adjust = |options: &mut althing_realm::Options| options.log_bytes_keep = 12 << 20;
        let node = TestHost { node_key: n, adjust, ..TestHost::new(grants) }.node().await;
        Self { realm: Arc::clone(&node.realm), secret: key(n), node, obeyed: Arc::default() }
    }

    /// Starts the service with a fake board that has LEDs 0 to 7.
    fn start(&self, role: Role, name: &str) -> Arc<Spokes> {
        let obeyed = Arc::clone(&self.obeyed);
        let obey: Obey = Arc::new(move |command: &Command| {
            if matches!(command, Command::Led { index: 8.., .. }) {
                return Err(Error::invalid("the row has\n8 LEDs"));
            }
            obeyed.lock().push(command.clone());
            Ok(())
        });
        let options = Options { role, name: name.into(), obey: Some(obey) };
        Features::new(&self.realm, self.secret.clone()).add(|node| Spokes::new(node, options))
    }

    fn start_spoke(&self, line: &Line) -> Arc<Spokes> {
        let address = line.address.clone();
        let pin_file = self.node.dir.path().join("hub.pin");
        self.start(Role::Spoke(HubOptions { address, key: None, pin_file }), "shed")
    }

    async fn submit(&self, instruction: v1::Instruction) {
        self.realm.submit_as(&key(FOUNDER), vec![instruction]).await.unwrap();
    }

    async fn admit(&self, spoke: u8, name: &str) {
        let subject = format!("key:{}", key(spoke).public());
        let prefix = format!("/readings/{name}").into();
        let grant = v1::Grant {
            subject,
            program: SYS.into(),
            method: "put".into(),
            prefix,
            ..Default::default()
        };
        self.submit(sys::grant(&grant)).await;
    }

    /// Counts signed log entries, ignoring checkpoints, which are added at unpredictable times.
    async fn signed_entries(&self) -> usize {
        let entries = self.realm.entries(1, u64::MAX, usize::MAX).await.unwrap();
        let entries = entries.into_iter().filter_map(|entry| entry.entry);
        let entries =
            entries.map(|bytes| althing_protocol::decode::<v1::Entry>("entry", &bytes).unwrap());
        entries.filter(|entry| matches!(entry.kind, Some(v1::entry::Kind::Signed(_)))).count()
    }
}

async fn dispatch(
    n: u8,
    realm: &Arc<Realm>,
    mut all: Vec<Operation>,
    operation: &str,
    input: Value,
) -> Result<Value> {
    all.extend(althing_readings::operations(realm));
    Registry::new(all).unwrap().dispatch(context(realm, n), operation, input).await
}

async fn call_as(n: u8, node: &Arc<Spokes>, operation: &str, input: Value) -> Result<Value> {
    dispatch(n, &node.node.realm, Arc::clone(node).operations(), operation, input).await
}

async fn call(node: &Arc<Spokes>, operation: &str, input: Value) -> Value {
    call_as(FOUNDER, node, operation, input).await.unwrap()
}

async fn until_state(spoke: &Spokes, state: LinkState) -> Link {
    until(&format!("{state:?}"), async || spoke.link().unwrap().state == state).await;
    spoke.link().unwrap()
}

async fn receive(hub: &Spokes, body: Vec<u8>) -> Result<Vec<u8>> {
    hub.hub().unwrap().receive(stream::iter([Ok(body)]), PATIENCE).await
}

/// The test server that listens on the hub's address.
struct Line {
    address: HubAddress,
    end: Arc<Mutex<End>>,
}

#[derive(Default)]
struct End {
    hub: Option<Arc<Spokes>>,
    /// Number of upcoming responses with commands to drop.
    loses: usize,
    /// The last response that contained commands.
    kept: Option<Vec<u8>>,
    /// Whether to replay `kept` instead of each real response.
    repeats: bool,
}

type Reply<T> = Result<T, (StatusCode, Json<Value>)>;

fn refusal(error: Error) -> (StatusCode, Json<Value>) {
    let error = json!({"kind": error.kind.name(), "message": error.message});
    (StatusCode::BAD_REQUEST, Json(json!({ "error": error })))
}

impl Line {
    async fn to(hub: &Arc<Spokes>) -> Self {
        let end = Arc::new(Mutex::new(End { hub: Some(Arc::clone(hub)), ..End::default() }));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string().parse().unwrap();
        let router = Router::new().route(PUSH, get(Self::greet).post(Self::push));
        tokio::spawn(axum::serve(listener, router.with_state(Arc::clone(&end))).into_future());
        Self { address, end }
    }

    fn plug(&self, hub: Option<&Arc<Spokes>>) {
        self.end.lock().hub = hub.cloned();
    }

    fn hub(end: &Mutex<End>) -> Reply<Arc<Spokes>> {
        end.lock().hub.clone().ok_or_else(|| refusal(Error::unavailable("away")))
    }

    async fn greet(State(end): State<Arc<Mutex<End>>>) -> Reply<Json<Greeting>> {
        Ok(Json(Self::hub(&end)?.hub().unwrap().greeting()))
    }

    async fn push(State(end): State<Arc<Mutex<End>>>, body: Bytes) -> Reply<Vec<u8>> {
        let hub = Self::hub(&end)?;
        let answer = receive(&hub, body.into()).await.map_err(refusal)?;
        let mut end = end.lock();
        if end.repeats {
            return Ok(end.kept.clone().unwrap());
        }
        if !letter::open::<letter::Answer>(&answer).unwrap().content.orders.is_empty() {
            end.kept = Some(answer.clone());
            if end.loses > 0 {
                end.loses -= 1;
                return Err(refusal(Error::unavailable("lost")));
            }
        }
        Ok(answer)
    }
}
