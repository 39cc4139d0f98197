//! The rights of an automation. Each check asks for the grants of its author.

use super::record::Record;
use crate::{Alarms, operations::allow_series};
use althing_operations::{Authority, Caller, Context, Freshness, Need, OperationKind};
use althing_protocol::{Error, Result, SYS, TOKEN_ROLE, v1};
use futures::future::BoxFuture;
use serde_json::json;
use std::sync::Arc;

/// The method of `sys` in the grant to set, pause and remove automations. Its path is the name.
pub(super) const MANAGE: &str = "automation";

struct Acting(Arc<Alarms>);

impl Authority for Acting {
    fn allow(&self, caller: &Caller, need: &Need) -> Result<()> {
        self.0.node.realm.allow(&caller.key, need)
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        _: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(async { Err(Error::denied("automation: signs no instruction; use an extension")) })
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
    let authority = Arc::new(Acting(Arc::clone(alarms)));
    let context = Context { caller, read: Freshness::Linearizable, authority };
    context.allow(&Need::new(SYS, MANAGE).at(rule.name.as_str())).await?;
    for series in Vec::from_iter(rule.series().into_iter().flatten()) {
        allow_series(alarms, &context, series).await?;
    }
    Ok(context)
}

/// Checks the inputs of the actions, and the author's rights.
pub(super) async fn check(alarms: &Arc<Alarms>, record: &Record) -> Result<()> {
    let (context, node) = (context(alarms, record).await?, alarms.running_node()?);
    for action in [&record.rule.on].into_iter().chain(&record.rule.off) {
        let operation = node.registry().resolve(&action.operation)?;
        let is_action = operation.descriptor().kind == OperationKind::Action;
        let is_open = |it: &Need| !["put", "put_raw", "delete", MANAGE].contains(&&*it.method);
        let Some(need) = operation.need(json!(action.input))?.filter(|it| is_action && is_open(it))
        else {
            let name = &action.operation;
            return Err(Error::invalid(format!(
                "{name}: no automation can run this; use an extension"
            )));
        };
        context.allow(&need).await?;
    }
    Ok(())
}
