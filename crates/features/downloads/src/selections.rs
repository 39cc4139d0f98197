//! Caches the paths selected for recent ZIPs, which are too long for a URL.

use crate::limits::{SELECTIONS_EACH_MAX, SELECTIONS_MAX};
use althing_protocol::{Error, PublicKey, Result};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A random id, to avoid collisions across restarts and members.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct SelectionId(u64);

struct Remembered {
    id: SelectionId,
    caller: PublicKey,
    paths: Arc<[String]>,
}

/// Cached selections, oldest first.
#[derive(Default)]
pub(crate) struct Selections(Mutex<Vec<Remembered>>);

impl Selections {
    pub(crate) fn remember(&self, caller: PublicKey, paths: Vec<String>) -> SelectionId {
        let mut all = self.0.lock();
        let own: Vec<_> = (0..all.len()).filter(|at| all[*at].caller == caller).collect();
        if own.len() >= SELECTIONS_EACH_MAX {
            all.remove(own[0]);
        } else if all.len() >= SELECTIONS_MAX {
            all.remove(0);
        }
        let id = SelectionId(rand::random());
        all.push(Remembered { id, caller, paths: paths.into() });
        id
    }

    pub(crate) fn get(&self, id: SelectionId) -> Result<Arc<[String]>> {
        let paths = self.0.lock().iter().find(|it| it.id == id).map(|it| Arc::clone(&it.paths));
        paths.ok_or_else(|| {
            Error::not_found(
                "download address: this node does not remember which files were chosen; start the download again",
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_caller_evicts_only_its_own_selections() {
        let selections = Selections::default();
        let remember = |caller| selections.remember(PublicKey([caller; 32]), Vec::new());
        let quiet = remember(100);
        let busy: Vec<_> = (0..SELECTIONS_MAX).map(|_| remember(101)).collect();
        let kept = busy.into_iter().filter(|id| selections.get(*id).is_ok());
        assert_eq!(kept.count(), SELECTIONS_EACH_MAX);
        assert!(selections.get(quiet).is_ok());
        for caller in 0..SELECTIONS_MAX {
            remember(caller as u8);
        }
        assert!(selections.get(quiet).is_err());
    }
}
