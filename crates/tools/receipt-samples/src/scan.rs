//! Makes a page look scanned: crooked, faded, unevenly lit, noisy and compressed.

use crate::Chance;
use hayro::{PixmapSettings, RenderCache, hayro_syntax::Pdf};
use image::{ExtendedColorType, codecs::jpeg::JpegEncoder};
use rand::RngExt as _;
use std::io;

const SKEW_DEGREES_MAX: f32 = 4.0;
/// Background margin around the paper, in pixels, to allow for the skew.
const BORDER: usize = 40;

/// Ink coverage per pixel, from 0 to 255.
struct Ink {
    width: usize,
    height: usize,
    pixels: Vec<u8>,
}

pub(crate) struct Scan {
    pub(crate) width: usize,
    pub(crate) height: usize,
    pub(crate) jpeg: Vec<u8>,
}

/// Simulates a scan of the first page of `pdf`. Worn paper has a fold, and its print fades towards the amounts.
pub(crate) fn of(pdf: Vec<u8>, is_worn: bool, chance: &mut Chance) -> io::Result<Scan> {
    let ink = Ink::render(pdf, chance.random_range(1.8..2.6))
        .ok_or_else(|| io::Error::other("the sample's PDF cannot be drawn"))?;
    let (sin, cos) =
        chance.random_range(-SKEW_DEGREES_MAX..SKEW_DEGREES_MAX).to_radians().sin_cos();
    let [paper, desk, contrast, shade, noise]: [f32; 5] =
        [215.0..250.0, 70.0..200.0, 0.55..0.9, 0.0..0.25, 10.0..40.0]
            .map(|range| chance.random_range(range));
    let width = ink.width + 2 * BORDER;
    let height = ink.height + 2 * BORDER;
    let fold = is_worn.then(|| chance.random_range(0..height));
    let fading = if is_worn { chance.random_range(0.3..0.7) } else { 0.0_f32 };
    let mut pixels = Vec::with_capacity(width * height);
    for row in 0..height {
        let light = 1.0 - shade * row as f32 / height as f32;
        // A fold rubs the print off, and casts a shadow.
        let crease = fold.map_or(0.0, |fold| 1.0 / (1.0 + row.abs_diff(fold) as f32 / 3.0));
        for column in 0..width {
            let contrast =
                contrast * (1.0 - crease) * (1.0 - fading * column as f32 / width as f32);
            let x = column as f32 - width as f32 / 2.0;
            let y = row as f32 - height as f32 / 2.0;
            let cover = ink.at(x * cos - y * sin, x * sin + y * cos);
            let grey = cover.map_or(desk, |cover| paper * (1.0 - contrast * cover));
            pixels.push(
                (grey * light * (1.0 - 0.4 * crease) + noise * (chance.random::<f32>() - 0.5))
                    as u8,
            );
        }
    }
    let mut jpeg = Vec::new();
    JpegEncoder::new_with_quality(&mut jpeg, chance.random_range(45..80))
        .encode(&pixels, width as u32, height as u32, ExtendedColorType::L8)
        .map_err(io::Error::other)?;
    Ok(Scan { width, height, jpeg })
}

impl Ink {
    fn render(pdf: Vec<u8>, scale: f32) -> Option<Self> {
        let pdf = Pdf::new(pdf).ok()?;
        let size = PixmapSettings { x_scale: scale, y_scale: scale, ..PixmapSettings::default() };
        let page = pdf.pages().first()?;
        let cache = RenderCache::new();
        let drawn = hayro::render(page, &cache, &Default::default(), &Default::default(), &size);
        // The background is transparent, so alpha is ink.
        let pixels = drawn.data().iter().map(|pixel| pixel.a).collect();
        Some(Self { width: drawn.width().into(), height: drawn.height().into(), pixels })
    }

    /// Ink coverage from 0 to 1 at a point relative to the centre. `None` outside the paper.
    fn at(&self, x: f32, y: f32) -> Option<f32> {
        let x = x + self.width as f32 / 2.0;
        let y = y + self.height as f32 / 2.0;
        let column = x as usize;
        let row = y as usize;
        if x < 0.0 || y < 0.0 || column + 1 >= self.width || row + 1 >= self.height {
            return None;
        }
        let mix = |a: f32, b: f32, share: f32| a + (b - a) * share;
        let along = |row: usize| {
            let at = row * self.width + column;
            mix(self.pixels[at].into(), self.pixels[at + 1].into(), x.fract())
        };
        Some(mix(along(row), along(row + 1), y.fract()) / 255.0)
    }
}
