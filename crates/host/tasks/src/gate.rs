//! Implements the WIT `host` interface, a task's only access outside its sandbox.

use crate::{
    Attempt, Done, Grants, Host, Stop,
    attempt::is_permanent,
    limits::{READ_BYTES_MAX, STREAMS_MAX},
    outputs::Outputs,
    scratch::Scratch,
};
use althing_plugins::{Level, Lines};
use althing_protocol::{Error, Result, limits::NAME_BYTES_MAX, v1};
use std::{
    collections::BTreeMap,
    io::{self, Read, Write},
    sync::{
        Arc,
        mpsc::{self, SyncSender},
    },
};
use wasmtime::component::Resource;
use wit::althing::task::host::{self, Failure, Reader, Writer};
pub(crate) use wit::exports::althing::task::work;

pub(crate) mod wit {
    wasmtime::component::bindgen!({ path: "../../../wit/task", world: "task" });
}

/// A host callback to run on the worker's thread.
pub(crate) type Request = Box<dyn FnOnce(&mut dyn Host) + Send>;

enum Stream {
    Source(Box<dyn Read + Send>),
    /// An output file.
    File(Box<dyn Write + Send>),
    Socket(Box<dyn Write + Send>),
}

/// The host's data for one instance.
pub(crate) struct Gate {
    pub(crate) lines: Arc<Lines>,
    /// Interrupts blocked socket operations.
    pub(crate) ended: Arc<Stop>,
    cancelled: Arc<Stop>,
    inputs: Vec<String>,
    outputs: Outputs,
    scratch: Scratch,
    grants: Grants,
    /// Open streams by resource id, each with a name for error messages.
    streams: BTreeMap<u32, (String, Stream)>,
    /// Must be the last field, so that all streams are dropped before the worker sees this channel close.
    worker: SyncSender<Request>,
}

impl Gate {
    pub(crate) fn new(attempt: Attempt<'_>, worker: SyncSender<Request>) -> Result<Self> {
        let spec = attempt.job.spec.clone().unwrap_or_default();
        Ok(Self {
            lines: Arc::default(),
            ended: Arc::default(),
            cancelled: Arc::clone(attempt.stop),
            inputs: spec.inputs,
            outputs: Outputs::new(spec.places, spec.folder, attempt.bounds.output_bytes_max),
            scratch: Scratch::decode(attempt.checkpoint)?,
            grants: attempt.grants.clone(),
            streams: BTreeMap::new(),
            worker,
        })
    }

    /// Closes all streams and builds the result from the task's return `value`.
    pub(crate) fn finish(&mut self, value: String) -> Result<Done> {
        while let Some((&number, _)) = self.streams.first_key_value() {
            self.close(number);
        }
        self.outputs.finish(value)
    }

    fn ask<R: Send + 'static>(
        &self,
        call: impl FnOnce(&mut dyn Host) -> Result<R> + Send + 'static,
    ) -> Result<R> {
        let (done, answer) = mpsc::sync_channel(1);
        drop(self.worker.send(Box::new(move |host| drop(done.send(call(host))))));
        answer.recv().unwrap_or_else(|_| Err(Error::unavailable("attempt: is over")))
    }

    /// Enforces the open stream limit. Call before opening, so that a rejection leaves no empty output file.
    fn check_room(&self, streams: usize) -> Result<()> {
        (self.streams.len() + streams <= STREAMS_MAX).then_some(()).ok_or_else(|| {
            Error::invalid(format!(
                "readers and writers: at most {STREAMS_MAX} may be open; drop some"
            ))
        })
    }

    fn keep<T: 'static>(&mut self, name: String, stream: Stream) -> Resource<T> {
        let free =
            (0..).zip(self.streams.keys()).take_while(|(number, used)| number == *used).count()
                as u32;
        self.streams.insert(free, (name, stream));
        Resource::new_own(free)
    }

    fn close(&mut self, number: u32) {
        if let Some((name, Stream::File(mut file))) = self.streams.remove(&number)
            && let Err(error) = file.flush()
        {
            self.outputs.spoil(&broken(&name, &error));
        }
    }
}

impl host::Host for Gate {
    fn open(&mut self, input: String) -> Result<Resource<Reader>, Failure> {
        self.check_room(1)?;
        let index = self.inputs.iter().position(|own| *own == input).ok_or_else(|| {
            Error::invalid(format!(
                "{input:?}: is not an input of the job; submit the job with it as --input"
            ))
        })?;
        let source = self.ask(move |host| host.open(index))?;
        Ok(self.keep(input, Stream::Source(source)))
    }

    fn create(&mut self, name: String) -> Result<Resource<Writer>, Failure> {
        self.check_room(1)?;
        let path = self.outputs.reserve(&name)?;
        let file = self
            .ask(move |host| host.create(&path))
            .inspect_err(|error| self.outputs.spoil(error))?;
        Ok(self.keep(name, Stream::File(file)))
    }

    fn put(&mut self, name: String, value: Vec<u8>) -> Result<(), Failure> {
        Ok(self.outputs.put(&name, value)?)
    }

    fn progress(&mut self, done: u64, total: u64, note: String) {
        let note = cut(note, NAME_BYTES_MAX).replace(char::is_control, " ");
        let advance = v1::JobAdvance { done, total, note };
        drop(self.worker.send(Box::new(move |host| host.progress(advance))));
    }

    fn log(&mut self, line: String) {
        self.lines.add(Level::Info, &line);
    }

    fn is_cancelled(&mut self) -> bool {
        self.cancelled.is_told()
    }

    fn scratch(&mut self, key: String) -> Option<Vec<u8>> {
        self.scratch.get(&key).map(Vec::from)
    }

    fn set_scratch(&mut self, key: String, value: Option<Vec<u8>>) -> Result<(), Failure> {
        Ok(self.scratch.set(key, value)?)
    }

    fn checkpoint(&mut self) -> Result<(), Failure> {
        let bytes = self.scratch.encode();
        Ok(self.ask(move |host| host.checkpoint(bytes))?)
    }

    fn open_file(&mut self, folder: String, path: String) -> Result<Resource<Reader>, Failure> {
        self.check_room(1)?;
        let file = self.grants.open(&folder, &path)?;
        Ok(self.keep(format!("file of folder {folder}"), Stream::Source(Box::new(file))))
    }

    fn connect(
        &mut self,
        address: String,
    ) -> Result<(Resource<Reader>, Resource<Writer>), Failure> {
        self.check_room(2)?;
        let [from, to] = self.grants.connect(&address, &self.ended)?.map(Box::new);
        let name = format!("address {address}");
        Ok((self.keep(name.clone(), Stream::Source(from)), self.keep(name, Stream::Socket(to))))
    }
}

impl host::HostReader for Gate {
    fn read(&mut self, reader: Resource<Reader>, len: u32) -> Result<Vec<u8>, Failure> {
        let Some((name, Stream::Source(source))) = self.streams.get_mut(&reader.rep()) else {
            return Err(Error::internal("reader: is not open").into());
        };
        let mut bytes = vec![0; READ_BYTES_MAX.min(len as usize)];
        let count = source.read(&mut bytes).map_err(|error| broken(name, &error))?;
        bytes.truncate(count);
        Ok(bytes)
    }

    fn drop(&mut self, reader: Resource<Reader>) -> wasmtime::Result<()> {
        self.close(reader.rep());
        Ok(())
    }
}

impl host::HostWriter for Gate {
    fn write(&mut self, writer: Resource<Writer>, bytes: Vec<u8>) -> Result<(), Failure> {
        let write = |name: &str, to: &mut dyn Write| {
            to.write_all(&bytes).map_err(|error| broken(name, &error))
        };
        let written = match self.streams.get_mut(&writer.rep()) {
            Some((name, Stream::Socket(socket))) => write(name, socket),
            Some((name, Stream::File(file))) => {
                let written = self.outputs.count(bytes.len()).and_then(|()| write(name, file));
                written.inspect_err(|error| self.outputs.spoil(error))
            }
            _ => Err(Error::internal("writer: is not open")),
        };
        Ok(written?)
    }

    fn drop(&mut self, writer: Resource<Writer>) -> wasmtime::Result<()> {
        self.close(writer.rep());
        Ok(())
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let failure = if is_permanent(&error) { Self::Permanent } else { Self::Passing };
        failure(error.message)
    }
}

fn broken(name: &str, error: &io::Error) -> Error {
    Error::unavailable(format!("{name}: {error}"))
}

pub(crate) fn cut(mut text: String, bytes_max: usize) -> String {
    text.truncate(text.floor_char_boundary(bytes_max));
    text
}
