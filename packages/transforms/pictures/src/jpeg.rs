//! JPEG decoding and end marker detection.

use crate::{Pixels, Size};
use image::ColorType;
use moxcms::{ColorProfile, DataColorSpace, Layout};
use std::error::Error;
use zune_jpeg::{
    JpegDecoder,
    zune_core::{
        bytestream::ZCursor,
        colorspace::ColorSpace,
        options::{DecoderOptions, JpegScale},
    },
};

const END: u8 = 0xD9;
/// Decoder scale factors, smallest first. Above one half, the decoder's buffers cost more memory than scaling saves.
const SCALES: [JpegScale; 4] =
    [JpegScale::Eighth, JpegScale::Quarter, JpegScale::ThreeEighths, JpegScale::Half];

/// Decodes at a reduced scale if the result still covers `enough`. A progressive JPEG needs twice the memory of its
/// pixels.
pub(crate) fn decode(
    file: &[u8],
    size: Size,
    colour: ColorType,
    enough: Size,
) -> Result<Pixels, Box<dyn Error>> {
    let mut options = DecoderOptions::default()
        .set_strict_mode(false)
        .set_max_width(usize::MAX)
        .set_max_height(usize::MAX);
    let smaller = SCALES
        .into_iter()
        .map(|scale| (scale, reduced(size, scale)))
        .find(|(_, part)| enough.width <= part.width && enough.height <= part.height);
    if let Some((scale, _)) = smaller {
        options = options.jpeg_set_scale(scale);
    }
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(file), options);
    decoder.decode_headers()?;
    let has_inks = matches!(decoder.input_colorspace(), Some(ColorSpace::CMYK | ColorSpace::YCCK));
    let press =
        decoder.icc_profile().and_then(|profile| ColorProfile::new_from_slice(&profile).ok());
    let to_screen = press
        .filter(|press| has_inks && press.color_space == DataColorSpace::Cmyk)
        .and_then(|press| {
            press
                .create_transform_8bit(
                    Layout::Rgba,
                    &ColorProfile::new_srgb(),
                    Layout::Rgb,
                    Default::default(),
                )
                .ok()
        });
    let (space, colour) = match colour {
        ColorType::L8 => (ColorSpace::Luma, colour),
        _ if to_screen.is_some() => (ColorSpace::CMYK, ColorType::Rgb8),
        _ => (ColorSpace::RGB, ColorType::Rgb8),
    };
    decoder.set_options(options.jpeg_set_out_colorspace(space));
    let mut bytes = decoder.decode()?;
    if let Some(to_screen) = to_screen {
        // JPEG stores CMYK inverted, with 0 meaning full ink.
        let inks = Vec::from_iter(bytes.into_iter().map(|ink| !ink));
        bytes = vec![0; inks.len() / 4 * 3];
        to_screen.transform(&inks, &mut bytes)?;
    }
    Ok(Pixels { size: smaller.map_or(size, |(_, part)| part), colour, bytes })
}

fn reduced(size: Size, scale: JpegScale) -> Size {
    let side = |side: u32| (side * scale.numerator() as u32).div_ceil(scale.denominator() as u32);
    Size { width: side(size.width), height: side(size.height) }
}

/// The length up to the end marker, ignoring those of embedded previews. A truncated file has none, and the decoder
/// would fill the rest with grey.
pub fn end(file: &[u8]) -> Option<usize> {
    // Skip the start-of-image marker.
    let mut rest = file.get(2..).unwrap_or_default();
    while let Some((marker, after)) = next_marker(rest) {
        rest = match (marker, after) {
            (END, _) => return Some(file.len() - after.len()),
            // Compressed data and the markers inside it have no length field. Only the next segment's marker has one.
            (0x00 | 0x01 | 0xD0..=0xD8, _) => after,
            (_, [high, low, ..]) => {
                let length = usize::from(u16::from_be_bytes([*high, *low]));
                after.get(length.max(2)..).unwrap_or_default()
            }
            _ => return None,
        };
    }
    None
}

/// The next marker's code and the bytes after it. The skipped bytes are compressed data or junk.
fn next_marker(bytes: &[u8]) -> Option<(u8, &[u8])> {
    let at = bytes.windows(2).position(|pair| pair[0] == 0xFF && pair[1] != 0xFF)?;
    Some((bytes[at + 1], &bytes[at + 2..]))
}
