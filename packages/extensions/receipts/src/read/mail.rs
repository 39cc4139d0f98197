//! Reads an email body as a receipt. Most emails that mention a price are not receipts.

use super::{
    Scan, are_alike, category,
    figures::{self, Figure, Role},
    rows,
    words::Words,
};
use crate::{
    date::Date,
    receipt::{self, Field, Receipt, Subject},
    settings::Settings,
};

const RECEIPTS: &str = include_str!("../../lists/receipts.txt");
/// Subject prefixes that show that the sender is not the shop.
const FORWARD_PREFIXES: [&str; 9] = ["fwd", "fw", "wg", "tr", "rv", "i", "doorst", "re", "aw"];

/// Email headers that help to interpret the body.
pub(crate) struct Envelope<'a> {
    pub(crate) subject: &'a str,
    /// The sender's display name.
    pub(crate) sender: Option<&'a str>,
    pub(crate) day: Option<Date>,
}

/// Parses an email body. It counts as a receipt only if it has a labelled total or the subject mentions a receipt.
pub(crate) fn read(scan: &Scan, envelope: &Envelope, settings: &Settings) -> Receipt {
    let mut receipt = super::read(scan, settings);
    if !is_labelled(scan, &receipt) && !Words::of(envelope.subject).has(RECEIPTS) {
        return Receipt { is_letter: true, ..Receipt::default() };
    }
    let start = envelope.subject.split_once(':').map(|(start, _)| start.trim().to_lowercase());
    if receipt.total.is_some()
        && start.is_none_or(|start| !FORWARD_PREFIXES.contains(&start.as_str()))
    {
        take_sender(envelope.sender, &mut receipt);
        take_day(envelope.day, &mut receipt);
        receipt.category = category::find(&receipt, &rows::of(scan));
    }
    receipt
}

/// Returns whether the receipt has a labelled total. A total from XML always counts as labelled.
pub(crate) fn is_labelled(scan: &Scan, receipt: &Receipt) -> bool {
    let Some(total) = &receipt.total else { return false };
    let Some(line) = total.source.line else { return true };
    let is_sum = |figure: &Figure| {
        figure.role.is_total() || (figure.role == Role::Due && figure.row.line == line)
    };
    figures::of(&rows::of(scan)).iter().any(is_sum)
}

/// Uses the sender as the merchant, because an email starts with a greeting rather than the shop's name.
fn take_sender(sender: Option<&str>, receipt: &mut Receipt) {
    let is_name = |name: &String| !name.contains('@') && Words::of(name).count() > 0;
    let Some(sender) = sender.map(receipt::name).filter(is_name) else { return };
    let is_printed =
        |name: &Field<String>| are_alike(&name.value, &sender) && name.value.len() <= sender.len();
    if !receipt.merchant.as_ref().is_some_and(is_printed) {
        receipt.merchant = Some(Field::given_by("the sender of the mail", sender));
    }
    receipt.needs_review.retain(|doubt| doubt.field != Subject::Merchant);
}

/// Uses the email's date to fill in a missing date or resolve an ambiguous one.
fn take_day(day: Option<Date>, receipt: &mut Receipt) {
    let Some(day) = day else { return };
    let doubts = &mut receipt.needs_review;
    let Some(at) = doubts.iter().position(|doubt| doubt.field == Subject::Date) else { return };
    if receipt.date.is_none() || doubts[at].candidates.contains(&day.to_string()) {
        doubts.remove(at);
        if receipt::value(&receipt.date) != Some(day) {
            receipt.date = Some(Field::given_by("the date of the mail", day));
        }
    }
}
