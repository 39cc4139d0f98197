//! Detects the currency from its code or symbol.

use super::{
    figures,
    marks::{self, Mark, Reach},
    region::Country,
    rows::Row,
    words::records,
};
use crate::{
    money::Money,
    receipt::{Doubt, Field, Source, Subject},
    settings::Settings,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::LazyLock,
};

/// All ISO 4217 currencies, including withdrawn ones: code, decimals and signs.
const CURRENCIES: &str = include_str!("../../lists/currencies.txt");
const SIGNS: &str = include_str!("../../lists/signs.txt");
/// The maximum number of currencies suggested in a review.
const GUESSES_MAX: usize = 4;

/// Candidate currencies for a code or symbol, most likely first.
pub(super) type Codes = &'static [&'static str];

/// Codes like ALL, CUP and PEN are also words, so alphabetic marks come only from `SIGNS`.
static MARKS: LazyLock<BTreeMap<&str, Vec<&str>>> = LazyLock::new(|| {
    let mut marks = BTreeMap::<_, Vec<_>>::new();
    for [code, _, signs] in records(CURRENCIES) {
        for sign in signs.split(' ').filter(|sign| !sign.chars().all(char::is_alphabetic)) {
            marks.entry(sign).or_default().push(code);
        }
    }
    for [signs, codes] in records(SIGNS) {
        for sign in signs.split(' ') {
            marks.insert(sign, if codes.is_empty() { sign } else { codes }.split(' ').collect());
        }
    }
    marks
});

pub(super) fn meanings(mark: &str) -> Option<Codes> {
    MARKS.get(mark).map(Vec::as_slice)
}

pub(super) fn has_three_decimals(mark: &str) -> bool {
    records(CURRENCIES).any(|[code, decimals]| code == mark && decimals == "3")
}

pub(super) fn is_outside_mark(c: char) -> bool {
    !c.is_alphabetic() && !matches!(c, '$' | '£' | '¥' | '֏' | '฿' | '₠'..='⃀' | '￠'..='￦')
}

/// Strips a label attached to a currency symbol. Chinese and Japanese use no space there, and OCR may drop it.
pub(super) fn without_label(word: &str) -> &str {
    if MARKS.contains_key(word) { word } else { word.trim_matches(char::is_alphabetic) }
}

/// Returns the currency code or symbol next to the number between `before` and `after`.
pub(super) fn mark_beside<'a>(before: &'a str, after: &'a str) -> Option<&'a str> {
    let before = before.strip_suffix(' ').unwrap_or(before).trim_end_matches('.');
    let after = after.strip_prefix(' ').unwrap_or(after);
    let left = before.rsplit(is_outside_mark).next().map(without_label);
    // In "2 $3.00", the sign belongs to the next number.
    let is_free = |mark: &&str| !after[mark.len()..].chars().take(2).any(char::is_numeric);
    let right = after.split(is_outside_mark).next().filter(is_free);
    left.into_iter().chain(right).find(|mark| MARKS.contains_key(mark))
}

/// Drops the amounts below the first total that are in another currency. They are only informational.
pub(super) fn drop_converted(rows: &mut [Row]) {
    let mut own = None;
    for Row { text, words, amounts, .. } in rows {
        let codes =
            |span: &Range<usize>| meanings(mark_beside(&text[..span.start], &text[span.end..])?);
        if own.is_none() && words.has(figures::TOTAL) {
            own = amounts.iter().find_map(|amount| codes(&amount.span));
        }
        amounts.retain(|amount| {
            let both = own.zip(codes(&amount.span));
            both.is_none_or(|(own, codes)| own.iter().any(|code| codes.contains(code)))
        });
    }
}

pub(super) fn find(
    rows: &[Row],
    total: &Field<Money>,
    country: Option<Country>,
    settings: &Settings,
    doubts: &mut Vec<Doubt>,
) -> Option<Field<String>> {
    let marks = marks::of(rows, total);
    let local = country.iter().flat_map(|country| {
        country.currencies.split(' ').map(|code| country.row.field(code.to_owned()))
    });
    let local: Vec<_> = local.collect();
    let home =
        settings.currency.clone().map(|code| Field::given_by("the setting `currency`", code));
    let best = marks.first();
    // Accept a code that is also a word only next to the total, and only if there is no better evidence.
    if best.is_none_or(|mark| mark.reach == Reach::OtherAmount)
        && let Some(code) = rare_code(&total.source)
    {
        return Some(code);
    }
    let Some(mark) = best else {
        let is_sure = home.is_some() || country.is_some_and(|country| country.is_sure);
        let guesses = distinct(local.into_iter().chain(home));
        if is_sure && guesses.len() == 1 {
            return guesses.into_iter().next();
        }
        return guess(guesses, "the receipt names no currency", doubts);
    };
    let fits = |code: &Field<String>| mark.codes.contains(&code.value.as_str());
    let rivals = marks
        .iter()
        .filter(|other| other.reach == mark.reach && !other.meanings().any(|code| fits(&code)));
    let rivals: Vec<_> = rivals.flat_map(Mark::meanings).collect();
    match mark.reach {
        // Matching the owner's currency proves nothing here, because shops abroad print conversions for visitors.
        Reach::OtherAmount if local.is_empty() || !local.iter().all(fits) => {
            let others = local.into_iter().filter(|code| !fits(code));
            let guesses = distinct(others.chain(home.filter(fits)).chain(mark.meanings()));
            guess(guesses, "the currency stands beside another amount, not the total", doubts)
        }
        Reach::Receipt if !rivals.is_empty() => {
            let guesses = distinct(mark.meanings().take(1).chain(rivals));
            guess(guesses, "the total has no currency, and the receipt names several", doubts)
        }
        Reach::Receipt if !local.is_empty() && !local.iter().any(fits) => {
            let guesses = distinct(mark.meanings().take(1).chain(local));
            guess(guesses, "the total has no currency, and the address suggests another", doubts)
        }
        _ => {
            let is_clear = |mark: &&Mark| mark.codes.len() == 1 && mark.reach > Reach::OtherAmount;
            let named = marks.iter().filter(is_clear).flat_map(Mark::meanings);
            named.chain(local).chain(home).find(fits).or_else(|| {
                guess(mark.meanings().collect(), "several currencies have this sign", doubts)
            })
        }
    }
}

fn rare_code(total: &Source) -> Option<Field<String>> {
    let is_beside = |code: &str| total.text.split(is_outside_mark).any(|word| word == code);
    let [code] = records(CURRENCIES).find(|[code]| is_beside(code) && meanings(code).is_none())?;
    Some(Field { value: code.into(), source: total.clone() })
}

fn distinct(codes: impl Iterator<Item = Field<String>>) -> Vec<Field<String>> {
    let mut seen = BTreeSet::new();
    codes.filter(|code| seen.insert(code.value.clone())).collect()
}

/// Picks the first of `guesses` and flags it for review.
fn guess(
    guesses: Vec<Field<String>>,
    reason: &str,
    doubts: &mut Vec<Doubt>,
) -> Option<Field<String>> {
    let codes = guesses.iter().take(GUESSES_MAX).map(|guess| &guess.value);
    doubts.push(Doubt::new(Subject::Currency, reason).between(codes));
    guesses.into_iter().next()
}

/// Returns the row with the receipt's strongest currency marker, if that marker can denote `code`.
pub(super) fn row_of<'a>(rows: &'a [Row], total: &Field<Money>, code: &str) -> Option<&'a Row> {
    marks::of(rows, total).first().filter(|mark| mark.codes.contains(&code)).map(|mark| mark.row)
}
