//! Adds the months of the report by currency, without rounding.

use crate::commands::{number, text};
use althing_protocol::{Error, Result};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// One sum for each currency, in the form of a month.
pub(super) fn by_currency(months: &[Value]) -> Result<Vec<Value>> {
    let mut sums = BTreeMap::new();
    for month in months {
        let empty = || json!({"month": "all", "currency": month["currency"], "categories": {}});
        let sum = sums.entry(text(month, "currency")).or_insert_with(empty);
        for field in ["total", "tax"] {
            add(&mut sum[field], &month[field])?;
        }
        for field in ["receipts", "needs_review"] {
            sum[field] = json!(number(sum, field).saturating_add(number(month, field)));
        }
        for (name, total) in month["categories"].as_object().into_iter().flatten() {
            add(&mut sum["categories"][name], total)?;
        }
    }
    Ok(sums.into_values().collect())
}

fn add(sum: &mut Value, amount: &Value) -> Result<()> {
    let both = thousandths(sum).zip(thousandths(amount)).and_then(|(a, b)| a.checked_add(b));
    let both = both.ok_or_else(|| {
        let remedy = "`althing extension reload receipts` writes the totals again";
        Error::invalid(format!("totals: {amount} is no amount; {remedy}"))
    })?;
    let (sign, size) = (if both < 0 { "-" } else { "" }, both.unsigned_abs());
    let digits = format!("{sign}{}.{:03}", size / 1000, size % 1000);
    *sum = digits.strip_suffix('0').unwrap_or(&digits).into();
    Ok(())
}

/// Some currencies have three decimals.
fn thousandths(amount: &Value) -> Option<i128> {
    if amount.is_null() {
        return Some(0);
    }
    let (whole, part) = amount.as_str()?.split_once('.').filter(|(_, part)| part.len() <= 3)?;
    format!("{whole}{part:0<3}").parse().ok()
}
