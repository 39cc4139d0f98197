//! Read-only queries on a view.

use crate::{
    Consulted, Context, Fault, Halt, LogLine, Machine, actor,
    grants::{self, Read, split_role},
    keyspace, programs, sessions,
    sessions::Session,
};
use althing_protocol::{Error, PublicKey, limits, v1};
use althing_sandbox::Deadline;
use althing_state::{Page, Value, View};
use std::ops::Bound;

/// Limits for counting a program's keys, in keys and in bytes read. A view must not be held for long.
const KEYS_COUNTED_MAX: usize = 100_000;
const BYTES_COUNTED_MAX: usize = 64 << 20;

/// The result of a contract query.
#[derive(Debug)]
pub struct Queried {
    /// The contract's output or error.
    pub output: Result<Vec<u8>, Error>,
    /// The fuel used.
    pub fuel: u64,
    /// Its log output. After an error, this includes the traceback.
    pub lines: Vec<LogLine>,
    /// What the output depends on.
    pub consulted: Consulted,
}

impl Machine {
    /// The stored value of a key of `sys`; [`decode_pair`] reads it.
    pub fn kv_get(&self, view: &View, key: &[u8]) -> Result<Option<Value>, Halt> {
        Ok(view.get(&keyspace::kv(key))?)
    }

    /// Keys of `sys` under `prefix`, after `after`, in order.
    pub fn kv_list(
        &self,
        view: &View,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Page, Halt> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let pairs = limit.min(limits::SCAN_PAIRS_MAX);
        Ok(view.scan(althing_protocol::SYS, start, prefix, pairs, limits::SCAN_BYTES_MAX)?)
    }

    /// All programs, by id.
    pub fn programs(&self, view: &View) -> Result<Vec<v1::ProgramInfo>, Halt> {
        programs::list(view)
    }

    /// All grants with their ids.
    pub fn grant_list(&self, view: &View) -> Result<Vec<(u64, v1::Grant)>, Halt> {
        grants::list(view)
    }

    /// All roles with their member keys.
    pub fn role_list(&self, view: &View) -> Result<Vec<(String, PublicKey)>, Halt> {
        let pairs = view.pairs(keyspace::ROLE, b"", limits::GRANTS_MAX + 1)?;
        pairs.iter().map(|(key, _)| split_role(key)).collect()
    }

    /// The sequence number of the author's next `session_open` in session 0, and the author's open sessions.
    pub fn session_list(
        &self,
        view: &View,
        author: &PublicKey,
    ) -> Result<(u64, Vec<Session>), Halt> {
        let zero = sessions::find(view, author, 0)?.unwrap_or_default();
        Ok((zero.highest + 1, sessions::list(view, author)?))
    }

    /// Runs a contract's read-only `query`, which must finish before `deadline`.
    ///
    /// # Errors
    /// `not-found` for an unknown program, or a halt.
    pub fn query(
        &self,
        view: View,
        caller: PublicKey,
        program: &str,
        method: &str,
        args: &[u8],
        deadline: Deadline,
    ) -> Result<Queried, Fault> {
        let context = Context {
            semantics: self.grants(&view)?.semantics(),
            author: caller,
            signer: caller,
            index: view.applied().index,
            position: 0,
            timestamp_us: view.applied().timestamp_us,
            // A query runs on one node and has no entry, so it gets no randomness.
            seed: [0; 32],
        };
        let index = context.index;
        let (work, finished) =
            self.contracts.query(view, context, program, method, args, deadline)?;
        let lines = work.logs.into_lines(index, program);
        let consulted = work.consulted.unwrap_or_default();
        Ok(Queried { output: finished.output, fuel: finished.fuel_used, lines, consulted })
    }

    /// The record of a program, if the program exists.
    pub fn program(&self, view: &View, program: &str) -> Result<Option<v1::ProgramInfo>, Halt> {
        programs::find(view, program)
    }

    /// Counts a program's keys up to a limit. Also returns whether uncounted keys remain.
    pub fn program_keys(&self, view: &View, program: &str) -> Result<(u64, bool), Halt> {
        let mut keys = 0;
        let mut bytes = 0;
        let mut last = None::<Vec<u8>>;
        loop {
            let start = last.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
            let pairs = limits::SCAN_PAIRS_MAX;
            let size = limits::SCAN_BYTES_MAX;
            let page = view.scan(program, start, b"", pairs, size)?;
            keys += page.pairs.len();
            bytes += page.pairs.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>();
            last = page.pairs.into_iter().last().map(|(key, _)| key);
            if !page.more || keys >= KEYS_COUNTED_MAX || bytes >= BYTES_COUNTED_MAX {
                return Ok((keys as u64, page.more));
            }
        }
    }

    /// Returns the active images and upgrade targets in `view`, which the next entry may call.
    pub fn images_to_run(&self, view: &View) -> Result<Vec<Vec<u8>>, Halt> {
        let mut images = Vec::new();
        for info in programs::list(view)? {
            images.extend(upgrading_to(view, &info)?);
            images.extend(info.active.map(|image| image.image));
        }
        Ok(images)
    }

    /// Returns all images referenced in `view`: active, staged, upgrade targets and rollback versions.
    pub fn images_in_use(&self, view: &View) -> Result<Vec<Vec<u8>>, Halt> {
        let mut images = Vec::new();
        for info in programs::list(view)? {
            images.extend(upgrading_to(view, &info)?);
            let kept = [info.active, info.staged].into_iter().flatten().chain(info.versions);
            images.extend(kept.map(|image| image.image));
        }
        Ok(images)
    }
}

/// The image that an upgrade of the program leads to.
fn upgrading_to(view: &View, info: &v1::ProgramInfo) -> Result<Option<Vec<u8>>, Halt> {
    match &info.upgrade {
        Some(upgrade) => Ok(upgrade.image.as_ref().map(|image| image.image.clone())),
        None => actor::upgrading_to(view, info),
    }
}
