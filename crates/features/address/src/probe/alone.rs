//! Confirms the `node.address` of a member that has no other member to ask.
//!
//! The node tries the address itself. Some hosts do not route a container back to its own published port, so a failure
//! proves nothing, and a client that has arrived by the address outweighs it.

use super::{Failures, Reachability, Request, reaches};
use crate::Address;
use althing_context::note_error;
use althing_protocol::{Error, Result, if_exists};
use althing_realm::blocking_with;
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};
use std::{
    fs, io,
    path::{Path, PathBuf},
};
use tokio::{sync::watch, time::sleep};

/// The evidence about this node's outer address.
pub(crate) struct Confirmation {
    /// Holds the address that only a client could confirm, so that a restart does not raise the problem again.
    file: PathBuf,
    /// Whether a client has arrived since the last round.
    has_arrival: AtomicBool,
    verdict: watch::Sender<Reachability>,
}

impl Confirmation {
    pub(crate) fn new(data: &Path) -> Arc<Self> {
        Arc::new(Self {
            file: data.join("address-confirmed"),
            has_arrival: AtomicBool::new(false),
            verdict: watch::Sender::default(),
        })
    }

    pub(crate) fn note_arrival(&self) {
        self.has_arrival.store(true, Relaxed);
    }

    /// Returns `Unknown` while the realm has other members.
    pub(crate) fn verdict(&self) -> Reachability {
        *self.verdict.borrow()
    }

    /// Combines the node's own attempt with the arrivals of clients. Blocks.
    fn confirms(&self, address: &str, is_reached: bool) -> io::Result<bool> {
        let has_arrival = self.has_arrival.swap(false, Relaxed);
        if is_reached {
            // The node can check for itself here, so an old arrival must not hide a later failure.
            if_exists(fs::remove_file(&self.file))?;
            return Ok(true);
        }
        let is_stored = fs::read_to_string(&self.file).is_ok_and(|stored| stored == address);
        if has_arrival && !is_stored {
            fs::write(&self.file, address)?;
        }
        Ok(has_arrival || is_stored)
    }
}

/// Keeps the verdict up to date until cancelled.
pub(crate) async fn run(feature: Arc<Address>) {
    let mut failures = Failures::default();
    while let Some(address) = feature.own_address() {
        let round = check(&feature, address).await.inspect_err(note_error).unwrap_or_default();
        let verdict = failures.note(round);
        feature.confirmation.verdict.send_replace(verdict);
        sleep(Failures::pause(verdict)).await;
    }
}

async fn check(feature: &Address, address: String) -> Result<Reachability> {
    let realm = &feature.node.realm;
    if realm.members()?.len() > 1 {
        return Ok(Reachability::Unknown);
    }
    // After a success, the next round is a while off, and the address may have stopped working since an arrival.
    if feature.confirmation.verdict() == Reachability::Reachable {
        feature.confirmation.has_arrival.store(false, Relaxed);
    }
    let request = Request { member: realm.me(), address: address.clone() };
    let Ok(is_reached) = reaches(feature, request).await else { return Ok(Reachability::Unknown) };
    let confirms = blocking_with(&feature.confirmation, move |it| {
        it.confirms(&address, is_reached).map_err(|error| {
            Error::unavailable(format!("{}: {error}; check the disk", it.file.display()))
        })
    });
    Ok(if confirms.await? { Reachability::Reachable } else { Reachability::Unreachable })
}
