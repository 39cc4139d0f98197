//! Index from entry id to path.

use crate::{entry::id_at, mirror::Facts};
use althing_capsules::Capsules;
use althing_protocol::Result;
use althing_realm::View;
use std::{collections::HashMap, sync::Arc};
use uuid::Uuid;

#[derive(Default)]
pub(crate) struct Ids {
    paths: HashMap<Uuid, Arc<str>>,
    ids: HashMap<Arc<str>, Uuid>,
}

impl Ids {
    pub(crate) fn path(&self, id: Uuid) -> Option<String> {
        self.paths.get(&id).map(ToString::to_string)
    }
}

impl Facts for Ids {
    fn note(&mut self, capsules: &Capsules, view: &View, path: &str) -> Result<()> {
        // After a move, the id may already point to the new path.
        if let Some(old) = self.ids.remove(path)
            && self.paths.get(&old).is_some_and(|known| **known == *path)
        {
            self.paths.remove(&old);
        }
        if let Some(id) = id_at(capsules, view, path, u64::MAX)? {
            let path = Arc::from(path);
            self.ids.insert(Arc::clone(&path), id);
            self.paths.insert(id, path);
        }
        Ok(())
    }
}
