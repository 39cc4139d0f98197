//! Calls operations with JSON input and output, and waits when rate-limited.

use super::Config;
use crate::{Error, Kind, Result};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{cell::RefCell, rc::Rc, time::Duration};

/// Maps JSON error names to kinds.
pub(super) const KINDS: [(&str, Kind); 9] = [
    ("invalid", Kind::Invalid),
    ("not-found", Kind::NotFound),
    ("denied", Kind::Denied),
    ("conflict", Kind::Conflict),
    ("exhausted", Kind::Exhausted),
    ("contract-violation", Kind::ContractViolation),
    ("guest-failed", Kind::GuestFailed),
    ("unavailable", Kind::Unavailable),
    ("internal", Kind::Internal),
];

thread_local! {
    /// The client of the running extension.
    static CURRENT: RefCell<Option<Client>> = const { RefCell::new(None) };
}

/// The backend of a [`Client`]: a node, or a mock in tests.
pub trait Host {
    /// Calls an operation in the extension's own realm. Corresponds to the WIT import `call`.
    ///
    /// # Errors
    /// JSON: `{"error": {"kind", "message", "retry_after_ms"}}`.
    fn call(&self, method: &str, payload: &str) -> Result<String, String>;

    /// Blocks for `time`.
    fn sleep(&self, time: Duration);

    /// The time in microseconds since the Unix epoch.
    fn now_us(&self) -> u64;
}

/// An operation's input type. See [`ops`](super::ops) for implementations.
pub trait Operation: Serialize {
    /// The operation's registered name.
    const NAME: &'static str;
    /// The operation's output type.
    type Output: DeserializeOwned;
}

/// A blocking client for calling operations.
///
/// `entry` parameters accept a [`Uuid`](super::Uuid) or a path. Errors preserve the operation's kind and message.
#[derive(Clone)]
pub struct Client {
    host: Rc<dyn Host>,
    config: Config,
}

impl Client {
    /// Creates a client for a custom host. An extension receives its client as an argument.
    pub fn new(host: impl Host + 'static, config: Config) -> Self {
        Self { host: Rc::new(host), config }
    }

    /// Makes this the default client for functions without a client parameter.
    pub(super) fn into_current(self) -> Self {
        CURRENT.set(Some(self.clone()));
        self
    }

    pub(super) fn current() -> Result<Self> {
        let missing =
            "client: no extension runs on this thread; in a test, call MockHost::client first";
        CURRENT.with_borrow(Clone::clone).ok_or_else(|| Error::new(missing))
    }

    /// Name, settings and limits of this instance.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The node's time in microseconds since the Unix epoch. `SystemTime::now` panics in a guest.
    pub fn now_us(&self) -> u64 {
        self.host.now_us()
    }

    /// Calls the operation associated with the type of `input`.
    pub fn send<O: Operation>(&self, input: &O) -> Result<O::Output> {
        self.call(O::NAME, input)
    }

    /// Calls an operation by name. See `althing ops list` for the available names.
    ///
    /// On `exhausted` with `retry_after_ms`, the client waits and retries. It returns the error if the call's total
    /// wait would exceed half of `wall_ms_max`.
    pub fn call<I, O>(&self, method: &str, input: &I) -> Result<O>
    where
        I: Serialize + ?Sized,
        O: DeserializeOwned,
    {
        let reply = self.call_patiently(method, &serde_json::to_string(input)?)?;
        serde_json::from_str(&reply).map_err(|error| {
            Error::new(format!("{method}: has run, but its reply does not fit the type: {error}"))
        })
    }

    fn call_patiently(&self, method: &str, payload: &str) -> Result<String> {
        let mut patience_ms = u64::from(self.config.limits.wall_ms_max / 2);
        loop {
            let (error, retry_after_ms) = match self.host.call(method, payload) {
                Ok(reply) => return Ok(reply),
                Err(refusal) => read_refusal(&refusal),
            };
            // Retry only on `exhausted`. An action that returned `unavailable` may have taken effect.
            match retry_after_ms.map(|ms| ms.max(1)) {
                Some(ms) if error.kind() == Kind::Exhausted && ms <= patience_ms => {
                    patience_ms -= ms;
                    self.host.sleep(Duration::from_millis(ms));
                }
                _ => return Err(error),
            }
        }
    }
}

fn read_refusal(json: &str) -> (Error, Option<u64>) {
    #[derive(Deserialize)]
    struct Refusal {
        error: Fields,
    }
    #[derive(Deserialize)]
    struct Fields {
        kind: String,
        message: String,
        retry_after_ms: Option<u64>,
        cause: Option<String>,
        refusal: Option<OfContract>,
    }
    #[derive(Deserialize)]
    struct OfContract {
        code: String,
        data: serde_json::Value,
    }
    let Ok(Refusal { error }) = serde_json::from_str(json) else {
        return (Error::of(Kind::Internal, json), None);
    };
    let known = KINDS.into_iter().find(|(name, _)| *name == error.kind);
    let mut refusal = Error::of(known.map_or(Kind::Internal, |(_, kind)| kind), error.message);
    if let Some(OfContract { code, data }) = error.refusal {
        refusal = refusal.with_code(&code, data);
    }
    match error.cause {
        Some(cause) => (refusal.because(cause), error.retry_after_ms),
        None => (refusal, error.retry_after_ms),
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Self::of(Kind::Invalid, format!("JSON: {error}"))
    }
}

/// Extension trait for calls whose target may no longer exist.
pub trait Optional<T> {
    /// Converts `not-found` to `None`, and passes other errors through.
    fn optional(self) -> Result<Option<T>>;
}

impl<T> Optional<T> for Result<T> {
    fn optional(self) -> Result<Option<T>> {
        match self {
            Err(error) if error.kind() == Kind::NotFound => Ok(None),
            other => other.map(Some),
        }
    }
}
