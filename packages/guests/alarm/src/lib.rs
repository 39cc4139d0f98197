//! An alarm actor, for rules like "notify me if the freezer is above -15 for ten minutes, or stops reporting".
//!
//! `althing alarm set` creates one actor of this program for each alarm. The actor demonstrates three patterns:
//!
//! - **Send changes, not readings.** Every message is recorded in the actor's history, so the leader checks readings
//!   against the rule and sends only `trouble` and `back`.
//! - **Use realm timers.** An actor has no clock. While a violation is pending, the node sets a realm timer that sends
//!   `due`. The timer survives a node failure.
//! - **Keep an outbox.** An actor has no network access, so it stores each notice in its state with an id. The leader
//!   delivers the notice, then sends `tried`. If the leader fails in between, its successor retries the same notice.
//!
//! ```text
//!           trouble             due
//!   quiet ──────────> waiting ───────> on      notice ID-on
//!     ^                  │ back         │
//!     └──────────────────┴──────────────┘ back: notice ID-off
//! ```

mod data;

pub use data::*;

use althing_sdk::{Actor, Result, actor, ensure, info};

/// The actor.
pub struct Alarm;

impl Actor for Alarm {
    type Message = Message;
    type State = State;

    fn init() -> State {
        State::default()
    }

    fn handle(message: Message, mut state: State) -> Result<State> {
        match message {
            Message::Set { rule, at_ms } => {
                if state.rule.as_ref().is_some_and(|old| old.condition != rule.condition) {
                    end(&mut state, End::Changed { by: rule.by.clone() }, at_ms);
                }
                (state.rule, state.removed) = (Some(rule), false);
                state.changes += 1;
            }
            Message::Remove { by, at_ms } => {
                end(&mut state, End::Removed { by }, at_ms);
                state.removed = true;
            }
            Message::Trouble { trouble, at_ms, .. } => {
                state.changes += 1;
                take_trouble(&mut state, trouble, at_ms);
            }
            Message::Back { value, at_ms, .. } => {
                state.changes += 1;
                end(&mut state, End::Back { value }, at_ms);
            }
            Message::Due { at_ms } => fire_if_due(&mut state, at_ms),
            Message::Tried { id, delivery } => record(&mut state, &id, delivery),
        }
        Ok(state)
    }

    /// Accepts late `due` and `tried` messages. They are harmless, and rejecting a timer would create a dead letter.
    fn message_contract(message: &Message, state: &State) -> Result<()> {
        if let Message::Trouble { after, .. } | Message::Back { after, .. } = message {
            ensure!(state.rule.is_some() && !state.removed, "the alarm has no rule");
            // Reject stale messages, sent by a deposed leader or based on the previous rule.
            let changes = state.changes;
            ensure!(
                *after == changes,
                "news after change {after} is old; the alarm is at {changes}"
            );
        }
        Ok(())
    }

    fn state_contract(state: &State) -> Result<()> {
        let mut older = state.firings.iter().rev().skip(1);
        ensure!(
            older.all(|firing| firing.off.is_some()),
            "a firing began before the last one ended"
        );
        let troubles = usize::from(state.on().is_some()) + usize::from(state.waiting.is_some());
        ensure!(troubles <= 1, "the alarm is on, and waits too");
        ensure!(troubles == 0 || !state.removed, "a removed alarm has trouble");
        Ok(())
    }
}

actor!(Alarm);

fn take_trouble(state: &mut State, mut trouble: Trouble, at_ms: u64) {
    if let Some(on) = state.on() {
        if on.trouble.cause != trouble.cause {
            end(state, End::Superseded, at_ms);
            fire(state, trouble, at_ms);
        }
        return;
    }
    // Keep the original start time, so that an intermittent sensor cannot keep restarting the delay.
    if let Some(waiting) = &state.waiting {
        trouble.since_ms = waiting.since_ms;
    }
    state.waiting = Some(trouble);
    fire_if_due(state, at_ms);
}

fn fire_if_due(state: &mut State, at_ms: u64) {
    // Ignore a stale timer from an earlier violation.
    if state.due_ms().is_some_and(|due_ms| due_ms <= at_ms)
        && let Some(trouble) = state.waiting.take()
    {
        fire(state, trouble, at_ms);
    }
}

fn fire(state: &mut State, trouble: Trouble, at_ms: u64) {
    let Some(rule) = &state.rule else { return };
    // The timestamp distinguishes this alarm from a removed one with the same name.
    let id = format!("{}-{at_ms}-{}", rule.name, state.changes);
    info!("{id} is on");
    let on = notice(format!("{id}-on"), at_ms, &rule.receivers);
    state.firings.push(Firing { id, condition: rule.condition.clone(), trouble, on, off: None });
    if state.firings.len() > FIRINGS_MAX {
        let oldest = state.firings.remove(0);
        state.lost +=
            oldest.notices().filter(|notice| notice.owed().next().is_some()).count() as u64;
    }
}

/// Clears the pending violation or ends the active firing, if any.
fn end(state: &mut State, why: End, at_ms: u64) {
    state.waiting = None;
    let Some(firing) = state.firings.last_mut().filter(|firing| firing.off.is_none()) else {
        return;
    };
    info!("{} is over", firing.id);
    // The end notice goes to the receivers of the start notice, even if the rule has changed.
    let told = firing.on.deliveries.iter().filter(|delivery| delivery.fate != Fate::Dropped);
    let notice = notice(format!("{}-off", firing.id), at_ms, told.map(|delivery| &delivery.to));
    firing.off = Some(Off { why, notice });
}

fn notice<'a>(id: String, at_ms: u64, receivers: impl IntoIterator<Item = &'a String>) -> Notice {
    let owed = |to: &String| Delivery { to: to.clone(), fate: Fate::Owed, reason: None };
    Notice { id, at_ms, deliveries: receivers.into_iter().map(owed).collect() }
}

fn record(state: &mut State, id: &str, tried: Delivery) {
    let notices = state.firings.iter_mut().flat_map(|firing| {
        std::iter::once(&mut firing.on).chain(firing.off.as_mut().map(|off| &mut off.notice))
    });
    let mut deliveries = notices.filter(|notice| notice.id == id).flat_map(|it| &mut it.deliveries);
    // A sent notice never becomes pending again.
    if let Some(owed) = deliveries.find(|it| it.to == tried.to && it.fate == Fate::Owed) {
        *owed = tried;
    }
}
