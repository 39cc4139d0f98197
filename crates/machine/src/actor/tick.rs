//! Ticks: what is due without anybody asking for it.
//!
//! A tick has no work list: what is due stands in the state, and is done in the order of its keys, as far
//! as a tick may. What it leaves is due again, and one that finds nothing changes nothing. Timers,
//! deliveries and upgrades have a part of its writes each; they cannot take it from each other. Fuel is
//! used by deliveries and upgrades: together the fuel of the [`Budget`], and one run more.

use super::{Actors, books, timers};
use crate::{Budget, DeliveryExplained, Due, Fault, Halt, context::Events};
use althing_state::View;

/// When a tick has work for actors. Whenever this says now, a tick does some of the work: mail of actors that
/// do not run now has no place in the queue.
pub(super) fn due(view: &View, now_us: u64) -> Result<Due, Halt> {
    let queue = books::queue(view)?;
    if queue.ready > 0 || queue.upgrading > 0 {
        return Ok(Due::Now);
    }
    if queue.timers == 0 {
        return Ok(Due::Never);
    }
    Ok(match timers::next_due(view)? {
        Some(due_us) if due_us <= now_us => Due::Now,
        Some(due_us) => Due::At(due_us),
        None => Due::Never,
    })
}

impl Actors<'_> {
    /// Does what is due. `seen` gets what became of the messages that it delivers.
    pub(crate) fn tick(
        &mut self,
        budget: Budget,
        events: &mut Events,
        seen: Option<&mut Vec<DeliveryExplained>>,
    ) -> Result<(), Fault> {
        self.fire_timers()?;
        let mut queue = self.queue()?;
        let (deliveries, fuel) = (budget.steps, budget.fuel);
        if queue.upgrading == 0 {
            return self.deliver(deliveries, fuel, seen);
        }
        // What comes first begins nothing more once half of the fuel is used, what comes behind it once
        // all of it is. They take turns: when one run of the first uses all, the other one is next.
        let upgrades_first = queue.upgrades_first;
        queue.upgrades_first = !upgrades_first;
        self.put_queue(&queue)?;
        if upgrades_first {
            self.go_on_with_upgrades(fuel / 2, events)?;
            return self.deliver(deliveries, fuel, seen);
        }
        self.deliver(deliveries, fuel / 2, seen)?;
        self.go_on_with_upgrades(fuel, events)
    }
}
