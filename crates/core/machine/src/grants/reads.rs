//! Read access queries. They run outside apply, so they never affect outcomes.

use super::{GrantTable, Held, Subject, each};
use althing_protocol::{
    PublicKey, RequiredGrant, SYS,
    grant::{OPENED, PAST, PRESENT},
    is_prefix, v1,
};
use std::{cmp::Reverse, collections::BTreeSet, sync::Arc};

impl Held {
    /// The index of the entry that created the grant.
    fn index(&self) -> u64 {
        GrantTable::index_of(self.id)
    }
}

impl GrantTable {
    /// Returns the log index since which `subject` has had permission `need`, or `None` if it lacks it now. `joined`
    /// returns the index at which the subject got a role.
    pub fn held_since(
        &self,
        subject: Subject<'_>,
        need: &RequiredGrant,
        now_us: u64,
        joined: impl Fn(&str) -> u64,
    ) -> Option<u64> {
        let since = |held: &Held| {
            if held.grant.method.split('|').any(|method| method == PAST) {
                return 0;
            } else if held.grant.method.split('|').any(|method| method == PRESENT) {
                // Current items are treated as belonging to the last possible entry.
                return u64::MAX - 1;
            }
            let openings = self.openings(&need.program).filter(|mark| {
                let path = &mark.grant.prefix;
                path.len() > held.grant.prefix.len() && is_prefix(path, &need.path)
            });
            let joined = held.grant.subject.strip_prefix("role:").map_or(0, &joined);
            openings.map(Held::index).fold(held.index().max(joined), u64::max)
        };
        let reaching = || self.grants_of(subject).filter(|held| held.reaches(need, now_us));
        let floor = self.reserving(need, now_us).map(|held| held.grant.prefix.len()).max();
        let counting = reaching().filter(|held| Some(held.grant.prefix.len()) >= floor);
        let counted = counting.map(since).min()?;
        match self.reserving(need, now_us).map(Held::index).min() {
            // The subject never lost access, so the age of its broader grants counts too.
            Some(closed) if counted <= closed => reaching().map(since).min(),
            _ => Some(counted),
        }
    }

    /// Whether some of the paths under `prefix` are, or once were, reserved for this method.
    pub fn is_divided(&self, program: &str, method: &str, prefix: &[u8]) -> bool {
        let reserved =
            each(Some(&self.exclusive)).filter(|held| held.grant.is_for(program, method));
        let mut paths = reserved.chain(self.openings(program)).map(|held| &held.grant.prefix);
        paths.any(|path| path.len() > prefix.len() && path.starts_with(prefix))
    }

    fn openings(&self, program: &str) -> impl Iterator<Item = &Held> {
        let marks = each(self.by_program.get(SYS));
        marks.filter(move |held| held.grant.method == OPENED && held.grant.is_for(program, OPENED))
    }

    /// Returns the unexpired grants to `subject`, its roles or everybody, with their ids.
    pub fn live_grants(
        &self,
        subject: Subject<'_>,
        now_us: u64,
    ) -> impl Iterator<Item = (u64, &v1::Grant)> {
        let live = self.grants_of(subject).filter(move |held| held.grant.is_live(now_us));
        live.map(|held| (held.id, &held.grant))
    }

    /// Returns the grants that name `key` itself, including expired ones, with their ids.
    pub fn own_grants(&self, key: &PublicKey) -> impl Iterator<Item = (u64, &v1::Grant)> {
        each(self.by_key.get(key)).map(|held| (held.id, &held.grant))
    }

    /// Replaces the [own grants](Self::own_grants) of `key` in this copy of the table. Reservations do not change.
    pub fn set_own_grants(&mut self, key: PublicKey, grants: Vec<(u64, v1::Grant)>) {
        let held = grants.into_iter().map(|(id, grant)| Arc::new(Held { id, grant }));
        self.by_key.insert(key, Arc::new(held.collect()));
    }

    /// Adds exclusive `grants` to this copy of the table, as reservations that allow nothing.
    pub fn reserve(&mut self, grants: Vec<v1::Grant>) {
        let held = grants.into_iter().map(|grant| Arc::new(Held { id: 0, grant }));
        Arc::make_mut(&mut self.exclusive).extend(held);
    }

    /// The index of the entry that created the grant `id`.
    pub fn index_of(id: u64) -> u64 {
        id >> 8
    }

    /// The id of the oldest grant that reserves the innermost reserved path around `need`.
    pub fn reservation_id(&self, need: &RequiredGrant, now_us: u64) -> Option<u64> {
        let rank = |held: &&Held| (Reverse(held.grant.prefix.len()), held.id);
        self.reserving(need, now_us).min_by_key(rank).map(|held| held.id)
    }

    /// The live exclusive grants.
    pub fn exclusive_grants(&self, now_us: u64) -> impl Iterator<Item = &v1::Grant> {
        self.exclusive.iter().map(|held| &held.grant).filter(move |grant| grant.is_live(now_us))
    }

    /// All keys and programs with a grant or a role.
    pub fn subjects(&self) -> impl Iterator<Item = Subject<'_>> {
        let keys: BTreeSet<&PublicKey> = self.by_key.keys().chain(self.roles.keys()).collect();
        let programs = self.by_program.keys().filter(|id| *id != SYS);
        keys.into_iter().map(Subject::Key).chain(programs.map(|id| Subject::Program(id)))
    }
}
