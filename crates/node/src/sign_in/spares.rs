//! Spare copies of people's tokens, for the day when their only browser forgets its own.
//!
//! A spare is encrypted for each owner's key. The realm keys alone, which an observer may borrow, do not open it.

use super::{Household, SignIns, secret::TokenSecret};
use althing_context::{Transaction, records::Record};
use althing_protocol::{PublicKey, Result, SecretKey};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const PREFIX: &str = "/.althing/nodes/sign-in/spares/";
const OWNERS_MAX: usize = 64;

#[derive(Serialize, Deserialize)]
struct Spare {
    holder: String,
    /// The wrapped token, by the owner's public key.
    for_owners: BTreeMap<String, String>,
}

impl Record for Spare {
    const NOUN: &str = "spare token";
    const VERSION: u32 = 1;
}

impl Spare {
    fn new(secret: &TokenSecret, household: &Household) -> Result<Self> {
        let mut for_owners = BTreeMap::new();
        for owner in household.owners.iter().take(OWNERS_MAX) {
            // An unusable key gets an empty entry, or the spare would never count as current.
            for_owners.insert(owner.to_string(), secret.wrap_for(owner)?.unwrap_or_default());
        }
        Ok(Self { holder: secret.holder().to_string(), for_owners })
    }

    fn is_current(&self, household: &Household) -> bool {
        let mut owners = household.owners.iter().take(OWNERS_MAX);
        owners.len() == self.for_owners.len()
            && owners.all(|owner| self.for_owners.contains_key(&owner.to_string()))
    }

    fn open(&self, keys: &[SecretKey]) -> Option<TokenSecret> {
        keys.iter()
            .find_map(|key| TokenSecret::open(self.for_owners.get(&key.public().to_string())?, key))
    }
}

impl SignIns {
    /// Keeps a spare of `token`, if it is a person's. Also encrypts the spares that `keys` open for today's owners,
    /// and deletes those of people who have left.
    pub(crate) async fn keep_spare(&self, token: &str, keys: &[SecretKey]) -> Result<()> {
        let household = self.household().await?;
        let given = TokenSecret::parse(token).map(|secret| (secret.holder(), secret));
        let mut due: BTreeMap<_, _> =
            given.into_iter().filter(|(key, _)| household.people.contains_key(key)).collect();
        let spares = self.list::<Spare>(PREFIX).await?;
        // Read after the spares, so that somebody who was added meanwhile does not seem to have left.
        let (grants, now_us) = self.capsules.realm().grants()?;
        for stored in spares {
            let holder: PublicKey = stored.record.holder.parse()?;
            if !grants.names(&holder, now_us) {
                self.node.commit(Transaction::default().delete(&stored.path)).await?;
            } else if stored.record.is_current(&household) {
                due.remove(&holder);
            } else if let Some(secret) = stored.record.open(keys) {
                due.insert(holder, secret);
            }
        }
        for (holder, secret) in due {
            let path = format!("{PREFIX}{holder}");
            let sealed = self.seal(&path, &Spare::new(&secret, &household)?).await?;
            self.node.commit(Transaction::default().put(&path, sealed)).await?;
        }
        Ok(())
    }

    pub(super) async fn open_spare(
        &self,
        holder: &PublicKey,
        keys: &[SecretKey],
    ) -> Result<Option<TokenSecret>> {
        let spares = self.list::<Spare>(PREFIX).await?;
        let holder = holder.to_string();
        Ok(spares.iter().find(|it| it.record.holder == holder).and_then(|it| it.record.open(keys)))
    }
}
