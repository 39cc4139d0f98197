//! Picks the purchase date from the dates on a receipt.

use super::{region::Leaning, rows::Row, stamp, words::Words};
use crate::{
    date::Date,
    receipt::{Doubt, Field, Subject},
    settings::Order,
};
use std::cmp::Reverse;

/// Month names, one line per month. Prefixes of three or more letters also match.
const MONTHS: &str = include_str!("../../lists/months.txt");

const ISSUED: &str = include_str!("../../lists/issued.txt");
const DATED: &str = include_str!("../../lists/dated.txt");
const OTHER: &str = include_str!("../../lists/other_days.txt");
/// Column headings under which a date belongs to a single line item.
const ITEM_COLUMNS: &str = "description|charges|beschreibung|bezeichnung|leistung|designation";
/// The Japanese eras, each with the year before it began.
const ERAS: [(&str, u32); 2] = [("令和", 2018), ("平成", 1988)];

/// Minimum score for a purchase date. Dates with another label, or inside a code, score lower.
const SCORE_MIN: i32 = -1;

/// A printed date. If it is unambiguous, both interpretations are equal or one is missing.
struct Printed<'a> {
    row: &'a Row,
    day_first: Option<Date>,
    month_first: Option<Date>,
    /// The year-first interpretation of a date like 25/03/24, used in China, Japan and Sweden.
    year_first: Option<Date>,
    /// A dot is missing or misread, so the numbers may not be a date.
    is_worn: bool,
    score: i32,
}

impl Printed<'_> {
    fn readings(&self, order: Order) -> Vec<Date> {
        if let Some(date) = self.year_first.filter(|_| order == Order::YearFirst) {
            return vec![date];
        }
        let mut readings: Vec<_> = self.day_first.into_iter().chain(self.month_first).collect();
        readings.dedup();
        if order == Order::MonthFirst {
            readings.reverse();
        }
        readings
    }
}

pub(super) fn find(rows: &[Row], leaning: Leaning, doubts: &mut Vec<Doubt>) -> Option<Field<Date>> {
    let mut dates: Vec<_> =
        rows.iter().enumerate().flat_map(|(at, row)| of_row(row, rows[..at].last())).collect();
    if dates.iter().any(|date| !date.is_worn && date.score >= SCORE_MIN) {
        dates.retain(|date| !date.is_worn);
    }
    dates.sort_by_key(|date| Reverse(date.score));
    let Some((best, others)) = dates.split_first() else {
        doubts.push(Doubt::new(Subject::Date, "the receipt shows no date"));
        return None;
    };
    let Leaning { order, is_sure } =
        shown_order(&dates).filter(|_| !leaning.is_sure).unwrap_or(leaning);
    let mut readings = best.readings(order);
    let date = *readings.first()?;
    let agrees = |other: &&Printed| other.readings(order).contains(&date);
    let is_repeated = others.iter().any(|other| agrees(&other));
    let rival = others.iter().find(|other| other.score == best.score && !agrees(other));
    let reason = if readings.len() > 1 && (!is_sure || order == Order::YearFirst) {
        Some("nothing on the receipt decides the order of day and month")
    } else if let Some(rival) = rival.filter(|_| !is_repeated) {
        readings.splice(1.., rival.readings(order).into_iter().take(1));
        Some("the receipt shows several dates")
    } else if best.score < SCORE_MIN {
        Some("the date may not be the day of the purchase")
    } else {
        (best.is_worn || (best.row.is_faint && !is_repeated)).then_some("the date is hard to read")
    };
    doubts.extend(reason.map(|reason| Doubt::new(Subject::Date, reason).between(readings)));
    Some(best.row.field(date))
}

/// The day/month order that an unambiguous date like 24/03/2026 implies for the other dates.
fn shown_order(dates: &[Printed]) -> Option<Leaning> {
    let is_day_first = dates.iter().any(|date| date.month_first.is_none());
    let is_month_first = dates.iter().any(|date| date.day_first.is_none());
    let order = if is_day_first { Order::DayFirst } else { Order::MonthFirst };
    (is_day_first != is_month_first).then_some(Leaning { order, is_sure: true })
}

/// The row that shows `date` in either order, unless it is labelled as some other date.
pub(super) fn row_of(rows: &[Row], date: Date) -> Option<&Row> {
    let mut dates = rows.iter().enumerate().flat_map(|(at, row)| of_row(row, rows[..at].last()));
    let is_it = |printed: &Printed| [printed.day_first, printed.month_first].contains(&Some(date));
    dates.find(|printed| printed.score >= SCORE_MIN && is_it(printed)).map(|printed| printed.row)
}

/// Parses the first date in `row`, preferring day-first order.
pub(super) fn first(row: &Row) -> Option<Date> {
    of_row(row, None).first().and_then(|date| date.day_first.or(date.month_first))
}

fn of_row<'a>(row: &'a Row, above: Option<&Row>) -> Vec<Printed<'a>> {
    let text = &row.text;
    let mut dates = Vec::new();
    let mut from = 0;
    for three in tokens(text).windows(3) {
        let [a, b, c] = three else { continue };
        let worn = parse_worn(text, [a, b, c]).filter(|_| row.is_seen);
        let (day_first, month_first) = worn.or_else(|| parse(text, [a, b, c])).unwrap_or_default();
        if a.start < from || day_first.or(month_first).is_none() {
            continue;
        }
        let (before, after) = (&text[from..a.start], &text[c.end()..]);
        let column = text[..a.start].matches("  ").count();
        let heading = above.filter(|above| !above.text.contains(char::is_numeric));
        let heading = heading.filter(|above| !above.words.has(ITEM_COLUMNS));
        let heading = heading.and_then(|above| above.cells().nth(column));
        let beside = before.rsplit("  ").find(|cell| cell.contains(char::is_alphabetic));
        let label = [beside, heading].into_iter().flatten().map(label_score).find(|s| *s != 0);
        let is_in_code = before.ends_with(['/', '-']) || after.starts_with('/');
        let is_short = [a, b, c].iter().map(|token| token.text.len()).sum::<usize>() < 6;
        let is_split = a.text.len() == 1 && before.trim_end().ends_with(char::is_numeric);
        let score = label.unwrap_or(0) + 2 * i32::from(stamp::clock(text).is_some())
            - 3 * i32::from(is_in_code)
            - i32::from(is_short || is_split);
        // The end of a date range inherits the label of its start.
        let start = dates.last().filter(|_| ["-", "to"].contains(&before.trim()));
        let score = start.map_or(score, |start: &Printed| start.score);
        let year_first = format!("20{}-{}-{}", a.text, b.text, c.text).parse().ok();
        dates.push(Printed {
            row,
            day_first,
            month_first,
            year_first,
            is_worn: worn.is_some(),
            score,
        });
        from = c.end();
    }
    dates
}

fn label_score(label: &str) -> i32 {
    let words = Words::of(label);
    let scores = [(ISSUED, 6), (OTHER, -3), (DATED, 3)];
    scores.into_iter().find(|(phrases, _)| words.has(phrases)).map_or(0, |(_, score)| score)
}

/// A run of digits or of letters.
struct Token<'a> {
    start: usize,
    text: &'a str,
}

impl Token<'_> {
    fn end(&self) -> usize {
        self.start + self.text.len()
    }
}

fn tokens(text: &str) -> Vec<Token<'_>> {
    let kind = |c: char| (c.is_ascii_digit(), c.is_alphabetic());
    let mut tokens = Vec::new();
    let mut start = 0;
    while let Some(first) = text[start..].chars().next() {
        let run = text[start..].split(|c| kind(c) != kind(first)).next().unwrap_or_default();
        let is_filler =
            ["st", "nd", "rd", "th", "er", "of", "de", "年", "月", "년", "월"].contains(&run);
        if is_compact(&text[..start], run) {
            let parts = [0..4, 4..6, 6..8];
            tokens.extend(parts.map(|part| Token { start: start + part.start, text: &run[part] }));
        } else if first.is_alphanumeric() && !is_filler {
            tokens.push(Token { start, text: run });
        }
        start += run.len();
    }
    tokens
}

/// Whether `run` is a date like 20260324. Without a label, it could be any number.
fn is_compact(before: &str, run: &str) -> bool {
    run.len() == 8 && run.starts_with("20") && Words::of(before).letters().ends_with("date")
}

/// Parses three tokens as a date. Returns the day-first and month-first interpretations.
fn parse(text: &str, [a, b, c]: [&Token; 3]) -> Option<(Option<Date>, Option<Date>)> {
    let gaps = [text[a.end()..b.start].trim(), text[b.end()..c.start].trim()];
    let after = &text[c.end()..];
    // OCR may join the hour to the date.
    let last = match c.text.len() {
        length @ (4 | 6) if stamp::is_minutes(after) => c.text.get(..length - 2)?,
        length @ (3 | 5) if stamp::is_minutes(after) => c.text.get(..length - 1)?,
        _ if stamp::is_minutes(after) => return None,
        _ => c.text,
    };
    let small = |text: &str| text.parse::<u32>().ok().filter(|_| text.len() <= 2);
    let only = |date| Some((date, date));
    if let Some((day, month)) = [(a, b), (b, a)]
        .into_iter()
        .find_map(|(day, name)| Some((small(day.text)?, month(name.text)?)))
    {
        // "2 Mars 12.50" and "Mayo 2.19" are line items, not dates.
        let has_cents = matches!(after.as_bytes(), [b'.' | b',', b'0'..=b'9', ..]);
        let is_price = last.len() == 2 && (has_cents || (b.text.len() <= 2 && gaps[1] != "'"));
        return only(Date::new(year(last)?, month, day).filter(|_| !is_price));
    }
    // Hungary writes "2025. március 24."
    if a.text.len() == 4
        && gaps[0] == "."
        && after.starts_with('.')
        && let Some(month) = month(b.text)
    {
        return only(Date::new(year(a.text)?, month, small(last)?));
    }
    let has_units = matches!(gaps, ["年", "月"] | ["년", "월"]);
    if !has_units && !matches!(gaps, ["/", "/"] | ["-", "-"] | [".", "." | "," | ".'"] | ["", ""]) {
        return None;
    }
    // Numbers separated only by spaces are columns, not a date.
    if gaps[0].is_empty() && a.end() != b.start {
        return None;
    }
    let before = text[..a.start].trim_end();
    if let Some((_, zero)) = ERAS.iter().find(|(era, _)| before.ends_with(era)) {
        return only(Date::new(zero + small(a.text)?, small(b.text)?, small(last)?));
    }
    if a.text.len() == 4 || has_units {
        let month = small(b.text).or_else(|| month(b.text))?;
        return only(Date::new(year(a.text)?, month, small(last)?));
    }
    // Phone numbers and versions continue with the same separator, but so may a time.
    let is_number = |rest: &str| {
        rest.starts_with(char::is_numeric) && !rest.get(2..).is_some_and(stamp::is_minutes)
    };
    let is_chained =
        text[..a.start].strip_suffix(gaps[0]).is_some_and(|t| t.ends_with(char::is_numeric))
            || after.strip_prefix(gaps[0]).is_some_and(is_number);
    let (first, second, year) = (small(a.text)?, small(b.text)?, year(last)?);
    (last.len() == 4 || !is_chained)
        .then(|| (Date::new(year, second, first), Date::new(year, first, second)))
}

/// Like `parse`, for "24,03.2025" and "24.03 2025". Only the full form can be distinguished from a price.
fn parse_worn(text: &str, [a, b, c]: [&Token; 3]) -> Option<(Option<Date>, Option<Date>)> {
    let gaps = [&text[a.end()..b.start], &text[b.end()..c.start]];
    let is_worn = matches!(gaps, [",", "." | ","] | [".", " "] | [" ", "."]);
    if !is_worn || [a, b, c].map(|token| token.text.len()) != [2, 2, 4] {
        return None;
    }
    let first = a.text.parse().ok()?;
    let second = b.text.parse().ok()?;
    let year = year(c.text)?;
    Some((Date::new(year, second, first), Date::new(year, first, second)))
}

fn year(text: &str) -> Option<u32> {
    match (text.len(), text.parse().ok()?) {
        (2, year @ 0..50) => Some(2000 + year),
        (4, year @ 1990..2060) => Some(year),
        _ => None,
    }
}

fn month(word: &str) -> Option<u32> {
    let words = Words::of(word);
    let start = Some(words.letters()).filter(|letters| letters.chars().count() >= 3)?;
    let is_named = |names: &str| names.split(' ').any(|name| name.starts_with(start));
    (1..).zip(MONTHS.lines()).find_map(|(month, names)| is_named(names).then_some(month))
}
