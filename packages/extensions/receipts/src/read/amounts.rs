//! Finds amounts: `1.234,56`, `1,234.56`, `1 234,56`, `1'234.50`, `12,-`, `12€50`, `¥1,200`.

use super::{currency, figures};
use crate::money::Money;
use std::ops::Range;

/// The maximum number of amounts read per row.
const AMOUNTS_MAX: usize = 12;

#[derive(Clone, Debug)]
pub(super) struct Amount {
    pub(super) value: Money,
    /// The position of the digits in the row.
    pub(super) span: Range<usize>,
}

pub(super) fn of(text: &str) -> Vec<Amount> {
    numbers(text).filter_map(|span| amount(text, span)).take(AMOUNTS_MAX).collect()
}

/// Returns the possible tax rates in `text`, each with whether it is followed by `%`.
pub(super) fn rates(text: &str) -> impl Iterator<Item = (f64, bool)> {
    numbers(text).filter_map(|span| {
        let rate: f64 = text[span.clone()].replace(',', ".").parse().ok()?;
        let is_percent = text[span.end..].trim_start().starts_with('%');
        (rate > 0.0 && rate <= 30.0).then_some((rate / 100.0, is_percent))
    })
}

/// Returns the spans of digit runs, including internal separators.
fn numbers(text: &str) -> impl Iterator<Item = Range<usize>> {
    let bytes = text.as_bytes();
    let digits = move |at| bytes.iter().skip(at).take_while(|byte| byte.is_ascii_digit()).count();
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + bytes[end..].iter().position(u8::is_ascii_digit)?;
        end = start + digits(start);
        let is_in_word = text[..start].ends_with(|c: char| c.is_alphabetic() || "/:".contains(c));
        let may_group = end - start <= 3 && bytes[start] != b'0' && !is_in_word;
        loop {
            let is_whole = !text[start..end].contains(['.', ',']);
            end += match bytes[end..] {
                [b'.' | b',' | b'\'', b'0'..=b'9', ..] => 1,
                _ if is_whole
                    && text[end..].starts_with('€')
                    && digits(end + '€'.len_utf8()) == 2 =>
                {
                    '€'.len_utf8()
                }
                [b' ', ..] if is_whole && may_group && digits(end + 1) == 3 => 1,
                // OCR inserts a space next to the narrow decimal point of a till font.
                [b'.' | b',', b' ', ..] | [b' ', b'.' | b',', ..]
                    if is_whole && digits(end + 2) == 2 && digits(end + 5) == 0 =>
                {
                    2
                }
                [b' ', ..]
                    if is_whole && digits(end + 1) == 2 && lost_point(text, start..end + 3) =>
                {
                    1
                }
                _ => return Some(start..end),
            };
            end += digits(end);
        }
    })
}

/// Detects an amount with a faded decimal point, like "7 50". It must be the last column, apart from a tax code.
fn lost_point(text: &str, span: Range<usize>) -> bool {
    let rest = text[span.end..].trim();
    text[..span.start].ends_with("  ") && rest.len() <= 2 && rest.chars().all(char::is_alphabetic)
}

fn amount(text: &str, span: Range<usize>) -> Option<Amount> {
    let (before, number, after) = (&text[..span.start], &text[span.clone()], &text[span.end..]);
    let unit = after.strip_prefix(' ').unwrap_or(after);
    if ["%", "kg", "Uhr"].iter().any(|name| unit.starts_with(name)) {
        return None;
    }
    let mark = currency::mark_beside(before, after);
    let has_mils = mark.is_some_and(currency::has_three_decimals);
    let (whole, part) = match number
        .rsplit_once(['.', ',', '€'])
        .or_else(|| number.rsplit_once(' '))
        .map(|(a, b)| (a.trim(), b.trim()))
    {
        Some((whole, part)) if part.len() == 2 || (part.len() == 3 && has_mils) => (whole, part),
        Some((whole, part)) if part.len() == 1 && mark.is_some() => (whole, part),
        None if number.len() == 2 && before.ends_with(" .") => ("0", number),
        _ if [",-", ".-", "/-"].iter().any(|dash| after.starts_with(dash)) => (number, ""),
        // An integer only counts as an amount if it has a currency or a label.
        _ if mark.is_some() && !has_mils && !after.starts_with(['/', '-', ':']) => (number, ""),
        _ if after.is_empty() && figures::is_bare_label(before, number) => (number, ""),
        _ => return None,
    };
    let value: Money = format!("{}.{part}", ungrouped(whole)?).parse().ok()?;
    let lead = mark.and_then(|mark| before.trim_end().strip_suffix(mark)).unwrap_or(before);
    let is_negative = (lead.ends_with('-') && !lead.ends_with("--"))
        || after.split(' ').next() == Some("-")
        || (lead.ends_with('(') && after.starts_with(')'));
    Some(Amount { value: if is_negative { -value } else { value }, span })
}

/// Strips the separators from an integer grouped in thousands or Indian lakhs.
fn ungrouped(whole: &str) -> Option<String> {
    let groups: Vec<_> = whole.split(['.', ',', '\'', ' ']).collect();
    let is_grouped = match groups[..] {
        [first, ref middle @ .., last] => {
            let fits = |group: &&str| group.len() == 3 || (group.len() == 2 && whole.contains(','));
            first.len() <= 3
                && !first.starts_with('0')
                && last.len() == 3
                && middle.iter().all(fits)
        }
        _ => whole.len() <= 9,
    };
    is_grouped.then(|| groups.concat())
}
