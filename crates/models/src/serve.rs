//! The worker loop, which handles requests from stdin sequentially.

use crate::{
    confine::{allow_cpu, confine, yield_to_others},
    document::Document,
    embeddings, media, pixels,
};
use althing_models_wire::{
    Excerpt, Failure, GREETING, MediaRequest, Request,
    limits::{DECODE_CPU_MAX, MODEL_CPU_MAX},
};
use althing_protocol::{Error, Result};
use serde::Serialize;
use std::{
    io::{self, Read, Write},
    process,
    sync::mpsc::{self, Receiver},
    thread,
};

/// The model that a worker loads.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Model {
    Ocr,
    Embeddings,
}

pub(crate) fn serve(model: Option<Model>) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(GREETING.as_bytes())?;
    out.flush()?;
    // Searches and requested thumbnails keep their priority, because somebody is waiting for them.
    if model == Some(Model::Ocr) {
        yield_to_others()?;
    }
    confine()?;
    let mut server =
        Server { model, frames: listen()?, ocr: None, embeddings: None, document: None };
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

/// Reads requests on a separate thread, so that EOF is detected even while a page is being processed. Stdin closes no
/// matter how the node exits.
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
    model: Option<Model>,
    frames: Receiver<Vec<u8>>,
    ocr: Option<pixels::Engine>,
    embeddings: Option<embeddings::Engine>,
    document: Option<Document>,
}

impl Server {
    fn document(&self) -> Result<&Document> {
        self.document.as_ref().ok_or_else(|| Error::internal("no file is open"))
    }

    fn answer(&mut self, request: Request) -> Result<Vec<u8>> {
        allow_cpu(DECODE_CPU_MAX);
        let file = || self.frames.recv().unwrap_or_default();
        match request {
            Request::Load => {
                let first = file();
                let second = file();
                match self.model.ok_or_else(|| Error::internal("this worker has no model"))? {
                    Model::Ocr => self.ocr = Some(pixels::Engine::load(first, second)?),
                    Model::Embeddings => {
                        self.embeddings = Some(embeddings::Engine::load(first, &second)?)
                    }
                }
                Ok(Vec::new())
            }
            Request::Open => {
                // The previous file must not count against this file's memory limit.
                self.document = None;
                json(&self.document.insert(Document::open(file())?).outline()?)
            }
            Request::Page { number, with_model } => {
                let engine = self.ocr.as_ref().filter(|_| with_model);
                json(&self.document()?.read(number, engine, || allow_cpu(MODEL_CPU_MAX))?)
            }
            Request::Layer { number } => json(&self.document()?.layer(number)?),
            Request::Embed => {
                let text = file();
                let engine = self.embeddings.as_ref();
                let engine = engine.ok_or_else(|| Error::internal("no model is loaded"))?;
                json(&engine.read(&String::from_utf8_lossy(&text))?)
            }
            Request::Media(MediaRequest::Thumbnail { size, page }) => {
                json(&media::thumbnail(file(), size, page)?)
            }
            Request::Media(MediaRequest::RawThumbnail { size }) => {
                json(&media::raw_thumbnail(&file(), size)?)
            }
            Request::Media(MediaRequest::Capture) => {
                json(&media::capture(&Excerpt::from_bytes(file())))
            }
            Request::Media(MediaRequest::XmpDate) => json(&media::xmp_date(&file())),
            Request::Media(MediaRequest::TakeoutDate) => json(&media::takeout_date(&file())),
        }
    }
}

fn json(result: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(result).map_err(|error| Error::internal(error.to_string()))
}
