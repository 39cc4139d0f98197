//! What contracts do without an author: the calls that they have scheduled, and the steps of their upgrades.
//!
//! ```text
//!   schedule   a contract's calls: schedule, dispatch, cancel
//!   agenda     each contract's queue and sums, and when a tick next attends to it
//!   tick       runs what is due, one turn for each contract after the other
//! ```

mod agenda;
mod schedule;
mod tick;

pub(crate) use agenda::{WAKES, rearm};
pub(crate) use schedule::{Scheduler, drop_some, job_ended};

use crate::{Halt, Machine, family::rows};
use althing_protocol::{Hash, PublicKey, v1};
use althing_state::{Range, View};

/// The author of what `program` does by itself. Nobody has its secret.
pub(crate) fn author_for(program: &str) -> PublicKey {
    PublicKey(Hash::of(&[b"althing program\0", program.as_bytes()].concat()).0)
}

impl Machine {
    /// The sums of each contract that has later work, by program.
    ///
    /// # Errors
    /// When this node's disk fails.
    pub fn agendas(&self, view: &View) -> Result<Vec<(String, v1::Agenda)>, Halt> {
        let all = rows::list(view, agenda::AGENDA, Range::of_prefix(b""), usize::MAX)?.into_iter();
        Ok(all
            .map(|(program, agenda)| (String::from_utf8_lossy(&program).into(), agenda))
            .collect())
    }
}
