//! Finds the currency by its code or sign.

use super::{region::Country, rows::Row};
use crate::{
    receipt::{Doubt, Field, Source, Subject},
    settings::Settings,
};
use std::collections::BTreeMap;

/// Codes of ISO 4217, without the codes that are common words.
const CODES: &str = "EUR USD GBP CHF JPY CNY INR MYR SGD AUD NZD CAD HKD SEK NOK DKK ISK PLN CZK \
    HUF RON BGN RSD UAH BRL MXN ARS CLP ZAR AED SAR ILS EGP KES NGN THB IDR VND KRW TWD KWD BHD \
    OMR JOD TND";

/// Signs, and the currencies that each sign can mean, the likeliest first.
const SIGNS: &[(&str, &str)] = &[
    ("€ Euro EURO euro euros Eur", "EUR"),
    ("£", "GBP"),
    ("$", "USD CAD AUD NZD SGD HKD MXN ARS CLP TWD MYR"),
    ("US$", "USD"),
    ("C$ CA$", "CAD"),
    ("A$ AU$", "AUD"),
    ("NZ$", "NZD"),
    ("S$", "SGD"),
    ("HK$", "HKD"),
    ("R$", "BRL"),
    ("RM Rm Ringgit RINGGIT", "MYR"),
    ("₹ Rs", "INR"),
    ("Rp", "IDR"),
    ("¥", "JPY CNY"),
    ("円", "JPY"),
    ("元", "CNY"),
    ("₩", "KRW"),
    ("฿", "THB"),
    ("₺", "TRY"),
    ("₱", "PHP"),
    ("kr Kr", "SEK NOK DKK ISK"),
    ("zł", "PLN"),
    ("Kč", "CZK"),
    ("Ft", "HUF"),
    ("SFr", "CHF"),
];

/// The codes that `mark` can mean, separated by blanks.
fn meanings(mark: &str) -> Option<&'static str> {
    let sign = || SIGNS.iter().find(|(signs, _)| signs.split(' ').any(|sign| sign == mark));
    CODES.split(' ').find(|code| *code == mark).or_else(|| sign().map(|(_, codes)| *codes))
}

pub(super) fn is_mark(word: &str) -> bool {
    meanings(word).is_some()
}

pub(super) fn has_three_decimals(mark: &str) -> bool {
    ["KWD", "BHD", "OMR", "JOD", "TND"].contains(&mark)
}

fn is_outside_mark(c: char) -> bool {
    !c.is_alphabetic() && !"€£$₹¥₩฿₺₱".contains(c)
}

/// The code or sign that belongs to the number between `before` and `after`.
pub(super) fn mark_beside<'a>(before: &'a str, after: &'a str) -> Option<&'a str> {
    let before = before.strip_suffix(' ').unwrap_or(before).trim_end_matches('.');
    let after = after.strip_prefix(' ').unwrap_or(after);
    let left = before.rsplit(is_outside_mark).next();
    // In "2 $3.00", the sign belongs to the next number.
    let is_free = |mark: &&str| !after[mark.len()..].chars().take(2).any(char::is_numeric);
    let right = after.split(is_outside_mark).next().filter(is_free);
    left.into_iter().chain(right).find(|mark| is_mark(mark))
}

pub(super) fn find(
    rows: &[Row],
    total: &Source,
    country: Option<(&Country, &Row)>,
    settings: &Settings,
    doubts: &mut Vec<Doubt>,
) -> Option<Field<String>> {
    let marks = marks(rows, total);
    let local = country.map(|(country, row)| row.field(country.currency.to_owned()));
    let home =
        settings.currency.clone().map(|code| Field::given_by("the setting `currency`", code));
    let Some((codes, (_, row))) = marks.iter().max_by_key(|(_, (weight, _))| weight) else {
        let mut guesses: Vec<_> = local.iter().chain(&home).map(|guess| &guess.value).collect();
        guesses.dedup();
        if home.is_none() || guesses.len() > 1 {
            let doubt = Doubt::new(Subject::Currency, "the receipt names no currency");
            doubts.push(doubt.between(guesses));
        }
        return local.or(home);
    };
    let codes: Vec<_> = codes.split(' ').collect();
    let named = marks.iter().map(|(code, (_, row))| row.field((*code).to_owned()));
    let decided = named.chain(local).chain(home).find(|code| codes.contains(&code.value.as_str()));
    decided.or_else(|| {
        let doubt = Doubt::new(Subject::Currency, "several currencies have this sign");
        doubts.push(doubt.between(codes.iter().take(4)));
        Some(row.field((*codes.first()?).to_owned()))
    })
}

/// The row whose mark can mean `code`. Only the marks of the currency that the receipt uses most count.
pub(super) fn row_of<'a>(rows: &'a [Row], total: &Source, code: &str) -> Option<&'a Row> {
    let (codes, (_, row)) =
        marks(rows, total).into_iter().max_by_key(|(_, (weight, _))| *weight)?;
    codes.split(' ').any(|meant| meant == code).then_some(row)
}

/// The meanings of the printed marks, each with its weight and its best row.
fn marks<'a>(rows: &'a [Row], total: &Source) -> BTreeMap<&'static str, (usize, &'a Row)> {
    let mut marks = BTreeMap::new();
    for row in rows {
        for word in row.text.split(is_outside_mark).filter(|word| !word.is_empty()) {
            // OCR may join a sign to its label. Far from amounts, "Euro" and "BHD" are in names.
            let codes = meanings(word).or_else(|| meanings(word.trim_matches(char::is_alphabetic)));
            // In other rows, "Fr." is Friday.
            let codes = codes.or((word == "Fr" && Some(row.line) == total.line).then_some("CHF"));
            let may_be_name =
                row.amounts.is_empty() && (word.contains(char::is_lowercase) || word == "BHD");
            let Some(codes) = codes.filter(|_| !may_be_name) else { continue };
            let (weight, best) = marks.entry(codes).or_insert((0, row));
            *weight += 1 + row.amounts.len();
            if Some(row.line) == total.line {
                (*weight, *best) = (*weight + 10 * rows.len(), row);
            }
        }
    }
    marks
}
