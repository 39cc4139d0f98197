//! Paginated traversal of a folder's entries.

use crate::{
    Entry, EntryPage,
    entry::Loaded,
    fold,
    limits::{PAGE_BYTES_MAX, PAGE_ITEMS_MAX, PAGE_LOOKS_MAX},
    names::Blocks,
    owner,
    similar::Embedding,
};
use althing_capsules::{Capsules, FolderPath, attached, mount, path};
use althing_context::json::encode;
use althing_operations::Context;
use althing_protocol::{Result, limits::within};
use althing_realm::{View, access::ReadCheck, kv};
use std::{slice, sync::Arc};

pub(crate) const PAGE_ITEMS_DEFAULT: usize = 100;

/// Returns where to resume after the non-entry `key`, skipping reserved folders in one step.
fn key_after_hidden(key: Vec<u8>) -> Vec<u8> {
    let attached = str::from_utf8(&key).ok().and_then(attached::split);
    let attached = attached.map(|(path, _)| attached::key(path, ""));
    let mut reserved = [FolderPath::trimmed(path::RESERVED).into()].into_iter().chain(attached);
    let around = reserved.find(|folder| key.starts_with(folder.as_bytes()));
    let leap = around.map(|folder| [folder.as_bytes(), &[u8::MAX]].concat());
    leap.unwrap_or_default().max([key, vec![0]].concat())
}

#[derive(Default)]
pub(crate) struct Walk {
    /// The path prefix to walk. Without a trailing slash, it also matches the entry at that exact path.
    pub(crate) folder: String,
    pub(crate) is_recursive: bool,
    pub(crate) after: Option<String>,
    pub(crate) limit: Option<usize>,
    /// Case-folded search text. Entries that cannot match are skipped without reading their content.
    pub(crate) text: String,
    /// Search index for finding candidates. Only used for recursive walks of an entire folder.
    pub(crate) index: Option<Arc<Blocks>>,
}

impl Walk {
    /// The entries that the caller may list, and that `takes` accepts. Blocks.
    pub(crate) fn page(
        &self,
        capsules: &Capsules,
        view: &View,
        context: &Context,
        takes: impl Fn(&Entry, Option<&Embedding>) -> bool,
    ) -> Result<EntryPage> {
        let limit = within("limit", self.limit.unwrap_or(PAGE_ITEMS_DEFAULT), 1..=PAGE_ITEMS_MAX)?;
        mount::check_may_have_entry(view, &self.folder)?;
        let check = ReadCheck::of_list(capsules.realm(), context, self.folder.as_str())?;
        let mut start = match &self.after {
            None if !self.folder.ends_with('/') => self.folder.clone().into_bytes(),
            after => self.behind(after.as_deref().unwrap_or_default().max(&self.folder)),
        };
        let mut page = EntryPage::default();
        let mut last = None;
        let mut looks = 0;
        let mut bytes = 0;
        let mut candidates = self.candidates(&check);
        let mut next_key = |start: &[u8]| match &mut candidates {
            Some(candidates) => candidates.next().transpose(),
            None => kv::first(view, &self.folder, start),
        };
        while let Some(key) = next_key(&start)? {
            looks += 1;
            let path = owner(&key).filter(|path| path.len() == key.len());
            let Some((clearance, path)) = check.present(&key).zip(path) else {
                start = key_after_hidden(key);
                continue;
            };
            if capsules.is_withheld(context, view, self.subfolder(path).unwrap_or(path))? {
                start = self.behind(path);
                continue;
            }
            let is_full =
                page.entries.len() + page.folders.len() == limit || bytes > PAGE_BYTES_MAX;
            if is_full || (looks > PAGE_LOOKS_MAX && last.is_some()) {
                return Ok(EntryPage { next: last, ..page });
            }
            (start, last) = (self.behind(path), Some(path.to_owned()));
            if let Some(folder) = self.subfolder(path) {
                page.folders.push(clearance, folder.to_owned());
            } else if self.may_have_text(view, path)?
                && let Some(mut loaded) = Loaded::at(capsules, view, path)?
            {
                let embedding = loaded.head.embedding.take();
                let entry = loaded.show(capsules, context)?;
                if takes(&entry, embedding.as_ref()) {
                    bytes += encode(&entry).len();
                    page.entries.push(clearance, entry);
                }
            }
        }
        Ok(page)
    }

    /// The candidate keys from the index. Hidden ones must not count towards the scan limit, or page boundaries would
    /// reveal them.
    fn candidates(&self, check: &ReadCheck) -> Option<impl Iterator<Item = Result<Vec<u8>>>> {
        let after = self.after.as_deref().unwrap_or_default();
        let paths =
            self.index.as_ref()?.candidates(&self.folder, after, slice::from_ref(&self.text));
        let shown = paths.filter(|path| !path.as_ref().is_ok_and(|it| check.present(it).is_none()));
        Some(shown.map(|path| path.map(String::into_bytes)))
    }

    /// Whether the entry could match the search text. Without a header, only its path can.
    fn may_have_text(&self, view: &View, path: &str) -> Result<bool> {
        Ok(self.text.is_empty()
            || fold(path).contains(&self.text)
            || kv::revision(view, &attached::key(path, attached::HEAD))? > 0)
    }

    /// Returns the subfolder that `path` is grouped under in a non-recursive listing, if any.
    fn subfolder<'a>(&self, path: &'a str) -> Option<&'a str> {
        let slash = path.strip_prefix(&self.folder)?.find('/').filter(|_| !self.is_recursive)?;
        Some(&path[..=self.folder.len() + slash])
    }

    /// The first key after `path`, or after the folder that represents it. UTF-8 never contains the byte 255.
    fn behind(&self, path: &str) -> Vec<u8> {
        let (start, byte) = self.subfolder(path).map_or((path, 0), |folder| (folder, u8::MAX));
        [start.as_bytes(), &[byte]].concat()
    }
}
