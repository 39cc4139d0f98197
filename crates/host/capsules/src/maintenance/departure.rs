//! Drains a member before removal. Marking it as leaving makes the others fetch its parts and verify their own. That
//! can take hours, so each request waits briefly and renews the mark.

use super::{Drained, Presence};
use crate::Capsules;
use althing_context::words::size;
use althing_protocol::{Cause, Error, Result};
use althing_realm::Freshness;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How long one request waits for the drain to finish.
const ANSWER_WAIT: Duration = Duration::from_secs(10);
/// Work that has made no progress for this long is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(5);
const ASK_AGAIN: Duration = Duration::from_millis(250);

impl Capsules {
    /// Drains `member`, returning once no file depends on it.
    ///
    /// # Errors
    /// `conflict`, with the cause [`Cause::HandingOver`] or [`Cause::WouldLoseFiles`].
    pub async fn hand_over(&self, member: u64) -> Result<()> {
        self.records.mark_leaving(member).await?;
        if self.records.index().census.is_empty() {
            return Ok(());
        }
        let begun = Instant::now();
        let mut last_work = None;
        let mut changed = begun;
        loop {
            let drained =
                self.maintenance.survey_members(Freshness::Linearizable, Some(member)).await?;
            let health = &drained.health;
            let work = [health.moving, health.to_check, health.to_decide, health.left_bytes];
            if last_work.replace(work) != Some(work) {
                changed = Instant::now();
            }
            let is_done = work == [0; 4];
            let stands_still = changed.elapsed() >= STUCK_AFTER;
            let is_busy = health.left_bytes + health.to_check + health.to_decide > 0;
            let is_stuck = stands_still && (!is_busy || obstacle(member, &drained).is_some());
            // If repair is stuck, one good copy is enough, unless the only obstacle is a lack of space.
            if drained.dependent + drained.homeless == 0 && (is_done || is_stuck) {
                return Ok(());
            }
            if is_stuck {
                self.cancel_hand_over(member).await;
                return Err(refusal(member, &drained));
            }
            if begun.elapsed() >= ANSWER_WAIT {
                return Err(progress(member, &drained));
            }
            sleep(ASK_AGAIN).await;
        }
    }

    /// Cancels a drain, so that `member` can receive data again.
    pub async fn cancel_hand_over(&self, member: u64) {
        // Failure is harmless, since the leaving mark expires anyway.
        if let Err(error) = self.records.unmark_leaving(member).await {
            tracing::debug!(%error, member, "the member still counts as leaving");
        }
    }

    /// Rotates the realm key if a removed member has the current one.
    pub async fn rotate_after_removal(&self) -> Result<()> {
        self.keyring.rotate_after_removal(Freshness::Linearizable).await
    }
}

fn obstacle(leaving: u64, drained: &Drained) -> Option<String> {
    let mut others = drained.health.members.iter().filter(|it| it.member != leaving);
    others.find_map(|it| Some(format!("member {}: {}", it.member, it.obstacle.as_ref()?)))
}

fn refusal(member: u64, drained: &Drained) -> Error {
    let files = match if drained.dependent > 0 { drained.dependent } else { drained.homeless } {
        1 => "1 file".to_owned(),
        count => format!("up to {count} files"),
    };
    let own = drained.health.members.iter().find(|it| it.member == member);
    let message = if own.is_some_and(|it| matches!(it.state, Presence::Silent | Presence::Gone)) {
        format!(
            "member {member}: stays, because it is offline, and may have the only good copy of {files}; start \
             it again. If it is gone for good, keep its disk, and run `althing member remove {member} --lose-files`. \
             docs/operate/repair.md explains how to recover the files from that disk"
        )
    } else if drained.dependent == 0 {
        format!(
            "member {member}: stays, because the other members have no room for its copies of {files}; let another \
             machine join, or free some room, and remove one member at a time"
        )
    } else {
        let reason = obstacle(member, drained);
        let reason = reason.as_deref().unwrap_or("no other member offers to store files");
        format!(
            "member {member}: stays, because no other member has a complete copy of {files} ({reason}); fix that, or \
             let another machine join, and try again"
        )
    };
    Error::conflict(message).because(Cause::WouldLoseFiles)
}

fn progress(member: u64, drained: &Drained) -> Error {
    let done = drained.health.done_bytes;
    let left = drained.health.left_bytes;
    Error::conflict(format!(
        "member {member}: stays until the others have read their copies back ({} of {} so far); repeat the request \
         within a minute, or the work ends",
        size(done),
        size(done + left)
    ))
    .because(Cause::HandingOver)
}
