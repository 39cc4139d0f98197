//! Finds the entries that contain given words.

use super::{Words, split};
use crate::{
    Entry, Tree,
    entry::Loaded,
    limits::{PAGE_BYTES_MAX, PAGE_ITEMS_MAX, PAGE_LOOKS_MAX, SEARCH_TEXT_BYTES_MAX},
    names::Blocks,
    walk::PAGE_ITEMS_DEFAULT,
};
use althing_capsules::{Capsules, FolderPath, mount, need};
use althing_context::json::encode;
use althing_operations::{Context, RequiredGrant};
use althing_protocol::{Error, Result, limits::within};
use althing_realm::{
    Freshness, View,
    access::{Clearance, ReadCheck, Visible},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const UNREADABLE_SHOWN_MAX: usize = 5;

/// A search for words in papers.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WordsInput {
    /// The folder to search, including subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Words that must all occur, in any order and case. Each may be part of a longer word.
    pub text: String,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

/// The papers that contain the words.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct WordMatches {
    /// The entries that the caller may read, sorted by path.
    pub entries: Visible<Entry>,
    /// The number of PDFs and TIFFs in the whole folder that were not searched, because their current content is
    /// unread. `action:vdfs.read_papers.v1` reads them.
    pub unread: u64,
    /// Whether the caller has the grants to read one of the unread papers: `node/ocr`, and `sys/put` at its path.
    pub may_read: bool,
    /// The first 5 papers in the whole folder that OCR has rejected, for example as damaged. They are not in `unread`.
    pub unreadable: Visible<String>,
    /// The `after` value for the next page, if there is one. A short or empty page may have one, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl Tree {
    pub(crate) async fn search_words(
        self: Arc<Self>,
        context: Context,
        input: WordsInput,
    ) -> Result<WordMatches> {
        let wanted = parse(&input.text)?;
        let limit = within("limit", input.limit.unwrap_or(PAGE_ITEMS_DEFAULT), 1..=PAGE_ITEMS_MAX)?;
        let folder = FolderPath::trimmed(&input.path);
        let after = input.after.unwrap_or_default();
        let papers = self.papers(context.read).await?;
        let matches = self.capsules.inspect(Freshness::Local, move |capsules, view| {
            mount::check_may_have_entry(view, &folder)?;
            let get = ReadCheck::of(capsules.realm(), &context, need("get", &folder))?;
            let list = ReadCheck::of(capsules.realm(), &context, need("list", &folder))?;
            let search = Search { context, folder, wanted, after, limit, get, list };
            let mut page = search.page(capsules, view, &papers.read)?;
            search.add_unread(&mut page, &papers.unread)?;
            search.add_unreadable(&mut page, &papers.unreadable)?;
            Ok(page)
        });
        matches.await
    }
}

fn parse(text: &str) -> Result<Vec<String>> {
    if text.len() > SEARCH_TEXT_BYTES_MAX || split(text).next().is_none() {
        return Err(Error::invalid(format!(
            "text: expected at least one word, and at most {SEARCH_TEXT_BYTES_MAX} bytes"
        )));
    }
    Ok(split(text).collect())
}

struct Search {
    context: Context,
    folder: FolderPath,
    wanted: Vec<String>,
    after: String,
    limit: usize,
    get: ReadCheck,
    list: ReadCheck,
}

impl Search {
    /// A match reveals content, so the right to list is not enough.
    fn clear(&self, path: &str) -> Option<Clearance> {
        self.get.present(path).and(self.list.present(path))
    }

    fn add_unread(&self, page: &mut WordMatches, index: &Blocks) -> Result<()> {
        let may = |grant: RequiredGrant| self.context.may(&grant);
        let may_use_ocr = may(RequiredGrant::new("node", "ocr"));
        for path in index.candidates(&self.folder, "", &[]) {
            let path = path?;
            if self.clear(&path).is_some() {
                page.unread += 1;
                page.may_read = page.may_read || (may_use_ocr && may(need("put", &path)));
            }
        }
        Ok(())
    }

    fn add_unreadable(&self, page: &mut WordMatches, index: &Blocks) -> Result<()> {
        for path in index.candidates(&self.folder, "", &[]) {
            let path = path?;
            let Some(clearance) = self.clear(&path) else { continue };
            page.unreadable.push(clearance, path);
            if page.unreadable.len() == UNREADABLE_SHOWN_MAX {
                break;
            }
        }
        Ok(())
    }

    /// Blocks.
    fn page(&self, capsules: &Capsules, view: &View, index: &Blocks) -> Result<WordMatches> {
        let mut page = WordMatches::default();
        let mut last = None;
        let mut looks = 0;
        let mut bytes = 0;
        for path in index.candidates(&self.folder, &self.after, &self.wanted) {
            let path = path?;
            // Hidden and outdated candidates must not affect where a page ends, or `next` would reveal their words.
            let Some(clearance) = self.clear(&path) else { continue };
            let Some(entry) = Loaded::at(capsules, view, &path)? else { continue };
            let Some(words) = Words::read(capsules, view, &entry)? else { continue };
            let is_match = words.contains_all(&self.wanted);
            let is_full = page.entries.len() == self.limit || bytes > PAGE_BYTES_MAX;
            if (is_match && is_full) || looks == PAGE_LOOKS_MAX {
                return Ok(WordMatches { next: last, ..page });
            }
            if is_match {
                let entry = entry.show(capsules, &self.context)?;
                bytes += encode(&entry).len();
                page.entries.push(clearance, entry);
            }
            looks += 1;
            last = Some(path);
        }
        Ok(page)
    }
}
