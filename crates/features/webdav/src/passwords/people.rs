//! Who may have passwords, and who may manage those of others.

use super::Passwords;
use althing_capsules::{need, path::RESERVED};
use althing_operations::{Caller, Context, Freshness};
use althing_protocol::{Error, Result, SecretKey, TOKEN_ROLE};

/// The keys with which a node signs for its callers.
pub trait Signers: Send + Sync {
    /// The key of `caller`, if every member would learn that the caller has been revoked.
    fn key_of(&self, caller: &Caller) -> Option<SecretKey>;

    /// Makes the node sign with `key` for callers that have it. Returns false if the key was revoked or has expired.
    fn sign_in(&self, key: &SecretKey) -> bool;

    /// The caller `local` of this machine.
    fn local(&self) -> Option<Caller>;
}

pub(super) struct Person {
    pub(super) name: String,
    pub(super) key: SecretKey,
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
        let (grants, now_us) = capsules.realm().grants()?;
        let key = passwords.signers()?.key_of(caller);
        let key = key.filter(|_| grants.names(&caller.key, now_us)).ok_or_else(|| {
            Error::denied(
                "only a person with rights on every member can have a device password; use a token from \
                 `althing token new NAME --role household`",
            )
        })?;
        let name = caller.name.strip_prefix(TOKEN_ROLE).unwrap_or(&caller.name);
        Ok(Self { name: name.to_owned(), key })
    }
}

pub(super) fn may(context: &Context, method: &str, path: &str) -> bool {
    context.authority.allow(&context.caller, &need(method, path)).is_ok()
}

/// Whoever may grant can become an owner at will, and counts as one.
pub(super) fn is_owner(context: &Context) -> bool {
    may(context, "put", RESERVED) || may(context, "grant", "")
}
