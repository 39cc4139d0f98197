//! Hides the names of private series, because all readers see the same status text.

use super::{Facts, Problem};
use althing_protocol::Result;
use althing_realm::Realm;

pub(super) fn hide(facts: &mut Facts, realm: &Realm) -> Result<()> {
    let privacy = realm.privacy()?;
    let is_private = |series: &str| privacy.is_private(&althing_readings::need(series).path);
    let hidden =
        facts.silences.extract_if(.., |it| is_private(&format!("{}/{}/", it.node, it.plugin)));
    facts.private_silences = hidden.map(|silence| silence.since_us).collect();
    Ok(())
}

/// Reports private plugins that have not produced a value for `silence_us_max`.
pub(super) fn problem(facts: &Facts, silence_us_max: u64) -> Option<Problem> {
    let since_us = facts.private_silences.iter().min()?;
    (facts.now_us.saturating_sub(*since_us) >= silence_us_max).then(|| {
        let title = "A private sensor has no values";
        let reason = "Only those with access to its readings can see which sensor it is.";
        let remedy = "Ask one of them to check for stale readings.";
        Problem::new("failing-private", title, reason, remedy).command("althing readings list")
    })
}
