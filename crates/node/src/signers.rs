//! Lets device passwords act for this node's callers.

use crate::{callers::LOCAL, host::Host};
use althing_operations::Caller;
use althing_protocol::{SecretKey, TOKEN_ROLE};
use althing_webdav::Signers;

impl Signers for Host {
    fn is_known_everywhere(&self, caller: &Caller) -> bool {
        // This node's other tokens end without a trace in the realm. `local` ends only with its grants.
        caller.name == LOCAL
            || (caller.name.starts_with(TOKEN_ROLE) && self.visitors.secret(caller).is_some())
    }

    fn sign_in(&self, key: &SecretKey) -> bool {
        self.visitors.sign_in(&self.realm, key).is_some()
    }

    fn local(&self) -> Option<Caller> {
        let mut callers = self.callers.list().into_iter().map(|(caller, _)| caller);
        callers.find(|caller| caller.name == LOCAL)
    }
}
