//! Selects which copies or shards to fetch for a read.

use crate::layout::{Form, Stripe};
use std::collections::BTreeSet;

/// A copy or shard available from another member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Offer {
    pub(super) member: u64,
    pub(super) form: Form,
}

/// Selects the offers needed on top of `counted`, the parts already received or in flight. Returns `None` if there are
/// too few.
///
/// Minimises unresponsive members first, then bytes transferred, then parity shards. `needed` returns how many parts a
/// stripe requires, or how many copies for `None`.
pub(super) fn choose(
    offers: &[Offer],
    counted: &BTreeSet<Form>,
    needed: impl Fn(Option<Stripe>) -> usize,
    is_suspect: impl Fn(u64) -> bool,
) -> Option<Vec<Offer>> {
    let mut offers: Vec<_> =
        offers.iter().map(|offer| (is_suspect(offer.member), *offer)).collect();
    offers.sort_by_key(|(is_suspect, offer)| (*is_suspect, offer.form));
    let complete = |stripe: Option<Stripe>| {
        let mut forms: BTreeSet<_> =
            counted.iter().filter(|form| form.stripe() == stripe).collect();
        let missing = needed(stripe).saturating_sub(forms.len());
        let alike = offers.iter().filter(|(_, offer)| offer.form.stripe() == stripe);
        let new = alike.filter(|(_, offer)| forms.insert(&offer.form));
        let chosen: Vec<_> = new.take(missing).collect();
        let suspects = chosen.iter().filter(|(is_suspect, _)| *is_suspect).count();
        let thousandths = 1_000 * missing / stripe.map_or(1, |stripe| usize::from(stripe.data));
        let parity = chosen.iter().filter(|(_, offer)| offer.form.is_parity()).count();
        let chosen: Vec<_> = chosen.into_iter().map(|(_, offer)| *offer).collect();
        (chosen.len() == missing).then_some(((suspects, thousandths, parity), chosen))
    };
    let forms = counted.iter().chain(offers.iter().map(|(_, offer)| &offer.form));
    let stripes: BTreeSet<_> = forms.map(|form| form.stripe()).collect();
    stripes.into_iter().filter_map(complete).min_by_key(|(cost, _)| *cost).map(|(_, chosen)| chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the members that `choose` selects. Member n offers the nth item of `offers`, starting at 1.
    fn asked(offers: &[&str], counted: &[&str], suspect: u64) -> Option<Vec<u64>> {
        let form = |text: &&str| Form::of_shard(text).unwrap_or(Form::Copy);
        let offers = (1..).zip(offers).map(|(member, text)| Offer { member, form: form(text) });
        let needed = |stripe: Option<Stripe>| stripe.map_or(1, |stripe| stripe.data.into());
        let offers = Vec::from_iter(offers);
        let counted = counted.iter().map(form).collect();
        let chosen = choose(&offers, &counted, needed, |member| member == suspect)?;
        Some(chosen.iter().map(|offer| offer.member).collect())
    }

    #[test]
    fn choice_minimises_unresponsive_members_then_bytes_then_parity() {
        let all = ["2+1.2", "2+1.1", "2+1.0", "copy"];
        assert_eq!(asked(&all[..3], &[], 0), Some(vec![3, 2]));
        assert_eq!(asked(&all[..3], &[], 2), Some(vec![3, 1]));
        assert_eq!(asked(&all, &[], 0), Some(vec![4]));
        assert_eq!(asked(&all, &["2+1.0"], 0), Some(vec![2]));
        assert_eq!(asked(&all, &["2+1.0", "2+1.2"], 0), Some(vec![]));
        assert_eq!(asked(&["copy"], &[], 1), Some(vec![1]));
        assert_eq!(asked(&["2+1.0", "2+1.0", "4+2.1"], &["2+1.0"], 0), None);
    }
}
