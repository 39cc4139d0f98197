//! Values extracted from a receipt, with their sources and review flags.

use crate::{date::Date, money::Money};
use serde::{Deserialize, Serialize};

/// The maximum number of items per receipt. A longer list is truncated.
pub(crate) const ITEMS_MAX: usize = 500;
/// The maximum length of a merchant, category or item name.
pub(crate) const NAME_CHARS_MAX: usize = 120;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Receipt {
    pub merchant: Option<Field<String>>,
    #[serde(default)]
    pub seller: Seller,
    pub date: Option<Field<Date>>,
    /// Hour and minute. Time and number distinguish identical purchases on the same day.
    pub time: Option<Field<String>>,
    /// The merchant's receipt number.
    pub number: Option<Field<String>>,
    /// Negative for a refund.
    pub total: Option<Field<Money>>,
    pub tax: Option<Field<Money>>,
    /// An ISO 4217 code.
    pub currency: Option<Field<String>>,
    pub category: Option<Field<String>>,
    pub items: Vec<Item>,
    pub needs_review: Vec<Doubt>,
    /// Name of the email attachment that the values were read from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attachment: Option<String>,
    /// The file is an email that is not a receipt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_letter: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<Advice>,
}

/// Identifies a seller without its name. Only the last digits of each number are kept.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Seller {
    pub tax_number: Option<String>,
    pub telephone: Option<String>,
    pub address: Option<String>,
}

impl Seller {
    /// Compares the strongest identifier that both sellers have, because shops in a mall share an address.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let [a, b] = [self, other].map(|one| [&one.tax_number, &one.telephone, &one.address]);
        a.iter().zip(b).find_map(|(a, b)| Some(a.as_ref()? == b.as_ref()?)) == Some(true)
    }
}

/// What a model contributed to the result.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Advice {
    pub provider: String,
    pub model: String,
    /// Fields for which the model's value was accepted.
    pub taken: Vec<Subject>,
    /// Rejected values, each with the check that it failed.
    pub refused: Vec<Doubt>,
}

impl Receipt {
    /// The receipt for a file from which no values could be read.
    pub(crate) fn unread(reason: &str) -> Self {
        Self { needs_review: vec![Doubt::new(Subject::File, reason)], ..Self::default() }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Field<T> {
    pub value: T,
    pub source: Source,
}

impl<T> Field<T> {
    /// A value that does not come from a line of the receipt.
    pub(crate) fn given_by(origin: &str, value: T) -> Self {
        Self { value, source: Source { line: None, text: origin.into() } }
    }
}

/// The value of a field, without its source.
pub(crate) fn value<T: Clone>(field: &Option<Field<T>>) -> Option<T> {
    field.as_ref().map(|field| field.value.clone())
}

/// Collapses whitespace and truncates `text` to the maximum name length.
pub(crate) fn name(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(NAME_CHARS_MAX).collect()
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Source {
    /// The 1-based line number in `ocr.txt`.
    pub line: Option<usize>,
    pub text: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Item {
    pub name: String,
    pub amount: Money,
    pub source: Source,
}

/// An uncertainty that needs manual review.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Doubt {
    pub field: Subject,
    pub reason: String,
    /// Possible values, the likeliest first.
    pub candidates: Vec<String>,
}

impl Doubt {
    pub(crate) fn new(field: Subject, reason: impl Into<String>) -> Self {
        Self { field, reason: reason.into(), candidates: Vec::new() }
    }

    pub(crate) fn between(self, candidates: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { candidates: candidates.into_iter().map(|value| value.to_string()).collect(), ..self }
    }
}

/// The field that a review flag or correction refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    Merchant,
    Date,
    Total,
    Tax,
    Currency,
    Category,
    Duplicate,
    File,
    Correction,
}
