//! The messages and the state of an alarm. The nodes compile this file too, so both sides agree.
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
        /// The series is too high, too low or silent. `after` must equal the state's `changes`.
        Trouble { trouble: Trouble, after: u64, at_ms: u64 },
        /// The series is within its limits again.
        Back { value: f64, after: u64, at_ms: u64 },
        /// The realm's timer for this time has fired.
        Due { at_ms: u64 },
        /// A node has tried to deliver the notice `id` to a receiver.
        Tried { id: String, delivery: Delivery },
    }

    /// An alarm.
    #[derive(Default)]
    pub struct State {
        /// Null until the first `set`.
        pub rule: Option<Rule>,
        /// A removed alarm stays only to send its last notices.
        pub removed: bool,
        /// Counts changes to the rule and to the status of the series.
        pub changes: u64,
        /// Trouble that has not lasted long enough yet.
        pub waiting: Option<Trouble>,
        /// Oldest first. If the last firing has no end, the alarm is on.
        pub firings: Vec<Firing>,
        /// The number of notices evicted by newer ones before they were delivered.
        pub lost: u64,
    }

    /// The user's configuration of an alarm.
    pub struct Rule {
        /// An actor does not know its own id, and the ids of firings begin with this name.
        #[schemars(length(min = 1, max = 64))]
        pub name: String,
        pub condition: Condition,
        /// How long trouble must last before the alarm fires.
        pub for_ms: u64,
        /// How long the series must be back within its limits. The node enforces this.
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

    /// A series outside its limits, or without values.
    pub struct Trouble {
        pub cause: Cause,
        pub since_ms: u64,
        /// The value that the node saw beyond the limit.
        pub value: Option<f64>,
        /// Why a silent series has no value, if the node knows.
        pub reason: Option<String>,
    }

    /// The kind of trouble.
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

    /// The reason for the end of a firing.
    pub enum End {
        /// The series is within its limits again.
        Back { value: f64 },
        /// The trouble has another cause now, which has a firing of its own.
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
        /// The leader has to send the notice.
        Owed,
        Sent,
        /// The rule no longer names the receiver, and the leader has given up.
        Dropped,
    }
}

impl State {
    /// The firing that has no end yet.
    pub fn on(&self) -> Option<&Firing> {
        self.firings.last().filter(|firing| firing.off.is_none())
    }

    /// The time at which the waiting trouble has lasted long enough.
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
    /// The deliveries that the leader still has to make.
    pub fn owed(&self) -> impl Iterator<Item = &Delivery> {
        self.deliveries.iter().filter(|delivery| delivery.fate == Fate::Owed)
    }
}
