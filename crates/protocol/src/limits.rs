//! Limits on everything that an author, client or guest can grow. Units come last.

use crate::{Error, Result};
use std::{fmt::Display, ops::RangeInclusive};

/// Args of one instruction, in bytes.
pub const INSTRUCTION_BYTES_MAX: usize = 1 << 20;
/// Payloads under one signature.
pub const BATCH_PAYLOADS_MAX: usize = 256;
/// An encoded envelope, in bytes: four instructions of the largest size, or many small ones.
pub const ENVELOPE_BYTES_MAX: usize = 4 << 20;
/// A key, without its keyspace, in bytes.
pub const KEY_BYTES_MAX: usize = 4 << 10;
/// A value, in bytes.
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// A stored value, including the revisions that `sys` prepends, in bytes.
pub const STORED_VALUE_BYTES_MAX: usize = VALUE_BYTES_MAX + (1 << 10);
/// Keys and values that one instruction may write, in bytes.
pub const SCOPE_WRITES_BYTES_MAX: usize = 64 << 20;
/// Output or error text of one instruction, with its events, in bytes.
pub const OUTCOME_BYTES_MAX: usize = 64 << 10;
/// Events that one instruction may emit.
pub const EVENTS_MAX: usize = 256;
/// An event's topic, in bytes.
pub const TOPIC_BYTES_MAX: usize = 256;
/// A program's id, in bytes.
pub const PROGRAM_ID_BYTES_MAX: usize = 64;
/// A method's name, in bytes.
pub const METHOD_BYTES_MAX: usize = 128;
/// The text of an error that reaches clients or the log, in bytes.
pub const ERROR_TEXT_BYTES_MAX: usize = 2 << 10;
/// Pairs that one page of a scan returns.
pub const SCAN_PAIRS_MAX: usize = 1_000;
/// Keys and values that one page of a scan returns, in bytes.
pub const SCAN_BYTES_MAX: usize = 1 << 20;
/// Keys that one call of `delete-prefix` deletes.
pub const DELETE_PREFIX_KEYS_MAX: usize = 10_000;
/// Depth of nested program calls below an instruction's own program.
pub const CALL_DEPTH_MAX: u32 = 8;
/// Conditions in a transaction, and operations in each branch.
pub const TXN_OPS_MAX: usize = 128;
/// Outcomes kept per session, so the largest distance between the sequence numbers in flight.
pub const SESSION_WINDOW: u64 = 1_024;
/// Open sessions per author; opening one more closes the one used least recently.
pub const SESSIONS_PER_AUTHOR_MAX: usize = 64;
/// A session's label, in bytes.
pub const SESSION_LABEL_BYTES_MAX: usize = 128;
/// Grants and role memberships in a realm, each.
pub const GRANTS_MAX: usize = 4_096;
/// Members over a realm's lifetime. Removed members count, because ids are never reused.
pub const MEMBERS_MAX: usize = 1_024;
/// Voters at a time: a write waits for more than half of them.
pub const VOTERS_MAX: usize = 9;
/// The default leader priority, which leaves room above and below.
pub const PRIORITY_DEFAULT: u32 = 100;
/// Invitations that are neither used nor expired.
pub const INVITES_MAX: usize = 64;
/// A node's address, `HOST:PORT`, in bytes.
pub const NODE_ADDRESS_BYTES_MAX: usize = 260;
/// Labels that a member reports, and labels it is given, each.
pub const LABELS_MAX: usize = 16;
/// A label's name, in bytes.
pub const LABEL_NAME_BYTES_MAX: usize = 64;
/// A label's value, in bytes.
pub const LABEL_VALUE_BYTES_MAX: usize = 128;
/// Members that a join token names.
pub const JOIN_CONTACTS_MAX: usize = 8;
/// Nodes listed in an access token: enough for all voters.
pub const ACCESS_CONTACTS_MAX: usize = VOTERS_MAX;
/// An access token's text, in bytes.
pub const ACCESS_TOKEN_BYTES_MAX: usize = 8 << 10;
/// A join token's text, in bytes.
pub const JOIN_TOKEN_BYTES_MAX: usize = 8 << 10;
/// Programs in a realm.
pub const PROGRAMS_MAX: usize = 1_024;
/// Images kept per program for rollback, besides the active and staged ones.
pub const PROGRAM_VERSIONS_MAX: usize = 8;
/// Publishers of a program.
pub const PUBLISHERS_MAX: usize = 16;
/// Keys deleted per instruction when removing a program.
pub const REMOVE_KEYS_MAX: usize = 10_000;
/// Keys and values read and deleted per instruction when removing a program, in bytes.
pub const REMOVE_BYTES_MAX: usize = 16 << 20;
/// A component, in bytes.
pub const IMAGE_BYTES_MAX: usize = 64 << 20;
/// A contract's description of its calls and queries, in bytes.
pub const DESCRIPTION_BYTES_MAX: usize = 256 << 10;
/// One chunk of an upload, in bytes.
pub const CHUNK_BYTES_MAX: usize = 1 << 20;
/// Fuel per call if the manifest sets none.
pub const FUEL_DEFAULT: u64 = 50_000_000;
/// Fuel of one call, at most: under a second on the slowest board we support.
pub const FUEL_MAX: u64 = 500_000_000;
/// Linear memory per call if the manifest sets none, in bytes.
pub const GUEST_MEMORY_BYTES_DEFAULT: u64 = 64 << 20;
/// Linear memory of one call, at most, in bytes.
pub const GUEST_MEMORY_BYTES_MAX: u64 = 256 << 20;
/// Log lines that one call may write, in bytes; the rest is dropped, and the drop is noted.
pub const GUEST_LOG_BYTES_MAX: usize = 16 << 10;
/// Text of a manifest's version or description, in bytes.
pub const MANIFEST_TEXT_BYTES_MAX: usize = 1 << 10;
/// Entries between checkpoints.
pub const CHECKPOINT_INTERVAL: u64 = 32_768;

/// An actor's id, in bytes.
pub const ACTOR_ID_BYTES_MAX: usize = 128;
/// Actors in a realm.
pub const ACTORS_MAX: u64 = 1_000_000;
/// An actor's state as canonical JSON, in bytes.
pub const ACTOR_STATE_BYTES_MAX: usize = 512 << 10;
/// A message to an actor as canonical JSON, in bytes.
pub const ACTOR_MESSAGE_BYTES_MAX: usize = 64 << 10;
/// Messages that an actor may send while handling one message.
pub const ACTOR_SENDS_MAX: usize = 64;
/// The same, in bytes of ids and messages.
pub const ACTOR_SENDS_BYTES_MAX: usize = 256 << 10;
/// Messages that wait for one actor.
pub const ACTOR_WAITING_MAX: u64 = 1_024;
/// Messages that may already be queued when an actor receives a synchronous request.
pub const ACTOR_REQUEST_WAITING_MAX: u64 = 64;
/// Messages queued for one program's actors. A program also never queues more messages or bytes than remain free in the
/// realm, so there is always room for other programs.
pub const PROGRAM_WAITING_MAX: u64 = 16_384;
/// Messages that wait in a realm.
pub const ACTORS_WAITING_MAX: u64 = 262_144;
/// The same, in bytes.
pub const ACTORS_WAITING_BYTES_MAX: u64 = 64 << 20;
/// Fuel that counts as one turn in the actor queue. Each such amount delays the program's next slot by a turn.
pub const ACTOR_TURN_FUEL: u64 = 10_000_000;
/// Length of a chain in which each message triggers the next. An endless chain needs a timer.
pub const ACTOR_HOPS_MAX: u32 = 1_024;
/// Messages that one message may cause, directly or indirectly. Messages sent together share the remaining budget.
pub const ACTOR_CAUSED_MAX: u32 = 16_384;
/// Dead letters that a realm keeps; the oldest go first.
pub const ACTOR_LETTERS_MAX: u64 = 10_000;
/// Dead letters kept per program; the oldest go first.
pub const PROGRAM_LETTERS_MAX: u64 = 2_000;
/// Past states kept per actor, which a rollback can restore without the caller supplying them. One more state is kept
/// for each upgrade.
pub const ACTOR_STATES_KEPT: u64 = 32;
/// Timers of one actor.
pub const ACTOR_TIMERS_EACH_MAX: usize = 64;
/// Timers in a realm. As with mail, a program never has more timers or bytes than remain free.
pub const ACTOR_TIMERS_MAX: u64 = 16_384;
/// Total size of timer messages, in bytes.
pub const ACTOR_TIMERS_BYTES_MAX: u64 = 16 << 20;
/// Minimum retry delay of a periodic timer when there was no room for its message, in microseconds.
pub const ACTOR_TIMER_RETRY_US: u64 = 10_000_000;
/// A timer's name, in bytes.
pub const ACTOR_TIMER_BYTES_MAX: usize = 64;
/// The shortest period of a timer, in microseconds.
pub const ACTOR_PERIOD_US_MIN: u64 = 100_000;
/// Subscriptions of a realm.
pub const ACTOR_SUBSCRIPTIONS_MAX: u64 = 4_096;
/// Actors that one event reaches.
pub const ACTOR_SUBSCRIBERS_MAX: usize = 256;
/// The key prefix of a subscription, in bytes.
pub const ACTOR_PREFIX_BYTES_MAX: usize = 3 << 10;
/// Messages generated from one entry's events and changed keys.
pub const ENTRY_TOPIC_MESSAGES_MAX: usize = 4_096;
/// The same, in bytes.
pub const ENTRY_TOPIC_BYTES_MAX: usize = 16 << 20;
/// Prefix and subscription lookups for one entry's events and changed keys.
pub const ENTRY_TOPIC_LOOKS_MAX: usize = 131_072;
/// Extra bytes that an entry may write, beyond its instructions' limit, to record which subscriptions missed a message.
/// Enough for all subscriptions.
pub const ENTRY_NOTES_BYTES_MAX: usize = 32 << 20;
/// Messages delivered after an entry's instructions.
pub const ENTRY_DELIVERIES_MAX: usize = 64;
/// Fuel budget for deliveries and migrations after an entry's instructions or in a tick. None starts once it is spent,
/// so it is exceeded by at most one run.
pub const DELIVERIES_FUEL_MAX: u64 = 200_000_000;
/// The corresponding write budget in bytes, counted separately for deliveries and migrations.
pub const DELIVERIES_WRITES_BYTES_MAX: usize = 16 << 20;
/// Messages delivered by a tick.
pub const TICK_DELIVERIES_MAX: usize = 256;
/// Bytes of writes that the families of `sys` share in a tick.
pub const TICK_FAMILIES_BYTES_MAX: usize = 8 << 20;
/// Timers that one tick fires.
pub const TICK_TIMERS_MAX: usize = 256;
/// Bytes of writes after which a tick fires no more timers.
pub const TICK_TIMERS_BYTES_MAX: usize = 4 << 20;
/// Actors that one tick migrates, or cleans up after an upgrade.
pub const TICK_MIGRATIONS_MAX: usize = 256;
/// Steps of a history that one call replays.
pub const ACTOR_REPLAY_STEPS_MAX: usize = 1_000;
/// Nesting depth of JSON.
pub const JSON_DEPTH_MAX: usize = 64;

/// The shortest lease, in microseconds.
pub const LEASE_US_MIN: u64 = 1_000_000;
/// The longest lease between two renewals, in microseconds.
pub const LEASE_US_MAX: u64 = 24 * 3_600_000_000;
/// Named leases in a realm.
pub const LEASES_MAX: u64 = 16_384;
/// Keys that disappear with one lease. Each key becomes an event of one instruction.
pub const LEASE_KEYS_MAX: usize = 128;
/// The same, in bytes of keys.
pub const LEASE_KEYS_BYTES_MAX: usize = 16 << 10;
/// A name or a note of a lease, job type, worker, group or schedule, and an idempotency key, in bytes.
pub const NAME_BYTES_MAX: usize = 256;

/// Type, arguments, inputs, places and requirements of a job, in bytes. A claim's outcome carries them.
pub const JOB_SPEC_BYTES_MAX: usize = 32 << 10;
/// Inputs of a job, and jobs that it waits for, each.
pub const JOB_INPUTS_MAX: usize = 256;
/// Places of a job, and requirements, each.
pub const JOB_PLACES_MAX: usize = 16;
/// Attempts of a job.
pub const JOB_ATTEMPTS_MAX: u32 = 1_000;
/// The wait between two attempts, in microseconds.
pub const JOB_BACKOFF_US_MAX: u64 = 6 * 3_600_000_000;
/// The answer of a job, in bytes.
pub const JOB_VALUE_BYTES_MAX: usize = 16 << 10;
/// A job's printed output, as stored by the realm or sent in one report, in bytes.
pub const JOB_LOG_BYTES_MAX: usize = 16 << 10;
/// The checkpoint of a job, in bytes.
pub const JOB_CHECKPOINT_BYTES_MAX: usize = 256 << 10;
/// Open jobs in a realm. One author has at most half of this, of the bytes and of the lanes.
pub const JOBS_OPEN_MAX: u64 = 2_000_000;
/// The same, in bytes of their specs.
pub const JOBS_OPEN_BYTES_MAX: u64 = 1 << 30;
/// Different sets of author, type and requirements among the open jobs. A claim reads them all.
pub const JOB_LANES_MAX: u64 = 1_024;
/// Jobs that a realm may keep in each terminal state.
pub const JOBS_KEPT_MAX: u64 = 1_000_000;
/// Jobs that one claim takes.
pub const CLAIM_JOBS_MAX: u32 = 128;
/// Limits and pauses of the queue, and limits of one claim, each.
pub const JOB_LIMITS_MAX: usize = 64;
/// Workers that a realm knows. One key has at most a quarter of them.
pub const WORKERS_MAX: usize = 256;
/// The offer of a worker, in bytes.
pub const WORKER_OFFER_BYTES_MAX: usize = 64 << 10;
/// A worker repeats its offer this often, in microseconds.
pub const WORKER_OFFER_EVERY_US: u64 = 120_000_000;
/// Schedules in a realm.
pub const SCHEDULES_MAX: usize = 256;
/// A firing that is later than this is missed, in microseconds.
pub const SCHEDULE_LATE_US_MAX: u64 = 60_000_000;
/// Missed firings of one schedule that become jobs in a row.
pub const SCHEDULE_MISSED_MAX: u32 = 1_000;
/// A cron expression, in bytes: enough to list every value of every field.
pub const CRON_BYTES_MAX: usize = 1 << 10;

/// Returns `value` if it is in `range`.
///
/// # Errors
/// `invalid`, naming `key` and the range.
pub fn within<T: PartialOrd + Display>(key: &str, value: T, range: RangeInclusive<T>) -> Result<T> {
    if range.contains(&value) {
        return Ok(value);
    }
    Err(Error::invalid(format!("{key} {value}: use {} to {}", range.start(), range.end())))
}

/// As [`within`], for settings that may be absent.
///
/// # Errors
/// `invalid` for the first setting that is out of range.
pub fn each_within<const N: usize>(
    settings: [(&str, Option<u64>, RangeInclusive<u64>); N],
) -> Result<()> {
    settings.into_iter().try_for_each(|(key, value, range)| {
        value.map_or(Ok(()), |value| within(key, value, range).map(drop))
    })
}
