//! Finds lines of text. For each pixel, the model outputs the probability that it is in the core of a line.

use super::{Picture, failed};
use crate::geometry::{Strip, direction, wrap};
use althing_protocol::Result;
use hayro::kurbo::{Affine, Point, Rect, Size, Vec2};
use rten::Model;
use rten_tensor::NdTensor;
use std::{f64::consts::PI, ops::Range};

/// The model's input width and height must be multiples of this.
pub(super) const GRID: usize = 32;
/// Maximum tile side in pixels. Tiling bounds memory use regardless of page length.
const TILE: usize = 1024;
/// Tile overlap margin in pixels. The model is unreliable this close to an edge.
const MARGIN: usize = 32;
/// Probability above which a pixel counts as part of a text line's core.
const PIXEL_MIN: f32 = 0.25;
/// Detected regions with a lower mean probability are discarded as noise.
const CORE_MIN: f32 = 0.45;
/// A detected core is expanded to the full text line by `GROWTH * area / perimeter`.
const GROWTH: f64 = 1.6;
/// Minimum aspect ratio for a line's shape to indicate its direction reliably.
const ASPECT_MIN: f64 = 2.5;

pub(super) struct Detector(pub(super) Model);

/// Per-pixel text probabilities in row-major order.
struct Map {
    width: usize,
    height: usize,
    values: Vec<f32>,
    to_page: Affine,
}

impl Detector {
    /// Detects the text lines in `area`, scaled by `scale` for the model. All lines have roughly the same orientation,
    /// which may be upside down.
    pub(super) fn find(&self, picture: &Picture, area: Strip, scale: f64) -> Result<Vec<Strip>> {
        let [width, height] = [area.size.width, area.size.height]
            .map(|side| ((side * scale) as usize).max(1).next_multiple_of(GRID));
        let area = Strip { size: Size::new(width as f64, height as f64) / scale, ..area };
        let to_page = area.to_page() * Affine::scale(1.0 / scale);
        let mut map = Map { width, height, values: vec![0.0; width * height], to_page };
        for ys in tiles(height) {
            for xs in tiles(width) {
                self.fill(&mut map, picture, [xs, ys.clone()])?;
            }
        }
        let cores = map.cores();
        let own: Vec<Strip> = cores.iter().map(|core| around(core, axis(core))).collect();
        let is_long = |strip: &Strip| strip.aspect() >= ASPECT_MIN;
        let common = direction(own.iter().copied().filter(is_long), PI);
        let strips = cores.iter().zip(&own).map(|(core, own)| {
            if is_long(own) {
                Strip { angle: common + wrap(own.angle - common, PI), ..*own }
            } else {
                around(core, common)
            }
        });
        Ok(strips.map(|strip| strip.mapped(to_page)).collect())
    }

    /// Runs the model on one tile of `map`.
    fn fill(&self, map: &mut Map, picture: &Picture, [xs, ys]: [Range<usize>; 2]) -> Result<()> {
        let rect = Rect::new(xs.start as f64, ys.start as f64, xs.end as f64, ys.end as f64);
        let tile = Strip { center: rect.center(), size: rect.size(), angle: 0.0 };
        let input = picture.cut(tile.mapped(map.to_page), xs.len(), ys.len());
        let output = self.0.run_one(input.into(), None).map_err(failed)?;
        let output: NdTensor<f32, 4> = output.try_into().map_err(failed)?;
        // The previous tile has filled the leading margin, and the next tile overwrites the trailing one.
        let inner = |range: &Range<usize>| range.start.min(MARGIN)..range.len();
        for y in inner(&ys) {
            for x in inner(&xs) {
                map.values[(ys.start + y) * map.width + xs.start + x] = output[[0, 0, y, x]];
            }
        }
        Ok(())
    }
}

/// Overlapping ranges of about equal length that cover `0..length`.
fn tiles(length: usize) -> impl Iterator<Item = Range<usize>> {
    let inner = length.saturating_sub(2 * MARGIN).max(1);
    let step = inner.div_ceil(inner.div_ceil(TILE - 2 * MARGIN)).next_multiple_of(GRID);
    (0..inner).step_by(step).map(move |start| start..length.min(start + step + 2 * MARGIN))
}

impl Map {
    /// The connected components of likely text pixels.
    fn cores(mut self) -> Vec<Vec<Point>> {
        let mut cores = Vec::new();
        let mut open = Vec::new();
        for start in 0..self.values.len() {
            let mut core = Vec::new();
            let mut sum = 0.0;
            open.push((start % self.width, start / self.width));
            while let Some((x, y)) = open.pop() {
                let value = std::mem::take(&mut self.values[y * self.width + x]);
                if value > PIXEL_MIN {
                    sum += value;
                    core.push(Point::new(x as f64 + 0.5, y as f64 + 0.5));
                    open.extend([(x.saturating_sub(1), y), ((x + 1).min(self.width - 1), y)]);
                    open.extend([(x, y.saturating_sub(1)), (x, (y + 1).min(self.height - 1))]);
                }
            }
            if core.len() >= 6 && sum >= CORE_MIN * core.len() as f32 {
                cores.push(core);
            }
        }
        cores
    }
}

/// Returns the angle of the points' principal axis. Unlike a minimum bounding rectangle, this detects sub-pixel slopes.
fn axis(points: &[Point]) -> f64 {
    let sum = points.iter().fold(Vec2::ZERO, |sum, point| sum + point.to_vec2());
    let offsets = points.iter().map(|point| point.to_vec2() - sum / points.len() as f64);
    let doubled = offsets.map(|Vec2 { x, y }| Vec2::new(x * x - y * y, 2.0 * x * y));
    doubled.fold(Vec2::ZERO, |sum, offset| sum + offset).atan2() / 2.0
}

/// Expands the `core` pixels to the text line's bounding box, rotated by `angle`.
fn around(core: &[Point], angle: f64) -> Strip {
    let level = Affine::rotate(-angle);
    let pixels = core.iter().map(|point| Rect::from_center_size(level * *point, (1.0, 1.0)));
    let rect = pixels.reduce(|a, b| a.union(b)).unwrap_or_default();
    let margin = GROWTH * core.len() as f64 / (2.0 * (rect.width() + rect.height()));
    let size = rect.inflate(margin, margin).size();
    Strip { center: level.inverse() * rect.center(), size, angle }
}
