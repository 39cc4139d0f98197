//! Finds the name of the seller.

use super::{category, rows::Row, words::Words};
use crate::receipt::{self, Doubt, Field, Subject};
use std::{cmp::Reverse, collections::BTreeSet};

/// The name stands in so many rows at the top, or in the foot of an invoice.
const HEAD_ROWS: usize = 12;
const FOOT_ROWS: usize = 15;
/// A name with a lower score is a guess.
const SCORE_MIN: i32 = 6;
/// Lines that a name and its address take. A company below them may be the buyer.
const LETTERHEAD_LINES: usize = 5;

const LEGAL_FORMS: &str = "*gmbh|ag|kg|ohg|gbr|ug|ltd|limited|llc|llp|inc|corp|corporation|plc|\
    *bhd|sdn|berhad|s b|sarl|sas|eurl|s a|b v|n v|vof|srl|s p a|s l|lda|oy|aps|sp z o o";
const TRADES: &str = "*enterprise*|*trading|company|co|store*|shop|centre|center|sons";
const NO_NAMES: &str = "*invoice*|*receipt|bill|*rechnung*|quittung|kassenbon|*beleg|facture|\
    factuur*|factura|fattura|ticket|kassabon|scontrino|documento|credit note|gutschrift|copy|\
    welcome|willkommen|bienvenue|thank*|tel|phone|fax|date|*datum|page|seite|tax|gst|vat|reg|co no|\
    company no|iban|bic|bank|www|http*|cashier|total|description|number";
const STREETS: &str = "street|st|road|rd|ave|avenue|lane|*strasse|str|*weg|*platz|rue|*straat|\
    calle|via|jalan*|jln|lot|no|taman|box|floor";
const BUYERS: &str = "bill to|billed to|ship to|sold to|attn|t a v|customer|client|kunde|\
    kaufer|herr*|frau|billing address|shipping address";
const SEATS: &str = "siege social|registered office|sitz der gesellschaft|sede legale";
/// Phrases that the seller's name follows.
const INTRODUCTIONS: [&str; 11] = [
    "sold by",
    "verkauft von",
    "vendu par",
    "verkocht door",
    "vendido por",
    "venduto da",
    "welcome to",
    "shopping at",
    "willkommen bei",
    "bienvenue chez",
    "welkom bij",
];

pub(super) fn find(rows: &[Row], doubts: &mut Vec<Doubt>) -> Option<Field<String>> {
    let domains = domains(rows);
    let mut names = Vec::new();
    for (at, row) in rows.iter().enumerate() {
        if (at >= HEAD_ROWS && at + FOOT_ROWS < rows.len()) || !row.amounts.is_empty() {
            continue;
        }
        let is_buyer = rows[at.saturating_sub(1)..=at].iter().any(|row| row.words.has(BUYERS));
        let heads_imprint = rows.get(at + 1).is_some_and(|below| below.words.has(SEATS));
        for cell in row.cells().filter(|cell| !cell.ends_with(':')) {
            let (name, is_introduced) = trimmed(cell);
            let Some(score) = score(name, &domains) else { continue };
            let place = if at < HEAD_ROWS {
                (6 - names.len() as i32).max(0)
            } else {
                7 * i32::from(heads_imprint)
            };
            let score = score + place + 6 * (i32::from(is_introduced) - i32::from(is_buyer));
            names.push((score, row.field(completed(name, rows[..at].last()))));
        }
    }
    names.sort_by_key(|(score, _)| Reverse(*score));
    if let Some(reason) = weakness(&names) {
        let doubt = Doubt::new(Subject::Merchant, reason);
        doubts.push(doubt.between(names.iter().take(3).map(|(_, name)| &name.value)));
    }
    names.into_iter().next().map(|(_, name)| name)
}

/// The row that has `name`, if a business can have that name.
pub(super) fn row_of<'a>(rows: &'a [Row], name: &str) -> Option<&'a Row> {
    score(name, &BTreeSet::new())?;
    let words = Words::of(name);
    rows.iter().find(|row| row.words.letters().contains(words.letters()) && !row.words.has(BUYERS))
}

/// The reason to doubt the first of `names`, which are sorted by their scores.
fn weakness(names: &[(i32, Field<String>)]) -> Option<&'static str> {
    let Some((_, best)) = names.first().filter(|(score, _)| *score >= SCORE_MIN) else {
        return Some("no line looks like the seller's name");
    };
    let is_rival = |(score, name): &(i32, Field<String>)| {
        *score > SCORE_MIN
            && name.source.line.map(|line| line + LETTERHEAD_LINES) <= best.source.line
            && !are_alike(&name.value, &best.value)
    };
    names.iter().any(is_rival).then_some("another name stands further up")
}

/// The cell without greeting, address and register number; and whether a greeting was there.
fn trimmed(cell: &str) -> (&str, bool) {
    let lower = cell.to_ascii_lowercase();
    let start = INTRODUCTIONS.iter().find_map(|phrase| Some(lower.find(phrase)? + phrase.len()));
    let mut name = &cell[start.unwrap_or(0)..];
    for separator in [" - ", ", ", "|", "·", "•", "("] {
        while let Some((head, tail)) = name.rsplit_once(separator)
            && tail.contains(char::is_numeric)
        {
            name = head;
        }
    }
    (name.trim_matches([' ', ':', ',', '*', '-', '=', '!']), start.is_some())
}

/// How much `name` looks like the name of a business. None, if it cannot be one.
fn score(name: &str, domains: &BTreeSet<String>) -> Option<i32> {
    let words = Words::of(name);
    let digits = name.matches(char::is_numeric).count();
    let is_company = words.has(LEGAL_FORMS) && words.position("kg|ag") != Some(0);
    let is_address = (digits > 3 && !is_company) || (digits > 0 && words.has(STREETS));
    let is_text = words.letters().len() > digits.max(1) && words.count() <= 9;
    if !is_text || name.contains(['@', ':']) || words.has(NO_NAMES) || is_address {
        return None;
    }
    let evidence = [
        (is_company, 6),
        (!is_company && (words.has(TRADES) || category::of_trade(&words).is_some()), 1),
        (domains.iter().any(|domain| words.letters().starts_with(domain)), 3),
        (words.count() > 1 && !name.contains(char::is_lowercase), 1),
        // Notes by hand and specks come out in small letters.
        (!name.contains(char::is_uppercase), -2),
    ];
    Some(evidence.iter().filter(|(holds, _)| *holds).map(|(_, points)| points).sum())
}

/// If a row has little but the legal form, the name begins in the row above.
fn completed(name: &str, above: Option<&Row>) -> String {
    let is_rest = Words::of(name).position(LEGAL_FORMS).is_some_and(|at| at < 2)
        || name.starts_with(['(', '&']);
    match above.filter(|_| is_rest) {
        Some(above) => receipt::name(&format!("{} {name}", above.text)),
        None => receipt::name(name),
    }
}

/// The names in the receipt's addresses of web and mail.
fn domains(rows: &[Row]) -> BTreeSet<String> {
    let words = rows.iter().flat_map(|row| row.text.split(' '));
    let hosts = words.filter_map(|word| word.split_once('@').or_else(|| word.split_once("www.")));
    let names = hosts.filter_map(|(_, host)| Some(Words::of(host.split_once('.')?.0)));
    names.map(|name| name.letters().to_owned()).filter(|name| name.len() > 3).collect()
}

/// Whether two readings may be of one name: the shorter shares most of its pairs of letters.
pub(crate) fn are_alike(a: &str, b: &str) -> bool {
    let [a, b] = [a, b].map(|name| {
        let words = Words::of(name);
        words.letters().chars().zip(words.letters().chars().skip(1)).collect::<BTreeSet<_>>()
    });
    3 * a.intersection(&b).count() >= 2 * a.len().min(b.len())
}
