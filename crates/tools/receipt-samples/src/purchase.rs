//! A random purchase. Amounts are in cents.

use crate::{Chance, locale::Locale, pick};
use rand::{RngExt as _, seq::SliceRandom as _};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Shop {
    Grocer,
    Hardware,
    /// Writes invoices, with prices before tax and totals in the thousands.
    Supplier,
}

pub(crate) struct Item {
    pub(crate) name: &'static str,
    pub(crate) quantity: i64,
    pub(crate) price: i64,
}

pub(crate) struct Purchase {
    pub(crate) locale: &'static Locale,
    pub(crate) shop: Shop,
    pub(crate) merchant: String,
    pub(crate) items: Vec<Item>,
    pub(crate) month: usize,
    day: u32,
}

impl Purchase {
    pub(crate) fn draw(locale: &'static Locale, chance: &mut Chance) -> Self {
        let shop = [Shop::Grocer, Shop::Hardware, Shop::Supplier][chance.random_range(0..3)];
        let (name, goods) = locale.shops[shop as usize];
        let prices = match shop {
            Shop::Grocer => 79..700,
            Shop::Hardware => 199..4_000,
            Shop::Supplier => 900..40_000,
        };
        let mut goods: Vec<_> = goods.split('|').collect();
        goods.shuffle(chance);
        goods.truncate(chance.random_range(2..=6));
        let item = |name| {
            let quantity = if chance.random_bool(0.3) { chance.random_range(2..5) } else { 1 };
            Item { name, quantity, price: chance.random_range(prices.clone()) }
        };
        let mut items: Vec<_> = goods.into_iter().map(item).collect();
        if shop == Shop::Grocer && chance.random_bool(0.5) {
            items.push(Item { name: locale.labels.deposit, quantity: 1, price: 25 });
        }
        if chance.random_bool(0.25) {
            let price = -items[0].price / 5;
            items.push(Item { name: locale.labels.discount, quantity: 1, price });
        }
        let merchant = name.replace('#', pick(locale.owners, chance));
        let month = chance.random_range(1..=4);
        let day = chance.random_range(1..=28);
        Self { locale, shop, merchant, items, month, day }
    }

    pub(crate) fn adds_tax(&self) -> bool {
        self.locale.adds_tax || self.shop == Shop::Supplier
    }

    fn sum(&self) -> i64 {
        self.items.iter().map(|item| item.quantity * item.price).sum()
    }

    pub(crate) fn tax(&self) -> i64 {
        let rate = self.locale.tax_basis_points;
        let whole = if self.adds_tax() { 10_000 } else { 10_000 + rate };
        (self.sum() * rate + whole / 2) / whole
    }

    pub(crate) fn total(&self) -> i64 {
        self.sum() + if self.adds_tax() { self.tax() } else { 0 }
    }

    pub(crate) fn date(&self, pattern: &str) -> String {
        self.date_in(self.month, pattern)
    }

    pub(crate) fn due_date(&self, pattern: &str) -> String {
        self.date_in(self.month + 1, pattern)
    }

    fn date_in(&self, month: usize, pattern: &str) -> String {
        pattern
            .replace("YYYY", "2025")
            .replace("YY", "25")
            .replace("MM", &format!("{month:02}"))
            .replace("DD", &format!("{:02}", self.day))
            .replace("MONTH", self.locale.months.split(' ').nth(month - 1).unwrap_or_default())
    }

    /// Formats an amount below one million in the locale's style.
    pub(crate) fn amount(&self, cents: i64) -> String {
        let [thousands, point] = self.locale.separators;
        let mut text = decimal(cents).replace('.', point);
        if cents.abs() >= 100_000 {
            text.insert_str(text.len() - "000.00".len(), thousands);
        }
        text
    }
}

pub(crate) fn decimal(cents: i64) -> String {
    let sign = if cents < 0 { "-" } else { "" };
    format!("{sign}{}.{:02}", cents.abs() / 100, cents.abs() % 100)
}
