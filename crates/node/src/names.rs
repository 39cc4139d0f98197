//! Display names for the public keys of tokens, machines, extensions, features and the founder.
//!
//! Machines choose their own names, so names are untrusted. Duplicates are disambiguated by member id.

use crate::api;
use crate::callers::Callers;
use crate::labels::{self, HOST, LOCAL, WORKER_KEY};
use althing_context::{Features, NamedKey, titles::TitleKind};
use althing_operations::{Nothing, Operation, RequiredGrant, text::on_one_line};
use althing_protocol::{EXTENSION_ROLE, PublicKey, Result, SYS};
use althing_realm::{Freshness, GrantTable, MemberShown, Realm, blocking};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum displayed length of a name, in characters.
const NAME_CHARS_MAX: usize = 40;
/// Label holding a machine's user-assigned name.
pub(crate) const NAME: &str = "name";
/// The `sys` method whose grant is required to read the cluster status and key names.
pub(crate) const METHOD: &str = "status";

/// Display names for public keys.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Names {
    /// Names that this node knows for public keys. A key may have several.
    pub names: Vec<Named>,
}

/// A key with one of its names.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Named {
    /// The public key, in hexadecimal.
    pub key: String,
    /// Its name.
    pub name: String,
    /// The kind of key owner: `token`, `device`, `member`, `extension`, `automation` or `founder`.
    pub is: String,
}

impl Named {
    fn new(key: impl ToString, name: impl Into<String>, is: &str) -> Self {
        Self { key: key.to_string(), name: name.into(), is: is.into() }
    }
}

pub(crate) fn query(realm: Arc<Realm>, callers: Arc<Callers>, features: Features) -> Operation {
    Operation::needing(
        api::NAME_LIST,
        "Lists the names that this node knows for public keys.",
        RequiredGrant::new(SYS, METHOD),
        move |_, _: Nothing| list(Arc::clone(&realm), Arc::clone(&callers), features.clone()),
    )
}

pub(crate) async fn list(
    realm: Arc<Realm>,
    callers: Arc<Callers>,
    features: Features,
) -> Result<Names> {
    let members = realm.members_now().await?.members;
    let called = of_machines(&members);
    let own = callers.list();
    let (grants, _) = realm.grants()?;
    let mut names = Vec::new();
    names.extend(own.iter().map(|(token, _)| Named::new(token.key, &token.name, "token")));
    for (name, key) in grants.tokens() {
        names.push(Named::new(key, name, "token"));
    }
    for (role, key) in grants.with_role(EXTENSION_ROLE) {
        names.push(Named::new(key, role, "extension"));
    }
    // Ignore errors, so that a node that has stopped or lacks the realm keys still returns the other names.
    for feature in features.iter() {
        for NamedKey { key, name, kind } in feature.named_keys().await.unwrap_or_default() {
            names.push(Named::new(key, name, kind));
        }
    }
    for member in &members {
        names.extend(called.get(&member.id).map(|name| Named::new(&member.key, name, "member")));
    }
    names.extend(devices(&realm, &grants, &names).await?);
    names.extend(founders(realm).await?);
    let own: Vec<_> = own.iter().map(|(token, _)| token.key.to_string()).collect();
    names.extend(keys_in_labels(&members, &own));
    Ok(Names { names })
}

/// Names each device after its person, like `Ann (laptop)`. `known` has the people's ids.
async fn devices(realm: &Realm, grants: &GrantTable, known: &[Named]) -> Result<Vec<Named>> {
    let view = realm.local_view();
    let titles = blocking(move || TitleKind::Person.list(&view)).await?;
    let named =
        grants.devices().filter(|(_, it)| it.key != it.person).filter_map(|(key, device)| {
            let person = grants.person_of(key).to_string();
            let id = known.iter().find(|named| named.key == person).map(|named| &named.name);
            let name = format!(
                "{} ({})",
                titles.get(&person).or(id)?,
                on_one_line(&device.name, NAME_CHARS_MAX)
            );
            Some(Named::new(key, name, "device"))
        });
    Ok(named.collect())
}

/// Collects the worker and `local` caller keys that members publish in labels, excluding this node's `own` callers.
fn keys_in_labels(members: &[MemberShown], own: &[String]) -> Vec<Named> {
    let called = of_machines(members);
    let told = |label: &str, prefix: &str| {
        members
            .iter()
            .filter_map(|member| {
                let key: PublicKey = member.labels.get(label)?.parse().ok()?;
                Some(Named::new(key, format!("{prefix}{}", called.get(&member.id)?), "token"))
            })
            .collect::<Vec<_>>()
    };
    let callers = told(LOCAL, "local at ").into_iter().filter(|named| !own.contains(&named.key));
    callers.chain(told(WORKER_KEY, "worker@")).collect()
}

/// Returns names for the founder's key and the recovery key.
async fn founders(realm: Arc<Realm>) -> Result<Vec<Named>> {
    // The view is unavailable on a stopped realm, but names should still be listed.
    let view = realm.view(Freshness::Local).await.ok();
    blocking(move || {
        let recovery = view.map_or(Ok(None), |view| althing_backup::recovery::of(&realm, &view))?;
        let mut founders = vec![Named::new(realm.status()?.founder, "founder", "founder")];
        founders.extend(recovery.map(|key| Named::new(key, "recovery", "founder")));
        Ok(founders)
    })
    .await
}

pub(crate) fn of_machines(members: &[MemberShown]) -> BTreeMap<u64, String> {
    let plain = |member: &MemberShown| {
        let label = [NAME, HOST].into_iter().find_map(|label| {
            let value = member.labels.get(label)?.trim();
            (!value.is_empty()).then(|| on_one_line(value, NAME_CHARS_MAX))
        });
        label.unwrap_or_else(|| format!("machine {}", member.id))
    };
    let names: Vec<_> = members.iter().map(|member| (member.id, plain(member))).collect();
    let is_taken = |id: u64, name: &str| {
        names
            .iter()
            .any(|(other, taken)| *other != id && taken.to_lowercase() == name.to_lowercase())
    };
    let told = |(id, name): &(u64, String)| match is_taken(*id, name) {
        true => (*id, format!("{name} ({id})")),
        false => (*id, name.clone()),
    };
    names.iter().map(told).collect()
}

/// Returns the preferred name of a machine with the labels `told`, used in its own realm and at a hub.
pub(crate) fn wish(told: &BTreeMap<String, String>) -> String {
    let wish = told.get(NAME).or_else(|| told.get(HOST)).cloned().or_else(labels::host_name);
    wish.unwrap_or_default()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A member with these labels.
    pub(crate) fn member(id: u64, labels: &[(&str, &str)]) -> MemberShown {
        let labels = labels.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        MemberShown {
            id,
            key: format!("{id:064x}"),
            role: "voter".into(),
            priority: 100,
            address: None,
            labels: labels.collect(),
            joined: 0,
            removed: None,
            live: None,
        }
    }

    #[test]
    fn the_local_caller_of_another_machine_is_named_after_the_machine() {
        let key = |n: u8| althing_protocol::SecretKey::from_seed(&[n; 32]).public().to_string();
        let own = key(1);
        let other = key(2);
        let members = [
            member(1, &[("name", "pi"), (LOCAL, &own)]),
            member(2, &[("name", "attic"), (LOCAL, &other)]),
            member(3, &[(LOCAL, "no key")]),
        ];
        let named = keys_in_labels(&members, &[own]);
        assert_eq!(
            named,
            [Named { key: other, name: "local at attic".into(), is: "token".into() }]
        );
    }

    #[test]
    fn a_machine_uses_its_configured_name_or_else_its_host_name() {
        let long = "x".repeat(100);
        let members = [
            member(1, &[("host", "raspberrypi"), ("name", "kitchen-pi")]),
            member(2, &[("host", "desktop"), ("name", " ")]),
            member(3, &[]),
            member(4, &[("host", "PI")]),
            member(5, &[("host", "pi")]),
            member(6, &[("name", "<b>\u{202e}e\u{2028}vil")]),
            member(7, &[("name", &long)]),
        ];
        let names = of_machines(&members);
        let names: Vec<_> = names.values().map(String::as_str).collect();
        let expected =
            ["kitchen-pi", "desktop", "machine 3", "PI (4)", "pi (5)", "<b>\u{fffd}e\u{fffd}vil"];
        assert_eq!(names[..6], expected);
        assert_eq!(names[6].chars().count(), NAME_CHARS_MAX);
    }
}
