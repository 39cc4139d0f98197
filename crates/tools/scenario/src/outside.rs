//! The stubs that answer a scenario's outside HTTP requests, and what was sent to them.

use althing_outbound::http::{Method, Simulation, Url};
use parking_lot::Mutex;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// The response of a stub.
#[derive(Clone, Debug)]
pub(crate) struct Stub {
    pub(crate) status: u16,
    pub(crate) body: String,
}

/// Both by request, like `POST https://bank.example/charges`.
#[derive(Default)]
struct World {
    stubs: BTreeMap<String, Stub>,
    sent: BTreeMap<String, Vec<Value>>,
}

/// While this lives, no request leaves the process.
pub(crate) struct Outside {
    world: Arc<Mutex<World>>,
    _simulation: Simulation,
}

/// The name of a request. Its query does not count.
pub(crate) fn name_of(method: &Method, url: &Url) -> String {
    format!("{method} {}{}", url.origin().ascii_serialization(), url.path())
}

/// A body as JSON, or else as text.
pub(crate) fn value_of(body: &[u8]) -> Value {
    serde_json::from_slice(body).unwrap_or_else(|_| String::from_utf8_lossy(body).into())
}

impl Outside {
    pub(crate) fn begin() -> Self {
        let world = Arc::<Mutex<World>>::default();
        let shared = Arc::clone(&world);
        let serve = move |method: &Method, url: &Url, body: &[u8]| {
            let (mut world, name) = (shared.lock(), name_of(method, url));
            let Stub { status, body: answer } = world.stubs.get(&name)?.clone();
            world.sent.entry(name).or_default().push(value_of(body));
            http::Response::builder().status(status).body(answer).ok()
        };
        Self { world, _simulation: Simulation::begin(Arc::new(serve)) }
    }

    pub(crate) fn set(&self, request: &str, stub: Stub) {
        self.world.lock().stubs.insert(request.to_owned(), stub);
    }

    /// The bodies that the stub of `request` has got so far.
    pub(crate) fn sent(&self, request: &str) -> Value {
        self.world.lock().sent.get(request).cloned().unwrap_or_default().into()
    }
}
