//! Detects a tip below the total, which is included only if the receipt shows that it was paid.

use super::{
    checks,
    figures::{Figure, Role, TIP},
};
use crate::{
    money::Money,
    receipt::{Doubt, Field, Subject},
};

/// Finds a payment of `total` plus a tip. If the payments are inconclusive, the tip is flagged for review.
pub(super) fn paid_with(
    total: &Field<Money>,
    figures: &[Figure],
    doubts: &mut Vec<Doubt>,
) -> Option<Field<Money>> {
    let below = &figures[figures.partition_point(|f| Some(f.row.line) <= total.source.line)..];
    let tip = below.iter().find(|tip| {
        tip.role == Role::Plain && tip.value != Money::ZERO && tip.row.words.has(TIP)
    })?;
    let both = total.value + tip.value;
    let payment = below.iter().find(|paid| paid.value == both && checks::is_paid(below, both));
    if payment.is_none() {
        let reason = format!("the tip in line {} may come on top of the total", tip.row.line);
        doubts.push(Doubt::new(Subject::Total, reason).between([total.value, both]));
    }
    payment.map(|payment| payment.row.field(both))
}
