//! Queries about extensions.

use super::Named;
use crate::{Audit, Extension, Extensions, Logs, desk::Question};
use althing_operations::{Context, GrantNeeded, Need, Operation, with};
use althing_protocol::{Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    vec![
        Operation::query(
            "query:extension.list.v1",
            "Lists the extensions, with their states, versions and grants.",
            GrantNeeded::new(SYS, "programs"),
            |_: &ListInput| Ok(Need::new(SYS, "programs")),
            with(extensions, list),
        ),
        Operation::query(
            "query:extension.audit.v1",
            "Gives the last calls of an extension, from the leader's journal.",
            GrantNeeded::new(SYS, "log_read"),
            |_: &Named| Ok(Need::new(SYS, "log_read")),
            with(extensions, audit),
        )
        .example(json!({"name": "receipts"})),
        Operation::query(
            "query:extension.logs.v1",
            "Gives the last lines that an extension logged on the leader.",
            GrantNeeded::new(SYS, "log_read"),
            |_: &Named| Ok(Need::new(SYS, "log_read")),
            with(extensions, logs),
        )
        .example(json!({"name": "receipts"})),
    ]
}

/// All extensions, or one.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ListInput {
    /// Only this extension. If the realm does not have it, the answer is `not-found`.
    name: Option<String>,
}

/// Extensions of the realm.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExtensionList {
    /// The extensions, by name.
    pub extensions: Vec<Extension>,
}

async fn list(
    extensions: Arc<Extensions>,
    context: Context,
    input: ListInput,
) -> Result<ExtensionList> {
    Ok(ExtensionList { extensions: extensions.list(context.read, input.name).await? })
}

async fn audit(extensions: Arc<Extensions>, _: Context, Named { name }: Named) -> Result<Audit> {
    extensions.show(&name).await?;
    extensions.ask(&name, Question::Audit).await
}

async fn logs(extensions: Arc<Extensions>, _: Context, Named { name }: Named) -> Result<Logs> {
    extensions.show(&name).await?;
    extensions.ask(&name, Question::Logs).await
}
