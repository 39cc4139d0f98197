//! Lets a caller walk from the root to her private folders, and to rights that begin deep in the tree.

use super::{Entry, Files};
use crate::request::parent_of;
use althing_capsules::{FilePath, FolderPath, path::is_reserved};
use althing_protocol::{Result, SYS};
use std::collections::BTreeMap;

impl Files {
    /// The places that the caller may use, but that a listing may not lead to. They come from its own grants, so the
    /// folders on the way reveal nothing.
    pub(super) fn entrances(&self) -> Result<Vec<FolderPath>> {
        if let Some(phone) = &self.phone {
            return Ok(vec![phone.folder.clone()]);
        }
        let key = &self.local.context.caller.key;
        let grantee = self.local.capsules.realm().grantee(key)?;
        let privacy = grantee.privacy();
        let mut entrances = Vec::new();
        for grant in grantee.grants() {
            let path = str::from_utf8(&grant.prefix).unwrap_or_default().trim_end_matches('/');
            let is_for_files =
                [SYS, "*"].contains(&grant.program.as_str()) && path.starts_with('/');
            if !is_for_files || is_reserved(path) || FilePath::parse(path).is_err() {
                continue;
            }
            let folder = FolderPath::new(path);
            let is_usable = ["list", "get", "put"].iter().any(|method| self.may(method, &folder));
            // Its holder must find a private folder while it is empty, or she makes a public one beside it.
            let is_private = privacy.exclusive_grants().any(|it| it.prefix == grant.prefix);
            if is_usable && (is_private || !self.may("list", &FolderPath::new(parent_of(path)))) {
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
