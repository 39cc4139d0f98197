//! Sorts a receipt into a category, by the merchant's trade or else by the goods.

use super::{rows::Row, words::Words};
use crate::receipt::{Field, Receipt};

/// Rows in which goods are looked for.
const ROWS_MAX: usize = 80;

/// Each category, with words for its trades and words for its goods.
const CATEGORIES: &[(&str, &str, &str)] = &[
    (
        "home",
        "*hardware*|baumarkt|bricolage|bouwmarkt|ferreteria|ferramenta|diy|furniture|mobel*",
        "screw*|schraube*|paint|peinture|hammer|glue|lamp|lampe|pipe",
    ),
    (
        "health",
        "pharma*|*apothe*|farmacia|drogerie*|chemist|clinic|dental|health|praxis",
        "ibuprofen*|paracetamol|aspirin|vitamin*|tablets|tabletten|prescription",
    ),
    (
        "lodging",
        "hotel*|hostel|motel|inn|pension|camping",
        "room|ubernachtung*|nuitee*|accommodation",
    ),
    (
        "restaurant",
        "restaurant*|restoran*|ristorante|trattoria|pizzeria|cafe|caffe|coffee|bistro*|brasserie|\
         gasthaus|diner|grill|pub",
        "table|tisch|dine in|take away|waiter|tip|trinkgeld|espresso|cappuccino|burger|menu",
    ),
    (
        "transport",
        "taxi|taxis|tankstelle|petrol|fuel|parking|parkhaus|rail*|*bahn|airline*|garage",
        "diesel|unleaded|benzin|gazole|pump|fare|fahrkarte|taxi|taxifahrt|parking",
    ),
    (
        "office",
        "*stationer*|book*|buchhandlung|buro*|office|papeterie|librairie|papeleria|kantoor*",
        "paper|papier|toner|pen|pens|envelope*|ordner|stapler",
    ),
    (
        "electronics",
        "electroni*|elektro*|computer*",
        "usb|hdmi|laptop|monitor|charger|headphone*|ssd",
    ),
    (
        "clothing",
        "fashion|mode|moda|apparel|shoes|schuh*|textil*",
        "shirt|jeans|socks|socken|jacket|jacke|dress|pantalon",
    ),
    (
        "groceries",
        "*market|*markt|*marche|*mercado|*mercato|mart|grocer*|foods|lebensmittel|epicerie|\
         alimentari|baker*|backerei|bakkerij|boulangerie|panaderia|metzgerei",
        "milk|*milch|lait|melk|leche|bread|*brot|baguette|*brood|eggs|eier|butter|beurre|cheese|\
         *kase|fromage|kaas|banan*|apples|apfel|tomat*|*joghurt|pfand",
    ),
    (
        "services",
        "*hosting|telecom*|telekom*|services|consulting|insurance|versicherung*|stadtwerke",
        "subscription|abonnement|domain|hosting|internet|repair|reparatur|beratung|miete",
    ),
];

pub(super) fn of_trade(name: &Words) -> Option<&'static str> {
    CATEGORIES.iter().find(|(_, trades, _)| name.has(trades)).map(|(category, ..)| *category)
}

pub(super) fn find(receipt: &Receipt, rows: &[Row]) -> Option<Field<String>> {
    let by_trade = receipt.merchant.as_ref().and_then(|merchant| {
        let category = of_trade(&Words::of(&merchant.value))?;
        Some(Field { value: category.into(), source: merchant.source.clone() })
    });
    by_trade.or_else(|| {
        let votes = CATEGORIES.iter().filter_map(|(category, _, goods)| {
            let mut hits = rows.iter().take(ROWS_MAX).filter(|row| row.words.has(goods));
            let first = hits.next()?;
            Some((hits.count(), first.field((*category).to_owned())))
        });
        votes.max_by_key(|(hits, _)| *hits).map(|(_, category)| category)
    })
}
