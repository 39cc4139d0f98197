//! The operations on extensions and events. Only an owner of the realm changes an extension.

mod events;
mod grants;
mod life;
mod look;
mod stage;

pub use events::{EventLogged, EventPage, SUBSCRIBE};
pub use look::ExtensionList;

use crate::{Extensions, record::Record};
use althing_capsules::{path::RESERVED, write_need};
use althing_operations::{Context, Freshness, GrantNeeded, Operation, with};
use althing_protocol::{Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::sync::Arc;

/// All operations of this crate.
pub fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    let lists = [
        look::operations,
        stage::operations,
        life::operations,
        grants::operations,
        events::operations,
    ];
    lists.into_iter().flat_map(|list| list(extensions)).collect()
}

/// An extension.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Named {
    /// Its name.
    name: String,
}

impl Extensions {
    /// An action for the owners of the realm.
    fn action<I, O, F>(
        self: &Arc<Self>,
        name: &str,
        summary: &str,
        example: Value,
        run: impl Fn(Arc<Self>, Context, I) -> F + Send + Sync + 'static,
    ) -> Operation
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<O>> + Send + 'static,
    {
        let grant = GrantNeeded::new(SYS, format!("put at {RESERVED}"));
        let need = |_: &I| Ok(write_need(RESERVED, false));
        Operation::local_action(name, summary, grant, need, with(self, run)).example(example)
    }

    async fn record(&self, name: &str) -> Result<Record> {
        let name = name.to_owned();
        let require = move |_: &_, view: &_| Record::require(view, &name);
        self.capsules.look(Freshness::Linearizable, require).await
    }
}
