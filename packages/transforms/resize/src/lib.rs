//! Scales photos down to fit a bounding box.
//!
//! | argument | meaning |
//! |---|---|
//! | `width`, `height` | the bounding box in pixels; either may be omitted |
//! | `quality` | JPEG or lossy WebP quality: 1 to 100, default 85 |
//! | `place` | location metadata: `remove` (default) or `keep` |
//!
//! The format is detected from the first bytes. Other files pass through unchanged, because they share folders with
//! photos. HEIC, AVIF, animations and images that already fit keep their pixels. A TIFF or raw photo that may reveal
//! its location is rejected.

mod exif;
mod heif;
mod picture;
mod place;

use althing_sdk::{
    Result, ensure, transform,
    transform::{Args, Transform},
};
use pictures::{Format, Size};

const QUALITY_DEFAULT: u8 = 85;
/// Input size limit, larger than any real photo.
const FILE_BYTES_MAX: usize = 256 << 20;

/// The transform.
#[derive(Debug)]
pub struct Resize {
    bounds: Size,
    quality: u8,
    keeps_place: bool,
    /// The input so far. `None` once it is known not to be an image and is being passed through.
    file: Option<Vec<u8>>,
}

impl Transform for Resize {
    fn new(args: &Args) -> Result<Self> {
        let (width, height) = (args.parse("width")?, args.parse("height")?);
        ensure!(width.or(height).is_some(), "argument `width` or `height` is missing");
        let bounds = Size { width: width.unwrap_or(u32::MAX), height: height.unwrap_or(u32::MAX) };
        ensure!(bounds.width > 0 && bounds.height > 0, "`width` and `height` begin at 1");
        let quality = args.parse("quality")?.unwrap_or(QUALITY_DEFAULT);
        ensure!((1..=100).contains(&quality), "argument `quality`: is {quality}, wants 1 to 100");
        let place = args.get("place").unwrap_or("remove");
        ensure!(matches!(place, "remove" | "keep"), "argument `place`: wants remove or keep");
        Ok(Self { bounds, quality, keeps_place: place == "keep", file: Some(Vec::new()) })
    }

    fn process(&mut self, chunk: &[u8], output: &mut Vec<u8>) -> Result<()> {
        let Some(file) = &mut self.file else {
            output.extend(chunk);
            return Ok(());
        };
        let fits = file.len() + chunk.len() <= FILE_BYTES_MAX;
        ensure!(fits, "the image has more than {FILE_BYTES_MAX} bytes");
        file.extend(chunk);
        let has_head = file.len() >= Format::HEAD_BYTES.max(heif::head_bytes(file));
        let is_checked = !self.keeps_place && (heif::is_heif(file) || is_tiff_or_raw(file));
        if has_head && Format::of(file).is_none() && !is_checked {
            output.append(file);
            self.file = None;
        }
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        let file = self.file.take().unwrap_or_default();
        let may_pass = self.keeps_place || !is_tiff_or_raw(&file) || exif::is_placeless(&file);
        ensure!(may_pass, "a TIFF or raw photo cannot lose its place; use a JPEG, or `place=keep`");
        output.extend(match Format::of(&file) {
            Some(format) => self.fit(format, file)?,
            None if heif::is_heif(&file) && !self.keeps_place => place::remove_from_heif(&file)
                .map_err(|error| {
                    format!(
                        "this HEIF cannot lose its place ({error}); use a JPEG, or `place=keep`"
                    )
                })?,
            None => file,
        });
        Ok(())
    }
}

/// Most raw photos begin like a TIFF. The other signatures are for BigTIFF, ORF, RW2, RAF, CRW and CR3.
fn is_tiff_or_raw(head: &[u8]) -> bool {
    let heads = "II*\0|MM\0*|II+\0|MM\0+|IIRO\x08|IIRS\x08|MMOR\0|IIU\0|FUJIFILMCCD|II\x1a\0";
    heads.split('|').any(|known| head.starts_with(known.as_bytes()))
        || head.get(4..12) == Some(b"ftypcrx ")
}

transform!(Resize);
