//! Executes commands, and cleans up those that no machine claims.

use super::store::{self, ClaimedCommand, CommandStore, Record};
use super::{CommandState, Obey, REASON_CHARS_MAX, Report};
use crate::time_of_entry;
use althing_context::Wake;
use althing_operations::{Freshness, text::on_one_line};
use althing_protocol::{Error, Result, limits, v1};
use althing_readings::transfer::claim;
use althing_realm::blocking;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The minimum time between checks for commands, however busy the log is.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The retry delay after a realm error.
const RETRY: Duration = Duration::from_secs(1);
/// How often the leader removes expired commands and old records.
const SWEEP_EVERY: Duration = Duration::from_secs(5);
/// Maximum command records kept per machine.
pub(super) const RECORDS_MAX: usize = 32;
/// A record is deleted a day after its command was sent.
pub(super) const RECORD_AGE_US_MAX: u64 = 86_400_000_000;

/// Executes a command, unless its deadline has passed.
pub(crate) async fn carry_out(
    obey: Option<&Obey>,
    ClaimedCommand { id, command, until }: ClaimedCommand,
) -> Report {
    let obey = obey.map(Arc::clone);
    let says = command.to_string();
    // Check the deadline on the blocking thread, to include time spent waiting for that thread.
    let done = blocking(move || {
        if Instant::now() >= until {
            return Ok(false);
        }
        let obey =
            obey.ok_or_else(|| Error::conflict("the machine has no board; set board.kind there"))?;
        command.check().and_then(|()| obey(&command)).map(|()| true)
    });
    let (state, reason) = match done.await {
        Ok(true) => (CommandState::Done, None),
        Ok(false) => {
            (CommandState::Late, Some("it arrived too late, so the machine dropped it".into()))
        }
        Err(error) => (CommandState::Failed, Some(on_one_line(&error.message, REASON_CHARS_MAX))),
    };
    match &reason {
        None => tracing::info!(id, command = says, "a command was carried out"),
        Some(reason) => tracing::warn!(id, command = says, reason, "a command was not carried out"),
    }
    Report { id, state, reason }
}

/// Executes this realm's commands for this machine, whose name is based on `wish`.
pub(crate) async fn serve(store: CommandStore, wish: String, obey: Obey) {
    let mut unrecorded = None;
    let mut was_told = None;
    loop {
        let Err(error) = follow(&store, &wish, &obey, &mut unrecorded).await;
        if was_told.as_ref() != Some(&error.message) {
            tracing::warn!(reason = error.message, "commands for this machine are waiting");
        }
        was_told = Some(error.message);
        sleep(RETRY).await;
    }
}

async fn follow(
    store: &CommandStore,
    wish: &str,
    obey: &Obey,
    unrecorded: &mut Option<Report>,
) -> Result<Infallible> {
    // Claiming a name advertises that this machine has a board, even if no plugin records readings.
    let node = claim(&store.realm, &store.secret, wish).await?;
    let mut applied = store.realm.applied();
    loop {
        if let Some(report) = unrecorded {
            store.finish(&node, report).await?;
            *unrecorded = None;
        }
        applied.mark_unchanged();
        if let Some(waiting) = store.waiting(&node).await?.into_iter().next()
            && let Some(taken) = store.take(waiting).await?
        {
            *unrecorded = Some(carry_out(Some(obey), taken).await);
            continue;
        }
        sleep(POLL_INTERVAL).await;
        applied.changed().await.map_err(|_| Error::unavailable("realm: has stopped"))?;
    }
}

/// Removes expired commands and old records. Runs on the leader.
pub(crate) async fn sweep(store: Arc<CommandStore>) -> Result<Wake> {
    store.sweep(store.realm.log_time_us()).await?;
    Ok(Wake::Poll(SWEEP_EVERY))
}

impl CommandStore {
    pub(crate) async fn sweep(&self, now_us: u64) -> Result<()> {
        let view = self.realm.view(Freshness::Local).await?;
        let read =
            blocking(move || Ok((store::waiting(&view, None)?, store::records(&view, None)?)));
        let (waiting, records) = read.await?;
        for waiting in waiting {
            let sent_us = time_of_entry(&self.realm, waiting.id).await;
            if waiting.asked.until_us(sent_us) < now_us {
                let reason = "the machine did not fetch it in time, so it was dropped".to_owned();
                let id = waiting.id;
                let node = waiting.node.as_str();
                tracing::warn!(id, node, reason, "a command was not carried out");
                // A record without a time would be deleted before its sender could read it.
                let sent_us = sent_us.or(Some(now_us));
                let reason = Some(reason);
                self.close(&Record { sent_us, state: CommandState::Late, reason, ..waiting })
                    .await?;
            }
        }
        let is_old = |it: &Record| {
            it.sent_us.is_some_and(|us| now_us.saturating_sub(us) > RECORD_AGE_US_MAX)
        };
        let old = records.chunk_by(|a, b| a.node == b.node).flat_map(|of_one| {
            let newest_first = of_one.iter().rev().enumerate();
            newest_first.filter(|(place, record)| *place >= RECORDS_MAX || is_old(record))
        });
        let old: Vec<_> =
            old.map(|(_, it)| v1::Op::delete(store::record_key(&it.node, it.id))).collect();
        for some in old.chunks(limits::TXN_OPS_MAX) {
            self.change(None, some.to_vec()).await?;
        }
        Ok(())
    }
}
