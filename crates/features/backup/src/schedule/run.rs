//! A member's schedule loop: wait until a backup is due, take the lease, back up, and prune.

use super::{Options, SCHEDULE, Schedule, ScheduleSettings, Scheduled, TimeOfDay};
use crate::{
    Request,
    archive::{Archive, RETRY_TIME},
    clear,
};
use althing_context::Transaction;
use althing_context::lease::{Lease, LeaseTerms};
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
/// How long a deputy leaves a due backup to the member that the schedule names.
const DEPUTY_WAIT_MAX: Duration = Duration::from_secs(120);
/// Exponential backoff after a failure, also capped at the backup interval.
const RETRY_DELAYS: Backoff = Backoff::new(Duration::from_secs(30), Duration::from_hours(1));

/// Runs the schedule with the options that are in force, until the node stops.
pub(super) async fn follow(schedule: Arc<Schedule>) {
    while !schedule.backups.node.stopping().is_cancelled() {
        let (options, ended) = schedule.options.lock().clone();
        if let Some(options) = options {
            run(Member { schedule: &schedule, options }, &ended).await;
        }
        ended.cancelled().await;
    }
}

async fn run(member: Member<'_>, stopping: &CancellationToken) {
    let mut backoff = RETRY_DELAYS;
    while let Some(lease) = stopping.run_until_cancelled(member.wait_for_turn()).await {
        let turn = stopping.run_until_cancelled(member.take_turn().boxed());
        let turn = turn.map(|done| done.unwrap_or(Ok(())));
        let Err(error) = lease.hold(turn).await.flatten() else {
            backoff.reset();
            continue;
        };
        tracing::warn!(%error, "the scheduled backup failed");
        althing_context::note_error(&error);
        stopping.run_until_cancelled(sleep(backoff.pause().min(member.options.interval))).await;
    }
}

struct Member<'a> {
    schedule: &'a Schedule,
    options: Options,
}

impl Member<'_> {
    /// Returns when a backup is due and this node holds the lease for it.
    async fn wait_for_turn(&self) -> Arc<Lease> {
        let backups = &self.schedule.backups;
        let interval = self.options.interval;
        let mut has_yielded = false;
        loop {
            let wait = match self.time_left(Freshness::Local).await {
                Ok(Duration::ZERO) if self.options.is_deputy && !has_yielded => {
                    has_yielded = true;
                    DEPUTY_WAIT_MAX.min(interval / 2)
                }
                Ok(Duration::ZERO) => {
                    let ttl = interval.clamp(LEASE_TIME_MIN, LEASE_TIME_MAX);
                    let terms = LeaseTerms { name: LEASE.into(), note: "takes a backup", ttl };
                    match backups.node.take_lease(&terms).await {
                        Ok(lease) => return lease,
                        Err(_) => POLL_INTERVAL,
                    }
                }
                Ok(left) => {
                    has_yielded = false;
                    left.min(WAIT_MAX)
                }
                Err(_) => POLL_INTERVAL,
            };
            sleep(wait).await;
        }
    }

    /// Returns the schedule's state. Creates and stores a new one if the realm has none, or the settings have changed.
    async fn state(&self, read: Freshness) -> Result<Scheduled> {
        let is_valid = |state: &Scheduled| {
            *state == Scheduled { member: state.member, ..self.as_own(state.clone()) }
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
        let last_us = last_us.filter(|us| *us >= self.options.requested_us.min(now_us()));
        Ok(time_left(last_us, self.options.interval, self.options.at.as_ref(), now_us()))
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
        let Options { place, capsules, unencrypted, retention, interval, .. } =
            self.options.clone();
        // Retries end before the backup is overdue, so that the problem report can include the error.
        let retry_time = RETRY_TIME.min(interval);
        let archive =
            Archive::open(&place)?.retrying(retry_time, self.schedule.backups.node.stopping());
        let request =
            Request { place, capsules, secrets: false, unencrypted, scheduled: true, retry_time };
        let taken = self.schedule.backups.take(request).await?;
        taken.warnings.iter().for_each(|warning| tracing::warn!("scheduled backup: {warning}"));
        state.last_us = Some(taken.backup.header.time_us);
        state.recipient.clone_from(&taken.backup.recipient);
        let heartbeat =
            self.schedule.backups.send_heartbeat(&self.options.place, &taken.backup).await;
        let pruned = blocking(move || archive.retain(&retention)).await;
        let deleted = pruned.map_err(|error| error.at("old backups cannot be deleted"))?;
        clear::note(&self.schedule.backups, &self.options.place).await?;
        let id = &taken.backup.id;
        let deleted = deleted.len();
        tracing::info!(id, deleted, "took a scheduled backup");
        heartbeat
    }

    async fn save_state(&self, state: Scheduled) {
        let backups = &self.schedule.backups;
        let change =
            stored::encode(&state).map(|value| Transaction::default().put(SCHEDULE, value));
        let written = async { backups.node.commit(change?).await }.await;
        if let Err(error) = &written {
            tracing::warn!(%error, "only this node knows the state of the backup schedule");
        }
        *self.schedule.unwritten.lock() = written.is_err().then_some(state);
    }
}

/// When the next backup is due, in microseconds since the Unix epoch. `None` if that is now.
pub(super) fn next_us(settings: &ScheduleSettings, last_us: Option<u64>) -> Option<u64> {
    let (interval, at) = settings.times().ok()?;
    let now_us = now_us();
    let left = time_left(last_us, interval, at.as_ref(), now_us);
    (!left.is_zero()).then(|| now_us + left.as_micros() as u64)
}

/// The time until the next backup. If the last one is far in the future, a clock was wrong, and a backup is due.
fn time_left(
    last_us: Option<u64>,
    interval: Duration,
    at: Option<&TimeOfDay>,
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
        let hours_left =
            |last, now| time_left(Some(us(last)), day, at.as_ref(), us(now)).as_secs() / 3_600;
        assert_eq!([hours_left(3, 4), hours_left(3, 84), hours_left(84, 84)], [23, 0, 15]);
    }
}
