//! Tracks the version of a program's data, and decides when `migrate` runs.
//!
//! Migrations only go forward. Once one has run, no earlier version becomes active again: its code would write values in
//! the old format beside the converted ones, and no later migration could tell them apart.

pub(crate) mod guard;
mod retention;

pub(crate) use retention::Retention;

use crate::{
    Fault, Halt, Machine,
    grants::{Read, decode_stored},
    keyspace,
};
use althing_protocol::{Error, Result, limits, v1};
use althing_state::{Key, Scope, View};
use prost::Message;

/// The first semantics version that tracks data versions. Earlier ones migrate whenever the component changes.
pub(crate) const SINCE: u32 = 3;

/// The versions that a program's data has had, oldest first. Those after the active one were rolled back.
#[derive(Clone, Message)]
pub(crate) struct History {
    #[prost(message, repeated, tag = "1")]
    versions: Vec<DataVersion>,
}

/// A version of a program's data, and how the data reached it.
#[derive(Clone, PartialEq, Message)]
pub struct DataVersion {
    /// The version in the manifest.
    #[prost(string, tag = "1")]
    pub version: String,
    /// The entry in which the data advanced to this version.
    #[prost(uint64, tag = "2")]
    pub index: u64,
    /// The previous version, if it is known.
    #[prost(string, optional, tag = "3")]
    pub from: Option<String>,
    /// Whether `migrate` is known to have run.
    #[prost(bool, tag = "4")]
    pub migrated: bool,
    /// The components that ran as this version before semantics 3. Any of them may have migrated the data.
    #[prost(bytes = "vec", repeated, tag = "5")]
    untracked: Vec<Vec<u8>>,
}

/// What an activation means for the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// Another build of the active version.
    Rebuild,
    /// Back to an earlier version.
    Return,
    /// On to a new version, or to one that was rolled back. Only this change runs `migrate`.
    Advance,
}

pub(crate) fn key(program: &str) -> Key {
    Key::new(keyspace::DATA_VERSIONS, program.as_bytes())
}

pub(crate) fn version_of(image: &v1::ImageInfo) -> &str {
    image.manifest.as_ref().map_or("", |manifest| &manifest.version)
}

impl History {
    /// Returns the stored history. A program has one from its first activation under semantics 3.
    pub(crate) fn find(state: &impl Read, program: &str) -> Result<Option<Self>, Halt> {
        state.read(&key(program))?.map(|bytes| decode_stored("data versions", &bytes)).transpose()
    }

    /// Returns the stored history, or else the one that the kept images imply.
    pub(crate) fn of(state: &impl Read, info: &v1::ProgramInfo) -> Result<Self, Halt> {
        Ok(Self::find(state, &info.program)?.unwrap_or_else(|| Self::inferred(info)))
    }

    fn inferred(info: &v1::ProgramInfo) -> Self {
        let mut history = Self::default();
        for image in info.versions.iter().rev().chain(&info.active) {
            let known = history.position(image).map(|at| history.versions.remove(at));
            let mut entry = known.unwrap_or_default();
            version_of(image).clone_into(&mut entry.version);
            entry.index = image.activated;
            entry.untracked.push(image.image.clone());
            history.versions.push(entry);
        }
        history
    }

    pub(crate) fn save(&self, scope: &mut Scope, program: &str) -> Result<(), Fault> {
        Ok(scope.put(key(program), self.encode_to_vec())?)
    }

    fn position(&self, image: &v1::ImageInfo) -> Option<usize> {
        self.versions.iter().position(|entry| entry.version == version_of(image))
    }

    fn entry(&self, image: &v1::ImageInfo) -> Option<&DataVersion> {
        self.position(image).map(|at| &self.versions[at])
    }

    /// The versions that came after that of `image`.
    fn later_than(&self, image: &v1::ImageInfo) -> &[DataVersion] {
        self.position(image).map_or(&[], |at| &self.versions[at + 1..])
    }

    /// The versions that the data reached after an actor's `step`.
    fn after_step(&self, step: &v1::ActorStep) -> impl Iterator<Item = &DataVersion> {
        self.versions.iter().filter(|entry| entry.index > step.index)
    }

    pub(crate) fn change(&self, active: &v1::ImageInfo, next: &v1::ImageInfo) -> Change {
        if version_of(active) == version_of(next) {
            Change::Rebuild
        } else if self.later_than(next).iter().any(|entry| entry.version == version_of(active)) {
            Change::Return
        } else {
            Change::Advance
        }
    }

    /// Rejects an image whose version predates a migration.
    pub(crate) fn check_image(&self, program: &str, next: &v1::ImageInfo) -> Result<()> {
        let migration = self.later_than(next).iter().rfind(|entry| entry.migrated);
        migration.map_or(Ok(()), |migration| Err(outdated_image(program, next, migration)))
    }

    /// Rejects restoring an actor's state from before a migration, which nothing would convert.
    pub(crate) fn check_step(&self, actor: &str, step: &v1::ActorStep) -> Result<()> {
        let migration = self.after_step(step).filter(|entry| entry.migrated).last();
        migration.map_or(Ok(()), |migration| Err(outdated_step(actor, step, migration)))
    }

    /// Records that `next` replaces `active` in entry `index`.
    pub(crate) fn record(
        &mut self,
        active: Option<&v1::ImageInfo>,
        next: &v1::ImageInfo,
        index: u64,
        has_migration: bool,
    ) {
        if active.is_some_and(|active| self.change(active, next) != Change::Advance) {
            return;
        }
        let known = self.position(next);
        let entry = DataVersion {
            version: version_of(next).to_owned(),
            index,
            from: active.map(|active| version_of(active).to_owned()),
            migrated: has_migration && active.is_some(),
            untracked: known.map(|at| self.versions.remove(at).untracked).unwrap_or_default(),
        };
        let at = if entry.migrated {
            // Versions that were rolled back have the old format too.
            self.versions.len()
        } else {
            known.or_else(|| Some(self.position(active?)? + 1)).unwrap_or(0)
        };
        self.versions.insert(at, entry);
        if self.versions.len() > limits::DATA_VERSIONS_MAX {
            self.versions.remove(0);
        }
    }
}

impl Machine {
    /// Returns the version of a program's data. `None` until the program is activated under semantics 3.
    pub fn data_version(
        &self,
        view: &View,
        info: &v1::ProgramInfo,
    ) -> Result<Option<DataVersion>, Halt> {
        let history = History::find(view, &info.program)?;
        Ok(history.and_then(|history| history.entry(info.active.as_ref()?).cloned()))
    }
}

fn outdated_image(program: &str, image: &v1::ImageInfo, migration: &DataVersion) -> Error {
    Error::conflict(format!(
        "program {program}: its data was migrated to version {} in entry {}, so version {} may misread \
         it; deploy a fix as a new version, or, only if the old code has no `migrate` and can use the \
         data as it is, run `althing rollback {program} --as NEW_VERSION`",
        migration.version,
        migration.index,
        version_of(image)
    ))
}

fn outdated_step(actor: &str, step: &v1::ActorStep, migration: &DataVersion) -> Error {
    Error::conflict(format!(
        "step {} of actor {actor}: its state predates the migration to version {} in entry {}; choose a \
         later step from `althing actor history {actor}`",
        step.step, migration.version, migration.index
    ))
}
