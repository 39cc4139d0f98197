//! `wasi:keyvalue`: each app's private data, sealed and stored in the realm's keys.
//!
//! ```text
//!   any member   host ─> storage ─> layout          linearizable reads
//!                           │ peer service
//!   the leader            writer ─> batch           one transaction at a time for each app
//! ```
//!
//! The nodes sign the writes, so an app needs no grant for its data, and cannot bypass the limits. Its calls here do not
//! count against `calls_per_minute`: the writer already keeps it to one log entry at a time.

mod batch;
mod draft2;
mod host;
pub(crate) mod layout;
mod storage;
mod writer;

pub(crate) use host::{INTERFACES, define, is_imported_by};
pub(crate) use storage::Storage;

/// Maximum length of a bucket's name.
const BUCKET_BYTES_MAX: usize = 256;
/// Maximum length of a key.
const KEY_BYTES_MAX: usize = 1 << 10;
/// Maximum size of a value.
const VALUE_BYTES_MAX: usize = 512 << 10;
/// Maximum number of keys in all buckets of an app.
const STORED_KEYS_MAX: u64 = 100_000;
/// Maximum size of an app's keys and values, as they are stored.
const STORED_BYTES_MAX: u64 = 256 << 20;
/// Maximum keys in one call of `batch`, and the size of a page of `list-keys`.
const CALL_KEYS_MAX: usize = 1_000;
