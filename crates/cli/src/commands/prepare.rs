//! Compiles an image on the node and the voters, and shows their progress.

use crate::prelude::*;
use althing_node::{
    api::realm::{IMAGE_PREPARE, IMAGE_STATUS, ImageInput},
    outputs::programs::{ImageState, ImageStatus},
};
use std::{
    collections::HashSet,
    time::{Duration, Instant},
};

/// How often to poll the node.
const POLL: Duration = Duration::from_millis(100);
/// How often progress is printed if the bar is hidden.
const NOTE_EVERY: Duration = Duration::from_secs(5);
/// Stall timeout. The function count does not advance during metering and linking.
const STALL_MINUTES_MAX: u64 = 10;

/// Compiles an uploaded image, and waits until it can be activated. The remaining steps are quick.
pub(super) async fn prepare(remote: &Remote, image: &str) -> Result<()> {
    let input = ImageInput { image: image.into() };
    let bar = remote.out.bar("compiling, {elapsed}: {msg}");
    let mut progress = Progress::default();
    let mut noted = Instant::now();
    loop {
        let mut status = remote.send(IMAGE_PREPARE, &input).await?;
        if status.members.is_empty() {
            if is_ready(image, &status)? {
                return Ok(());
            }
            // An observer reports only its own count.
            let done = status.functions_done;
            let total = status.functions_total;
            status.members.push(format!("this node has compiled {done} of {total} functions"));
        }
        let words = progress.note(image, status.members, Instant::now())?;
        if bar.is_hidden() && noted.elapsed() >= NOTE_EVERY {
            remote.out.note(&format!("compiling: {words}"));
            noted = Instant::now();
        }
        bar.set_message(words);
        tokio::time::sleep(POLL).await;
        // Stop on a rejection or failure, since another `IMAGE_PREPARE` would restart the compilation.
        is_ready(image, &remote.send(IMAGE_STATUS, &input).await?)?;
    }
}

/// Stall detector. Only previously unseen reports count as progress, so a flapping member cannot extend the wait.
#[derive(Default)]
struct Progress {
    reports: HashSet<String>,
    moved: Option<Instant>,
}

impl Progress {
    /// Records the members' reports, and returns them as one line. Fails if progress has stalled for too long.
    fn note(&mut self, image: &str, reports: Vec<String>, now: Instant) -> Result<String> {
        let words = reports.join(", ");
        let known = self.reports.len();
        self.reports.extend(reports);
        self.moved.take_if(|_| self.reports.len() > known);
        if (now - *self.moved.get_or_insert(now)).as_secs() / 60 < STALL_MINUTES_MAX {
            return Ok(words);
        }
        Err(Error::unavailable(format!(
            "image {image}: no progress for {STALL_MINUTES_MAX} minutes: {words}; see the log of each \
             node that is not ready, then try again"
        )))
    }
}

/// Whether the contacted node has compiled the image.
fn is_ready(image: &str, status: &ImageStatus) -> Result<bool> {
    match (status.state, status.reason.clone()) {
        (ImageState::Ready, _) => Ok(true),
        (ImageState::Compiling, _) => Ok(false),
        (ImageState::Refused, reason) => Err(Error::invalid(reason.unwrap_or_default())),
        (_, Some(reason)) => Err(Error::unavailable(reason)),
        (_, None) => Err(Error::unavailable(format!(
            "image {image}: the node did not compile it; deploy it again"
        ))),
    }
}

#[cfg(test)]
mod tests;
