//! Sums monthly totals per currency, without rounding.

use super::stored::Month;
use althing_protocol::{Error, Result};
use serde_json::json;
use std::collections::BTreeMap;

/// Returns one total per currency, represented as a `Month`.
pub(super) fn by_currency(months: &[&Month]) -> Result<Vec<Month>> {
    let mut sums = BTreeMap::new();
    for month in months {
        let sum = sums.entry(&month.currency).or_insert_with(|| Month {
            month: Some("all".into()),
            currency: month.currency.clone(),
            ..Month::default()
        });
        sum.total = Some(add(sum.total.as_ref(), month.total.as_ref())?);
        sum.tax = Some(add(sum.tax.as_ref(), month.tax.as_ref())?);
        sum.receipts = sum.receipts.saturating_add(month.receipts);
        sum.needs_review = sum.needs_review.saturating_add(month.needs_review);
        for (name, total) in &month.categories {
            sum.categories.insert(name.clone(), add(sum.categories.get(name), Some(total))?);
        }
    }
    Ok(sums.into_values().collect())
}

fn add(sum: Option<&String>, amount: Option<&String>) -> Result<String> {
    let both = thousandths(sum).zip(thousandths(amount)).and_then(|(a, b)| a.checked_add(b));
    let both = both.ok_or_else(|| {
        let remedy = "`althing extension reload receipts` writes the totals again";
        Error::invalid(format!("totals: {} is not a valid amount; {remedy}", json!(amount)))
    })?;
    let sign = if both < 0 { "-" } else { "" };
    let size = both.unsigned_abs();
    let digits = format!("{sign}{}.{:03}", size / 1000, size % 1000);
    Ok(digits.strip_suffix('0').unwrap_or(&digits).into())
}

/// Parses an amount into thousandths, since some currencies have three decimal places.
fn thousandths(amount: Option<&String>) -> Option<i128> {
    let Some(amount) = amount else { return Some(0) };
    let (whole, part) = amount.split_once('.').filter(|(_, part)| part.len() <= 3)?;
    format!("{whole}{part:0<3}").parse().ok()
}
