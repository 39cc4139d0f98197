//! Photos in HEIC.
//!
//! If a file has a colour profile and no `nclx` box, `heic_rs::decode` assumes the narrow range of video, and
//! clips shadows and lights. So this module calls the stages of the library one by one.

use crate::photo::{Photo, check_size, unreadable};
use heic_rs::{
    ChromaFormat, Error, MatrixCoefficients, Mirror, Nclx, PixelLayout, Range, Transform, color,
    context::Context,
    grid,
    hevc::{self, Frame},
    transform,
};
use image::{ColorType, metadata::Orientation};
use pictures::{PIXELS_MAX, Pixels, Size};

/// The colours of a photo without `nclx`: the same as in a JPEG.
const USUAL: Nclx = Nclx {
    primaries: 1,
    transfer: 13,
    matrix: MatrixCoefficients::Bt601,
    matrix_code: 6,
    range: Range::Full,
};

/// Videos and AVIF have this container too. [`read`] refuses them.
pub(crate) fn is_container(file: &[u8]) -> bool {
    file.get(4..8) == Some(b"ftyp")
}

pub(crate) fn read(file: &[u8]) -> Result<Photo, String> {
    let facts = heic_rs::probe(file).map_err(unreadable)?;
    check_size((facts.coded_width, facts.coded_height))?;
    // The library takes most of these files for damaged ones.
    if matches!(facts.chroma, ChromaFormat::Yuv422 | ChromaFormat::Yuv444) {
        return Err("is HEIC in 4:2:2 or 4:4:4, and this task reads 4:2:0; convert it".into());
    }
    Context::open(file).and_then(|file| photo(&file, facts.primary_item)).map_err(unreadable)
}

fn photo(file: &Context<'_>, item: u32) -> Result<Photo, Error> {
    let whole = file.props(item)?;
    // Some writers describe the colours only at the tiles.
    let tile =
        file.props(file.grid(item)?.and_then(|(_, tiles)| tiles.first().copied()).unwrap_or(item))?;
    let nclx = whole.nclx.or(tile.nclx).unwrap_or(USUAL);
    let opacity = file.alpha_item(item)?.map(|item| planes(file, item)).transpose()?;
    let (layout, colour) = match opacity {
        Some(_) => (PixelLayout::Rgba8, ColorType::Rgba8),
        None => (PixelLayout::Rgb8, ColorType::Rgb8),
    };
    let lying =
        color::convert(&planes(file, item)?, opacity.as_ref(), nclx, layout, PIXELS_MAX, None)?;
    let turns: Vec<_> = whole.transforms.into_iter().map(mend_mirror).collect();
    let upright = transform::apply_all(lying, &turns)?;
    let size = Size { width: upright.width, height: upright.height };
    Ok(Photo {
        pixels: Pixels { size, colour, bytes: upright.data },
        // The container has turned the photo. Its EXIF only repeats that turn.
        orientation: Orientation::NoTransforms,
        profile: whole
            .icc
            .or(tile.icc)
            .filter(|profile| profile.get(16..20) == Some(b"RGB "))
            .map(Vec::from),
    })
}

/// In the files of libheif, `imir` 0 exchanges top and bottom. This library takes it for left and right.
fn mend_mirror(transform: Transform) -> Transform {
    match transform {
        Transform::Mirror(Mirror::LeftRight) => Transform::Mirror(Mirror::TopBottom),
        Transform::Mirror(Mirror::TopBottom) => Transform::Mirror(Mirror::LeftRight),
        other => other,
    }
}

fn planes(file: &Context<'_>, item: u32) -> Result<Frame, Error> {
    let decode = |item| {
        let codec = file.props(item)?.hvcc.ok_or(Error::MissingBox("hvcC"))?;
        hevc::decode_still(&codec.parameter_sets(), &codec.split_nals(&file.item_data(item)?)?)
    };
    let Some((grid, tiles)) = file.grid(item)? else { return decode(item) };
    grid::compose(&grid, &tiles.into_iter().map(decode).collect::<Result<Vec<_>, _>>()?, PIXELS_MAX)
}
