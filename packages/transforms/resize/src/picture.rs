//! Fits an image into a box.

use crate::exif;
use althing_sdk::{Result, ensure};
use image::{
    ImageDecoder, ImageEncoder, ImageError, ImageResult,
    codecs::{jpeg::JpegEncoder, png::PngEncoder, webp::WebPEncoder},
    metadata::Orientation,
};
use pictures::{Format, PIXELS_MAX, Pixels, Size, jpeg};

/// The image in `file`, upright and within `bounds`. One that is so already stays as it is.
pub(crate) fn fit(format: Format, file: Vec<u8>, bounds: Size, quality: u8) -> Result<Vec<u8>> {
    ensure!(format != Format::Jpeg || jpeg::is_whole(&file), "the image is cut");
    let Some(mut decoder) = format.decoder(&file).map_err(damaged)? else { return Ok(file) };
    let orientation = decoder.orientation().map_err(damaged)?;
    let (width, height) = decoder.dimensions();
    let size = Size { width, height };
    // The picture is turned when it is small, which is quicker. So the box is turned here.
    let bounds = if is_quarter_turn(orientation) { bounds.turned() } else { bounds };
    let small = size.within(bounds);
    if small == size && orientation == Orientation::NoTransforms {
        drop(decoder);
        return Ok(file);
    }
    let pixels = u64::from(width) * u64::from(height);
    ensure!(pixels <= PIXELS_MAX, "{width} x {height} pixels are too many");

    let notes = Notes::read(&mut *decoder).map_err(damaged)?;
    let mut pixels = Pixels::decode(decoder).map_err(damaged)?;
    drop(file);
    if small != size {
        pixels = pixels.scaled(small)?;
    }
    let pixels = pixels.upright(orientation);

    let mut output = Vec::new();
    match format {
        Format::Jpeg => notes.encode(&pixels, JpegEncoder::new_with_quality(&mut output, quality)),
        Format::Png => notes.encode(&pixels, PngEncoder::new(&mut output)),
        Format::WebP => notes.encode(&pixels, WebPEncoder::new_lossless(&mut output)),
    }
    .map_err(|e| format!("the image cannot be written: {e}"))?;
    Ok(output)
}

fn is_quarter_turn(orientation: Orientation) -> bool {
    matches!(
        orientation,
        Orientation::Rotate90
            | Orientation::Rotate270
            | Orientation::Rotate90FlipH
            | Orientation::Rotate270FlipH
    )
}

fn damaged(error: ImageError) -> String {
    format!("the image is damaged: {error}")
}

/// Notes in a file about its pixels.
struct Notes {
    /// The profile, without which the colours of most phones look pale.
    profile: Option<Vec<u8>>,
    exif: Option<Vec<u8>>,
}

impl Notes {
    fn read(decoder: &mut dyn ImageDecoder) -> ImageResult<Self> {
        let mut exif = decoder.exif_metadata()?;
        if let Some(exif) = &mut exif {
            exif::renew(exif);
        }
        Ok(Self { profile: pictures::profile(decoder)?, exif })
    }

    fn encode(self, pixels: &Pixels, mut encoder: impl ImageEncoder) -> ImageResult<()> {
        // All three formats have a place for both.
        if let Some(profile) = self.profile {
            encoder.set_icc_profile(profile).map_err(ImageError::Unsupported)?;
        }
        if let Some(exif) = self.exif {
            encoder.set_exif_metadata(exif).map_err(ImageError::Unsupported)?;
        }
        let Size { width, height } = pixels.size;
        encoder.write_image(&pixels.bytes, width, height, pixels.colour.into())
    }
}
