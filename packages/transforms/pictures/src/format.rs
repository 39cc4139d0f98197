//! Supported image formats.

use image::{
    ImageDecoder, ImageResult,
    codecs::{jpeg::JpegDecoder, png::PngDecoder, webp::WebPDecoder},
};
use std::io::Cursor;

/// An image format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Jpeg,
    Png,
    WebP,
}

impl Format {
    /// The number of bytes needed to detect the format.
    pub const HEAD_BYTES: usize = 12;

    /// Detects the format from a file's first bytes.
    pub fn of(head: &[u8]) -> Option<Self> {
        match head {
            [0xFF, 0xD8, 0xFF, ..] => Some(Self::Jpeg),
            [0x89, b'P', b'N', b'G', b'\r', b'\n', 0x1A, b'\n', ..] => Some(Self::Png),
            [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some(Self::WebP),
            _ => None,
        }
    }

    /// Parses the header and returns a decoder, or `None` for an animation, which would lose all but one frame.
    pub fn decoder(self, file: &[u8]) -> ImageResult<Option<Box<dyn ImageDecoder + '_>>> {
        let file = Cursor::new(file);
        Ok(match self {
            Self::Jpeg => Some(Box::new(JpegDecoder::new(file)?)),
            Self::Png => {
                let decoder = PngDecoder::new(file)?;
                if decoder.is_apng()? { None } else { Some(Box::new(decoder)) }
            }
            Self::WebP => {
                let decoder = WebPDecoder::new(file)?;
                if decoder.has_animation() { None } else { Some(Box::new(decoder)) }
            }
        })
    }
}
