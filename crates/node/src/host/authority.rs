//! Checks the grants of this node's callers, and signs for them.

use super::Host;
use crate::callers::{LOCAL, revoked};
use crate::tokens;
use crate::visitors::by_name;
use althing_operations::{Authority, Caller, Freshness, RequiredGrant};
use althing_protocol::{Error, Result, SYS, v1};
use althing_realm::access::ReadCheck;
use futures::future::BoxFuture;

impl Host {
    /// Whether the caller is still valid. Streams check this repeatedly.
    pub(crate) fn knows(&self, caller: &Caller) -> bool {
        self.callers.knows(caller) || self.visitors.knows(&self.realm, caller)
    }

    /// Adapts the remedy in a denial to the kind of `caller`.
    pub(super) fn reword_for(&self, caller: &Caller, error: Error) -> Error {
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
}

impl Authority for Host {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        self.check_caller(caller)?;
        self.check_is_kept(need)?;
        if self.exempts(caller, need) {
            return Ok(());
        }
        self.realm.allow(&caller.key, need).map_err(|error| self.reword_for(caller, error))
    }

    fn check_caller(&self, caller: &Caller) -> Result<()> {
        if self.knows(caller) { Ok(()) } else { Err(revoked(&caller.name)) }
    }

    fn is_local(&self, caller: &Caller) -> bool {
        caller.name == LOCAL
    }

    fn exempts(&self, caller: &Caller, need: &RequiredGrant) -> bool {
        // An observer is read-only, and everything it serves can be read from its data directory anyway.
        self.is_local(caller) && (is_exempt_for_local(need) || self.realm.observes())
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
            let guards = self.guards(caller.key, &instructions).await?;
            guards.around(self.realm.submit_as(&secret, instructions)).await
        })
    }
}

/// Returns whether the `local` caller is exempt from `need`. Anyone with that token can also read the node's key, so a
/// grant would protect nothing, and a newly joined machine has no grants yet. Exempting `sessions` lets a founder's key
/// sign there, even after losing the only machine whose caller had grants.
fn is_exempt_for_local(need: &RequiredGrant) -> bool {
    need.program == tokens::PROGRAM
        || (need.program == SYS && matches!(&*need.method, "status" | "sessions"))
}
