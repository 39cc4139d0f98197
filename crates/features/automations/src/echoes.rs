//! Detects automations that keep triggering each other.
//!
//! An action is an echo if another automation acted shortly after our last action, and shortly before this one. A
//! flapping sensor causes the same pattern, so many echoes in a row first lead to a probe: the next action is delayed. A
//! flapping sensor moves on in the meantime, which resets the count. A loop stands still, and continues afterwards.

use crate::decision::LastActions;

/// An action within this time after another one may be its echo.
const ECHO_MS: u64 = 5_000;
const ECHOES_BEFORE_PROBE: u32 = 10;
/// The delay of the probe.
const PROBE_MS: u64 = 20_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Echoes {
    /// The number of echoes in a row.
    pub(crate) count: u32,
    /// The automations that took part in every one of them.
    pub(crate) partners: Vec<String>,
}

impl Echoes {
    pub(crate) fn reset(&mut self) {
        self.count = 0;
    }

    /// The rule's gap, or the delay of the probe if that is due and longer.
    pub(crate) fn extend_gap(&self, gap_ms: u64) -> u64 {
        if self.is_probing() { gap_ms.max(PROBE_MS) } else { gap_ms }
    }

    /// Counts the action that is about to run.
    pub(crate) fn count_action(
        &mut self,
        own_last_ms: u64,
        last_actions: &LastActions,
        was_deferred: bool,
        now_ms: u64,
    ) {
        // The probe itself has delayed this action, so its timing says nothing about the partners.
        let ends_probe = self.is_probing() && was_deferred;
        if !ends_probe {
            let mut partners = Vec::new();
            for (name, &other_ms) in last_actions {
                let followed_ours = own_last_ms < other_ms && other_ms <= own_last_ms + ECHO_MS;
                let is_recent = now_ms <= other_ms + ECHO_MS;
                let took_part_so_far = self.count == 0 || self.partners.contains(name);
                if followed_ours && is_recent && took_part_so_far {
                    partners.push(name.clone());
                }
            }
            self.partners = partners;
        }
        self.count = if self.partners.is_empty() { 0 } else { self.count + 1 };
    }

    /// Whether another echo has followed the action that the probe delayed.
    pub(crate) fn is_loop(&self) -> bool {
        self.count > ECHOES_BEFORE_PROBE + 1
    }

    fn is_probing(&self) -> bool {
        self.count == ECHOES_BEFORE_PROBE
    }
}
