//! The imports and exports of the component, for [`task!`](crate::task!).

use super::{Job, Result, Task, parse};
use crate::bindings::{
    clocks::wasi::clocks::monotonic_clock,
    task::{althing::task::host, exports::althing::task::work},
};
use std::{
    io::{self, Read, Write},
    marker::PhantomData,
    time::Duration,
};

const WRITE_BYTES_MAX: usize = 1 << 20;

/// The exports of the task `T`.
pub struct Exports<T>(PhantomData<T>);

impl<T: Task> work::Guest for Exports<T> {
    fn describe() -> work::Description {
        work::Description {
            schema: crate::schema::of::<T>().to_string(),
            place: T::PLACE.map(Into::into),
        }
    }

    fn run(job: work::Job) -> Result<String> {
        crate::host::enter_task();
        parse::<T>(&job.arguments)?.run(&job)
    }
}

impl Job for work::Job {
    fn id(&self) -> u64 {
        self.id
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
        Ok(Box::new(host::open(input)?))
    }

    fn create(&self, name: &str) -> Result<Box<dyn Write + '_>> {
        Ok(Box::new(host::create(name)?))
    }

    fn put(&self, name: &str, value: &[u8]) -> Result<()> {
        host::put(name, value)
    }

    fn progress(&self, done: u64, total: u64, note: &str) {
        host::progress(done, total, note);
    }

    fn is_cancelled(&self) -> bool {
        host::is_cancelled()
    }

    fn sleep(&self, time: Duration) {
        monotonic_clock::subscribe_duration(time.as_nanos().try_into().unwrap_or(u64::MAX)).block();
    }

    fn scratch(&self, key: &str) -> Option<Vec<u8>> {
        host::scratch(key)
    }

    fn set_scratch(&self, key: &str, value: Option<&[u8]>) -> Result<()> {
        host::set_scratch(key, value)
    }

    fn checkpoint(&self) -> Result<()> {
        host::checkpoint()
    }

    fn open_file(&self, folder: &str, path: &str) -> Result<Box<dyn Read + '_>> {
        Ok(Box::new(host::open_file(folder, path)?))
    }

    fn connect(&self, address: &str) -> Result<(Box<dyn Read + '_>, Box<dyn Write + '_>)> {
        let (reader, writer) = host::connect(address)?;
        Ok((Box::new(reader), Box::new(writer)))
    }
}

impl Read for host::Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = Self::read(self, buffer.len() as u32).map_err(io::Error::other)?;
        bytes.as_slice().read(buffer)
    }
}

impl Write for host::Writer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(WRITE_BYTES_MAX);
        Self::write(self, &bytes[..count]).map(|()| count).map_err(io::Error::other)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
