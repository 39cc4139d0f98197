//! Wrappers for the `capsules` interface, which a component imports only if it calls one of them.

use crate::{Result, bindings::optional::althing::contract::capsules as wit, capsules::Info};

fn info(wit::Info { id, size, holds }: wit::Info) -> Info {
    Info { id, size, holds }
}

pub(crate) fn stat(capsule: &str) -> Result<Info> {
    Ok(info(wit::stat(capsule)?))
}

pub(crate) fn hold(capsule: &str) -> Result<Info> {
    Ok(info(wit::hold(capsule)?))
}

pub(crate) fn release(id: &str) -> Result<()> {
    Ok(wit::release(id)?)
}

pub(crate) fn open(capsule: &str) -> Result<u32> {
    Ok(wit::open(capsule)?)
}

pub(crate) fn read(reader: u32, length: u32) -> Result<Vec<u8>> {
    Ok(wit::read(reader, length)?)
}

pub(crate) fn seek(reader: u32, offset: u64) -> Result<()> {
    Ok(wit::seek(reader, offset)?)
}

pub(crate) fn close(handle: u32) -> Result<()> {
    Ok(wit::close(handle)?)
}

pub(crate) fn create() -> Result<u32> {
    Ok(wit::create()?)
}

pub(crate) fn write(writer: u32, bytes: &[u8]) -> Result<()> {
    Ok(wit::write(writer, bytes)?)
}

pub(crate) fn finish(writer: u32) -> Result<Info> {
    Ok(info(wit::finish(writer)?))
}
