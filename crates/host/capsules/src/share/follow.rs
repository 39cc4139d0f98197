//! Updates links before a write, so that they outlast it.
//!
//! The caller signs the write and the node signs the update, so they cannot be one transaction. The update therefore
//! comes first, and is correct whether or not the write follows.

use super::{
    adopt::guest_grants,
    item::{Identity, Item},
    links::State,
    moves::Move,
    record::Edit,
};
use crate::{
    Capsules, Change, Rule,
    access::{SEAL, may},
    hidden_folder,
    limits::{IDLE_MAX, LINK_BYTES_MAX},
    mount, path,
};
use althing_operations::Context;
use althing_protocol::{Cause, PublicKey, Result, is_prefix};
use althing_realm::{Freshness, kv};
use althing_transforms::Trigger;
use futures::{FutureExt, future::BoxFuture};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// What a change is about to do to files.
#[derive(Default)]
pub(super) struct Plan {
    /// `None` deletes the file.
    writes: BTreeMap<String, Option<Vec<u8>>>,
    moves: Vec<Move>,
}

impl Plan {
    fn of(context: &Context, change: &Change) -> Self {
        let files = change.txn.writes.iter().filter(|(path, _)| !path::is_reserved(path));
        // Otherwise a reader could extend a link by a refused move and a copy.
        let is_allowed =
            |it: &&Move| may(context, "delete", it.source()) || may(context, SEAL, it.source());
        Self {
            writes: files.map(|(path, value)| (path.clone(), value.clone())).collect(),
            moves: change.moves.iter().filter(is_allowed).cloned().collect(),
        }
    }

    fn deletes(&self, path: &str) -> bool {
        self.writes.get(path).is_some_and(Option::is_none)
    }
}

impl Capsules {
    /// Prepares the links that `change` affects. Call this before the change can be committed.
    pub(crate) async fn update_links(
        self: &Arc<Self>,
        context: &Context,
        change: &Change,
    ) -> Result<()> {
        let touched = State::of(self, &self.realm.local_view())?.touched_by(change);
        if touched.is_empty() {
            return Ok(());
        }
        let plan = Arc::new(Plan::of(context, change));
        for key in touched {
            match self.update_link(key, Arc::clone(&plan)).await {
                // Deleting is the remedy for a full disk, so it must work even if that ends a link.
                Err(error) if error.is(Cause::DiskFull) && plan.moves.is_empty() => {}
                updated => updated?,
            }
        }
        Ok(())
    }

    /// Binds the empty shared folders in which the committed `change` has put the first file. Also drops what
    /// it has removed from a mount, which a rollback would otherwise share again.
    pub(crate) async fn bind_links(self: &Arc<Self>, change: &Change) {
        let Ok(records) = self.link_records(&self.realm.local_view()) else { return };
        let is_filled = |item: &Item| {
            item.identity == Identity::Empty
                && change.txn.writes.keys().any(|path| path.starts_with(&item.path))
        };
        let may_have_left_mount = |item: &Item| {
            change.txn.writes.keys().any(|path| item.relies_on(path))
                && mount::is_mounted(&self.realm.local_view(), &item.path).unwrap_or(true)
        };
        for (&key, link) in &records.by_key {
            if link.items.iter().any(|item| is_filled(item) || may_have_left_mount(item)) {
                let bind = move |state: &State<'_>| state.update(&key, &Plan::default());
                if let Err(error) = self.edit_link(key, bind).boxed().await {
                    tracing::warn!(%error, "a link is not updated until the next write to its files");
                }
            }
        }
    }

    /// Boxed, to keep this rare path out of the future of every write.
    pub(super) fn update_link(
        self: &Arc<Self>,
        key: PublicKey,
        plan: Arc<Plan>,
    ) -> BoxFuture<'_, Result<()>> {
        let decide = move |state: &State<'_>| state.update(&key, &plan);
        let update = async move {
            // Most writes to a shared folder need no update, and so need not queue for one.
            let probe = decide.clone();
            let edit = self.inspect(Freshness::Local, move |it, view| probe(&State::of(it, view)?));
            match edit.await? {
                Edit::Keep => Ok(()),
                _ => self.edit_link(key, decide).await,
            }
        };
        update.boxed()
    }
}

impl State<'_> {
    /// The links at whose paths `change` writes. Reads only memory.
    fn touched_by(&self, change: &Change) -> Vec<PublicKey> {
        let is_written = |shared: &str| {
            change.txn.writes.keys().any(|path| is_prefix(shared.as_bytes(), path.as_bytes()))
        };
        let is_touched = |key: &PublicKey| {
            let mut items = self.records.by_key.get(key).into_iter().flat_map(|link| &link.items);
            items.any(|item| is_written(&item.path))
                || guest_grants(&self.grants, key).iter().any(|guest| is_written(guest.path))
        };
        self.keys().into_iter().filter(is_touched).collect()
    }

    fn update(&self, key: &PublicKey, plan: &Plan) -> Result<Edit> {
        if !self.is_link(key) || self.records.unreadable.contains(key) {
            return Ok(Edit::Keep);
        }
        let mut link = self.link(key)?;
        let last_paths = link.last_paths();
        let mut present: Vec<Item> = Vec::new();
        let mut awaited = Vec::new();
        let mut arriving = Vec::new();
        for item in std::mem::take(&mut link.items) {
            let Some(witness) = self.witness(&item)? else {
                if plan.moves.iter().any(|it| it.brings_back(&item)) {
                    arriving.extend(self.arrival(&item, item.path.clone(), plan)?);
                }
                awaited.extend(self.is_awaited(&item).then_some(item));
                continue;
            };
            let is_same = |it: &Item| it.path == item.path && it.grant == item.grant;
            if let Some(at) = present.iter().position(is_same) {
                // The remaining item takes over this witness, since its own may be about to leave.
                present[at] = self.renewed(present[at].clone(), &witness, true, plan)?;
                continue;
            }
            let loses_witness = if self.is_mounted(&item.path)? {
                // In a mount, overwriting a witness loses it too.
                plan.writes.keys().any(|path| *path == witness || item.relies_on(path))
            } else {
                plan.deletes(&witness)
            };
            if item.is_folder() && loses_witness {
                // The change may rename all files within the folder.
                arriving.extend(self.arrival(&item, item.path.clone(), plan)?);
            }
            if !item.is_folder()
                && let Some(Some(value)) = plan.writes.get(&item.path)
                && self.is_put_again(&item.path, value)?
            {
                arriving.extend(self.arrival(&item, item.path.clone(), plan)?);
            }
            for to in plan.moves.iter().filter_map(|it| it.destination(&item, self.terms(key))) {
                if self.may_follow(&item, &to)? {
                    arriving.extend(self.arrival(&item, to, plan)?);
                }
            }
            present.push(self.renewed(item, &witness, loses_witness, plan)?);
        }
        // Another write at the destination of a failed move must not complete that move.
        awaited.retain(|item: &Item| {
            item.identity == Identity::Empty
                || present.iter().any(|it| it.path == item.path)
                || !plan.writes.keys().any(|path| is_prefix(item.path.as_bytes(), path.as_bytes()))
        });
        link.items = [present, arriving, awaited].concat();
        while link.bytes() > LINK_BYTES_MAX {
            link.items.pop();
        }
        link.former_paths = if link.items.is_empty() { last_paths } else { BTreeSet::new() };
        let is_unchanged = self.records.by_key.get(key) == Some(&link);
        Ok(if is_unchanged { Edit::Keep } else { Edit::Write(link) })
    }

    /// Whether an item without a witness may still get one.
    fn is_awaited(&self, item: &Item) -> bool {
        match item.identity {
            Identity::Empty => true,
            Identity::Arriving { announced_us, .. } => {
                u128::from(self.now_us.saturating_sub(announced_us)) < IDLE_MAX.as_micros()
            }
            Identity::File { .. } | Identity::Folder { .. } | Identity::MountedFolder { .. } => {
                false
            }
        }
    }

    /// Notes that `item` is at its path now. All current files of a folder can then be its witnesses.
    fn renewed(&self, item: Item, witness: &str, loses_witness: bool, plan: &Plan) -> Result<Item> {
        let seen = self.index();
        let identity = match item.identity {
            Identity::File { .. } => return Ok(item),
            Identity::Folder { .. } | Identity::MountedFolder { .. } if !loses_witness => {
                return Ok(item);
            }
            Identity::Arriving { id, .. } if !item.is_folder() => Identity::File { id, seen },
            _ if self.is_mounted(&item.path)? => {
                self.mounted_folder(&item.path, witness, |path| !plan.writes.contains_key(path))?
            }
            _ => Identity::Folder { seen },
        };
        Ok(Item { identity, ..item })
    }

    /// A link ends rather than enter a private folder, escape a redaction, or gain the files of another folder.
    fn may_follow(&self, item: &Item, to: &str) -> Result<bool> {
        let privacy = self.private_folder(to);
        let hides = (privacy.is_some() && privacy != self.private_folder(&item.path))
            || hidden_folder::is_entered(&self.privacy(), &item.path, to);
        let reveals = self.would_reveal(&item.path, to)? || self.covers_snapshots(to)?;
        let merges = item.is_folder() && self.has_keys_below(to)?;
        Ok(!(self.is_hidden(item) || hides || reveals || merges))
    }

    /// Whether a transform or a private subfolder conceals something at `from`, but would not at `to`.
    fn would_reveal(&self, from: &str, to: &str) -> Result<bool> {
        let mut parts = vec![String::new()];
        if from.ends_with('/') {
            if self.would_reveal_hidden(from, to)? {
                return Ok(true);
            }
            let policies = kv::below(self.view, &format!("{}{from}", path::POLICIES))?;
            parts.extend(policies.into_iter().map(|(part, _)| part));
            let reserved = self.grants.exclusive_grants(self.now_us);
            let reserved = reserved.filter_map(|it| it.prefix.strip_prefix(from.as_bytes()));
            parts.extend(reserved.map(|part| String::from_utf8_lossy(part).into_owned()));
        }
        for part in parts {
            let is_private =
                |top| self.private_folder(&format!("{top}{part}")) != self.private_folder(top);
            let transforms = |top| {
                Rule::of(self.view, &format!("{top}{part}"))
                    .map(|it| it.transforms(Trigger::OnRead))
            };
            let before = transforms(from)?;
            let is_redaction_lost = !before.is_empty() && before != transforms(to)?;
            if is_redaction_lost || (is_private(from) && !is_private(to)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the folder `from` has hidden files, which would be in an ordinary subfolder at `to`.
    fn would_reveal_hidden(&self, from: &str, to: &str) -> Result<bool> {
        let [old, new] = [from, to]
            .map(|top| format!("{}{}", top.trim_end_matches('/'), hidden_folder::SEGMENT));
        Ok(hidden_folder::is_entered(&self.privacy(), &new, &old) && self.has_keys_below(&old)?)
    }

    /// Returns `item` at `path`, identified by the first file that `plan` writes there.
    fn arrival(&self, item: &Item, path: String, plan: &Plan) -> Result<Option<Item>> {
        for (file, value) in &plan.writes {
            let is_there = if item.is_folder() { file.starts_with(&path) } else { *file == path };
            if is_there
                && self.private_folder(file) == self.private_folder(&path)
                && let Some(value) = value
                && let Some(id) = self.id_in(file, value)?
            {
                let identity =
                    Identity::Arriving { file: file.clone(), id, announced_us: self.now_us };
                return Ok(Some(Item { path, identity, ..item.clone() }));
            }
        }
        Ok(None)
    }
}
