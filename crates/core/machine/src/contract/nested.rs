//! Calls from one program to another within the same scope.
//!
//! The calling program needs the grant; the author's grants do not count. If the callee fails, its writes and events
//! are undone, but its log lines stay and its fuel is spent. Reentry is refused, so no program sees the half-done state
//! of a running program.

use super::{Run, host::ContractHost};
use crate::{Context, Halt, Subject, natives, programs};
use althing_protocol::{Error, Result, entry_seed, limits, v1};
use althing_sandbox::{self as sandbox, Callee, Caller, Export, HostError};
use std::sync::Arc;

impl From<Halt> for HostError {
    fn from(halt: Halt) -> Self {
        Self::Halt(sandbox::Halt::new(halt.to_string()))
    }
}

impl ContractHost {
    /// Calls `callee`. `fuel` limits the callee together with its nested calls. Returns the result and the fuel used.
    ///
    /// # Errors
    /// A refusal before the callee starts, or a halt.
    pub(super) fn nested(
        &mut self,
        callee: Callee<'_>,
        fuel: u64,
    ) -> Result<(Result<Vec<u8>>, u64), HostError> {
        let (image, grant) = self.admit(&callee)?;
        let compiled = self.contracts.compiled(&image)?;
        let start = compiled.nested_start_fuel();
        let Some(fuel_max) = fuel.checked_sub(start) else {
            let text =
                format!("program {}: the fuel left does not reach to start it", callee.program);
            return Ok((Err(Error::exhausted(text)), fuel));
        };
        self.work.nested += 1;
        let run = Run {
            export: if callee.is_query { Export::Query } else { Export::Apply },
            caller: Caller::Program(self.call.program.clone()),
            waiting: self.chain().map(str::to_owned).collect(),
            fuel_max,
            deadline: self.deadline,
            brought: self.brought.clone(),
            hops: self.hops,
            ..Run::new(callee.program, callee.method, callee.args, &self.context, &image, &compiled)
        };
        let context = Context { seed: self.nested_seed(), ..self.context.clone() };

        let savepoint = self.work.scope.savepoint();
        let events = self.work.events.mark();
        let outer = self.work.trace.as_mut().map(|trace| trace.enter());
        let contracts = Arc::clone(&self.contracts);
        let (work, finished) = contracts.run(self.work.lend(), context, run)?;
        self.work = work;
        if let (Some(trace), Some(outer)) = (&mut self.work.trace, outer) {
            trace.leave(outer, grant);
        }
        match &finished.output {
            Ok(_) => self.work.scope.release(savepoint),
            Err(_) => {
                self.work.scope.rollback(savepoint);
                self.work.events.rewind(events);
            }
        }
        Ok((finished.output, start.saturating_add(finished.fuel_used)))
    }

    /// The call stack, from the outermost program to this one.
    fn chain(&self) -> impl Iterator<Item = &str> {
        self.waiting.iter().map(String::as_str).chain([self.call.program.as_str()])
    }

    /// Runs an instruction's checks with a program as the author. Returns the callee's image, and the grant that allows
    /// the call.
    fn admit(&self, callee: &Callee<'_>) -> Result<(v1::ImageInfo, v1::Grant), HostError> {
        let program = callee.program;
        if self.export == Export::Migrate && !callee.is_query {
            let text = format!(
                "call of {program} in a migration: it changes its own program only; use \
                 `programs.query`, or call it from `apply` later"
            );
            return Err(Error::denied(text).into());
        }
        if natives::PROGRAMS.contains(&program) {
            return Err(Error::invalid(format!(
                "program {program}: is part of the node, and takes instructions from authors only; \
                 programs call contracts"
            ))
            .into());
        }
        let needs = programs::call_need(program, callee.method)?;
        if self.chain().any(|running| running == program) {
            let chain: Vec<&str> = self.chain().collect();
            return Err(Error::conflict(format!(
                "program {program}: runs already, and cannot be entered again before it ends: {} -> \
                 {program}",
                chain.join(" -> ")
            ))
            .into());
        }
        if self.waiting.len() >= limits::CALL_DEPTH_MAX as usize {
            return Err(Error::exhausted(format!(
                "program {program}: {} calls are nested already, which is the limit",
                limits::CALL_DEPTH_MAX
            ))
            .into());
        }
        let scope = &self.work.scope;
        let table = self.contracts.grants.get(scope)?;
        let subject = Subject::Program(&self.call.program);
        let now_us = self.context.timestamp_us;
        let mut granted = None;
        for need in &needs {
            granted = Some(table.granting(subject, need, now_us)?.clone());
        }
        Ok((programs::contract(scope, program)??, granted.unwrap_or_default()))
    }

    /// Each nested call in an entry has its own seed. A query outside an entry keeps its zero seed at every depth.
    fn nested_seed(&self) -> [u8; 32] {
        match self.deadline {
            Some(_) => self.context.seed,
            None => entry_seed(&self.context.seed, self.context.index, self.work.nested),
        }
    }
}
