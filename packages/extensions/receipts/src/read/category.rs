//! Categorises a receipt by the merchant's type of business, falling back to the items bought.

use super::{
    rows::Row,
    words::{Words, records},
};
use crate::receipt::{Field, Receipt};

/// The maximum number of rows searched for goods.
const ROWS_MAX: usize = 80;

/// Keywords for each category's business types and goods.
const CATEGORIES: &str = include_str!("../../lists/categories.txt");

/// Returns the keyword lists for business types.
pub(super) fn trades() -> impl Iterator<Item = &'static str> {
    records(CATEGORIES).map(|[_, trades]| trades).chain([include_str!("../../lists/trades.txt")])
}

pub(super) fn find(receipt: &Receipt, rows: &[Row]) -> Option<Field<String>> {
    let by_trade = receipt.merchant.as_ref().and_then(|merchant| {
        let name = Words::of(&merchant.value);
        let [category, _] = records(CATEGORIES).find(|[_, trades]| name.has(trades))?;
        Some(Field { value: category.into(), source: merchant.source.clone() })
    });
    by_trade.or_else(|| {
        let votes = records(CATEGORIES).filter_map(|[category, _, goods]| {
            let mut hits = rows.iter().take(ROWS_MAX).filter(|row| row.words.has(goods));
            let first = hits.next()?;
            Some((hits.count(), first.field(category.to_owned())))
        });
        votes.max_by_key(|(hits, _)| *hits).map(|(_, category)| category)
    })
}
