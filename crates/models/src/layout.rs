//! Deskews a page and groups its text into the printed rows.

use crate::{
    bidi::is_right_to_left,
    geometry::{Strip, direction, wrap},
};
use althing_models_wire::{OcrBox, OcrLine, OcrPage, OcrSource, Sheet, limits::PAGE_LINES_MAX};
use althing_protocol::{Error, Result};
use hayro::kurbo::{Affine, Size};
use std::f64::consts::TAU;

/// Maximum slant in radians. Steeper text is treated as a stamp or margin note and gets its own row.
const SLANT_MAX: f64 = 0.3;
/// The number of lines above and below a line that are used to estimate the local slope.
const NEIGHBOURS: usize = 12;
/// The centres of the lines in a row differ by at most this fraction of the line height.
const ROW_SPREAD_MAX: f64 = 0.5;

/// A line of text and its position.
#[derive(Clone, Debug)]
pub(crate) struct Piece {
    pub(crate) text: String,
    pub(crate) strip: Strip,
    pub(crate) confidence: f64,
}

/// A text run and the y coordinate of its row at the horizontal centre of the page's text.
struct Placed {
    level: f64,
    piece: Piece,
}

pub(crate) fn check_count(lines: usize) -> Result<()> {
    if lines > PAGE_LINES_MAX {
        return Err(Error::invalid(format!(
            "has {lines} lines, and the limit is {PAGE_LINES_MAX}; cut the page into parts"
        )));
    }
    Ok(())
}

pub(crate) fn sheet(number: u32, size: Size, source: OcrSource, mut pieces: Vec<Piece>) -> Sheet {
    let turn = -direction(pieces.iter().map(|piece| piece.strip), TAU);
    let frame = Affine::rotate(turn).transform_rect_bbox(size.to_rect());
    let upright = Affine::rotate(turn).then_translate(-frame.origin().to_vec2());
    for piece in &mut pieces {
        piece.strip = piece.strip.mapped(upright);
    }
    let (level, steep): (Vec<_>, Vec<_>) =
        pieces.into_iter().partition(|piece| piece.strip.angle.abs() <= SLANT_MAX);
    let rows = rows(place(level)).into_iter().chain(steep.into_iter().map(|piece| vec![piece]));
    let lines = rows
        .zip(0..)
        .flat_map(|(pieces, row)| pieces.into_iter().map(move |piece| line(piece, number, row)));
    let width = tenths(frame.width());
    let height = tenths(frame.height());
    let rotation = tenths(wrap(turn, TAU).to_degrees());
    Sheet { page: OcrPage { number, width, height, rotation, source }, lines: lines.collect() }
}

fn line(piece: Piece, page: u32, row: u32) -> OcrLine {
    let rect = piece.strip.bounds();
    let [x, y, width, height] = [rect.x0, rect.y0, rect.width(), rect.height()].map(tenths);
    let confidence = (piece.confidence * 1000.0).round() / 1000.0;
    OcrLine { text: piece.text, page, row, bounds: OcrBox { x, y, width, height }, confidence }
}

fn tenths(value: f64) -> f64 {
    // Adding 0 turns -0 into 0.
    (value * 10.0).round() / 10.0 + 0.0
}

/// Orders the pieces from top to bottom. Paper bends and cameras tilt, so the slope of the rows
/// changes along the page.
fn place(mut pieces: Vec<Piece>) -> Vec<Placed> {
    pieces.sort_by(|a, b| a.strip.center.y.total_cmp(&b.strip.center.y));
    let strips: Vec<Strip> = pieces.iter().map(|piece| piece.strip).collect();
    let middle = strips.iter().map(|strip| strip.center.x).sum::<f64>() / strips.len() as f64;
    let mut placed = Vec::new();
    for (at, piece) in pieces.into_iter().enumerate() {
        let near = &strips[at.saturating_sub(NEIGHBOURS)..strips.len().min(at + NEIGHBOURS + 1)];
        let center = piece.strip.center;
        let level = center.y - slope(near, center.y) * (center.x - middle);
        placed.push(Placed { level, piece });
    }
    placed.sort_by(|a, b| a.level.total_cmp(&b.level));
    placed
}

/// Estimates the row slope at height `y`, giving most weight to long, nearby lines.
fn slope(strips: &[Strip], y: f64) -> f64 {
    let weight = |strip: &Strip| {
        let distance = (strip.center.y - y) / (4.0 * strip.size.height);
        strip.aspect().powi(2) / (1.0 + distance.powi(2))
    };
    let sum: f64 = strips.iter().map(|strip| strip.angle.tan() * weight(strip)).sum();
    sum / strips.iter().map(weight).sum::<f64>().max(f64::MIN_POSITIVE)
}

/// Splits at the widest vertical gap until each part is a row. A line between two rows therefore goes to the nearer
/// one, and never merges them.
fn rows(placed: Vec<Placed>) -> Vec<Vec<Piece>> {
    let mut rows = Vec::new();
    let mut parts = vec![placed.as_slice()];
    while let Some(part) = parts.pop() {
        let step = |at: &usize| part[*at].level - part[at - 1].level;
        match (1..part.len()).max_by(|a, b| step(a).total_cmp(&step(b))) {
            Some(at) if !is_row(part) => parts.extend([&part[at..], &part[..at]]),
            _ if part.is_empty() => {}
            _ => {
                let mut row: Vec<_> = part.iter().map(|placed| placed.piece.clone()).collect();
                row.sort_by(|a, b| a.strip.center.x.total_cmp(&b.strip.center.x));
                if is_right_to_left(row.iter().flat_map(|piece| piece.text.chars())) {
                    row.reverse();
                }
                rows.push(row);
            }
        }
    }
    rows
}

fn is_row(part: &[Placed]) -> bool {
    let [top, .., bottom] = part else { return true };
    let a = top.piece.strip;
    let b = bottom.piece.strip;
    let spread = (bottom.level - top.level) / a.size.height.midpoint(b.size.height);
    let is_stacked = (a.center.x - b.center.x).abs() < a.size.width.max(b.size.width) / 2.0;
    spread <= if is_stacked { ROW_SPREAD_MAX / 2.0 } else { ROW_SPREAD_MAX }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn label_and_amount_share_a_row_on_rotated_and_curved_pages(
            turn in 0.0..TAU,
            bend in -0.003..0.003,
            order in Just(Vec::from_iter(0..60_u32)).prop_shuffle(),
        ) {
            let piece = |index: u32| {
                let row = f64::from(index / 2);
                let x = [-200.0, 200.0][index as usize % 2];
                let angle = bend * (row - 15.0);
                let center = (x, 22.0 * row + x * angle).into();
                let strip = Strip { center, size: Size::new(120.0, 20.0), angle };
                Piece { text: index.to_string(), strip: strip.mapped(Affine::rotate(turn)), confidence: 1.0 }
            };
            let sheet = sheet(1, Size::ZERO, OcrSource::Pixels, order.into_iter().map(piece).collect());
            let found: Vec<_> = sheet.lines.into_iter().map(|line| (line.row, line.text)).collect();
            prop_assert_eq!(found, (0..60).map(|index| (index / 2, index.to_string())).collect::<Vec<_>>());
        }
    }
}
