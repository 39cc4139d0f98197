//! HEIC decoding.

use crate::photo::{Photo, check_size, unreadable};
use heic_rs::{ChromaFormat, PixelLayout};
use image::{ColorType, metadata::Orientation};
use pictures::{PIXELS_MAX, Pixels, Size};

/// Detects the HEIC container. Also matches videos and AVIF, which [`read`] rejects.
pub(crate) fn is_container(file: &[u8]) -> bool {
    file.get(4..8) == Some(b"ftyp")
}

pub(crate) fn read(file: &[u8]) -> Result<Photo, String> {
    let facts = heic_rs::probe(file).map_err(unreadable)?;
    check_size((facts.coded_width, facts.coded_height))?;
    // The library would report most of these files as corrupt.
    if matches!(facts.chroma, ChromaFormat::Yuv422 | ChromaFormat::Yuv444) {
        return Err("is HEIC in 4:2:2 or 4:4:4, and this task reads 4:2:0; convert it".into());
    }
    let upright = upright_heic::decode(file, PIXELS_MAX).map_err(unreadable)?;
    let size = Size { width: upright.width, height: upright.height };
    let colour = match upright.layout {
        PixelLayout::Rgba8 => ColorType::Rgba8,
        _ => ColorType::Rgb8,
    };
    Ok(Photo {
        pixels: Pixels { size, colour, bytes: upright.data },
        // The container's rotation is already applied. The EXIF orientation only repeats it.
        orientation: Orientation::NoTransforms,
        profile: upright_heic::profile(file),
    })
}
