//! Paginated listings of capsules and folders.

use crate::{
    Capsules, Found, Rule,
    access::need,
    attached,
    limits::PAGE_ITEMS_MAX,
    mount::{self, Mounted},
    path::{self, RESERVED},
    record::Record,
    share::{BROWSE, Rights},
};
use althing_keys::Keys;
use althing_operations::Context;
use althing_protocol::{Result, limits::within};
use althing_realm::{
    Freshness, View,
    access::{ReadCheck, Visible},
    kv,
};
use std::sync::Arc;

const PAGE_ITEMS_DEFAULT: usize = 100;

/// Filter and pagination options for a listing.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// Only paths that begin with this text.
    pub prefix: String,
    /// Paths that contain this text after the prefix are grouped into a folder that ends with it.
    pub delimiter: Option<String>,
    /// Only capsules and folders after this path.
    pub after: Option<String>,
    /// Page size, counting both capsules and folders. At most [`PAGE_ITEMS_MAX`].
    pub limit: usize,
    /// Whether to list the originals.
    pub raw: bool,
}

impl Selection {
    /// Validates the requested page size, or returns the default.
    pub(crate) fn limit(asked: Option<usize>) -> Result<usize> {
        within("limit", asked.unwrap_or(PAGE_ITEMS_DEFAULT), 1..=PAGE_ITEMS_MAX)
    }

    /// Returns the folder that the delimiter groups `path` under, if any.
    pub fn folder<'a>(&self, path: &'a str) -> Option<&'a str> {
        let delimiter = self.delimiter.as_deref().filter(|text| !text.is_empty())?;
        let at = path.strip_prefix(&self.prefix)?.find(delimiter)?;
        Some(&path[..self.prefix.len() + at + delimiter.len()])
    }
}

/// One page of a listing, sorted bytewise by path.
#[derive(Default)]
pub struct Listing {
    /// The capsules.
    pub capsules: Visible<Found>,
    /// The folders.
    pub folders: Visible<String>,
    /// The `after` value for the next page, if there is one.
    pub next: Option<String>,
}

/// What all files below a folder have in common, which saves several lookups for each.
struct UniformFolder {
    keys: Arc<Keys>,
    rule: Rule,
}

impl UniformFolder {
    /// Returns `None` unless `prefix` is a folder outside the mounts, with no policy below it. Blocks.
    fn of(capsules: &Capsules, view: &View, prefix: &str) -> Result<Option<Self>> {
        let policies = Rule::key(prefix);
        if prefix == "/"
            || !prefix.ends_with('/')
            || attached::split(prefix).is_some()
            || mount::is_mounted(view, prefix)?
            || kv::first(view, &policies, policies.as_bytes())?.is_some()
        {
            return Ok(None);
        }
        // The lookup of a single file reports these errors, if they concern it.
        let keys = capsules.keyring.get(view).ok().flatten();
        Ok(keys.zip(Rule::nearest(view, prefix).ok()).map(|(keys, rule)| Self { keys, rule }))
    }

    fn find(&self, view: &View, path: &str) -> Result<Option<Found>> {
        let Some(stored) = kv::get(view, path)? else { return Ok(None) };
        let Some(record) = Record::open(&self.keys, path.as_bytes(), &stored.value)? else {
            return Ok(None);
        };
        let rule = if path::has_policy(path) { self.rule.clone() } else { Rule::default() };
        Found::new(view, Arc::clone(&self.keys), path, record, stored.modify, rule).map(Some)
    }
}

impl Capsules {
    /// Lists one page of capsules visible to the caller. Reserved paths are hidden unless the prefix selects them
    /// explicitly.
    ///
    /// # Errors
    /// `denied` without a grant for the prefix.
    pub async fn list(
        self: &Arc<Self>,
        context: &Context,
        mut selection: Selection,
    ) -> Result<Listing> {
        selection.prefix = path::rooted(&selection.prefix);
        self.allow_listing(context, &selection.prefix).await?;
        let has_catalog = self.records.try_catch_up(context.read).await?;
        let is_raw = selection.raw;
        let caller = context.clone();
        let page = move |this: &Self, view: &_| this.page(&caller, view, &selection, has_catalog);
        let mut listing = self.inspect(Freshness::Local, page).await?;
        if is_raw {
            for (clearance, found) in std::mem::take(&mut listing.capsules).into_cleared() {
                listing.capsules.push(clearance, found.raw(context).await?);
            }
        }
        Ok(listing)
    }

    /// Checks that the caller may list `prefix` or has a share link to selected files under it.
    async fn allow_listing(&self, context: &Context, prefix: &str) -> Result<()> {
        let allowed = context.allow(&need("list", prefix)).await;
        if allowed.is_err() && Rights::of(&self.realm, context)?.browses(prefix) {
            // This also checks that the token is still valid.
            return context.allow(&need(BROWSE, prefix)).await;
        }
        allowed
    }

    /// Returns the top-level folders that the caller may list. No grant for `/` is required.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn top_folders(self: &Arc<Self>, context: &Context) -> Result<Vec<String>> {
        let has_catalog = self.records.try_catch_up(context.read).await?;
        let context = context.clone();
        let all = self.inspect(Freshness::Local, move |this, view| {
            let prefix = "/".into();
            let delimiter = Some("/".into());
            let limit = PAGE_ITEMS_MAX;
            let mut selection =
                Selection { prefix, delimiter, after: Some(String::new()), limit, raw: false };
            let mut folders = Vec::new();
            while selection.after.is_some() {
                let page = this.page(&context, view, &selection, has_catalog)?;
                folders.extend(page.folders);
                selection.after = page.next;
            }
            Ok(folders)
        });
        all.await
    }

    fn page(
        &self,
        context: &Context,
        view: &View,
        selection: &Selection,
        has_catalog: bool,
    ) -> Result<Listing> {
        let check = ReadCheck::of_list(&self.realm, context, selection.prefix.as_str())?;
        let rights = Rights::of(&self.realm, context)?;
        let after = selection.after.as_deref().unwrap_or_default();
        let mut start = after.max(&selection.prefix).to_owned();
        let uniform = UniformFolder::of(self, view, &selection.prefix)?;
        let mut next_ordinary =
            || self.next_ordinary(view, selection, &mut start, has_catalog, uniform.as_ref());
        let mut mounted = Mounted::new(&self.records, view, selection)?;
        let mut ordinary = next_ordinary()?;
        let mut listing = Listing::default();
        let mut last = None;
        loop {
            if last.is_some() && mounted.is_late() {
                return Ok(Listing { next: last, ..listing });
            }
            let from_mount = mounted.next_before(ordinary.as_deref())?;
            let (path, live) = match (&from_mount, ordinary.clone()) {
                (Some((mount, item)), _) => (item.path.clone(), mount::live(mount, &item.path)),
                (None, Some(path)) => {
                    ordinary = next_ordinary()?;
                    (path, None)
                }
                (None, None) => return Ok(listing),
            };
            let folder = selection.folder(&path);
            let item = folder.unwrap_or(&path);
            let leads_to_chosen = || check.present(rights.chosen_in(folder?)?);
            let Some(clearance) = check.present(item).or_else(leads_to_chosen) else { continue };
            if item <= last.as_deref().unwrap_or(after)
                || live.is_some_and(|live| check.present(live).is_none())
                || self.is_withheld_from(&rights, view, item)?
            {
                continue;
            }
            if listing.capsules.len() + listing.folders.len() >= selection.limit.min(PAGE_ITEMS_MAX)
            {
                return Ok(Listing { next: last, ..listing });
            }
            let open = || match (&from_mount, &uniform) {
                (Some((mount, it)), _) => self.records.open_in(view, mount, it),
                (None, Some(uniform)) => uniform.find(view, &path),
                (None, None) => self.find(view, &path),
            };
            if let Some(folder) = folder {
                listing.folders.push(clearance, folder.to_owned());
            } else if let Some(found) = open()? {
                let positions = rights.positions(&found);
                listing.capsules.push(clearance, Found { positions, ..found });
            }
            last = Some(item.to_owned());
        }
    }

    /// The next listed path outside the mounts. Advances `start` past the path, or past its folder.
    fn next_ordinary(
        &self,
        view: &View,
        selection: &Selection,
        start: &mut String,
        has_catalog: bool,
        uniform: Option<&UniformFolder>,
    ) -> Result<Option<String>> {
        loop {
            let next = match has_catalog {
                true => self.records.index().from(start).next(),
                false => self.records.first(view, &selection.prefix, start)?,
            };
            let Some(path) = next.filter(|path| path.starts_with(&selection.prefix)) else {
                return Ok(None);
            };
            // Check this before skipping the folder: a sidecar must not hide the capsules that follow it there.
            if attached::split(&path).is_some() {
                *start = format!("{path}\0");
                continue;
            }
            // Skip the whole folder in one step.
            let behind = selection.folder(&path).map(|folder| format!("{folder}{}", char::MAX));
            *start = behind.unwrap_or_default().max(path.to_string()) + "\0";
            let is_hidden = path::is_reserved(&path) && !selection.prefix.starts_with(RESERVED);
            // A mount shadows existing keys under its path.
            if !is_hidden && (uniform.is_some() || !mount::is_mounted(view, &path)?) {
                return Ok(Some(path.to_string()));
            }
        }
    }
}
