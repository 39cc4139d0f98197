//! Authorises an extension's operations against the hard restrictions in `fence`, then the grant table.

use crate::{fence, host_calls::Purpose, record::Version};
use althing_capsules::attached;
use althing_operations::{Authority, Caller, Freshness, text::shell_word};
use althing_protocol::{
    Error, Kind, RequiredGrant, Result, SecretKey,
    phrases::{self, Holder},
    v1,
};
use althing_realm::Realm;
use futures::future::BoxFuture;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

pub(crate) struct Acting {
    pub(crate) realm: Arc<Realm>,
    pub(crate) version: Arc<Version>,
    pub(crate) key: SecretKey,
    pub(crate) purpose: Purpose,
    /// Log index of the instance's latest write.
    pub(crate) written: Arc<AtomicU64>,
}

/// Builds a permission error. It suggests the manifest's grant, so that one command covers the whole folder.
pub(crate) fn denial(version: &Version, need: &RequiredGrant) -> Error {
    let name = &version.manifest.name;
    let path = String::from_utf8_lossy(&need.path);
    let path = attached::split(&path).map_or(&*path, |(entry, _)| entry);
    let asked = version.permits().find(|permit| !permit.for_contract && permit.covers(need));
    let at = if path.is_empty() { String::new() } else { format!(" at {path:?}") };
    // Shell-quote these guest-controlled strings, since the user will paste the command.
    let method = shell_word(&format!("{}/{}", need.program, need.method));
    let prefix = match asked.map_or(path, |permit| &permit.prefix) {
        "" => String::new(),
        prefix => format!(" --prefix {}", shell_word(prefix)),
    };
    let unasked = if asked.is_some() { "" } else { ", and its manifest does not ask for one" };
    Error::denied(format!(
        "extension {name} lacks a grant for {method}{at}{unasked}; to allow it, run: althing extension grant {name} {method}{prefix}"
    ))
}

impl Authority for Acting {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        fence::check(need)?;
        if self.version.manifest.http.is_some() {
            fence::check_app(need)?;
        }
        let extension = self.realm.grantee(&caller.key)?;
        extension.allow(need).map_err(|_| match extension.privacy().is_reserved(need) {
            true => Error::denied(format!("{need}: an exclusive grant reserves it for others; `althing grants` shows that grant")),
            false => denial(&self.version, need),
        })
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
            self.check(caller, &instructions)?;
            althing_capsules::spelling::check_keys(&self.realm, &instructions)?;
            self.check_jobs(&instructions).await?;
            let outcomes = self.realm.submit_as(&self.key, instructions).await;
            let outcomes = outcomes.map_err(|error| self.by_name(error))?;
            let last = outcomes.last().map_or(0, |outcome| outcome.index);
            self.written.fetch_max(last, Ordering::Relaxed);
            Ok(outcomes)
        })
    }
}

impl Acting {
    /// Authorises `instructions`. Intake and apply recheck grants, but only this enforces the `fence` restrictions.
    fn check(&self, caller: &Caller, instructions: &[v1::Instruction]) -> Result<()> {
        let has_grants = self.realm.grantee(&caller.key)?.grants().next().is_some();
        for instruction in instructions {
            fence::needs(instruction)?.iter().try_for_each(|need| self.allow(caller, need))?;
            // Intake would reject an unknown key without reporting which grant is missing.
            if !has_grants {
                let need = RequiredGrant::new(&instruction.program_id, &instruction.method);
                return Err(denial(&self.version, &need));
            }
        }
        // Do not forward writes after losing leadership, since the new leader may already run its own instance.
        let must_lead = matches!(self.purpose, Purpose::Events)
            && self.version.manifest.placement == crate::Placement::Leader;
        if must_lead && !self.realm.leads() {
            return Err(Error::unavailable(
                "this node is no longer the leader; the next leader will continue",
            ));
        }
        Ok(())
    }

    fn by_name(&self, error: Error) -> Error {
        if error.kind != Kind::Denied {
            return error;
        }
        let holder = Holder::Extension(&self.version.manifest.name);
        phrases::naming_holder(error, &self.key.public(), holder)
    }
}
