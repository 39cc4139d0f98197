//! Who may set alarms, and the grant that keeps their actors to the nodes.

use crate::actors::{PROGRAM, UNDER};
use althing_protocol::{ACTOR, NODE_ROLE, Need, PublicKey, v1};
use althing_realm::Realm;

/// The method of `sys` in the grant to set, try and remove alarms. Its path is the alarm's name.
pub(crate) const MANAGE: &str = "alarm";

/// Each method by which an author can change an actor. Reading stays open to others.
const RESERVED: &str =
    "spawn|send|request|send_at|send_every|cancel|subscribe|unsubscribe|retry|rollback|stop|remove";

/// The grant of a new realm. It names all programs, because spawning needs `actor/spawn` and `alarm/spawn`.
pub fn grants() -> Vec<v1::Grant> {
    vec![v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: "*".into(),
        method: RESERVED.into(),
        prefix: UNDER.into(),
        exclusive: true,
        expires_us: 0,
    }]
}

/// The command that gives an older realm this grant. There is none if the realm lacks nothing.
pub fn missing_grants(realm: &Realm, node: &PublicKey) -> Vec<String> {
    let Ok((grants, now_us)) = realm.grants() else { return Vec::new() };
    // An observer has no such role. A node that has just joined has not applied its membership yet.
    if !grants.roles(node).any(|role| role == NODE_ROLE) {
        return Vec::new();
    }
    let needs = RESERVED.split('|').map(|method| Need::new(ACTOR, method));
    let mut needs = needs.chain([Need::new(PROGRAM, "spawn")]).map(|need| need.at(UNDER));
    if needs
        .all(|need| grants.is_reserved(&need, now_us) && grants.allow(node, &need, now_us).is_ok())
    {
        return Vec::new();
    }
    vec![format!("althing grant role:{NODE_ROLE} '*/{RESERVED}' --prefix {UNDER} --exclusive")]
}
