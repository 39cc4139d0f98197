//! Reports effective permissions for a path or a key, using the same check as real requests.

use super::{admin::Grant, blocking, need_sys, reading_in};
use crate::api;
use althing_machine::Subject;
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, text, with};
use althing_protocol::{PublicKey, Result, SYS, TokenRole, is_prefix, v1};
use althing_realm::{GrantTable, Realm, View, access::is_shown};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::BTreeSet, sync::Arc};

const ON_KEYS: [&str; 4] = ["get", "list", "put", "delete"];

/// Permissions that expose the contents of a path without a grant for it: method, path and effect.
const INDIRECT_ACCESS: [(&str, &str, &str); 9] = [
    ("grant", "", "can give itself any grant"),
    ("role_add", "", "can give itself any role"),
    ("member_report", "", "is a machine of the realm, and has all data on its disk"),
    ("member_invite", "", "can add a machine, which gets all data"),
    ("log_read", "", "reads all names and values in the log"),
    ("log_explain", "", "reads the names and values of each entry"),
    ("snapshot", "", "can write all data into a backup"),
    ("get_keys", "/", "can fetch the realm keys and all chunks"),
    ("jobs.read", "", "sees the paths, logs and answers of all jobs"),
];
/// This program manages the folder of the same name, and its methods can access all files there.
const ZFS: &str = "zfs";

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::ACCESS_PATH,
            "Lists the keys and programs that can read or change a path, each with its grant.",
            need_sys("grants"),
            reading_in(realm, of_path),
        )
        .paths(&["path"])
        .example(json!({"path": "/photos"})),
        Operation::query(
            api::ACCESS_KEY,
            "Lists the grants that apply to the caller. Naming a key requires sys/grants.",
            GrantTemplate::none(),
            |input: &KeyInput| Ok(input.key.as_ref().map(|_| RequiredGrant::new(SYS, "grants"))),
            with(realm, of_key),
        )
        .example(json!({})),
    ]
}

/// The path whose permissions to report.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PathInput {
    /// A key, a file or a folder.
    pub path: String,
}

/// Effective permissions at and below a path.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PathAccess {
    /// The reserved paths above, at and below the path.
    pub private: BTreeSet<String>,
    /// The permissions, ordered by subject.
    pub rights: Vec<PathRight>,
}

/// The methods that one grant gives to one key or program.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PathRight {
    /// `key:HEX` or `program:ID`.
    pub subject: String,
    /// The methods, each as `PROGRAM/METHOD`.
    pub methods: Vec<String>,
    /// The grant. Its prefix may be below the path.
    pub grant: Grant,
    /// If the method gives indirect access to the contents without a grant for the path, a description of how.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detour: Option<String>,
}

fn of_path(realm: &Realm, _: &Context, _: &View, input: PathInput) -> Result<PathAccess> {
    let (table, now_us) = realm.grants_with_links()?;
    let path = input.path.as_bytes();
    let private = table.exclusive_grants(now_us).filter(|grant| {
        ON_KEYS.iter().any(|method| grant.is_for(SYS, method)) && overlap(grant, path).is_some()
    });
    let mut rights = Vec::new();
    for subject in table.subjects() {
        if !matches!(subject, Subject::Key(key) if has_ended(&table, key, now_us)) {
            rights.extend(rights_at(&table, subject, path, now_us));
        }
    }
    Ok(PathAccess { private: private.map(prefix_text).collect(), rights })
}

fn rights_at(table: &GrantTable, subject: Subject<'_>, path: &[u8], now_us: u64) -> Vec<PathRight> {
    let mut rights = Vec::new();
    for (id, grant) in table.live_grants(subject, now_us) {
        let gives = |need: &RequiredGrant| {
            grant.covers(need)
                && table.granting(subject, need, now_us).is_ok_and(|it| it.prefix == grant.prefix)
                && is_shown(table, subject, need, now_us)
        };
        let mut add = |methods: Vec<String>, detour: Option<&str>| {
            let grant = Grant::new(id, grant.clone());
            let detour = detour.map(Into::into);
            rights.push(PathRight { subject: subject.to_string(), methods, grant, detour });
        };
        if let Some(place) = overlap(grant, path) {
            let given =
                ON_KEYS.iter().filter(|method| gives(&RequiredGrant::new(SYS, **method).at(place)));
            add(given.map(|method| format!("{SYS}/{method}")).collect(), None);
        }
        for (method, place, effect) in INDIRECT_ACCESS {
            if gives(&RequiredGrant::new(SYS, method).at(place)) {
                add(vec![format!("{SYS}/{method}")], Some(effect));
            }
        }
        if grant.program == ZFS && is_prefix(format!("/{ZFS}").as_bytes(), path) {
            add(vec![format!("{ZFS}/{}", grant.method)], Some("reaches the files of all datasets"));
        }
    }
    rights.retain(|right| !right.methods.is_empty());
    rights
}

/// The longer one of `path` and the grant's prefix, if one lies within the other.
fn overlap<'a>(grant: &'a v1::Grant, path: &'a [u8]) -> Option<&'a [u8]> {
    let below = is_prefix(path, &grant.prefix).then_some(grant.prefix.as_slice());
    below.or(is_prefix(&grant.prefix, path).then_some(path))
}

fn prefix_text(grant: &v1::Grant) -> String {
    String::from_utf8_lossy(&grant.prefix).into_owned()
}

fn has_ended(table: &GrantTable, key: &PublicKey, now_us: u64) -> bool {
    table.roles(key).any(|role| TokenRole::parse(role).is_some()) && !table.names(key, now_us)
}

/// The key whose permissions to report.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyInput {
    /// The public key, in hexadecimal. Default: the caller's key.
    pub key: Option<String>,
}

/// A key's effective permissions.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeyAccess {
    /// The live grants of the key, of its roles and of `any`. An expired or revoked token has none.
    pub grants: Vec<Grant>,
    /// The private folders that the key may list.
    pub private: BTreeSet<String>,
    /// Exceptions to the grants: permissions reserved for others. Empty unless the input specifies `key`.
    pub except: BTreeSet<String>,
    /// When the token or its last grant expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_us: Option<u64>,
    /// Whether this is the caller's own key and it can administer this node without a grant.
    pub manages_node: bool,
}

async fn of_key(realm: Arc<Realm>, context: Context, input: KeyInput) -> Result<KeyAccess> {
    let named = input.key.map(|key| text::public_key("key", &key)).transpose()?;
    realm.view(context.read).await?;
    let key = realm.grants()?.0.person_of(&named.unwrap_or(context.caller.key));
    let (table, now_us) = realm.grants_for(&key)?;
    let manages_node = key == context.caller.key
        && context.authority.exempts(&context.caller, &need_sys("status"));
    blocking(move || {
        let live = table.live_grants(Subject::Key(&key), now_us);
        let live = if has_ended(&table, &key, now_us) { Vec::new() } else { live.collect() };
        let except =
            table.exclusive_grants(now_us).filter(|_| named.is_some()).filter_map(|reserved| {
                let program = if reserved.program == "*" { SYS } else { &reserved.program };
                let methods = BTreeSet::from_iter(reserved.method.split('|').chain(ON_KEYS));
                let lost: Vec<_> = methods
                    .into_iter()
                    .filter(|method| {
                        let need = RequiredGrant::new(program, *method).at(reserved.prefix.clone());
                        live.iter().any(|(_, grant)| grant.covers(&need))
                            && !is_shown(&table, &key, &need, now_us)
                    })
                    .collect();
                (!lost.is_empty()).then(|| {
                    format!("{}/{} at {}", reserved.program, lost.join("|"), prefix_text(reserved))
                })
            });
        let private = table.exclusive_grants(now_us).filter(|grant| {
            let list = RequiredGrant::new(SYS, "list").at(grant.prefix.clone());
            (grant.is_for(SYS, "get") || grant.covers(&list))
                && is_shown(&table, &key, &list, now_us)
        });
        Ok(KeyAccess {
            private: private.map(prefix_text).collect(),
            except: except.collect(),
            grants: live.iter().map(|(id, grant)| Grant::new(*id, (*grant).clone())).collect(),
            ends_us: table.ends_us(&key).filter(|ends_us| *ends_us > 0),
            manages_node,
        })
    })
    .await
}
