//! Compares a file's ancestor folders with those at upload time. If a disk is unmounted, its path refers to a different
//! folder.

use super::plan::Plan;
use crate::guard;
use std::{
    collections::{BTreeMap, HashMap},
    path::{Path, PathBuf},
};

/// Maximum number of ancestor folders recorded per file, counted from the root.
const DEPTH_MAX: usize = 16;

/// Returns the space-separated identities of the ancestor folders of `file`. Blocks.
pub(super) fn mark(root: &Path, file: &Path) -> String {
    Vec::from_iter(above(root, file).map_while(guard::identity)).join(" ")
}

fn above<'a>(root: &Path, file: &'a Path) -> impl Iterator<Item = &'a Path> + use<'a> {
    let upwards = file.ancestors().skip(1).take_while(|folder| folder.starts_with(root));
    Vec::from_iter(upwards).into_iter().rev().take(DEPTH_MAX)
}

/// File counts for a folder that has been replaced since its files were uploaded.
#[derive(Default)]
pub(super) struct ReplacedFolder {
    missing: u64,
    intact: u64,
    pub changed: u64,
}

impl ReplacedFolder {
    /// Whether a pass would delete or replace the capsules of a disk that is not mounted.
    ///
    /// Some file systems assign new inode numbers on each mount. So a folder counts as the same if it still has most of
    /// its old files.
    pub(super) fn is_at_risk(&self, deletes: bool) -> bool {
        let Self { missing, intact, changed } = *self;
        missing > intact && (deletes || changed > 0 && missing >= intact + changed)
    }
}

/// The folders that have been replaced since their files were uploaded. Blocks.
pub(super) fn replaced(root: &Path, plan: &Plan) -> BTreeMap<PathBuf, ReplacedFolder> {
    let (mut identities, mut found) = (HashMap::new(), BTreeMap::<_, ReplacedFolder>::new());
    let mut note = |file: &Path, mark: &str, count: fn(&mut ReplacedFolder)| {
        let mut folders = above(root, file).zip(mark.split_whitespace());
        let other = folders.find(|&(folder, then)| {
            let now =
                identities.entry(folder.to_owned()).or_insert_with(|| guard::identity(folder));
            // Older versions recorded only the inode.
            now.as_deref().is_some_and(|now| now != then && now.split('.').next() != Some(then))
        });
        if let Some((folder, _)) = other {
            count(found.entry(folder.to_owned()).or_default());
        }
    };
    plan.missing.iter().for_each(|(file, _, held)| note(file, &held.folders, |it| it.missing += 1));
    plan.intact.iter().for_each(|(file, mark)| note(file, mark, |it| it.intact += 1));
    plan.changed.iter().for_each(|(file, mark)| note(file, mark, |it| it.changed += 1));
    found
}
