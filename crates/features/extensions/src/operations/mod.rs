//! The operations on extensions and events. Only an owner of the realm changes an extension.

mod app_access;
pub(crate) mod app_data;
mod app_parts;
pub(crate) mod events;
pub(crate) mod grants;
pub(crate) mod life;
pub(crate) mod look;
pub(crate) mod stage;

use crate::{Extension, Extensions, record::Record};
use althing_capsules::{path::RESERVED, write_need};
use althing_operations::{Context, Freshness, Op, Operation, with};
use althing_protocol::Result;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::sync::Arc;

pub(crate) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    let files = [
        look::operations,
        stage::operations,
        life::operations,
        grants::operations,
        app_data::operations,
        events::operations,
    ];
    files.into_iter().flat_map(|operations| operations(extensions)).collect()
}

/// An extension.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NameInput {
    /// Its name.
    pub name: String,
}

/// Context for an action called by a realm owner.
struct Owner {
    extensions: Arc<Extensions>,
    context: Context,
}

/// An edit in progress on an installed extension.
struct Edit {
    extensions: Arc<Extensions>,
    context: Context,
    name: String,
    /// The record at the start of the action.
    old: Record,
}

impl Extensions {
    /// Defines an action restricted to realm owners.
    fn action<I, O, F>(
        self: &Arc<Self>,
        op: Op<I, O>,
        summary: &str,
        example: Value,
        run: impl Fn(Owner, I) -> F + Send + Sync + 'static,
    ) -> Operation
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<O>> + Send + 'static,
    {
        let run = move |extensions, context, input| run(Owner { extensions, context }, input);
        let need = write_need(RESERVED, false);
        Operation::needing(op, summary, need, with(self, run)).example(example)
    }
}

impl Owner {
    /// Starts editing the extension `name`. Fails if it is not installed.
    async fn edit(self, name: &str) -> Result<Edit> {
        let require = |_: &_, view: &_, name: &_| Record::require(view, name);
        let old = self.extensions.inspect(Freshness::Linearizable, name, require).await?;
        Ok(Edit { extensions: self.extensions, context: self.context, name: name.into(), old })
    }
}

impl Edit {
    /// Replaces the record. Fails if another action has changed the record meanwhile.
    async fn write(&self, new: &Record) -> Result<()> {
        let change = new.replacing(&self.old, &self.name);
        self.extensions.capsules.commit(&self.context, change).await.map(drop)
    }

    async fn show(&self) -> Result<Extension> {
        self.extensions.show(&self.name).await
    }
}
