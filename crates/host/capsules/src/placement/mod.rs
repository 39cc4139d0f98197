//! Asks a policy's placement program where to store a capsule.
//!
//! ```text
//!   facts ─> program ─> decision ─> members ─> layout
//!               └─ fails, or asks for the impossible ─> the default, and a warning
//!
//!   arrival    placement for a put whose body is still pending
//!   lots       weighted choice among members of unequal size
//! ```

mod arrival;
mod decision;
mod facts;
mod lots;
mod members;
mod program;

pub use arrival::Announced;
pub(crate) use arrival::Plan;
pub use decision::{Decision, Scheme};
pub(crate) use facts::Recorded;
pub use facts::{CapsuleFacts, Facts, Labels, NodeFacts};
pub(crate) use lots::{Rank, usable};
pub(crate) use members::Draw;

use crate::{Layout, Rule, records::Records};
use althing_chunks::{counters::Counters, limits::PUTS_MAX};
use althing_context::json;
use althing_protocol::{Hash, Result};
use althing_realm::View;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Semaphore;

/// Minimum interval between logged warnings. Suppressed warnings still appear in the counter and in records.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// A decision and its inputs, as stored in a record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Placed {
    /// The placement program, or empty if the policy has none.
    pub(crate) program: String,
    /// The active image, in hex. None if the program had none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) image: Option<String>,
    /// Identifies the combination of program, image and arguments.
    pub(crate) origin: String,
    /// The program's output, or `None` if it produced none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) decision: Option<Decision>,
    /// The program's inputs, or `None` if they were too large to record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) facts: Option<Recorded>,
    /// Why placement fell back to the default instead of following the program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) warning: Option<String>,
    /// The chosen members. `None` means the first keepers in the current membership.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) layout: Option<Layout>,
    /// See [`Draw::by_size`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) by_size: bool,
    /// Whether this trashed capsule's copy on a full member was dropped to free space.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_thinned: bool,
}

impl Placed {
    pub(crate) fn has_program(&self) -> bool {
        !self.program.is_empty()
    }

    /// Whether the default placement chooses the members.
    pub(crate) fn is_default(&self) -> bool {
        !self.has_program() || self.warning.is_some()
    }
}

/// Runs the placement programs on one node.
pub(crate) struct Decisions {
    records: Arc<Records>,
    counters: Arc<Counters>,
    /// Limits the memory used to buffer the first bytes of puts.
    puts: Arc<Semaphore>,
    /// The unresponsive members, and when that list was fetched.
    silent: tokio::sync::Mutex<Option<(Instant, Vec<u64>)>>,
    warned: LastWarning,
    /// The most recently missing image, and when its fetch started.
    fetched: Mutex<Option<(Hash, Instant)>>,
}

impl Decisions {
    pub(crate) fn new(records: Arc<Records>, counters: Arc<Counters>) -> Self {
        let (puts, (silent, warned, fetched)) =
            (Arc::new(Semaphore::new(PUTS_MAX)), Default::default());
        Self { records, counters, puts, silent, warned, fetched }
    }

    /// Runs the placement program of `rule`, or returns `None` if it has none. Blocks.
    pub(crate) fn decide(
        &self,
        view: &View,
        rule: &Rule,
        capsule: CapsuleFacts,
        nodes: &[NodeFacts],
        draw: Draw<'_>,
    ) -> Option<Placed> {
        let placement = rule.policy.placement.as_ref()?;
        let facts = Facts { capsule, nodes: nodes.to_vec(), args: placement.args.clone() };
        let image = self.placement_image(view, &placement.program);
        let placed = self.place(&placement.program, image, &facts, draw);
        self.counters.placement_decisions.add(1);
        if let Some(warning) = &placed.warning {
            self.counters.placement_warnings.add(1);
            if self.warned.may_warn(Instant::now()) {
                tracing::warn!(policy = ?rule.prefix, ?warning, "placement: using the default");
            }
        }
        Some(placed)
    }

    /// Runs `image` and selects members for its decision, without logging or updating counters. Blocks.
    pub(crate) fn place(
        &self,
        program: &str,
        image: Result<Hash>,
        facts: &Facts,
        draw: Draw<'_>,
    ) -> Placed {
        let named = |fault: String| format!("program {program}: {fault}");
        let answer = image.as_ref().map_err(|error| error.message.clone()).and_then(|image| {
            self.ask_image(image, facts).flatten().map_err(|error| named(error.message))
        });
        let layout = answer.clone().and_then(|answer| draw.layout(&answer, facts).map_err(named));
        let image = image.ok().map(|image| image.to_string());
        let origin = Hash::of(&json::encode(&(program, &image, &facts.args))).to_string();
        Placed {
            program: program.to_owned(),
            image,
            origin: origin[..16].to_owned(),
            decision: answer.ok(),
            facts: Recorded::of(facts),
            warning: layout.as_ref().err().cloned(),
            layout: layout.ok(),
            by_size: draw.is_weighted(facts),
            is_thinned: false,
        }
    }
}

/// When a warning was last logged, for rate limiting.
#[derive(Default)]
struct LastWarning(Mutex<Option<Instant>>);

impl LastWarning {
    fn may_warn(&self, now: Instant) -> bool {
        let mut warned = self.0.lock();
        let is_due = warned.is_none_or(|last| now.duration_since(last) >= WARN_EVERY);
        if is_due {
            *warned = Some(now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_limited_to_one_per_minute() {
        let last = LastWarning::default();
        let start = Instant::now();
        let times = [0, 1, 2, 3, 4].map(|halves| start + WARN_EVERY * halves / 2);
        assert_eq!(times.map(|now| last.may_warn(now)), [true, false, true, false, true]);
    }
}
