//! Runs a log and reports each entry's result.

use crate::{Log, Step, contents::InMemory, placement};
use althing_machine::{EntryAt, Fault, Halt, Images, Machine, Queried, genesis_writes};
use althing_protocol::{Error, Hash, next_entry_chain, next_result_chain, realm_id, v1};
use althing_sandbox::{
    Deadline, Engine, EngineOptions, Image, LoadError, limits::THREAD_STACK_BYTES, placement::Facts,
};
use althing_state::{Applied, Flusher, InMemoryBackend, Options, Store, Tip, View};
use anyhow::{Context, Result, anyhow, bail};
use prost::Message;
use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, Mutex, PoisonError},
    thread,
};

/// Outputs and errors are truncated to this length for display. The result chain still hashes them in full.
const SHOWN_BYTES_MAX: usize = 72;

/// The result of one step. It displays as one line that is the same on every machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Which step: `entry INDEX`, `query PROGRAM/METHOD`, `actor ID`, `decide PROGRAM`, or `end`.
    pub at: String,
    /// One per instruction or query.
    pub outcomes: Vec<Outcome>,
    /// Named hashes: the write digest, chains and state hash.
    pub digests: Vec<(&'static str, Hash)>,
}

/// The outcome of an instruction or query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// `ok`, or the kind of the error.
    pub kind: &'static str,
    /// Fuel consumed.
    pub fuel: u64,
    /// The output or error message.
    pub bytes: Vec<u8>,
    /// Topics of the emitted events.
    pub topics: Vec<String>,
}

/// The result of running a log.
#[derive(Debug)]
pub struct Ran {
    /// One line per step, plus a final summary line.
    pub lines: Vec<Line>,
    /// The state after the last entry.
    pub state: View,
}

impl Ran {
    /// The lines in their recorded form.
    pub fn texts(&self) -> Vec<String> {
        self.lines.iter().map(ToString::to_string).collect()
    }
}

/// Runs logs on one engine. All semantics numbers share the engine, so a runner compiles each image
/// once.
#[derive(Clone)]
pub struct Runner {
    engine: Arc<Engine>,
    images: Arc<Mutex<BTreeMap<Hash, Arc<Image>>>>,
}

impl Runner {
    /// Creates a runner with its own engine.
    ///
    /// # Errors
    /// If this machine does not support `options`.
    pub fn new(options: &EngineOptions) -> Result<Self> {
        Ok(Self { engine: Arc::new(Engine::new(options)?), images: Arc::default() })
    }

    /// Runs `log` from its genesis.
    ///
    /// # Errors
    /// When a node would halt.
    pub fn run(&self, log: &Log) -> Result<Ran> {
        self.run_flushing(log, u64::MAX)
    }

    /// Like [`Self::run`], but flushes the state every `entries` entries. Nodes flush at arbitrary times, so a read may
    /// see stored data, unflushed data, or both.
    ///
    /// # Errors
    /// As [`Self::run`].
    pub fn run_flushing(&self, log: &Log, entries: u64) -> Result<Ran> {
        // Nested program calls need the same stack size as a realm's apply thread.
        thread::scope(|scope| {
            let thread = thread::Builder::new().stack_size(THREAD_STACK_BYTES);
            let running = thread.spawn_scoped(scope, || Node::new(log, self)?.run(log, entries))?;
            running.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }
}

/// The parts of a node that determine results.
struct Node {
    machine: Machine,
    tip: Tip,
    flusher: Flusher,
}

impl Node {
    fn new(log: &Log, runner: &Runner) -> Result<Self> {
        let writes = genesis_writes(&log.genesis)?;
        let memory = InMemoryBackend::new();
        let defaults = Options::default();
        let store = Store::create_with_backend(memory, &log.genesis, writes, &defaults)?;
        let images = Compiled { runner: runner.clone(), components: log.images.clone() };
        let machine = Machine::new(realm_id(&log.genesis), Arc::new(images), Vec::new())
            .with_contents(Arc::new(InMemory::new(log.chunks.clone())));
        Ok(Self { machine, tip: store.tip(), flusher: store.flusher() })
    }

    fn run(mut self, log: &Log, flush_entries: u64) -> Result<Ran> {
        let mut lines = Vec::with_capacity(log.steps.len() + 1);
        for step in &log.steps {
            let line = match step {
                Step::Entry(entry) => self.entry(entry),
                Step::Query { caller, program, method, args } => {
                    let asked = (*caller, program.as_str(), method.as_str(), args.as_slice());
                    self.query(asked)
                }
                Step::Actor(actor) => self.actor(actor),
                Step::Decide { program, facts } => self.decide(program, facts),
            };
            lines.push(line.with_context(|| format!("after {} lines", lines.len()))?);
            if self.tip.applied().index.is_multiple_of(flush_entries) && self.tip.freeze() {
                self.flusher.flush()?;
            }
        }
        let state = self.tip.view();
        let entries = state.applied().entry_chain;
        let hash = state.state_hash()?;
        let digests = vec![("entries", entries), ("state", hash)];
        lines.push(Line { at: "end".into(), outcomes: Vec::new(), digests });
        Ok(Ran { lines, state })
    }

    /// Applies an entry as a realm does, bypassing the intake checks.
    fn entry(&mut self, entry: &v1::Entry) -> Result<Line> {
        let position = self.tip.applied().clone();
        let index = position.index + 1;
        let at = EntryAt { index, entry, is_verified: false };
        let applied = self.machine.apply(self.tip.view(), at)?;
        let result = applied.result.encode_to_vec();
        let entry = entry.encode_to_vec();
        let position = Applied {
            index,
            timestamp_us: applied.timestamp_us,
            entry_chain: next_entry_chain(&position.entry_chain, index, &entry),
            result_chain: next_result_chain(&position.result_chain, index, &result),
            ..position
        };
        let writes = Hash::try_from(applied.result.writes.as_slice())?;
        let digests = vec![("writes", writes), ("results", position.result_chain)];
        self.tip.merge(applied.writes);
        self.tip.record(index, result);
        self.tip.set_applied(position);
        let outcomes = applied.result.outcomes.into_iter().map(Outcome::from).collect();
        Ok(Line { at: format!("entry {index}"), outcomes, digests })
    }

    fn query(&self, asked: (althing_protocol::PublicKey, &str, &str, &[u8])) -> Result<Line> {
        let (caller, program, method, args) = asked;
        let view = self.tip.view();
        let answer =
            self.machine.query(view, caller, program, method, args, Deadline::after_ms(u64::MAX));
        let outcome = match answer {
            Ok(Queried { output: Ok(output), fuel, .. }) => {
                Outcome { kind: "ok", fuel, bytes: output, topics: Vec::new() }
            }
            Ok(Queried { output: Err(error), .. }) | Err(Fault::Outcome(error)) => {
                Outcome::failed(&error, 0)
            }
            Err(Fault::Halt(halt)) => bail!(halt),
        };
        let at = format!("query {program}/{method}");
        Ok(Line { at, outcomes: vec![outcome], digests: Vec::new() })
    }

    fn decide(&self, program: &str, facts: &Facts) -> Result<Line> {
        let decided = match self.machine.placement(&self.tip.view(), program)? {
            Ok(image) => image.decide(facts)?,
            Err(error) => Err(error),
        };
        let outcome = match decided {
            Ok(decision) => {
                let bytes = placement::shown(&decision).into_bytes();
                Outcome { kind: "ok", fuel: 0, bytes, topics: Vec::new() }
            }
            Err(error) => Outcome::failed(&error, 0),
        };
        Ok(Line { at: format!("decide {program}"), outcomes: vec![outcome], digests: Vec::new() })
    }

    /// An actor's state and the hash chain of its history.
    fn actor(&self, actor: &str) -> Result<Line> {
        let at = format!("actor {actor}");
        Ok(match self.machine.actor_state(&self.tip.view(), actor, None) {
            Ok(found) => {
                let state = found.state;
                let bytes = state.map_err(|_| anyhow!("state in force: is not kept"))?.to_vec();
                let outcome = Outcome { kind: "ok", fuel: 0, bytes, topics: Vec::new() };
                let digests = vec![("chain", Hash::try_from(found.info.chain.as_slice())?)];
                Line { at, outcomes: vec![outcome], digests }
            }
            Err(Fault::Outcome(error)) => {
                Line { at, outcomes: vec![Outcome::failed(&error, 0)], digests: Vec::new() }
            }
            Err(Fault::Halt(halt)) => bail!(halt),
        })
    }
}

/// Compiles images lazily.
struct Compiled {
    runner: Runner,
    components: BTreeMap<Hash, Vec<u8>>,
}

impl Images for Compiled {
    fn image(&self, hash: &Hash) -> Result<Result<Arc<Image>, Error>, Halt> {
        let mut images = self.runner.images.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(image) = images.get(hash) {
            return Ok(Ok(Arc::clone(image)));
        }
        let component = &self.component(hash)?;
        // A WAT image is identified by the hash of its source, including in error messages.
        let own = Hash::of(component);
        match self.runner.engine.load(&own, component) {
            Ok(image) => {
                let image = Arc::new(image);
                images.insert(*hash, Arc::clone(&image));
                Ok(Ok(image))
            }
            Err(LoadError::Refused(error)) => {
                let message = error.message.replace(&own.to_string(), &hash.to_string());
                Ok(Err(Error { message, ..error }))
            }
            Err(LoadError::Halt(halt)) => Err(halt.into()),
        }
    }

    fn component(&self, hash: &Hash) -> Result<Vec<u8>, Halt> {
        let component = self.components.get(hash).cloned();
        component.ok_or_else(|| Halt::new(format!("image {hash}: is missing")))
    }
}

impl Outcome {
    fn failed(error: &Error, fuel: u64) -> Self {
        let bytes = error.message.clone().into_bytes();
        Self { kind: error.kind.name(), fuel, bytes, topics: Vec::new() }
    }
}

impl From<v1::Outcome> for Outcome {
    fn from(outcome: v1::Outcome) -> Self {
        use v1::outcome::Result;
        let ended = match &outcome.result {
            Some(Result::Failure(failure)) => Self::failed(&failure.into(), outcome.fuel),
            Some(Result::Output(output)) => {
                Self { kind: "ok", fuel: outcome.fuel, bytes: output.clone(), topics: Vec::new() }
            }
            None => Self { kind: "none", fuel: 0, bytes: Vec::new(), topics: Vec::new() },
        };
        Self { topics: outcome.events.into_iter().map(|event| event.topic).collect(), ..ended }
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.at)?;
        for outcome in &self.outcomes {
            write!(f, " | {outcome}")?;
        }
        for (name, digest) in &self.digests {
            write!(f, " | {name} {digest}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} \"{}\"", self.kind, self.fuel, shown(&self.bytes))?;
        for topic in &self.topics {
            write!(f, " +{}", shown(topic.as_bytes()))?;
        }
        Ok(())
    }
}

/// Formats bytes as printable text without the field separator, truncated if long.
fn shown(bytes: &[u8]) -> String {
    let head = &bytes[..bytes.len().min(SHOWN_BYTES_MAX)];
    let text = head.escape_ascii().to_string().replace('|', "\\x7c");
    match bytes.len() - head.len() {
        0 => text,
        more => format!("{text}..{more} more"),
    }
}
