//! PDF text extraction, rendering and attachments.

mod attachments;
mod form;
mod layer;
mod letter;
mod rubbish;
mod run;

pub(crate) use attachments::attachments;
pub(crate) use form::add_form_values;
pub(crate) use layer::{TextLayer, text_layer};

use crate::pixels::Picture;
use althing_protocol::{
    Error, Result,
    charset::{WINDOWS_1252, decode_lossy},
};
use hayro::{
    PixmapSettings, RenderCache, RenderSettings,
    hayro_interpret::{InterpreterSettings, InterpreterWarning},
    hayro_syntax::{
        LoadPdfError, Pdf,
        object::{self, Array, Stream},
        page::Page,
    },
    kurbo::Size,
    vello_cpu::color::palette::css::WHITE,
};
use image::RgbImage;
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

/// Short side of a rendered page, in pixels (240 dpi for A4). The size in points is ignored because scanners write
/// arbitrary values.
const SHORT_SIDE: f64 = 2000.0;
const PIXELS_MAX: f64 = 24_000_000.0;
/// The renderer uses 16-bit pixel dimensions.
const LONG_SIDE_MAX: f64 = 60_000.0;

/// A rendered page.
pub(crate) struct Drawing {
    pub(crate) picture: Picture,
    /// Pixels per point.
    pub(crate) scale: f64,
    /// Whether a picture on the page could not be decoded.
    pub(crate) has_gap: bool,
}

pub(crate) fn open(bytes: Vec<u8>) -> Result<Pdf> {
    // Given a truncated file, the parser would recover the first pages and silently drop the rest.
    if !bytes.windows(5).rev().any(|window| window == b"%%EOF") {
        return Err(Error::invalid("the PDF is truncated; copy the file again"));
    }
    match Pdf::new(bytes) {
        Ok(pdf) if !pdf.pages().is_empty() => Ok(pdf),
        Err(LoadPdfError::Decryption(_)) => Err(Error::invalid(
            "the PDF is locked; open it with its password and save a copy without one",
        )),
        _ => Err(Error::invalid("the PDF is damaged or has no pages; export it again")),
    }
}

/// Returns page `number` (1-based).
pub(crate) fn page(pdf: &Pdf, number: u32) -> Result<&Page<'_>> {
    let page = number.checked_sub(1).and_then(|at| pdf.pages().get(at as usize));
    let page = page.ok_or_else(|| Error::internal("the PDF has no such page"))?;
    let parts: Vec<Stream> = match page.raw().get::<Array>("Contents") {
        Some(parts) => parts.iter().collect(),
        None => Vec::from_iter(page.raw().get("Contents")),
    };
    // The interpreter would silently skip a content stream that fails to decode.
    if parts.iter().any(|part| !part.raw_data().is_empty() && part.decoded_data().is_err()) {
        return Err(Error::invalid("is damaged; export the PDF again, or choose other pages"));
    }
    Ok(page)
}

/// Returns the page's displayed size in points.
pub(crate) fn size(page: &Page<'_>) -> Size {
    let (width, height) = page.render_dimensions();
    Size::new(width.into(), height.into())
}

/// Decodes a string that is no part of a page's content, such as a name.
fn text_of(string: &object::String<'_>) -> String {
    // PDF's own encoding has the same accented letters as Windows-1252.
    decode_lossy(string.as_bytes(), WINDOWS_1252).into_owned()
}

pub(crate) fn draw<'a>(page: &'a Page<'a>) -> Result<Drawing> {
    let size = size(page);
    let scale = (SHORT_SIDE / size.min_side())
        .min((PIXELS_MAX / size.area()).sqrt())
        .min(LONG_SIDE_MAX / size.max_side());
    let has_gap = Arc::new(AtomicBool::new(false));
    let noted = has_gap.clone();
    let warning_sink = Arc::new(move |warning| {
        if matches!(warning, InterpreterWarning::ImageDecodeFailure) {
            noted.store(true, Ordering::Relaxed);
        }
    });
    let pixmap = hayro::render(
        page,
        &RenderCache::new(),
        &InterpreterSettings { warning_sink, ..InterpreterSettings::default() },
        &RenderSettings { force_image_interpolation: true, ..RenderSettings::default() },
        &PixmapSettings { x_scale: scale as f32, y_scale: scale as f32, bg_color: WHITE },
    );
    let bytes = pixmap.data().iter().flat_map(|pixel| [pixel.r, pixel.g, pixel.b]).collect();
    let pixels = RgbImage::from_raw(pixmap.width().into(), pixmap.height().into(), bytes);
    let picture = Picture::new(pixels.unwrap_or_default())?;
    Ok(Drawing { picture, scale, has_gap: has_gap.load(Ordering::Relaxed) })
}
