//! Alarm message and state types. This file is also compiled into the node, which keeps both sides in sync.
//!
//! Times are milliseconds since the Unix epoch, by the log's clock.

use althing_sdk::data;

/// The number of firings kept in the state. The oldest is dropped first.
pub const FIRINGS_MAX: usize = 10;

data! {
    /// A message to an alarm.
    pub enum Message {
        /// Sets or replaces the rule.
        Set { rule: Rule, at_ms: u64 },
        /// Removes the alarm.
        Remove { by: String, at_ms: u64 },
        /// The series is above or below its limits, or has stopped reporting. `after` must equal `State::changes`.
        Trouble { trouble: Trouble, after: u64, at_ms: u64 },
        /// The series is within its limits again.
        Back { value: f64, after: u64, at_ms: u64 },
        /// The timer set for `at_ms` has fired.
        Due { at_ms: u64 },
        /// A node has tried to deliver the notice `id` to a receiver.
        Tried { id: String, delivery: Delivery },
    }

    /// An alarm.
    #[derive(Default)]
    pub struct State {
        /// Null until the first `set`.
        pub rule: Option<Rule>,
        /// Whether the alarm was removed. It is then kept only to deliver pending notices.
        pub removed: bool,
        /// Counts changes to the rule and to the status of the series.
        pub changes: u64,
        /// A violation that has not yet lasted long enough to fire the alarm.
        pub waiting: Option<Trouble>,
        /// Recent firings, oldest first. The alarm is active if the last one has not ended.
        pub firings: Vec<Firing>,
        /// The number of notices evicted by newer ones before they were delivered.
        pub lost: u64,
    }

    /// The user's configuration of an alarm.
    pub struct Rule {
        /// Prefix for firing ids, needed because an actor cannot read its own id.
        #[schemars(length(min = 1, max = 64))]
        pub name: String,
        pub condition: Condition,
        /// How long a violation must last before the alarm fires.
        pub for_ms: u64,
        /// How long the series must be within its limits before the alarm clears. Enforced by the node.
        pub calm_ms: u64,
        /// Each is `mqtt` or `webhook:NAME`.
        #[schemars(length(max = 5))]
        pub receivers: Vec<String>,
        /// The caller that set the rule.
        pub by: String,
    }

    /// The values of a series that trigger the alarm.
    pub struct Condition {
        pub series: String,
        /// The unit of both limits.
        pub unit: String,
        pub above: Option<f64>,
        pub below: Option<f64>,
        pub silent: bool,
    }

    /// A violation: the series is outside its limits or has stopped reporting.
    pub struct Trouble {
        pub cause: Cause,
        pub since_ms: u64,
        /// The out-of-range value.
        pub value: Option<f64>,
        /// Why the series stopped reporting, if known.
        pub reason: Option<String>,
    }

    /// The kind of violation.
    #[derive(Copy, Eq)]
    pub enum Cause {
        Above,
        Below,
        Silent,
    }

    /// One period during which the alarm was on.
    pub struct Firing {
        pub id: String,
        /// The condition at the time. The rule may have changed since.
        pub condition: Condition,
        pub trouble: Trouble,
        pub on: Notice,
        pub off: Option<Off>,
    }

    /// The end of a firing.
    pub struct Off {
        pub why: End,
        pub notice: Notice,
    }

    /// Why a firing ended.
    pub enum End {
        /// The series is within its limits again.
        Back { value: f64 },
        /// The cause changed, which started a new firing.
        Superseded,
        /// A person changed the condition.
        Changed { by: String },
        /// A person removed the alarm.
        Removed { by: String },
    }

    /// A notification that each receiver gets once.
    pub struct Notice {
        pub id: String,
        pub at_ms: u64,
        pub deliveries: Vec<Delivery>,
    }

    /// The delivery of a notice to one receiver.
    pub struct Delivery {
        pub to: String,
        pub fate: Fate,
        /// Why the receiver did not get the notice.
        pub reason: Option<String>,
    }

    /// The status of a delivery.
    #[derive(Copy, Eq)]
    pub enum Fate {
        /// Pending delivery by the leader.
        Owed,
        Sent,
        /// The receiver was removed from the rule, and the leader has stopped retrying.
        Dropped,
    }
}

impl State {
    /// Returns the active firing, if any.
    pub fn on(&self) -> Option<&Firing> {
        self.firings.last().filter(|firing| firing.off.is_none())
    }

    /// Returns when the pending violation will fire the alarm.
    pub fn due_ms(&self) -> Option<u64> {
        Some(self.waiting.as_ref()?.since_ms.saturating_add(self.rule.as_ref()?.for_ms))
    }
}

impl Firing {
    /// The start notice, then the end notice.
    pub fn notices(&self) -> impl Iterator<Item = &Notice> {
        std::iter::once(&self.on).chain(self.off.as_ref().map(|off| &off.notice))
    }
}

impl Notice {
    /// Returns the pending deliveries.
    pub fn owed(&self) -> impl Iterator<Item = &Delivery> {
        self.deliveries.iter().filter(|delivery| delivery.fate == Fate::Owed)
    }
}
