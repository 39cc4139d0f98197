//! Removes the location from a file without decoding its pixels. Any text or appended video may reveal the location.

use crate::exif;
use heic_rs::Error::Unsupported;
use img_parts::{DynImage, ImageEXIF, jpeg::markers};
use std::error::Error;

/// PNG and WebP chunk types needed to render the image.
const CHUNKS: &[u8] = b"IHDRPLTEIDATIENDtRNSgAMAcHRMsRGBiCCPcICPpHYsacTLfcTLfdAT\
    VP8 VP8LVP8XALPHICCPANIMANMF";

/// Strips location metadata from a JPEG, PNG or WebP file.
pub(crate) fn remove(mut file: Vec<u8>) -> Result<Vec<u8>, Box<dyn Error>> {
    if let Some([b'V', b'P', b'8', b'X', .., flags]) = file.get_mut(12..21) {
        // The library would leave the WebP's XMP flag set.
        *flags &= !0b100;
    }
    let mut image = DynImage::from_bytes(file.into())?.ok_or("its format is unknown")?;
    let notes = image.exif().and_then(|notes| exif::rewrite(&notes, false));
    let stays = |name| CHUNKS.as_chunks().0.contains(&name);
    match &mut image {
        DynImage::Jpeg(jpeg) => jpeg.segments_mut().retain(|segment| match segment.marker() {
            markers::APP0 => segment.contents().starts_with(b"JFIF"),
            markers::APP2 => segment.contents().starts_with(b"ICC_PROFILE"),
            // Keep APP14, which specifies the colour encoding.
            markers::APP1..=markers::APP13 | markers::APP15 | markers::COM => false,
            _ => true,
        }),
        DynImage::Png(png) => png.chunks_mut().retain(|chunk| stays(chunk.kind())),
        DynImage::WebP(webp) => webp.chunks_mut().retain(|chunk| stays(chunk.id())),
    }
    image.set_exif(notes.map(Into::into));
    Ok(image.encoder().bytes().into())
}

/// Strips location metadata from a HEIC or AVIF file. Overwrites it in place to keep the file's offsets valid.
pub(crate) fn remove_from_heif(file: &[u8]) -> heic_rs::Result<Vec<u8>> {
    let meta = heic_rs::meta::parse(file)?;
    let mut output = file.to_vec();
    for item in meta.items.iter().filter(|item| matches!(&item.item_type, b"Exif" | b"mime")) {
        let old = meta.item_data(file, item.id)?;
        let Some(first) = old.first() else { continue };
        let at = file.element_offset(first).ok_or(Unsupported("notes in several pieces"))?;
        let notes = &mut output[at..at + old.len()];
        notes.fill(0);
        if let Some(start) = old.windows(4).position(|head| matches!(head, b"II*\0" | b"MM\0*")) {
            // Decoders reject an item that is not EXIF. A header followed by zeros is valid, empty EXIF.
            let new = exif::rewrite(&old[start..], false).unwrap_or_else(|| b"II*\0\x08".into());
            notes.iter_mut().zip(old[..start].iter().chain(&new)).for_each(|(to, by)| *to = *by);
        }
    }
    Ok(output)
}
