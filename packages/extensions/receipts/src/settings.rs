//! The owner's settings. They apply only where the receipt is ambiguous.

use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub date_order: Order,
    /// The code of the home currency.
    pub currency: Option<String>,
    /// Whether to send the text of receipts with uncertain values to a model.
    pub asks_model: bool,
}

/// The order of day and month in a date like 03/04/2026.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Order {
    #[default]
    Unknown,
    DayFirst,
    MonthFirst,
    YearFirst,
}

impl Order {
    pub(crate) fn named(name: &str) -> Option<Self> {
        serde_json::from_value(name.into()).ok()
    }
}

impl Settings {
    pub(crate) fn parse(table: &BTreeMap<String, String>) -> Result<Self, String> {
        let given = |name| table.get(name).map(String::as_str).filter(|text| !text.is_empty());
        let date_order = Order::named(given("date_order").unwrap_or("unknown"))
            .ok_or("setting date_order: wants day-first, month-first, year-first or unknown")?;
        let currency = given("currency").map(currency_code).transpose();
        let currency = currency.map_err(|e| format!("setting currency: {e}"))?;
        let asks_model = match given("model") {
            None | Some("off") => false,
            Some("on") => true,
            Some(_) => Err("setting model: wants on or off")?,
        };
        Ok(Self { date_order, currency, asks_model })
    }

    /// Identifies the reader and its settings. If this changes, all files are read again.
    pub(crate) fn edition(&self) -> String {
        let currency = self.currency.as_deref().unwrap_or("-");
        let model = if self.asks_model { " model" } else { "" };
        format!("{} {:?} {currency}{model}", env!("CARGO_PKG_VERSION"), self.date_order)
    }
}

/// Parses `text` as an ISO 4217 code.
pub(crate) fn currency_code(text: &str) -> Result<String, String> {
    let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_code.then(|| text.to_ascii_uppercase()).ok_or_else(|| "wants a code like EUR".into())
}
