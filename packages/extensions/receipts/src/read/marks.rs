//! Finds currency markers (codes and symbols) and ranks them as evidence for the total's currency.

use super::{
    currency::{Codes, is_outside_mark, mark_beside, meanings, without_label},
    rows::Row,
};
use crate::{money::Money, receipt::Field};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// Currency codes that are treated as part of a name unless they appear near an amount.
const NAMES: [&str; 9] = ["BHD", "DIN", "FT", "KC", "KN", "KR", "LEI", "PHP", "TL"];

/// What a currency marker applies to, ordered from weakest to strongest evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reach {
    /// An amount that may be a conversion or an exchange rate.
    OtherAmount,
    /// A heading, a note, or several prices above the total.
    Receipt,
    /// The total repeated in another row, or two amounts that yield it, like cash and change.
    SameAmount,
    Total,
}

/// All occurrences of currency markers with the same meaning.
pub(super) struct Mark<'a> {
    pub(super) codes: Codes,
    pub(super) reach: Reach,
    /// The row with the strongest evidence.
    pub(super) row: &'a Row,
    weight: usize,
}

impl Mark<'_> {
    pub(super) fn meanings(&self) -> impl Iterator<Item = Field<String>> {
        self.codes.iter().map(|code| self.row.field((*code).to_owned()))
    }
}

/// Returns the receipt's currency markers, strongest first.
pub(super) fn of<'a>(rows: &'a [Row], total: &Field<Money>) -> Vec<Mark<'a>> {
    let mut printed = BTreeMap::<Codes, Vec<&Row>>::new();
    for row in rows {
        for codes in in_text(&row.text, row, total) {
            printed.entry(codes).or_default().push(row);
        }
    }
    let marks = printed.into_iter().filter_map(|(codes, rows)| weigh(codes, &rows, total));
    let mut marks: Vec<_> = marks.collect();
    marks.sort_by_key(|mark| (Reverse((mark.reach, mark.weight)), mark.row.line));
    marks
}

/// Scores a currency marker, given the `rows` that contain it.
fn weigh<'a>(codes: Codes, rows: &[&'a Row], total: &Field<Money>) -> Option<Mark<'a>> {
    let amount = total.value.abs();
    let is_owner = |row: &Row| of_total(row, total) == Some(codes);
    // In "$9.00 USD", both marks belong to the amount.
    let is_alone = |row: &Row| matches!(&row.amounts[..], [only] if only.value.abs() == amount);
    let total_row = rows.iter().find(|row| Some(row.line) == total.source.line);
    let above = rows.iter().filter(|row| Some(row.line) < total.source.line);
    let reach = if total_row.is_some_and(|row| is_owner(row)) {
        Reach::Total
    } else if rows.iter().any(|row| is_owner(row) || is_alone(row))
        || two_amounts_yield(rows, amount)
    {
        Reach::SameAmount
    } else if above.count() > 1 || rows.iter().any(|row| row.amounts.is_empty()) {
        Reach::Receipt
    } else {
        Reach::OtherAmount
    };
    let row = total_row.or(rows.first())?;
    let weight = rows.iter().map(|row| 1 + row.amounts.len()).sum();
    Some(Mark { codes, reach, row, weight })
}

/// The currency mark on the total's amount in `row`. In "300,00 (12,50 EUR)", 300 has none.
fn of_total(row: &Row, total: &Field<Money>) -> Option<Codes> {
    let at = row.amounts.iter().position(|amount| amount.value.abs() == total.value.abs())?;
    let span = &row.amounts[at].span;
    let beside = mark_beside(&row.text[..span.start], &row.text[span.end..]).and_then(meanings);
    let end = if at + 1 == row.amounts.len() { row.text.len() } else { span.end };
    beside.or_else(|| in_text(&row.text[..end], row, total).next())
}

fn two_amounts_yield(rows: &[&Row], total: Money) -> bool {
    let amounts = rows.iter().flat_map(|row| &row.amounts).map(|amount| amount.value.abs());
    let amounts: BTreeSet<_> = amounts.filter(|amount| *amount != Money::ZERO).collect();
    amounts.iter().any(|amount| {
        let other = (total - *amount).abs();
        other != *amount && amounts.contains(&other)
    })
}

/// Finds the currency markers in `text`, a substring of `row`.
fn in_text(text: &str, row: &Row, total: &Field<Money>) -> impl Iterator<Item = Codes> {
    text.split(is_outside_mark).filter(|word| !word.is_empty()).filter_map(move |word| {
        // "Fr." means francs only in the total's row. Elsewhere it means Friday.
        if word == "Fr" && Some(row.line) == total.source.line {
            return meanings("CHF");
        }
        // Away from amounts, a lowercase mark may also be an ordinary word.
        let may_be_name = row.amounts.is_empty()
            && (word.is_ascii() && word.contains(char::is_lowercase) || NAMES.contains(&word));
        meanings(without_label(word)).filter(|_| !may_be_name)
    })
}
