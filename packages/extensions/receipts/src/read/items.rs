//! Finds the line items: the rows with an amount above the first sum.

use super::{
    currency,
    figures::{Figure, Role, has_words},
    rows::Row,
    words::Words,
};
use crate::{
    money::Money,
    receipt::{self, ITEMS_MAX, Item},
};

#[derive(Debug, Default)]
pub(super) struct Items {
    pub(super) list: Vec<Item>,
    pub(super) sum: Money,
    pub(super) last_line: usize,
    /// Whether every item row has exactly one name and one amount, which makes the sum reliable.
    pub(super) is_plain: bool,
}

pub(super) fn find(rows: &[Row], figures: &[Figure]) -> Items {
    let mut items = Items { is_plain: true, ..Items::default() };
    let mut previous = None;
    for of_row in figures.chunk_by(|a, b| a.row.line == b.row.line).take(ITEMS_MAX) {
        let Some(&Figure { row, role, value, is_negative }) = of_row.last() else { continue };
        let is_sum = |role: Role| role.is_total() || matches!(role, Role::Due | Role::Net);
        let next_sum = figures.iter().find(|next| next.row.line > row.line && is_sum(next.role));
        match role {
            // An invoice may state its total in the header.
            _ if is_sum(role) && items.list.is_empty() => continue,
            // Each section of a list may have a subtotal.
            Role::Net
                if next_sum.is_some_and(|next| next.row.words.letters() == row.words.letters()) =>
            {
                continue;
            }
            _ if is_sum(role) => break,
            // Above the totals, "card" or "bar" is a purchased item rather than a payment method.
            Role::Cash | Role::Paid if next_sum.is_none() => continue,
            Role::Plain | Role::Discount | Role::Cash | Role::Paid => {}
            _ => continue,
        }
        let at = rows.partition_point(|other| other.line < row.line);
        let own = name(row);
        items.is_plain &= own.is_some() && of_row.len() == 1;
        items.is_plain &= previous.replace(at).is_none_or(|previous| previous + 1 == at);
        // Many tills print the item name on one row, and the quantity and price on the next.
        let above = rows[..at].iter().rev().take(2).take_while(|above| above.amounts.is_empty());
        let is_unit_price = of_row.len() == 1 && row.words.has("x");
        let Some(name) = own.or_else(|| above.filter(|_| !is_unit_price).find_map(name)) else {
            continue;
        };
        let amount = if is_negative || role == Role::Discount { -value } else { value };
        items.list.push(Item { name, amount, source: row.source() });
        items.sum = items.sum + amount;
        items.last_line = row.line;
    }
    items.is_plain &= items.list.len() > 1;
    items
}

/// Extracts the item name: the text before the first amount, minus numeric and currency columns.
fn name(row: &Row) -> Option<String> {
    let end = row.amounts.first().map_or(row.text.len(), |amount| amount.span.start);
    let text = row.text[..end].trim_end_matches([' ', '-']);
    let text = currency::mark_beside(text, "").and_then(|m| text.strip_suffix(m)).unwrap_or(text);
    let cells: Vec<_> = text.split("  ").filter(|cell| has_words(cell)).collect();
    let name = receipt::name(&cells.join(" "));
    let words = Words::of(&name);
    let is_unit = words.count() <= 2 && words.is_titled("x|kg|pc|pcs|stk|unit|ea");
    (words.letters().len() > 2 && !is_unit).then_some(name)
}
