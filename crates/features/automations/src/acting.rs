//! Authorisation for automations. All checks use the author's grants.
//!
//! Nodes do not have the author's secret key, so each automation signs with its own key, derived from the realm keys.
//! That key is granted only what its actions need.

use crate::automation::{Author, Automation};
use crate::{
    Automations,
    api::{SWITCH_DEMAND, SWITCH_TURN},
    rule::Action,
};
use althing_alarms::series;
use althing_context::{access::RESERVED, words::quoted};
use althing_operations::{
    Authority, Caller, Context, Freshness, OperationKind, RequiredGrant, api::PROGRAM_CALL,
};
use althing_protocol::{
    Error, Kind, PublicKey, Result, SYS, SecretKey, TOKEN_ROLE, is_prefix, sys, v1,
};
use futures::future::BoxFuture;
use serde_json::json;
use std::sync::Arc;

/// The `sys` grant method for setting, pausing and removing automations. The grant's path is the automation's name.
pub(crate) const MANAGE: &str = "automation";

/// Checks the author's grants, but signs with the automation's key.
struct AutomationAuthority {
    automations: Arc<Automations>,
    name: String,
}

impl Authority for AutomationAuthority {
    fn allow(&self, caller: &Caller, required: &RequiredGrant) -> Result<()> {
        self.automations.node.realm.allow(&caller.key, required)
    }

    fn submit<'a>(
        &'a self,
        caller: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async move {
            let realm = &self.automations.node.realm;
            let required = realm.needs_of(&instructions)?;
            for grant in &required {
                self.allow(caller, grant)?;
            }
            for key in keys(&self.automations, &self.name).await? {
                if required.iter().all(|grant| realm.allow(&key.public(), grant).is_ok()) {
                    return realm.submit_as(&key, instructions).await;
                }
            }
            Err(Error::denied("the automation's key is missing a grant; set the rule again"))
        })
    }
}

/// The grant to set, pause, name and remove the automation `name`.
pub(crate) fn managing(name: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, MANAGE).at(name)
}

/// Returns the author's key. Fails if their token has expired or been revoked.
fn valid_author_key(automations: &Automations, author: &Author) -> Result<PublicKey> {
    let key = author.key.parse()?;
    // Grants for everyone still match an expired or revoked token, so check it explicitly.
    let can_end = author.name.starts_with(TOKEN_ROLE) || author.name.starts_with("key:");
    if can_end && !automations.node.realm.grantee(&key)?.is_named() {
        return Err(Error::denied(format!(
            "the token {} of its author was revoked or has expired; take the automation over, or set it again",
            author.name.trim_start_matches(TOKEN_ROLE)
        )));
    }
    Ok(key)
}

/// Returns an error if the author may no longer run the automation, according to this node's current grants.
pub(crate) fn denial(automations: &Automations, automation: &Automation) -> Option<Error> {
    let Automation { rule, author, .. } = automation;
    let check = || -> Result<()> {
        let key = valid_author_key(automations, author)?;
        let realm = &automations.node.realm;
        realm.allow(&key, &managing(&rule.name))?;
        let grantee = realm.grantee(&key)?;
        for series in rule.all_series() {
            let required = althing_readings::need(series);
            realm.allow(&key, &required)?;
            if !grantee.is_shown(&required) {
                // Check `get`, so that the error names the reserved method.
                realm.allow(&key, &RequiredGrant::new(SYS, "get").at(required.path))?;
            }
        }
        for action in rule.actions() {
            let ActionGrants { operation, instructions } = ActionGrants::of(automations, action)?;
            operation.iter().chain(&instructions).try_for_each(|grant| realm.allow(&key, grant))?;
        }
        Ok(())
    };
    check().err().filter(|error| error.kind == Kind::Denied)
}

/// The grants that one action requires.
struct ActionGrants {
    operation: Option<RequiredGrant>,
    instructions: Vec<RequiredGrant>,
}

impl ActionGrants {
    fn of(automations: &Automations, action: &Action) -> Result<Self> {
        let node = automations.running_node()?;
        let operation = node.registry().resolve(&action.operation)?;
        let input = json!(action.input);
        let instructions = automations.node.realm.needs_of(&operation.plan(input.clone())?)?;
        Ok(Self { operation: operation.need(input)?, instructions })
    }
}

/// Builds the context for running actions. Fails if the author is no longer allowed to set this automation.
pub(crate) async fn context(
    automations: &Arc<Automations>,
    automation: &Automation,
) -> Result<Context> {
    let Automation { rule, author, .. } = automation;
    let key = valid_author_key(automations, author)?;
    // Avoid the author's name, since names like `local` carry extra privileges on each node.
    let caller = Caller::new(key, format!("automation {}", rule.name));
    let authority =
        AutomationAuthority { automations: Arc::clone(automations), name: rule.name.clone() };
    let context = Context { caller, read: Freshness::Linearizable, authority: Arc::new(authority) };
    context.allow(&managing(&rule.name)).await?;
    for name in rule.all_series() {
        series::check_readable(&automations.node.realm, &context, name).await?;
    }
    Ok(context)
}

/// Validates action inputs and the author's permissions. Returns the grants that the automation's key needs.
pub(crate) async fn check(
    automations: &Arc<Automations>,
    automation: &Automation,
) -> Result<Vec<RequiredGrant>> {
    let context = context(automations, automation).await?;
    let node = automations.running_node()?;
    let mut for_key = Vec::new();
    for action in automation.rule.actions() {
        let ActionGrants { operation: for_operation, instructions: for_instructions } =
            ActionGrants::of(automations, action)?;
        let descriptor = node.registry().resolve(&action.operation)?.descriptor();
        // Rules may not use the manual switch operation, which would override other rules.
        if descriptor.name == SWITCH_TURN.name() {
            return Err(automation.rule.invalid("only a person switches by hand; publish the device's command instead, as `switch DEVICE on` does"));
        }
        let is_supported = descriptor.kind == OperationKind::Action
            && descriptor.name != SWITCH_DEMAND.name()
            && !for_operation.as_ref().is_some_and(has_unplanned_instructions)
            && for_instructions.iter().all(may_be_granted);
        if !is_supported {
            let name = &action.operation;
            return Err(Error::invalid(format!("{name}: no automation can run this; use a job")));
        }
        for grant in for_operation.iter().chain(&for_instructions) {
            context.allow(grant).await?;
        }
        if let Some(credential) = action.webhook() {
            automations.alarms.check_webhook(credential).await?;
        }
        if descriptor.name == PROGRAM_CALL.name()
            && let Some(program) = action.input.get("program").and_then(|it| it.as_str())
        {
            check_is_deployed(automations, program.to_owned()).await?;
        }
        for_key.extend(for_instructions);
    }
    Ok(for_key)
}

async fn check_is_deployed(automations: &Automations, program: String) -> Result<()> {
    let realm = Arc::clone(&automations.node.realm);
    let checked = automations.node.read(Freshness::Linearizable, move |view| {
        realm.program(view, &program)?.map(drop).ok_or_else(|| {
            Error::not_found(format!(
                "program {}: does not exist; deploy it first, or look up its name with `althing programs`",
                quoted(&program)
            ))
        })
    });
    checked.await
}

/// Whether the operation builds its instructions at run time, so their grants cannot be issued in advance.
fn has_unplanned_instructions(grant: &RequiredGrant) -> bool {
    grant.program == SYS && (is_write(grant) || grant.method == MANAGE)
}

/// Whether an automation's key may hold `grant`. Grants that could reconfigure the realm are excluded.
fn may_be_granted(grant: &RequiredGrant) -> bool {
    let is_plain_write = is_write(grant) && !is_prefix(RESERVED.as_bytes(), &grant.path);
    grant.program != SYS
        || is_plain_write
        || grant.method == "get"
        || grant.method == "jobs.request"
}

fn is_write(grant: &RequiredGrant) -> bool {
    ["put", "put_raw", "delete"].contains(&grant.method.as_str())
}

/// Sets the automation key's grants to exactly `required`, acting as the caller of `context`.
pub(crate) async fn set_grants(
    automations: &Automations,
    context: &Context,
    name: &str,
    required: Vec<RequiredGrant>,
) -> Result<()> {
    automations.keyring.provide_keys().await?;
    let keys = keys(automations, name).await?;
    let subjects: Vec<_> = keys.iter().map(|key| format!("key:{}", key.public())).collect();
    let mut wanted: Vec<v1::Grant> = Vec::new();
    for RequiredGrant { program, method, path: prefix } in required {
        let subject = subjects.first().cloned().unwrap_or_default();
        let grant = v1::Grant { subject, program, method, prefix, ..v1::Grant::default() };
        if !wanted.contains(&grant) {
            wanted.push(grant);
        }
    }
    let realm = Arc::clone(&automations.node.realm);
    let mut held =
        automations.node.read(Freshness::Linearizable, move |view| realm.grant_list(view)).await?;
    held.retain(|(_, grant)| subjects.contains(&grant.subject));

    let mut instructions = Vec::new();
    for grant in &wanted {
        if held.iter().all(|(_, existing)| existing != grant) {
            instructions.push(sys::grant(grant));
        }
    }
    for (id, grant) in &held {
        if !wanted.contains(grant) {
            instructions.push(sys::revoke(*id));
        }
    }
    // Submit sequentially, so the old grants survive if the caller may not issue new ones.
    context.submit_each(instructions).await
}

/// Derives the automation's signing keys, one per realm key, newest first.
pub(crate) async fn keys(automations: &Automations, name: &str) -> Result<Vec<SecretKey>> {
    let signer = format!("{MANAGE}-{name}");
    let keyring = Arc::clone(&automations.keyring);
    automations.node.read(Freshness::Local, move |view| keyring.signing_keys(view, &signer)).await
}
