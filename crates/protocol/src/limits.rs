//! Limits on every size and count that an author, client or guest controls. Units are suffixes in the names.

use crate::{Error, Result};
use std::{fmt::Display, ops::RangeInclusive};

/// Maximum size of an instruction's arguments, in bytes.
pub const INSTRUCTION_BYTES_MAX: usize = 1 << 20;
/// Maximum number of payloads in one signed batch.
pub const BATCH_PAYLOADS_MAX: usize = 256;
/// Maximum size of an encoded envelope, in bytes: four maximum-size instructions, or many small ones.
pub const ENVELOPE_BYTES_MAX: usize = 4 << 20;
/// Maximum key length in bytes, excluding the keyspace.
pub const KEY_BYTES_MAX: usize = 4 << 10;
/// Maximum value size, in bytes.
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// Maximum size of a stored value in bytes, including the revisions that `sys` prepends.
pub const STORED_VALUE_BYTES_MAX: usize = VALUE_BYTES_MAX + (1 << 10);
/// Maximum bytes of keys and values written by one instruction.
pub const SCOPE_WRITES_BYTES_MAX: usize = 64 << 20;
/// Maximum size of an instruction's output or error text plus its events, in bytes.
pub const OUTCOME_BYTES_MAX: usize = 64 << 10;
/// Maximum number of events per instruction.
pub const EVENTS_MAX: usize = 256;
/// Maximum length of an event topic, in bytes.
pub const TOPIC_BYTES_MAX: usize = 256;
/// Maximum length of a program id, in bytes.
pub const PROGRAM_ID_BYTES_MAX: usize = 64;
/// Maximum length of a method name, in bytes.
pub const METHOD_BYTES_MAX: usize = 128;
/// Maximum length of an error message sent to clients or stored in the log, in bytes.
pub const ERROR_TEXT_BYTES_MAX: usize = 2 << 10;
/// Maximum number of key-value pairs per scan page.
pub const SCAN_PAIRS_MAX: usize = 1_000;
/// Maximum bytes of keys and values per scan page.
pub const SCAN_BYTES_MAX: usize = 1 << 20;
/// Maximum number of keys deleted per `delete-prefix` call.
pub const DELETE_PREFIX_KEYS_MAX: usize = 10_000;
/// Maximum depth of nested program calls, not counting the instruction's own program.
pub const CALL_DEPTH_MAX: u32 = 8;
/// Maximum number of conditions in a transaction, and of operations in each branch.
pub const TXN_OPS_MAX: usize = 128;
/// Number of outcomes retained per session, which bounds the range of in-flight sequence numbers.
pub const SESSION_WINDOW: u64 = 1_024;
/// Maximum open sessions per author. Opening another closes the least recently used one.
pub const SESSIONS_PER_AUTHOR_MAX: usize = 64;
/// Maximum length of a session label, in bytes.
pub const SESSION_LABEL_BYTES_MAX: usize = 128;
/// Maximum number of grants in a realm. Applies separately to role memberships.
pub const GRANTS_MAX: usize = 4_096;
/// Devices in a realm. Beyond it, the oldest that has ended is forgotten.
pub const DEVICES_MAX: usize = 2_048;
/// Live devices of one person, besides the first.
pub const DEVICES_PER_PERSON_MAX: usize = 64;
/// Limits of one device.
pub const DEVICE_LIMITS_MAX: usize = 8;
/// Maximum number of members over a realm's lifetime. Removed members count, because ids are never reused.
pub const MEMBERS_MAX: usize = 1_024;
/// Maximum number of voters. Every write waits for a majority of them.
pub const VOTERS_MAX: usize = 9;
/// The default leader priority, which leaves room above and below.
pub const PRIORITY_DEFAULT: u32 = 100;
/// Maximum number of pending invitations.
pub const INVITES_MAX: usize = 64;
/// Maximum length of a node's `HOST:PORT` address, in bytes.
pub const NODE_ADDRESS_BYTES_MAX: usize = 260;
/// Maximum labels per member. Applies separately to self-reported and assigned labels.
pub const LABELS_MAX: usize = 16;
/// Maximum length of a label name, in bytes.
pub const LABEL_NAME_BYTES_MAX: usize = 64;
/// Maximum length of a label value, in bytes.
pub const LABEL_VALUE_BYTES_MAX: usize = 128;
/// Maximum number of members listed in a join token.
pub const JOIN_CONTACTS_MAX: usize = 8;
/// Maximum number of nodes listed in an access token: enough for all voters.
pub const ACCESS_CONTACTS_MAX: usize = VOTERS_MAX;
/// Maximum length of an access token, in bytes.
pub const ACCESS_TOKEN_BYTES_MAX: usize = 8 << 10;
/// Maximum length of a join token, in bytes.
pub const JOIN_TOKEN_BYTES_MAX: usize = 8 << 10;
/// Maximum number of programs in a realm.
pub const PROGRAMS_MAX: usize = 1_024;
/// Images kept per program for rollback, besides the active and staged ones.
pub const PROGRAM_VERSIONS_MAX: usize = 8;
/// Versions remembered for a program's data. A forgotten version counts as a new one.
pub const DATA_VERSIONS_MAX: usize = 256;
/// Maximum number of publishers per program.
pub const PUBLISHERS_MAX: usize = 16;
/// Keys deleted per instruction when removing a program.
pub const REMOVE_KEYS_MAX: usize = 10_000;
/// Keys and values read and deleted per instruction when removing a program, in bytes.
pub const REMOVE_BYTES_MAX: usize = 16 << 20;
/// Maximum component size, in bytes.
pub const IMAGE_BYTES_MAX: usize = 64 << 20;
/// Maximum size of a contract's description of its calls and queries, in bytes.
pub const DESCRIPTION_BYTES_MAX: usize = 256 << 10;
/// Maximum size of an upload chunk, in bytes.
pub const CHUNK_BYTES_MAX: usize = 1 << 20;
/// Fuel per call if the manifest sets none.
pub const FUEL_DEFAULT: u64 = 50_000_000;
/// Maximum fuel per call: under a second on the slowest supported board.
pub const FUEL_MAX: u64 = 500_000_000;
/// Linear memory per call if the manifest sets none, in bytes.
pub const GUEST_MEMORY_BYTES_DEFAULT: u64 = 64 << 20;
/// Maximum linear memory per call, in bytes.
pub const GUEST_MEMORY_BYTES_MAX: u64 = 256 << 20;
/// Maximum log output per call, in bytes. The excess is dropped, with a note.
pub const GUEST_LOG_BYTES_MAX: usize = 16 << 10;
/// Maximum length of a manifest's version or description, in bytes.
pub const MANIFEST_TEXT_BYTES_MAX: usize = 1 << 10;
/// Entries between checkpoints.
pub const CHECKPOINT_INTERVAL: u64 = 32_768;

/// Maximum size of the data in a contract's refusal, in bytes.
pub const REFUSAL_DATA_BYTES_MAX: usize = 4 << 10;
/// Maximum number of tables per contract.
pub const TABLES_MAX: usize = 64;
/// Maximum number of columns per table.
pub const TABLE_COLUMNS_MAX: usize = 128;
/// Maximum number of indexes per table.
pub const TABLE_INDEXES_MAX: usize = 16;
/// Maximum size of a row as JSON, in bytes.
pub const ROW_BYTES_MAX: usize = 256 << 10;
/// Maximum number of rows that one instruction imports.
pub const IMPORT_ROWS_MAX: usize = 1_000;
/// Maximum number of steps in one upgrade of a contract.
pub const UPGRADE_STEPS_MAX: u64 = 1_000_000;
/// Maximum size of the values that one such step replaces or deletes, in bytes.
pub const UPGRADE_STEP_BYTES_MAX: usize = 16 << 20;
/// Maximum number of calls and jobs that a contract may have waiting.
pub const LATER_ITEMS_MAX: u64 = 100_000;
/// Maximum total size of those items, in bytes.
pub const LATER_BYTES_MAX: u64 = 64 << 20;
/// Maximum size of the args of such an item, in bytes.
pub const LATER_ARGS_BYTES_MAX: usize = 16 << 10;
/// Maximum length of a chain in which each item schedules the next without a pause.
pub const LATER_HOPS_MAX: u32 = 1_024;
/// How long the outcome of an instruction with an idempotency key is kept at least, in microseconds.
pub const IDEMPOTENCY_US: u64 = 24 * 3_600_000_000;
/// Maximum number of such outcomes per caller.
pub const IDEMPOTENCY_OUTCOMES_MAX: u64 = 100_000;
/// Maximum total size of such outcomes per caller, in bytes.
pub const IDEMPOTENCY_BYTES_MAX: u64 = 64 << 20;
/// Maximum number of idempotency keys that one instruction releases.
pub const RELEASED_KEYS_MAX: usize = 256;

/// Maximum length of an actor id, in bytes.
pub const ACTOR_ID_BYTES_MAX: usize = 128;
/// Maximum number of actors in a realm.
pub const ACTORS_MAX: u64 = 1_000_000;
/// Maximum size of an actor's state as canonical JSON, in bytes.
pub const ACTOR_STATE_BYTES_MAX: usize = 512 << 10;
/// Maximum size of an actor message as canonical JSON, in bytes.
pub const ACTOR_MESSAGE_BYTES_MAX: usize = 64 << 10;
/// Messages that an actor may send while handling one message.
pub const ACTOR_SENDS_MAX: usize = 64;
/// Maximum bytes of ids and messages that an actor may send while handling one message.
pub const ACTOR_SENDS_BYTES_MAX: usize = 256 << 10;
/// Maximum number of queued messages per actor.
pub const ACTOR_WAITING_MAX: u64 = 1_024;
/// Messages that may already be queued when an actor receives a synchronous request.
pub const ACTOR_REQUEST_WAITING_MAX: u64 = 64;
/// Maximum number of messages queued for one program's actors. A program is also capped at the realm's remaining free
/// messages and bytes, so it cannot starve other programs.
pub const PROGRAM_WAITING_MAX: u64 = 16_384;
/// Maximum number of queued messages in a realm.
pub const ACTORS_WAITING_MAX: u64 = 262_144;
/// Maximum total size of the queued messages in a realm, in bytes.
pub const ACTORS_WAITING_BYTES_MAX: u64 = 64 << 20;
/// Fuel that counts as one turn in the actor queue. Each such amount delays the program's next slot by a turn.
pub const ACTOR_TURN_FUEL: u64 = 10_000_000;
/// Maximum length of a chain in which each message triggers the next. An endless loop must use a timer.
pub const ACTOR_HOPS_MAX: u32 = 1_024;
/// Messages that one message may cause, directly or indirectly. Messages sent together share the remaining budget.
pub const ACTOR_CAUSED_MAX: u32 = 16_384;
/// Maximum dead letters retained per realm. The oldest are evicted first.
pub const ACTOR_LETTERS_MAX: u64 = 10_000;
/// Maximum dead letters retained per program. The oldest are evicted first.
pub const PROGRAM_LETTERS_MAX: u64 = 2_000;
/// Past states kept per actor, which a rollback can restore without the caller supplying them. One more state is kept
/// for each upgrade.
pub const ACTOR_STATES_KEPT: u64 = 32;
/// Maximum number of timers per actor.
pub const ACTOR_TIMERS_EACH_MAX: usize = 64;
/// Maximum number of timers in a realm. As with messages, a program is also capped at the remaining free timers and
/// bytes.
pub const ACTOR_TIMERS_MAX: u64 = 16_384;
/// Total size of timer messages, in bytes.
pub const ACTOR_TIMERS_BYTES_MAX: u64 = 16 << 20;
/// Minimum retry delay for a periodic timer that found the queue full, in microseconds.
pub const ACTOR_TIMER_RETRY_US: u64 = 10_000_000;
/// Maximum length of a timer name, in bytes.
pub const ACTOR_TIMER_BYTES_MAX: usize = 64;
/// The shortest period of a timer, in microseconds.
pub const ACTOR_PERIOD_US_MIN: u64 = 100_000;
/// Maximum number of subscriptions in a realm.
pub const ACTOR_SUBSCRIPTIONS_MAX: u64 = 4_096;
/// Maximum number of actors that one event is delivered to.
pub const ACTOR_SUBSCRIBERS_MAX: usize = 256;
/// Maximum length of a subscription's key prefix, in bytes.
pub const ACTOR_PREFIX_BYTES_MAX: usize = 3 << 10;
/// Maximum number of messages generated from one entry's events and key changes.
pub const ENTRY_TOPIC_MESSAGES_MAX: usize = 4_096;
/// Maximum total size of the messages generated from one entry's events and key changes, in bytes.
pub const ENTRY_TOPIC_BYTES_MAX: usize = 16 << 20;
/// Maximum prefix and subscription lookups for one entry's events and key changes.
pub const ENTRY_TOPIC_LOOKS_MAX: usize = 131_072;
/// Extra bytes that an entry may write, beyond its instructions' limit, to record which subscriptions missed a message.
/// Enough for all subscriptions.
pub const ENTRY_NOTES_BYTES_MAX: usize = 32 << 20;
/// Maximum number of messages delivered after an entry's instructions.
pub const ENTRY_DELIVERIES_MAX: usize = 64;
/// Fuel budget for deliveries and migrations after an entry's instructions or in a tick. None starts once it is spent,
/// so it is exceeded by at most one run.
pub const DELIVERIES_FUEL_MAX: u64 = 200_000_000;
/// Write budget per entry or tick, in bytes. Applies separately to deliveries and migrations.
pub const DELIVERIES_WRITES_BYTES_MAX: usize = 16 << 20;
/// Maximum number of messages delivered per tick.
pub const TICK_DELIVERIES_MAX: usize = 256;
/// Write budget per tick shared by the `sys` instruction families, in bytes.
pub const TICK_FAMILIES_BYTES_MAX: usize = 8 << 20;
/// Maximum number of timers fired per tick.
pub const TICK_TIMERS_MAX: usize = 256;
/// Write budget for firing timers in one tick, in bytes.
pub const TICK_TIMERS_BYTES_MAX: usize = 4 << 20;
/// Maximum number of actors migrated, or cleaned up after an upgrade, per tick.
pub const TICK_MIGRATIONS_MAX: usize = 256;
/// Maximum number of history steps replayed per call.
pub const ACTOR_REPLAY_STEPS_MAX: usize = 1_000;
/// Maximum JSON nesting depth.
pub const JSON_DEPTH_MAX: usize = 64;

/// Minimum lease TTL, in microseconds.
pub const LEASE_US_MIN: u64 = 1_000_000;
/// Maximum lease TTL, in microseconds.
pub const LEASE_US_MAX: u64 = 24 * 3_600_000_000;
/// Maximum number of named leases in a realm.
pub const LEASES_MAX: u64 = 16_384;
/// Maximum number of keys bound to one lease. Deleting them emits an event per key within one instruction.
pub const LEASE_KEYS_MAX: usize = 128;
/// Maximum total length of the keys bound to one lease, in bytes.
pub const LEASE_KEYS_BYTES_MAX: usize = 16 << 10;
/// Maximum length in bytes of idempotency keys, and of names and notes for leases, job types, workers, groups and
/// schedules.
pub const NAME_BYTES_MAX: usize = 256;

/// Maximum size of a job spec (type, arguments, inputs, places and requirements), in bytes. It must fit in a claim's
/// outcome.
pub const JOB_SPEC_BYTES_MAX: usize = 32 << 10;
/// Maximum number of inputs per job. Applies separately to its dependencies.
pub const JOB_INPUTS_MAX: usize = 256;
/// Maximum number of output paths per job. Applies separately to its requirements.
pub const JOB_PLACES_MAX: usize = 16;
/// Maximum number of attempts per job.
pub const JOB_ATTEMPTS_MAX: u32 = 1_000;
/// Maximum delay between attempts, in microseconds.
pub const JOB_BACKOFF_US_MAX: u64 = 6 * 3_600_000_000;
/// Maximum size of a job's return value, in bytes.
pub const JOB_VALUE_BYTES_MAX: usize = 16 << 10;
/// Maximum bytes of a job's log output stored by the realm or sent in one report.
pub const JOB_LOG_BYTES_MAX: usize = 16 << 10;
/// Maximum size of a job checkpoint, in bytes.
pub const JOB_CHECKPOINT_BYTES_MAX: usize = 256 << 10;
/// Maximum number of open jobs in a realm. One author may use at most half of this limit, of [`JOBS_OPEN_BYTES_MAX`]
/// and of [`JOB_LANES_MAX`].
pub const JOBS_OPEN_MAX: u64 = 2_000_000;
/// Maximum total size of all open jobs' specs, in bytes.
pub const JOBS_OPEN_BYTES_MAX: u64 = 1 << 30;
/// Maximum distinct combinations of author, type and requirements among open jobs. Every claim scans them all.
pub const JOB_LANES_MAX: u64 = 1_024;
/// Jobs that a realm may keep in each terminal state.
pub const JOBS_KEPT_MAX: u64 = 1_000_000;
/// Maximum number of jobs per claim.
pub const CLAIM_JOBS_MAX: u32 = 128;
/// Maximum number of selectors. Applies separately to queue limits, queue pauses and a claim's limits.
pub const JOB_LIMITS_MAX: usize = 64;
/// Maximum number of registered workers. One key may own at most a quarter of them.
pub const WORKERS_MAX: usize = 256;
/// Maximum size of a worker's offer, in bytes.
pub const WORKER_OFFER_BYTES_MAX: usize = 64 << 10;
/// Interval at which a worker refreshes its offer, in microseconds.
pub const WORKER_OFFER_EVERY_US: u64 = 120_000_000;
/// Maximum number of schedules in a realm.
pub const SCHEDULES_MAX: usize = 256;
/// Delay after which a schedule's firing counts as missed, in microseconds.
pub const SCHEDULE_LATE_US_MAX: u64 = 60_000_000;
/// Maximum number of consecutive missed firings that a schedule catches up on.
pub const SCHEDULE_MISSED_MAX: u32 = 1_000;
/// Maximum length of a cron expression, in bytes: enough to list every value of every field.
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
