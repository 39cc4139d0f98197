//! Finds the currency by its code or sign.

use super::{figures, region::Country, rows::Row, words::records};
use crate::{
    receipt::{Doubt, Field, Source, Subject},
    settings::Settings,
};
use std::{collections::BTreeMap, ops::Range, sync::LazyLock};

/// Each currency of ISO 4217, also the ended ones: code, decimals and signs.
const CURRENCIES: &str = include_str!("../../lists/currencies.txt");
const SIGNS: &str = include_str!("../../lists/signs.txt");
/// Far from amounts, these marks are parts of names.
const NAMES: [&str; 9] = ["BHD", "DIN", "FT", "KC", "KN", "KR", "LEI", "PHP", "TL"];

/// The currencies that a code or a sign can mean, the likeliest first.
type Codes = &'static [&'static str];

/// Codes like ALL, CUP and PEN are words too, so only `SIGNS` adds marks of letters.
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

fn is_outside_mark(c: char) -> bool {
    !c.is_alphabetic() && !matches!(c, '$' | '£' | '¥' | '֏' | '฿' | '₠'..='⃀' | '￠'..='￦')
}

/// No blank stands between a label and its sign in Chinese and Japanese, or if OCR has lost it.
fn without_label(word: &str) -> &str {
    if MARKS.contains_key(word) { word } else { word.trim_matches(char::is_alphabetic) }
}

/// The code or sign that belongs to the number between `before` and `after`.
pub(super) fn mark_beside<'a>(before: &'a str, after: &'a str) -> Option<&'a str> {
    let before = before.strip_suffix(' ').unwrap_or(before).trim_end_matches('.');
    let after = after.strip_prefix(' ').unwrap_or(after);
    let left = before.rsplit(is_outside_mark).next().map(without_label);
    // In "2 $3.00", the sign belongs to the next number.
    let is_free = |mark: &&str| !after[mark.len()..].chars().take(2).any(char::is_numeric);
    let right = after.split(is_outside_mark).next().filter(is_free);
    left.into_iter().chain(right).find(|mark| MARKS.contains_key(mark))
}

/// Drops the amounts below the first total that are in another currency. They only inform.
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
    total: &Source,
    country: Option<Country>,
    settings: &Settings,
    doubts: &mut Vec<Doubt>,
) -> Option<Field<String>> {
    let marks = marks(rows, total);
    let local = country.iter().flat_map(|country| {
        country.currencies.split(' ').map(|code| country.row.field(code.to_owned()))
    });
    let home =
        settings.currency.clone().map(|code| Field::given_by("the setting `currency`", code));
    let Some((codes, (_, row))) = marks.iter().max_by_key(|(_, (weight, _))| weight) else {
        // A code that may be a word counts only beside the total, and only for lack of another mark.
        let is_beside = |code: &str| total.text.split(is_outside_mark).any(|word| word == code);
        if let Some([code]) = records(CURRENCIES).find(|[code]| is_beside(code)) {
            return Some(Field { value: code.into(), source: total.clone() });
        }
        let is_sure = home.is_some() || country.is_some_and(|country| country.is_sure);
        let mut guesses: Vec<_> = local.chain(home).collect();
        guesses.dedup_by(|a, b| a.value == b.value);
        if !is_sure || guesses.len() > 1 {
            let doubt = Doubt::new(Subject::Currency, "the receipt names no currency");
            doubts.push(doubt.between(guesses.iter().map(|guess| &guess.value)));
        }
        return guesses.into_iter().next();
    };
    let named = marks.iter().filter(|(codes, _)| codes.len() == 1);
    let named = named.map(|(codes, (_, row))| row.field(codes.concat()));
    let decided = named.chain(local).chain(home).find(|code| codes.contains(&code.value.as_str()));
    decided.or_else(|| {
        let doubt = Doubt::new(Subject::Currency, "several currencies have this sign");
        doubts.push(doubt.between(codes.iter().take(4)));
        Some(row.field((*codes.first()?).to_owned()))
    })
}

/// The row whose mark can mean `code`. Only the marks of the currency that the receipt uses most count.
pub(super) fn row_of<'a>(rows: &'a [Row], total: &Source, code: &str) -> Option<&'a Row> {
    let (codes, (_, row)) = marks(rows, total).into_iter().max_by_key(|mark| mark.1.0)?;
    codes.contains(&code).then_some(row)
}

/// The meanings of the printed marks, each with its weight and its best row.
fn marks<'a>(rows: &'a [Row], total: &Source) -> BTreeMap<Codes, (usize, &'a Row)> {
    let mut marks = BTreeMap::new();
    for row in rows {
        let mut is_first = true;
        for word in row.text.split(is_outside_mark).filter(|word| !word.is_empty()) {
            let codes = meanings(without_label(word));
            // In other rows, "Fr." is Friday.
            let codes =
                codes.or((word == "Fr" && Some(row.line) == total.line).then_some(&["CHF"][..]));
            // Far from amounts, small letters are a word too.
            let may_be_name = row.amounts.is_empty()
                && (word.is_ascii() && word.contains(char::is_lowercase) || NAMES.contains(&word));
            let Some(codes) = codes.filter(|_| !may_be_name) else { continue };
            let (weight, best) = marks.entry(codes).or_insert((0, row));
            *weight += 1 + row.amounts.len();
            if Some(row.line) == total.line && std::mem::take(&mut is_first) {
                (*weight, *best) = (*weight + 10 * rows.len(), row);
            }
        }
    }
    marks
}
