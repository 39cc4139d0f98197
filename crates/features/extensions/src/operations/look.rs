//! Queries about extensions.

use crate::{Extension, Extensions, api};
use althing_capsules::{path::RESERVED, write_need};
use althing_operations::{Operation, RequiredGrant, with};
use althing_protocol::SYS;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::EXTENSION_LIST,
            "Lists the extensions, with their states, instances, lags, versions and grants.",
            RequiredGrant::new(SYS, "programs"),
            with(extensions, |this, context, ListInput { name }| async move {
                let mut extensions = this.list(context.read, name).await?;
                this.add_lags(&mut extensions).await;
                if context.allow(&write_need(RESERVED, false)).await.is_err() {
                    extensions.iter_mut().for_each(hide_app_settings);
                }
                Ok(ExtensionList { extensions })
            }),
        ),
        Operation::needing(
            api::EXTENSION_AUDIT,
            "Returns the last calls of an extension, from the journal of the node that runs it.",
            RequiredGrant::new(SYS, "log_read"),
            with(extensions, |this, _, InstanceInput { name, member }| async move {
                this.audit(&name, member).await
            }),
        )
        .example(json!({"name": "receipts"})),
        Operation::needing(
            api::EXTENSION_LOGS,
            "Returns the last lines that an extension logged on the node that runs it.",
            RequiredGrant::new(SYS, "log_read"),
            with(extensions, |this, _, InstanceInput { name, member }| async move {
                this.logs(&name, member).await
            }),
        )
        .example(json!({"name": "receipts"})),
    ]
}

/// `wasi:config` is where standard components expect their secrets.
fn hide_app_settings(extension: &mut Extension) {
    if extension.active.as_ref().is_some_and(|active| active.http.is_some()) {
        extension.settings.clear();
    }
}

/// An optional filter for the extension list.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// List only this extension. Fails with `not-found` if it is not installed.
    pub name: Option<String>,
}

/// An instance of an extension.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InstanceInput {
    /// The name of the extension.
    pub name: String,
    /// The id of the member to ask. Default: a member that runs the extension, this node first. For an app, all members.
    pub member: Option<u64>,
}

/// Extensions of the realm.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExtensionList {
    /// The extensions, by name.
    pub extensions: Vec<Extension>,
}
