//! A member's schedule loop: wait until a backup is due, take the lease, back up, and prune.

use super::{Options, Paused, SCHEDULE, Schedule, Scheduled, TimeOfDay, status::commit};
use crate::{
    Request,
    archive::{Archive, RETRY_TIME},
};
use althing_context::Transaction;
use althing_context::lease::{self, Lease, LeaseTerms};
use althing_operations::task::spawn_blocking;
use althing_outbound::stored;
use althing_protocol::{Backoff, Kind, Result};
use althing_realm::{Freshness, blocking, now_us};
use futures::FutureExt;
use std::{sync::Arc, time::Duration};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

const LEASE: &str = "althing/backup";
/// Bounds for the lease duration, which otherwise equals the backup interval.
const LEASE_TIME_MIN: Duration = Duration::from_secs(5);
const LEASE_TIME_MAX: Duration = Duration::from_secs(120);
/// Poll interval while a backup is due but another node has the lease, or the realm has no leader.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum sleep, so that a system suspend or clock change is noticed.
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Exponential backoff after a failure, also capped at the backup interval.
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(30), Duration::from_hours(1));

/// Runs the schedule with the options that are in force, until the node stops.
pub(super) async fn follow(schedule: Arc<Schedule>) {
    while !schedule.backups.node.stopping().is_cancelled() {
        let (options, ended) = schedule.options.lock().clone();
        match options {
            Some(options) => run(Member { schedule: &schedule, options }, &ended).await,
            None => _ = ended.run_until_cancelled(withdraw(&schedule)).await,
        }
        ended.cancelled().await;
    }
}

async fn run(member: Member<'_>, stopping: &CancellationToken) {
    let dir = member.schedule.backups.dir.clone();
    let _ = spawn_blocking(move || Paused::forget(&dir)).await;
    let mut backoff = RETRY_DELAYS;
    while let Some(lease) = stopping.run_until_cancelled(member.wait_for_turn()).await {
        let turn = stopping.run_until_cancelled(member.take_turn().boxed());
        let turn = turn.map(|done| done.unwrap_or(Ok(())));
        let done = match lease {
            Some(lease) => lease.hold(turn).await.flatten(),
            None => turn.await,
        };
        let Err(error) = done else {
            backoff.reset();
            continue;
        };
        tracing::warn!(%error, "the scheduled backup failed");
        althing_context::note_error(&error);
        stopping.run_until_cancelled(sleep(backoff.pause().min(member.options.interval))).await;
    }
}

/// Deletes the stored schedule if this node was the last to run it. Another member may recreate it.
async fn withdraw(schedule: &Schedule) {
    *schedule.unwritten.lock() = None;
    let backups = &schedule.backups;
    let delete = || async {
        let status = schedule.status(Freshness::Linearizable).await?;
        let is_own = status.schedule.is_some_and(|state| state.member == backups.node.realm.me());
        if is_own { commit(backups, Transaction::default().delete(SCHEDULE)).await } else { Ok(()) }
    };
    while delete().await.is_err_and(|error| error.kind == Kind::Unavailable) {
        sleep(POLL_INTERVAL).await;
    }
}

struct Member<'a> {
    schedule: &'a Schedule,
    options: Options,
}

impl Member<'_> {
    /// Returns when a backup is due and this node may take it. In a realm without leases, only the leader may.
    async fn wait_for_turn(&self) -> Option<Arc<Lease>> {
        let backups = &self.schedule.backups;
        let interval = self.options.interval;
        loop {
            let wait = match self.time_left(Freshness::Local).await {
                Ok(Duration::ZERO) if self.has_leases().await => {
                    let ttl = interval.clamp(LEASE_TIME_MIN, LEASE_TIME_MAX);
                    let terms = LeaseTerms { name: LEASE.into(), note: "takes a backup", ttl };
                    match backups.node.take_lease(&terms).await {
                        Ok(lease) => return Some(lease),
                        Err(_) => POLL_INTERVAL,
                    }
                }
                Ok(Duration::ZERO) if backups.node.realm.leads() => return None,
                Ok(Duration::ZERO) | Err(_) => POLL_INTERVAL,
                Ok(left) => left.min(WAIT_MAX),
            };
            sleep(wait).await;
        }
    }

    async fn has_leases(&self) -> bool {
        let backups = &self.schedule.backups;
        let number = backups.node.read(Freshness::Local, |view| Ok(view.semantics().ok()));
        number.await.is_ok_and(|number| number > Some(althing_protocol::SEMANTICS_FIRST))
            && lease::missing_grant(&backups.node, LEASE).is_none()
    }

    /// Returns the schedule's state. Creates and stores a new one if the realm has none, or this node's settings have
    /// changed.
    async fn state(&self, read: Freshness) -> Result<Scheduled> {
        let is_valid = |state: &Scheduled| {
            state.member != self.schedule.backups.node.realm.me()
                || *state == self.as_own(state.clone())
        };
        // The local state may be stale, and must not overwrite another member's update.
        for read in [read, Freshness::Linearizable] {
            if let Some(state) = self.schedule.status(read).await?.schedule.filter(is_valid) {
                return Ok(state);
            }
        }
        let state = self.as_own(Scheduled { since_us: now_us(), ..Scheduled::default() });
        self.save_state(state.clone()).await;
        Ok(state)
    }

    fn as_own(&self, state: Scheduled) -> Scheduled {
        Scheduled {
            to: self.options.place.to_string(),
            interval_seconds: self.options.interval.as_secs(),
            member: self.schedule.backups.node.realm.me(),
            ..state
        }
    }

    /// A backup is due immediately after the recovery key changes, because the new key opens no existing backup.
    async fn time_left(&self, read: Freshness) -> Result<Duration> {
        let state = self.state(read).await?;
        let key = self.schedule.status(read).await?.recovery_key;
        let last_us = state.last_us.filter(|_| key.is_none() || key == state.recipient);
        Ok(time_left(last_us, self.options.interval, self.options.at, now_us()))
    }

    async fn take_turn(&self) -> Result<()> {
        // Another node may have taken the backup just before it gave up the lease.
        if !self.time_left(Freshness::Linearizable).await?.is_zero() {
            return Ok(());
        }
        let state = self.state(Freshness::Local).await?;
        let mut next = self.as_own(Scheduled { trouble: None, may_pass: false, ..state.clone() });
        let done = self.back_up(&mut next).await;
        if let Err(error) = &done {
            next.trouble = Some(error.message.clone());
            next.may_pass = error.kind == Kind::Unavailable;
        }
        if next != state {
            self.save_state(next).await;
        }
        done
    }

    async fn back_up(&self, state: &mut Scheduled) -> Result<()> {
        let Options { place, capsules, retention, interval, .. } = self.options.clone();
        // Retries end before the backup is overdue, so that the problem report can include the error.
        let retry_time = RETRY_TIME.min(interval);
        let archive =
            Archive::open(&place)?.retrying(retry_time, self.schedule.backups.node.stopping());
        let request = Request { place, capsules, secrets: false, scheduled: true, retry_time };
        // Verify first, so this backup rewrites any corrupt data. The backup itself reports an unreachable destination.
        let checked = archive.clone();
        if let Err(error) = blocking(move || checked.check_part()).await
            && error.kind == Kind::Invalid
        {
            tracing::warn!(%error, "the scheduled check found damage; taking a new backup");
        }
        let taken = self.schedule.backups.take(request).await?;
        taken.warnings.iter().for_each(|warning| tracing::warn!("scheduled backup: {warning}"));
        state.last_us = Some(taken.backup.header.time_us);
        state.recipient.clone_from(&taken.backup.recipient);
        let heartbeat =
            self.schedule.backups.send_heartbeat(&self.options.place, &taken.backup).await;
        let pruned = blocking(move || archive.retain(&retention)).await;
        let deleted = pruned.map_err(|error| error.at("old backups cannot be deleted"))?;
        let id = &taken.backup.id;
        let deleted = deleted.len();
        tracing::info!(id, deleted, "took a scheduled backup");
        heartbeat
    }

    async fn save_state(&self, state: Scheduled) {
        let backups = &self.schedule.backups;
        let change =
            stored::encode(&state).map(|value| Transaction::default().put(SCHEDULE, value));
        let written = async { commit(backups, change?).await }.await;
        if let Err(error) = &written {
            tracing::warn!(%error, "only this node knows the state of the backup schedule");
        }
        *self.schedule.unwritten.lock() = written.is_err().then_some(state);
    }
}

/// The time until the next backup. If the last one is far in the future, a clock was wrong, and a backup is due.
fn time_left(
    last_us: Option<u64>,
    interval: Duration,
    at: Option<TimeOfDay>,
    now_us: u64,
) -> Duration {
    let Some(last_us) = last_us else { return Duration::ZERO };
    let next = match at {
        Some(at) => Duration::from_micros(at.next_us(last_us).unwrap_or(0)),
        None => Duration::from_micros(last_us) + interval,
    };
    let left = next.saturating_sub(Duration::from_micros(now_us));
    if left > interval + interval.max(WAIT_MAX) { Duration::ZERO } else { left }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_that_was_a_year_ahead_does_not_stop_the_schedule() {
        const HOUR_US: u64 = 3_600_000_000;
        let hours_left = |last: u64, now: u64| {
            time_left(Some(last * HOUR_US), Duration::from_hours(24), None, now * HOUR_US).as_secs()
                / 3_600
        };
        assert_eq!([hours_left(100, 101), hours_left(100, 124), hours_left(100, 999)], [23, 0, 0]);
        assert_eq!([hours_left(101, 100), hours_left(100 + 8_760, 100)], [25, 0]);
    }

    #[test]
    fn missed_backups_catch_up_once_without_shifting_the_schedule() {
        let day = Duration::from_hours(24);
        let us = |hours: u64| hours * 3_600_000_000;
        let at = TimeOfDay::parse("03:00", "UTC", day).ok();
        let hours_left = |last, now| time_left(Some(us(last)), day, at, us(now)).as_secs() / 3_600;
        assert_eq!([hours_left(3, 4), hours_left(3, 84), hours_left(84, 84)], [23, 0, 15]);
    }
}
