//! Arithmetic checks: which figures on a receipt confirm an amount.

use super::figures::{Figure, Role, values};
use crate::money::Money;

/// The maximum number of figures between two sums to try in every combination.
const STEPS_MAX: usize = 7;
/// The maximum number of payments, change amounts and subtotals to combine.
const TERMS_MAX: usize = 8;

/// The possible values of the amount tendered minus the change.
pub(super) fn settled(figures: &[Figure]) -> Vec<Money> {
    let given = values(figures, Role::Cash).chain(values(figures, Role::Paid));
    let mut given: Vec<_> = given.take(TERMS_MAX).collect();
    if given.len() > 1 {
        given.push(given.iter().copied().sum());
    }
    let changes = values(figures, Role::Change).take(TERMS_MAX);
    let rests = changes.flat_map(|change| given.iter().map(move |given| *given - change));
    rests.filter(|rest| *rest > Money::ZERO).collect()
}

/// Whether a payment of exactly `value` is printed, with no change below it.
pub(super) fn is_paid(figures: &[Figure], value: Money) -> bool {
    figures.iter().enumerate().any(|(at, paid)| {
        let is_change = |next: &Figure| next.role == Role::Change && next.value != Money::ZERO;
        matches!(paid.role, Role::Paid | Role::Cash)
            && paid.value == value
            && !figures[at..].iter().take(3).any(is_change)
    })
}

/// Whether several payments add up to `total`.
pub(super) fn is_paid_in_parts(figures: &[Figure], total: Money) -> bool {
    let parts = values(figures, Role::Cash).chain(values(figures, Role::Paid));
    total != Money::ZERO && parts.filter(|part| *part != total).sum::<Money>() == total
}

/// Returns whether the taxes, fees and discounts in `steps` explain the difference between `from` and `to`.
pub(super) fn leads(from: Money, steps: &[Figure], to: Money) -> bool {
    let is_step = |step: &&Figure| {
        step.value != Money::ZERO
            && (step.role == Role::Discount || ![from, to].contains(&step.value))
    };
    let mut reached = vec![from];
    for step in steps.iter().filter(is_step).take(STEPS_MAX) {
        let lowers = step.role != Role::Tax;
        let next = |sum: &Money| [Some(*sum + step.value), lowers.then(|| *sum - step.value)];
        let further: Vec<_> = reached.iter().flat_map(next).flatten().collect();
        reached.extend(further);
    }
    reached.iter().any(|sum| sum.is_near(to, 1) || is_rounded(*sum, to))
}

/// Returns whether `to` is `from` after cash rounding, as used in countries without small coins.
pub(super) fn is_rounded(from: Money, to: Money) -> bool {
    !from.is_multiple_of(5) && to.is_multiple_of(5) && from.is_near(to, 4)
}

/// Returns whether the figure at `at` can be derived from a subtotal, or `None` if no subtotal precedes it.
pub(super) fn follows_from_net(figures: &[Figure], at: usize) -> Option<bool> {
    let nets = (0..at).rev().filter(|net| figures[*net].role == Role::Net).take(TERMS_MAX);
    let total = figures[at].value;
    let follows = |net: usize| {
        let from = figures[net].value;
        leads(from, &figures[net + 1..at], total)
            || values(figures, Role::Tax).any(|tax| (from + tax).is_near(total, 1))
    };
    nets.map(follows).max()
}

/// Returns whether the total at `at` is an intermediate sum that feeds into a later total.
pub(super) fn is_superseded(figures: &[Figure], at: usize) -> bool {
    let (from, below) = (figures[at].value, &figures[at + 1..]);
    let is_payment = |role| matches!(role, Role::Cash | Role::Paid | Role::Change);
    let before_payment = below.iter().take(STEPS_MAX).take_while(|next| !is_payment(next.role));
    before_payment.enumerate().any(|(steps, next)| {
        (next.role.is_total() || is_rounded(from, next.value))
            && ![from, Money::ZERO].contains(&next.value)
            && !is_rounded(next.value, from)
            && leads(from, &below[..steps], next.value)
    })
}
