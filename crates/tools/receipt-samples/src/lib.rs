//! Generates receipts from fictional shops, each with its ground truth values.
//!
//! ```text
//!   locale     words, goods and formats of each country
//!   purchase   generates a random purchase
//!   layout     lays it out as a till receipt or an invoice
//!   pdf        writes the page, with the fonts that every viewer has
//!   scan       turns the PDF into a noisy, crooked picture
//!   mail       sends the page as an attachment, or as HTML
//! ```

mod layout;
mod locale;
mod mail;
mod pdf;
mod purchase;
mod scan;

use purchase::{Purchase, decimal};
use rand::{RngExt as _, SeedableRng as _, rngs::Xoshiro256PlusPlus as Chance};
use serde::{Deserialize, Serialize};
use std::io;

/// The file that maps a sample folder's file names to their [`Truth`]. The extension skips hidden files, so the whole
/// folder can be uploaded.
pub const TRUTH_FILE: &str = ".truth.json";

/// Number of easy samples: one PDF and one scan per country. Later samples are hard.
const PLAIN_SAMPLES: u32 = 14;

/// A file of the sample folder.
pub struct Sample {
    /// Like `007-de.jpg`.
    pub name: String,
    /// A PDF, a JPEG or a mail.
    pub bytes: Vec<u8>,
    /// The ground truth printed on the receipt.
    pub truth: Truth,
}

/// The values of a receipt, spelled as in `receipt.json`.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Truth {
    /// The name of the shop.
    pub merchant: String,
    /// Like `2025-03-24`.
    pub date: String,
    /// Like `1234.50`.
    pub total: String,
    /// The tax included in the total.
    pub tax: String,
    /// The ISO 4217 currency code.
    pub currency: String,
}

/// Generates sample `number` for `seed`. Odd numbers are PDFs, even numbers are scans. After the plain samples, every
/// other PDF is a scan with a poor invisible text layer.
pub fn sample(seed: u64, number: u32) -> io::Result<Sample> {
    let is_hard = number > PLAIN_SAMPLES;
    let (purchase, page, mut chance) = draw(seed, number, is_hard);
    let pdf = page.clone().finish();
    let (ending, bytes) = match number % 4 {
        0 | 2 => ("jpg", scan::of(pdf, is_hard, &mut chance)?.jpeg),
        3 if is_hard => ("pdf", page.finish_scanned(&scan::of(pdf, is_hard, &mut chance)?)),
        _ => ("pdf", pdf),
    };
    Ok(Sample::of(purchase, number, ending, bytes))
}

/// Generates mail `number` for `seed`. Odd numbers attach a PDF, and even numbers have the receipt in the body.
pub fn mail(seed: u64, number: u32) -> Sample {
    // The mails must not duplicate the files generated from the same seed.
    let (purchase, page, _) = draw(!seed, number, false);
    let bytes = mail::of(&purchase, page, &format!("{seed}-{number}"), !number.is_multiple_of(2));
    Sample::of(purchase, number, "eml", bytes)
}

fn draw(seed: u64, number: u32, is_hard: bool) -> (Purchase, pdf::Page, Chance) {
    let base: u64 = Chance::seed_from_u64(seed).random();
    let mut chance = Chance::seed_from_u64(base ^ u64::from(number));
    // Cycle through the countries, so that even a small sample has several currencies.
    let purchase = Purchase::draw(&locale::ALL[number as usize % locale::ALL.len()], &mut chance);
    let page = layout::set(&purchase, is_hard, &mut chance);
    (purchase, page, chance)
}

impl Sample {
    fn of(purchase: Purchase, number: u32, ending: &str, bytes: Vec<u8>) -> Self {
        let name = format!("{number:03}-{}.{ending}", purchase.locale.country);
        let truth = Truth {
            date: purchase.date("YYYY-MM-DD"),
            total: decimal(purchase.total()),
            tax: decimal(purchase.tax()),
            currency: purchase.locale.currency.into(),
            merchant: purchase.merchant,
        };
        Self { name, bytes, truth }
    }
}

/// Picks one of the `|`-separated `choices` at random.
fn pick(choices: &'static str, chance: &mut Chance) -> &'static str {
    let choices: Vec<_> = choices.split('|').collect();
    choices[chance.random_range(0..choices.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_deterministic_for_a_seed() {
        for number in [1, 2, 15] {
            let [first, again, other] = [7, 7, 8].map(|seed| sample(seed, number).unwrap());
            assert!(first.bytes == again.bytes);
            assert_ne!(first.truth, other.truth);
        }
    }

    #[test]
    fn each_locale_has_all_fields() {
        let names = |paragraph: &'static str| -> Vec<_> {
            paragraph.lines().map(|line| line.split_once(": ").unwrap().0).collect()
        };
        let all: Vec<_> = include_str!("locales.txt").split("\n\n").map(names).collect();
        assert!(all.len() == 7 && all.iter().all(|names| *names == all[0]));
    }
}
