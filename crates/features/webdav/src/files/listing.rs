//! Lists folders, a page at a time.

use super::{Entry, Files};
use crate::limits::{FILES_AT_ONCE, MEASURE_WAIT_MAX};
use althing_capsules::{FolderPath, Found, Selection, camera::Listed, limits::PAGE_ITEMS_MAX};
use althing_protocol::{Error, Result};
use futures::{
    FutureExt, StreamExt, TryStreamExt,
    future::{self, BoxFuture},
    stream::{self, BoxStream},
};
use std::collections::BTreeSet;
use tokio::time::Instant;

#[derive(Default)]
struct Page {
    entries: Vec<Entry>,
    next: Option<String>,
}

impl Files {
    /// Streams the children of a folder. The first page is read at once, so that its failure gets a status.
    pub(crate) async fn children(&self, path: &str) -> Result<BoxStream<'static, Result<Entry>>> {
        let folder = FolderPath::new(path);
        let ways = self.ways_in(&folder).await?;
        let respelled = self.spellings().of_children(&folder).await?;
        let shown: BTreeSet<_> = ways.keys().cloned().collect();
        let mut first = Page::default();
        if self.may("list", &folder) {
            // Starting after the folder's own path skips its marker.
            first = self.page(&folder, folder.to_string()).await?;
        }
        let files = self.clone();
        let later = stream::try_unfold(first.next, move |after| {
            let files = files.clone();
            let folder = folder.clone();
            async move {
                let Some(after) = after else { return Ok::<_, Error>(None) };
                let page = files.page(&folder, after).await?;
                Ok(Some((stream_of(page.entries), page.next)))
            }
        });
        let listed = stream_of(first.entries).chain(later.try_flatten());
        // S3 allows folders without a name, which no URL here can reach.
        let listed = listed.try_filter(move |entry| {
            future::ready(!entry.path.ends_with("//") && !shown.contains(&entry.path))
        });
        let respell = move |entry: Entry| match respelled.get(&entry.path) {
            Some(path) => Entry { path: path.clone(), ..entry },
            None => entry,
        };
        Ok(stream_of(ways.into_values().collect()).chain(listed).map_ok(respell).boxed())
    }

    async fn page(&self, folder: &FolderPath, after: String) -> Result<Page> {
        let selection =
            Selection { delimiter: Some("/".into()), after: Some(after), ..all_in(folder) };
        let until = Instant::now() + MEASURE_WAIT_MAX;
        let subfolder = |path: &str| Entry::folder(path.strip_suffix('/').unwrap_or(path));
        let mut entries = Vec::new();
        if let Some(phone) = &self.phone {
            let page = phone.list(selection).boxed().await?;
            for (path, item) in page.items {
                entries.push(match item {
                    Listed::Actual(Some(found)) => Entry::file(&self.local, &found, until).await?,
                    Listed::Actual(None) | Listed::Folder => subfolder(&path),
                    Listed::Sent(capsule) => Entry::original(*capsule),
                });
            }
            return Ok(Page { entries, next: page.next });
        }
        let listing = self.local.capsules.list(&self.local.context, selection).await?;
        entries.extend(listing.folders.iter().map(|path| subfolder(path)));
        for found in listing.capsules {
            entries.push(Entry::file(&self.local, &found, until).await?);
        }
        Ok(Page { entries, next: listing.next })
    }

    /// Visits the files and markers that the caller sees in a folder, at any depth.
    pub(super) async fn walk<'a>(
        &self,
        path: &str,
        visit: impl Fn(Found) -> BoxFuture<'a, Result<()>>,
    ) -> Result<()> {
        let mut selection = all_in(&FolderPath::new(path));
        loop {
            let listing = self.local.capsules.list(&self.local.context, selection.clone()).await?;
            let mut files = listing.capsules.into_iter();
            loop {
                let visits: Vec<_> = files.by_ref().take(FILES_AT_ONCE).map(&visit).collect();
                if visits.is_empty() {
                    break;
                }
                future::join_all(visits).await.into_iter().collect::<Result<()>>()?;
            }
            if listing.next.is_none() {
                return Ok(());
            }
            selection.after = listing.next;
        }
    }

    /// Whether the caller sees nothing in the folder with this `marker`.
    pub(crate) async fn is_empty_folder(&self, marker: &str) -> Result<bool> {
        let page = self.page(&FolderPath::new(marker), marker.to_owned()).await?;
        Ok(page.entries.is_empty() && page.next.is_none())
    }
}

fn all_in(folder: &FolderPath) -> Selection {
    Selection { prefix: folder.to_string(), limit: PAGE_ITEMS_MAX, ..Selection::default() }
}

fn stream_of(entries: Vec<Entry>) -> BoxStream<'static, Result<Entry>> {
    stream::iter(entries).map(Ok).boxed()
}
