//! Standard streams and program exit.
//!
//! A guest's output is split into log lines, which share one limit with `log.log`. A write is never refused, so a guest
//! behaves the same whether its log is full or not.

use super::{
    Closed, Entered, In, InputStream, Out, OutputStream, STDERR, STDOUT, State, StreamError,
    broken, forget, interface, offer_plain, price,
};
use crate::Level;
use std::mem;
use wasmtime::{
    Result,
    component::{ComponentNamedList, Lift, Linker, LinkerInstance, Lower, ResourceType, WasmList},
};

/// The size that `check-write` permits. `write` accepts more, but `write-zeroes` does not.
const PERMIT_BYTES: u64 = 64 << 10;
const STDIN: u32 = 0;

/// Buffer for an unterminated output line.
#[derive(Default)]
pub(super) struct Line {
    bytes: Vec<u8>,
    /// Whether the line is too long, and is dropped as a whole.
    is_cut: bool,
}

impl Line {
    fn add(&mut self, bytes: &[u8], room: usize) {
        self.is_cut |= self.bytes.len() + bytes.len() > room;
        if self.is_cut {
            self.bytes = Vec::new();
        } else {
            self.bytes.extend_from_slice(bytes);
        }
    }

    fn is_empty(&self) -> bool {
        self.bytes.is_empty() && !self.is_cut
    }
}

impl State {
    fn line(&mut self, stream: u32) -> &mut Line {
        if stream == STDERR { &mut self.wasi.stderr } else { &mut self.wasi.stdout }
    }

    fn write(&mut self, stream: u32, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let room = self.log_room();
            match piece.strip_suffix(b"\n") {
                Some(end) => {
                    self.line(stream).add(end, room);
                    self.end_line(stream);
                }
                None => self.line(stream).add(piece, room),
            }
        }
    }

    fn end_line(&mut self, stream: u32) {
        let line = mem::take(self.line(stream));
        let text = (!line.is_cut).then(|| String::from_utf8_lossy(&line.bytes));
        self.log(if stream == STDERR { Level::Warn } else { Level::Info }, text.as_deref());
    }
}

/// Logs the unterminated lines of stdout and stderr.
pub(crate) fn flush(state: &mut State) {
    for stream in [STDOUT, STDERR] {
        if !state.line(stream).is_empty() {
            state.end_line(stream);
        }
    }
}

pub(super) fn define(linker: &mut Linker<State>) -> Result<()> {
    streams(&mut interface(linker, "io/streams")?)?;
    let stdin = &mut interface(linker, "cli/stdin")?;
    offer_plain(stdin, "stdin.get-stdin", price::STREAM, |_, (): ()| Ok(In::new_own(STDIN)))?;
    let stdout = &mut interface(linker, "cli/stdout")?;
    offer_plain(stdout, "stdout.get-stdout", price::STREAM, |_, (): ()| Ok(Out::new_own(STDOUT)))?;
    let stderr = &mut interface(linker, "cli/stderr")?;
    offer_plain(stderr, "stderr.get-stderr", price::STREAM, |_, (): ()| Ok(Out::new_own(STDERR)))?;
    exit(&mut interface(linker, "cli/exit")?)
}

fn streams(io: &mut LinkerInstance<'_, State>) -> Result<()> {
    io.resource("input-stream", ResourceType::host::<InputStream>(), forget)?;
    method(io, "input-stream.read", "blocking-read", closed::<(In, u64), Vec<u8>>)?;
    method(io, "input-stream.skip", "blocking-skip", closed::<(In, u64), u64>)?;
    subscribe::<(In,)>(io, "input-stream.subscribe")?;

    io.resource("output-stream", ResourceType::host::<OutputStream>(), forget)?;
    io.func_wrap("[method]output-stream.check-write", |store, (_,): (Out,)| {
        Entered::new(store, "output-stream.check-write", price::STREAM)?;
        Ok((Closed::Ok(PERMIT_BYTES),))
    })?;
    method(io, "output-stream.write", "blocking-write-and-flush", write)?;
    method(io, "output-stream.write-zeroes", "blocking-write-zeroes-and-flush", write_zeroes)?;
    method(io, "output-stream.flush", "blocking-flush", |_, (_,): (Out,)| Ok(Closed::Ok(())))?;
    method(io, "output-stream.splice", "blocking-splice", closed::<(Out, In, u64), u64>)?;
    subscribe::<(Out,)>(io, "output-stream.subscribe")
}

/// Defines the method `name` and its `blocking` twin. Nothing blocks, so both do the same.
fn method<P: ComponentNamedList + Lift + 'static, T: Lower + 'static>(
    io: &mut LinkerInstance<'_, State>,
    name: &'static str,
    blocking: &str,
    run: fn(&mut Entered<'_>, P) -> Result<Closed<T>>,
) -> Result<()> {
    let (resource, plain) = name.split_once('.').unwrap_or_default();
    [plain, blocking].into_iter().try_for_each(|method| {
        io.func_wrap(&format!("[method]{resource}.{method}"), move |store, params: P| {
            Ok((run(&mut Entered::new(store, name, price::STREAM)?, params)?,))
        })
    })
}

/// Defines the method that returns a stream's pollable, which is always ready.
fn subscribe<P: ComponentNamedList + Lift + 'static>(
    io: &mut LinkerInstance<'_, State>,
    name: &'static str,
) -> Result<()> {
    io.func_wrap(&format!("[method]{name}"), move |store, _: P| {
        let mut on = Entered::new(store, name, price::POLLABLE)?;
        Ok((on.store.data_mut().pollable(0)?,))
    })
}

fn closed<P, T>(_: &mut Entered<'_>, _: P) -> Result<Closed<T>> {
    Ok(Err(StreamError::Closed))
}

fn write(on: &mut Entered<'_>, (this, bytes): (Out, WasmList<u8>)) -> Result<Closed<()>> {
    let bytes = on.take("contents", &bytes, price::WRITE_PER_BYTE)?.to_vec();
    let lines = bytes.iter().filter(|byte| **byte == b'\n').count();
    on.charge(price::LINE.saturating_mul(lines as u64))?;
    on.store.data_mut().write(this.rep(), &bytes);
    Ok(Ok(()))
}

fn write_zeroes(on: &mut Entered<'_>, (this, len): (Out, u64)) -> Result<Closed<()>> {
    on.charge(price::WRITE_PER_BYTE.saturating_mul(len))?;
    if len > PERMIT_BYTES {
        return Err(broken(format!("wrote {len} zeroes at once, the limit is {PERMIT_BYTES}")));
    }
    on.store.data_mut().write(this.rep(), &vec![0; len as usize]);
    Ok(Ok(()))
}

fn exit(cli: &mut LinkerInstance<'_, State>) -> Result<()> {
    const HINT: &str = "return from the exported function instead, with an error if it failed";
    cli.func_wrap("exit", |store, (status,): (std::result::Result<(), ()>,)| {
        Entered::new(store, "exit.exit", price::STREAM)?;
        let how = if status.is_ok() { "as if it had succeeded" } else { "as failed" };
        Err::<(), _>(broken(format!("ended itself {how}; {HINT}")))
    })?;
    cli.func_wrap("exit-with-code", |store, (code,): (u8,)| {
        Entered::new(store, "exit.exit-with-code", price::STREAM)?;
        Err::<(), _>(broken(format!("ended itself with code {code}; {HINT}")))
    })
}
