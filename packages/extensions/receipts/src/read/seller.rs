//! Finds the numbers and address that identify a seller, however its name was read.

use super::{merchant, rows::Row, words::Words};
use crate::receipt::Seller;

const TAX_NUMBERS: &str = include_str!("../../lists/tax_numbers.txt");
const TELEPHONES: &str = "tel|tele*|tlf|tfn|ph|phone|fon|puh|тел|τηλ|*电话*|*電話*";
/// The number of rows for a party's name and address.
const PARTY_ROWS: usize = 5;
const DIGITS_MIN: usize = 7;
/// Only this many trailing digits are compared, since the country prefix is optional.
const DIGITS_MAX: usize = 9;

/// Extracts the seller's identifiers, using the address below `name_line`.
pub(super) fn find(rows: &[Row], name_line: Option<usize>) -> Seller {
    // Skip the buyer's numbers, which are the same on every seller's invoices.
    let names_buyer = |row: &Row| row.words.has(merchant::BUYERS);
    let is_buyers = |at: usize| rows[..=at].iter().rev().take(PARTY_ROWS).any(names_buyer);
    let own = (0..rows.len()).filter(|at| rows[*at].amounts.is_empty() && !is_buyers(*at));
    let own: Vec<_> = own.map(|at| &rows[at]).collect();
    let number = |labels| own.iter().find_map(|row| number_after(labels, row));
    let mut head = own.iter().skip_while(|row| Some(row.line) < name_line).take(PARTY_ROWS);
    let address = head.clone().find(|row| is_street(row));
    let is_bare = |text: &str| !text.contains(|c: char| c.is_alphabetic() || ":/.".contains(c));
    let bare = head.find(|row| row.text.starts_with(['+', '(', '0']) && is_bare(&row.text));
    Seller {
        tax_number: number(TAX_NUMBERS),
        telephone: number(TELEPHONES).or_else(|| ending(&bare?.text)),
        address: address.map(|row| digits(&row.text) + row.words.letters()),
    }
}

/// Returns whether the row is a street address. A keyword is not enough, since "Table No 5" and "Bon No 2" also contain
/// one.
pub(super) fn is_street(Row { words, text, .. }: &Row) -> bool {
    let is_long = words.letters().len() > 7 && text.contains(char::is_numeric);
    is_long && words.has(merchant::STREETS) && !words.has(merchant::NO_NAMES)
}

fn number_after(labels: &'static str, row: &Row) -> Option<String> {
    row.words.position(labels)?;
    let mut starts = row.text.match_indices(char::is_numeric).map(|(at, _)| row.text.split_at(at));
    let (_, rest) = starts.find(|(label, _)| Words::of(label).has(labels))?;
    ending(rest.split("  ").next()?.split(char::is_alphabetic).next()?)
}

fn ending(number: &str) -> Option<String> {
    let digits = digits(number);
    (digits.len() >= DIGITS_MIN).then(|| digits[digits.len().saturating_sub(DIGITS_MAX)..].into())
}

fn digits(text: &str) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}
