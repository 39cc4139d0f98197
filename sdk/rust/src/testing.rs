//! Helpers for native tests with `cargo test`: an in-memory realm for contracts, and a [`Stage`] for actors.
//!
//! The realm enforces the rules that a contract can observe: key and value limits, read-only queries, rollback of
//! failed calls, and calls between programs. It does not meter fuel or memory, and grants everything except
//! [`Capsules`].

mod capsules;
pub(crate) mod later;
pub(crate) mod people;
mod stage;
pub(crate) mod steps;
pub(crate) mod tables;

pub use capsules::Capsules;
pub use stage::{Letter, Sent, Stage};

use crate::{Contract, Migrate, log::Level, people::Person};
use serde_json::Value;
use std::{cell::RefCell, collections::BTreeMap};

/// The caller and time of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    /// The key that signs the instruction or makes the query.
    pub author: [u8; 32],
    /// The calling program, or `None` if the author calls directly.
    pub caller: Option<String>,
    /// The entry index, incremented by each [`Realm::apply`].
    pub index: u64,
    /// The realm's time.
    pub timestamp_us: u64,
    /// The seed of the instruction.
    pub seed: [u8; 32],
    /// The program's id.
    pub program: String,
}

impl Default for Context {
    fn default() -> Self {
        Self {
            author: [1; 32],
            caller: None,
            index: 0,
            timestamp_us: 1_700_000_000_000_000,
            seed: [2; 32],
            program: "test".into(),
        }
    }
}

/// A keyspace.
pub type Db = BTreeMap<Vec<u8>, Vec<u8>>;

/// An in-memory realm: a keyspace, and the events and logs of its calls.
#[derive(Clone, Debug, Default)]
pub struct Realm {
    /// The keyspace of the program under test.
    pub db: Db,
    /// The context of the next call.
    pub context: Context,
    /// Topics and data of all events so far.
    pub events: Vec<(String, Vec<u8>)>,
    /// All lines logged so far.
    pub logs: Vec<(Level, String)>,
    /// The files of the realm.
    pub capsules: Capsules,
    /// The code and data with which the last call or query was refused.
    pub refusal: Option<(String, Value)>,
    kept: Kept,
    /// Those who have signed in, with their roles, by key.
    people: BTreeMap<[u8; 32], (Person, Vec<String>)>,
    cursors: steps::Cursors,
    mode: Mode,
    /// Whether the running call is a part of an instruction or a migration.
    is_entry: bool,
    others: BTreeMap<String, Other>,
    /// The stack of calling programs, outermost first.
    waiting: Vec<String>,
}

/// What the node keeps for the programs, besides their keyspaces.
#[derive(Clone, Debug, Default)]
struct Kept {
    tables: tables::Tables,
    later: later::Items,
}

/// The kind of the running call.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Mode {
    #[default]
    Apply,
    Query,
    Migrate,
}

type Entry = fn(&str, &[u8]) -> Result<Vec<u8>, String>;

/// A program that the one under test may call.
#[derive(Clone, Debug)]
struct Other {
    db: Db,
    apply: Entry,
    query: Entry,
}

thread_local! {
    /// The test realm active on this thread.
    static CURRENT: RefCell<Option<Realm>> = const { RefCell::new(None) };
}

impl Realm {
    /// Creates an empty realm.
    pub fn new() -> Self {
        Self::default()
    }

    /// Runs an instruction with JSON args; its output is JSON too.
    ///
    /// # Errors
    /// The contract's error message. All changes except logs are rolled back.
    ///
    /// # Panics
    /// When the output is not JSON.
    pub fn apply<C: Contract>(&mut self, method: &str, args: &str) -> Result<Value, String> {
        self.context.index += 1;
        self.declare::<C>();
        let output =
            self.all_or_nothing(Mode::Apply, || crate::__apply::<C>(method, args.as_bytes()));
        self.conclude(output)
    }

    /// Like [`Self::apply`], but declares `capsules` by path or id. This is required to open them or to create new
    /// capsules.
    ///
    /// # Errors
    /// As [`Self::apply`], and if one of the capsules does not exist.
    pub fn apply_with<C: Contract>(
        &mut self,
        method: &str,
        args: &str,
        capsules: &[&str],
    ) -> Result<Value, String> {
        self.capsules.named = Some(self.capsules.ids(capsules)?);
        let output = self.apply::<C>(method, args);
        self.capsules.named = None;
        output
    }

    /// Runs the contract's migration from `from_version`, with all its steps. If it has tables, call
    /// [`declare`](Self::declare) first.
    ///
    /// # Errors
    /// The contract's error message. All changes except logs are rolled back.
    pub fn migrate<C: Migrate>(&mut self, from_version: &str) -> Result<(), String> {
        self.context.index += 1;
        self.all_or_nothing(Mode::Migrate, || {
            steps::run_all(|| crate::__migrate::<C>(from_version))
        })
    }

    /// Takes over the tables of `C`, as each of its calls and queries does.
    pub fn declare<C: Contract>(&mut self) {
        self.kept.tables.declare(&self.context.program, C::TABLES);
    }

    /// The rows of one of the contract's tables, by key.
    ///
    /// # Panics
    /// If no call has declared it.
    pub fn rows(&self, table: &str) -> Vec<Value> {
        let rows = self.kept.tables.rows(&self.context.program, table);
        rows.unwrap_or_else(|| panic!("table {table}: is not declared"))
    }

    fn conclude(&mut self, output: Result<Vec<u8>, String>) -> Result<Value, String> {
        self.refusal = None;
        output.map(json).map_err(|text| {
            let message;
            (message, self.refusal) = split_refusal(&text);
            message.to_owned()
        })
    }

    fn all_or_nothing<T>(
        &mut self,
        mode: Mode,
        call: impl FnOnce() -> Result<T, String>,
    ) -> Result<T, String> {
        let before = (self.db.clone(), self.others.clone(), self.events.clone(), self.kept.clone());
        let holds = self.capsules.holds.clone();
        let output = self.enter(mode, call);
        if output.is_err() {
            (self.db, self.others, self.events, self.kept) = before;
            self.capsules.holds = holds;
        }
        output
    }

    /// Registers `C` as `id`, with an empty keyspace, so that the program under test can call it.
    pub fn register<C: Contract>(&mut self, id: &str) {
        let (apply, query): (Entry, Entry) = (crate::__apply::<C>, crate::__query::<C>);
        self.kept.tables.declare(id, C::TABLES);
        self.others.insert(id.to_owned(), Other { db: Db::new(), apply, query });
    }

    /// The keyspace of a program that was registered.
    ///
    /// # Panics
    /// If `id` is not registered.
    pub fn db_of(&mut self, id: &str) -> &mut Db {
        match self.others.get_mut(id) {
            Some(other) => &mut other.db,
            None => panic!("program {id}: register it first"),
        }
    }

    /// Runs a query with JSON args, and returns its JSON output.
    ///
    /// # Errors
    /// The contract's error message.
    ///
    /// # Panics
    /// When the output is not JSON.
    pub fn query<C: Contract>(&mut self, method: &str, args: &str) -> Result<Value, String> {
        self.declare::<C>();
        let output = self.enter(Mode::Query, || crate::__query::<C>(method, args.as_bytes()));
        self.conclude(output)
    }

    /// Runs `call` with this realm as the host of the thread.
    fn enter<T>(&mut self, mode: Mode, call: impl FnOnce() -> T) -> T {
        self.mode = mode;
        self.is_entry = mode != Mode::Query;
        self.capsules.handles = Default::default();
        CURRENT.with_borrow_mut(|current| {
            assert!(current.is_none(), "a call inside a call");
            *current = Some(std::mem::take(self));
        });
        let output = call();
        CURRENT.with_borrow_mut(|current| *self = current.take().unwrap_or_default());
        output
    }
}

#[allow(clippy::expect_used)]
fn json(output: Vec<u8>) -> Value {
    serde_json::from_slice(&output).expect("the output is JSON")
}

/// Takes the code and data off the end of a contract's error, as the node does.
fn split_refusal(text: &str) -> (&str, Option<(String, Value)>) {
    match Vec::from_iter(text.rsplitn(3, '\0'))[..] {
        [data, code, message] => (message, Some((code.into(), data.parse().unwrap_or_default()))),
        _ => (text, None),
    }
}

pub(crate) mod host {
    pub(crate) use super::{capsules::host as capsules, later, people, steps, tables};

    use super::{CURRENT, Context, Mode, Realm, split_refusal};
    use crate::{
        Error, Kind, Result,
        context::Caller,
        db::{Deleted, Range},
        host::Page,
        log::Level,
    };
    use ed25519_zebra::{Signature, VerificationKey};
    use sha2::Digest;
    use std::mem;

    const KEY_BYTES_MAX: usize = 4 << 10;
    const VALUE_BYTES_MAX: usize = 1 << 20;
    const SCAN_PAIRS_MAX: u32 = 1_000;
    const DELETE_PREFIX_KEYS_MAX: u32 = 10_000;
    const CALL_DEPTH_MAX: usize = 8;

    #[allow(clippy::expect_used)]
    pub(super) fn with<T>(run: impl FnOnce(&mut Realm) -> T) -> T {
        CURRENT.with_borrow_mut(|current| {
            run(current.as_mut().expect("called through `testing::Realm` or `testing::Stage`"))
        })
    }

    fn check(what: &str, bytes: &[u8], max: usize) -> Result<()> {
        if bytes.len() <= max {
            return Ok(());
        }
        let text = format!("{what}: {} bytes, the limit is {max}", bytes.len());
        Err(Error::of(Kind::Invalid, text))
    }

    fn check_key(key: &[u8]) -> Result<()> {
        if key.is_empty() {
            return Err(Error::of(Kind::Invalid, "key: empty; a key has at least one byte"));
        }
        check("key", key, KEY_BYTES_MAX)
    }

    pub(super) fn check_writes(realm: &Realm) -> Result<()> {
        if realm.mode == Mode::Query {
            return Err(Error::of(Kind::Denied, "a query cannot change anything"));
        }
        Ok(())
    }

    pub(crate) fn db_get(key: &[u8]) -> Result<Option<Vec<u8>>> {
        check_key(key)?;
        Ok(with(|realm| realm.db.get(key).cloned()))
    }

    pub(crate) fn db_put(key: &[u8], value: &[u8]) -> Result<()> {
        with(|realm| {
            check_writes(realm)?;
            check_key(key)?;
            check("value", value, VALUE_BYTES_MAX)?;
            realm.db.insert(key.to_vec(), value.to_vec());
            Ok(())
        })
    }

    pub(crate) fn db_delete(key: &[u8]) -> Result<bool> {
        with(|realm| {
            check_writes(realm)?;
            check_key(key)?;
            Ok(realm.db.remove(key).is_some())
        })
    }

    pub(crate) fn db_delete_prefix(prefix: &[u8], limit: u32) -> Result<Deleted> {
        with(|realm| {
            check_writes(realm)?;
            check("prefix", prefix, KEY_BYTES_MAX)?;
            let limit = limit.min(DELETE_PREFIX_KEYS_MAX);
            let mut keys = realm.db.keys().filter(|key| key.starts_with(prefix)).cloned();
            let first: Vec<_> = keys.by_ref().take(limit as usize).collect();
            let more = keys.next().is_some();
            for key in &first {
                realm.db.remove(key);
            }
            Ok(Deleted { keys: first.len() as u32, more })
        })
    }

    pub(crate) fn db_scan(range: &Range, limit: u32) -> Result<Page> {
        let Range { prefix, after, before, is_descending } = range;
        check("prefix", prefix, KEY_BYTES_MAX)?;
        let limit = limit.min(SCAN_PAIRS_MAX) as usize;
        with(|realm| {
            let is_inside = |key: &Vec<u8>| {
                key.starts_with(prefix)
                    && after.as_ref().is_none_or(|after| key > after)
                    && before.as_ref().is_none_or(|before| key < before)
            };
            let found = realm.db.iter().filter(|(key, _)| is_inside(key));
            let mut found: Vec<_> = found.map(|(k, v)| (k.clone(), v.clone())).collect();
            if *is_descending {
                found.reverse();
            }
            let more = found.len() > limit;
            found.truncate(limit);
            Ok((found, more))
        })
    }

    /// Runs a registered program in the realm of this thread.
    pub(crate) fn call_program(
        program: &str,
        method: &str,
        args: &[u8],
        is_query: bool,
    ) -> Result<Vec<u8>> {
        let mode = if is_query { Mode::Query } else { Mode::Apply };
        // Save the state to restore if the callee fails, and the caller's own state.
        let (run, before, own) = with(|realm| {
            check_call(realm, program, mode)?;
            let before = (
                realm.others.clone(),
                realm.events.len(),
                realm.capsules.holds.clone(),
                realm.kept.clone(),
            );
            let Some(other) = realm.others.get_mut(program) else {
                let text = format!("program {program}: not registered in this test realm");
                return Err(Error::of(Kind::NotFound, text));
            };
            let run = if is_query { other.query } else { other.apply };
            let db = mem::replace(&mut realm.db, mem::take(&mut other.db));
            let caller = mem::replace(&mut realm.context.program, program.to_owned());
            let callers_caller = realm.context.caller.replace(caller.clone());
            realm.waiting.push(caller.clone());
            let callers_mode = mem::replace(&mut realm.mode, mode);
            let handles = mem::take(&mut realm.capsules.handles);
            Ok((run, before, (db, caller, callers_caller, callers_mode, handles)))
        })?;
        let output = run(method, args);
        with(|realm| {
            let db;
            let Realm { context, mode, capsules, .. } = realm;
            (db, context.program, context.caller, *mode, capsules.handles) = own;
            let callee_db = mem::replace(&mut realm.db, db);
            realm.waiting.pop();
            let (others, events, holds, kept) = before;
            match &output {
                Ok(_) => {
                    if let Some(other) = realm.others.get_mut(program) {
                        other.db = callee_db;
                    }
                }
                Err(_) => {
                    (realm.others, realm.kept) = (others, kept);
                    realm.events.truncate(events);
                    realm.capsules.holds = holds;
                }
            }
        });
        output.map_err(|text| {
            Error::of(Kind::GuestFailed, format!("{program}: {}", split_refusal(&text).0))
        })
    }

    fn check_call(realm: &Realm, program: &str, mode: Mode) -> Result<()> {
        if mode == Mode::Apply && realm.mode != Mode::Apply {
            let text = format!("call of {program}: queries and migrations may only query");
            return Err(Error::of(Kind::Denied, text));
        }
        if realm.context.program == program || realm.waiting.iter().any(|id| id == program) {
            let text = format!("program {program}: runs already, and cannot be entered again");
            return Err(Error::of(Kind::Conflict, text));
        }
        if realm.waiting.len() >= CALL_DEPTH_MAX {
            let text = format!("program {program}: {CALL_DEPTH_MAX} calls are nested already");
            return Err(Error::of(Kind::Exhausted, text));
        }
        Ok(())
    }

    pub(crate) fn blake3(data: &[u8]) -> [u8; 32] {
        blake3::hash(data).into()
    }

    pub(crate) fn sha256(data: &[u8]) -> [u8; 32] {
        sha2::Sha256::digest(data).into()
    }

    pub(crate) fn verify(key: &[u8], message: &[u8], signature: &[u8]) -> bool {
        let (key, signature) = (VerificationKey::try_from(key), Signature::try_from(signature));
        matches!((key, signature), (Ok(key), Ok(signature)) if key.verify(&signature, message).is_ok())
    }

    fn context<T>(read: impl FnOnce(&Context) -> T) -> T {
        with(|realm| read(&realm.context))
    }

    pub(crate) fn caller() -> Caller {
        context(|context| match &context.caller {
            Some(program) => Caller::Program(program.clone()),
            None => Caller::Key(context.author),
        })
    }

    pub(crate) fn author() -> [u8; 32] {
        context(|context| context.author)
    }

    pub(crate) fn index() -> u64 {
        context(|context| context.index)
    }

    pub(crate) fn timestamp_us() -> u64 {
        context(|context| context.timestamp_us)
    }

    pub(crate) fn seed() -> [u8; 32] {
        context(|context| context.seed)
    }

    pub(crate) fn program() -> String {
        context(|context| context.program.clone())
    }

    pub(crate) fn emit(topic: &str, data: &[u8]) -> Result<()> {
        with(|realm| {
            check_writes(realm)?;
            realm.events.push((topic.to_owned(), data.to_vec()));
            Ok(())
        })
    }

    pub(crate) fn log(level: Level, text: &str) {
        #[cfg(feature = "extension")]
        if crate::extension::testing::log(level, text) {
            return;
        }
        if !super::stage::log(text)
            && !crate::plugin::testing::log(level, text)
            && !crate::task::testing::log(text)
        {
            with(|realm| realm.logs.push((level, text.to_owned())));
        }
    }

    pub(crate) fn send(actor: &str, message: &str) {
        super::stage::send(actor, message);
    }

    /// Does nothing, because the test runner already reports panics.
    pub(crate) fn enter_contract() {}
}
