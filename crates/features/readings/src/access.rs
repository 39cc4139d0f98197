//! The grants that a node requires to record readings.

use althing_protocol::{NODE_ROLE, PublicKey, RequiredGrant, SYS, v1};
use althing_realm::Realm;

const METHODS: [&str; 3] = ["get", "put", "delete"];
const PREFIXES: [&str; 2] = ["/readings", "/readings-history"];

/// The grants that let all nodes of a realm record readings.
pub fn grants() -> Vec<v1::Grant> {
    PREFIXES.map(grant_at).to_vec()
}

/// Returns the commands to add any grants that `node` lacks for recording readings.
pub fn missing_grants(realm: &Realm, node: &PublicKey) -> Vec<String> {
    PREFIXES.iter().filter_map(|prefix| missing_grant_at(realm, node, prefix)).collect()
}

/// The grant that lets all nodes of a realm keep records below `prefix`.
pub fn grant_at(prefix: &str) -> v1::Grant {
    v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: SYS.into(),
        method: METHODS.join("|"),
        prefix: prefix.into(),
        ..v1::Grant::default()
    }
}

/// Returns the command to add the [`grant_at`] grant, if `node` lacks it.
pub fn missing_grant_at(realm: &Realm, node: &PublicKey, prefix: &str) -> Option<String> {
    let lacks =
        |method: &&str| realm.allow(node, &RequiredGrant::new(SYS, *method).at(prefix)).is_err();
    METHODS.iter().any(lacks).then(|| {
        format!("althing grant role:{NODE_ROLE} '{SYS}/{}' --prefix {prefix}", METHODS.join("|"))
    })
}
