//! Computes the grants of links from what they show in the current state.

use super::{
    BROWSE, Positions, SHARE,
    adopt::{GuestGrant, guest_grants},
    item::{Item, Witnesses},
    mounted::unless_broken,
    names,
    record::{LinkRecords, Terms},
};
use crate::{Capsules, FolderPath, access::need, hidden_folder};
use althing_protocol::{
    Cause, Error, PublicKey, Result, SYS, TOKEN_ROLE, grant::PRESENT, is_prefix, v1::Grant,
};
use althing_realm::{
    GrantTable, View,
    access::{LinkGrants, Privacy},
};
use parking_lot::Mutex;
use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

/// Size of the cache of grant tables, which is cleared when full.
const TABLES_MAX: usize = 32;
/// A creator's grant can expire without a new entry, so cached tables expire too.
const TABLE_AGE_US_MAX: u64 = 1_000_000;

/// A node's caches for links.
#[derive(Default)]
pub(crate) struct Links {
    pub(super) records: Mutex<Arc<LinkRecords>>,
    pub(super) witnesses: Witnesses,
    pub(super) editing: tokio::sync::Mutex<()>,
    tables: Mutex<HashMap<PublicKey, CachedTable>>,
    recorded: Mutex<Option<Recorded>>,
}

/// Records that are at least as recent as `grants`.
struct Recorded {
    grants: Arc<GrantTable>,
    records: Arc<LinkRecords>,
}

struct CachedTable {
    index: u64,
    expires_us: u64,
    table: Arc<GrantTable>,
}

/// The files, stored grants and links of one view. Its methods read the disk.
pub(super) struct State<'a> {
    pub(super) capsules: &'a Capsules,
    pub(super) view: &'a View,
    pub(super) grants: Arc<GrantTable>,
    pub(super) records: Arc<LinkRecords>,
    pub(super) now_us: u64,
}

/// An item that a link shows now.
pub(super) struct Shown {
    pub(super) item: Item,
    pub(super) grant: Grant,
}

/// Whether `key` has a role or a grant in `stored`, even an expired one.
pub(super) fn is_named(stored: &GrantTable, key: &PublicKey) -> bool {
    stored.roles(key).next().is_some() || stored.own_grants(key).next().is_some()
}

/// The grants of `key` itself, except those by which it shares files as a guest token.
fn other_grants(stored: &GrantTable, key: &PublicKey) -> Vec<(u64, Grant)> {
    let sharing: BTreeSet<_> = guest_grants(stored, key).iter().map(|it| it.id).collect();
    let others = stored.own_grants(key).filter(|(id, _)| !sharing.contains(id));
    others.map(|(id, grant)| (id, grant.clone())).collect()
}

/// An observer cannot unseal what was shared, so a guest gets nothing there, not even the names of files.
fn without_sharing(mut table: Arc<GrantTable>, key: &PublicKey) -> Arc<GrantTable> {
    if !guest_grants(&table, key).is_empty() {
        let others = other_grants(&table, key);
        Arc::make_mut(&mut table).set_own_grants(*key, others);
    }
    table
}

/// Whether `key` is a guest token, or is unknown to the `stored` grants, like every other link.
pub(crate) fn may_be_link(stored: &GrantTable, key: &PublicKey) -> bool {
    !is_named(stored, key) || !guest_grants(stored, key).is_empty()
}

impl LinkGrants for Capsules {
    fn for_key(&self, stored: Arc<GrantTable>, key: &PublicKey) -> Result<Arc<GrantTable>> {
        if self.realm.observes() {
            return Ok(without_sharing(stored, key));
        }
        if !may_be_link(&stored, key) && !self.has_link_record(&stored, key)? {
            return Ok(stored);
        }
        let view = self.realm.local_view();
        let state = State::of(self, &view)?;
        if !state.is_link(key) {
            return Ok(state.grants);
        }
        if state.is_link_with_role(key) {
            return Err(Error::denied(
                "link: has ended, because its key was given a role; ask its sender for a new one",
            ));
        }
        let index = state.index();
        if let Some(cached) = self.links.tables.lock().get(key)
            && cached.index == index
            && state.now_us < cached.expires_us
        {
            return Ok(Arc::clone(&cached.table));
        }
        let mut table = state.table_with(BTreeSet::from([*key]))?;
        Arc::make_mut(&mut table).reserve(state.hidden_from(key));
        let mut tables = self.links.tables.lock();
        if tables.len() >= TABLES_MAX {
            tables.clear();
        }
        let expires_us = state.now_us + TABLE_AGE_US_MAX;
        tables.insert(*key, CachedTable { index, expires_us, table: Arc::clone(&table) });
        Ok(table)
    }

    fn for_all(&self) -> Result<Arc<GrantTable>> {
        if self.realm.observes() {
            return Ok(self.realm.grants()?.0);
        }
        let view = self.realm.local_view();
        let state = State::of(self, &view)?;
        state.table_with(state.keys())
    }
}

impl Capsules {
    /// The keys of all links, including guest tokens. Blocks.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub fn link_keys(&self, view: &View) -> Result<BTreeSet<PublicKey>> {
        Ok(State::of(self, view)?.keys())
    }

    /// Replaces a denial that advises a grant for `key` if that is a link's key, for which grants have no effect.
    pub fn reword_for_link(&self, key: &PublicKey, error: Error) -> Error {
        if matches!(
            error.cause,
            Some(Cause::MissingGrant | Cause::PrivateFolder | Cause::OwnersOnly)
        ) && let Ok(records) = self.link_records(&self.realm.local_view())
            && records.by_key.get(key).is_some_and(|link| link.terms.is_some())
        {
            return error.reworded(
                "link: only lets you view what was shared, which may have moved or been removed; ask its sender \
                 for a new one",
            );
        }
        error
    }

    /// Whether `key`, which `stored` names, has a record. A link exists before anyone can grant to its key, so this
    /// reads the state only when the grants have changed.
    fn has_link_record(&self, stored: &Arc<GrantTable>, key: &PublicKey) -> Result<bool> {
        let is_in = |it: &LinkRecords| it.by_key.contains_key(key) || it.unreadable.contains(key);
        if let Some(cached) = self.links.recorded.lock().as_ref()
            && Arc::ptr_eq(&cached.grants, stored)
        {
            return Ok(is_in(&cached.records));
        }
        let records = self.link_records(&self.realm.local_view())?;
        let has_record = is_in(&records);
        *self.links.recorded.lock() = Some(Recorded { grants: Arc::clone(stored), records });
        Ok(has_record)
    }
}

impl<'a> State<'a> {
    pub(super) fn of(capsules: &'a Capsules, view: &'a View) -> Result<Self> {
        let grants = capsules.realm.machine().grants(view);
        let grants = grants.map_err(|halt| Error::internal(format!("grants: {halt}")))?;
        let now_us = capsules.realm.log_time_us();
        Ok(Self { capsules, view, grants, records: capsules.link_records(view)?, now_us })
    }

    pub(super) fn privacy(&self) -> Privacy {
        Privacy::of(&self.grants, self.now_us)
    }

    pub(super) fn index(&self) -> u64 {
        self.view.applied().index
    }

    pub(super) fn terms(&self, key: &PublicKey) -> Option<&Terms> {
        self.records.by_key.get(key)?.terms.as_ref()
    }

    pub(super) fn is_link(&self, key: &PublicKey) -> bool {
        self.terms(key).is_some() || !guest_grants(&self.grants, key).is_empty()
    }

    /// A role's grants cannot be withheld from one of its members, so such a link is refused altogether.
    fn is_link_with_role(&self, key: &PublicKey) -> bool {
        self.terms(key).is_some() && self.grants.roles(key).next().is_some()
    }

    pub(super) fn keys(&self) -> BTreeSet<PublicKey> {
        let tokens = self.grants.with_role(TOKEN_ROLE).into_iter().map(|(_, key)| key);
        tokens.chain(self.records.by_key.keys().copied()).filter(|key| self.is_link(key)).collect()
    }

    /// Whether `key` may read `path`, and either may grant or has `sys/share` there.
    pub(super) fn may_share(&self, key: &PublicKey, path: &str) -> bool {
        let may = |method, path| self.grants.allows(key, &need(method, path), self.now_us);
        let mut grants = self.grants.live_grants(key.into(), self.now_us);
        let is_allowed = grants.any(|(_, it)| names(it, SHARE) && it.covers(&need(SHARE, path)));
        (is_allowed || may("grant", ""))
            && may("get", path)
            && may("list", path)
            && self.grants.names(key, self.now_us)
            && !self.is_link(key)
    }

    /// Whether no grant of `key` hides positions at, above or below `path`.
    pub(super) fn sees_positions(&self, key: &PublicKey, path: &str) -> bool {
        let path = path.as_bytes();
        self.grants.live_grants(key.into(), self.now_us).all(|(_, grant)| {
            let overlaps = is_prefix(&grant.prefix, path) || is_prefix(path, &grant.prefix);
            !overlaps || Positions::of(grant) == Positions::Shown
        })
    }

    pub(super) fn shown(&self, key: &PublicKey) -> Result<Vec<Shown>> {
        if self.is_link_with_role(key) {
            return Ok(Vec::new());
        }
        let link = self.link(key)?;
        let stored = guest_grants(&self.grants, key);
        let mut shown = Vec::new();
        for item in link.items {
            if unless_broken(self.can_show(&item))? != Some(true) {
                continue;
            }
            let guest = stored.iter().find(|guest| item.grant == Some(guest.id));
            let grant = match (&link.terms, guest) {
                (Some(terms), _) => self.grant_of_link(key, terms, &item)?,
                (None, Some(guest)) => self.grant_of_token(key, guest, &item)?,
                (None, None) => None,
            };
            let grant = grant.filter(|grant| grant.is_live(self.now_us));
            shown.extend(grant.map(|grant| Shown { item, grant }));
        }
        Ok(shown)
    }

    fn grant_of_link(&self, key: &PublicKey, terms: &Terms, item: &Item) -> Result<Option<Grant>> {
        let mut grant = terms.grant(key, "get|list", self.prefix(item)?);
        let creator = terms.creator.parse()?;
        if terms.positions && self.sees_positions(&creator, &item.path) {
            Positions::Shown.write_into(&mut grant);
        }
        Ok(self.may_share(&creator, &item.path).then_some(grant))
    }

    fn grant_of_token(
        &self,
        key: &PublicKey,
        guest: &GuestGrant<'_>,
        item: &Item,
    ) -> Result<Option<Grant>> {
        let mut grant = Grant { prefix: self.prefix(item)?.into(), ..guest.grant.clone() };
        if FolderPath::new(guest.path) == FolderPath::new(&item.path) {
            if guest.path.ends_with('/') {
                grant.prefix = guest.path.into();
            }
            let is_granted = self.grants.allows(key, &need("get", &item.path), self.now_us);
            return Ok(is_granted.then_some(grant));
        }
        // The past of the new path belongs to other files.
        grant.method = format!("get|list|{PRESENT}");
        Positions::of(guest.grant).write_into(&mut grant);
        Ok(Some(grant))
    }

    /// Some operations name a folder without its slash, so its grant omits the slash unless that changes its meaning.
    fn prefix<'i>(&self, item: &'i Item) -> Result<&'i str> {
        let Some(bare) = item.path.strip_suffix('/') else { return Ok(&item.path) };
        let means_the_same = !bare.ends_with('/')
            && self.private_folder(bare) == self.private_folder(&item.path)
            && unless_broken(self.id_at(bare, self.index()))?.is_some_and(|id| id.is_none());
        Ok(if means_the_same { bare } else { &item.path })
    }

    /// Reserves the hidden folders, except those that a guest token reads by its other grants.
    fn hidden_from(&self, key: &PublicKey) -> Vec<Grant> {
        let is_token = self.terms(key).is_none();
        let others = without_sharing(Arc::clone(&self.grants), key);
        let is_holder = |hidden: &Grant| {
            let get = need("get", &String::from_utf8_lossy(&hidden.prefix));
            is_token && others.allows(key, &get, self.now_us)
        };
        hidden_folder::reservations(&self.privacy()).filter(|it| !is_holder(it)).collect()
    }

    fn table_with(&self, keys: BTreeSet<PublicKey>) -> Result<Arc<GrantTable>> {
        let mut table = Arc::clone(&self.grants);
        for key in keys {
            Arc::make_mut(&mut table).set_own_grants(key, self.grants_of(&key)?);
        }
        Ok(table)
    }

    /// The grants that `key` has now, with their ids. Those that are not stored have the id 0.
    fn grants_of(&self, key: &PublicKey) -> Result<Vec<(u64, Grant)>> {
        let shown = self.shown(key)?;
        let is_token = self.terms(key).is_none();
        let mut grants = if is_token { other_grants(&self.grants, key) } else { Vec::new() };
        if let Some(terms) = self.terms(key).filter(|_| !shown.is_empty()) {
            grants.extend(terms.selected_in.iter().map(|it| (0, terms.grant(key, BROWSE, it))));
        }
        let paths = Vec::from_iter(shown.iter().map(|shown| shown.item.path.as_str()));
        let browsing = format!("{BROWSE}|{PRESENT}");
        for (_, grant) in grants.iter_mut().filter(|(_, grant)| grant.method == browsing) {
            if !paths.iter().all(|path| grant.covers(&need(BROWSE, path))) {
                grant.prefix = common_folder(&paths).into();
            }
        }
        grants.extend(shown.into_iter().map(|it| (it.item.grant.unwrap_or(0), it.grant)));
        Ok(grants)
    }
}

impl Terms {
    fn grant(&self, key: &PublicKey, methods: &str, prefix: &str) -> Grant {
        Grant {
            subject: format!("key:{key}"),
            program: SYS.into(),
            method: format!("{methods}|{PRESENT}"),
            prefix: prefix.into(),
            exclusive: false,
            expires_us: self.ends_us,
        }
    }
}

/// The innermost folder that contains all `paths`, as the prefix of a grant.
pub fn common_folder<'a>(paths: &[&'a str]) -> &'a str {
    let first = paths.first().copied().unwrap_or_default();
    let mut ends = first.rmatch_indices('/').map(|(at, _)| at);
    let end = ends.find(|end| paths.iter().all(|path| path.starts_with(&first[..=*end])));
    end.filter(|end| *end > 0).map_or("/", |end| &first[..end])
}

#[cfg(test)]
mod tests {
    use super::common_folder;

    #[test]
    fn common_folder_matches_whole_segments() {
        assert_eq!(common_folder(&["/a/b/c"]), "/a/b");
        assert_eq!(common_folder(&["/a/b/c", "/a/bc/d"]), "/a");
        assert_eq!(common_folder(&["/a/b", "/c/"]), "/");
    }
}
