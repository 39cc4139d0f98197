//! A small, upright JPEG of a picture or a page. It has no Exif data, so it does not reveal where a photo was taken.

use crate::{document::Document, pdf, pixels::Picture};
use althing_models_wire::{Thumbnail, ThumbnailSize};
use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use image::{
    ImageDecoder, ImageEncoder, ImageReader, RgbImage, codecs::jpeg::JpegEncoder, imageops,
};
use std::io::Cursor;

const QUALITY: u8 = 82;
const TILE_SHORT_SIDE: f64 = 256.0;
/// Limits the tile size for panoramas.
const TILE_LONG_SIDE: f64 = 1024.0;
const SCREEN_LONG_SIDE: f64 = 1600.0;
/// Size limit for ICC colour profiles. Cameras and phones write far smaller ones.
const PROFILE_BYTES_MAX: usize = 64 << 10;

pub(crate) fn thumbnail(file: Vec<u8>, size: ThumbnailSize, page: u32) -> Result<Thumbnail> {
    let profile = colour_profile(&file).filter(|profile| profile.len() <= PROFILE_BYTES_MAX);
    let document = Document::open(file)?;
    let page_count = match &document {
        Document::Picture(_) => None,
        Document::Tiff(bytes) => Some(Picture::tiff_page_count(bytes)?),
        Document::Pdf(pdf) => Some(pdf.pages().len() as u32),
    };
    let last = page_count.unwrap_or(1);
    if !(1..=last).contains(&page) {
        return Err(Error::invalid(format!("has no page {page}; choose one from 1 to {last}")));
    }
    let picture = match document {
        Document::Picture(picture) => picture,
        Document::Tiff(bytes) => Picture::tiff(&bytes, page)?,
        Document::Pdf(pdf) => pdf::draw(pdf::page(&pdf, page)?)?.picture,
    };
    let jpeg = encode(&shrink(&picture, size), profile)?;
    Ok(Thumbnail { data_base64: BASE64.encode(&jpeg), page_count })
}

/// Extracts the RGB colour profile. Photos from recent phones look washed out without it.
fn colour_profile(file: &[u8]) -> Option<Vec<u8>> {
    let reader = ImageReader::new(Cursor::new(file)).with_guessed_format().ok()?;
    let Ok(mut decoder) = reader.into_decoder() else { return upright_heic::profile(file) };
    decoder.icc_profile().ok()?.filter(|profile| profile.get(16..20) == Some(b"RGB "))
}

fn shrink(picture: &Picture, size: ThumbnailSize) -> RgbImage {
    let whole = picture.size();
    let scale = match size {
        ThumbnailSize::Tile => {
            (TILE_SHORT_SIDE / whole.min_side()).min(TILE_LONG_SIDE / whole.max_side())
        }
        ThumbnailSize::Screen => SCREEN_LONG_SIDE / whole.max_side(),
    };
    let scaled = |side: f64| (side * scale.min(1.0)).round().max(1.0) as u32;
    imageops::thumbnail(picture.pixels(), scaled(whole.width), scaled(whole.height))
}

fn encode(pixels: &RgbImage, profile: Option<Vec<u8>>) -> Result<Vec<u8>> {
    let failed = |reason: String| Error::internal(format!("encoding the thumbnail: {reason}"));
    let mut jpeg = Vec::new();
    let mut encoder = JpegEncoder::new_with_quality(&mut jpeg, QUALITY);
    if let Some(profile) = profile {
        encoder.set_icc_profile(profile).map_err(|error| failed(error.to_string()))?;
    }
    encoder.encode_image(pixels).map_err(|error| failed(error.to_string()))?;
    Ok(jpeg)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    /// When upright, each of these pictures is 96 x 64 pixels and has the colours in `QUARTERS`.
    const PICTURES: &str = "../../packages/tasks/photo-thumbnails/tests/pictures";
    const QUARTERS: [[u8; 3]; 4] = [[200, 30, 30], [30, 200, 30], [30, 30, 200], [255, 255, 255]];

    #[test]
    fn thumbnails_are_upright_and_have_no_exif_for_all_formats_and_orientations() {
        let files = Vec::from_iter(fs::read_dir(PICTURES).unwrap().map(Result::unwrap));
        assert!(files.len() > 20);
        for file in files {
            let name = file.file_name().into_string().unwrap();
            let made = thumbnail(fs::read(file.path()).unwrap(), ThumbnailSize::Tile, 1).unwrap();
            let jpeg = BASE64.decode(made.data_base64.as_bytes()).unwrap();
            let seen = image::load_from_memory(&jpeg).unwrap().into_rgb8();
            assert_eq!(seen.dimensions(), (96, 64), "{name}");
            for (place, expected) in [(24, 16), (72, 16), (24, 48), (72, 48)].iter().zip(QUARTERS) {
                let colour = seen[*place].0;
                let is_near = colour.iter().zip(expected).all(|(it, to)| it.abs_diff(to) < 8);
                assert!(is_near, "{name}: {colour:?}");
            }
            let text = String::from_utf8_lossy(&jpeg);
            assert!(!text.contains("Exif"), "{name}");
            assert_eq!(text.contains("ICC_PROFILE"), name.starts_with("profile"), "{name}");
        }
    }

    #[test]
    fn dimensions_are_bounded_and_never_zero() {
        for (from, size, to) in [
            ((800, 600), ThumbnailSize::Tile, (341, 256)),
            ((9000, 1), ThumbnailSize::Tile, (1024, 1)),
            ((100, 3200), ThumbnailSize::Screen, (50, 1600)),
        ] {
            let picture = Picture::new(RgbImage::new(from.0, from.1)).unwrap();
            assert_eq!(shrink(&picture, size).dimensions(), to);
        }
    }
}
