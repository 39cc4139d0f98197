//! Chooses the total: the amount best supported by its label and by arithmetic.

use super::{
    checks,
    figures::{self, Figure, Role, values},
    items::Items,
    tax,
};
use crate::{
    money::Money,
    receipt::{Doubt, Field, Subject},
};
use std::cmp::Reverse;

/// A candidate for the total, with its supporting evidence.
struct Candidate<'a> {
    figure: &'a Figure<'a>,
    score: i32,
    /// Whether a payment matches this amount.
    is_paid: bool,
    /// The amount equals the money tendered minus the change, or a tax confirms it.
    is_computed: bool,
    /// The amount also appears in another row.
    is_repeated: bool,
    is_superseded: bool,
    follows_from_net: Option<bool>,
}

/// A `proposed` amount replaces the best candidate, unless another total or the arithmetic contradicts it.
pub(super) fn find(
    figures: &[Figure],
    items: &Items,
    proposed: Option<Money>,
    doubts: &mut Vec<Doubt>,
) -> Option<Field<Money>> {
    // Without a labelled total, the item list includes the total itself, so its sum cannot be used as a check.
    let has_sum = figures.iter().any(|figure| figure.role.is_total() || figure.role == Role::Due);
    let items = if proposed.is_some() && !has_sum { &Items::default() } else { items };
    let settled = checks::settled(figures);
    let mut candidates: Vec<_> =
        (0..figures.len()).map(|at| weigh(figures, at, &settled, items.sum)).collect();
    candidates.sort_by_key(|candidate| Reverse((candidate.score, candidate.figure.value)));
    if let Some(proposed) = proposed {
        // The text can trick a model into a total of zero, and a tax or the change is never the total.
        let may_be_total =
            |figure: &Figure| figure.value != Money::ZERO && label_points(figure.role) >= 0;
        let at = candidates.iter().position(|candidate| {
            candidate.figure.value == proposed.abs() && may_be_total(candidate.figure)
        })?;
        candidates[..=at].rotate_right(1);
    }
    let (best, others) = candidates.split_first()?;
    let signed = |value: Money| if best.figure.is_negative { -value } else { value };
    let objection = rival(best, others).or_else(|| contradiction(best, figures, &settled, items));
    if proposed.is_some() && objection.is_some() {
        return None;
    }
    let objection = objection.or_else(|| weakness(best, items).map(|reason| (reason.into(), None)));
    if let Some((reason, other)) = objection {
        let readings = [best.figure.value].into_iter().chain(other).map(signed);
        doubts.push(Doubt::new(Subject::Total, reason).between(readings));
    }
    Some(best.figure.row.field(signed(best.figure.value)))
}

fn label_points(role: Role) -> i32 {
    match role {
        Role::Final => 9,
        Role::Total => 8,
        Role::Due => 5,
        Role::Net | Role::Paid => 2,
        Role::Cash | Role::Rounding => 1,
        Role::Plain | Role::Rest | Role::TaxTable => 0,
        Role::Tax | Role::Change | Role::Discount | Role::Aside => -3,
    }
}

fn weigh<'a>(figures: &'a [Figure], at: usize, settled: &[Money], items: Money) -> Candidate<'a> {
    let figure = &figures[at];
    let value = figure.value;
    let is_sum = figure.role.is_total() || figure.role == Role::Due;
    let is_settled = settled.contains(&value) || checks::is_paid_in_parts(figures, value);
    let is_paid = is_settled || checks::is_paid(figures, value);
    let is_repeated =
        figures.iter().any(|other| other.value == value && other.row.line != figure.row.line);
    let is_superseded = is_sum && checks::is_superseded(figures, at);
    let follows_from_net = is_sum.then(|| checks::follows_from_net(figures, at)).flatten();
    let totals = || figures[..at].iter().filter(|above| above.role.is_total());
    let is_free = follows_from_net.unwrap_or(items == Money::ZERO && totals().next().is_none());
    let evidence = [
        (is_settled, 2),
        (is_paid, 3),
        (is_repeated, 1),
        (follows_from_net == Some(true), 2),
        (value == items.abs(), 1),
        (totals().any(|above| checks::is_rounded(above.value, value)), 4),
        (is_superseded, -5),
        (!is_paid && values(figures, Role::Tax).any(|tax| tax == value), -3),
        // A paid invoice ends with "to pay: 0.00".
        (value == Money::ZERO && !is_free, -5),
    ];
    let points = evidence.iter().filter(|(holds, _)| *holds).map(|(_, points)| points);
    let score = label_points(figure.role) + points.sum::<i32>();
    let is_off = |by| settled.contains(&(value + by)) || settled.contains(&(value - by));
    let is_rounded = is_sum && !is_superseded && values(figures, Role::Rounding).any(is_off);
    let is_paid = is_paid || is_rounded;
    let is_computed = is_settled || is_rounded || (is_sum && tax::confirms(figures, value));
    Candidate { figure, score, is_paid, is_computed, is_repeated, is_superseded, follows_from_net }
}

/// Why a total is uncertain, and the alternative amount, if any.
type Objection = (String, Option<Money>);

fn rival(best: &Candidate, others: &[Candidate]) -> Option<Objection> {
    let is_part = |part: Money| {
        let mut totals = others.iter().filter(|rest| rest.figure.role.is_total());
        totals
            .any(|rest| rest.figure.value != part && part + rest.figure.value == best.figure.value)
    };
    // Receipts photographed side by side end up in the same rows.
    let is_beside = |total: &Candidate| {
        total.figure.row.amounts.len() > 1 && !figures::from_one_label(total.figure.row)
    };
    let rival = others.iter().find(|other| {
        let has_same_label = other.figure.row.words.letters() == best.figure.row.words.letters();
        other.figure.role.is_total()
            && !other.is_superseded
            && ![best.figure.value, Money::ZERO].contains(&other.figure.value)
            && !checks::is_rounded(other.figure.value, best.figure.value)
            && (other.is_paid
                || has_same_label
                || is_beside(other)
                || is_beside(best)
                || other.score + 1 >= best.score)
            && !is_part(other.figure.value)
    })?;
    let line = rival.figure.row.line;
    let reason = format!("line {line} has another total; the file may show two receipts");
    Some((reason, Some(rival.figure.value)))
}

fn contradiction(
    best: &Candidate,
    figures: &[Figure],
    settled: &[Money],
    items: &Items,
) -> Option<Objection> {
    let total = best.figure.value;
    let is_owed = |paid: Money| {
        checks::is_rounded(total, paid) || values(figures, Role::Rest).any(|rest| rest == paid)
    };
    if let Some(rest) = settled.first().filter(|rest| !best.is_paid && !is_owed(**rest)) {
        return Some((format!("the money given less the change is {rest}"), Some(*rest)));
    }
    // OCR is more likely to miss an item than to misread two amounts identically.
    if best.figure.row.is_seen && (best.is_paid || (best.is_computed && best.is_repeated)) {
        return None;
    }
    let sum = items.sum.abs();
    if best.follows_from_net == Some(false) && sum != total {
        return Some(("subtotal, tax and discounts do not add up to the total".into(), None));
    }
    let is_borne_out = best.is_paid || best.follows_from_net == Some(true);
    if items.list.is_empty() || (is_borne_out && !items.is_plain) {
        return None;
    }
    let below = &figures[figures.partition_point(|figure| figure.row.line <= items.last_line)..];
    let is_printed = below.iter().any(|figure| figure.value == sum && figure.role != Role::Cash);
    let steps = &below[..below.partition_point(|figure| figure.row.line < best.figure.row.line)];
    // If each group of items has a subtotal above it, the list adds up to twice the total.
    let adds_up = is_printed || sum == total + total || checks::leads(sum, steps, total);
    (!adds_up && (items.is_plain || !best.is_repeated))
        .then(|| (format!("the items add up to {sum}"), Some(sum)))
}

fn weakness(best: &Candidate, items: &Items) -> Option<&'static str> {
    let Figure { role, value, row, .. } = *best.figure;
    let is_computed = best.is_computed || items.sum.abs() == value;
    let is_confirmed = is_computed || best.is_repeated || best.follows_from_net == Some(true);
    if !role.is_total() && role != Role::Due && !(is_computed && best.is_paid) {
        Some("no amount is labelled as the total")
    } else if row.is_faint && !is_computed && !best.is_repeated {
        Some("the total is hard to read")
    } else if row.is_seen && !is_confirmed {
        Some("no sum, payment or tax on the paper confirms the total")
    } else {
        None
    }
}
