//! What the answer of a query depends on, so that a node can follow it. None of this decides an outcome.

use crate::{keyspace, tables};
use althing_protocol::{SYS, people::TITLES};
use althing_state::Key;
use std::collections::BTreeSet;

/// The source that every query has: the programs' versions, the grants, and people's roles and names.
const RULES: &str = keyspace::PROGRAM;

/// What a query has consulted.
#[derive(Clone, Debug, Default)]
pub struct Consulted {
    /// The parts of the state. Its answer stays until [`source_of`] a written key is among them.
    pub sources: BTreeSet<String>,
    /// Whether it has asked who calls. If not, everybody gets this answer.
    pub is_personal: bool,
}

impl Consulted {
    /// The sources of every query of `program`.
    pub fn of(program: &str) -> Self {
        Self { sources: [RULES, program].map(str::to_owned).into(), is_personal: false }
    }

    /// Adds a program that was called, or `sys` for a file that was looked up.
    pub(crate) fn add(&mut self, source: &str) {
        if !self.sources.contains(source) {
            self.sources.insert(source.to_owned());
        }
    }
}

/// The source that a write of `key` changes, unless no query can read the key.
pub fn source_of(key: &Key) -> Option<&str> {
    match key.keyspace() {
        keyspace::PROGRAM | keyspace::GRANT | keyspace::ROLE => Some(RULES),
        SYS if key.key().starts_with(TITLES.as_bytes()) => Some(RULES),
        space if space.contains('.') => tables::program_of(space),
        program => Some(program),
    }
}
