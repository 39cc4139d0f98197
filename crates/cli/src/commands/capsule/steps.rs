//! Runs what the node does to a folder one transaction at a time.

use super::batch::{Batch, Done, Summary, naming};
use crate::prelude::*;
use althing_vdfs::api::{MoveFailure, MoveStep};

/// Calls `ask` with each step's cursor, until the node has no more. `work` is a noun, like `the move`.
pub(super) async fn run(
    remote: &Remote,
    batch: &Batch,
    work: &str,
    mut ask: impl AsyncFnMut(Option<String>) -> Result<MoveStep>,
) -> Result<Summary> {
    let mut summary = Summary::default();
    let mut after = None;
    loop {
        let has_begun = after.is_some();
        let interrupted = |error: Error| match has_begun {
            true => error.at(format!("{work} is incomplete; run the command again to finish it")),
            false => error,
        };
        let step = ask(after).await.map_err(interrupted)?;
        let index = remote.conclude(step.change).await.map_err(interrupted)?;
        summary.add(step.paths.len() as u64, &Done { bytes: step.bytes, index });
        batch.progress().set(step.bytes);
        for MoveFailure { path, kind, message } in step.failures {
            let kind = Kind::ALL.into_iter().find(|known| known.name() == kind);
            let error = Error::new(kind.unwrap_or(Kind::Internal), message);
            batch.fail(&mut summary, naming(&path, error));
        }
        after = step.next;
        if after.is_none() {
            return Ok(summary);
        }
    }
}
