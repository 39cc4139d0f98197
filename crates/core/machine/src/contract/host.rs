//! The host functions of a contract. They access its own keyspace and capsules, in the scope of its instruction.
//!
//! The sandbox has already checked the lengths, and rejects all writes in a query.

use super::{Contracts, Run, Work, streams::Handles};
use crate::{Context, LogLine, capsules::CallCapsules};
use althing_protocol::{Error, Result, SYS, limits};
use althing_sandbox::{
    self as sandbox, CallContext, Callee, Deadline, Deleted, Export, HostError, HostResult, Level,
    Observed, Order, Page, Pair, Range,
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
    /// The callers on the stack, outermost first.
    pub(super) waiting: Vec<String>,
    pub(super) deadline: Option<Deadline>,
    pub(super) brought: Option<Arc<CallCapsules>>,
    pub(super) handles: Handles,
    pub(super) hops: u32,
    /// Where this step of a migration begins, and where the next one shall.
    cursor: Option<String>,
    pub(super) next_cursor: Option<String>,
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
        let Run { export, waiting, deadline, brought, hops, cursor, .. } = run;
        Self {
            contracts,
            work,
            context,
            call,
            export,
            waiting,
            deadline,
            brought,
            hops,
            handles: Handles::default(),
            cursor: cursor.map(str::to_owned),
            next_cursor: None,
        }
    }

    fn key(&self, key: &[u8]) -> Key {
        Key::new(&self.call.program, key)
    }

    /// A page of the program's own keys.
    fn page(&self, range: state::Range<'_>, limit: usize) -> HostResult<state::Page> {
        let pairs = limit.min(limits::SCAN_PAIRS_MAX);
        let scope = &self.work.scope;
        scope.range(&self.call.program, range, pairs, limits::SCAN_BYTES_MAX).map_err(halt)
    }
}

pub(super) fn halt(error: state::StateError) -> HostError {
    HostError::Halt(sandbox::Halt::new(format!("state: {error}")))
}

impl sandbox::Host for ContractHost {
    fn db_get(&mut self, key: &[u8]) -> HostResult<Option<Arc<[u8]>>> {
        self.work.scope.get(&self.key(key)).map_err(halt)
    }

    fn db_put(&mut self, key: &[u8], value: Arc<[u8]>) -> HostResult<()> {
        let key = self.key(key);
        self.work.scope.put(key, value).map_err(HostError::Refused)
    }

    fn db_delete(&mut self, key: &[u8]) -> HostResult<Option<usize>> {
        let key = self.key(key);
        let value = self.work.scope.get(&key).map_err(halt)?;
        if value.is_some() {
            self.work.scope.delete(key).map_err(HostError::Refused)?;
        }
        Ok(value.map(|value| value.len()))
    }

    fn db_scan(&mut self, range: Range<'_>, order: Order, limit: usize) -> HostResult<Page> {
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

    fn db_delete_prefix(&mut self, prefix: &[u8], limit: usize) -> HostResult<Deleted> {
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
    ) -> HostResult<(Result<Vec<u8>>, u64)> {
        self.work.consult(callee.program);
        self.nested(callee, fuel)
    }

    fn holds(&mut self) -> HostResult<&mut dyn sandbox::Holds> {
        self.work.consult(SYS);
        Ok(self)
    }

    fn streams(&mut self) -> HostResult<&mut dyn sandbox::Streams> {
        self.work.consult(SYS);
        Ok(self)
    }

    fn tables(&mut self) -> HostResult<&mut dyn sandbox::Tables> {
        Ok(self)
    }

    fn later(&mut self) -> HostResult<&mut dyn sandbox::Later> {
        Ok(self)
    }

    fn person(&mut self) -> HostResult<Option<sandbox::Person>> {
        self.note_asks_who();
        Ok(self.calling_person()?)
    }

    fn has_role(&mut self, role: &str) -> HostResult<bool> {
        self.note_asks_who();
        Ok(self.caller_has_role(role)?)
    }

    fn note_asks_who(&mut self) {
        if let Some(consulted) = &mut self.work.consulted {
            consulted.is_personal = true;
        }
    }

    fn cursor(&self) -> Option<&str> {
        self.cursor.as_deref()
    }

    fn continue_at(&mut self, cursor: String) -> HostResult<()> {
        if self.export != Export::Migrate {
            return Err(Error::denied("steps.continue-at: only `migrate` goes on in steps").into());
        }
        if cursor.is_empty() || self.cursor.as_ref() == Some(&cursor) {
            let text =
                "cursor: is empty, or that of this step; give the place that this step has reached";
            return Err(Error::invalid(text).into());
        }
        self.next_cursor = Some(cursor);
        Ok(())
    }

    fn semantics(&self) -> u32 {
        self.context.semantics
    }

    fn context(&self) -> &CallContext {
        &self.call
    }

    fn emit(&mut self, topic: &str, data: &[u8]) -> HostResult<()> {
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
