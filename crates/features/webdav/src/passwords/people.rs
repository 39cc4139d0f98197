//! Who may have passwords, and who may manage those of others.

use super::Passwords;
use althing_capsules::need;
use althing_operations::{Caller, Context, Freshness};
use althing_protocol::{Error, Result, SecretKey, TOKEN_ROLE};

/// The keys with which a node signs for its callers.
pub trait Signers: Send + Sync {
    /// Whether every member would learn that `caller` has been revoked.
    fn is_known_everywhere(&self, caller: &Caller) -> bool;

    /// Makes the node sign with `key` for callers that have it. Returns false if it or its person has ended.
    fn sign_in(&self, key: &SecretKey) -> bool;

    /// The caller `local` of this machine.
    fn local(&self) -> Option<Caller>;
}

pub(super) struct Person {
    pub(super) name: String,
}

impl Person {
    /// Refuses guests, extensions and callers that only this node knows.
    pub(super) async fn of(passwords: &Passwords, caller: &Caller) -> Result<Self> {
        let capsules = &passwords.capsules;
        let links = capsules.inspect(Freshness::Linearizable, |this, view| this.link_keys(view));
        if links.await?.contains(&caller.key) {
            return Err(Error::denied(
                "a guest cannot have a device password; ask an owner to add you to the household",
            ));
        }
        let is_named = capsules.realm().grantee(&caller.key)?.is_named();
        if !passwords.signers()?.is_known_everywhere(caller) || !is_named {
            return Err(Error::denied(
                "only a person with rights on every member can have a device password; add one with \
                 `althing person add NAME`",
            ));
        }
        let name = caller.name.strip_prefix(TOKEN_ROLE).unwrap_or(&caller.name);
        Ok(Self { name: name.to_owned() })
    }
}

pub(super) fn may(context: &Context, method: &str, path: &str) -> bool {
    context.may(&need(method, path))
}

/// Whoever may grant manages everybody's devices.
pub(super) fn is_owner(context: &Context) -> bool {
    may(context, "grant", "")
}
