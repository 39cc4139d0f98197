//! Gives the versions and the ties that earlier releases stored their [file ids](crate::identity), once.
//!
//! Those releases linked each version to the capsule that replaced it, and noted ties by capsule. Nodes may not write the
//! paths of present files, so those keep their derived ids, and everything else is made to point to them.
//!
//! Each step can be repeated, on any member. Nothing else knows the old forms.

use crate::{
    Change, Found,
    derive::{FACTS, split_fact_key},
    identity::{COPIES_SEARCHED_MAX, FileId},
    moves::{
        Kinship, hides,
        ties::{Note, Noted},
    },
    record::Record,
    records::{Path, Records},
    saves::SAVE_US_MAX,
    trash::{self, Fate, Position, Trash, Version},
};
use althing_context::json;
use althing_keys::Keys;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, View, access::Privacy, kv};
use futures::FutureExt;
use serde::Deserialize;
use std::{
    collections::{HashMap, HashSet},
    ops::ControlFlow,
    sync::Arc,
};
use uuid::Uuid;

/// Exists once the migration has ended. A restored backup from before lacks it again.
const DONE: &str = "/.althing/nodes/file-ids";
/// Followed by `NOTED/HEIR`: a companion's capsule, and that of a later version.
const HEIRS: &str = "/.althing/nodes/companion-heirs/";
/// The facts that hold the ties of a photo.
const TIES: &str = "companions/";
/// The facts that lead from a companion to the capsules under which it was noted.
const NOTED_AS: &str = "noted-as/";
/// Members that migrate at the same time get in each other's way.
const ATTEMPTS: usize = 5;

#[derive(Default, Deserialize)]
struct OldDetails {
    id: Uuid,
    /// The capsules that the file had before policies rewrote it.
    #[serde(default)]
    earlier_ids: Vec<Uuid>,
    origin: Option<OldOrigin>,
}

#[derive(Deserialize)]
struct OldOrigin {
    replaced_by: Option<Uuid>,
}

#[derive(Deserialize)]
struct OldTie {
    photo: OldFile,
    companions: Vec<OldFile>,
}

#[derive(Deserialize)]
struct OldFile {
    path: String,
    id: Uuid,
    kinship: Option<Kinship>,
}

/// A present file or a version, whose file is known.
#[derive(Clone)]
struct Stop {
    file: FileId,
    capsule: Uuid,
    path: Path,
    modified_us: u64,
    /// Where the file is, or was last.
    end: Path,
}

impl From<Found> for Stop {
    fn from(found: Found) -> Self {
        let (path, details) = (Path::from(&*found.path), &found.record.details);
        let (capsule, modified_us) = (details.id, details.modified_us);
        Self { file: found.file(), capsule, modified_us, end: Arc::clone(&path), path }
    }
}

/// One write of the migration.
enum Step {
    /// `hidden_at` is set if a member of the earlier release hid the file, and one of this release filled the trash.
    Identify {
        position: Position,
        file: FileId,
        hidden_at: Option<Path>,
    },
    Tie(Box<Note>),
    Delete(String),
}

impl Trash {
    /// Waits until the migration has ended. `thing` is what needs it.
    ///
    /// # Errors
    /// `conflict` while a member of the earlier release may still write the old forms.
    pub(crate) async fn require_migration(self: &Arc<Self>, thing: &str) -> Result<()> {
        if self.is_migrated(Freshness::Local).await? {
            return Ok(());
        }
        self.records.realm.check_upgraded(thing)?;
        let this = Arc::clone(self);
        // Runs as a task, so that it goes on if the client gives up.
        self.records.tasks.spawn(async move { this.migrate().await }.boxed()).await
    }

    /// A realm without keys has never had a file.
    async fn is_migrated(&self, read: Freshness) -> Result<bool> {
        let is_done = self.records.inspect(read, |records, view| {
            Ok(kv::revision(view, DONE)? > 0 || records.keyring.get(view)?.is_none())
        });
        is_done.await
    }

    async fn migrate(self: &Arc<Self>) -> Result<()> {
        let _alone = self.migrating.lock().await;
        let mut attempts = 1..ATTEMPTS;
        while !self.is_migrated(Freshness::Linearizable).await? {
            match self.try_migrating().await {
                Err(error) if error.kind == Kind::Conflict && attempts.next().is_some() => {}
                ended => return ended,
            }
        }
        Ok(())
    }

    async fn try_migrating(self: &Arc<Self>) -> Result<()> {
        self.catch_up(Freshness::Linearizable).await?;
        let mut steps = self.records.inspect(Freshness::Local, plan).await?;
        // They are taken from the end.
        steps.reverse();
        self.commit_in_steps(steps, Self::migrate_some).await?;
        self.records.commit(Change::default().put(DONE, Vec::new())).await?;
        self.records.catch_up(Freshness::Linearizable).await
    }

    /// Fills one transaction, and removes its steps from `pending`. Blocks.
    fn migrate_some(&self, view: &View, pending: &mut Vec<Step>) -> Result<Change> {
        let mut change = Change::default();
        let keys = self.records.keyring.get(view)?;
        while !change.is_full()
            && let Some(step) = pending.pop()
        {
            let Some(keys) = &keys else { continue };
            change = change.and(step.change(view, keys)?);
        }
        Ok(change)
    }
}

impl Step {
    /// Blocks.
    fn change(self, view: &View, keys: &Keys) -> Result<Change> {
        match self {
            Self::Identify { position, file, hidden_at } => {
                let Some(mut record) = trash::record(view, keys, position)? else {
                    return Ok(Change::default());
                };
                record.details.identity.get_or_insert_with(|| file.into());
                if let Some((origin, path)) = record.details.origin.as_mut().zip(hidden_at) {
                    origin.hide(&path, true);
                }
                position.rewrite(view, keys, &record)
            }
            Self::Tie(note) => note.store(view, keys),
            Self::Delete(key) => Ok(Change::default().delete(&key)),
        }
    }
}

/// Returns the steps in the order in which they must be taken. Blocks.
fn plan(records: &Records, view: &View) -> Result<Vec<Step>> {
    let Some(keys) = records.keyring.get(view)? else { return Ok(Vec::new()) };
    let mut survey = Survey {
        records,
        view,
        keys: &keys,
        privacy: records.realm.privacy()?,
        rewritten: HashMap::new(),
        by_capsule: HashMap::new(),
        by_path: HashMap::new(),
    };
    let mut steps = survey.identify_versions()?;
    steps.extend(survey.convert_ties()?);
    Ok(steps)
}

struct Survey<'a> {
    records: &'a Records,
    view: &'a View,
    keys: &'a Keys,
    privacy: Privacy,
    /// The capsule that a policy has made of each capsule.
    rewritten: HashMap<Uuid, Uuid>,
    /// The versions that are identified so far, newest first.
    by_capsule: HashMap<Uuid, Vec<Stop>>,
    /// The oldest of them at each path.
    by_path: HashMap<Path, Stop>,
}

/// All of these block.
impl Survey<'_> {
    /// Goes from the newest version to the oldest, so that each can take the id of what came after it.
    fn identify_versions(&mut self) -> Result<Vec<Step>> {
        let mut steps = Vec::new();
        let versions =
            Vec::from_iter(self.records.index().trash.oldest_first().filter(Version::is_file));
        if versions.iter().any(|version| version.stored_file.is_none()) {
            kv::each(self.view, "/", None, |key, stored| {
                self.read(&key, &stored.value);
                Ok(ControlFlow::Continue(()))
            })?;
        }
        for version in versions.into_iter().rev() {
            let Version { position, id: capsule, modified_us, .. } = version;
            let next = match version.stored_file {
                Some(_) => None,
                None => self.successor(&version)?,
            };
            let own_end = version.clone().hidden_at().map_or(Arc::clone(&version.path), Path::from);
            let (file, end) = next.map_or((version.file(), own_end), |next| (next.file, next.end));
            let is_exposed = !version.is_hidden() && hides(&self.privacy, &version.path, &end);
            if file != version.file() {
                let hidden_at = is_exposed.then(|| Arc::clone(&end));
                steps.push(Step::Identify { position, file, hidden_at });
            }
            let stop = Stop { file, capsule, path: version.path, modified_us, end };
            self.by_capsule.entry(capsule).or_default().push(stop.clone());
            self.by_path.insert(Arc::clone(&stop.path), stop);
        }
        Ok(steps)
    }

    /// Opens a record in its old form, and notes what a policy made it from.
    fn read(&mut self, seal: &[u8], value: &[u8]) -> OldDetails {
        let opened = Record::open_as::<OldDetails>(self.keys, seal, value).ok().flatten();
        let details = opened.map(|(_, details)| details).unwrap_or_default();
        self.rewritten.extend(details.earlier_ids.iter().map(|earlier| (*earlier, details.id)));
        details
    }

    /// What became of the file of `version`.
    fn successor(&mut self, version: &Version) -> Result<Option<Stop>> {
        let Some(stored) = kv::get(self.view, &version.position.key())? else { return Ok(None) };
        let old = self.read(version.position.seal().as_bytes(), &stored.value);
        let replacement = old.origin.and_then(|origin| origin.replaced_by);
        if let Some(next) = replacement.and_then(|id| self.nearest_with(id, &version.path)) {
            return Ok(Some(next));
        }
        let at_path =
            self.by_path.get(&version.path).cloned().or_else(|| self.present(&version.path));
        // Editors also save by deleting, which the times give away.
        let saved = at_path.filter(|next| {
            version.fate == Some(Fate::Overwritten)
                || next.capsule == version.id
                || version.dropped_us.abs_diff(next.modified_us) < SAVE_US_MAX
        });
        if saved.is_some() || version.fate == Some(Fate::Overwritten) {
            return Ok(saved);
        }
        // A copy and a delete are a move.
        let copies = [version.id].into_iter().chain(self.rewritten.get(&version.id).copied());
        Ok(copies.filter_map(|id| self.nearest_with(id, &version.path)).next())
    }

    fn present(&self, path: &str) -> Option<Stop> {
        self.records.find(self.view, path).ok()?.map(Stop::from)
    }

    /// The identified versions and the present files that are the capsule `id`, oldest first.
    fn all_with(&self, id: Uuid) -> Vec<Stop> {
        let versions = self.by_capsule.get(&id).into_iter().flatten().rev().cloned();
        let paths = self.records.index().paths_of(id);
        let present = paths.iter().take(COPIES_SEARCHED_MAX).filter_map(|path| self.present(path));
        versions.take(COPIES_SEARCHED_MAX).chain(present).collect()
    }

    /// Of several copies, the one at `path` is the file itself, and a private one is the least likely to be.
    fn nearest_with(&self, id: Uuid, path: &str) -> Option<Stop> {
        let rank = |stop: &Stop| (*stop.path != *path, hides(&self.privacy, path, &stop.end));
        self.all_with(id).into_iter().min_by_key(rank)
    }

    /// The old keys go last, so that an interrupted migration finds them all again.
    fn convert_ties(&self) -> Result<Vec<Step>> {
        let (mut notes, mut old_keys) = (Vec::new(), Vec::new());
        kv::each(self.view, FACTS, None, |key, stored| {
            let key = String::from_utf8_lossy(&key);
            let Some((photo, name)) = split_fact_key(&key) else {
                return Ok(ControlFlow::Continue(()));
            };
            if name.starts_with(TIES)
                && let Ok(Some(plain)) = self.keys.unseal(key.as_bytes(), &stored.value)
                && let Ok(tie) = json::decode(TIES, &plain)
            {
                notes.extend(self.notes(photo, &tie)?);
            }
            if name.starts_with(TIES) || name.starts_with(NOTED_AS) {
                old_keys.push(key.into_owned());
            }
            Ok(ControlFlow::Continue(()))
        })?;
        old_keys
            .extend(kv::below(self.view, HEIRS)?.iter().map(|(name, _)| format!("{HEIRS}{name}")));
        // Of two notes on the same files in one transaction, the later one wins.
        notes.sort_by_key(|note| note.kinship);
        let ties = notes.into_iter().map(|note| Step::Tie(Box::new(note)));
        Ok(ties.chain(old_keys.into_iter().map(Step::Delete)).collect())
    }

    /// A tie counted for all copies of the capsule `photo`, and for all later versions of each companion.
    fn notes(&self, photo: Uuid, tie: &OldTie) -> Result<Vec<Note>> {
        let noted = |old: &OldFile, file| Noted { file, path: old.path.clone(), capsule: old.id };
        let photos = self.files_with([photo]);
        let mut notes = Vec::new();
        for old in &tie.companions {
            let heirs = kv::below(self.view, &format!("{HEIRS}{}/", old.id))?;
            let heirs = heirs.iter().filter_map(|(id, _)| Uuid::try_parse(id).ok());
            let files = match self.present(&old.path).filter(|it| it.capsule == old.id) {
                Some(unchanged) => HashSet::from([unchanged.file]),
                None => self.files_with(heirs.chain([old.id])),
            };
            for file in files {
                notes.extend(photos.iter().map(|photo| Note {
                    photo: noted(&tie.photo, *photo),
                    companion: noted(old, file),
                    kinship: old.kinship,
                }));
            }
        }
        Ok(notes)
    }

    fn files_with(&self, capsules: impl IntoIterator<Item = Uuid>) -> HashSet<FileId> {
        capsules.into_iter().flat_map(|id| self.all_with(id)).map(|stop| stop.file).collect()
    }
}
