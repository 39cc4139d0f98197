//! Ground truth for a receipt: from our generator, SROIE, invoice2data, or the XML in the PDF. It uses no code from the
//! extension.

use althing_protocol::read_text;
use althing_receipt_samples::TRUTH_FILE;
use anyhow::{Context, Result};
use serde_json::Value;
use std::path::Path;

const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// A receipt's expected values. Missing values are not scored.
pub(super) struct Truth {
    pub(super) merchant: Option<String>,
    pub(super) date: Option<String>,
    pub(super) total: Option<f64>,
    pub(super) tax: Option<f64>,
    pub(super) currency: Option<String>,
    pub(super) is_embedded: bool,
}

/// Loads the ground truth from a file next to `receipt`.
pub(super) fn beside(receipt: &Path) -> Result<Option<Truth>> {
    let files = [receipt.with_extension("json"), receipt.with_file_name(TRUTH_FILE)];
    let Some(file) = files.iter().find(|file| file.exists()) else { return Ok(None) };
    let read = || {
        let json: Value = serde_json::from_str(&read_text(file)?)?;
        let record = match file.ends_with(TRUTH_FILE) {
            true => receipt.file_name().and_then(|name| json.get(name.to_str()?)),
            false => json.get(0).or(Some(&json)),
        };
        record.map(of_record).transpose()
    };
    read().with_context(|| format!("reading {}", file.display()))
}

fn of_record(record: &Value) -> Result<Truth> {
    let text = |names: &[&str]| {
        names.iter().find_map(|name| match &record[name] {
            Value::String(text) if !text.is_empty() => Some(text.clone()),
            number => number.as_f64().map(|number| number.to_string()),
        })
    };
    let money = |names| {
        let parse =
            |text: String| amount(&text).with_context(|| format!("{text:?}: wants 1234.50"));
        text(names).map(parse).transpose()
    };
    let day = |text: String| date(&text).with_context(|| format!("{text:?}: wants 2026-03-24"));
    Ok(Truth {
        merchant: text(&["merchant", "company", "issuer"]),
        date: text(&["date"]).map(day).transpose()?,
        total: money(&["total", "amount"])?,
        tax: money(&["tax", "amount_tax"])?,
        currency: text(&["currency"]),
        is_embedded: false,
    })
}

/// The ground truth in the attachments of an OCR result.
pub(super) fn embedded(scan: &Value) -> Option<Truth> {
    let mut texts = scan["attachments"].as_array()?.iter().filter_map(|file| file["text"].as_str());
    let xml = texts.find(|text| text.contains("GrandTotalAmount"))?;
    // Finds each tag in `names` in turn, and returns the last one's text.
    let element = |names: &[&str]| {
        let rest = names
            .iter()
            .try_fold(xml, |rest, name| Some(rest.split_once(&format!(":{name}"))?.1))?;
        Some(rest.split_once('>')?.1.split_once('<')?.0.trim().replace("&amp;", "&"))
    };
    let total = amount(&element(&["GrandTotalAmount"])?)?;
    let is_credit_note = element(&["TypeCode"])? == "381";
    Some(Truth {
        merchant: element(&["SellerTradeParty", "Name"]),
        date: element(&["IssueDateTime", "DateTimeString"]).as_deref().and_then(date),
        total: Some(if is_credit_note { -total.abs() } else { total }),
        tax: None,
        currency: element(&["InvoiceCurrencyCode"]),
        is_embedded: true,
    })
}

/// Parses an amount with a decimal point, ignoring the currency and thousands separators.
fn amount(text: &str) -> Option<f64> {
    let digits: String = text.matches(|c: char| c.is_ascii_digit() || ".-".contains(c)).collect();
    digits.parse().ok().filter(|_| text.rfind(',') <= text.rfind('.'))
}

/// Normalises a date. SROIE stores dates as printed, so ambiguous ones are read as day first.
fn date(text: &str) -> Option<String> {
    let text = text.to_ascii_lowercase();
    let parts = text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|part| !part.is_empty());
    let named = |part: &str| (1..).zip(MONTHS).find(|(_, name)| part.starts_with(name));
    let parts = match parts.collect::<Vec<_>>()[..] {
        [run] if run.len() == 8 && &run[4..6] == "20" => [&run[4..], &run[2..4], &run[..2]],
        [run] if run.len() == 8 => [&run[..4], &run[4..6], &run[6..]],
        [month, day, year, ..] if named(month).is_some() => [year, month, day],
        [year, month, day, ..] if year.len() == 4 => [year, month, day],
        [day, month, year, ..] => [year, month, day],
        _ => return None,
    };
    let [year, month, day] =
        parts.map(|part| part.parse::<u32>().ok().or(named(part).map(|m| m.0)));
    let (month, day) = if month? > 12 { (day?, month?) } else { (month?, day?) };
    Some(format!("{}-{month:02}-{day:02}", if year? < 100 { 2000 + year? } else { year? }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_parsed_in_each_format() {
        for text in ["2025-03-24", "24/3/25", "24 MAR 2025", "Mar 24, 2025", "20250324", "24032025"]
        {
            assert_eq!(date(text).as_deref(), Some("2025-03-24"), "{text}");
        }
        assert_eq!(["RM 1,234.50", "-3", "12,50"].map(amount), [Some(1234.5), Some(-3.0), None]);
    }
}
