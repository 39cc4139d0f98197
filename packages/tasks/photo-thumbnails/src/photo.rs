//! Decodes a photo and encodes its thumbnail.

use crate::heic;
use image::{ColorType, ImageEncoder, codecs::jpeg::JpegEncoder, metadata::Orientation};
use pictures::{Format, PIXELS_MAX, Pixels, Size, jpeg};
use std::{error::Error, fmt::Display};

/// JPEG's maximum width or height. Also bounds the scaler's memory, which grows with side length.
const SIDE_PIXELS_MAX: u32 = 65_535;

pub(crate) struct Photo {
    pub(crate) pixels: Pixels,
    pub(crate) orientation: Orientation,
    pub(crate) profile: Option<Vec<u8>>,
}

impl Photo {
    /// Detects the format from the first bytes, because the file extension may be wrong.
    pub(crate) fn read(file: &[u8]) -> Result<Self, String> {
        if heic::is_container(file) {
            return heic::read(file);
        }
        let format =
            Format::of(file).ok_or("is no JPEG, PNG, WebP or HEIC; convert it, or leave it out")?;
        if format == Format::Jpeg && jpeg::end(file).is_none() {
            return Err(unreadable("the file is cut short"));
        }
        let decoder = format.decoder(file).map_err(unreadable)?;
        let mut decoder = decoder.ok_or("is an animation; leave it out")?;
        let (width, height) = decoder.dimensions();
        check_size((width, height))?;
        let orientation = decoder.orientation().map_err(unreadable)?;
        let profile = pictures::profile(&mut *decoder).map_err(unreadable)?;
        let pixels = Pixels::decode(decoder, file, Size { width, height }).map_err(unreadable)?;
        Ok(Self { pixels, orientation, profile })
    }

    /// Encodes a thumbnail, omitting camera metadata so that the location is not revealed.
    pub(crate) fn thumbnail(self, side: u32, quality: u8) -> Result<Vec<u8>, Box<dyn Error>> {
        let small = self.pixels.size.within(Size { width: side, height: side });
        let Pixels { size, colour, bytes } =
            on_white(self.pixels).scaled(small)?.upright(self.orientation);
        let mut file = Vec::new();
        let mut encoder = JpegEncoder::new_with_quality(&mut file, quality);
        if let Some(profile) = self.profile {
            encoder.set_icc_profile(profile)?;
        }
        encoder.write_image(&bytes, size.width, size.height, colour.into())?;
        Ok(file)
    }
}

/// Call this before decoding, because a tiny file can claim any dimensions.
pub(crate) fn check_size((width, height): (u32, u32)) -> Result<(), String> {
    let fits =
        u64::from(width) * u64::from(height) <= PIXELS_MAX && width.max(height) <= SIDE_PIXELS_MAX;
    fits.then_some(()).ok_or_else(|| {
        format!(
            "has {width} x {height} pixels; use at most {PIXELS_MAX}, and {SIDE_PIXELS_MAX} a side"
        )
    })
}

pub(crate) fn unreadable(reason: impl Display) -> String {
    format!("cannot be decoded ({reason}); replace it, or leave it out")
}

/// Flattens transparency onto white for JPEG. Works in place, because the picture may take most of the memory.
fn on_white(mut pixels: Pixels) -> Pixels {
    let colour = match pixels.colour {
        ColorType::La8 => ColorType::L8,
        ColorType::Rgba8 => ColorType::Rgb8,
        _ => return pixels,
    };
    let (channels, bytes) = (usize::from(colour.channel_count()), &mut pixels.bytes);
    let count = bytes.len() / (channels + 1);
    for pixel in 0..count {
        let (from, to) = (pixel * (channels + 1), pixel * channels);
        let opacity = u32::from(bytes[from + channels]);
        for channel in 0..channels {
            let ink = u32::from(255 - bytes[from + channel]) * opacity / 255;
            bytes[to + channel] = 255 - ink as u8;
        }
    }
    bytes.truncate(count * channels);
    Pixels { colour, ..pixels }
}
