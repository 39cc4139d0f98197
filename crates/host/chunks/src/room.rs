//! Checks the keepers' free space before a large put.

use crate::{PartRequest, Store, wire::Request};
use althing_protocol::{Cause, Error, Result};
use futures::{StreamExt, stream::FuturesUnordered};
use std::time::Duration;

/// Minimum put size for the free space check. Smaller puts fail quickly enough without it.
const ASKED_BYTES_MIN: u64 = 64 << 20;
const ANSWER_WAIT: Duration = Duration::from_secs(2);

impl Store {
    /// Fails if too few keepers have space for `size`, even after each frees `freeable` bytes. Unresponsive keepers are
    /// assumed to have space.
    pub async fn check_room(&self, size: u64, freeable: u64) -> Result<()> {
        if size < ASKED_BYTES_MIN {
            return Ok(());
        }
        let placement = self.placement()?;
        let ask = |member| async move {
            let answer = tokio::time::timeout(ANSWER_WAIT, self.room_at(member)).await;
            (member, answer.ok().and_then(Result::ok).flatten())
        };
        let mut needed = placement.copies_needed(|_| false, |_| true);
        let mut short = None;
        let mut answers: FuturesUnordered<_> = placement.willing.into_iter().map(ask).collect();
        while needed > 0
            && let Some(answer) = answers.next().await
        {
            match answer {
                (member, Some(room)) if room.saturating_add(freeable) < size => {
                    short = Some((member, room))
                }
                _ => needed -= 1,
            }
        }
        let Some((member, room)) = short.filter(|_| needed > 0) else { return Ok(()) };
        Err(Error::exhausted(format!(
            "disk of member {member}: is too full for {} MiB of files, with room for only {} MiB; `althing \
             status` says how to get more. \
             If the file compresses well or is stored already, send it through a pipe, which announces no size",
            size.div_ceil(1 << 20),
            room >> 20
        ))
        .because(Cause::DiskFull))
    }

    async fn room_at(&self, member: u64) -> Result<Option<u64>> {
        if member == self.realm.me() {
            return self.local_chunks.room_bytes().await;
        }
        self.ask(member, &Request::Parts(PartRequest::Room)).await?.hear().await
    }
}
