//! Detects automations that keep triggering each other.
//!
//! An action counts as an echo if another automation acted shortly after our previous action and shortly before this
//! one. A flapping sensor looks the same, so after many consecutive echoes the next action is delayed as a probe. A
//! flapping sensor keeps changing during the delay, which resets the count. A real loop pauses and then resumes.

use crate::decision::LastActions;

/// Window in which one action may count as a reaction to another.
const ECHO_MS: u64 = 5_000;
const ECHOES_BEFORE_PROBE: u32 = 10;
/// How long an action is delayed to test for a loop.
const PROBE_MS: u64 = 20_000;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Echoes {
    /// Number of consecutive suspected loop iterations.
    pub(crate) count: u32,
    /// The automations involved in every iteration.
    pub(crate) partners: Vec<String>,
}

impl Echoes {
    pub(crate) fn reset(&mut self) {
        self.count = 0;
    }

    /// Returns the minimum interval between actions, extended while probing for a loop.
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
        // Ignore this action's timing if the loop probe delayed it.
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

    /// Whether the pattern resumed after the probe delay, confirming a loop.
    pub(crate) fn is_loop(&self) -> bool {
        self.count > ECHOES_BEFORE_PROBE + 1
    }

    fn is_probing(&self) -> bool {
        self.count == ECHOES_BEFORE_PROBE
    }
}
