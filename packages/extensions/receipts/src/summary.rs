//! The receipt summary stored in a file's metadata. Used for searching, and to rebuild the ledger at startup.

use crate::{
    date::Date,
    money::Money,
    receipt::{Doubt, Receipt, Seller, Subject, value},
};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Status {
    /// Included in the totals, unlike every other status.
    Counted,
    /// The receipt has no total.
    #[default]
    Incomplete,
    /// Another file has the same bytes.
    Copy,
    /// Another file shows the same purchase.
    Duplicate,
    /// A user has marked the file as not a receipt.
    Ignored,
    /// OCR cannot run now, for example without its model.
    Waiting,
    /// The file is an email that is not a receipt.
    Letter,
    /// The file is a sample, and there are real receipts.
    Sample,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Summary {
    pub(crate) status: Status,
    /// For a copy or duplicate, the path of the original.
    pub(crate) same_as: Option<String>,
    pub(crate) merchant: Option<String>,
    #[serde(default)]
    pub(crate) seller: Seller,
    /// Merchant name inherited from a correction to another receipt, if any.
    pub(crate) taught: Option<String>,
    pub(crate) date: Option<Date>,
    /// `month` and `review` are derived from other fields, because search only matches entire values.
    pub(crate) month: Option<String>,
    pub(crate) time: Option<String>,
    pub(crate) number: Option<String>,
    pub(crate) total: Option<Money>,
    pub(crate) tax: Option<Money>,
    pub(crate) currency: Option<String>,
    pub(crate) category: String,
    pub(crate) review: bool,
    pub(crate) needs_review: Vec<Doubt>,
    pub(crate) corrected: Vec<Subject>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_letter: bool,
    /// The correction already applied to these values.
    pub(crate) correction: serde_json::Map<String, serde_json::Value>,
    /// Content hash.
    pub(crate) content: String,
    /// The revision at which the content was written. Of two equal receipts, the older one counts.
    pub(crate) since: u64,
    /// Version and settings of the reader. None while the file waits for OCR.
    pub(crate) edition: Option<String>,
}

impl Summary {
    /// The values of `receipt`, with defaults for the fields that describe its file.
    pub(crate) fn of(receipt: &Receipt) -> Self {
        Self {
            merchant: value(&receipt.merchant),
            seller: receipt.seller.clone(),
            date: value(&receipt.date),
            month: value(&receipt.date).map(Date::month),
            time: value(&receipt.time),
            number: value(&receipt.number),
            total: value(&receipt.total),
            tax: value(&receipt.tax),
            currency: value(&receipt.currency),
            category: value(&receipt.category).unwrap_or_else(|| "other".into()),
            needs_review: receipt.needs_review.clone(),
            is_letter: receipt.is_letter,
            ..Self::default()
        }
    }

    /// The user's answer to `ignore` or `duplicate`.
    pub(crate) fn answer(&self, question: &str) -> Option<bool> {
        self.correction.get(question)?.as_bool()
    }

    /// The seller name that a user entered for this content.
    pub(crate) fn given_name(&self) -> Option<&String> {
        let is_stale = self.correction.get("content").is_some_and(|hash| *hash != self.content);
        self.merchant.as_ref().filter(|_| self.corrected.contains(&Subject::Merchant) && !is_stale)
    }

    /// Applies the status computed by the ledger. Copies, duplicates and ignored files need no review of their values.
    pub(crate) fn settle(&mut self, (status, same_as): (Status, Option<String>)) {
        if matches!(status, Status::Copy | Status::Duplicate | Status::Ignored) {
            self.needs_review.retain(|doubt| doubt.field == Subject::Correction);
        }
        let other = same_as.as_deref().unwrap_or_default();
        if status == Status::Duplicate && self.answer("duplicate").is_none() {
            let reason = format!("{other} seems to show the same purchase, and counts instead");
            self.needs_review.push(Doubt::new(Subject::Duplicate, reason));
        }
        if status == Status::Copy && !self.corrected.is_empty() {
            let reason = format!("{other} has the same bytes, and its correction counts instead");
            self.needs_review.push(Doubt::new(Subject::Correction, reason));
        }
        self.review = !self.needs_review.is_empty();
        (self.status, self.same_as) = (status, same_as);
    }
}
