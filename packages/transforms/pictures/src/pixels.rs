//! The pixels of an image: one to four channels of 8 bits.
//!
//! A 16-bit image loses its low 8 bits, which no screen shows.

use crate::{Format, Size, jpeg};
use fast_image_resize::{
    PixelTrait, ResizeOptions, Resizer,
    images::{TypedImage, TypedImageRef},
    pixels::{U8, U8x2, U8x3, U8x4},
};
use image::{ColorType, ImageDecoder, ImageResult, metadata::Orientation};
use std::error::Error;

/// The pixel limit, which is 384 MiB for a photo. A tiny file can claim to have more.
pub const PIXELS_MAX: u64 = 128 << 20;

/// A picture.
pub struct Pixels {
    pub size: Size,
    /// Grey or RGB, with or without alpha.
    pub colour: ColorType,
    /// Pixel data in row-major order.
    pub bytes: Vec<u8>,
}

impl Pixels {
    /// Decodes `file`, whose header `decoder` has parsed. The result may be downscaled, but not below `enough`.
    pub fn decode(
        decoder: Box<dyn ImageDecoder + '_>,
        file: &[u8],
        enough: Size,
    ) -> Result<Self, Box<dyn Error>> {
        let (width, height) = decoder.dimensions();
        let (size, decoded) = (Size { width, height }, decoder.color_type());
        if Format::of(file) == Some(Format::Jpeg) {
            // Free the decoder's copy of the file.
            drop(decoder);
            return jpeg::decode(file, size, decoded, enough);
        }
        let mut bytes = vec![0; usize::try_from(decoder.total_bytes()).unwrap_or(usize::MAX)];
        decoder.read_image(&mut bytes)?;
        let colour = match decoded {
            ColorType::L16 => ColorType::L8,
            ColorType::La16 => ColorType::La8,
            ColorType::Rgb16 => ColorType::Rgb8,
            ColorType::Rgba16 => ColorType::Rgba8,
            other => other,
        };
        if colour != decoded {
            keep_upper_halves(&mut bytes);
        }
        Ok(Self { size, colour, bytes })
    }

    /// Returns a copy scaled to `size`.
    pub fn scaled(&self, size: Size) -> Result<Self, String> {
        let scaled = match self.colour.channel_count() {
            1 => self.scaled_bytes::<U8>(size),
            2 => self.scaled_bytes::<U8x2>(size),
            3 => self.scaled_bytes::<U8x3>(size),
            _ => self.scaled_bytes::<U8x4>(size),
        };
        let bytes = scaled.map_err(|e| format!("the image cannot be shrunk: {e}"))?;
        Ok(Self { size, colour: self.colour, bytes })
    }

    fn scaled_bytes<P: PixelTrait>(&self, size: Size) -> Result<Vec<u8>, Box<dyn Error>> {
        let Size { width, height } = self.size;
        let from = TypedImageRef::<P>::from_buffer(width, height, &self.bytes)?;
        let mut bytes = vec![0; size.width as usize * size.height as usize * P::size()];
        let mut to = TypedImage::<P>::from_buffer(size.width, size.height, &mut bytes)?;
        // Weight colours by alpha, or those of transparent pixels would bleed.
        let options = ResizeOptions::new().use_alpha(self.colour.has_alpha());
        Resizer::new().resize_typed(&from, &mut to, &options)?;
        Ok(bytes)
    }

    /// Applies `orientation` to make the picture upright.
    pub fn upright(self, orientation: Orientation) -> Self {
        let Size { width, height } = self.size;
        let (right, bottom) = (width - 1, height - 1);
        // Maps each output pixel to its source position.
        let (size, place): (_, &dyn Fn(u32, u32) -> (u32, u32)) = match orientation {
            Orientation::NoTransforms => return self,
            Orientation::FlipHorizontal => (self.size, &|x, y| (right - x, y)),
            Orientation::Rotate180 => (self.size, &|x, y| (right - x, bottom - y)),
            Orientation::FlipVertical => (self.size, &|x, y| (x, bottom - y)),
            Orientation::Rotate90FlipH => (self.size.turned(), &|x, y| (y, x)),
            Orientation::Rotate90 => (self.size.turned(), &|x, y| (y, bottom - x)),
            Orientation::Rotate270FlipH => (self.size.turned(), &|x, y| (right - y, bottom - x)),
            Orientation::Rotate270 => (self.size.turned(), &|x, y| (right - y, x)),
        };
        let pixel_bytes = usize::from(self.colour.bytes_per_pixel());
        let mut bytes = Vec::with_capacity(self.bytes.len());
        for y in 0..size.height {
            for x in 0..size.width {
                let (x, y) = place(x, y);
                let at = (y as usize * width as usize + x as usize) * pixel_bytes;
                bytes.extend_from_slice(&self.bytes[at..at + pixel_bytes]);
            }
        }
        Self { size, colour: self.colour, bytes }
    }
}

/// The colour profile of the decoded pixels.
pub fn profile(decoder: &mut dyn ImageDecoder) -> ImageResult<Option<Vec<u8>>> {
    // CMYK is converted to RGB during decoding, so its profile no longer applies.
    let space: &[u8] = if decoder.color_type().has_color() { b"RGB " } else { b"GRAY" };
    Ok(decoder.icc_profile()?.filter(|profile| profile.get(16..20) == Some(space)))
}

/// Converts 16-bit samples to 8 bits.
fn keep_upper_halves(bytes: &mut Vec<u8>) {
    let upper = if cfg!(target_endian = "little") { 1 } else { 0 };
    let count = bytes.len() / 2;
    for at in 0..count {
        bytes[at] = bytes[2 * at + upper];
    }
    bytes.truncate(count);
}
