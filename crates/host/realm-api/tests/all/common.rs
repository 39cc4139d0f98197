//! Helpers for calling operations on the `althing-realm` test fixtures.
#![allow(unreachable_pub, clippy::unwrap_used)]

pub use althing_test_realm::*;

use althing_operations::{Authority, Caller, Context, Freshness, Registry, RequiredGrant};
use althing_protocol::{Result, SecretKey, v1};
use althing_realm::Realm;
use althing_realm_api::operations;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::Arc;

/// An `Authority` that signs with the given key.
struct Founder(Arc<Realm>, SecretKey);

impl Authority for Founder {
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()> {
        self.0.allow(&caller.key, need)
    }

    fn submit<'a>(
        &'a self,
        _: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>> {
        Box::pin(self.0.submit_as(&self.1, instructions))
    }
}

pub trait Calls {
    /// Runs an operation as the founder.
    async fn call(&self, name: &str, input: Value) -> Result<Value>;
}

impl Calls for World {
    async fn call(&self, name: &str, input: Value) -> Result<Value> {
        call(&self.realm, &self.founder, name, input).await
    }
}

/// Runs an operation as `key`.
pub async fn call(realm: &Arc<Realm>, key: &SecretKey, name: &str, input: Value) -> Result<Value> {
    Registry::new(operations(realm)).unwrap().dispatch(context(realm, key), name, input).await
}

pub fn context(realm: &Arc<Realm>, key: &SecretKey) -> Context {
    let caller = Caller::new(key.public(), "founder");
    let authority = Arc::new(Founder(Arc::clone(realm), key.clone()));
    Context { caller, read: Freshness::Local, authority }
}
