//! A small, upright JPEG of a picture or a page. It has no Exif data, so it does not reveal where a photo was taken.

mod heic;
mod jpeg;
mod raw;
#[cfg(test)]
mod tests;

use crate::{document::Document, pdf, pixels::Picture};
use althing_media_kinds::Format;
use althing_models_wire::{Thumbnail, ThumbnailSize};
use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use image::{
    DynamicImage, ImageDecoder, ImageEncoder, ImageFormat, ImageReader, RgbImage,
    codecs::jpeg::JpegEncoder,
    imageops::{self, FilterType},
    metadata::Orientation,
};
use std::io::Cursor;

const QUALITY: u8 = 82;
const TILE_SHORT_SIDE: f64 = 256.0;
/// Limits the tile size for panoramas.
const TILE_LONG_SIDE: f64 = 1024.0;
const SCREEN_LONG_SIDE: f64 = 1600.0;
/// Below this scale, averaging whole pixels looks as good as a filter, and is much faster.
const AVERAGED_SCALE_MAX: f64 = 0.5;
/// Size limit for ICC colour profiles. Cameras and phones write far smaller ones.
const PROFILE_BYTES_MAX: usize = 64 << 10;

pub(crate) fn thumbnail(file: Vec<u8>, size: ThumbnailSize, page: u32) -> Result<Thumbnail> {
    let profile = colour_profile(&file);
    let document = match Format::of("", &file) {
        Some(Format::Jpeg) => Document::Picture(jpeg::decode(&file, size)?),
        Some(Format::Heic | Format::Heif) => Document::Picture(heic::decode(&file, size)?),
        _ => Document::open(file)?,
    };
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

pub(crate) fn raw_thumbnail(file: &[u8], size: ThumbnailSize) -> Result<Thumbnail> {
    let preview = raw::preview(file).ok_or_else(|| {
        Error::invalid("is a raw file without a JPEG preview; export it as a JPEG")
    })?;
    let mut image = DynamicImage::from(shrink(&jpeg::decode(preview, size)?, size));
    if let Some(orientation) = raw::orientation(file).filter(|_| !is_turned_by_exif(preview)) {
        image.apply_orientation(orientation);
    }
    let jpeg = encode(&image.into_rgb8(), colour_profile(preview))?;
    Ok(Thumbnail { data_base64: BASE64.encode(&jpeg), page_count: None })
}

fn is_turned_by_exif(jpeg: &[u8]) -> bool {
    let decoder = ImageReader::with_format(Cursor::new(jpeg), ImageFormat::Jpeg).into_decoder();
    decoder.and_then(|mut it| it.orientation()).is_ok_and(|it| it != Orientation::NoTransforms)
}

/// Extracts the RGB colour profile. Photos from recent phones look washed out without it.
fn colour_profile(file: &[u8]) -> Option<Vec<u8>> {
    let reader = ImageReader::new(Cursor::new(file)).with_guessed_format().ok()?;
    let Ok(mut decoder) = reader.into_decoder() else { return upright_heic::profile(file) };
    decoder.icc_profile().ok()?.filter(|profile| profile.get(16..20) == Some(b"RGB "))
}

/// Returns the ratio of a thumbnail's sides to those of its picture.
fn scale(width: u32, height: u32, size: ThumbnailSize) -> f64 {
    let short_side = f64::from(width.min(height));
    let long_side = f64::from(width.max(height));
    let scale = match size {
        ThumbnailSize::Tile => (TILE_SHORT_SIDE / short_side).min(TILE_LONG_SIDE / long_side),
        ThumbnailSize::Screen => SCREEN_LONG_SIDE / long_side,
    };
    scale.min(1.0)
}

/// Returns the largest power of two by which a decoder may divide a picture's sides, unless that is 1.
fn reduction(width: u32, height: u32, size: ThumbnailSize) -> Option<u32> {
    let factor = scale(width, height, size).recip() as u32;
    (factor > 1).then(|| 1 << factor.ilog2())
}

fn shrink(picture: &Picture, size: ThumbnailSize) -> RgbImage {
    let pixels = picture.pixels();
    let scale = scale(pixels.width(), pixels.height(), size);
    let [width, height] = [pixels.width(), pixels.height()]
        .map(|side| (f64::from(side) * scale).round().max(1.0) as u32);
    if scale < AVERAGED_SCALE_MAX {
        imageops::thumbnail(pixels, width, height)
    } else {
        imageops::resize(pixels, width, height, FilterType::Triangle)
    }
}

fn encode(pixels: &RgbImage, profile: Option<Vec<u8>>) -> Result<Vec<u8>> {
    let failed = |reason: String| Error::internal(format!("encoding the thumbnail: {reason}"));
    let mut jpeg = Vec::new();
    let mut encoder = JpegEncoder::new_with_quality(&mut jpeg, QUALITY);
    if let Some(profile) = profile.filter(|profile| profile.len() <= PROFILE_BYTES_MAX) {
        encoder.set_icc_profile(profile).map_err(|error| failed(error.to_string()))?;
    }
    encoder.encode_image(pixels).map_err(|error| failed(error.to_string()))?;
    Ok(jpeg)
}
