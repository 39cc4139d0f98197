//! Runs operations and transfers within the node's limits, and as their terms demand.

use super::{Host, KeyHeaders, stopping};
use crate::{admission::Permit, safeguards::Safeguard, spelling};
use althing_context::{ProblemReport, RunningNode};
use althing_extensions::extension_of;
use althing_operations::{
    Authority, Caller, Context, Effect, Freshness, GrantCheck, Operation, Polls, Registry,
    memory::{BUDGET, FREE_BYTES_MAX, Share},
};
use althing_protocol::{Error, PublicKey, Result, idempotency::Once, json::Shape};
use futures::{FutureExt, future::BoxFuture};
use serde_json::Value;
use std::sync::Arc;
use tracing::Instrument as _;

impl Host {
    /// Checks that this node serves `caller`, or an anonymous visitor. The machine's owner always gets in, to put things
    /// right.
    pub(crate) async fn check_serves(&self, caller: Option<&Caller>) -> Result<()> {
        if caller.is_some_and(|caller| self.is_local(caller)) {
            return Ok(());
        }
        self.features.closure.check_is_open()?;
        self.catching_up.check().await
    }

    /// Waits for the memory to parse the input `text` of `operation`, and to run it. Refuses what the operation would
    /// refuse for its size.
    pub(crate) async fn memory_for(&self, operation: &str, text: &[u8]) -> Result<Share> {
        let shape = Shape::of(text);
        if shape.memory_bytes() > FREE_BYTES_MAX {
            self.registry.resolve(operation)?.check_shape(shape)?;
        }
        BUDGET.take(shape.memory_bytes()).await
    }

    /// Runs an operation for one of this node's callers.
    pub(crate) async fn call(
        self: &Arc<Self>,
        caller: Caller,
        operation: &str,
        input: Value,
        read: Freshness,
    ) -> Result<Value> {
        self.call_with(KeyHeaders::default(), caller, operation, input, read).await
    }

    /// Like [`Self::call`], for a request that may have an idempotency key.
    pub(crate) async fn call_with(
        self: &Arc<Self>,
        headers: KeyHeaders,
        caller: Caller,
        operation: &str,
        input: Value,
        read: Freshness,
    ) -> Result<Value> {
        let once = self.once(headers, &caller, operation)?;
        self.run(self.context(caller, read), operation, input, once).await
    }

    /// What makes a request with these `headers` safe to repeat, if they have a key.
    pub(crate) fn once(
        &self,
        headers: KeyHeaders,
        caller: &Caller,
        operation: &str,
    ) -> Result<Option<Once>> {
        let once = self.releases.exchange(caller.key, headers);
        // A leader of the previous release could not read the instructions.
        if once.is_some() && operation.starts_with("action:") {
            self.realm.check_upgraded("idempotency key")?;
        }
        Ok(once)
    }

    /// Runs a transfer of bytes, which is not an operation. `work` holds the permit until the transfer completes.
    pub(crate) async fn stream<T, F: Future<Output = Result<T>>>(
        self: &Arc<Self>,
        name: &str,
        caller: Caller,
        check: GrantCheck,
        work: impl FnOnce(Context, Permit) -> F,
    ) -> Result<T> {
        let run = async {
            let permit = self.admission.streams.take()?;
            self.rate(&caller, &caller.key, 1)?;
            self.check_serves(Some(&caller)).await?;
            let context = self.context(caller.clone(), Freshness::default());
            let admitted = context.admit(check, |context| work(context, permit));
            admitted.await.map_err(|error| self.reword_for(&caller, error))
        };
        self.metrics.observe(name, run).await
    }

    pub(crate) fn context(self: &Arc<Self>, caller: Caller, read: Freshness) -> Context {
        Context { caller, read, authority: Arc::clone(self) as Arc<dyn Authority> }
    }

    /// Every call from a client or an extension goes through here.
    pub(crate) async fn run(
        &self,
        context: Context,
        operation: &str,
        input: Value,
        once: Option<Once>,
    ) -> Result<Value> {
        let caller = &context.caller;
        let resolved = self.registry.resolve(operation);
        let name = resolved.as_ref().map_or("unknown", |found| found.descriptor().name.as_str());
        let run = async {
            let operation = resolved.clone()?;
            let terms = operation.terms();
            let _permit = self.permit(caller, terms.polls)?;
            self.rate(caller, &caller.key, 1)?;
            if terms.admits_machine {
                self.features.closure.check_is_open()?;
            }
            let output = tokio::select! {
                biased;
                () = self.stopping.cancelled(), if terms.polls.is_some() => Err(stopping()),
                output = self.perform_on_current_grants(&context, operation, input, once) => output,
            };
            let output = output.map_err(|error| self.reword_for(caller, error))?;
            self.follow_up(&context, terms.effect, output).await
        };
        let span = tracing::warn_span!("call", operation = name, caller = caller.name);
        self.metrics.observe(name, run).instrument(span).await
    }

    fn permit(&self, caller: &Caller, polls: Option<Polls>) -> Result<Permit> {
        let admission = &self.admission;
        match polls {
            None => admission.requests.take(),
            Some(Polls::Jobs) => admission.polls.take(),
            Some(Polls::Events) => match extension_of(&self.realm, caller)? {
                Some(_) => admission.extension_streams.take(),
                None => admission.streams.take(),
            },
        }
    }

    /// Repeats a query during which the grants have changed. It may have read them before it waited for its view, and then
    /// have judged new data by old grants. The second time, the wait is over.
    async fn perform_on_current_grants(
        &self,
        context: &Context,
        operation: &Operation,
        input: Value,
        once: Option<Once>,
    ) -> Result<Value> {
        let terms = operation.terms();
        // A long poll would wait twice, and checks each item as it arrives.
        if terms.check != GrantCheck::BeforeAnswer || terms.polls.is_some() {
            return self.perform(context, operation, input, once).await;
        }
        let grants = || self.realm.grants().ok().map(|(table, _)| table);
        // As text, the input takes a fraction of the memory.
        let (before, text) = (grants(), input.to_string());
        let output = self.perform(context, operation, input, None).await;
        if before.zip(grants()).is_none_or(|(before, after)| Arc::ptr_eq(&before, &after)) {
            return output;
        }
        let input = text.parse().map_err(|error| Error::internal(format!("input: {error}")))?;
        self.perform(context, operation, input, None).boxed().await
    }

    /// Runs `operation` on the stored spelling of its paths, and with its safeguard.
    async fn perform(
        &self,
        context: &Context,
        operation: &Operation,
        mut input: Value,
        once: Option<Once>,
    ) -> Result<Value> {
        let echo = match spelling::Lookup::of(operation, &mut input) {
            Some(lookup) => {
                lookup.run(&self.features.capsules, context, &mut input).boxed().await?
            }
            None => None,
        };
        let safeguard = operation.terms().effect.and_then(|effect| Safeguard::of(effect, &input));
        let run = operation.run_once(context.clone(), input, once);
        let mut output = match safeguard {
            Some(safeguard) => safeguard.around(&self.realm, context, run).boxed().await?,
            None => run.await?,
        };
        if let Some(echo) = echo {
            echo.restore(&mut output);
        }
        Ok(output)
    }

    /// Does what other features must do after an operation with this `effect` has succeeded.
    async fn follow_up(
        &self,
        context: &Context,
        effect: Option<Effect>,
        mut output: Value,
    ) -> Result<Value> {
        if effect == Some(Effect::RotatesRealmKeys) && output["index"].is_u64() {
            self.features.extensions.rekey(context).boxed().await?;
            self.features.apps.end_old_devices(context).boxed().await?;
        } else if effect == Some(Effect::RemovesMember) {
            // Ignore errors: the removal has already succeeded, and an extension with a stale key is reported as a
            // problem.
            let _ = self.features.extensions.rekey(context).boxed().await;
            let _ = self.features.apps.end_old_devices(context).boxed().await;
            if let Some(note) = self.features.succession.after_removal(context).boxed().await {
                output["note"] = note.into();
            }
        }
        Ok(output)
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
            Ok(self.realm.grantee(&caller.key)?.has_role(name))
        })
    }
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
        Box::pin(async move { self.run(context, &operation, input, None).await })
    }

    fn problem_report(&self) -> BoxFuture<'_, Result<ProblemReport>> {
        Box::pin(self.house.report())
    }
}
