//! Finds the country of a receipt, and the order in which the receipt has day and month.

use super::rows::Row;
use crate::settings::{
    Order::{self, DayFirst, MonthFirst, Unknown},
    Settings,
};

/// Addresses stand in so many rows at the top and at the bottom.
const ADDRESS_ROWS: usize = 20;

/// A country, or the countries that share a currency.
#[derive(Debug)]
pub(super) struct Country {
    pub(super) currency: &'static str,
    order: Order,
    /// Words of addresses, legal forms and registers.
    cues: &'static str,
}

const fn land(currency: &'static str, order: Order, cues: &'static str) -> Country {
    Country { currency, order, cues }
}

const COUNTRIES: &[Country] = &[
    land("USD", MonthFirst, "usa|united states"),
    land("CAD", Unknown, "canada|ontario|quebec|alberta|toronto|vancouver|hst"),
    land("GBP", DayFirst, "united kingdom|uk|england|scotland|london"),
    land("AUD", DayFirst, "australia|abn|nsw|qld|sydney|melbourne"),
    land("NZD", DayFirst, "new zealand|auckland|co nz"),
    land("SGD", DayFirst, "singapore|pte ltd"),
    land("HKD", DayFirst, "hong kong|kowloon"),
    land("INR", DayFirst, "india|gstin|pvt ltd|delhi|mumbai|bangalore|bengaluru"),
    land("MYR", DayFirst, "*malaysia|*sdn bhd|*selangor*|*johor*|*kuala*|penang|jalan*|jln|taman"),
    land("CHF", DayFirst, "schweiz|suisse|switzerland|che|zurich|bern|basel|geneve"),
    land("SEK", DayFirst, "sverige|sweden|stockholm|goteborg|kvitto"),
    land("NOK", DayFirst, "norge|norway|oslo|mva"),
    land("DKK", DayFirst, "danmark|denmark|kobenhavn|cvr"),
    land("PLN", DayFirst, "polska|poland|warszawa|nip|paragon fiskalny"),
    land("MXN", DayFirst, "cdmx|sa de cv"),
    land("JPY", Unknown, "japan|tokyo|*領収*|*消費税*"),
    land(
        "EUR",
        DayFirst,
        "deutschland|germany|osterreich|austria|france|nederland|netherlands|belgie|belgique|\
         espana|spain|italia|italy|portugal|ireland|finland|berlin|wien|paris|amsterdam|madrid|\
         dublin|*strasse|ust id*|rue|siret|*straat|kvk|cif|p iva",
    ),
];

const STATES: &str = "AL AK AZ AR CA CO CT DC DE FL GA HI ID IL IN IA KS KY LA ME MD MA MI MN MS \
    MO MT NE NV NH NJ NM NY NC ND OH OK OR PA RI SC SD TN TX UT VT VA WA WV WI WY";

/// Words of receipts in languages that put the day first.
const DAY_FIRST_WORDS: &str = "*summe|mwst|rechnung*|*datum|danke|vielen dank|gesamt*|ruckgeld|\
    tva|ttc|facture|merci|especes|totaal|btw|factuur|bedankt|iva|fecha|gracias|factura|totale|\
    grazie|obrigado|moms|razem|celkem|jumlah|terima kasih";

/// The country that most rows point to, and the first of these rows.
pub(super) fn country(rows: &[Row]) -> Option<(&'static Country, &Row)> {
    let (head, rest) = rows.split_at(rows.len().min(ADDRESS_ROWS));
    let foot = &rest[rest.len().saturating_sub(ADDRESS_ROWS)..];
    let votes = COUNTRIES.iter().filter_map(|country| {
        let mut hits = head.iter().chain(foot).filter(|row| {
            let has_zip = country.currency == "USD" && has_state_and_zip(&row.text);
            row.amounts.is_empty() && (has_zip || row.words.has(country.cues))
        });
        let first = hits.next()?;
        Some((hits.count(), country, first))
    });
    let best = votes.min_by_key(|(hits, _, first)| (std::cmp::Reverse(*hits), first.line));
    best.map(|(_, country, row)| (country, row))
}

/// Whether `text` has the end of an address in the United States, like "Salem, OR 97301".
fn has_state_and_zip(text: &str) -> bool {
    let words: Vec<_> = text.split([' ', ',', '-']).filter(|word| !word.is_empty()).collect();
    (1..words.len()).any(|at| {
        let Some((state, rest)) = words[at].split_at_checked(2) else { return false };
        let zip = if rest.is_empty() { words.get(at + 1).unwrap_or(&"") } else { rest };
        // "Terminal ID 12345" is not in Idaho.
        (text.contains(',') || !["ID", "DE", "CO", "IN"].contains(&state))
            && zip.len() == 5
            && zip.bytes().all(|byte| byte.is_ascii_digit())
            && STATES.split(' ').any(|known| known == state)
    })
}

/// The likelier order of day and month.
#[derive(Clone, Copy, Debug)]
pub(super) struct Leaning {
    pub(super) order: Order,
    pub(super) is_sure: bool,
}

/// If address, currency and language agree, they decide. Otherwise the owner's setting decides.
pub(super) fn order(
    rows: &[Row],
    country: Option<(&Country, &Row)>,
    currency: Option<&str>,
    is_currency_printed: bool,
    settings: &Settings,
) -> Leaning {
    let of_currency = currency.map(|code| match code {
        "USD" | "PHP" => MonthFirst,
        "CAD" | "JPY" | "CNY" | "KRW" | "TWD" | "HUF" => Unknown,
        _ => DayFirst,
    });
    let hints = [
        country.map(|(country, _)| country.order),
        rows.iter().any(|row| row.words.has(DAY_FIRST_WORDS)).then_some(DayFirst),
        of_currency.filter(|_| is_currency_printed),
    ];
    let mut hints: Vec<_> = hints.into_iter().flatten().filter(|hint| *hint != Unknown).collect();
    hints.dedup();
    match (&hints[..], settings.date_order) {
        (&[order], _) | (_, order @ (DayFirst | MonthFirst)) => Leaning { order, is_sure: true },
        _ => {
            let order = hints.first().copied().or(of_currency).unwrap_or(DayFirst);
            Leaning { order, is_sure: false }
        }
    }
}
