//! Opens documents and chooses between the text layer and OCR for each page.

use crate::{
    layout::{Piece, check_count, sheet},
    pdf::{self, TextLayer},
    pixels::{Engine, Picture},
};
use althing_media_kinds::Format;
use althing_models_wire::{Layer, OcrSource, Outline, Sheet};
use althing_protocol::{Error, Result};
use hayro::{
    hayro_syntax::{Pdf, page::Page},
    kurbo::Affine,
};
use image::ImageFormat;

pub(crate) enum Document {
    Picture(Picture),
    Pdf(Pdf),
    Tiff(Vec<u8>),
}

impl Document {
    /// Detects the format from the content, because names and media types are often wrong.
    pub(crate) fn open(bytes: Vec<u8>) -> Result<Self> {
        match Format::of("", &bytes) {
            Some(Format::Pdf) => pdf::open(bytes).map(Self::Pdf),
            Some(Format::Jpeg) => Picture::decode(&bytes, ImageFormat::Jpeg).map(Self::Picture),
            Some(Format::Png) => Picture::decode(&bytes, ImageFormat::Png).map(Self::Picture),
            Some(Format::WebP) => Picture::decode(&bytes, ImageFormat::WebP).map(Self::Picture),
            Some(Format::Heic | Format::Heif) => Picture::heic(&bytes).map(Self::Picture),
            Some(Format::Tiff) => Ok(Self::Tiff(bytes)),
            None if bytes.is_empty() => Err(Error::invalid("is empty; copy the file again")),
            None => Err(Error::invalid("is not a JPEG, PNG, WebP, HEIC, TIFF or PDF; convert it")),
        }
    }

    pub(crate) fn outline(&self) -> Result<Outline> {
        let (page_count, attachments) = match self {
            Self::Picture(_) => (1, Vec::new()),
            Self::Tiff(bytes) => (Picture::tiff_page_count(bytes)?, Vec::new()),
            Self::Pdf(pdf) => (pdf.pages().len() as u32, pdf::attachments(pdf)?),
        };
        Ok(Outline { page_count, attachments })
    }

    /// Reads what page `number` (1-based) gives without the model.
    pub(crate) fn layer(&self, number: u32) -> Result<Layer> {
        let Self::Pdf(pdf) = self else { return Ok(Layer::default()) };
        let page = pdf::page(pdf, number)?;
        let TextLayer { mut pieces, is_whole } = pdf::text_layer(page);
        check_count(pieces.len())?;
        pdf::add_form_values(page, &mut pieces)?;
        let Sheet { lines, .. } = sheet(number, pdf::size(page), OcrSource::Text, pieces);
        Ok(Layer { lines, is_whole })
    }

    /// Reads page `number` (1-based). Calls `decoded` when only inference remains.
    pub(crate) fn read(
        &self,
        number: u32,
        engine: Option<&Engine>,
        decoded: impl FnOnce(),
    ) -> Result<Sheet> {
        match self {
            Self::Picture(picture) => {
                decoded();
                let pieces = engine.ok_or_else(needs_model)?.read(picture)?;
                Ok(sheet(number, picture.size(), OcrSource::Pixels, pieces))
            }
            Self::Tiff(bytes) => {
                Self::Picture(Picture::tiff(bytes, number)?).read(number, engine, decoded)
            }
            Self::Pdf(pdf) => {
                let page = pdf::page(pdf, number)?;
                let (source, mut pieces) = read_pdf(page, engine, decoded)?;
                pdf::add_form_values(page, &mut pieces)?;
                Ok(sheet(number, pdf::size(page), source, pieces))
            }
        }
    }
}

fn read_pdf<'a>(
    page: &'a Page<'a>,
    engine: Option<&Engine>,
    decoded: impl FnOnce(),
) -> Result<(OcrSource, Vec<Piece>)> {
    let TextLayer { pieces, is_whole } = pdf::text_layer(page);
    let layer = is_whole.then_some(pieces);
    check_count(layer.as_ref().map_or(0, Vec::len))?;
    let Some(engine) = engine else {
        return Ok((OcrSource::Text, layer.ok_or_else(needs_model)?));
    };
    let drawing = pdf::draw(page)?;
    decoded();
    if let Some(layer) = layer
        && !engine.refutes(&drawing.picture, &layer, drawing.scale)?
    {
        return Ok((OcrSource::Text, layer));
    }
    if drawing.has_gap {
        return Err(Error::invalid("contains a damaged picture; export the PDF again"));
    }
    let mut pieces = engine.read(&drawing.picture)?;
    for piece in &mut pieces {
        piece.strip = piece.strip.mapped(Affine::scale(drawing.scale).inverse());
    }
    Ok((OcrSource::Pixels, pieces))
}

fn needs_model() -> Error {
    Error::conflict("needs the model")
}
