//! The grants that a node requires to record readings.

use althing_protocol::{NODE_ROLE, SYS, v1};

const METHODS: [&str; 3] = ["get", "put", "delete"];
const PREFIXES: [&str; 2] = ["/readings", "/readings-history"];

/// The grants that let all nodes of a realm record readings.
pub fn grants() -> Vec<v1::Grant> {
    PREFIXES.map(grant_at).to_vec()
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
