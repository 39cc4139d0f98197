//! Sign-in codes, with which a browser becomes a device of a person.
//!
//! A code is itself a short-lived device, whose key is derived from its letters. The log lets it add one device.

use super::{People, devices::new_device, everybody};
use althing_context::LastRecovery;
use althing_operations::{Context, Freshness};
use althing_protocol::{Error, Kind, PublicKey, Result, people, v1};
use althing_webdav::Password;
use serde::Serialize;
use std::net::IpAddr;
use std::time::Instant;

/// 54 bits. Who reads the log can test guesses against the code's key, but not that many within its lifetime.
const LETTERS: usize = 12;
const LIFETIME_SECONDS: u64 = 600;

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

impl People {
    /// Makes a code for the person `named`, or else for the caller. It replaces that person's last one.
    pub(crate) async fn new_code(&self, context: &Context, named: Option<&str>) -> Result<NewCode> {
        let person = self.find(context, named).await?;
        let realm = &self.node.realm;
        realm.check_upgraded("a sign-in code")?;
        let code = Password::with_length(LETTERS);
        let device = v1::DeviceAdd {
            code_ends_us: realm.log_now_us() + LIFETIME_SECONDS * 1_000_000,
            ..v1::DeviceAdd::new(&code.key(), &person.key, "sign-in code")
        };
        context.submit_each(vec![people::add_device(&device)]).await?;
        Ok(NewCode { code: code.in_groups(), ttl_seconds: LIFETIME_SECONDS })
    }

    /// Uses up the code `typed` for a new device called `name`.
    ///
    /// # Errors
    /// `denied` for a wrong code; `exhausted`, even for a right one, if `source` has tried too many.
    pub(crate) async fn redeem(&self, typed: &str, name: &str, source: IpAddr) -> Result<Redeemed> {
        let code = Password::typed(typed);
        self.guesses.admit(source, code.id(), Instant::now()).map_err(|error| {
            error.reworded("too many wrong codes came from this address; wait a minute")
        })?;
        let key = code.key();
        let person = self.person_of_code(&key.public()).await?;
        let realm = &self.node.realm;
        let (added, instruction) = new_device(realm.id(), &person, name)?;
        // If two members get the same code, the log accepts only the first.
        let outcomes = realm.submit_as(&key, vec![instruction]).await;
        match outcomes.and_then(|all| all.into_iter().try_for_each(|it| it.into_output().map(drop)))
        {
            Err(error) if error.kind == Kind::Denied => return Err(wrong_code()),
            used => used?,
        }
        self.guesses.forgive(source, code.id());
        self.catch_up().await.map(|()| Redeemed { token: added.token })
    }

    async fn person_of_code(&self, key: &PublicKey) -> Result<PublicKey> {
        let people = self.capsules.inspect(Freshness::Linearizable, everybody).await?;
        let (grants, now_us) = self.node.realm.grants()?;
        let code = grants.device(key).filter(|it| it.is_code() && it.is_live(now_us));
        let person = grants.person_of(key);
        let code =
            code.filter(|_| people.iter().any(|it| it.key == person)).ok_or_else(wrong_code)?;
        if self.node.read(Freshness::Local, LastRecovery::read).await?.follows(code.added) {
            return Err(Error::denied(
                "the code is from before the house was restored, and may have been used; get a new one",
            ));
        }
        Ok(person)
    }
}

fn wrong_code() -> Error {
    Error::denied("the code is mistyped, already used or too old; check it, or get a new one")
}
