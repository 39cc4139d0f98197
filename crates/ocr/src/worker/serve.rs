//! The worker's side: answers the requests on stdin, one after the other.

use super::{
    ARGUMENT,
    confine::{allow_cpu, confine},
    wire::{Failure, GREETING, Request},
};
use crate::{
    document::Document,
    limits::{DECODE_CPU_MAX, MODEL_CPU_MAX},
    model::OCR,
    pixels::Engine,
};
use althing_protocol::{Error, Result};
use serde::Serialize;
use std::{
    env,
    io::{self, Read, Write},
    process,
    sync::mpsc::{self, Receiver},
    thread,
};

/// If a node started this process as its worker, serves that node and never returns. A program that
/// runs a node must call this first in `main`.
pub fn serve_if_worker() {
    if env::args_os().nth(1).is_some_and(|argument| argument == ARGUMENT) {
        process::exit(serve().is_err().into());
    }
}

fn serve() -> io::Result<()> {
    confine()?;
    let mut server = Server { frames: listen()?, engine: None, document: None };
    let mut out = io::stdout().lock();
    out.write_all(&GREETING)?;
    out.flush()?;
    while let Ok(request) = server.frames.recv() {
        let (failure, result) = match server.answer(serde_json::from_slice(&request)?) {
            Ok(result) => (None::<Failure>, result),
            Err(error) => (Some((error.kind, error.message)), Vec::new()),
        };
        for frame in [serde_json::to_vec(&failure)?, result] {
            out.write_all(&(frame.len() as u32).to_be_bytes())?;
            out.write_all(&frame)?;
        }
        out.flush()?;
    }
    Ok(())
}

/// However the node ends, stdin closes. A thread of its own sees that even in the middle of a page.
fn listen() -> io::Result<Receiver<Vec<u8>>> {
    let (sender, frames) = mpsc::channel();
    thread::Builder::new().spawn(move || {
        while read_frame().is_ok_and(|frame| sender.send(frame).is_ok()) {}
        process::exit(0);
    })?;
    Ok(frames)
}

fn read_frame() -> io::Result<Vec<u8>> {
    let mut length = [0; 4];
    io::stdin().read_exact(&mut length)?;
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    io::stdin().read_exact(&mut frame)?;
    Ok(frame)
}

struct Server {
    frames: Receiver<Vec<u8>>,
    engine: Option<Engine>,
    document: Option<Document>,
}

impl Server {
    fn answer(&mut self, request: Request) -> Result<Vec<u8>> {
        allow_cpu(DECODE_CPU_MAX);
        let file = || self.frames.recv().unwrap_or_default();
        match request {
            Request::Load => {
                let (detector, recogniser) = (file(), file());
                OCR.check(&OCR.files[0], &detector).and(OCR.check(&OCR.files[1], &recogniser))?;
                self.engine = Some(Engine::load(detector, recogniser)?);
                Ok(Vec::new())
            }
            Request::Open => {
                // The file before must not count against the memory of this one.
                self.document = None;
                json(&self.document.insert(Document::open(file())?).outline()?)
            }
            Request::Page { number, with_model } => {
                let document = self.document.as_ref();
                let document = document.ok_or_else(|| Error::internal("no file is open"))?;
                let engine = self.engine.as_ref().filter(|_| with_model);
                json(&document.read(number, engine, || allow_cpu(MODEL_CPU_MAX))?)
            }
        }
    }
}

fn json(result: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(result).map_err(|error| Error::internal(error.to_string()))
}
