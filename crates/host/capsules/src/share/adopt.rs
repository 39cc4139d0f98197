//! Treats guest tokens as links. Their stored grants name paths, not files.
//!
//! Each grant is bound to what is at its path. The binding is recorded before the first write there.

use super::{
    BROWSE, NO_POSITIONS, POSITIONS,
    item::Item,
    links::State,
    mounted::unless_broken,
    names,
    record::{Edit, LinkRecord},
};
use crate::Capsules;
use althing_protocol::{PublicKey, Result, SYS, grant::PRESENT, v1::Grant};
use althing_realm::{Freshness, GrantTable, kv};
use std::sync::Arc;

const OPTIONS: [&str; 3] = [PRESENT, POSITIONS, NO_POSITIONS];

/// A stored grant of a guest token.
pub(super) struct GuestGrant<'a> {
    pub(super) id: u64,
    pub(super) path: &'a str,
    pub(super) grant: &'a Grant,
}

/// Returns the grants by which the token `key` shares files: those that only read, and have a link's options.
pub(super) fn guest_grants<'a>(table: &'a GrantTable, key: &PublicKey) -> Vec<GuestGrant<'a>> {
    if table.token_name(key).is_none() {
        return Vec::new();
    }
    // A stored grant for `--only` with `--positions` may have no option, and is then recognised by this one.
    let browses = table.own_grants(key).any(|(_, grant)| names(grant, BROWSE));
    let of_guest = |(id, grant): (u64, &'a Grant)| {
        let options = grant.method.strip_prefix("get|list")?;
        let is_marked = match options.strip_prefix('|') {
            Some(options) => options.split('|').all(|word| OPTIONS.contains(&word)),
            None => options.is_empty() && browses,
        };
        let path = str::from_utf8(&grant.prefix).ok()?;
        let is_of_files = grant.program == SYS && path.starts_with('/') && path != "/";
        (is_marked && is_of_files && !grant.exclusive).then_some(GuestGrant { id, path, grant })
    };
    table.own_grants(key).filter_map(of_guest).collect()
}

impl GuestGrant<'_> {
    fn bind(&self, item: Item) -> Item {
        Item { shared_at: GrantTable::index_of(self.id), grant: Some(self.id), ..item }
    }

    fn empty_folder(&self) -> Item {
        self.bind(Item::empty_folder(self.path, 0))
    }
}

impl State<'_> {
    /// The record of `key`, completed with the grants that it does not account for yet.
    pub(super) fn link(&self, key: &PublicKey) -> Result<LinkRecord> {
        let mut link = self.records.by_key.get(key).cloned().unwrap_or_default();
        if self.records.unreadable.contains(key) {
            return Ok(link);
        }
        for guest in guest_grants(&self.grants, key) {
            if !link.adopted.contains(&guest.id)
                && let Some(item) = unless_broken(self.item_of(&guest))?
            {
                link.adopted.insert(guest.id);
                link.items.extend(item);
            }
        }
        Ok(link)
    }

    fn unbound_in_mounts(&self) -> Result<Vec<PublicKey>> {
        let mut unbound = Vec::new();
        for key in self.keys() {
            let link = self.records.by_key.get(&key);
            for guest in guest_grants(&self.grants, &key) {
                let is_bound = link.is_some_and(|link| link.adopted.contains(&guest.id));
                if !is_bound && self.is_mounted(guest.path)? {
                    unbound.push(key);
                    break;
                }
            }
        }
        Ok(unbound)
    }

    fn item_of(&self, guest: &GuestGrant<'_>) -> Result<Option<Item>> {
        if let Some(item) = self.item_at(guest.path)? {
            let item = guest.bind(item);
            let is_same = item.is_folder()
                || self.file_at(&item.path)?.is_some_and(|file| file.modified <= item.shared_at);
            return Ok(is_same.then_some(item));
        }
        // The page, whose grants have `present`, shared what existed. So if nothing is there, it has moved or is gone.
        let awaits_files = !names(guest.grant, PRESENT)
            || kv::get(self.view, guest.path)?.is_some()
            || self.has_keys_below(guest.path)?;
        Ok(awaits_files.then(|| guest.empty_folder()))
    }
}

impl Capsules {
    /// Binds the guest tokens in mounts without waiting for a write, because a rollback or a clone replaces files
    /// without one.
    pub(crate) async fn adopt_mounted_guests(self: Arc<Self>) -> Result<()> {
        let unbound =
            self.inspect(Freshness::Local, |this, view| State::of(this, view)?.unbound_in_mounts());
        for key in unbound.await? {
            self.update_link(key, Arc::default()).await?;
        }
        Ok(())
    }

    /// Binds the grants of the guest token `key`, which was just created, to its files.
    ///
    /// # Errors
    /// When the record cannot be written.
    pub async fn adopt_guest(self: &Arc<Self>, key: PublicKey) -> Result<()> {
        let adopt = move |state: &State<'_>| {
            let mut link = state.link(&key)?;
            for guest in guest_grants(&state.grants, &key) {
                if link.adopted.contains(&guest.id)
                    && link.items.iter().all(|item| item.grant != Some(guest.id))
                {
                    link.items.push(guest.empty_folder());
                }
            }
            Ok(Edit::Write(link))
        };
        self.edit_link(key, adopt).await
    }
}
