//! Fits an image into a box.

use crate::{Resize, exif, place};
use althing_sdk::{Result, ensure};
use image::{
    ImageDecoder, ImageEncoder, ImageResult,
    codecs::{
        jpeg::JpegEncoder,
        png::{CompressionType, FilterType, PngEncoder},
    },
    metadata::Orientation,
};
use image_webp::{ColorType, EncoderParams, WebPDecoder, WebPEncoder};
use pictures::{Format, PIXELS_MAX, Pixels, Size, jpeg};
use std::{error::Error, fmt::Display, io::Cursor};

impl Resize {
    /// Rotates the image upright and scales it to fit the bounds. Keeps the original pixels if re-encoding would
    /// enlarge the file.
    pub(crate) fn fit(&self, format: Format, mut file: Vec<u8>) -> Result<Vec<u8>> {
        let bytes_max = file.len();
        let end = if format == Format::Jpeg {
            jpeg::end(&file).ok_or("the image is cut")?
        } else {
            file.len()
        };
        if !self.keeps_place {
            file.truncate(end);
            file = place::remove(file).map_err(damaged)?;
        }
        let Some(mut decoder) = format.decoder(&file).map_err(damaged)? else { return Ok(file) };
        let orientation = decoder.orientation().map_err(damaged)?;
        let (width, height) = decoder.dimensions();
        let size = Size { width, height };
        // Rotating the picture is faster after shrinking, so rotate the box here instead.
        let is_quarter_turn = matches!(orientation.to_exif(), 5..=8);
        let bounds = if is_quarter_turn { self.bounds.turned() } else { self.bounds };
        let small = size.within(bounds);
        if small == size && orientation == Orientation::NoTransforms {
            drop(decoder);
            return Ok(file);
        }
        let pixels = u64::from(width) * u64::from(height);
        ensure!(pixels <= PIXELS_MAX, "{width} x {height} pixels are too many");

        let notes = Metadata::read(&mut *decoder).map_err(damaged)?;
        let mut pixels = Pixels::decode(decoder, &file, small).map_err(damaged)?;
        if small != pixels.size {
            pixels = pixels.scaled(small)?;
        }
        let pixels = pixels.upright(orientation);

        let is_lossy = format == Format::Jpeg
            || WebPDecoder::new(Cursor::new(&file)).is_ok_and(|mut webp| webp.is_lossy());
        for quality in (1..=self.quality).rev().step_by(15).take(if is_lossy { 4 } else { 1 }) {
            let output = notes.encode(&pixels, format, is_lossy.then_some(quality));
            let output = output.map_err(|e| format!("the image cannot be written: {e}"))?;
            if output.len() <= bytes_max {
                return Ok(output);
            }
        }
        Ok(file)
    }
}

fn damaged(error: impl Display) -> String {
    format!("the image is damaged: {error}")
}

/// Image metadata. The encoders omit empty fields.
struct Metadata {
    /// ICC colour profile. Most phone photos look washed out without it.
    profile: Vec<u8>,
    exif: Vec<u8>,
}

impl Metadata {
    fn read(decoder: &mut dyn ImageDecoder) -> ImageResult<Self> {
        let mut exif = decoder.exif_metadata()?.and_then(|notes| exif::rewrite(&notes, true));
        // Clear the orientation tag, since the pixels will be rotated upright.
        let _ = exif.as_deref_mut().map(Orientation::remove_from_exif_chunk);
        Ok(Self {
            profile: pictures::profile(decoder)?.unwrap_or_default(),
            exif: exif.unwrap_or_default(),
        })
    }

    /// Encodes losslessly if there is no `quality`.
    fn encode(
        &self,
        pixels: &Pixels,
        format: Format,
        quality: Option<u8>,
    ) -> Result<Vec<u8>, Box<dyn Error>> {
        let mut file = Vec::new();
        match (format, quality) {
            (Format::WebP, _) => {
                let mut params = EncoderParams::default();
                (params.use_lossy, params.lossy_quality) =
                    (quality.is_some(), quality.unwrap_or(100));
                let mut encoder = WebPEncoder::new(&mut file);
                encoder.set_params(params);
                encoder.set_icc_profile(self.profile.clone());
                encoder.set_exif_metadata(self.exif.clone());
                let colour =
                    if pixels.colour.has_alpha() { ColorType::Rgba8 } else { ColorType::Rgb8 };
                encoder.encode(&pixels.bytes, pixels.size.width, pixels.size.height, colour)?;
            }
            (_, Some(quality)) => {
                self.write(pixels, JpegEncoder::new_with_quality(&mut file, quality))?
            }
            (_, None) => {
                let (packing, filter) = (CompressionType::Default, FilterType::Adaptive);
                self.write(pixels, PngEncoder::new_with_quality(&mut file, packing, filter))?;
            }
        }
        Ok(file)
    }

    fn write(&self, pixels: &Pixels, mut encoder: impl ImageEncoder) -> Result<(), Box<dyn Error>> {
        encoder.set_icc_profile(self.profile.clone())?;
        encoder.set_exif_metadata(self.exif.clone())?;
        let Size { width, height } = pixels.size;
        Ok(encoder.write_image(&pixels.bytes, width, height, pixels.colour.into())?)
    }
}
