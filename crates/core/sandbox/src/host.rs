//! The interface that the machine offers a guest during a call.

use crate::fuel;
use althing_protocol::{Error, SEMANTICS};
use std::{any::Any, fmt, sync::Arc};
use wasmtime::component::{ComponentType, Lift, Lower};

/// The result of a host function.
pub type HostResult<T> = Result<T, HostError>;

/// The machine's side of a call. The sandbox checks lengths, the phase and the fuel before it calls the host. The host
/// must limit the totals of a call (bytes written, events).
///
/// A host need not implement functions that its kind of guest cannot import.
pub trait Host: Any + Send {
    /// The value of `key` in the program's keyspace.
    fn db_get(&mut self, _key: &[u8]) -> HostResult<Option<Arc<[u8]>>> {
        not_offered()
    }

    /// Writes `key`.
    fn db_put(&mut self, _key: &[u8], _value: Arc<[u8]>) -> HostResult<()> {
        not_offered()
    }

    /// Deletes `key`. Returns the length of the previous value.
    fn db_delete(&mut self, _key: &[u8]) -> HostResult<Option<usize>> {
        not_offered()
    }

    /// Scans `range` in order, returning at most `limit` pairs and
    /// [`SCAN_BYTES_MAX`](althing_protocol::limits::SCAN_BYTES_MAX) bytes.
    fn db_scan(&mut self, _range: Range<'_>, _order: Order, _limit: usize) -> HostResult<Page> {
        not_offered()
    }

    /// Deletes the first keys under `prefix`, up to `limit` or one scan page. Deletes at least one if any exists and
    /// `limit` is not 0.
    fn db_delete_prefix(&mut self, _prefix: &[u8], _limit: usize) -> HostResult<Deleted> {
        not_offered()
    }

    /// Calls another program, which may use `fuel` at most. Returns the callee's output or error, and the fuel that it
    /// used.
    ///
    /// # Errors
    /// [`HostError`], when the program was not called at all.
    fn call_program(
        &mut self,
        _callee: Callee<'_>,
        _fuel: u64,
    ) -> HostResult<(Result<Vec<u8>, Error>, u64)> {
        not_offered()
    }

    /// The program's holds on capsules.
    fn holds(&mut self) -> HostResult<&mut dyn Holds> {
        not_offered()
    }

    /// The program's readers and writers of capsules.
    fn streams(&mut self) -> HostResult<&mut dyn Streams> {
        not_offered()
    }

    /// The program's tables.
    fn tables(&mut self) -> HostResult<&mut dyn Tables> {
        not_offered()
    }

    /// The program's later work.
    fn later(&mut self) -> HostResult<&mut dyn Later> {
        not_offered()
    }

    /// The person who calls, unless a program does.
    fn person(&mut self) -> HostResult<Option<Person>> {
        not_offered()
    }

    /// Whether the caller is a member of `role`.
    fn has_role(&mut self, _role: &str) -> HostResult<bool> {
        not_offered()
    }

    /// Where this step of a migration begins. `None` in its first step, and outside a migration.
    fn cursor(&self) -> Option<&str> {
        None
    }

    /// Asks for another step of the migration.
    fn continue_at(&mut self, _cursor: String) -> HostResult<()> {
        not_offered()
    }

    /// The semantics version that the call runs under.
    fn semantics(&self) -> u32 {
        SEMANTICS
    }

    /// The caller, the time and the other context of this call.
    fn context(&self) -> &CallContext;

    /// Notes that the guest reads the caller or the author of its context.
    fn note_asks_who(&mut self) {}

    /// Emits an event.
    fn emit(&mut self, _topic: &str, _data: &[u8]) -> HostResult<()> {
        not_offered()
    }

    /// Records a log line. The sandbox bounds the log. Logging cannot fail, and has no effect on the call.
    fn log(&mut self, level: Level, text: &str);

    /// Returns whether host calls should be [traced](Self::observe). Queried once per call, and affects neither the
    /// result nor the cost.
    fn observes(&self) -> bool {
        false
    }

    /// Receives the trace of a completed host call.
    fn observe(&mut self, _: Observed) {}
}

/// A program's tables. Keys, rows, ranges and pages are JSON, as `wit/contract/tables.wit` describes them.
pub trait Tables {
    /// The row with `key`.
    fn get(
        &mut self,
        table: &str,
        key: &str,
        effort: &mut TableEffort,
    ) -> HostResult<Option<String>>;

    /// Adds a row, and returns it.
    fn insert(&mut self, table: &str, row: &str, effort: &mut TableEffort) -> HostResult<String>;

    /// Adds or replaces a row, and returns it.
    fn put(&mut self, table: &str, row: &str, effort: &mut TableEffort) -> HostResult<String>;

    /// Changes some columns of a row, and returns it.
    fn update(
        &mut self,
        table: &str,
        key: &str,
        changes: &str,
        effort: &mut TableEffort,
    ) -> HostResult<String>;

    /// Deletes a row. Returns whether it was there.
    fn delete(&mut self, table: &str, key: &str, effort: &mut TableEffort) -> HostResult<bool>;

    /// A page of the rows in `range`.
    fn page(&mut self, table: &str, range: &str, effort: &mut TableEffort) -> HostResult<String>;
}

/// Counters for the work on a table. Like [`Effort`], they may depend only on the state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TableEffort {
    /// Look-ups and scans.
    pub reads: u64,
    /// Pairs that scans have returned.
    pub scanned: u64,
    /// Keys that were put or deleted.
    pub writes: u64,
    /// Bytes of those keys and their values.
    pub written_bytes: u64,
    /// Bytes of stored rows and declarations that were decoded.
    pub decoded_bytes: u64,
}

impl TableEffort {
    /// The price of this work.
    pub fn fuel(self) -> u64 {
        self.reads * fuel::DB_READ
            + self.scanned * fuel::DB_SCAN_PAIR
            + self.writes * fuel::DB_WRITE
            + self.written_bytes * fuel::WRITE_PER_BYTE
            + self.decoded_bytes * fuel::JSON_PER_BYTE
    }
}

/// A program's later work.
pub trait Later {
    /// Schedules `call` for the time `at_us`.
    fn call(&mut self, call: LaterCall, at_us: u64) -> HostResult<()>;

    /// Dispatches the `job`, given as JSON, and schedules `then` for its end.
    fn job(&mut self, job: &str, then: LaterCall) -> HostResult<()>;

    /// Drops the item `name`. Returns whether it was there.
    fn cancel(&mut self, name: &str) -> HostResult<bool>;
}

/// A call of one of the program's own methods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LaterCall {
    /// The name by which the program can cancel it.
    pub name: String,
    /// The method.
    pub method: String,
    /// The args, as JSON.
    pub args: String,
}

/// The person who calls.
#[derive(Clone, Debug, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct Person {
    /// The person's id.
    pub id: String,
    /// The name for display.
    pub name: String,
}

/// A program's access to capsules, and its holds on them.
pub trait Holds {
    /// Describes `capsule`, which is a path or the id of a capsule that the program holds.
    fn stat(&mut self, capsule: &str, effort: &mut Effort) -> HostResult<CapsuleInfo>;

    /// Acquires a hold on `capsule` for the program.
    fn hold(&mut self, capsule: &str, effort: &mut Effort) -> HostResult<CapsuleInfo>;

    /// Releases one hold on the capsule `id`.
    fn release(&mut self, id: &str, effort: &mut Effort) -> HostResult<()>;
}

/// The readers and writers of one call. The host limits their number. One read or write has at most
/// [`CAPSULE_BLOCK_BYTES_MAX`](crate::limits::CAPSULE_BLOCK_BYTES_MAX) bytes.
pub trait Streams {
    /// Opens a reader at the start of `capsule`.
    fn open(&mut self, capsule: &str, effort: &mut Effort) -> HostResult<u32>;

    /// Reads the next `length` bytes, or fewer at the end of the capsule.
    fn read(&mut self, reader: u32, length: usize, effort: &mut Effort) -> HostResult<Vec<u8>>;

    /// Sets a reader's position without loading any data.
    fn seek(&mut self, reader: u32, offset: u64) -> HostResult<()>;

    /// Closes a reader, or discards a writer.
    fn close(&mut self, handle: u32) -> HostResult<()>;

    /// Creates a writer.
    fn create(&mut self) -> HostResult<u32>;

    /// Appends `bytes`. The storage fuel has already been charged.
    fn write(&mut self, writer: u32, bytes: &[u8]) -> HostResult<()>;

    /// Finishes a writer. The program gets one hold on the new capsule.
    fn finish(&mut self, writer: u32, effort: &mut Effort) -> HostResult<CapsuleInfo>;
}

/// The trace of one host function call, for people who debug a guest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Observed {
    /// The host function's name, e.g. `db.get`.
    pub function: &'static str,
    /// The arguments, truncated if long.
    pub args: Vec<(&'static str, String)>,
    /// The result, truncated if long. Empty if there is none.
    pub result: String,
    /// The fuel charged, including the fuel of a called program.
    pub fuel: u64,
}

/// Parameters for calling another program.
#[derive(Clone, Copy, Debug)]
pub struct Callee<'a> {
    /// The program.
    pub program: &'a str,
    /// The method to call.
    pub method: &'a str,
    /// The arguments.
    pub args: &'a [u8],
    /// Whether to call `query` instead of `apply`.
    pub is_query: bool,
}

/// Capsule metadata exposed to contracts.
#[derive(Clone, Debug, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct CapsuleInfo {
    /// Id of this capsule version, as 64 hexadecimal digits.
    pub id: String,
    /// Content size in bytes.
    pub size: u64,
    /// The number of holds that the program has on the capsule.
    pub holds: u64,
}

/// Counters for a host function's input-dependent work. The host increments them, and the sandbox charges for them even
/// if the call is rejected.
///
/// Fuel use must be deterministic, so the counts may depend only on the state and on earlier steps of this call, never
/// on node-local caches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Effort {
    /// Look-ups in the state beyond the three that the base price covers, like those for policies.
    pub rows: u64,
    /// Bytes of records that the host read, hashed or wrote.
    pub record_bytes: u64,
    /// Bytes of text that the host parsed, like policies.
    pub parsed_bytes: u64,
    /// Chunks that the reader had to load. A reader keeps only the chunk that it loaded last.
    pub chunks: u64,
    /// Plaintext size of the loaded chunks, in bytes.
    pub chunk_bytes: u64,
}

/// The keys of a scan: those that start with `prefix`, between two bounds.
#[derive(Clone, Copy, Debug)]
pub struct Range<'a> {
    /// The prefix of all keys.
    pub prefix: &'a [u8],
    /// The exclusive lower bound.
    pub after: Option<&'a [u8]>,
    /// The exclusive upper bound.
    pub before: Option<&'a [u8]>,
}

/// The direction of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
pub enum Order {
    /// Smallest key first.
    #[component(name = "ascending")]
    Ascending,
    /// Largest key first.
    #[component(name = "descending")]
    Descending,
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ascending => "ascending",
            Self::Descending => "descending",
        })
    }
}

/// The result of deleting keys under a prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deleted {
    /// The number of deleted keys.
    pub keys: usize,
    /// Total size of the deleted keys and values, in bytes.
    pub bytes: usize,
    /// Whether more keys with the prefix remain.
    pub more: bool,
}

/// The direct caller of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    /// The key that signed the instruction or made the query.
    Key([u8; 32]),
    /// Another program.
    Program(String),
}

/// The context of a call, which is the same on every node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallContext {
    /// The direct caller of the program.
    pub caller: Caller,
    /// The key that signed the instruction or made the query.
    pub author: [u8; 32],
    /// Index of the current entry or, in a query, of the last applied one.
    pub index: u64,
    /// The realm's time, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
    /// Seed of this instruction.
    pub seed: [u8; 32],
    /// The program that is called.
    pub program: String,
}

/// A key and its value.
#[derive(Clone, Debug, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct Pair {
    /// The key, without its keyspace.
    pub key: Vec<u8>,
    /// The value.
    pub value: Arc<[u8]>,
}

/// Part of an ordered scan.
#[derive(Clone, Debug, Default, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct Page {
    /// Pairs in the order of the scan.
    pub pairs: Vec<Pair>,
    /// Whether more pairs follow this page.
    pub more: bool,
}

/// The severity of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
pub enum Level {
    /// Details for debugging.
    #[component(name = "debug")]
    Debug,
    /// A normal event.
    #[component(name = "info")]
    Info,
    /// A potential problem.
    #[component(name = "warn")]
    Warn,
    /// Something failed.
    #[component(name = "error")]
    Error,
}

impl Level {
    /// The level's name in the WIT worlds.
    pub fn name(self) -> &'static str {
        match self {
            Self::Debug => "debug",
            Self::Info => "info",
            Self::Warn => "warn",
            Self::Error => "error",
        }
    }
}

/// Why a host function failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum HostError {
    /// A recoverable error, returned to the guest.
    #[error(transparent)]
    Refused(#[from] Error),
    /// A node failure, which aborts the call without an outcome.
    #[error(transparent)]
    Halt(#[from] Halt),
}

/// A node-local failure that aborts a call. It is not the guest's fault and is never recorded as an outcome.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Halt(String);

impl Halt {
    /// A halt for `reason`.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

/// The default for host functions that this kind of guest cannot import.
fn not_offered<T>() -> HostResult<T> {
    Err(Halt::new("a guest reached a host function that its kind is not offered: a defect").into())
}

/// The all-zero context, for guests without a caller.
pub(crate) const EMPTY_CONTEXT: &CallContext = &CallContext {
    caller: Caller::Key([0; 32]),
    author: [0; 32],
    index: 0,
    timestamp_us: 0,
    seed: [0; 32],
    program: String::new(),
};

/// A stub host for trial instantiation, where imports trap, and for placement programs, which have no imports.
pub(crate) struct NoHost;

impl Host for NoHost {
    fn context(&self) -> &CallContext {
        EMPTY_CONTEXT
    }

    fn log(&mut self, _: Level, _: &str) {}
}
