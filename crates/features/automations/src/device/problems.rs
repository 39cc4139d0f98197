//! Reports device faults as problems.

use super::words::{FaultWords, of_fault};
use crate::wiring::{House, series_of};
use althing_context::{Problem, titles::TitleKind};
use althing_protocol::Result;
use althing_realm::{Realm, View};
use std::collections::BTreeSet;

const UNNAMED: FaultWords = FaultWords {
    title: "has no safe state yet",
    reason: "Until then, each rule switches it without regard to the others, and nothing corrects it after a restart.",
    remedy: "Name the state in which it can do no harm: off for a heater or a water valve, none for a lamp.",
};

/// Collects the problems of all devices. Blocking.
pub(crate) fn all(realm: &Realm, view: &View, house: &House) -> Result<Vec<Problem>> {
    let privacy = realm.privacy()?;
    let commanded =
        house.rules.values().filter(|it| !it.is_paused).flat_map(|it| it.switches.keys());
    let recorded =
        house.wiring.devices.keys().filter(|switch| house.wiring.command_of(switch).is_some());
    let mut problems = Vec::new();
    for switch in commanded.chain(recorded).collect::<BTreeSet<_>>() {
        let (words, verb) = match house.wiring.devices.get(switch).map(|device| device.fault) {
            None => (UNNAMED, "safe"),
            Some(Some(fault)) => (of_fault(fault), "show"),
            Some(None) => continue,
        };
        let FaultWords { title, reason, remedy } = words;
        let rules: Vec<_> = house.rules_of(switch).map(|it| it.rule.name.as_str()).collect();
        let extensions: Vec<_> =
            house.wiring.extensions_of(switch).map(|it| it.extension.as_str()).collect();
        let mut reason = reason.to_owned();
        if !rules.is_empty() {
            reason += &format!(" Its automations: {}.", rules.join(", "));
        }
        if !extensions.is_empty() {
            reason += &format!(" Its extensions: {}.", extensions.join(", "));
        }
        // Redact private devices, since all status readers see the same text.
        problems.push(if privacy.is_private(&althing_readings::need(&series_of(switch)).path) {
            let id = format!("device-private-{}", problems.len());
            Problem::new(id, format!("A private device {title}"), reason, remedy)
                .command("althing device")
        } else {
            let title = format!("The device {} {title}", name(view, switch)?);
            Problem::new(format!("device-{switch}"), title, reason, remedy)
                .command(format!("althing device {verb} {switch}"))
        });
    }
    Ok(problems)
}

/// Returns a display name such as `Heater (plug/power)`.
fn name(view: &View, switch: &str) -> Result<String> {
    let device = switch.split('/').next().unwrap_or(switch);
    let title = TitleKind::Series
        .get(view, &series_of(device))?
        .or(TitleKind::Series.get(view, &series_of(switch))?);
    Ok(title.map_or_else(|| switch.to_owned(), |title| format!("{title} ({switch})")))
}
