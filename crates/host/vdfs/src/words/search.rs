//! Finds the entries that contain given words.

use super::{
    index::Snapshot,
    list::split,
    state::{Gap, State},
};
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
use futures::future::BoxFuture;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    mem,
    sync::{Arc, Weak},
};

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
    /// The number of PDFs and TIFFs in the whole folder whose current content is not read yet, or only in part.
    pub unread: u64,
    /// The unread papers by cause.
    #[serde(default)]
    pub unread_causes: UnreadCauses,
    /// Whether the caller may have one of the unread papers read at once, with `action:vdfs.read_papers.v1`.
    pub may_read: bool,
    /// The first 5 papers in the whole folder that cannot be read to the end. They are not in `unread`.
    pub unreadable: Visible<String>,
    /// The reason and the remedy for each path in `unreadable`.
    #[serde(default)]
    pub faults: BTreeMap<String, String>,
    /// The `after` value for the next page, if there is one. A short or empty page may have one, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Why papers are unread. Each counts once.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct UnreadCauses {
    /// The nodes will read these by themselves.
    pub waiting: u64,
    /// These have scanned pages, and the OCR model is not installed.
    pub model_missing: u64,
    /// No member that is up runs `althing-models`.
    pub program_missing: u64,
    /// The policy of their folder says `read_papers: false`.
    pub switched_off: u64,
}

/// The feature that reads papers.
pub trait Reader: Send + Sync {
    /// Says what the realm can read at present.
    fn readiness(&self) -> BoxFuture<'_, Result<Readiness>>;
}

/// What reading papers depends on.
#[derive(Clone, Copy, Default)]
pub struct Readiness {
    /// Whether a member runs `althing-models`.
    pub has_program: bool,
    /// Whether the OCR model is installed.
    pub has_model: bool,
}

impl Tree {
    /// Lets searches say why papers are unread.
    pub fn attach_reader(&self, reader: Weak<dyn Reader>) {
        self.reader.get_or_init(|| reader);
    }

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
            search.add_unread(&mut page, &papers)?;
            search.add_unreadable(capsules, view, &mut page, &papers.unreadable)?;
            Ok(page)
        });
        let mut page = matches.await?;
        self.correct_causes(&mut page.unread_causes).await?;
        Ok(page)
    }

    /// The index knows which papers need the model, but not what the realm lacks.
    async fn correct_causes(&self, causes: &mut UnreadCauses) -> Result<()> {
        let reader = self.reader.get().and_then(Weak::upgrade);
        let readiness = match reader.filter(|_| causes.waiting + causes.model_missing > 0) {
            Some(reader) => reader.readiness().await?,
            None => Readiness::default(),
        };
        if readiness.has_model {
            causes.waiting += mem::take(&mut causes.model_missing);
        }
        if !readiness.has_program {
            causes.program_missing = mem::take(&mut causes.waiting);
        }
        Ok(())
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

    /// The paths of `index` in the folder that the caller may know of.
    fn visible(&self, index: &Blocks) -> Result<Vec<String>> {
        let paths = index.candidates(&self.folder, "", &[]);
        paths.filter(|path| !path.as_ref().is_ok_and(|path| self.clear(path).is_none())).collect()
    }

    fn add_unread(&self, page: &mut WordMatches, papers: &Snapshot) -> Result<()> {
        let unread = self.visible(&papers.unread)?;
        page.unread = unread.len() as u64;
        page.may_read = self.context.may(&RequiredGrant::new("node", "ocr"))
            && unread.iter().any(|path| self.context.may(&need("put", path)));
        let causes = &mut page.unread_causes;
        causes.model_missing = self.visible(&papers.scans)?.len() as u64;
        causes.switched_off = self.visible(&papers.switched_off)?.len() as u64;
        causes.waiting = page.unread - causes.model_missing - causes.switched_off;
        Ok(())
    }

    /// Blocks.
    fn add_unreadable(
        &self,
        capsules: &Capsules,
        view: &View,
        page: &mut WordMatches,
        index: &Blocks,
    ) -> Result<()> {
        for path in index.candidates(&self.folder, "", &[]) {
            let path = path?;
            let Some(clearance) = self.clear(&path) else { continue };
            let Some(Gap::Fault(fault)) = State::at(capsules, view, &path).gap else { continue };
            page.faults.insert(path.clone(), fault);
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
            let State { words, .. } = State::of(capsules, view, &entry)?;
            if words.is_empty() {
                continue;
            }
            let is_match = self.wanted.iter().all(|word| words.contains(word));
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
