//! Finds twins: names that one folder holds in two spellings. Stored data may have them, and two clients that
//! create a name at the same moment can make more.

use super::{Occupied, names::Names, reserved, used};
use crate::{
    mount,
    path::{self, POLICIES},
    records::Records,
};
use althing_chunks::packed::{Packed, PackedMap};
use althing_context::{Problem, Problems};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

pub(crate) const PROBLEM: &str = "name-twins";
/// Maximum unprotected twins that a node tracks. It finds further ones when it starts again.
const CANDIDATES_MAX: usize = 1_000;

/// A file or folder whose name also exists in another Unicode form.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Twin {
    /// The path to move away from.
    pub path: String,
    /// The spelling to keep.
    pub keep: String,
    /// Whether `path` is a folder.
    pub is_folder: bool,
    /// Whether `keep` has a private folder or a policy, and `path` has neither.
    pub lacks_protection: bool,
}

/// The paths that had a twin when the catalogue first saw them.
#[derive(Default)]
pub(crate) struct Candidates(BTreeSet<String>);

impl Candidates {
    /// Checks `path` before it is added to `paths`.
    pub(crate) fn note(&mut self, paths: &impl Names, path: &str) {
        if path.is_ascii() || path::is_reserved(path) || self.0.len() >= CANDIDATES_MAX {
            return;
        }
        let new = non_ascii_names(path).take_while(|it| paths.has(it) == Ok(false));
        // Only the outermost new name can have siblings.
        if let Some(new) = new.last()
            && siblings(paths, new).is_ok_and(|others| !others.is_empty())
        {
            self.0.insert(new.to_owned());
        }
    }
}

impl<V: Packed> Names for PackedMap<V> {
    fn first(&self, prefix: &str) -> Result<Option<String>> {
        let next = self.from(prefix).next().filter(|(path, _)| path.starts_with(prefix.as_bytes()));
        Ok(next.map(|(path, _)| String::from_utf8_lossy(&path).into_owned()))
    }
}

/// `path` and its ancestors, innermost first, if their last name is not ASCII.
fn non_ascii_names(path: &str) -> impl Iterator<Item = &str> {
    path::prefixes(path).filter(|it| !it.ends_with('/') && !path::name(it).is_ascii())
}

/// The paths in `names` that differ from `path` at most in the spelling of its last name.
fn siblings(names: &impl Names, path: &str) -> Result<Vec<String>> {
    let (parent, name) = path.split_at(path.len() - path::name(path).len());
    names.spellings(parent, name)
}

impl Records {
    /// Lists the twins, as of the catalogue's last update. Does not check grants. Blocks.
    pub(crate) fn twins(&self, view: &View) -> Result<BTreeSet<Twin>> {
        let mut protected = reserved(&self.realm)?;
        protected.extend(kv::below(view, POLICIES)?.into_iter().map(|(prefix, _)| prefix));
        let mut candidates = self.index().twins.0.clone();
        candidates.extend(protected.iter().flat_map(|it| non_ascii_names(it)).map(str::to_owned));

        let used = used(self, view)?;
        let occupied = Occupied { records: self, view };
        let is_protected = |path: &str| protected.has(path) == Ok(true);
        let mut twins = BTreeSet::new();
        for candidate in &candidates {
            let mut spellings = match siblings(&used, candidate) {
                // A broken contract must not break the realm's status.
                Err(_) if mount::is_mounted(view, candidate)? => continue,
                spellings => spellings?,
            };
            spellings.sort_by_key(|path| !is_protected(path));
            let Some((keep, others)) = spellings.split_first() else { continue };
            for path in others {
                if occupied.has(path)? {
                    twins.insert(Twin {
                        path: path.clone(),
                        keep: keep.clone(),
                        is_folder: occupied.first(path)?.as_ref() != Some(path),
                        lacks_protection: is_protected(keep) && !is_protected(path),
                    });
                }
            }
        }
        Ok(twins)
    }
}

/// Reports twins without their names, because all readers see the same status text.
pub(crate) async fn problems(records: &Arc<Records>) -> Result<Problems> {
    let twins = records.inspect(Freshness::Local, Records::twins).await?;
    let reason = if twins.iter().any(|twin| twin.lacks_protection) {
        "Two folders look the same, but only one is private or has a policy. The files in the other lack that \
         protection."
    } else {
        "Two files or folders look the same, because their names differ only in Unicode form."
    };
    let problem = (!twins.is_empty()).then(|| {
        let remedy = "See which they are, and merge them.";
        Problem::new(PROBLEM, "A name exists in two spellings", reason, remedy)
            .command("althing file twins")
    });
    Ok(Problems { present: Vec::from_iter(problem), ..Problems::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_second_spellings_are_tracked_up_to_the_limit() {
        let mut candidates = Candidates::default();
        let mut paths = BTreeSet::new();
        for number in 0..=CANDIDATES_MAX {
            for rest in ["ü/ä", "ü/ö", "u\u{308}/a\u{308}", "u\u{308}/b"] {
                let path = format!("/{number}/{rest}");
                candidates.note(&paths, &path);
                paths.insert(path);
            }
        }
        assert_eq!(candidates.0.len(), CANDIDATES_MAX);
        assert!(candidates.0.iter().all(|path| path.ends_with("/u\u{308}")));
    }
}
