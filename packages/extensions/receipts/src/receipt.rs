//! The values of one receipt, with their sources and doubts.

use crate::{date::Date, money::Money};
use serde::{Deserialize, Serialize};

/// Items of one receipt. A longer list is cut.
pub(crate) const ITEMS_MAX: usize = 500;
/// Characters of a merchant, a category or an item's name.
pub(crate) const NAME_CHARS_MAX: usize = 120;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Receipt {
    pub merchant: Option<Field<String>>,
    #[serde(default)]
    pub seller: Seller,
    pub date: Option<Field<Date>>,
    /// Hour and minute. Time and number tell equal purchases of one day apart.
    pub time: Option<Field<String>>,
    /// The merchant's number of the receipt.
    pub number: Option<Field<String>>,
    /// Negative for a refund.
    pub total: Option<Field<Money>>,
    pub tax: Option<Field<Money>>,
    /// A code of ISO 4217.
    pub currency: Option<Field<String>>,
    pub category: Option<Field<String>>,
    pub items: Vec<Item>,
    pub needs_review: Vec<Doubt>,
    /// The name of the mail's attachment that has the values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attachment: Option<String>,
    /// The file is a mail, and no receipt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_letter: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<Advice>,
}

/// Tells a seller without its name. The numbers have only their last digits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Seller {
    pub tax_number: Option<String>,
    pub telephone: Option<String>,
    pub address: Option<String>,
}

impl Seller {
    /// The strongest key that both have decides: the shops of a mall share their address.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        let [a, b] = [self, other].map(|one| [&one.tax_number, &one.telephone, &one.address]);
        a.iter().zip(b).find_map(|(a, b)| Some(a.as_ref()? == b.as_ref()?)) == Some(true)
    }
}

/// The part that a model had in a reading.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Advice {
    pub provider: String,
    pub model: String,
    /// The fields that have the model's value.
    pub taken: Vec<Subject>,
    /// The model's other values, each with the check that it failed.
    pub refused: Vec<Doubt>,
}

impl Receipt {
    /// The receipt of a file that gave no values.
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
    /// A value that stands on no line of the receipt.
    pub(crate) fn given_by(origin: &str, value: T) -> Self {
        Self { value, source: Source { line: None, text: origin.into() } }
    }
}

/// The value of a field, without its source.
pub(crate) fn value<T: Clone>(field: &Option<Field<T>>) -> Option<T> {
    field.as_ref().map(|field| field.value.clone())
}

/// `text` on one line, cut to the length of a name.
pub(crate) fn name(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(NAME_CHARS_MAX).collect()
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Source {
    /// The line of `ocr.txt`, from 1.
    pub line: Option<usize>,
    pub text: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Item {
    pub name: String,
    pub amount: Money,
    pub source: Source,
}

/// A question for a person.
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

/// The subject of a doubt or of a correction.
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
