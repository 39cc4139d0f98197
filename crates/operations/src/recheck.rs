//! Checks the grants of a query again before it answers.
//!
//! A query may wait for a fresher state after its grants were checked. If that state contains a revocation, the answer
//! could show what was written after it.

use crate::{Authority, Caller, Context, Freshness, RequiredGrant};
use althing_protocol::{Result, v1};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;

/// Runs `query`, and withholds its result if the caller has lost a grant on which it relied. That includes errors,
/// which can reveal whether something exists.
pub(crate) async fn rechecked<T, F: Future<Output = Result<T>>>(
    context: Context,
    query: impl FnOnce(Context) -> F,
) -> Result<T> {
    let recorder =
        Arc::new(Recorder { inner: context.authority, allowed: Some(Vec::new()).into() });
    let authority = Arc::clone(&recorder) as Arc<dyn Authority>;
    let result = query(Context { authority, ..context }).await;
    let allowed = recorder.allowed.lock().take().unwrap_or_default();
    for (caller, need) in &allowed {
        recorder.inner.allow(caller, need)?;
    }
    result
}

/// Remembers what another authority has allowed.
struct Recorder {
    inner: Arc<dyn Authority>,
    /// `None` once the query has ended, because background work may keep its context.
    allowed: Mutex<Option<Vec<(Caller, RequiredGrant)>>>,
}

impl Authority for Recorder {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        self.inner.allow(caller, need)?;
        if let Some(allowed) = &mut *self.allowed.lock() {
            allowed.push((caller.clone(), need.clone()));
        }
        Ok(())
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
