//! Lets a caller whose rights begin deep in the tree walk there from the root.

use super::{Entry, Files};
use crate::request::parent_of;
use althing_capsules::{FilePath, FolderPath, path::is_reserved};
use althing_protocol::{Result, SYS};
use std::collections::BTreeMap;

impl Files {
    /// The places that the caller may use, but that no listing leads to. They come from its own grants, so the
    /// folders on the way reveal nothing.
    pub(super) fn entrances(&self) -> Result<Vec<FolderPath>> {
        if let Some(phone) = &self.phone {
            return Ok(vec![phone.folder.clone()]);
        }
        let key = &self.local.context.caller.key;
        let (grants, now_us) = self.local.capsules.realm().grants_for(key)?;
        let mut entrances = Vec::new();
        for (_, grant) in grants.live_grants(key.into(), now_us) {
            let path = str::from_utf8(&grant.prefix).unwrap_or_default().trim_end_matches('/');
            let is_for_files =
                [SYS, "*"].contains(&grant.program.as_str()) && path.starts_with('/');
            if !is_for_files || is_reserved(path) || FilePath::parse(path).is_err() {
                continue;
            }
            let folder = FolderPath::new(path);
            let is_usable = ["list", "get", "put"].iter().any(|method| self.may(method, &folder));
            if is_usable && !self.may("list", &FolderPath::new(parent_of(path))) {
                entrances.push(folder);
            }
        }
        Ok(entrances)
    }

    /// The children of `folder` that lead to an entrance, by their paths as in [`Entry`].
    pub(super) async fn ways_in(&self, folder: &FolderPath) -> Result<BTreeMap<String, Entry>> {
        let mut ways = BTreeMap::new();
        for entrance in self.entrances()? {
            let below = entrance.strip_prefix(&**folder).and_then(|rest| rest.split_once('/'));
            let Some((name, _)) = below else { continue };
            let path = format!("{folder}{name}");
            // A grant may name a single file.
            let entry = self.file(&path).await?.entry.unwrap_or_else(|| Entry::folder(&path));
            ways.insert(entry.path.clone(), entry);
        }
        Ok(ways)
    }
}
