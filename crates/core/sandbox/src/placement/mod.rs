//! Runs placement programs, which decide where a capsule is stored.
//!
//! A placement program has no imports, gets a fresh instance per call, and runs under fixed limits that manifests
//! cannot change. Any node can therefore reproduce a decision from the image and the input facts.

mod types;

pub(crate) use types::DECIDE;
pub use types::{Capsule, Compression, Decision, Encryption, Facts, Label, Node, Scheme, Stripe};

use crate::{
    Halt, Image,
    fault::Stop,
    host::NoHost,
    image::{self, Exports},
    state::State,
};
use althing_protocol::{Error, Kind};

/// Fuel limit per decision. An infinite loop delays a put by about 10 ms on the slowest board.
pub const FUEL_MAX: u64 = 10_000_000;
/// Linear memory limit for placement programs.
pub const MEMORY_BYTES_MAX: u64 = 16 << 20;
/// Maximum labels per decision, across `require` and `avoid`.
pub const LABELS_MAX: usize = 16;
/// Maximum total length of a decision's strings, which are stored in the capsule record. Error messages are truncated
/// to this length.
pub const TEXT_BYTES_MAX: usize = 1 << 10;

impl Image {
    /// Runs a fresh instance of a placement program. The inner error is the program's fault, phrased to follow the
    /// program's name. Both a decision and that error are the same on every node.
    ///
    /// Runs on the calling thread, which needs [`STACK_BYTES_MAX`](crate::limits::STACK_BYTES_MAX) of stack plus some
    /// for the host. Uses a query slot, so that it cannot starve the apply thread of instances.
    ///
    /// # Errors
    /// A [`Halt`] if this node cannot run the program now, or if the image is of another kind.
    pub fn decide(&self, facts: &Facts) -> Result<Result<Decision, Error>, Halt> {
        let linked = self.linked();
        let Exports::Placement { decide } = &linked.exports else {
            return Err(Halt::new("another kind was called like a placement program: a defect"));
        };
        if linked.memory_bytes_min > MEMORY_BYTES_MAX {
            return Ok(Err(no_memory()));
        }
        // The slot must outlive the store, because the store's instance occupies it.
        let _slot = linked.queries.enter().map_err(|full| Halt::new(full.message))?;
        let mut store = linked.store(State::new(Box::new(NoHost), MEMORY_BYTES_MAX), None);
        let returned: Result<Result<Decision, String>, Stop> = linked
            .instantiate(&mut store, FUEL_MAX)
            .and_then(|instance| image::call(&mut store, &instance, decide, (facts,)));
        Ok(match returned {
            Ok(Ok(decision)) => check(&decision).map(|()| decision),
            Ok(Err(text)) => {
                let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
                Err(Error::guest_failed(format!("failed: {text}")))
            }
            // Replace the usual messages for these two errors, which suggest editing the manifest.
            Err(Stop::Guest(..)) if store.data().memory_refused => Err(no_memory()),
            Err(Stop::Guest(Kind::Exhausted, _)) => {
                Err(Error::exhausted(format!("used all its {FUEL_MAX} fuel; do less in `decide`")))
            }
            Err(Stop::Guest(kind, text)) => Err(Error::new(kind, text)),
            Err(Stop::Late) => return Err(Halt::new("a decision has no deadline: a defect")),
            Err(Stop::Node(halt)) => return Err(halt),
        })
    }
}

fn no_memory() -> Error {
    Error::exhausted(format!(
        "wanted more than its {MEMORY_BYTES_MAX} bytes of memory; keep less in memory"
    ))
}

fn check(decision: &Decision) -> Result<(), Error> {
    let labels = || decision.require.iter().chain(&decision.avoid);
    let label_bytes: usize = labels().map(|label| label.name.len() + label.value.len()).sum();
    let text_bytes = label_bytes + decision.spread_by.as_ref().map_or(0, String::len);
    for (what, found, max) in
        [("labels", labels().count(), LABELS_MAX), ("bytes of text", text_bytes, TEXT_BYTES_MAX)]
    {
        if found > max {
            return Err(Error::guest_failed(format!(
                "returned a decision with {found} {what}, the limit is {max}; name fewer labels"
            )));
        }
    }
    Ok(())
}
