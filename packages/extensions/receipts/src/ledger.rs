//! In-memory index of all receipt summaries. Decides which receipts count towards the totals.
//!
//! An update only examines files with the same content, or the same date and total. Only a merchant correction scans
//! all files.

use crate::{
    date::Date,
    money::Money,
    read::are_alike,
    receipt::{Seller, Subject},
    summary::{Status, Summary},
    totals::Totals,
};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of receipts with the same date and total to compare against.
const CANDIDATES_MAX: usize = 100;

/// Where `althing up --samples` and the manual put invented receipts.
const SAMPLES: &str = "/receipts/samples/";

/// Sort key: (content hash, is uncorrected, revision, path). Only the first of several identical files is counted.
type ContentKey = (String, bool, u64, String);
/// Sort key: ((date, total), revision, path).
type PurchaseKey = ((Date, Money), u64, String);

#[derive(Default)]
pub(crate) struct Ledger {
    files: BTreeMap<String, Summary>,
    by_content: BTreeSet<ContentKey>,
    /// Index by date and total. Excludes copies and ignored files.
    by_purchase: BTreeSet<PurchaseKey>,
    /// User-entered seller names, keyed by revision and path.
    named: BTreeMap<(u64, String), (Seller, String)>,
    /// The number of counted receipts that are no samples.
    real: usize,
    pub(crate) totals: Totals,
}

impl Ledger {
    /// Inserts or removes the summary of `path`. Returns the previous summary.
    pub(crate) fn set(&mut self, path: &str, new: Option<Summary>) -> Option<Summary> {
        let old = self.files.remove(path);
        if let Some(old) = &old {
            self.by_content.remove(&content_key(path, old));
            if let Some(key) = purchase_key(path, old) {
                self.by_purchase.remove(&key);
            }
            self.named.remove(&(old.since, path.into()));
            self.real -= usize::from(is_real(path, old));
            self.totals.count(old, -1);
        }
        if let Some(new) = new {
            self.by_content.insert(content_key(path, &new));
            self.by_purchase.extend(purchase_key(path, &new));
            if let Some(name) = new.given_name() {
                self.named.insert((new.since, path.into()), (new.seller.clone(), name.clone()));
            }
            self.real += usize::from(is_real(path, &new));
            self.totals.count(&new, 1);
            self.files.insert(path.into(), new);
        }
        old
    }

    /// Like `set`, but returns the other files whose status must be recomputed.
    pub(crate) fn change(&mut self, path: &str, new: Option<Summary>) -> Vec<String> {
        let had_real = self.real > 0;
        let old = self.set(path, new);
        let mut touched = Vec::new();
        if had_real != (self.real > 0) {
            touched.extend(self.files.keys().filter(|path| path.starts_with(SAMPLES)));
        }
        for summary in old.iter().chain(self.files.get(path)) {
            if self.original(path, summary).is_none() {
                touched.extend(self.copies(&summary.content).map(|key| &key.3));
            }
            if summary.given_name().is_some() {
                let files = self.files.iter().filter(|file| file.1.seller.is_same(&summary.seller));
                touched.extend(files.map(|(path, _)| path));
            }
            if let Some(own) = purchase_key(path, summary) {
                let later = self.by_purchase.range(&own..).take_while(|key| key.0 == own.0);
                touched.extend(later.map(|key| &key.2));
            }
        }
        touched.into_iter().filter(|path| self.is_misjudged(path)).cloned().collect()
    }

    /// Returns all files whose stored status is stale.
    pub(crate) fn misjudged(&self) -> impl Iterator<Item = String> {
        self.files.keys().filter(|path| self.is_misjudged(path)).cloned()
    }

    fn is_misjudged(&self, path: &str) -> bool {
        let file = self.files.get(path);
        file.is_some_and(|file| {
            self.verdict(path, file) != (file.status, file.same_as.clone())
                || self.taught(path, file) != file.taught
        })
    }

    /// Returns the most recent user-entered name for this seller from another receipt.
    pub(crate) fn taught(&self, path: &str, summary: &Summary) -> Option<String> {
        let mut others = self.named.iter().rev().filter(|((_, other), _)| other != path);
        let (_, (_, name)) = others.find(|(_, (seller, _))| seller.is_same(&summary.seller))?;
        (!summary.corrected.contains(&Subject::Merchant)).then(|| name.clone())
    }

    /// Computes the status of the receipt at `path`. For a copy or duplicate, also returns the original's path.
    pub(crate) fn verdict(&self, path: &str, summary: &Summary) -> (Status, Option<String>) {
        if summary.answer("ignore") == Some(true) {
            return (Status::Ignored, None);
        }
        if self.real > 0 && path.starts_with(SAMPLES) {
            return (Status::Sample, None);
        }
        if let Some(original) = self.original(path, summary) {
            return (Status::Copy, Some(original.clone()));
        }
        match (summary.answer("duplicate"), self.twin(path, summary)) {
            // If the other photo is deleted, even a confirmed duplicate must count.
            (None | Some(true), Some(twin)) => (Status::Duplicate, Some(twin.clone())),
            _ if summary.total.is_some() => (Status::Counted, None),
            _ if summary.is_letter => (Status::Letter, None),
            _ if summary.edition.is_none() => (Status::Waiting, None),
            _ => (Status::Incomplete, None),
        }
    }

    fn copies(&self, content: &str) -> impl Iterator<Item = &ContentKey> + use<'_> {
        let content = content.to_owned();
        let first = (content.clone(), false, 0, String::new());
        self.by_content.range(first..).take_while(move |key| key.0 == content)
    }

    /// Finds an identical file that takes precedence over `path`.
    fn original(&self, path: &str, summary: &Summary) -> Option<&String> {
        let first = self.copies(&summary.content).find(|key| key.3 != path)?;
        (*first < content_key(path, summary)).then_some(&first.3)
    }

    /// Finds an older file showing the same purchase.
    fn twin(&self, path: &str, summary: &Summary) -> Option<&String> {
        let purchase = summary.date.zip(summary.total)?;
        let older = (purchase, 0, String::new())..(purchase, summary.since, path.to_owned());
        let older = self.by_purchase.range(older).take(CANDIDATES_MAX).map(|key| &key.2);
        older.filter(|other| *other != path).find(|other| {
            self.files.get(*other).is_some_and(|other| is_same_purchase(summary, other))
        })
    }
}

fn is_real(path: &str, summary: &Summary) -> bool {
    summary.status == Status::Counted && !path.starts_with(SAMPLES)
}

fn content_key(path: &str, summary: &Summary) -> ContentKey {
    (summary.content.clone(), summary.corrected.is_empty(), summary.since, path.into())
}

fn purchase_key(path: &str, summary: &Summary) -> Option<PurchaseKey> {
    let is_purchase = matches!(summary.status, Status::Counted | Status::Duplicate);
    Some((summary.date.zip(summary.total).filter(|_| is_purchase)?, summary.since, path.into()))
}

/// Compares two receipts whose date and total already match. Ignores values missing from either one.
fn is_same_purchase(a: &Summary, b: &Summary) -> bool {
    let same = |a: &Option<String>, b: &Option<String>| Some(a.as_ref()? == b.as_ref()?);
    // OCR misreads a long number more often than a time.
    let is_same_stamp = same(&a.time, &b.time).or(same(&a.number, &b.number));
    a.content != b.content
        && is_same_stamp != Some(false)
        && same(&a.currency, &b.currency) != Some(false)
        && a.merchant.as_ref().zip(b.merchant.as_ref()).is_none_or(|(a, b)| are_alike(a, b))
}
