//! The rights of an automation. Each check asks for the grants of its author.
//!
//! No node has the author's secret key. So an automation signs with a key of its own, which the nodes derive from the
//! realm keys. That key has grants only for the instructions of its actions.

use super::record::Record;
use crate::{Alarms, operations::allow_series};
use althing_capsules::path::RESERVED;
use althing_operations::{Authority, Caller, Context, Freshness, Need, OperationKind};
use althing_protocol::{Error, Result, SYS, SecretKey, TOKEN_ROLE, is_prefix, sys, v1};
use futures::future::BoxFuture;
use serde_json::json;
use std::sync::Arc;

/// The method of `sys` in the grant to set, pause and remove automations. Its path is the name.
pub(super) const MANAGE: &str = "automation";

/// The alarms, and the name of the automation.
struct Acting(Arc<Alarms>, String);

impl Authority for Acting {
    fn allow(&self, caller: &Caller, need: &Need) -> Result<()> {
        self.0.node.realm.allow(&caller.key, need)
    }

    fn submit<'a>(
        &'a self,
        caller: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async move {
            let realm = &self.0.node.realm;
            let needs = realm.needs_of(&instructions)?;
            needs.iter().try_for_each(|need| self.allow(caller, need))?;
            let keys = keys(&self.0, &self.1).await?;
            let may =
                |key: &SecretKey| needs.iter().all(|it| realm.allow(&key.public(), it).is_ok());
            let key = keys.into_iter().find(may);
            let lacks = || Error::denied("the automation's key: lacks a grant; set the rule again");
            realm.submit_as(&key.ok_or_else(lacks)?, instructions).await
        })
    }
}

/// The context of the actions. Fails unless the author could still set this automation.
pub(super) async fn context(alarms: &Arc<Alarms>, record: &Record) -> Result<Context> {
    let (Record { rule, by, .. }, key) = (record, record.author.parse()?);
    let (grants, now_us) = alarms.node.realm.grants()?;
    // The grants for everybody outlast a token.
    if (by.starts_with(TOKEN_ROLE) || by.starts_with("key:")) && !grants.names(&key, now_us) {
        let reason = "was revoked, or has ended; set the automation again with another token";
        return Err(Error::denied(format!("its author {by}: {reason}")));
    }
    // A name like `local` has rights of its own on each node.
    let caller = Caller { key, name: format!("automation {}", rule.name) };
    let authority = Arc::new(Acting(Arc::clone(alarms), rule.name.clone()));
    let context = Context { caller, read: Freshness::Linearizable, authority };
    context.allow(&Need::new(SYS, MANAGE).at(rule.name.as_str())).await?;
    for series in Vec::from_iter(rule.series().into_iter().flatten()) {
        allow_series(alarms, &context, series).await?;
    }
    Ok(context)
}

/// Checks the inputs of the actions, and the author's rights. Gives the needs of their instructions.
pub(super) async fn check(alarms: &Arc<Alarms>, record: &Record) -> Result<Vec<Need>> {
    let (context, node) = (context(alarms, record).await?, alarms.running_node()?);
    let mut signed = Vec::new();
    for action in [&record.rule.on].into_iter().chain(&record.rule.off) {
        let (operation, input) = (node.registry().resolve(&action.operation)?, json!(action.input));
        let needs = alarms.node.realm.needs_of(&operation.plan(input.clone())?)?;
        let direct = operation.need(input)?;
        // Such an action makes its instructions as it runs, so no grant can be made for them now.
        let is_unplanned = |it: &Need| it.program == SYS && (writes(it) || it.method == MANAGE);
        let is_action = operation.descriptor().kind == OperationKind::Action;
        if !is_action || direct.as_ref().is_some_and(is_unplanned) || !needs.iter().all(is_open) {
            let name = &action.operation;
            return Err(Error::invalid(format!("{name}: no automation can run this; use a job")));
        }
        for need in direct.iter().chain(&needs) {
            context.allow(need).await?;
        }
        if let Some(credential) = action.webhook() {
            alarms.receivers.check(&crate::receivers::webhook(credential)).await?;
        }
        signed.extend(needs);
    }
    Ok(signed)
}

fn writes(need: &Need) -> bool {
    ["put", "put_raw", "delete"].contains(&need.method.as_str())
}

/// The key of an automation never gets a grant that changes the rules of the realm.
fn is_open(need: &Need) -> bool {
    let is_plain = writes(need) && !is_prefix(RESERVED.as_bytes(), &need.path);
    need.program != SYS || is_plain || need.method == "get" || need.method == "jobs.request"
}

/// Leaves the automation with grants for exactly `needs`. The caller of `context` grants and revokes.
pub(super) async fn grant(
    alarms: &Alarms,
    context: &Context,
    name: &str,
    needs: Vec<Need>,
) -> Result<()> {
    alarms.capsules.provide_keys().await?;
    let keys = keys(alarms, name).await?;
    let subjects = Vec::from_iter(keys.iter().map(|key| format!("key:{}", key.public())));
    let mut wanted: Vec<v1::Grant> = Vec::new();
    for Need { program, method, path: prefix } in needs {
        let subject = subjects.first().cloned().unwrap_or_default();
        let grant = v1::Grant { subject, program, method, prefix, ..v1::Grant::default() };
        if !wanted.contains(&grant) {
            wanted.push(grant);
        }
    }
    let all = alarms.capsules.look(Freshness::Linearizable, |it, view| it.realm().grant_list(view));
    let mut held = all.await?;
    held.retain(|(_, grant)| subjects.contains(&grant.subject));
    let new = wanted.iter().filter(|grant| held.iter().all(|it| it.1 != **grant)).map(sys::grant);
    let old = held.iter().filter(|it| !wanted.contains(&it.1)).map(|it| sys::revoke(it.0));
    // One at a time: a caller that may not grant must leave the old grants in place.
    context.submit_each(Vec::from_iter(new.chain(old))).await
}

/// One key for each realm key, the newest first.
pub(crate) async fn keys(alarms: &Alarms, name: &str) -> Result<Vec<SecretKey>> {
    let signer = format!("{MANAGE}-{name}");
    alarms.capsules.look(Freshness::Local, move |it, view| it.signing_keys(view, &signer)).await
}
