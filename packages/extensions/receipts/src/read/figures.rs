//! Assigns each amount a role based on its label.

use super::{currency, rows::Row, words::Words};
use crate::money::Money;

/// The maximum number of figures compared per receipt. If there are more, the first and last ones are used.
const FIGURES_MAX: usize = 600;
/// The maximum number of rows below the heading of a tax table.
const TAX_TABLE_ROWS_MAX: usize = 5;
/// The maximum number of rows in a list of suggested tips.
const SUGGESTIONS_MAX: usize = 5;

pub(super) const TOTAL: &str = include_str!("../../lists/total.txt");
const FINAL: &str = include_str!("../../lists/final.txt");
const DUE: &str = "due|balance|zahlbetrag|restbetrag|solde|amount|amt";
/// Labels that denote a ticket price when used alone, but an item price when part of a longer label.
const PRICES: &str = include_str!("../../lists/prices.txt");
const NET: &str = include_str!("../../lists/net.txt");
pub(super) const TAX: &str = include_str!("../../lists/tax.txt");
const TAX_COLUMNS: &str = include_str!("../../lists/tax_columns.txt");
const WITH: &str = "*incl*|inc|inci|inkl*|with|after|mit|compris*";
const CASH: &str = include_str!("../../lists/cash.txt");
const PAID: &str = include_str!("../../lists/paid.txt");
const CHANGE: &str = include_str!("../../lists/change.txt");
const ROUNDING: &str = include_str!("../../lists/rounding.txt");
const DISCOUNT: &str = include_str!("../../lists/discount.txt");
const ASIDE: &str = include_str!("../../lists/aside.txt");
const EXTRA: &str = "deposit|*pfand*|leergut|consigne|statiegeld|zuschlage";
pub(super) const TIP: &str = "tip|gratuity|trinkgeld|pourboire|fooi|propina|mancia";
const PREPAID: &str = include_str!("../../lists/prepaid.txt");
const SIZES: &str = "ml|cl|mg|oz";
const COUNT: &str = "qty|quantity|item|items|artikel|article|articles|*数量*|*件数*";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    /// A total explicitly labelled as final.
    Final,
    Total,
    /// Often the total, but the label can also mean a prepayment or a count.
    Due,
    /// The remainder after another payment, or the amount of a card slip.
    Rest,
    /// A sum before tax or discount.
    Net,
    Tax,
    /// An amount in the table that lists the tax by rate.
    TaxTable,
    /// Cash tendered, which may exceed the total.
    Cash,
    Paid,
    Change,
    Rounding,
    Discount,
    /// A number that is not part of the purchase.
    Aside,
    Plain,
}

impl Role {
    pub(super) fn is_total(self) -> bool {
        matches!(self, Self::Final | Self::Total)
    }
}

#[derive(Debug)]
pub(super) struct Figure<'a> {
    pub(super) row: &'a Row,
    pub(super) role: Role,
    /// Absolute value, because tills print change and discounts with either sign.
    pub(super) value: Money,
    pub(super) is_negative: bool,
}

/// The values of the figures that have `role`.
pub(super) fn values(figures: &[Figure], role: Role) -> impl Iterator<Item = Money> {
    figures.iter().filter(move |figure| figure.role == role).map(|figure| figure.value)
}

pub(super) fn of(rows: &[Row]) -> Vec<Figure<'_>> {
    let mut figures: Vec<Figure> = Vec::new();
    let (mut has_total, mut table_end, mut greatest) = (false, 0, None);
    for (at, row) in rows.iter().enumerate() {
        if has_total && is_tax_heading(row) {
            table_end = at + 1 + TAX_TABLE_ROWS_MAX;
        }
        let is_in_table = at < table_end && row.amounts.len() > 1;
        for (amount, role) in row.amounts.iter().zip(roles(row, rows[..at].last())) {
            // "Total (VAT included)" looks like a tax, but a tax is never the largest amount so far.
            let is_greatest = greatest.is_some_and(|greatest| amount.value >= greatest);
            greatest = greatest.max(Some(amount.value));
            let role = match role {
                _ if is_in_table => Role::TaxTable,
                _ if has_total && is_suggestion(&rows[..=at]) => Role::Aside,
                Role::Total if amount.value == Money::ZERO && is_sentence(row) => Role::Aside,
                Role::Final | Role::Total | Role::Due if is_rest(&figures, amount.value) => {
                    Role::Rest
                }
                Role::Plain | Role::Discount if has_total && row.words.has(PREPAID) => Role::Paid,
                Role::Cash | Role::Paid if pays_old_bill(&figures, amount.value) => Role::Aside,
                Role::Tax if is_greatest && row.words.position(TOTAL) == Some(0) => Role::Total,
                Role::Due if row.words.has("balance") && is_overpaid(&figures) => Role::Change,
                role => role,
            };
            has_total |= role.is_total() || matches!(role, Role::Due | Role::Change);
            let is_negative = amount.value < Money::ZERO;
            figures.push(Figure { row, role, value: amount.value.abs(), is_negative });
        }
    }
    if figures.len() > FIGURES_MAX {
        figures.drain(FIGURES_MAX / 2..figures.len() - FIGURES_MAX / 2);
    }
    figures
}

/// Whether the word "total" is part of a sentence, which must not invalidate the receipt's amounts.
fn is_sentence(row: &Row) -> bool {
    row.words.count() > 3 && row.words.position(TOTAL) > Some(0)
}

/// Returns whether the last figure is a payment exceeding the total, in which case "balance" means the change.
fn is_overpaid(figures: &[Figure]) -> bool {
    let total = figures.iter().rfind(|figure| figure.role.is_total());
    total.zip(figures.last()).is_some_and(|(total, last)| {
        matches!(last.role, Role::Cash | Role::Paid) && last.value > total.value
    })
}

/// Returns whether `value` is the balance left after the payments below the last total, or a card slip repeating one of
/// them.
fn is_rest(figures: &[Figure], value: Money) -> bool {
    let mut upwards = figures.iter().enumerate().rev().take(FIGURES_MAX);
    let Some((at, total)) = upwards.find(|(_, total)| total.role.is_total()) else { return false };
    let sum = |role| values(&figures[at..], role).sum::<Money>();
    let is_left = sum(Role::Cash) + sum(Role::Paid) + value == total.value;
    let sums = [total.value, total.value + sum(Role::Tax), total.value - sum(Role::Discount)];
    !sums.contains(&value) && (is_left || values(&figures[at..], Role::Paid).any(|by| by == value))
}

fn pays_old_bill(figures: &[Figure], payment: Money) -> bool {
    figures.last().is_some_and(|bill| bill.role == Role::Aside && bill.value == -payment)
}

/// Whether the last row is in a list of percentages below a heading about tips.
fn is_suggestion(rows: &[Row]) -> bool {
    let mut upwards = rows.iter().rev().take(SUGGESTIONS_MAX + 1);
    let heading = upwards.find(|row| !row.text.contains('%') || row.words.has(TAX));
    heading.is_some_and(|row| row.amounts.is_empty() && row.words.has(TIP))
}

/// Whether `label` alone marks the integer `number` as an amount. "Cash 2" and "Net 30" are not amounts.
pub(super) fn is_bare_label(label: &str, number: &str) -> bool {
    let labels =
        if number.len() > 2 { &[TOTAL, FINAL, NET, CASH, CHANGE][..] } else { &[TOTAL, FINAL] };
    !label.contains(char::is_numeric) && labels.iter().any(|list| Words::of(label).is(list))
}

pub(super) fn is_tax_heading(row: &Row) -> bool {
    row.amounts.is_empty() && row.words.has(TAX) && row.words.has(TAX_COLUMNS)
}

/// Classifies each amount in `row`.
fn roles(row: &Row, above: Option<&Row>) -> Vec<Role> {
    let mut roles: Vec<Role> = Vec::new();
    let mut from = 0;
    for (at, amount) in row.amounts.iter().enumerate() {
        let label = &row.text[from..amount.span.start];
        from = amount.span.end;
        roles.push(if has_words(label) {
            of_label(label)
        } else if has_words(&row.text) {
            roles.last().copied().unwrap_or(Role::Plain)
        } else {
            // Handle labels printed in the row above their amounts.
            let heading = above.filter(|above| above.amounts.is_empty());
            let cells: Vec<_> = heading.into_iter().flat_map(Row::cells).collect();
            if cells.len() == row.amounts.len() { of_label(cells[at]) } else { Role::Plain }
        });
    }
    // If one label covers several columns, the largest amount is the total.
    if roles.len() > 1 && from_one_label(row) {
        let greatest = row.amounts.iter().map(|amount| amount.value.abs()).max();
        for (role, amount) in roles.iter_mut().zip(&row.amounts) {
            if role.is_total() && Some(amount.value.abs()) != greatest {
                *role = Role::Plain;
            }
        }
    }
    roles
}

/// Whether there are no words between the amounts of `row`.
pub(super) fn from_one_label(row: &Row) -> bool {
    row.amounts.windows(2).all(|pair| !has_words(&row.text[pair[0].span.end..pair[1].span.start]))
}

/// Whether `text` has a word that is neither a currency nor the letter of a tax rate.
pub(super) fn has_words(text: &str) -> bool {
    let words = || text.split(|c: char| !c.is_alphabetic());
    // Tills emphasize a label with spaces: "T O T A L".
    let is_spaced = words().filter(|word| word.len() == 1).count() > 4;
    is_spaced || words().any(|word| word.len() > 1 && currency::meanings(word).is_none())
}

fn of_label(label: &str) -> Role {
    // There may be another column to the left, so the nearest cell takes precedence.
    let nearest = label.rsplit("  ").find(|cell| has_words(cell)).unwrap_or(label);
    let (near, all) = (Words::of(nearest), Words::of(label));
    match of_words(&near) {
        Role::Plain | Role::Tax | Role::Due if all.count() <= 6 => of_words(&all),
        Role::Total if all.has("sub total") => Role::Net,
        role => role,
    }
}

fn of_words(label: &Words) -> Role {
    let is_final = label.has(FINAL);
    let is_total = is_final || label.has(TOTAL);
    if label.has(TAX) && !label.has(NET) {
        // "Total incl. VAT" is a total. "VAT included in total" and "Total includes VAT" are taxes.
        let with = label.position(WITH).filter(|with| Some(*with) < label.position(TAX));
        let is_sum = with.is_some_and(|with| with > 0) && !label.has("includes|included");
        let is_sum =
            is_sum || (label.is_titled(TOTAL) && label.has("incl|inclusive|incluido|inclusa"));
        return if is_sum { Role::Total } else { Role::Tax };
    }
    let rules = [
        (label.count() > 9, Role::Plain),
        // A product may have "Total" in its name.
        (label.position(TOTAL) > Some(0) && label.has(SIZES), Role::Plain),
        (label.has(ASIDE), Role::Aside),
        (is_total && label.has("after|nach|apres|rounded"), Role::Final),
        (is_total && label.has(WITH) && !label.has(NET), Role::Total),
        (label.has(DISCOUNT), Role::Discount),
        (label.has(EXTRA) || label.has(TIP), Role::Plain),
        (label.has(CHANGE), Role::Change),
        (label.has(ROUNDING), if is_total { Role::Total } else { Role::Rounding }),
        (label.has("reste a payer|nog te betalen"), Role::Due),
        (label.has(NET) && !(is_final && label.has("net")), Role::Net),
        (is_final, Role::Final),
        (label.is_titled(CASH) || label.has("cash|tender*|gegeben|contant*"), Role::Cash),
        (label.has(PAID), Role::Paid),
        (is_total && label.has(COUNT), Role::Due),
        (is_total, Role::Total),
        (label.has(DUE) || label.is(PRICES), Role::Due),
    ];
    rules.into_iter().find(|(holds, _)| *holds).map_or(Role::Plain, |(_, role)| role)
}
