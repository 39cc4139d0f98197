//! Makes and redeems codes. No hash of a code is stored: it is right if it decrypts one of the waiting tokens.

use super::{Household, SignIns, secret::TokenSecret};
use althing_context::{LastRecovery, Transaction, records::Record};
use althing_operations::{Caller, Freshness};
use althing_protocol::{Error, Kind, PublicKey, Result, SecretKey, TOKEN_ROLE};
use althing_webdav::Password;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::time::Instant;

const PREFIX: &str = "/.althing/nodes/sign-in/codes/";
/// 54 bits.
const LETTERS: usize = 12;
const LIFETIME_SECONDS: u64 = 600;
/// Bounds the work of checking a guess. Each person has at most one code.
const CODES_MAX: usize = 32;

/// A code, which is shown only once.
#[derive(Serialize)]
pub(crate) struct NewCode {
    code: String,
    ttl_seconds: u64,
}

/// What a code is exchanged for.
#[derive(Serialize)]
pub(crate) struct Redeemed {
    token: String,
}

#[derive(Serialize, Deserialize)]
struct CodeRecord {
    holder: String,
    maker: String,
    ends_us: u64,
    wrapped_token: String,
}

impl Record for CodeRecord {
    const NOUN: &str = "sign-in code";
    const VERSION: u32 = 1;
}

impl CodeRecord {
    /// A code also ends with its person, and with the rights of the owner who made it.
    fn is_live(&self, household: &Household) -> bool {
        let is_person = |key: PublicKey| household.people.contains_key(&key);
        let is_owner = |key: PublicKey| household.owners.contains(&key);
        household.now_us < self.ends_us
            && self.holder.parse::<PublicKey>().is_ok_and(is_person)
            && (self.maker == self.holder || self.maker.parse::<PublicKey>().is_ok_and(is_owner))
    }
}

impl SignIns {
    /// Makes a code for `caller`, who has presented `token`.
    pub(crate) async fn own_code(&self, caller: &Caller, token: &str) -> Result<NewCode> {
        let household = self.household().await?;
        let secret = TokenSecret::parse(token).filter(|secret| secret.holder() == caller.key);
        let Some((secret, name)) = secret.zip(household.people.get(&caller.key)) else {
            return Err(Error::denied(
                "a code is only for a person of the household, not for a guest or a single machine's token; an \
                 owner can add you on the People screen",
            ));
        };
        self.add_code(&household, caller, name, &secret).await
    }

    /// Makes a code for `person` from their spare, which one of `keys` must open.
    pub(crate) async fn code_for(
        &self,
        caller: &Caller,
        person: &PublicKey,
        keys: &[SecretKey],
    ) -> Result<NewCode> {
        let household = self.household().await?;
        if !household.owners.contains(&caller.key) {
            return Err(Error::denied("only an owner can show a code for somebody else; ask one"));
        }
        let name = household.people.get(person).ok_or_else(|| {
            Error::not_found(
                "this token has ended, or belongs to a guest or a single machine; add the person instead",
            )
        })?;
        let secret = self.open_spare(person, keys).await?.ok_or_else(|| {
            Error::not_found(format!(
                "the house has no spare sign-in of {name} for you, since it keeps one only when they open the \
                 page; ask another owner, use their original link, or add them again"
            ))
        })?;
        self.add_code(&household, caller, name, &secret).await
    }

    /// Stores a new code in place of the person's last one, and deletes those that have ended.
    async fn add_code(
        &self,
        household: &Household,
        maker: &Caller,
        name: &str,
        secret: &TokenSecret,
    ) -> Result<NewCode> {
        let holder = secret.holder().to_string();
        let stored = self.list::<CodeRecord>(PREFIX).await?;
        let (waiting, ended): (Vec<_>, Vec<_>) = stored
            .into_iter()
            .partition(|it| it.record.holder != holder && it.record.is_live(household));
        if waiting.len() >= CODES_MAX {
            return Err(Error::exhausted(format!(
                "{CODES_MAX} codes are waiting to be used, which is the limit; try again in a few minutes"
            )));
        }
        let code = Password::with_length(LETTERS);
        let wrapped_token = secret
            .wrap_for(&code.key().public())?
            .ok_or_else(|| Error::internal("the new code has a weak key; try again"))?;
        let ends_us = household.now_us + LIFETIME_SECONDS * 1_000_000;
        let record = CodeRecord { holder, maker: maker.key.to_string(), ends_us, wrapped_token };
        // The path tells the audit who made a code for whom.
        let maker_name = maker.name.strip_prefix(TOKEN_ROLE).unwrap_or(&maker.name);
        let path = format!("{PREFIX}{name}/by/{maker_name}");
        let sealed = self.seal(&path, &record).await?;
        let change = ended.iter().fold(Transaction::default(), |all, it| all.delete(&it.path));
        self.node.commit(change.put(&path, sealed)).await?;
        Ok(NewCode { code: code.in_groups(), ttl_seconds: LIFETIME_SECONDS })
    }

    /// Uses up the code `typed`.
    ///
    /// # Errors
    /// `denied` for a wrong code; `exhausted`, even for a right one, if `source` has tried too many.
    pub(crate) async fn redeem(&self, typed: &str, source: IpAddr) -> Result<Redeemed> {
        let code = Password::typed(typed);
        self.guesses.admit(source, code.id(), Instant::now()).map_err(|error| {
            error.reworded("too many wrong codes came from this address; wait a minute")
        })?;
        let household = self.household().await?;
        let codes = self.list::<CodeRecord>(PREFIX).await?;
        let key = code.key();
        let (stored, secret) = codes
            .into_iter()
            .filter(|it| it.record.is_live(&household))
            .find_map(|it| TokenSecret::open(&it.record.wrapped_token, &key).map(|open| (it, open)))
            .ok_or_else(wrong_code)?;
        if self.node.read(Freshness::Local, LastRecovery::read).await?.follows(stored.revision) {
            return Err(Error::denied(
                "the code is from before the house was restored, and may have been used; get a new one",
            ));
        }
        // If two members get the same code, only one of them can delete it.
        let unchanged = Transaction::default().expect(&stored.path, Some(stored.revision));
        match self.node.commit(unchanged.delete(&stored.path)).await {
            Err(error) if error.kind == Kind::Conflict => return Err(wrong_code()),
            used => used?,
        }
        self.guesses.forgive(source, code.id());
        Ok(Redeemed { token: secret.text() })
    }
}

fn wrong_code() -> Error {
    Error::denied("the code is mistyped, already used or too old; check it, or get a new one")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_expires() {
        let ann = SecretKey::from_seed(&[1; 32]).public();
        let record = CodeRecord {
            holder: ann.to_string(),
            maker: ann.to_string(),
            ends_us: 100,
            wrapped_token: String::new(),
        };
        let at = |now_us| Household {
            people: [(ann, "ann".to_owned())].into(),
            owners: Default::default(),
            now_us,
        };
        assert!(record.is_live(&at(99)));
        assert!(!record.is_live(&at(100)));
    }
}
