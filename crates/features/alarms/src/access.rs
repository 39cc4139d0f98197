//! Who may set alarms, and the grant that reserves their actors for the nodes.

use crate::actors::{ACTOR_PREFIX, PROGRAM};
use althing_protocol::{ACTOR, NODE_ROLE, PublicKey, RequiredGrant, v1};
use althing_realm::Realm;

/// The `sys` grant method for setting, testing and removing alarms. The grant's path is the alarm's name.
pub(crate) const MANAGE: &str = "alarm";

/// All methods that modify an actor. Read methods are not reserved.
const RESERVED: &str =
    "spawn|send|request|send_at|send_every|cancel|subscribe|unsubscribe|retry|rollback|stop|remove";

/// Returns the default grant for new realms. It covers all programs, because spawning requires `actor/spawn` and
/// `alarm/spawn`.
pub fn grants() -> Vec<v1::Grant> {
    vec![v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: "*".into(),
        method: RESERVED.into(),
        prefix: ACTOR_PREFIX.into(),
        exclusive: true,
        expires_us: 0,
    }]
}

/// Returns the command that adds the alarm grant to an older realm, if it is missing.
pub fn missing_grants(realm: &Realm, node: &PublicKey) -> Vec<String> {
    let Ok((grants, now_us)) = realm.grants() else { return Vec::new() };
    // Observers lack the node role, as do new nodes that have not applied their membership yet.
    if !grants.roles(node).any(|role| role == NODE_ROLE) {
        return Vec::new();
    }
    let mut required: Vec<_> = RESERVED
        .split('|')
        .map(|method| RequiredGrant::new(ACTOR, method).at(ACTOR_PREFIX))
        .collect();
    required.push(RequiredGrant::new(PROGRAM, "spawn").at(ACTOR_PREFIX));
    let is_in_place = |grant: &RequiredGrant| {
        grants.is_reserved(grant, now_us) && grants.allow(node, grant, now_us).is_ok()
    };
    if required.iter().all(is_in_place) {
        return Vec::new();
    }
    vec![format!(
        "althing grant role:{NODE_ROLE} '*/{RESERVED}' --prefix {ACTOR_PREFIX} --exclusive"
    )]
}
