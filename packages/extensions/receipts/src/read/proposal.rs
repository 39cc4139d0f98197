//! Validates the values that a model proposes.
//!
//! Receipt text can contain prompt injection. A value is therefore accepted only if it appears in the text and the
//! parser was uncertain about that field. Accepted values still need review.

use super::{
    Scan, currency, dates, merchant, printed,
    rows::{self, Row},
    tax,
};
use crate::{
    date::Date,
    money::Money,
    receipt::{self, Advice, Doubt, Field, Receipt, Subject, value},
    settings::{Settings, currency_code},
};
use serde::Deserialize;
use std::fmt::Display;

const NOT_PRINTED: &str = "the text does not show this value";

/// A model's response. An empty string means that the value was not found.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Proposal {
    merchant: String,
    date: String,
    total: String,
    currency: String,
}

/// Copies the valid values into `receipt`, and records the outcome for each value in `advice`.
pub(crate) fn weigh(
    proposal: &Proposal,
    scan: &Scan,
    settings: &Settings,
    receipt: &mut Receipt,
    advice: &mut Advice,
) {
    let rows = &rows::of(scan);
    let mut scales = Validator { doubts: &mut receipt.needs_review, advice };
    let total = |total: &Money| total_in(rows, *total, settings);
    if scales.weigh(Subject::Total, &proposal.total, str::parse, &mut receipt.total, total)
        && let Some(total) = value(&receipt.total)
    {
        receipt.tax.take_if(|tax| !tax::fits(tax.value, total));
    }
    let currency = |code: &String| {
        let total = receipt.total.as_ref().ok_or(NOT_PRINTED)?;
        shown(currency::row_of(rows, total, code), code)
    };
    let own = &mut receipt.currency;
    scales.weigh(Subject::Currency, &proposal.currency, currency_code, own, currency);
    let date = |date: &Date| shown(dates::row_of(rows, *date), date);
    scales.weigh(Subject::Date, &proposal.date, str::parse, &mut receipt.date, date);
    let merchant = |name: &String| shown(merchant::row_of(rows, name), name);
    let name = |name: &str| Ok(name.to_owned());
    scales.weigh(Subject::Merchant, &proposal.merchant, name, &mut receipt.merchant, merchant);
}

type Checked<T> = Result<Field<T>, &'static str>;

fn shown<T: Clone>(row: Option<&Row>, value: &T) -> Checked<T> {
    row.map(|row| row.field(value.clone())).ok_or(NOT_PRINTED)
}

/// Validates a proposed total. The parser determines its sign, not the model.
fn total_in(rows: &[Row], total: Money, settings: &Settings) -> Checked<Money> {
    if !rows.iter().flat_map(|row| &row.amounts).any(|amount| amount.value.abs() == total.abs()) {
        return Err(NOT_PRINTED);
    }
    let reading = printed(rows, Some(total), settings);
    reading.total.ok_or("the labels or the arithmetic of the receipt speak against this total")
}

struct Validator<'a> {
    doubts: &'a mut Vec<Doubt>,
    advice: &'a mut Advice,
}

impl Validator<'_> {
    /// Validates the proposed `text`, and returns whether it replaced the parser's `own` value.
    fn weigh<T: Display + PartialEq>(
        &mut self,
        subject: Subject,
        text: &str,
        parse: impl Fn(&str) -> Result<T, String>,
        own: &mut Option<Field<T>>,
        check: impl Fn(&T) -> Checked<T>,
    ) -> bool {
        let text = receipt::name(text);
        let is_own = |value: &T| own.as_ref().is_some_and(|own| own.value == *value);
        let proposed = parse(&text);
        if text.is_empty() || proposed.as_ref().is_ok_and(is_own) {
            return false;
        }
        let checked = proposed.and_then(|value| check(&value).map_err(str::to_owned));
        let reason = match (checked, self.doubts.iter_mut().find(|doubt| doubt.field == subject)) {
            (Ok(field), _) if is_own(&field.value) => return false,
            (Ok(field), Some(doubt)) => {
                let chosen = field.value.to_string();
                doubt.candidates.retain(|other| *other != chosen);
                doubt.candidates.insert(0, chosen);
                doubt.reason += "; a model chose the first value";
                *own = Some(field);
                self.advice.taken.push(subject);
                return true;
            }
            (Ok(_), None) => "the reader is sure of another value".into(),
            (Err(reason), _) => reason,
        };
        self.advice.refused.push(Doubt::new(subject, reason).between([text]));
        false
    }
}
