//! The host functions of a contract. They reach its own keyspace and capsules, in the scope of its instruction.
//!
//! The sandbox has checked the lengths before, and refuses each change in a query.

use super::{Contracts, Run, Work, streams::Streams};
use crate::{Context, LogLine, capsules::Brought};
use althing_protocol::{Result, limits};
use althing_sandbox::{
    self as sandbox, CallContext, Callee, CapsuleInfo, Deadline, Deleted, Effort, Export,
    HostError, Level, Observed, Order, Page, Pair, Range,
};
use althing_state::{self as state, Key};
use std::{ops::Bound, sync::Arc};

/// The host of one running program.
pub(super) struct ContractHost {
    pub(super) contracts: Arc<Contracts>,
    pub(super) work: Work,
    pub(super) context: Context,
    pub(super) call: CallContext,
    pub(super) export: Export,
    /// Programs that wait for this one, the outermost first.
    pub(super) waiting: Vec<String>,
    pub(super) deadline: Option<Deadline>,
    pub(super) brought: Option<Arc<Brought>>,
    pub(super) streams: Streams,
}

impl ContractHost {
    pub(super) fn new(
        contracts: Arc<Contracts>,
        work: Work,
        context: Context,
        run: Run<'_>,
    ) -> Self {
        let call = CallContext {
            caller: run.caller,
            author: context.author.0,
            index: context.index,
            timestamp_us: context.timestamp_us,
            seed: context.seed,
            program: run.program.to_owned(),
        };
        let Run { export, waiting, deadline, brought, .. } = run;
        let streams = Streams::default();
        Self { contracts, work, context, call, export, waiting, deadline, brought, streams }
    }

    fn key(&self, key: &[u8]) -> Key {
        Key::new(&self.call.program, key)
    }

    /// A page of the program's own keys.
    fn page(&self, range: state::Range<'_>, limit: usize) -> Result<state::Page, HostError> {
        let pairs = limit.min(limits::SCAN_PAIRS_MAX);
        let scope = &self.work.scope;
        scope.range(&self.call.program, range, pairs, limits::SCAN_BYTES_MAX).map_err(halt)
    }
}

pub(super) fn halt(error: state::StateError) -> HostError {
    HostError::Halt(sandbox::Halt::new(format!("state: {error}")))
}

impl sandbox::Host for ContractHost {
    fn db_get(&mut self, key: &[u8]) -> Result<Option<Arc<[u8]>>, HostError> {
        self.work.scope.get(&self.key(key)).map_err(halt)
    }

    fn db_put(&mut self, key: &[u8], value: Arc<[u8]>) -> Result<(), HostError> {
        let key = self.key(key);
        self.work.scope.put(key, value).map_err(HostError::Refused)
    }

    fn db_delete(&mut self, key: &[u8]) -> Result<Option<usize>, HostError> {
        let key = self.key(key);
        let value = self.work.scope.get(&key).map_err(halt)?;
        if value.is_some() {
            self.work.scope.delete(key).map_err(HostError::Refused)?;
        }
        Ok(value.map(|value| value.len()))
    }

    fn db_scan(&mut self, range: Range<'_>, order: Order, limit: usize) -> Result<Page, HostError> {
        let range = state::Range {
            prefix: range.prefix,
            start: range.after.map_or(Bound::Unbounded, Bound::Excluded),
            end: range.before.map_or(Bound::Unbounded, Bound::Excluded),
            order: match order {
                Order::Ascending => state::Order::Ascending,
                Order::Descending => state::Order::Descending,
            },
        };
        let page = self.page(range, limit)?;
        let pairs = page.pairs.into_iter().map(|(key, value)| Pair { key, value });
        Ok(Page { pairs: pairs.collect(), more: page.more })
    }

    fn db_delete_prefix(&mut self, prefix: &[u8], limit: usize) -> Result<Deleted, HostError> {
        let page = self.page(state::Range::of_prefix(prefix), limit)?;
        let bytes = page.pairs.iter().map(|(key, value)| key.len() + value.len()).sum();
        for (key, _) in &page.pairs {
            let key = self.key(key);
            self.work.scope.delete(key).map_err(HostError::Refused)?;
        }
        Ok(Deleted { keys: page.pairs.len(), bytes, more: page.more })
    }

    fn call_program(
        &mut self,
        callee: Callee<'_>,
        fuel: u64,
    ) -> Result<(Result<Vec<u8>>, u64), HostError> {
        self.nested(callee, fuel)
    }

    fn capsule_stat(&mut self, name: &str, effort: &mut Effort) -> Result<CapsuleInfo, HostError> {
        Ok(self.stat(name, effort)?)
    }

    fn capsule_hold(&mut self, name: &str, effort: &mut Effort) -> Result<CapsuleInfo, HostError> {
        let capsule = self.reach(name, effort)?;
        Ok(self.hold(&capsule, effort)?)
    }

    fn capsule_release(&mut self, id: &str, effort: &mut Effort) -> Result<(), HostError> {
        Ok(self.release(id, effort)?)
    }

    fn capsule_open(&mut self, name: &str, effort: &mut Effort) -> Result<u32, HostError> {
        Ok(self.open(name, effort)?)
    }

    fn capsule_read(
        &mut self,
        reader: u32,
        length: usize,
        effort: &mut Effort,
    ) -> Result<Vec<u8>, HostError> {
        Ok(self.read(reader, length, effort)?)
    }

    fn capsule_seek(&mut self, reader: u32, offset: u64) -> Result<(), HostError> {
        Ok(self.streams.seek(reader, offset)?)
    }

    fn capsule_close(&mut self, handle: u32) -> Result<(), HostError> {
        Ok(self.streams.close(handle)?)
    }

    fn capsule_create(&mut self) -> Result<u32, HostError> {
        Ok(self.create()?)
    }

    fn capsule_write(&mut self, writer: u32, bytes: &[u8]) -> Result<(), HostError> {
        Ok(self.streams.write(writer, bytes)?)
    }

    fn capsule_finish(
        &mut self,
        writer: u32,
        effort: &mut Effort,
    ) -> Result<CapsuleInfo, HostError> {
        Ok(self.finish(writer, effort)?)
    }

    fn context(&self) -> &CallContext {
        &self.call
    }

    fn emit(&mut self, topic: &str, data: &[u8]) -> Result<(), HostError> {
        self.work.events.emit(&self.call.program, topic, data).map_err(HostError::Refused)
    }

    fn log(&mut self, level: Level, text: &str) {
        self.work.logs.add(LogLine {
            index: self.call.index,
            program: self.call.program.clone(),
            actor: None,
            level: level.name(),
            text: text.to_owned(),
        });
    }

    fn observes(&self) -> bool {
        self.work.trace.is_some()
    }

    fn observe(&mut self, observed: Observed) {
        if let Some(trace) = &mut self.work.trace {
            trace.add(observed);
        }
    }
}
