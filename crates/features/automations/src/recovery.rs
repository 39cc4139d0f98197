//! Ends what devices were asked to do before a recovery or a restore. The state may be old, and a person may have
//! taken those requests back in writes that it lacks.

use crate::automation::Automation;
use crate::device::Device;
use crate::evidence::Trust;
use crate::history::EventKind;
use crate::wiring::{House, Wiring};
use crate::{Automations, stored};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};

/// Updates the devices and rules that date from before the last recovery. A leader does this before it decides anything.
pub(crate) async fn settle(automations: &Automations) -> Result<()> {
    let House { wiring, rules } = House::read(automations, Freshness::Local).await?;
    let index = wiring.recovery.index;
    if index == 0 {
        return Ok(());
    }
    let now_ms = automations.node.log_time_ms();
    for (switch, device) in &wiring.devices {
        if device.recovery < index {
            let change = |device: &mut Device| device.recover(index, now_ms);
            automations.devices.update(switch, change).await?;
        }
    }
    for (name, automation) in &rules {
        // A raw message may command a device too.
        let publishes_once = wiring.is_one_off(automation)
            && automation.rule.actions_for(true).iter().any(|action| action.is_message());
        if automation.switches.is_empty() && !publishes_once {
            continue;
        }
        let key = format!("{}{name}", stored::PREFIX);
        let revision = move |view: &View| kv::revision(view, &key);
        if automations.node.read(Freshness::Local, revision).await? <= index {
            let change = |automation: &mut Automation| automation.recover(&wiring, now_ms);
            automations.records.update(name, change).await?;
        }
    }
    Ok(())
}

impl Automation {
    /// Forgets the evidence, timers and queued commands that do not lead to a safe state.
    pub(crate) fn recover(&mut self, wiring: &Wiring, now_ms: u64) {
        wiring.connect(self);
        if wiring.is_one_off(self) {
            self.drop_queued_commands(wiring);
        }
        let is_safe_when_on = wiring.is_safe_when_on(self);
        let memory = &mut self.state.memory;
        // Doubt turns a thermostat off. A quiet leak sensor only has to keep its valve from being opened.
        let trust = if is_safe_when_on == Some(false) { Trust::Doubted } else { Trust::Unverified };
        memory.evidence.demote(trust);
        if is_safe_when_on != Some(true) {
            memory.met_since_ms = None;
            memory.next_due_ms = None;
            memory.is_deferred = false;
            // An off delay that began at time 0 has run out.
            memory.ended_ms = Some(0);
        }
        let note = "The realm was recovered or restored, so it decides anew.";
        self.state.history.add(EventKind::Note, note, now_ms);
    }

    fn drop_queued_commands(&mut self, wiring: &Wiring) {
        let Some(pending) = self.state.pending_switch() else { return };
        for (place, action) in self.rule.actions_for(pending.turns_on).into_iter().enumerate() {
            let is_safe = self
                .switching(action)
                .is_some_and(|it| wiring.safe_position(it.switch) == Some(it.position));
            if action.is_message() && !is_safe {
                self.state.done.insert(place);
            }
        }
    }
}
