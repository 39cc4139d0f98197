//! Parses OCR output into a receipt, without side effects.
//!
//! ```text
//!   rows, words, amounts   tokenisation
//!   figures                classifies each amount by its label
//!   total, checks, tax     the amounts that labels and arithmetic agree on
//!   tip                    a tip that was paid on top of the total
//!   marks                  currency codes and symbols, and what each applies to
//!   region, currency       where the receipt is from
//!   dates, stamp           when it was printed, and its number
//!   merchant, items, category
//!   seller                 the numbers and address that identify a seller without its name
//!   mail                   an email's body, sender and date
//!   proposal               validates values proposed by a model
//!   xml                    ZUGFeRD and Factur-X, which need none of the above
//! ```
//!
//! There are no shop-specific rules.

mod amounts;
mod category;
mod checks;
mod currency;
mod dates;
mod figures;
mod items;
mod mail;
mod marks;
mod merchant;
mod proposal;
mod region;
mod rows;
mod seller;
mod stamp;
mod tax;
mod tip;
mod total;
mod words;
mod xml;

pub(crate) use mail::{Envelope, is_labelled, read as read_mail};
pub(crate) use merchant::are_alike;
pub(crate) use proposal::{Proposal, weigh};
pub(crate) use tax::fits as tax_fits;

use crate::{
    money::Money,
    receipt::{Doubt, Field, Receipt, Subject, value},
    settings::Settings,
};
use althing_sdk::extension::ops;
use rows::{ROWS_MAX, Row};

/// The output of `query:ai.ocr.v1`.
pub type Scan = ops::OcrOutput;
/// An XML file inside a PDF.
pub type Attachment = ops::OcrAttachment;

const GUESS: &str = "the values are from a scanner's hidden text; compare them with the picture, \
    or run `althing models install ocr` if the model is missing";
const CREDIT_NOTES: &str = include_str!("../../lists/credit_notes.txt");
const REFUNDED: &str = include_str!("../../lists/refunded.txt");

/// Returns whether the text comes from a scanner's hidden text layer, which OCR reports with confidence 0.
pub(crate) fn is_guess(scan: &Scan) -> bool {
    scan.lines.iter().any(|line| line.confidence == 0.0 && line.text.contains(char::is_numeric))
}

/// Reads a receipt. Each uncertain value gets an entry in `needs_review`.
pub fn read(scan: &Scan, settings: &Settings) -> Receipt {
    let rows = rows::of(scan);
    let mut fault = None;
    let invoice = scan.attachments.iter().find_map(|file| {
        let note =
            |why| fault = Some(format!("the embedded XML {why}; the values are from the pages"));
        xml::read(file).map_err(note).ok()?
    });
    let mut receipt = invoice.unwrap_or_else(|| {
        if scan.text.lines().count() > ROWS_MAX {
            fault = Some(format!("the file has more than {ROWS_MAX} lines; the rest is not read"));
        }
        let fault = fault.as_deref().or(is_guess(scan).then_some(GUESS));
        let mut receipt = printed(&rows, None, settings);
        receipt.needs_review.extend(fault.map(|fault| Doubt::new(Subject::File, fault)));
        receipt
    });
    let name_line = receipt.merchant.as_ref().and_then(|name| name.source.line);
    receipt.seller = seller::find(&rows, name_line);
    receipt.category = category::find(&receipt, &rows);
    receipt
}

/// Negates the total of a credit note. This is certain only if both the title and the text indicate it.
fn sign_refund(rows: &[Row], total: &mut Field<Money>) -> Option<Doubt> {
    let mut head = rows.iter().take(25).flat_map(Row::cells);
    let is_titled = head.any(|cell| words::Words::of(cell).is_titled(CREDIT_NOTES));
    if is_titled {
        total.value = -total.value;
    }
    let reason = match (is_titled, rows.iter().any(|row| row.words.has(REFUNDED))) {
        (true, false) => "the title says credit note, the total has no sign",
        (false, true) => "the text names a refund, the total has no sign",
        _ => return None,
    };
    Some(Doubt::new(Subject::Total, reason).between([total.value, -total.value]))
}

/// Parses the printed rows. If a total is `proposed`, the result has either that total or none.
fn printed(rows: &[Row], proposed: Option<Money>, settings: &Settings) -> Receipt {
    let figures = figures::of(rows);
    let mut doubts = Vec::new();
    let items = items::find(rows, &figures);
    let Some(mut total) = total::find(&figures, &items, proposed, &mut doubts) else {
        return Receipt::unread("the file shows no amount of money; it may be no receipt");
    };
    let mut tax = tax::find(rows, &figures, total.value.abs(), &mut doubts);
    total = tip::paid_with(&total, &figures, &mut doubts).unwrap_or(total);
    if total.value > Money::ZERO {
        doubts.extend(sign_refund(rows, &mut total));
    }
    if let Some(tax) = tax.as_mut().filter(|_| total.value < Money::ZERO) {
        tax.value = -tax.value;
    }
    let country = region::country(rows);
    let currency = currency::find(rows, &total, country, settings, &mut doubts);
    // Only a printed currency is evidence for the date order, not a guessed or configured one.
    let is_printed = doubts.iter().all(|doubt| doubt.field != Subject::Currency)
        && currency.as_ref().is_some_and(|currency| currency.source.line.is_some());
    let code = value(&currency);
    let order = region::order(rows, country, code.as_deref(), is_printed, settings);
    let date = dates::find(rows, order, &mut doubts);
    Receipt {
        merchant: merchant::find(rows, &mut doubts),
        time: stamp::time(rows, date.as_ref().and_then(|date| date.source.line)),
        number: stamp::number(rows),
        date,
        total: Some(total),
        tax,
        currency,
        items: items.list,
        needs_review: doubts,
        ..Receipt::default()
    }
}
