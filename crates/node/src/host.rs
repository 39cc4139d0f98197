//! The state shared by all API surfaces: the realm, its operations, the callers, and admission control.

use crate::admission::{Admission, Permit};
use crate::alarm_program;
use crate::callers::{Callers, LOCAL, revoked};
use crate::catalog;
use crate::catching_up::CatchingUp;
use crate::config::Settings;
use crate::current_grants;
use crate::doctor;
use crate::features::NodeFeatures;
use crate::house;
use crate::membership;
use crate::metrics::Metrics;
use crate::names;
use crate::observer::Observer;
use crate::ping;
use crate::reach::Reach;
use crate::removal::{self, Removals};
use crate::revocation;
use crate::safeguards::Safeguard;
use crate::server::board::{self, Tickets};
use crate::spelling;
use crate::tokens;
use crate::visitors::{Visitors, by_name};
use crate::watch;
use althing_capsules::spelling::{check_keys, may_reject_keys};
use althing_context::{ProblemReport, RunningNode};
use althing_extensions::{api::EVENTS_SUBSCRIBE, extension_of};
use althing_operations::{
    Authority, Caller, Context, Freshness, Operation, Registry, RequiredGrant, api::MEMBER_REMOVE,
};
use althing_protocol::{AccessToken, Batch, Error, Kind, PublicKey, Result, SYS, v1, verify};
use althing_realm::{Realm, access::ReadCheck};
use futures::{FutureExt, future::BoxFuture};
use prost::Message;
use serde_json::Value;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

/// Operations that change every extension's key.
const ROTATIONS: [&str; 2] = ["action:keys.rotate.v1", "action:keys.import.v1"];

/// State shared by all requests.
pub(crate) struct Host {
    pub(crate) realm: Arc<Realm>,
    pub(crate) registry: Registry,
    pub(crate) callers: Arc<Callers>,
    pub(crate) visitors: Visitors,
    pub(crate) catching_up: CatchingUp,
    /// The node's own key.
    pub(crate) node: PublicKey,
    pub(crate) reach: Reach,
    pub(crate) admission: Admission,
    pub(crate) metrics: Metrics,
    pub(crate) house: Arc<house::Reader>,
    pub(crate) watches: Arc<watch::Hub>,
    pub(crate) features: NodeFeatures,
    pub(crate) tickets: Arc<Tickets>,
    pub(crate) settings: Settings,
    /// Cancelled when the node stops, which ends all long-running work.
    pub(crate) stopping: CancellationToken,
}

althing_realm::prove_send_sync! { Host {
    realm, registry, callers, visitors, node, reach, admission, metrics, house, watches, features, tickets,
    settings, stopping, catching_up,
} }

/// The fields of an envelope's body that are needed before it is verified.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Head {
    #[prost(bytes = "vec", tag = "2")]
    author: Vec<u8>,
    #[prost(uint64, tag = "3")]
    pub(crate) session: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) sequence: u64,
    /// Decoded only to count the payloads.
    #[prost(message, repeated, tag = "5")]
    payloads: Vec<()>,
}

impl Host {
    pub(crate) fn new(
        realm: Arc<Realm>,
        callers: Arc<Callers>,
        settings: Settings,
        features: NodeFeatures,
        (node, reach): (PublicKey, Reach),
        observer: Option<Arc<Observer>>,
        more: Vec<Operation>,
    ) -> Result<Arc<Self>> {
        let mut operations = althing_realm_api::operations(&realm);
        operations.extend(more);
        operations.extend(tokens::operations(&callers, &features.capsules));
        operations.extend(membership::operations(&features.capsules));
        operations.push(names::query(realm.clone(), callers.clone(), features.all.clone()));
        let doctor = doctor::Doctor::new(&realm, &features, &settings, node, &reach);
        let house =
            house::Reader::new(Arc::clone(&realm), features.clone(), Arc::clone(&doctor), observer);
        operations.extend(house::operations(&house));
        operations.extend(doctor::operations(&doctor, &house));
        operations.extend(features.all.operations());
        operations.push(ping::operation());
        let tickets = Arc::default();
        operations.extend(board::operations(&tickets, features.drivers.as_ref()));
        let listed = Arc::default();
        operations.extend(althing_mcp::operations(&realm, &listed));
        let registry = catalog::registry(operations)?;
        listed.get_or_init(|| althing_mcp::Listed::from(&registry));
        let stopping = CancellationToken::new();
        Ok(Arc::new(Self {
            metrics: Metrics::new(),
            catching_up: CatchingUp::start(Arc::clone(&realm), stopping.clone()),
            watches: watch::Hub::new(Arc::clone(&realm)),
            house,
            features,
            tickets,
            admission: Admission::new(&settings.limits),
            stopping,
            realm,
            registry,
            callers,
            visitors: Visitors::default(),
            node,
            reach,
            settings,
        }))
    }

    /// Finds the caller for a token. Clients may send the whole token, or just its secret.
    pub(crate) fn authenticate(&self, token: &str) -> Option<Caller> {
        let secret = AccessToken::secret_in(token);
        let own = self.callers.authenticate(secret);
        own.or_else(|| self.visitors.authenticate(&self.realm, secret))
    }

    /// Whether the caller is still valid. Streams check this repeatedly.
    pub(crate) fn knows(&self, caller: &Caller) -> bool {
        self.callers.knows(caller) || self.visitors.knows(&self.realm, caller)
    }

    /// Adapts the remedy in a denial to the kind of `caller`.
    fn reword_for(&self, caller: &Caller, error: Error) -> Error {
        self.features.capsules.reword_for_link(&caller.key, by_name(caller, error))
    }

    /// Checks that the caller may read the log, including its results.
    pub(crate) fn allow_log(&self, caller: &Caller) -> Result<()> {
        self.allow(caller, &RequiredGrant::new(SYS, "log_read"))
    }

    /// Builds the per-item permission check for a stream or route.
    pub(crate) fn read_check(&self, caller: &Caller, asked: RequiredGrant) -> Result<ReadCheck> {
        ReadCheck::of_caller(&self.realm, self, caller, asked)
    }

    pub(crate) async fn call(
        self: &Arc<Self>,
        caller: Caller,
        operation: &str,
        input: Value,
        read: Freshness,
    ) -> Result<Value> {
        let authority = Arc::clone(self) as Arc<dyn Authority>;
        let context = Context { caller: caller.clone(), read, authority };
        let output = self.run(context, operation, input).await;
        // A token that was revoked meanwhile would get an empty answer, or the advice to grant it something.
        let may_mislead = match &output {
            Ok(_) => operation.starts_with("query:"),
            Err(error) => error.kind == Kind::Denied,
        };
        if may_mislead && !self.knows(&caller) {
            return Err(self.reword_for(&caller, revoked(&caller.name)));
        }
        output
    }

    /// Every call from a client or an extension goes through here.
    async fn run(&self, context: Context, operation: &str, mut input: Value) -> Result<Value> {
        let caller = &context.caller;
        let resolved = self.registry.resolve(operation);
        let name = resolved.as_ref().map_or("unknown", |found| found.descriptor().name.as_str());
        let run = async {
            let operation = resolved.clone()?;
            let (_permit, is_poll) = match name {
                althing_operations::jobs::POLL => (self.admission.polls.take()?, true),
                _ if name == EVENTS_SUBSCRIBE.name() => match extension_of(&self.realm, caller)? {
                    Some(_) => (self.admission.extension_streams.take()?, true),
                    None => (self.admission.streams.take()?, true),
                },
                _ => (self.admission.requests.take()?, false),
            };
            self.rate(caller, &caller.key, 1)?;
            current_grants::reach_for(operation.descriptor(), &context).await?;
            let mut listed = None;
            if let Some(among) = spelling::scope(name, &mut input) {
                let capsules = &self.features.capsules;
                listed =
                    spelling::resolve(capsules, &context, name, &mut input, among).boxed().await?;
            }
            let output = async {
                match Safeguard::of(name, &input) {
                    Some(it) => {
                        it.around(&self.realm, &context, operation.run(context.clone(), input))
                            .boxed()
                            .await
                    }
                    None => operation.run(context.clone(), input).await,
                }
            };
            let output = tokio::select! {
                biased;
                () = self.stopping.cancelled(), if is_poll => Err(stopping()),
                output = output => output,
            };
            let mut output = output.map_err(|error| self.reword_for(caller, error))?;
            if let Some(prefix) = listed {
                prefix.restore(&mut output);
            }
            if ROTATIONS.contains(&name) && output["index"].is_u64() {
                self.features.extensions.rekey(&context).boxed().await?;
            } else if name == MEMBER_REMOVE.name() {
                // Ignore errors: the removal has already succeeded, and an extension with a stale key is reported as a
                // problem.
                let _ = self.features.extensions.rekey(&context).boxed().await;
            }
            Ok(output)
        };
        let span = tracing::warn_span!("call", operation = name, caller = caller.name);
        self.metrics.observe(name, run).instrument(span).await
    }

    /// Applies admission control and metrics to a byte-streaming request, which is not an operation. `run` holds the
    /// permit until the transfer completes.
    pub(crate) async fn stream<T, F: Future<Output = Result<T>>>(
        self: &Arc<Self>,
        name: &str,
        caller: Caller,
        run: impl FnOnce(Context, Permit) -> F,
    ) -> Result<T> {
        let run = async {
            let permit = self.admission.streams.take()?;
            self.rate(&caller, &caller.key, 1)?;
            self.catching_up.check_for(&caller).await?;
            let authority = Arc::clone(self) as Arc<dyn Authority>;
            let context = Context { caller: caller.clone(), read: Freshness::default(), authority };
            run(context, permit).await.map_err(|error| self.reword_for(&caller, error))
        };
        self.metrics.observe(name, run).await
    }

    /// Submits a signed envelope, subject to the rate limit of `caller`.
    pub(crate) async fn accept_envelope(
        &self,
        caller: &Caller,
        envelope: v1::Envelope,
        head: Option<&Head>,
    ) -> Result<Vec<v1::Outcome>> {
        let run = async {
            let _permit = self.admission.requests.take()?;
            let author = head.and_then(|head| PublicKey::try_from(head.author.as_slice()).ok());
            // An envelope without an author is charged to the caller. The realm reports the error.
            let author = author.unwrap_or(caller.key);
            let cost = head.map_or(1, |head| head.payloads.len().max(1));
            self.rate(caller, &author, cost)?;
            // A token's holder can derive its key, and could sign with it while authenticating with another token.
            let (grants, now_us) = self.realm.grants()?;
            if grants.token_end_us(&author).is_some_and(|end_us| end_us <= now_us) {
                return Err(revoked(&author.to_string()));
            }
            // Like a denial, this error reveals only that a folder is private, so the signature need not be verified.
            if may_reject_keys(&grants, now_us)
                && let Ok(batch) = Batch::decode(&envelope)
            {
                check_keys(&self.realm, &batch.instructions)?;
            }
            let Some(batch) = guarded_batch(&envelope) else {
                return self.realm.submit(envelope).await;
            };
            revocation::check(&self.realm, &batch.author, &batch.instructions).boxed().await?;
            alarm_program::check(&self.realm, &batch.author, &batch.instructions).boxed().await?;
            self.features
                .capsules
                .check_spelling(&batch.author, &batch.instructions)
                .boxed()
                .await?;
            match Removals::among(batch.author, &batch.instructions) {
                Some(it) => {
                    it.around(&self.features.capsules, self.realm.submit(envelope)).boxed().await
                }
                None => self.realm.submit(envelope).await,
            }
        };
        self.metrics.observe("submit", run).await
    }

    /// Rejects reads of keys that a light observer does not store, which would otherwise be wrongly reported as
    /// missing.
    fn check_is_kept(&self, need: &RequiredGrant) -> Result<()> {
        let Some(prefixes) = self.realm.keeps() else { return Ok(()) };
        let is_kept = match (need.program.as_str(), need.method.as_str()) {
            (SYS, "get" | "list") => prefixes.iter().any(|prefix| need.path.starts_with(prefix)),
            (SYS, "status" | "log_read") | (tokens::PROGRAM, _) => true,
            (_, "events") => true,
            _ => false,
        };
        if is_kept {
            return Ok(());
        }
        let kept: Vec<_> = prefixes.iter().map(|p| p.escape_ascii().to_string()).collect();
        Err(Error::conflict(format!(
            "{}/{}: this light observer keeps only the log and the keys under {}; ask a member of the realm, or \
             add the path to observer.prefixes and set up the observer again",
            need.program,
            need.method,
            kept.join(", ")
        )))
    }

    /// Charges `cost` to the rate limits of `author` and `caller`.
    pub(crate) fn rate(&self, caller: &Caller, author: &PublicKey, cost: usize) -> Result<()> {
        self.admission.rate(caller, author, cost)?;
        self.admission.rate_as(caller, cost, |subject| {
            let (kind, name) = subject.split_once(':').unwrap_or_default();
            if kind == "key" {
                // Compare parsed keys, because a key has two text representations.
                return Ok(name.parse() == Ok(caller.key));
            }
            Ok(self.realm.grants()?.0.roles(&caller.key).any(|role| role == name))
        })
    }

    /// Fails if the realm has halted itself.
    pub(crate) fn check_runs(&self) -> Result<()> {
        let refuse = |reason| Err(Error::unavailable(format!("realm: stopped: {reason}")));
        self.realm.stopped().map_or(Ok(()), refuse)
    }

    /// Fails with the reason if the node is not ready.
    pub(crate) fn check_ready(&self) -> Result<()> {
        if self.stopping.is_cancelled() {
            return Err(stopping());
        }
        self.check_runs()?;
        let wait = |reason| Err(Error::unavailable(reason).retry_after_ms(100));
        if let unprepared @ 1.. = self.realm.images_unprepared() {
            return wait(format!(
                "programs: images of {unprepared} are being prepared; try again in a moment"
            ));
        }
        let status = self.realm.status()?;
        if status.leader.is_some() || self.realm.observes() {
            return Ok(());
        }
        wait(format!("realm: waiting for {}", status.waits_for.as_deref().unwrap_or("a leader")))
    }
}

pub(crate) fn stopping() -> Error {
    Error::unavailable("this node is shutting down; try again once it is back")
}

pub(crate) fn head(envelope: &v1::Envelope) -> Option<Head> {
    Head::decode(envelope.body.as_slice()).ok()
}

/// Returns whether the `local` caller is exempt from `need`. Anyone with that token can also read the node's key, so a
/// grant would protect nothing, and a newly joined machine has no grants yet. Exempting `sessions` lets a founder's key
/// sign there, even after losing the only machine whose caller had grants.
fn is_exempt_for_local(need: &RequiredGrant) -> bool {
    need.program == tokens::PROGRAM
        || (need.program == SYS && matches!(&*need.method, "status" | "sessions"))
}

impl RunningNode for Host {
    fn registry(&self) -> &Registry {
        &self.registry
    }

    fn call(
        self: Arc<Self>,
        context: Context,
        operation: String,
        input: Value,
    ) -> BoxFuture<'static, Result<Value>> {
        Box::pin(async move { self.run(context, &operation, input).await })
    }

    fn problem_report(&self) -> BoxFuture<'_, Result<ProblemReport>> {
        Box::pin(self.house.report())
    }
}

impl Authority for Host {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        if !self.knows(caller) {
            return Err(revoked(&caller.name));
        }
        self.check_is_kept(need)?;
        if self.exempts(caller, need) {
            return Ok(());
        }
        self.realm.allow(&caller.key, need).map_err(|error| self.reword_for(caller, error))
    }

    fn exempts(&self, caller: &Caller, need: &RequiredGrant) -> bool {
        // An observer is read-only, and everything it serves can be read from its data directory anyway.
        caller.name == LOCAL && (is_exempt_for_local(need) || self.realm.observes())
    }

    fn reach(&self, read: Freshness) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move { self.realm.view(read).await.map(drop) })
    }

    fn submit<'a>(
        &'a self,
        caller: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async move {
            // The call was already charged for one instruction.
            if instructions.len() > 1 {
                self.rate(caller, &caller.key, instructions.len() - 1)?;
            }
            let secret = match self.visitors.secret(caller) {
                Some(secret) => secret,
                None => self.callers.secret(caller)?,
            };
            revocation::check(&self.realm, &caller.key, &instructions).await?;
            alarm_program::check(&self.realm, &caller.key, &instructions).await?;
            self.features.capsules.check_spelling(&caller.key, &instructions).await?;
            match Removals::among(caller.key, &instructions) {
                Some(it) => {
                    let submit = self.realm.submit_as(&secret, instructions);
                    it.around(&self.features.capsules, submit).boxed().await
                }
                None => self.realm.submit_as(&secret, instructions).await,
            }
        })
    }
}

/// Decodes the batch if it may contain an instruction that needs checking. The realm rejects malformed or
/// forged envelopes later.
fn guarded_batch(envelope: &v1::Envelope) -> Option<Batch> {
    // Fast path: a substring search rules out nearly all envelopes without decoding them.
    let mut methods =
        [removal::METHOD, revocation::METHOD, alarm_program::METHOD, "grant"].into_iter();
    methods.find_map(|method| memchr::memmem::find(&envelope.body, method.as_bytes()))?;
    Batch::decode(envelope).ok().filter(|batch| verify(envelope, &batch.author).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{RealmId, SecretKey, sign, sys};

    #[test]
    fn the_head_decodes_from_an_envelope_body() {
        let key = SecretKey::from_seed(&[7; 32]);
        let batch = Batch {
            realm: RealmId([1; 32]),
            author: key.public(),
            session: 5,
            sequence: 9,
            instructions: vec![sys::put("a", "b"); 3],
        };
        let head = head(&sign(&key, batch)).unwrap();
        assert_eq!(head.author, key.public().0);
        assert_eq!((head.session, head.sequence, head.payloads.len()), (5, 9, 3));
    }
}
