//! The node client: calls operations, submits instructions and follows streams.

use crate::{
    Endpoint, RetryPolicy, SubmitStream,
    kept::KeptSession,
    retry::{Tried, is_transient, retry, was_not_begun},
    session::{Fate, Session},
    stream,
    stub::{self, Stub},
};
use althing_operations::{
    Descriptor, Freshness, Nothing, Op, Operation, OperationKind, Registry, actions, api, session,
};
use althing_protocol::{
    Batch, Error, Kind, PublicKey, RealmId, Result, SecretKey, limits, sign, sys as instructions,
    v1,
};
use althing_rpc::{FROM, INDEX, from_status, v1 as rpc};
use futures::stream::{BoxStream, FuturesUnordered};
use futures::{Stream, StreamExt};
use prost::Message;
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use std::{
    fmt,
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::sync::{Mutex, OnceCell};
use tonic::{Extensions, Request, Status, metadata::MetadataMap};

/// Maximum attempts to open a session. At least this many clients sharing a key can open sessions concurrently.
const SESSION_OPEN_TRIES: u32 = 16;
/// Delay before also trying the next node.
const HEAD_START: Duration = Duration::from_millis(500);

/// Timeouts and retries.
#[derive(Clone, Debug)]
pub struct Options {
    /// Timeout for establishing a connection.
    pub connect_timeout: Duration,
    /// Timeout for one response, after which the connection is considered broken.
    pub answer_timeout: Duration,
    /// The retry policy.
    pub retry: RetryPolicy,
    /// A file that persists the key's session number, for short-lived programs.
    pub session_file: Option<PathBuf>,
    /// Whether a token's replicated actions get an idempotency key, so that they can be retried. Each then takes a
    /// second request, which releases the key.
    pub retries_actions: bool,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            answer_timeout: Duration::from_secs(30),
            retry: RetryPolicy::default(),
            session_file: None,
            retries_actions: false,
        }
    }
}

/// The keys to watch, and the starting point.
pub type Watch = rpc::WatchRequest;

/// A connection to a node. Reconnects automatically.
///
/// With a key, replicated actions are signed locally, and each runs once no matter how often it is sent. Without a key,
/// the node acts on behalf of the token's caller.
pub struct Client {
    stub: Stub,
    pub(crate) endpoint: Endpoint,
    pub(crate) options: Options,
    key: Option<SecretKey>,
    /// The session for non-streaming submits, opened on first use.
    session: Mutex<Option<Arc<Session>>>,
    /// The session file, while this client holds its lock.
    kept: Option<KeptSession>,
    has_given_up: AtomicBool,
    /// Whether the realm honours idempotency keys, once the node has been asked.
    pub(crate) takes_keys: OnceCell<bool>,
    /// The actions that the client can sign itself.
    pub(crate) actions: Registry,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("key", &self.key).finish_non_exhaustive()
    }
}

impl Client {
    /// Connects to a node. If `key` is given, it signs replicated actions.
    ///
    /// # Errors
    /// `unavailable` if the node is unreachable.
    pub async fn connect(endpoint: &Endpoint, key: Option<SecretKey>) -> Result<Self> {
        Self::connect_with(endpoint, key, Options::default()).await
    }

    /// Connects to a node with custom timeouts and retries.
    ///
    /// # Errors
    /// `unavailable` if the node is unreachable.
    pub async fn connect_with(
        endpoint: &Endpoint,
        key: Option<SecretKey>,
        options: Options,
    ) -> Result<Self> {
        let stub = stub::open(endpoint, &options).await?;
        let actions = Registry::new(actions()).map_err(|e| Error::internal(e.to_string()))?;
        let kept = options.session_file.as_deref().and_then(KeptSession::take);
        Ok(Self {
            stub,
            endpoint: endpoint.clone(),
            options,
            key,
            session: Mutex::default(),
            kept,
            has_given_up: AtomicBool::new(false),
            takes_keys: OnceCell::new(),
            actions,
        })
    }

    /// Connects to the first of `endpoints` that responds. An unresponsive machine delays the next attempt only
    /// briefly.
    ///
    /// # Errors
    /// The first rejection by any node, or otherwise the first node's error.
    pub async fn connect_to_any(
        endpoints: &[Endpoint],
        key: Option<SecretKey>,
        options: Options,
    ) -> Result<Self> {
        let connect = |(place, endpoint)| {
            let connecting = Self::connect_with(endpoint, key.clone(), options.clone());
            async move { connecting.await.map_err(|error| (place, error)) }
        };
        let mut untried = endpoints.iter().enumerate().map(connect);
        let mut pending = FuturesUnordered::new();
        let mut failures = Vec::new();
        loop {
            pending.extend(untried.next());
            match tokio::time::timeout(HEAD_START, pending.next()).await {
                Ok(Some(Ok(client))) => return Ok(client),
                Ok(Some(Err(failure))) => failures.push(failure),
                Ok(None) => break,
                Err(_) => {}
            }
        }
        let order = |(place, error): &(usize, Error)| (error.kind == Kind::Unavailable, *place);
        let first = failures.into_iter().min_by_key(order);
        Err(first.map_or_else(|| Error::unavailable("no node is known"), |(_, error)| error))
    }

    /// Returns the endpoint of the connected node.
    pub fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    /// The signer's public key, if there is one.
    pub fn author(&self) -> Option<PublicKey> {
        self.key.as_ref().map(SecretKey::public)
    }

    /// Runs an operation. A replicated action is signed here if there is a key.
    ///
    /// Retries while the node is unavailable. Queries and signed actions are always retried. An action on behalf of a
    /// token is retried only if the node reports that it did not start, or with [`Options::retries_actions`].
    ///
    /// # Errors
    /// The operation's errors.
    pub async fn call(&self, operation: &str, input: Value, read: Freshness) -> Result<Value> {
        if let (Some(_), Some(action)) = (&self.key, self.actions.find(operation)) {
            return self.sign_and_run(action, input).await;
        }
        if self.options.retries_actions
            && self.actions.find(operation).is_some()
            && self.takes_keys().await?
        {
            return self.call_once(operation, &input).await;
        }
        let again = if operation.starts_with("query:") { is_transient } else { was_not_begun };
        self.call_remote(operation, &input, read, again).await
    }

    /// Like [`call`](Self::call), but with typed input and output.
    ///
    /// # Errors
    /// The operation's errors, or `internal` if the response cannot be deserialised.
    pub async fn send<I, O>(&self, op: Op<I, O>, input: &I, read: Freshness) -> Result<O>
    where
        I: Serialize + JsonSchema,
        O: DeserializeOwned,
    {
        op.decode(&self.call(op.name(), op.encode(input)?, read).await?)
    }

    /// Runs an idempotent operation that needs no signature.
    pub(crate) async fn send_repeatable<I: Serialize, O: DeserializeOwned>(
        &self,
        op: Op<I, O>,
        input: &I,
        read: Freshness,
    ) -> Result<O> {
        let output = self.call_remote(op.name(), &json!(input), read, is_transient).await?;
        serde_json::from_value(output).map_err(|e| Error::internal(format!("answer to {op}: {e}")))
    }

    async fn sign_and_run(&self, action: &Operation, input: Value) -> Result<Value> {
        debug_assert_eq!(action.descriptor().kind, OperationKind::Action);
        action.render(&self.submit(action.plan(input)?).await?)
    }

    pub(crate) async fn call_remote(
        &self,
        operation: &str,
        input: &Value,
        read: Freshness,
        again: fn(&Error) -> bool,
    ) -> Result<Value> {
        let metadata = MetadataMap::new();
        let attempt = || self.attempt(operation, input, read, &metadata);
        retry(self.options.retry, again, attempt).await.answer
    }

    pub(crate) async fn attempt(
        &self,
        operation: &str,
        input: &Value,
        read: Freshness,
        metadata: &MetadataMap,
    ) -> Result<Value> {
        let request = rpc::CallRequest {
            operation: operation.to_owned(),
            input_json: input.to_string(),
            read_json: json!(read).to_string(),
        };
        let request = Request::from_parts(metadata.clone(), Extensions::default(), request);
        let reply = self.answer(self.stub.clone().call(request)).await?;
        serde_json::from_str(&reply.output_json)
            .map_err(|e| Error::internal(format!("answer to {operation}: not JSON: {e}")))
    }

    /// Signs `instructions` and submits them in one entry. Returns one outcome each, in order. Calls may run
    /// concurrently. Instructions succeed or fail independently, so check every outcome.
    ///
    /// # Errors
    /// The realm rejected the whole batch, or the node timed out. After a timeout the outcome is unknown.
    pub async fn submit(&self, instructions: Vec<v1::Instruction>) -> Result<Vec<v1::Outcome>> {
        let key = self.key()?;
        check(&instructions)?;
        let session = self.session(key).await?;
        let (envelope, tried) = self.submit_in(&session, key, instructions).await?;
        // If the session was closed before the first attempt, nothing has run or will run.
        let refused = |kind| matches!(&tried.answer, Err(error) if error.kind == kind);
        // An earlier, interrupted command may have used this sequence number.
        let is_taken = refused(Kind::Conflict) && session.is_resumed;
        let is_closed =
            refused(Kind::NotFound) && !self.is_open(&session.author, session.number).await?;
        if !tried.is_refused || !(is_taken || is_closed) {
            return tried.answer;
        }
        self.forget(&session).await;
        let session = self.session(key).await?;
        let instructions = Batch::decode(&envelope)?.instructions;
        self.submit_in(&session, key, instructions).await?.1.answer
    }

    async fn submit_in(
        &self,
        session: &Arc<Session>,
        key: &SecretKey,
        instructions: Vec<v1::Instruction>,
    ) -> Result<(v1::Envelope, Tried<Vec<v1::Outcome>>)> {
        let count = instructions.len();
        let numbers = session.take(count).await;
        let envelope = session.sign(key, numbers.sequence, instructions);
        if let Err(error) = check_envelope(&envelope) {
            numbers.settle(Fate::Refused);
            return Err(error);
        }
        let Tried { answer, is_refused } = self.send_envelope(&envelope).await;
        let answer = answer.and_then(|outcomes| counted(outcomes, count));
        numbers.settle(Fate::of(&answer, is_refused));
        Ok((envelope, Tried { answer, is_refused }))
    }

    /// Resends the same envelope until the node returns a final result.
    pub(crate) async fn send_envelope(&self, envelope: &v1::Envelope) -> Tried<Vec<v1::Outcome>> {
        let attempt = || async {
            let reply = self.answer(self.stub.clone().submit(envelope.clone())).await?;
            match reply.failure {
                Some(failure) => Err(Error::from(&failure)),
                None => Ok(reply.outcomes),
            }
        };
        retry(self.options.retry, is_transient, attempt).await
    }

    /// Opens a session for which the caller assigns sequence numbers and signs. Returns the realm and the session
    /// number.
    ///
    /// # Errors
    /// `denied` when the key holds no grant in the realm.
    pub async fn new_session(&self, label: &str) -> Result<(RealmId, u64)> {
        let session = self.open_session(self.key()?, label).await?;
        Ok((session.realm, session.number))
    }

    /// Submits an envelope that the caller signed. The caller may send it again, to any node.
    pub async fn submit_envelope(&self, envelope: &v1::Envelope) -> Result<Vec<v1::Outcome>> {
        self.send_envelope(envelope).await.answer
    }

    /// Opens a stream with a session of its own, for many batches in flight.
    ///
    /// # Errors
    /// When no session can be opened.
    pub async fn submit_stream(&self) -> Result<SubmitStream> {
        let key = self.key()?;
        let session = self.open_session(key, "stream").await?;
        Ok(stream::start(self.stub.clone(), self.options.clone(), key.clone(), session))
    }

    /// Describes all operations of the node.
    ///
    /// # Errors
    /// The errors of `query:operation.list.v1`.
    pub async fn operations(&self) -> Result<Vec<Descriptor>> {
        Ok(self
            .send_repeatable(api::OPERATION_LIST, &Nothing {}, Freshness::Local)
            .await?
            .operations)
    }

    /// Streams log entries starting at index `from` (0: the oldest retained entry). With `follow`, keeps waiting for
    /// new entries.
    ///
    /// # Errors
    /// If the node rejects the request. A later error is the last item of the stream.
    pub async fn log(
        &self,
        from: u64,
        follow: bool,
    ) -> Result<BoxStream<'static, Result<rpc::LogEntry>>> {
        let request = rpc::LogRequest { from, limit: 0, follow };
        Ok(results(self.answer(self.stub.clone().log(request)).await?))
    }

    /// Streams events starting at index `from` (0: now), filtered by `program` and `topic` unless they are empty.
    ///
    /// # Errors
    /// If the node rejects the request. A later error is the last item of the stream.
    pub async fn events(
        &self,
        from: u64,
        program: &str,
        topic: &str,
    ) -> Result<BoxStream<'static, Result<rpc::EventAt>>> {
        let program = program.to_owned();
        let topic = topic.to_owned();
        let request = rpc::EventsRequest { from, program, topic, after: None };
        Ok(results(self.answer(self.stub.clone().events(request)).await?))
    }

    /// Streams key changes indefinitely. If `watch` starts now, it is updated with the index of the next entry, so
    /// reopening it after a disconnect misses nothing.
    ///
    /// # Errors
    /// If the node rejects the request. A later error is the last item of the stream.
    pub async fn watch(
        &self,
        watch: &mut Watch,
    ) -> Result<BoxStream<'static, Result<rpc::KeyChange>>> {
        let response = self.response(self.stub.clone().watch(watch.clone())).await?;
        let number = |name| response.metadata().get(name)?.to_str().ok()?.parse::<u64>().ok();
        if let Some(first) = number(FROM) {
            // The caller is not allowed to read earlier entries.
            (watch.from, watch.after) = (first, None);
        } else if let (0, Some(index)) = (watch.from, number(INDEX)) {
            watch.from = index + 1;
        }
        Ok(results(response.into_inner()))
    }

    async fn answer<T>(
        &self,
        call: impl Future<Output = Result<tonic::Response<T>, Status>>,
    ) -> Result<T> {
        Ok(self.response(call).await?.into_inner())
    }

    /// Waits for a response, with a timeout.
    async fn response<T>(
        &self,
        call: impl Future<Output = Result<tonic::Response<T>, Status>>,
    ) -> Result<tonic::Response<T>> {
        match tokio::time::timeout(self.options.answer_timeout, call).await {
            Ok(response) => response.map_err(|e| from_status(&e)),
            Err(_) => Err(no_answer(self.options.answer_timeout)),
        }
    }

    pub(crate) fn key(&self) -> Result<&SecretKey> {
        self.key.as_ref().ok_or_else(|| {
            Error::invalid("client: no key to sign with; connect with a key, or call an operation")
        })
    }

    /// Returns the session for non-streaming submits. It is opened only once, even with concurrent callers.
    pub(crate) async fn session(&self, key: &SecretKey) -> Result<Arc<Session>> {
        let mut slot = self.session.lock().await;
        if let Some(session) = slot.as_ref().filter(|session| !session.has_gap()) {
            return Ok(Arc::clone(session));
        }
        // An abandoned session is never resumed.
        let kept = self.kept.as_ref().filter(|_| !self.has_given_up.load(Ordering::Relaxed));
        let session = match kept {
            Some(kept) => match self.resumed(key, kept).await? {
                Some(session) => session,
                None => {
                    let session = self.open_session(key, "command").await?;
                    kept.keep(&session.realm, session.number);
                    session
                }
            },
            None => self.open_session(key, "client").await?,
        };
        Ok(Arc::clone(slot.insert(session)))
    }

    /// Returns the saved session, if it is still open.
    async fn resumed(&self, key: &SecretKey, kept: &KeptSession) -> Result<Option<Arc<Session>>> {
        let author = key.public();
        let realm = self.realm().await?;
        let Some(number) = kept.number(&realm) else { return Ok(None) };
        let mut open = self.sessions(&author).await?.sessions.into_iter();
        let found = open.find(|open| open.session == number);
        Ok(found.map(|open| Session::resumed(realm, author, number, open.next)))
    }

    /// Drops `session` unless it has already been replaced.
    pub(crate) async fn forget(&self, session: &Session) {
        let mut slot = self.session.lock().await;
        if slot.as_ref().is_some_and(|current| current.number == session.number) {
            *slot = None;
            self.has_given_up.store(true, Ordering::Relaxed);
        }
    }

    /// Opens a session. If another client with this key takes the number first, tries the next one. The label must be
    /// unique, or both clients would get the same session.
    async fn open_session(&self, key: &SecretKey, label: &str) -> Result<Arc<Session>> {
        let author = key.public();
        let realm = self.realm().await?;
        let label = format!("{label} {:016x}", rand::random::<u64>());
        let mut last = None;
        for _ in 0..SESSION_OPEN_TRIES {
            let sequence = self.sessions(&author).await?.next_open;
            let instructions = vec![instructions::session_open(label.as_str())];
            let batch = Batch { realm, author, session: 0, sequence, instructions };
            match self.send_envelope(&sign(key, batch)).await.answer.and_then(opened) {
                Ok(number) => return Ok(Session::new(realm, author, number)),
                Err(error) if error.kind == Kind::Conflict => last = Some(error),
                Err(error) => return Err(error),
            }
        }
        Err(last.unwrap_or_else(|| Error::conflict("session: could not be opened")))
    }

    pub(crate) async fn is_open(&self, author: &PublicKey, session: u64) -> Result<bool> {
        let open = self.sessions(author).await?.sessions;
        Ok(open.iter().any(|open| open.session == session))
    }

    async fn sessions(&self, author: &PublicKey) -> Result<session::ListOutput> {
        let input = session::ListInput { author: Some(author.to_string()) };
        self.send_repeatable(api::SESSION_LIST, &input, Freshness::Linearizable).await
    }

    pub(crate) async fn realm(&self) -> Result<RealmId> {
        const STATUS: &str = "query:realm.status.v1";
        let status = self.call_remote(STATUS, &json!({}), Freshness::Local, is_transient).await?;
        status["realm"]
            .as_str()
            .ok_or_else(|| Error::internal(format!("answer to {STATUS}: the realm is missing")))?
            .parse()
    }
}

/// Extracts the new session's number from the outcome.
fn opened(outcomes: Vec<v1::Outcome>) -> Result<u64> {
    let outcome = counted(outcomes, 1)?.pop().unwrap_or_default();
    match outcome.result {
        Some(v1::outcome::Result::Output(bytes)) => v1::SessionOpened::decode(bytes.as_slice())
            .map(|opened| opened.session)
            .map_err(|e| Error::internal(format!("output of sys/session_open: {e}"))),
        Some(v1::outcome::Result::Failure(failure)) => Err(Error::from(&failure)),
        None => Err(Error::internal("outcome of sys/session_open: empty")),
    }
}

pub(crate) fn counted(outcomes: Vec<v1::Outcome>, count: usize) -> Result<Vec<v1::Outcome>> {
    if outcomes.len() == count {
        return Ok(outcomes);
    }
    Err(Error::internal(format!("expected {count} outcomes, got {}", outcomes.len())))
}

/// Applies the node's checks locally, so an invalid batch uses up no sequence numbers.
pub(crate) fn check(instructions: &[v1::Instruction]) -> Result<()> {
    let count = instructions.len();
    if count == 0 || count > limits::BATCH_PAYLOADS_MAX {
        return Err(Error::invalid(format!(
            "batch of {count} instructions: must have 1 to {}",
            limits::BATCH_PAYLOADS_MAX
        )));
    }
    instructions.iter().try_for_each(v1::Instruction::check)
}

pub(crate) fn check_envelope(envelope: &v1::Envelope) -> Result<()> {
    let size = envelope.encoded_len();
    if size <= limits::ENVELOPE_BYTES_MAX {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "envelope of {size} bytes: the limit is {}; send fewer instructions at once",
        limits::ENVELOPE_BYTES_MAX
    )))
}

pub(crate) fn no_answer(waited: Duration) -> Error {
    Error::unavailable(format!(
        "node: no answer within {} ms; try again, or see the node's log",
        waited.as_millis()
    ))
}

fn results<T: Send + 'static>(
    stream: impl Stream<Item = Result<T, Status>> + Send + 'static,
) -> BoxStream<'static, Result<T>> {
    stream.map(|item| item.map_err(|status| from_status(&status))).boxed()
}
