//! Lays out a purchase on a page.

use crate::{
    Chance,
    pdf::{Font, Page},
    pick,
    purchase::{Purchase, Shop},
};
use rand::RngExt as _;

/// Widths of a till roll and an A5 sheet, in points.
const ROLL: f32 = 226.0;
const SHEET: f32 = 420.0;

/// A page being laid out, in its shop's style.
struct Layout<'a> {
    purchase: &'a Purchase,
    page: Page,
    price: &'static str,
    date: &'static str,
    total: &'static str,
}

/// A hard sample starts with a logo or slogan, and may name the shop only in the footer.
pub(crate) fn set(purchase: &Purchase, is_hard: bool, chance: &mut Chance) -> Page {
    let locale = purchase.locale;
    let is_invoice = purchase.shop == Shop::Supplier;
    let (width, font) = if is_invoice { (SHEET, Font::TIMES) } else { (ROLL, Font::COURIER) };
    let mut page = Page::new(width, if chance.random_bool(0.4) { Font::HELVETICA } else { font });
    if is_hard && chance.random_bool(0.5) {
        page.logo(&purchase.merchant.replace(|c: char| !c.is_uppercase(), ""));
    } else if is_hard {
        page.bold_row(pick(locale.slogans, chance), &[]);
    }
    let is_named_below = is_hard && chance.random_bool(0.25);
    if !is_named_below {
        page.bold_row(&purchase.merchant, &[]);
    }
    page.row(locale.street, &[]);
    page.row(pick(locale.towns, chance), &[]);
    page.rule();
    let [price, date, total] =
        [locale.prices, locale.dates, locale.labels.totals].map(|choices| pick(choices, chance));
    let mut layout = Layout { purchase, page, price, date, total };
    if is_invoice {
        layout.invoice(chance)
    } else {
        layout.till(chance)
    }
    layout.page.rule();
    layout.page.row(locale.labels.thanks, &[]);
    if is_named_below {
        layout.page.row(&purchase.merchant, &[]);
    }
    layout.page
}

impl Layout<'_> {
    fn invoice(&mut self, chance: &mut Chance) {
        let purchase = self.purchase;
        let labels = &self.purchase.locale.labels;
        let number = chance.random_range(10_000..100_000);
        self.page.bold_row(&format!("{} R-{number}", labels.invoice), &[]);
        self.page.row(labels.date, &[purchase.date(self.date)]);
        self.page.row(labels.due, &[purchase.due_date(self.date)]);
        self.page.rule();
        for item in &purchase.items {
            let price = self.price(item.price);
            let amount = self.price(item.quantity * item.price);
            self.page.row(item.name, &[item.quantity.to_string(), price, amount]);
        }
        self.sums();
    }

    fn till(&mut self, chance: &mut Chance) {
        let purchase = self.purchase;
        let time = [format!("{}:{:02}", chance.random_range(8..20), chance.random_range(0..60))];
        let is_dated_above = chance.random_bool(0.5);
        if is_dated_above {
            self.page.row(&purchase.date(self.date), &time);
        }
        for item in &purchase.items {
            let amount = [purchase.amount(item.quantity * item.price)];
            if item.quantity == 1 {
                self.page.row(item.name, &amount);
            } else {
                let each = format!("  {} x {}", item.quantity, purchase.amount(item.price));
                self.page.row(item.name, &[]);
                self.page.row(&each, &amount);
            }
        }
        self.sums();
        self.payment(chance);
        if !purchase.adds_tax() {
            self.included_tax(chance);
        }
        if !is_dated_above {
            self.page.row(&purchase.date(self.date), &time);
        }
    }

    fn sums(&mut self) {
        let purchase = self.purchase;
        let labels = &self.purchase.locale.labels;
        self.page.rule();
        if purchase.adds_tax() {
            self.amount_row(labels.net, purchase.total() - purchase.tax());
            self.amount_row(&format!("{} {}", labels.tax, self.rate()), purchase.tax());
        }
        self.page.bold_row(self.total, &[self.price(purchase.total())]);
    }

    fn payment(&mut self, chance: &mut Chance) {
        let total = self.purchase.total();
        let labels = &self.purchase.locale.labels;
        if chance.random_bool(0.4) {
            return self.amount_row(labels.card, total);
        }
        let given = if chance.random_bool(0.2) { total } else { (total / 1_000 + 1) * 1_000 };
        self.amount_row(labels.cash, given);
        self.amount_row(labels.change, given - total);
    }

    /// Prints the included tax as either a single row or a table.
    fn included_tax(&mut self, chance: &mut Chance) {
        let purchase = self.purchase;
        let label = self.purchase.locale.labels.tax;
        if chance.random_bool(0.5) {
            return self.amount_row(&format!("{label} {}", self.rate()), purchase.tax());
        }
        let amounts = [purchase.total() - purchase.tax(), purchase.tax()];
        self.page.row("%", &["Net".into(), label.into()]);
        self.page.row(&self.rate(), &amounts.map(|cents| purchase.amount(cents)));
    }

    fn amount_row(&mut self, label: &str, cents: i64) {
        self.page.row(label, &[self.purchase.amount(cents)]);
    }

    fn price(&self, cents: i64) -> String {
        self.price.replace('#', &self.purchase.amount(cents))
    }

    fn rate(&self) -> String {
        format!("{}%", self.purchase.amount(self.purchase.locale.tax_basis_points))
    }
}
