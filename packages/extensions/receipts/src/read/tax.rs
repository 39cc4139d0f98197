//! Finds the tax, summed over all rates.

use super::{
    amounts, dates,
    figures::{Figure, Role, is_tax_heading},
    rows::Row,
};
use crate::{
    date::Date,
    money::Money,
    receipt::{Doubt, Field, Subject},
};

/// The largest plausible share of sales tax in a total.
const SHARE_MAX: f64 = 0.3;
const RATES_MAX: usize = 16;

/// Returns whether `tax` is a plausible share of `total`.
pub(crate) fn fits(tax: Money, total: Money) -> bool {
    let most = total.times(SHARE_MAX);
    (most.min(Money::ZERO)..=most.max(Money::ZERO)).contains(&tax)
}

/// Whether a printed tax and a net amount add up to `total`, or the tax fits its rate.
pub(super) fn confirms(figures: &[Figure], total: Money) -> bool {
    let taxes = figures.iter().filter(|tax| matches!(tax.role, Role::Tax | Role::TaxTable));
    taxes.filter(|tax| tax.value != Money::ZERO).take(RATES_MAX).any(|tax| {
        let mut rates = amounts::rates(&tax.row.text).filter(|(_, is_percent)| *is_percent);
        figures.iter().any(|net| net.value > tax.value && net.value + tax.value == total)
            || rates.any(|(rate, _)| total.times(rate / (1.0 + rate)).is_near(tax.value, 1))
    })
}

pub(super) fn find(
    rows: &[Row],
    figures: &[Figure],
    total: Money,
    doubts: &mut Vec<Doubt>,
) -> Option<Field<Money>> {
    let rates = rows.iter().rev().flat_map(|row| amounts::rates(&row.text));
    let rates = rates.filter_map(|(rate, is_percent)| is_percent.then_some(rate));
    let rates: Vec<_> = rates.take(RATES_MAX).collect();
    let (mut labelled, mut tabled) = (Vec::new(), Vec::new());
    for row in figures.chunk_by(|a, b| a.row.line == b.row.line) {
        let least = |role| row.iter().filter(|f| f.role == role).min_by_key(|f| f.value);
        if let Some(least) = least(Role::Tax) {
            labelled.push(by_rate(row, &rates).unwrap_or(least));
        } else if let Some(least) = least(Role::TaxTable) {
            tabled.push(by_rate(row, &rates).unwrap_or(least));
        } else if let [.., net, tax, gross] = row
            && gross.role.is_total()
            && net.value + tax.value == gross.value
        {
            let above = rows[..rows.partition_point(|above| above.line < tax.row.line)].last();
            tabled
                .extend(by_rate(row, &rates).or(above.is_some_and(is_tax_heading).then_some(tax)));
        }
    }
    let mut readings: Vec<_> = [&labelled, &tabled].into_iter().flat_map(|of| sums(of)).collect();
    let first = readings.first()?.value;
    readings.retain(|tax| fits(tax.value, total));
    if readings.is_empty() && first != total {
        let doubt = Doubt::new(Subject::Tax, "the tax is too high for the total");
        doubts.push(doubt.between([first]));
    }
    let leaves_net = |tax: &&Field<Money>| {
        tax.value != Money::ZERO && figures.iter().any(|net| net.value + tax.value == total)
    };
    readings.iter().find(leaves_net).or(readings.first()).cloned()
}

/// Finds the figure that equals the tax on another figure in the row, taken as either net or gross.
fn by_rate<'a>(row: &'a [Figure<'a>], rates: &[f64]) -> Option<&'a Figure<'a>> {
    let own = amounts::rates(&row.first()?.row.text).map(|(rate, _)| rate).take(1);
    own.chain(rates.iter().copied()).find_map(|rate| {
        row.iter().rev().find(|tax| {
            let is_share = |base: &Figure, share| base.value.times(share).is_near(tax.value, 1);
            let mut bases = row.iter().filter(|base| base.value > tax.value);
            bases.any(|base| is_share(base, rate) || is_share(base, rate / (1.0 + rate)))
        })
    })
}

/// Returns a deduplication key. Equal amounts are separate taxes if their dates differ or one is a state tax.
fn occasion(row: &Row) -> (Option<Date>, bool) {
    (dates::first(row), row.words.has("sgst|utgst|pst|state"))
}

/// Returns candidate sums of `taxes`, most likely first. A row may duplicate another or be the sum of the others.
fn sums(taxes: &[&Figure]) -> Vec<Field<Money>> {
    let Some(greatest) = taxes.iter().max_by_key(|tax| tax.value) else { return Vec::new() };
    let all = taxes.iter().map(|tax| tax.value).sum();
    let mut charges: Vec<_> = taxes.iter().map(|tax| (tax.value, occasion(tax.row))).collect();
    charges.sort();
    charges.dedup();
    let values = || charges.iter().map(|(value, _)| *value);
    let distinct: Money = values().sum();
    let has_sum = values().filter(|value| *value < greatest.value).sum::<Money>() == greatest.value;
    let likeliest = if has_sum { greatest.value } else { distinct };
    let sums = [likeliest, all].map(|sum| greatest.row.field(sum));
    sums.into_iter().chain(taxes.iter().map(|tax| tax.row.field(tax.value))).collect()
}
