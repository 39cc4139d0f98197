//! The folders above a file at the time of its put, and now. If a disk is not mounted, another folder has its path.

use super::plan::Plan;
use crate::ingest::guard;
use std::{
    collections::{BTreeMap, HashMap},
    path::{Path, PathBuf},
};

/// A mark covers so many folders, from the root down.
const DEPTH_MAX: usize = 16;

/// The identities of the folders above `file`, with spaces between them. Blocks.
pub(super) fn mark(root: &Path, file: &Path) -> String {
    Vec::from_iter(above(root, file).map_while(guard::identity)).join(" ")
}

fn above<'a>(root: &Path, file: &'a Path) -> impl Iterator<Item = &'a Path> + use<'a> {
    let upwards = file.ancestors().skip(1).take_while(|folder| folder.starts_with(root));
    Vec::from_iter(upwards).into_iter().rev().take(DEPTH_MAX)
}

/// A folder that has taken the place of one with missing files. Blocks.
///
/// Some file systems number their folders anew at each mount. So a folder counts as the old one if it still has at
/// least half of the old one's files.
pub(super) fn replaced(root: &Path, plan: &Plan) -> Option<PathBuf> {
    let mut identities = HashMap::new();
    let mut first_other = |file: &Path, mark: &str| {
        let mut folders = above(root, file).zip(mark.split_whitespace());
        let other = folders.find(|&(folder, then)| {
            let now =
                identities.entry(folder.to_owned()).or_insert_with(|| guard::identity(folder));
            // Marks of older versions have the inode alone.
            now.as_deref().is_some_and(|now| now != then && now.split('.').next() != Some(then))
        });
        other.map(|(folder, _)| folder.to_owned())
    };
    let mut lacks = BTreeMap::<_, i64>::new();
    for (file, _, held) in &plan.missing {
        if let Some(folder) = first_other(file, &held.folders) {
            *lacks.entry(folder).or_default() += 1;
        }
    }
    if lacks.is_empty() {
        return None;
    }
    for folder in plan.intact.iter().filter_map(|(file, mark)| first_other(file, mark)) {
        *lacks.entry(folder).or_default() -= 1;
    }
    lacks.into_iter().find(|(_, lack)| *lack > 0).map(|(folder, _)| folder)
}
