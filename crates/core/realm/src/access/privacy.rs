//! Which paths are private or reserved. These are facts about paths, and allow nobody anything.

use crate::{GrantTable, Realm};
use althing_machine::Subject;
use althing_operations::Context;
use althing_protocol::{RequiredGrant, Result, SYS, capsules::is_reserved, v1::Grant};
use std::sync::Arc;

/// An exclusive grant for one of these methods makes a folder private.
pub(super) const READS: [&str; 2] = ["get", "list"];

/// The exclusive grants at one moment.
#[derive(Clone, Debug)]
pub struct Privacy {
    table: Arc<GrantTable>,
    now_us: u64,
}

impl Realm {
    /// What is private now, as far as this node knows.
    pub fn privacy(&self) -> Result<Privacy> {
        let (table, now_us) = self.grants()?;
        Ok(Privacy { table, now_us })
    }
}

impl Privacy {
    /// What is private in `table` at the time `now_us`.
    pub fn of(table: &Arc<GrantTable>, now_us: u64) -> Self {
        Self { table: Arc::clone(table), now_us }
    }

    /// Whether an exclusive grant restricts reading `path`.
    pub fn is_private(&self, path: &[u8]) -> bool {
        READS.iter().any(|method| self.is_reserved(&RequiredGrant::new(SYS, *method).at(path)))
    }

    /// Whether `path` is in a private folder that the caller may not read.
    pub fn is_closed(&self, context: &Context, path: &str) -> bool {
        self.is_private(path.as_bytes()) && !context.may(&RequiredGrant::new(SYS, "get").at(path))
    }

    /// Whether an exclusive grant reserves `need`.
    pub fn is_reserved(&self, need: &RequiredGrant) -> bool {
        self.table.is_reserved(need, self.now_us)
    }

    /// The id of the oldest grant that reserves the innermost reserved path around `need`.
    pub fn reservation_id(&self, need: &RequiredGrant) -> Option<u64> {
        self.table.reservation_id(need, self.now_us)
    }

    /// The exclusive grants that have not expired.
    pub fn exclusive_grants(&self) -> impl Iterator<Item = &Grant> {
        self.table.exclusive_grants(self.now_us)
    }

    /// The private folders of files, without their final slashes. A folder may appear more than once.
    pub fn folders(&self) -> impl Iterator<Item = &str> {
        let closing =
            self.exclusive_grants().filter(|it| READS.iter().any(|read| it.is_for(SYS, read)));
        let paths = closing.filter_map(|grant| str::from_utf8(&grant.prefix).ok());
        paths
            .map(|path| path.trim_end_matches('/'))
            .filter(|path| path.starts_with('/') && !is_reserved(path))
    }

    /// Whether `to` is private, and either `from` is not, or it has a reader that `to` lacks.
    pub fn shuts_out(&self, from: &str, to: &str) -> bool {
        let loses_access = |subject: Subject<'_>| {
            let reads = |path: &str| {
                self.table.allows(subject, &RequiredGrant::new(SYS, "get").at(path), self.now_us)
            };
            reads(from) && !reads(to)
        };
        self.is_private(to.as_bytes())
            && (!self.is_private(from.as_bytes()) || self.table.subjects().any(loses_access))
    }
}
