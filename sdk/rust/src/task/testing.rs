//! An in-memory job for `cargo test`. It does not enforce limits or output paths, and denies network access.

use super::{Failure, Job, Result, Task, parse};
use std::{
    cell::RefCell,
    collections::BTreeMap,
    io::{self, Read, Write},
    time::Duration,
};

type Files = BTreeMap<String, Vec<u8>>;

thread_local! {
    /// Captured log lines, or `None` if no task is running.
    static LOG: RefCell<Option<Vec<String>>> = const { RefCell::new(None) };
}

/// Records a log line if a task is running.
pub(crate) fn log(text: &str) -> bool {
    LOG.with_borrow_mut(|lines| lines.as_mut().map(|lines| lines.push(text.into())).is_some())
}

/// A mock job. Each call to [`run`](Self::run) is a new attempt.
#[derive(Debug, Default)]
pub struct MockJob {
    /// The value returned by `Job::places`.
    pub places: Vec<String>,
    /// The value returned by `Job::is_cancelled`.
    pub is_cancelled: bool,
    /// Contents of granted folders, keyed by `FOLDER/PATH`.
    pub granted: BTreeMap<String, Vec<u8>>,
    attempt: u32,
    inputs: Vec<String>,
    capsules: Files,
    scratch: RefCell<Files>,
    checkpoint: RefCell<Files>,
    done: RefCell<Done>,
}

/// The result of a successful attempt.
#[derive(Debug, Default)]
pub struct Done {
    /// The task's return value.
    pub value: String,
    /// Output files and keys, by name.
    pub outputs: BTreeMap<String, Vec<u8>>,
    /// The last reported progress, as (done, total).
    pub progress: (u64, u64),
    /// The logged lines.
    pub log: Vec<String>,
}

impl MockJob {
    /// Adds an input.
    #[must_use]
    pub fn with_input(mut self, path: &str, bytes: impl Into<Vec<u8>>) -> Self {
        self.inputs.push(path.into());
        self.capsules.insert(path.into(), bytes.into());
        self
    }

    /// Runs the task `T` with `arguments` in JSON.
    ///
    /// # Errors
    /// If the task fails.
    pub fn run<T: Task>(&mut self, arguments: &str) -> Result<Done> {
        self.attempt += 1;
        self.scratch = self.checkpoint.clone();
        LOG.set(Some(Vec::new()));
        let value = parse::<T>(arguments).and_then(|task| task.run(self));
        let (log, done) = (LOG.take().unwrap_or_default(), self.done.take());
        Ok(Done { value: value?, log, ..done })
    }
}

impl Job for MockJob {
    fn id(&self) -> u64 {
        1
    }

    fn attempt(&self) -> u32 {
        self.attempt
    }

    fn inputs(&self) -> &[String] {
        &self.inputs
    }

    fn places(&self) -> &[String] {
        &self.places
    }

    fn open(&self, input: &str) -> Result<Box<dyn Read + '_>> {
        let missing = || Failure::Permanent(format!("{input:?}: is not an input of the job"));
        Ok(Box::new(self.capsules.get(input).ok_or_else(missing)?.as_slice()))
    }

    fn create(&self, name: &str) -> Result<Box<dyn Write + '_>> {
        self.put(name, &[])?;
        Ok(Box::new(Output { done: &self.done, name: name.into() }))
    }

    fn put(&self, name: &str, value: &[u8]) -> Result<()> {
        let outputs = &mut self.done.borrow_mut().outputs;
        if outputs.contains_key(name) {
            return Err(Failure::Permanent(format!(
                "output {name:?}: this name is already used in the result"
            )));
        }
        outputs.insert(name.into(), value.into());
        Ok(())
    }

    fn progress(&self, done: u64, total: u64, _: &str) {
        self.done.borrow_mut().progress = (done, total);
    }

    fn is_cancelled(&self) -> bool {
        self.is_cancelled
    }

    fn sleep(&self, _: Duration) {}

    fn scratch(&self, key: &str) -> Option<Vec<u8>> {
        self.scratch.borrow().get(key).cloned()
    }

    fn set_scratch(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        match value {
            Some(value) => self.scratch.borrow_mut().insert(key.into(), value.into()),
            None => self.scratch.borrow_mut().remove(key),
        };
        Ok(())
    }

    fn checkpoint(&self) -> Result<()> {
        self.checkpoint.replace(self.scratch.borrow().clone());
        Ok(())
    }

    fn open_file(&self, folder: &str, path: &str) -> Result<Box<dyn Read + '_>> {
        let name = format!("{folder}/{path}");
        Ok(Box::new(self.granted.get(&name).ok_or_else(|| not_granted(&name))?.as_slice()))
    }

    fn connect(&self, address: &str) -> Result<(Box<dyn Read + '_>, Box<dyn Write + '_>)> {
        Err(not_granted(address))
    }
}

fn not_granted(name: &str) -> Failure {
    Failure::Passing(format!("{name:?}: is not granted to this task"))
}

struct Output<'a> {
    done: &'a RefCell<Done>,
    name: String,
}

impl Write for Output<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.done.borrow_mut().outputs.entry(self.name.clone()).or_default().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
