//! Decides which photos show without being asked for. A caller may read more than they want on a screen that others see.

use crate::Media;
use althing_capsules::{hidden_folder::SEGMENT as HIDDEN, need, path::composed};
use althing_operations::{Caller, Context};
use althing_protocol::{Result, SYS, TOKEN_ROLE, is_prefix};
use althing_realm::{
    Freshness,
    access::{Grantee, Privacy},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Pictures in folders with these names are taken for scanned papers.
const PAPER_FOLDERS: [&str; 3] = ["documents", "papers", "receipts"];
/// These count only at the top, because `/photos/scans` holds old prints.
const TOP_PAPER_FOLDERS: [&str; 2] = ["scans", "vault"];

/// A part of the photos that the caller may list. Folders of papers and receipts belong to neither.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PhotoCollection {
    /// The photos outside all private folders.
    Household,
    /// The household's photos, and those in the caller's own camera folders.
    Personal,
}

/// The prefixes of all private folders, the longest first.
#[derive(PartialEq)]
pub(crate) struct PrivateFolders(Vec<Vec<u8>>);

impl PrivateFolders {
    pub(crate) fn of(privacy: &Privacy) -> Self {
        let mut prefixes: Vec<_> = privacy
            .exclusive_grants()
            .filter(|grant| grant.is_for(SYS, "get") || grant.is_for(SYS, "list"))
            .map(|grant| grant.prefix.clone())
            .collect();
        prefixes.sort_by_key(|prefix| std::cmp::Reverse(prefix.len()));
        Self(prefixes)
    }

    /// Returns the innermost private folder around `path`. Its hidden photos count as a private folder of their own.
    pub(crate) fn around<'a>(&self, path: &'a str) -> Option<&'a str> {
        let prefix = self.0.iter().find(|prefix| is_prefix(prefix, path.as_bytes()))?;
        let hidden_end = path.rfind(HIDDEN).map_or(0, |start| start + HIDDEN.len());
        Some(path.get(..prefix.len().max(hidden_end)).unwrap_or(path))
    }
}

/// A [`PhotoCollection`] for one caller, under the present grants.
#[derive(PartialEq)]
pub(crate) struct Filter {
    private: PrivateFolders,
    /// In the composed Unicode form, each with a trailing slash.
    own_cameras: Vec<String>,
}

impl Filter {
    pub(crate) async fn of(
        media: &Media,
        context: &Context,
        collection: PhotoCollection,
    ) -> Result<Self> {
        let context = Context { read: Freshness::Local, ..context.clone() };
        let cameras = match collection {
            PhotoCollection::Household => Vec::new(),
            PhotoCollection::Personal => Vec::from(media.capsules.camera_folders(&context).await?),
        };
        let filter = media.capsules.inspect(Freshness::Local, move |capsules, _| {
            let private = PrivateFolders::of(&capsules.realm().privacy()?);
            let grantee = capsules.realm().grantee(&context.caller.key)?;
            let is_own = |folder: &str| belongs_to(&context.caller, &grantee, folder);
            let own_cameras = cameras
                .iter()
                .filter(|camera| private.around(&camera.folder).is_some_and(is_own))
                .map(|camera| composed(&camera.folder).into_owned())
                .collect();
            Ok(Self { private, own_cameras })
        });
        filter.await
    }

    pub(crate) fn shows(&self, path: &str) -> bool {
        if is_paper(path) {
            return false;
        }
        let Some(private) = self.private.around(path) else { return true };
        let private = composed(private);
        let path = composed(path);
        // A private folder inside a camera folder is not part of it.
        self.own_cameras
            .iter()
            .any(|camera| path.starts_with(camera.as_str()) && private.len() <= camera.len())
    }
}

/// Access alone does not make a private folder one's own: a parent may have it to a child's.
fn belongs_to(caller: &Caller, grantee: &Grantee, folder: &str) -> bool {
    let put = need("put", folder);
    let name = caller.name.strip_prefix(TOKEN_ROLE).unwrap_or(&caller.name);
    let has_callers_name = folder.split_terminator('/').next_back() == Some(name);
    grantee.may(&put) && (has_callers_name || !grantee.shares(&put))
}

pub(crate) fn is_paper(path: &str) -> bool {
    let is_among =
        |names: &[&str], folder: &str| names.iter().any(|name| name.eq_ignore_ascii_case(folder));
    path.split('/').nth(1).is_some_and(|top| is_among(&TOP_PAPER_FOLDERS, top))
        || path.split('/').any(|folder| is_among(&PAPER_FOLDERS, folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn papers_and_private_parts_of_a_camera_folder_are_left_out() {
        let private =
            PrivateFolders(vec![b"/ann/diary".to_vec(), b"/ann".to_vec(), b"/ben".to_vec()]);
        let filter = Filter { private, own_cameras: vec!["/ann/".into()] };
        for path in ["/ann/a.jpg", "/ann/2024/a.jpg", "/bench/a.jpg", "/photos/scans/a.jpg"] {
            assert!(filter.shows(path), "{path}");
        }
        for path in [
            "/ann/diary/a.jpg",
            "/ann/hidden/a.jpg",
            "/ben/a.jpg",
            "/scans/a.jpg",
            "/nas/Documents/a.jpg",
        ] {
            assert!(!filter.shows(path), "{path}");
        }
    }
}
