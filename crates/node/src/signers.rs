//! Lets device passwords act with the keys of this node's callers.

use crate::{callers::LOCAL, host::Host};
use althing_operations::Caller;
use althing_protocol::{SecretKey, TOKEN_ROLE};
use althing_webdav::Signers;

impl Signers for Host {
    fn key_of(&self, caller: &Caller) -> Option<SecretKey> {
        // This node's other tokens end without a trace in the realm. `local` ends only with its grants.
        if caller.name == LOCAL {
            return self.callers.secret(caller).ok();
        }
        self.visitors.secret(caller).filter(|_| caller.name.starts_with(TOKEN_ROLE))
    }

    fn sign_in(&self, key: &SecretKey) -> bool {
        self.visitors.sign_in(&self.realm, key)
    }

    fn local(&self) -> Option<Caller> {
        let mut callers = self.callers.list().into_iter().map(|(caller, _)| caller);
        callers.find(|caller| caller.name == LOCAL)
    }
}
