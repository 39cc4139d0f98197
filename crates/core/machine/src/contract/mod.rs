//! Runs contracts, which are WASM programs. An instruction's [`Work`] moves into the sandbox, from caller to callee,
//! and back.

mod capsules;
mod host;
mod later;
mod nested;
mod people;
mod streams;
mod tables;

use crate::{
    Consulted, Contents, Context, Fault, Halt, Images,
    actor::TopicCache,
    capsules::CallCapsules,
    context::{Events, Logs},
    explain::Trace,
    grants::GrantCache,
    native, natives, programs,
};
use althing_protocol::{Error, Hash, Result, limits, tables::DECLARATIONS, v1};
use althing_sandbox::{self as sandbox, Call, Caller, Deadline, Export, Finished};
use althing_state::{Scope, View};
use host::ContractHost;
use std::{mem, sync::Arc};

/// The images and caches that all running contracts share.
pub(crate) struct Contracts {
    pub(crate) images: Arc<dyn Images>,
    contents: Option<Arc<dyn Contents>>,
    pub(crate) grants: GrantCache,
    pub(crate) topics: TopicCache,
}

/// The writes, events and log lines of an instruction so far.
pub(crate) struct Work {
    pub(crate) scope: Scope,
    pub(crate) events: Events,
    pub(crate) logs: Logs,
    /// The number of nested calls so far.
    pub(crate) nested: u32,
    /// Set only when the run is being explained.
    pub(crate) trace: Option<Box<Trace>>,
    /// Set only for a query outside an entry.
    pub(crate) consulted: Option<Consulted>,
}

impl Work {
    pub(crate) fn new(scope: Scope) -> Self {
        Self {
            scope,
            events: Events::default(),
            logs: Logs::default(),
            nested: 0,
            trace: None,
            consulted: None,
        }
    }

    fn consult(&mut self, source: &str) {
        if let Some(consulted) = &mut self.consulted {
            consulted.add(source);
        }
    }

    /// Moves the work out for a callee. The caller must put the callee's returned work back.
    fn lend(&mut self) -> Self {
        let empty = Self::new(Scope::new(self.scope.view().clone()));
        mem::replace(self, empty)
    }
}

struct Run<'a> {
    program: &'a str,
    image: &'a v1::ImageInfo,
    compiled: &'a sandbox::Image,
    export: Export,
    method: &'a str,
    args: &'a [u8],
    caller: Caller,
    /// The callers on the stack, outermost first.
    waiting: Vec<String>,
    /// A fuel limit that applies in addition to the manifest's.
    fuel_max: u64,
    /// Set only for a query outside an entry.
    deadline: Option<Deadline>,
    brought: Option<Arc<CallCapsules>>,
    /// The hops of later work that the call schedules without a pause.
    hops: u32,
    /// Where a step of a migration begins.
    cursor: Option<&'a str>,
}

impl<'a> Run<'a> {
    /// Prepares a call to the `apply` export of `program` on behalf of the author in `context`.
    fn new(
        program: &'a str,
        method: &'a str,
        args: &'a [u8],
        context: &Context,
        image: &'a v1::ImageInfo,
        compiled: &'a sandbox::Image,
    ) -> Self {
        Self {
            program,
            image,
            compiled,
            export: Export::Apply,
            method,
            args,
            caller: Caller::Key(context.author.0),
            waiting: Vec::new(),
            fuel_max: u64::MAX,
            deadline: None,
            brought: None,
            hops: 0,
            cursor: None,
        }
    }
}

impl Contracts {
    pub(crate) fn new(images: Arc<dyn Images>, contents: Option<Arc<dyn Contents>>) -> Self {
        let grants = GrantCache::default();
        let topics = TopicCache::default();
        Self { images, contents, grants, topics }
    }

    /// Runs a contract's `apply`. On failure, the caller must roll back the writes.
    pub(crate) fn apply(
        self: &Arc<Self>,
        work: Work,
        context: &Context,
        instruction: &v1::Instruction,
        image: &v1::ImageInfo,
    ) -> Result<(Work, Finished), Halt> {
        let compiled = self.compiled(image)?;
        let v1::Instruction { program_id, method, args, .. } = instruction;
        let run = Run::new(program_id, method, args, context, image, &compiled);
        self.run(work, context.clone(), run)
    }

    /// Runs a contract's `query` against `view`.
    pub(crate) fn query(
        self: &Arc<Self>,
        view: View,
        context: Context,
        program: &str,
        method: &str,
        args: &[u8],
        deadline: Deadline,
    ) -> Result<(Work, Finished), Fault> {
        if natives::PROGRAMS.contains(&program) {
            return Err(Error::invalid(format!(
                "program {program}: is native, its queries are operations of their own; \
                 `althing ops list` shows them"
            ))
            .into());
        }
        let image = programs::contract(&view, program)??;
        let compiled = self.compiled(&image)?;
        let run = Run::new(program, method, args, &context, &image, &compiled);
        let run = Run { export: Export::Query, deadline: Some(deadline), ..run };
        let work = Work { consulted: Some(Consulted::of(program)), ..Work::new(Scope::new(view)) };
        Ok(self.run(work, context, run)?)
    }

    pub(crate) fn compiled(&self, image: &v1::ImageInfo) -> Result<Arc<sandbox::Image>, Halt> {
        let hash = Hash::try_from(image.image.as_slice()).map_err(|e| Halt::new(e.message))?;
        // The image was accepted when it was staged, so a refusal now is a failure of this node.
        self.images.image(&hash)?.map_err(|error| Halt::new(format!("image {hash}: {error}")))
    }

    fn run(
        self: &Arc<Self>,
        work: Work,
        context: Context,
        run: Run<'_>,
    ) -> Result<(Work, Finished), Halt> {
        let (fuel, memory_bytes_max) = programs::call_limits(run.image);
        let call = Call {
            export: run.export,
            method: run.method,
            args: run.args,
            fuel: fuel.min(run.fuel_max),
            memory_bytes_max,
            output_bytes_max: limits::OUTCOME_BYTES_MAX,
            deadline: run.deadline,
        };
        let compiled = run.compiled;
        let host = ContractHost::new(Arc::clone(self), work, context, run);
        let (host, finished) = compiled.call(host, call);
        let mut finished = finished?;
        // The export `migrate` returns nothing, so its output is free to carry the cursor.
        if let (Ok(output), Some(cursor)) = (&mut finished.output, host.next_cursor) {
            *output = cursor.into_bytes();
        }
        let mut work = host.work;
        work.logs.dropped = work.logs.dropped.saturating_add(finished.logs_dropped);
        Ok((work, finished))
    }
}

/// Runs a step of the migration of `image`, which must have one. `from_version` is the manifest version of the replaced
/// image. Returns the cursor of the next step. The first step has an empty one, and so has the end.
///
/// # Errors
/// The guest's error. The caller must then undo the step.
pub(crate) fn migrate(
    call: &mut native::Call<'_>,
    program: &str,
    image: &v1::ImageInfo,
    from_version: &str,
    cursor: &str,
) -> Result<String, Fault> {
    let compiled = call.guests.contracts.compiled(image)?;
    let run = Run::new(program, from_version, &[], call.context, image, &compiled);
    let cursor = Some(cursor).filter(|cursor| !cursor.is_empty());
    let next = run_within(call, Run { export: Export::Migrate, cursor, ..run })?;
    Ok(String::from_utf8_lossy(&next).into_owned())
}

/// Asks `image` for the JSON that declares its tables.
pub(crate) fn declarations(
    call: &mut native::Call<'_>,
    program: &str,
    image: &v1::ImageInfo,
) -> Result<Vec<u8>, Fault> {
    let compiled = call.guests.contracts.compiled(image)?;
    let run = Run::new(program, DECLARATIONS, &[], call.context, image, &compiled);
    run_within(call, Run { export: Export::Query, ..run })
}

/// Runs a call that `program` has scheduled. Only here is a program its own caller.
pub(crate) fn call_later(
    call: &mut native::Call<'_>,
    program: &str,
    item: &v1::Later,
) -> Result<(), Fault> {
    let image = programs::contract(&*call.scope, program)??;
    let compiled = call.guests.contracts.compiled(&image)?;
    let run =
        Run::new(program, &item.method, item.args.as_bytes(), call.context, &image, &compiled);
    let caller = Caller::Program(program.to_owned());
    run_within(call, Run { caller, hops: item.hops + 1, ..run }).map(drop)
}

/// Runs `instruction` for a native program, as if the author had sent it. Does not check grants.
pub(crate) fn call(
    call: &mut native::Call<'_>,
    instruction: &v1::Instruction,
    brought: CallCapsules,
) -> Result<Vec<u8>, Fault> {
    let image = programs::contract(&*call.scope, &instruction.program_id)??;
    let compiled = call.guests.contracts.compiled(&image)?;
    let v1::Instruction { program_id, method, args, .. } = instruction;
    let run = Run::new(program_id, method, args, call.context, &image, &compiled);
    run_within(call, Run { brought: Some(Arc::new(brought)), ..run })
}

/// Runs a contract within a native program's scope.
fn run_within(call: &mut native::Call<'_>, run: Run<'_>) -> Result<Vec<u8>, Fault> {
    let empty = Scope::new(call.scope.view().clone());
    let work = Work {
        scope: mem::replace(call.scope, empty),
        events: mem::take(call.events),
        logs: mem::take(call.guests.logs),
        nested: *call.guests.nested,
        trace: call.guests.trace.take(),
        consulted: None,
    };
    let (work, finished) = call.guests.contracts.run(work, call.context.clone(), run)?;
    *call.scope = work.scope;
    *call.events = work.events;
    *call.guests.logs = work.logs;
    *call.guests.nested = work.nested;
    *call.guests.trace = work.trace;
    *call.guests.fuel = call.guests.fuel.saturating_add(finished.fuel_used);
    Ok(finished.output?)
}
