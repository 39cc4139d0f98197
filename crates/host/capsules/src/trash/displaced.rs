//! Finds the document that a program has deleted in the middle of a save.

use super::{
    Disposable, Fate, Filter, Origin, Trash, Version,
    undelete::{LeftoverKeys, take_out},
};
use crate::{
    Capsules, Change, access::may, attached, correction::is_media, mount, saves::SAVE_US_MAX,
    share::Move, target::Target,
};
use althing_media_kinds::litter::editor_backup;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use futures::FutureExt;
use std::sync::Arc;
use uuid::Uuid;

/// What is about to take a vacant path.
pub enum Successor {
    /// The temporary file at this path.
    Draft(String),
    /// The body of a put.
    Put,
}

/// A file that shows that a save was under way.
enum Trace {
    /// The new content, which has existed since this log index.
    Draft { created: u64 },
    /// The capsule that was set aside.
    Backup { id: Uuid },
}

impl Trace {
    fn explains(&self, deleted: &Version) -> bool {
        match self {
            Self::Draft { created } => *created < deleted.position.index,
            Self::Backup { id } => *id == deleted.id,
        }
    }
}

impl Capsules {
    /// Returns the change that brings back the document that has just left `path`, with its entry and its links, if a save
    /// was under way by then. Starts from the local state, so that an ordinary put waits for no other member.
    pub async fn displaced(
        self: &Arc<Self>,
        context: &Context,
        path: &str,
        successor: Successor,
    ) -> Result<Option<Change>> {
        let vacant = path.to_owned();
        let trace =
            self.inspect(Freshness::Local, move |it, view| it.trace(view, &vacant, &successor));
        match trace.await? {
            // Boxed, to keep this rare path out of the future of every put.
            Some(trace) if may(context, "get", path) && self.realm.is_upgraded()? => {
                self.displaced_by(context, path, trace).boxed().await
            }
            _ => Ok(None),
        }
    }

    /// Blocks.
    fn trace(&self, view: &View, path: &str, successor: &Successor) -> Result<Option<Trace>> {
        let beside = match successor {
            Successor::Draft(draft) => draft.clone(),
            Successor::Put => editor_backup(path),
        };
        let Some(stored) = kv::get(view, &beside)? else { return Ok(None) };
        if kv::revision(view, path)? > 0 || mount::is_mounted(view, path)? {
            return Ok(None);
        }
        let Some(found) = self.find(view, &beside)? else { return Ok(None) };
        let details = found.record.details;
        let now_us = self.realm.log_time_us();
        if details.disposable.is_some_and(|mark| mark.is_duplicate(&beside, now_us)) {
            return Ok(Some(Trace::Backup { id: details.id }));
        }
        let is_draft = matches!(successor, Successor::Draft(_))
            && now_us.saturating_sub(details.modified_us) < SAVE_US_MAX;
        Ok(is_draft.then_some(Trace::Draft { created: stored.create }))
    }

    async fn displaced_by(
        &self,
        context: &Context,
        path: &str,
        trace: Trace,
    ) -> Result<Option<Change>> {
        let target = self.target(context, path, false).await?;
        self.trash.catch_up(Freshness::Linearizable).await?;
        let check = self.trash.read_check(context, "get", path).await?;
        let filter = Filter { path: path.to_owned(), exact: true, after: None };
        let found = self.records.inspect_with(&self.trash, Freshness::Local, move |trash, view| {
            let now_us = trash.records.realm.log_time_us();
            let newest = trash.restorable(view, &filter, None, &check)?.next();
            let deleted = newest.map(|(_, version)| version).filter(|version| {
                version.fate != Some(Fate::Overwritten)
                    && now_us.saturating_sub(version.dropped_us) < SAVE_US_MAX
                    && trace.explains(version)
            });
            deleted.map(|version| trash.reinstate(view, &target, &version)).transpose()
        });
        let Some((displaced, sources)) = found.await? else { return Ok(None) };
        self.trash.check_still_in_trash(sources).await?;
        Ok(Some(displaced))
    }
}

impl Trash {
    /// Prepares the return of `version`, which also stays in the trash. Returns the versions that it copies. Blocks.
    fn reinstate(
        &self,
        view: &View,
        target: &Target,
        version: &Version,
    ) -> Result<(Change, Vec<Version>)> {
        let path = target.path.to_string();
        let (mut file, Origin { create: created, .. }) = take_out(view, &target.keys, version)?;
        let until_us = version.until_us.min(version.dropped_us.saturating_add(SAVE_US_MAX));
        file.details.disposable = Some(Disposable::Duplicate { path: path.clone(), until_us });

        let restored = self.restore(view, &target.keys, version, LeftoverKeys::Restore)?;
        let mut restoration = restored.change.and(target.write(&file)?).expect(&path, Some(0));
        let head = restoration.txn.writes.get(&attached::key(&path, attached::HEAD));
        if head.is_none_or(Option::is_none) {
            let id = attached::entry_id(&self.records.realm, &path, created);
            restoration = restoration.and(attached::bare_entry(&target.keys, &path, id)?);
        }
        if !is_media(&path, &file.details) {
            restoration.moves.push(Move::Return { path, id: version.id, created });
        }
        Ok((restoration, restored.sources))
    }
}
