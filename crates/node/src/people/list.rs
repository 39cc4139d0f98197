//! Shows people with their devices.

use super::{People, Person, everybody};
use althing_capsules::{need, path::RESERVED};
use althing_operations::{Caller, Context, Nothing};
use althing_protocol::{PublicKey, Result, is_prefix};
use althing_realm::{GrantTable, access::Privacy};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// What the token with which a person was added is called among the devices.
const FIRST_DEVICE: &str = "first link or token";

/// The people that the caller may see.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PeopleList {
    /// The people, by id.
    pub people: Vec<PersonShown>,
}

/// A person.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PersonShown {
    /// The id, by which grants and apps know the person.
    pub id: String,
    /// The name, in any script.
    pub name: String,
    /// The public key that holds the person's grants, and that programs see as their caller.
    pub key: String,
    /// Whether this is the caller.
    pub is_you: bool,
    /// Whether the person may grant, and so manages everybody's devices.
    pub is_owner: bool,
    /// The private folders for which the person has a grant of their own.
    pub private_folders: BTreeSet<String>,
    /// The browsers and tokens that are signed in, the oldest first. `query:password.list.v1` has the passwords.
    pub devices: Vec<SignedInDevice>,
}

/// A browser or a token with all the rights of its person.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SignedInDevice {
    /// Its public key.
    pub key: String,
    /// Its name.
    pub name: String,
    /// When it was added, in microseconds since the Unix epoch. Absent for the token with which the person was added.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub added_us: Option<u64>,
    /// Whether this request has come from it.
    pub is_this: bool,
}

impl People {
    pub(super) async fn list(self: Arc<Self>, context: Context, _: Nothing) -> Result<PeopleList> {
        let mut people = self.capsules.inspect(context.read, everybody).await?;
        if !context.may(&need("grants", "")) {
            people.retain(|person| person.key == context.caller.key);
        }
        let (grants, now_us) = self.node.realm.grants()?;
        let show = |Person { key, id, name }| PersonShown {
            id,
            name,
            key: key.to_string(),
            is_you: key == context.caller.key,
            is_owner: grants.allows(&key, &need("grant", ""), now_us),
            private_folders: private_folders(&grants, &key, now_us),
            devices: signed_in(&grants, key, &context.caller),
        };
        Ok(PeopleList { people: people.into_iter().map(show).collect() })
    }
}

pub(super) fn private_folders(
    grants: &Arc<GrantTable>,
    key: &PublicKey,
    now_us: u64,
) -> BTreeSet<String> {
    let privacy = Privacy::of(grants, now_us);
    let live = grants.own_grants(key).filter(|(_, grant)| grant.is_live(now_us));
    live.map(|(_, grant)| &grant.prefix)
        .filter(|path| !is_prefix(RESERVED.as_bytes(), path) && privacy.is_private(path))
        .map(|path| String::from_utf8_lossy(path).into_owned())
        .collect()
}

pub(super) fn signed_in(
    grants: &GrantTable,
    person: PublicKey,
    caller: &Caller,
) -> Vec<SignedInDevice> {
    let first = grants.device(&person).is_none().then_some((&person, FIRST_DEVICE, None));
    let added = grants.devices_of(person).filter(|(_, it)| it.is_full() && !it.is_signed_out);
    let added = added.map(|(key, it)| (key, it.name.as_str(), Some(it.added_us)));
    let shown = first.into_iter().chain(added).map(|(key, name, added_us)| SignedInDevice {
        key: key.to_string(),
        name: name.to_owned(),
        added_us,
        is_this: *key == caller.signer(),
    });
    let mut devices = Vec::from_iter(shown);
    devices.sort_by_key(|device| device.added_us);
    devices
}
