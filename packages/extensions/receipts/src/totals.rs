//! Totals by month and currency, updated incrementally.

use crate::{
    money::Money,
    summary::{Status, Summary},
};
use serde_json::{Value, json};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Totals {
    /// By month and currency, then by category.
    months: BTreeMap<[Option<String>; 2], BTreeMap<String, Sum>>,
    needs_review: i64,
    waiting: i64,
    /// Why the most recently blocked file is waiting.
    waits_for: Option<String>,
}

#[derive(Default)]
struct Sum {
    total: Money,
    tax: Money,
    receipts: i64,
    needs_review: i64,
}

impl Totals {
    /// Adds a receipt to the totals if `sign` is 1, or subtracts it if `sign` is -1.
    pub(crate) fn count(&mut self, receipt: &Summary, sign: i64) {
        let needs_review = sign * i64::from(receipt.review);
        self.needs_review += needs_review;
        if receipt.status == Status::Waiting {
            self.waiting += sign;
            if sign > 0 {
                self.waits_for = receipt.needs_review.first().map(|doubt| doubt.reason.clone());
            }
        }
        if receipt.status != Status::Counted {
            return;
        }
        let signed =
            |money: Option<Money>| money.map_or(Money::ZERO, |m| if sign < 0 { -m } else { m });
        let key = [receipt.month.clone(), receipt.currency.clone()];
        let categories = self.months.entry(key.clone()).or_default();
        let sum = categories.entry(receipt.category.clone()).or_default();
        sum.total = sum.total + signed(receipt.total);
        sum.tax = sum.tax + signed(receipt.tax);
        sum.receipts += sign;
        sum.needs_review += needs_review;
        if sum.receipts == 0 {
            categories.remove(&receipt.category);
        }
        if categories.is_empty() {
            self.months.remove(&key);
        }
    }

    /// The content of `totals.json`.
    pub(crate) fn report(&self) -> Value {
        let months = self.months.iter().map(|([month, currency], sums)| {
            let categories: BTreeMap<_, _> =
                sums.iter().map(|(name, sum)| (name, sum.total)).collect();
            json!({
                "month": month,
                "currency": currency,
                "total": sums.values().map(|sum| sum.total).sum::<Money>(),
                "tax": sums.values().map(|sum| sum.tax).sum::<Money>(),
                "receipts": sums.values().map(|sum| sum.receipts).sum::<i64>(),
                "needs_review": sums.values().map(|sum| sum.needs_review).sum::<i64>(),
                "categories": categories,
            })
        });
        let sums = self.months.values().flat_map(BTreeMap::values);
        json!({
            "receipts": sums.map(|sum| sum.receipts).sum::<i64>(),
            "needs_review": self.needs_review,
            "waiting": self.waits_for.as_ref().filter(|_| self.waiting > 0),
            "months": months.collect::<Vec<_>>(),
        })
    }
}
