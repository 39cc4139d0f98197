//! OCR: detects text lines, determines the page orientation, and recognises each line.

mod detect;
mod picture;
mod recognise;

pub(crate) use picture::Picture;

use crate::{
    geometry::{Strip, direction, median, wrap},
    layout::{Piece, check_count},
};
use althing_protocol::{Error, Result};
use detect::{Detector, GRID};
use hayro::kurbo::{Affine, Size};
use recognise::Recogniser;
use rten::ModelOptions;
use std::{f64::consts::TAU, fmt::Display};

/// Detection time grows with the pixel count. This is enough for most receipts.
const FIRST_PASS_PIXELS: f64 = 500_000.0;
/// Minimum short side in the first pass. Long receipts may exceed the pixel budget to keep it.
const FIRST_PASS_SIDE_MIN: f64 = 448.0;
/// The maximum number of pixels in one detection pass over a page.
const PASS_PIXELS_MAX: f64 = 8_000_000.0;
/// Below this line height in pixels, the detector misses some lines and merges others.
const LINE_HEIGHT_MIN: f64 = 16.0;
/// The target line height for the second pass.
const LINE_HEIGHT: f64 = 20.0;
/// In radians. A page with more skew is straightened for a second pass.
const SKEW_MAX: f64 = 0.15;
/// Lines with lower confidence are discarded as logos, folds or dirt.
const CONFIDENCE_MIN: f64 = 0.5;
/// Higher confidence threshold for single characters, because any speck resembles some character.
const LONE_CONFIDENCE_MIN: f64 = 0.75;
/// An orientation wins once it leads by this many legible characters.
const LEAD_MIN: f64 = 12.0;
/// The number of lines sampled in a spot check of a page.
const SAMPLES: usize = 3;

pub(crate) struct Engine {
    detector: Detector,
    recogniser: Recogniser,
}

impl Engine {
    pub(crate) fn load(detector: Vec<u8>, recogniser: Vec<u8>) -> Result<Self> {
        let load =
            |bytes| ModelOptions::with_all_ops().prepack_weights(true).load(bytes).map_err(failed);
        let recogniser = Recogniser::new(load(recogniser)?)?;
        Ok(Self { detector: Detector(load(detector)?), recogniser })
    }

    pub(crate) fn read(&self, picture: &Picture) -> Result<Vec<Piece>> {
        let strips = self.find(picture)?;
        check_count(strips.len())?;
        let pieces = strips.into_iter().map(|strip| self.recogniser.read(picture, strip));
        let mut pieces = pieces.collect::<Result<Vec<_>>>()?;
        pieces.retain(|piece| match piece.text.chars().count() {
            1 => piece.confidence >= LONE_CONFIDENCE_MIN,
            _ => piece.confidence >= CONFIDENCE_MIN,
        });
        Ok(pieces)
    }

    /// Returns whether OCR clearly contradicts most sampled lines of a text layer. A scanner's own OCR text is not
    /// sampled: it is kept only if the model does not support its script. `scale` is in pixels per point.
    pub(crate) fn refutes(&self, picture: &Picture, layer: &[Piece], scale: f64) -> Result<bool> {
        if !layer.is_empty() && layer.iter().all(|piece| piece.confidence == 0.0) {
            return Ok(!self.lacks_script_of(layer));
        }
        let known = |piece: &&Piece| piece.text.chars().all(|c| self.recogniser.knows(c));
        let mut fit: Vec<_> = layer.iter().filter(known).collect();
        fit.sort_by_key(|piece| piece.text.len().abs_diff(12));
        let mut votes = 0;
        for claimed in fit.into_iter().filter(|piece| piece.text.len() >= 4).take(SAMPLES) {
            let seen = self.recogniser.read(picture, claimed.strip.mapped(Affine::scale(scale)))?;
            let is_same = strsim::normalized_levenshtein(&seen.text, &claimed.text) >= 0.5;
            votes += if is_same { -1 } else { i32::from(seen.confidence > 0.8) };
        }
        Ok(votes > 0)
    }

    /// Returns whether most letters in `layer` are outside the model's alphabet. A few are expected, because poor
    /// scanner OCR emits stray foreign letters. Digits are ignored because scripts share them.
    fn lacks_script_of(&self, layer: &[Piece]) -> bool {
        let characters = layer.iter().flat_map(|piece| piece.text.chars());
        let mut letters: Vec<_> = characters.filter(|c| c.is_alphabetic()).collect();
        // The alphabet is long, so each letter is looked up only once.
        letters.sort_unstable();
        let unknown = letters.chunk_by(char::eq).filter(|same| !self.recogniser.knows(same[0]));
        2 * unknown.flatten().count() > letters.len()
    }

    /// Runs a quick pass over the whole page, and a second pass if the text is small or skewed.
    fn find(&self, picture: &Picture) -> Result<Vec<Strip>> {
        let size = picture.size();
        let page = Strip { center: size.to_rect().center(), size, angle: 0.0 };
        let wanted =
            (FIRST_PASS_PIXELS / size.area()).sqrt().max(FIRST_PASS_SIDE_MIN / size.min_side());
        let mut scale = affordable(size, wanted);
        let mut strips = self.detector.find(picture, page, scale)?;
        if strips.len() < SAMPLES && scale < 0.5 {
            scale = affordable(size, 2.0 * scale);
            strips = self.detector.find(picture, page, scale)?;
        }
        let heights = strips.iter().map(|strip| (strip.size.height, strip.aspect()));
        let Some(height) = median(heights) else { return Ok(strips) };
        if self.is_upside_down(picture, &strips)? {
            strips = strips.into_iter().map(Strip::flipped).collect();
        }
        let angle = wrap(direction(strips.iter().copied(), TAU), TAU);
        if height * scale >= LINE_HEIGHT_MIN && angle.abs() <= SKEW_MAX {
            return Ok(strips);
        }
        let area = surroundings(page, &strips, angle, 8.0 * height);
        self.detector.find(picture, area, affordable(area.size, scale.max(LINE_HEIGHT / height)))
    }

    /// Recognises parts of the longest lines in both orientations until one clearly scores better.
    fn is_upside_down(&self, picture: &Picture, strips: &[Strip]) -> Result<bool> {
        let mut longest = strips.to_vec();
        longest.sort_by(|a, b| b.aspect().total_cmp(&a.aspect()));
        let mut lead = 0.0;
        for mut strip in longest.into_iter().take(4 * SAMPLES) {
            strip.size.width = strip.size.width.min(5.0 * strip.size.height);
            let as_found = self.recogniser.read(picture, strip)?;
            let flipped = self.recogniser.read(picture, strip.flipped())?;
            lead += legibility(&flipped) - legibility(&as_found);
            if lead.abs() > LEAD_MIN {
                break;
            }
        }
        Ok(lead > 0.0)
    }
}

/// Estimates the number of confidently read letters and digits. Dashes look the same upside down.
fn legibility(piece: &Piece) -> f64 {
    piece.text.chars().filter(|c| c.is_alphanumeric()).count() as f64 * piece.confidence.powi(4)
}

/// Caps `scale` where the detector would get too many pixels or no extra detail.
fn affordable(size: Size, scale: f64) -> f64 {
    // Cap the length too, because even a very thin page is padded to whole grid cells.
    let length_max = PASS_PIXELS_MAX / (8 * GRID) as f64;
    scale.min((PASS_PIXELS_MAX / size.area()).sqrt()).min(length_max / size.max_side()).min(2.0)
}

/// Returns the region of `page` within `margin` of the text, rotated by `angle`.
fn surroundings(page: Strip, strips: &[Strip], angle: f64, margin: f64) -> Strip {
    let level = Affine::rotate(-angle);
    let whole = page.mapped(level).bounds();
    let text = strips.iter().map(|strip| strip.mapped(level).bounds()).reduce(|a, b| a.union(b));
    let rect = text.map_or(whole, |text| text.inflate(margin, margin).intersect(whole));
    Strip { center: level.inverse() * rect.center(), size: rect.size(), angle }
}

fn failed(reason: impl Display) -> Error {
    Error::internal(format!("the model failed ({reason}); report this as a bug"))
}
