//! Per-country sample data. In templates, `|` separates alternatives and `#` is a placeholder for a value.

use std::{collections::HashMap, sync::LazyLock};

pub(crate) struct Locale {
    pub(crate) country: &'static str,
    pub(crate) currency: &'static str,
    /// Templates for an amount with its currency.
    pub(crate) prices: &'static str,
    /// The thousands and decimal separators.
    pub(crate) separators: [&'static str; 2],
    pub(crate) dates: &'static str,
    pub(crate) months: &'static str,
    pub(crate) tax_basis_points: i64,
    /// Whether listed prices exclude tax.
    pub(crate) adds_tax: bool,
    pub(crate) owners: &'static str,
    /// The name and the goods of each [`Shop`](crate::purchase::Shop).
    pub(crate) shops: [(&'static str, &'static str); 3],
    pub(crate) slogans: &'static str,
    pub(crate) street: &'static str,
    pub(crate) towns: &'static str,
    pub(crate) labels: Labels,
}

pub(crate) struct Labels {
    pub(crate) totals: &'static str,
    pub(crate) invoice: &'static str,
    pub(crate) date: &'static str,
    pub(crate) due: &'static str,
    pub(crate) net: &'static str,
    pub(crate) tax: &'static str,
    pub(crate) cash: &'static str,
    pub(crate) change: &'static str,
    pub(crate) card: &'static str,
    pub(crate) discount: &'static str,
    pub(crate) deposit: &'static str,
    pub(crate) thanks: &'static str,
}

/// All locales. Their count is odd, so that each appears as both a PDF and a scan.
pub(crate) static ALL: LazyLock<Vec<Locale>> =
    LazyLock::new(|| include_str!("locales.txt").split("\n\n").map(Locale::parse).collect());

impl Locale {
    /// Each line of `paragraph` is like `currency: EUR`.
    fn parse(paragraph: &'static str) -> Self {
        let fields: HashMap<_, _> =
            paragraph.lines().filter_map(|line| line.split_once(": ")).collect();
        let field = |name: &str| fields.get(name).copied().unwrap_or_default();
        let shop = |kind: &str| (field(kind), field(&format!("{kind} goods")));
        Self {
            country: field("country"),
            currency: field("currency"),
            prices: field("prices"),
            separators: field("separators").split_once('|').unwrap_or_default().into(),
            dates: field("dates"),
            months: field("months"),
            tax_basis_points: field("tax basis points").parse().unwrap_or_default(),
            adds_tax: field("adds tax") == "true",
            owners: field("owners"),
            shops: ["grocer", "hardware", "supplier"].map(shop),
            slogans: field("slogans"),
            street: field("street"),
            towns: field("towns"),
            labels: Labels {
                totals: field("totals"),
                invoice: field("invoice"),
                date: field("date"),
                due: field("due"),
                net: field("net"),
                tax: field("tax"),
                cash: field("cash"),
                change: field("change"),
                card: field("card"),
                discount: field("discount"),
                deposit: field("deposit"),
                thanks: field("thanks"),
            },
        }
    }
}
