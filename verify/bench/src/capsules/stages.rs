//! Benchmarks each stage of a put and get in isolation on one core, using the node's libraries and settings.

use super::{
    MIB,
    data::{Data, Kind},
};
use crate::{Bench, table::thousands};
use anyhow::{Context, Result};
use fastcdc::v2020::FastCDC;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use std::{
    fs,
    hint::black_box,
    io::{self, BufReader, Write},
    net::{TcpListener, TcpStream},
    thread,
};

const CHUNK_BYTES: usize = MIB as usize;

/// Throughput of each stage, in uncompressed bytes per second.
pub(super) struct Stages(Vec<(&'static str, f64)>);

impl Stages {
    pub(super) fn slowest(&self) -> f64 {
        self.0.iter().map(|(_, speed)| *speed).fold(f64::MAX, f64::min)
    }

    pub(super) fn shown(&self) -> String {
        let each = self
            .0
            .iter()
            .map(|(name, speed)| format!("{name} {}", thousands((speed / 1e6) as u64)));
        each.collect::<Vec<_>>().join("; ")
    }
}

/// Measures and returns the put stages and the get stages.
pub(super) fn measure(bench: &Bench, data: &Data) -> Result<(Stages, Stages)> {
    let plain = fs::read(&data.file)?;
    let stage =
        |name, work: &mut dyn FnMut() -> Result<()>| anyhow::Ok((name, data.speed_of(work)?));
    let socket = stage("socket", &mut || send(&plain))?;
    let cut = stage("cut", &mut || {
        consume(FastCDC::new(&plain, CHUNK_BYTES / 2, CHUNK_BYTES, 3 * CHUNK_BYTES).map(Ok))
    })?;
    let hash = stage("hash", &mut || consume(plain.chunks(CHUNK_BYTES).map(blake3::hash).map(Ok)))?;
    let mut put = vec![socket, cut, hash];
    let mut get = vec![socket, hash];
    let mut chunks: Vec<_> = plain.chunks(CHUNK_BYTES).map(Vec::from).collect();
    if let Kind::Text = data.kind {
        let pack = |chunk: &mut Vec<u8>| {
            zstd::bulk::compress(chunk, 1).map(|packed| chunk.clone_from(&packed))
        };
        put.push(stage("zstd", &mut || consume(chunks.iter_mut().map(pack)))?);
        let unpack = |chunk: &Vec<u8>| zstd::bulk::decompress(chunk, CHUNK_BYTES);
        get.push(stage("zstd", &mut || consume(chunks.iter().map(unpack)))?);
    }
    let cipher = stage("AES", &mut || encrypt(&mut chunks))?;
    let mut file = tempfile::tempfile_in(bench.dir.path())?;
    let disk = stage("disk", &mut || {
        consume(chunks.iter().map(|chunk| file.write_all(chunk)))?;
        Ok(file.sync_data()?)
    })?;
    put.extend([cipher, disk]);
    get.push(cipher);
    Ok((Stages(put), Stages(get)))
}

fn consume<T>(mut results: impl Iterator<Item = io::Result<T>>) -> Result<()> {
    Ok(results.try_for_each(|result| black_box(result).map(drop))?)
}

fn encrypt(chunks: &mut [Vec<u8>]) -> Result<()> {
    let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &[1; 32]).ok().context("a key")?);
    for chunk in chunks {
        let tag = key.seal_in_place_separate_tag(
            Nonce::assume_unique_for_key([0; 12]),
            Aad::empty(),
            chunk,
        );
        black_box(&tag.ok().context("encrypting")?);
    }
    Ok(())
}

/// Sends `bytes` over loopback to a reader that drops them.
fn send(bytes: &[u8]) -> Result<()> {
    let listener = TcpListener::bind(crate::node::ANY_LOOPBACK_PORT)?;
    let mut sender = TcpStream::connect(listener.local_addr()?)?;
    let mut receiver = BufReader::with_capacity(CHUNK_BYTES, listener.accept()?.0);
    thread::scope(|scope| {
        scope.spawn(move || io::copy(&mut receiver, &mut io::sink()));
        sender.write_all(bytes)?;
        Ok(sender.shutdown(std::net::Shutdown::Write)?)
    })
}
