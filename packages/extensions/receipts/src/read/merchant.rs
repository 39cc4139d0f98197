//! Finds the name of the seller.

use super::{category, rows::Row, seller::is_street, words::Words};
use crate::receipt::{self, Doubt, Field, Subject};
use std::{cmp::Reverse, collections::BTreeSet};

/// The name is within this many rows of the top, or in the footer of an invoice.
const HEAD_ROWS: usize = 12;
const FOOT_ROWS: usize = 15;
/// Names scoring below this are treated as guesses, even with confirming evidence.
const SCORE_MIN: i32 = 6;
/// The number of lines for a name and its address. A company below them may be the buyer.
const LETTERHEAD_LINES: usize = 5;

const LEGAL_FORMS: &str = include_str!("../../lists/legal_forms.txt");
/// Short legal forms. They are words too, so they count only at the end of a name.
const LEGAL_ENDINGS: &str = include_str!("../../lists/legal_endings.txt");
/// Shared providers, whose domains do not identify a shop.
const PROVIDERS: &str = include_str!("../../lists/providers.txt");
const PLACES: &str = include_str!("../../lists/places.txt");
pub(super) const NO_NAMES: &str = include_str!("../../lists/no_names.txt");
pub(super) const STREETS: &str = include_str!("../../lists/streets.txt");
pub(super) const BUYERS: &str = include_str!("../../lists/buyers.txt");
const SEATS: &str = "siege social|registered office|sitz der gesellschaft|sede legale";
/// Phrases that precede the seller's name, one per line.
const INTRODUCTIONS: &str = include_str!("../../lists/introductions.txt");
/// Words used in slogans. "Your friendly market" describes a trade and is not a shop name.
const SLOGANS: &str = include_str!("../../lists/slogans.txt");

/// The evidence that a text is the seller's name.
#[derive(Clone, Copy, Default)]
struct Evidence {
    score: i32,
    /// Whether a legal form, web address, second mention or greeting confirms the name.
    is_confirmed: bool,
    /// Whether the name includes a business type or short legal form. These are common, so they only confirm the
    /// topmost name.
    is_likely: bool,
}

pub(super) fn find(rows: &[Row], doubts: &mut Vec<Doubt>) -> Option<Field<String>> {
    let domains: Vec<_> = rows.iter().filter_map(domain).take(HEAD_ROWS).collect();
    let mut names = Vec::new();
    for (at, row) in rows.iter().enumerate() {
        if (at >= HEAD_ROWS && at + FOOT_ROWS < rows.len()) || !row.amounts.is_empty() {
            continue;
        }
        let is_buyer = rows[at.saturating_sub(1)..=at].iter().any(|row| row.words.has(BUYERS));
        let (above, below) = (rows[..at].last(), rows.get(at + 1));
        let heads_imprint = below.is_some_and(|below| below.words.has(SEATS));
        let imprint = 8 * i32::from(heads_imprint);
        let follows_greeting = above.is_some_and(|above| trimmed(&above.text) == ("", true));
        for cell in row.cells().filter(|cell| !cell.ends_with(':')) {
            let (name, is_introduced) = trimmed(cell);
            let Some(mut evidence) = weigh(name, &domains) else { continue };
            let place = if at < HEAD_ROWS { (6 - names.len() as i32).max(0) } else { imprint };
            // In "Thank you for shopping with us", the greeting is not followed by a name.
            let is_introduced =
                (is_introduced || follows_greeting) && !Words::of(name).is_titled(SLOGANS);
            let is_repeated = at < HEAD_ROWS && is_mentioned(name, &rows[at + 1..]);
            evidence.score += place + 6 * (i32::from(is_introduced) - i32::from(is_buyer));
            evidence.score += i32::from(is_repeated) - 3 * i32::from(row.is_blurred);
            evidence.is_confirmed |= is_repeated || is_introduced || heads_imprint;
            evidence.score -= 2 * i32::from(is_motto(name, evidence, &rows[at + 1..]));
            if above.into_iter().chain(below).any(|row| is_only_trade(&row.text)) {
                (evidence.score, evidence.is_likely) = (evidence.score + 1, true);
            }
            names.push((evidence, row.field(completed(name, above))));
        }
    }
    // If the name is only in a logo, the web address is the best guess.
    let guess = Evidence { score: SCORE_MIN - 1, ..Evidence::default() };
    names.extend(domains.into_iter().take(1).map(|domain| (guess, domain)));
    names.sort_by_key(|(evidence, _)| Reverse(evidence.score));
    if let Some(reason) = weakness(&names) {
        let doubt = Doubt::new(Subject::Merchant, reason);
        doubts.push(doubt.between(names.iter().take(3).map(|(_, name)| &name.value)));
    }
    names.into_iter().next().map(|(_, name)| name)
}

/// Whether `text` is just a slogan, with another name between it and the street.
fn is_motto(text: &str, evidence: Evidence, below: &[Row]) -> bool {
    let [name, street, ..] = below else { return false };
    let is_phrase = text.split(' ').skip(1).any(|word| word.starts_with(char::is_lowercase));
    let is_name = weigh(&name.text, &[]).is_some() && !name.words.has("inh|inhaber*|famil*|owner");
    is_phrase && !evidence.is_confirmed && !evidence.is_likely && is_name && is_street(street)
}

/// Whether the footer repeats `name`.
fn is_mentioned(name: &str, below: &[Row]) -> bool {
    let words = Words::of(name);
    let mut foot = below.iter().rev().take(2 * FOOT_ROWS).filter(|row| row.amounts.is_empty());
    // Town names recur in addresses, and a very short name matches any text.
    words.letters().len() > 3
        && foot.any(|row| row.words.contains(&words) && !row.words.has(STREETS))
}

/// The row that contains `name`, if it is a plausible business name.
pub(super) fn row_of<'a>(rows: &'a [Row], name: &str) -> Option<&'a Row> {
    weigh(name, &[])?;
    let words = Words::of(name);
    rows.iter().find(|row| row.words.letters().contains(words.letters()) && !row.words.has(BUYERS))
}

/// Returns why the best candidate is uncertain, if it is. `names` must be sorted by score.
fn weakness(names: &[(Evidence, Field<String>)]) -> Option<&'static str> {
    let Some((best, name)) = names.first().filter(|(best, _)| best.score >= SCORE_MIN) else {
        return Some("no line looks like the seller's name");
    };
    let distance = if best.is_confirmed { LETTERHEAD_LINES } else { 1 };
    let is_rival = |(evidence, other): &(Evidence, Field<String>)| {
        evidence.score + i32::from(!best.is_confirmed) >= SCORE_MIN
            && other.source.line.map(|line| line + distance) <= name.source.line
            && !are_alike(&other.value, &name.value)
    };
    if names.iter().any(is_rival) {
        return Some("another name stands further up");
    }
    (!best.is_confirmed && !best.is_likely)
        .then_some("only its place says that this line is the seller's name")
}

/// Strips the greeting, address and registration number from `cell`. Also returns whether it had a greeting.
fn trimmed(cell: &str) -> (&str, bool) {
    let lower = cell.to_ascii_lowercase();
    let start = INTRODUCTIONS.lines().find_map(|phrase| Some(lower.find(phrase)? + phrase.len()));
    let mut name = &cell[start.unwrap_or(0)..];
    for separator in [" - ", ", ", "|", "·", "•", "(", "#"] {
        while let Some((head, tail)) = name.rsplit_once(separator)
            && tail.contains(char::is_numeric)
        {
            name = head;
        }
    }
    (name.trim_matches([' ', ':', ',', '*', '-', '=', '!']), start.is_some())
}

/// Scores the words of `name`. `None` if it is not a plausible business name.
fn weigh(name: &str, domains: &[Field<String>]) -> Option<Evidence> {
    let words = Words::of(name);
    let (letters, digits) = (words.letters(), name.matches(char::is_numeric).count());
    let ending = name.rsplit_once(' ').filter(|(_, last)| last.starts_with(char::is_uppercase));
    let has_ending = ending.is_some_and(|(_, last)| Words::of(last).is(LEGAL_ENDINGS));
    let is_company = has_ending || words.has(LEGAL_FORMS);
    let is_address = (digits > 3 && !is_company) || (digits > 0 && words.has(STREETS));
    let is_text = letters.len() > digits.max(1) && words.count() <= 9;
    if !is_text || name.contains(['@', ':']) || words.has(NO_NAMES) || is_address {
        return None;
    }
    let is_slogan = !is_company && words.count() > 2 && words.has(SLOGANS);
    let is_own = !is_slogan && !is_only_trade(name);
    let has_trade = is_own && category::trades().any(|list| words.has(list)) && !words.has(PLACES);
    let is_domain = |domain: &Field<String>| match letters.len().min(domain.value.len()) {
        ..4 => letters == domain.value,
        4..8 => letters.contains(&domain.value) || domain.value.contains(letters),
        _ => are_alike(letters, &domain.value),
    };
    let has_domain = is_own && domains.iter().any(is_domain);
    let points = [
        (is_company, 6),
        (has_trade && !is_company, 2),
        (has_domain, 3),
        (!is_own, -4),
        // OCR reads a logo as a few letters.
        (letters.len() < 4, -2),
        (words.count() > 1 && !name.contains(char::is_lowercase), 1),
        // OCR reads handwriting and specks as lowercase letters.
        (name.contains(char::is_lowercase) && !name.contains(char::is_uppercase), -2),
    ];
    let score = points.iter().filter(|(holds, _)| *holds).map(|(_, points)| points).sum();
    let is_confirmed = words.has(LEGAL_FORMS) || has_domain;
    Some(Evidence { score, is_confirmed, is_likely: has_trade || has_ending })
}

/// Returns whether `text` is only a business type, like "Bistro & Cafe", and so not a complete name.
fn is_only_trade(text: &str) -> bool {
    let mut words = text.split(' ').map(Words::of).filter(|word| word.count() > 0).peekable();
    words.peek().is_some() && words.all(|word| category::trades().any(|list| word.is(list)))
}

/// Prepends the row above if `name` is little more than a legal form, or if that row is a business type.
fn completed(name: &str, above: Option<&Row>) -> String {
    let is_form = |word: Words| word.letters().len() < 3 || word.is(LEGAL_FORMS);
    let is_rest = name.starts_with(['(', '&'])
        || (Words::of(name).is_titled(LEGAL_FORMS) && name.split(' ').map(Words::of).all(is_form));
    match above.filter(|above| is_rest || is_only_trade(&above.text)) {
        Some(above) => receipt::name(&format!("{} {name}", above.text)),
        None => receipt::name(name),
    }
}

/// The domain name in the row's web or email address.
fn domain(row: &Row) -> Option<Field<String>> {
    let text = row.text.to_lowercase();
    let is_host = |word: &&str| ["@", "www.", ".com"].iter().any(|sign| word.contains(sign));
    let host = text.split([' ', '/', ':']).find(is_host)?.rsplit('@').next()?;
    let mut labels = host.trim_end_matches('.').rsplit('.').skip(1).map(Words::of);
    let name = labels.find(|label| !label.is("co|com|org|net") && label.letters().len() > 1)?;
    (!name.is(PROVIDERS)).then(|| row.field(receipt::name(name.letters())))
}

/// Whether two strings may be the same name: most bigrams of the shorter occur in the longer.
pub(crate) fn are_alike(a: &str, b: &str) -> bool {
    let [a, b] = [a, b].map(|name| {
        let words = Words::of(name);
        words.letters().chars().zip(words.letters().chars().skip(1)).collect::<BTreeSet<_>>()
    });
    3 * a.intersection(&b).count() >= 2 * a.len().min(b.len())
}
