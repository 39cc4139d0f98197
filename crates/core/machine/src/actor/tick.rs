//! Periodic actor work: timers, deliveries and upgrades.
//!
//! A tick has no work list. It finds due work in the state, and does that work in key order, up to its limits. Leftover
//! work stays due, and a tick without work changes nothing. Timers, deliveries and upgrades each have their own write
//! budget. Deliveries and upgrades share the fuel of the [`Budget`], and may exceed it by one run.

use super::{Actors, records, timers};
use crate::{Budget, DeliveryExplained, Due, Fault, Halt, context::Events};
use althing_state::View;

/// Returns when actors next need a tick. After [`Due::Now`] a tick always makes progress, because paused actors leave
/// the queue.
pub(super) fn due(view: &View, now_us: u64) -> Result<Due, Halt> {
    let queue = records::queue(view)?;
    if queue.ready > 0 || queue.upgrading > 0 {
        return Ok(Due::Now);
    }
    if queue.timers == 0 {
        return Ok(Due::Never);
    }
    Ok(timers::next_due(view)?.map_or(Due::Never, |due_us| Due::at(due_us, now_us)))
}

impl Actors<'_> {
    /// Runs due timers, deliveries and upgrades. Adds each delivery result to `seen`.
    pub(crate) fn tick(
        &mut self,
        budget: Budget,
        events: &mut Events,
        seen: Option<&mut Vec<DeliveryExplained>>,
    ) -> Result<(), Fault> {
        self.fire_timers()?;
        let mut queue = self.queue()?;
        let deliveries = budget.steps;
        let fuel = budget.fuel;
        if queue.upgrading == 0 {
            return self.deliver(deliveries, fuel, seen);
        }
        // The first phase stops starting guests at half the fuel budget, the second at the full budget. A single guest
        // can use all the fuel, so upgrades and deliveries alternate in going first.
        let upgrades_first = queue.upgrades_first;
        queue.upgrades_first = !upgrades_first;
        self.put_queue(&queue)?;
        if upgrades_first {
            self.advance_upgrades(fuel / 2, events)?;
            return self.deliver(deliveries, fuel, seen);
        }
        self.deliver(deliveries, fuel / 2, seen)?;
        self.advance_upgrades(fuel, events)
    }
}
