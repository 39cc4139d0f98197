//! Finds the country of a receipt and its day/month order.

use super::{figures::TAX, rows::Row, words::records};
use crate::settings::{Order, Settings};

/// Addresses are within this many rows of the top or bottom.
const ADDRESS_ROWS: usize = 20;

/// The country of a receipt, or the countries that share a currency.
#[derive(Clone, Copy, Debug)]
pub(super) struct Country<'a> {
    /// The currency code, or two codes if the country recently changed currency.
    pub(super) currencies: &'static str,
    order: Order,
    /// The first row that points to the country.
    pub(super) row: &'a Row,
    /// Several rows point to this country, and far fewer to any other.
    pub(super) is_sure: bool,
}

const COUNTRIES: &str = include_str!("../../lists/countries.txt");

/// Common receipt words in languages that use day-first dates.
const DAY_FIRST_WORDS: &str = include_str!("../../lists/day_first.txt");

/// Returns the country indicated by the most rows.
pub(super) fn country(rows: &[Row]) -> Option<Country<'_>> {
    let (head, rest) = rows.split_at(rows.len().min(ADDRESS_ROWS));
    let foot = &rest[rest.len().saturating_sub(ADDRESS_ROWS)..];
    // Goods can be named after places, but the name of a tax does identify the country.
    let rows =
        || head.iter().chain(foot).filter(|row| row.amounts.is_empty() || row.words.has(TAX));
    let votes = records(COUNTRIES).filter_map(|[currencies, order, words, codes, shared]| {
        let weight = |row: &Row| {
            let has_code = codes.split_terminator('|').any(|code| has_code(&row.text, code));
            2 * usize::from(has_code) + usize::from(row.words.has(words))
        };
        let (row, order) = (rows().find(|row| weight(row) > 0)?, Order::named(order)?);
        // "Str." is German, unless something else points to Romania or Switzerland.
        let shared = rows().filter(|row| row.words.has(shared)).count();
        let weight = rows().map(weight).sum::<usize>() + shared;
        Some((weight, Country { currencies, order, row, is_sure: false }))
    });
    let mut votes: Vec<(usize, _)> = votes.collect();
    votes.sort_by_key(|(weight, country)| (std::cmp::Reverse(*weight), country.row.line));
    let (&(weight, best), others) = (votes.first()?, votes.get(1).map_or(0, |other| other.0));
    let is_sure = weight > (2 * others).max(1) && !best.currencies.contains(' ');
    Some(Country { is_sure, ..best })
}

/// Returns whether `text` contains the pattern `form`, where `#` matches a digit and `@` an uppercase letter.
fn has_code(text: &str, form: &str) -> bool {
    let fits = |(wanted, read): (u8, &u8)| match wanted {
        b'#' => read.is_ascii_digit(),
        b'@' => read.is_ascii_uppercase(),
        _ => wanted == *read,
    };
    let (text, is_inner) = (text.as_bytes(), u8::is_ascii_alphanumeric);
    // A domain suffix ends a word, and a dialling code starts one.
    text.windows(form.len()).enumerate().any(|(at, code)| {
        form.bytes().zip(code).all(fits)
            && (form.starts_with(['.', ',']) || !text[..at].last().is_some_and(is_inner))
            && (form.starts_with('+') || !text.get(at + code.len()).is_some_and(is_inner))
    })
}

/// The likelier order of day and month.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leaning {
    pub(super) order: Order,
    pub(super) is_sure: bool,
}

/// Infers the date order from the address, currency and language if they agree. Falls back to the owner's setting.
pub(super) fn order(
    rows: &[Row],
    country: Option<Country>,
    currency: Option<&str>,
    is_currency_printed: bool,
    settings: &Settings,
) -> Leaning {
    let mut orders = records(COUNTRIES).filter(|[codes, _]| Some(*codes) == currency);
    let of_currency =
        orders.find_map(|[_, order]| Order::named(order)).or(currency.map(|_| Order::DayFirst));
    let hints = [
        country.map(|country| country.order),
        rows.iter().any(|row| row.words.has(DAY_FIRST_WORDS)).then_some(Order::DayFirst),
        of_currency.filter(|_| is_currency_printed),
    ];
    let is_known = |hint: &Order| *hint != Order::Unknown;
    let mut hints: Vec<_> = hints.into_iter().flatten().filter(is_known).collect();
    hints.dedup();
    match (&hints[..], settings.date_order) {
        ([] | [_, _, ..], Order::Unknown) => {
            let order = hints.first().copied().or(of_currency).unwrap_or(Order::DayFirst);
            Leaning { order, is_sure: false }
        }
        (&[order], _) | (_, order) => Leaning { order, is_sure: true },
    }
}
