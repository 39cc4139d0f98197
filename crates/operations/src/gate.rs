//! The gate that every request passes, so that none gains anything by waiting.
//!
//! A node may lag, or be cut off. A request that it has allowed can then wait for a state in which the caller has lost
//! that right. [`GrantCheck`] lists the ways to rule that out, and each operation and route declares its own.

use crate::{Authority, Caller, Context, Freshness, RequiredGrant};
use althing_protocol::{Kind, Result, v1};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;

/// How a request is kept from relying on a grant that has been revoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GrantCheck {
    /// For reads. Each grant that the request has relied on is checked again before it answers, so the grants are at
    /// least as new as all that it has read. That includes errors, which can reveal whether something exists.
    BeforeAnswer,
    /// For what the node does itself, or writes in its own name. It first learns the realm's current grants, whatever
    /// freshness the caller has asked for. That needs a majority, except for the caller `local`.
    AfterCatchingUp,
    /// For writes that the log checks again, and for actions that must work without a majority. Those may neither
    /// return the realm's data, nor change it in the node's name as the caller chooses.
    Once,
}

impl Context {
    /// Runs the request `work` under `check`.
    ///
    /// # Errors
    /// Those of `work`; `denied` if the caller has lost a right meanwhile; `unavailable` if the node cannot catch up.
    pub async fn admit<T, F: Future<Output = Result<T>>>(
        self,
        check: GrantCheck,
        work: impl FnOnce(Self) -> F,
    ) -> Result<T> {
        let Self { caller, read, authority } = self;
        if check == GrantCheck::AfterCatchingUp && !authority.is_local(&caller) {
            authority.reach(Freshness::Linearizable).await?;
            authority.check_caller(&caller)?;
        }
        let recorder = (check == GrantCheck::BeforeAnswer).then(|| Recorder::of(&authority));
        let lent = recorder.clone().map_or_else(|| Arc::clone(&authority), |it| it);
        let result = work(Self { caller: caller.clone(), read, authority: lent }).await;
        let result = recorder.iter().try_for_each(|recorder| recorder.check_again()).and(result);
        // A token that has ended meanwhile would get an empty answer, or the advice to grant it something.
        let is_denied = result.as_ref().is_err_and(|error| error.kind == Kind::Denied);
        if is_denied || (recorder.is_some() && result.is_ok()) {
            authority.check_caller(&caller)?;
        }
        result
    }
}

/// Remembers what another authority has allowed.
struct Recorder {
    inner: Arc<dyn Authority>,
    /// `None` once the request has answered, because a stream or background work may keep its context.
    allowed: Mutex<Option<Vec<(Caller, RequiredGrant)>>>,
}

impl Recorder {
    fn of(authority: &Arc<dyn Authority>) -> Arc<Self> {
        Arc::new(Self { inner: Arc::clone(authority), allowed: Some(Vec::new()).into() })
    }

    fn check_again(&self) -> Result<()> {
        let allowed = self.allowed.lock().take().unwrap_or_default();
        allowed.iter().try_for_each(|(caller, need)| self.inner.allow(caller, need))
    }
}

impl Authority for Recorder {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        self.inner.allow(caller, need)?;
        if let Some(allowed) = &mut *self.allowed.lock() {
            allowed.push((caller.clone(), need.clone()));
        }
        Ok(())
    }

    fn check_caller(&self, caller: &Caller) -> Result<()> {
        self.inner.check_caller(caller)
    }

    fn is_local(&self, caller: &Caller) -> bool {
        self.inner.is_local(caller)
    }

    fn exempts(&self, caller: &Caller, need: &RequiredGrant) -> bool {
        self.inner.exempts(caller, need)
    }

    fn reach(&self, read: Freshness) -> BoxFuture<'_, Result<()>> {
        self.inner.reach(read)
    }

    fn submit<'a>(
        &'a self,
        caller: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        self.inner.submit(caller, instructions)
    }
}
