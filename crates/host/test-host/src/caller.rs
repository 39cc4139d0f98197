//! Test identities, derived from small numbers.

use althing_operations::{Authority, Caller, Context, Freshness, RequiredGrant};
use althing_protocol::{Result, SecretKey, v1};
use althing_realm::Realm;
use futures::future::BoxFuture;
use std::sync::Arc;

/// The founder, who may do everything. Numbers from 100 on belong to nodes and invitations.
pub const OWNER: u8 = 1;

/// Returns the deterministic test key for `number`.
pub fn key(number: u8) -> SecretKey {
    SecretKey::from_seed(&[number; 32])
}

/// Builds a request context that signs with `caller`'s key and reads linearizably.
pub fn context(realm: &Arc<Realm>, caller: u8) -> Context {
    let authority = Arc::new(Signer(Arc::clone(realm), key(caller)));
    let caller = Caller::new(key(caller).public(), "test");
    Context { caller, read: Freshness::Linearizable, authority }
}

struct Signer(Arc<Realm>, SecretKey);

impl Authority for Signer {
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
