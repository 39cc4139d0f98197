//! Page geometry. The y axis points down, so positive angles are clockwise.

use hayro::kurbo::{Affine, Point, Rect, Size, Vec2};
use std::f64::consts::{PI, TAU};

/// A rectangle around a line of text.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Strip {
    pub(crate) center: Point,
    /// The width is measured along the text.
    pub(crate) size: Size,
    /// The direction of reading, in radians.
    pub(crate) angle: f64,
}

impl Strip {
    /// Returns the transform from line coordinates, with the origin at the top left, to page coordinates.
    pub(crate) fn to_page(self) -> Affine {
        Affine::translate(self.center.to_vec2())
            * Affine::rotate(self.angle)
            * Affine::translate(-self.size.to_vec2() / 2.0)
    }

    /// Applies `map`, which must preserve shapes.
    pub(crate) fn mapped(self, map: Affine) -> Self {
        let center = map * self.center;
        let along = map * (self.center + Vec2::from_angle(self.angle)) - center;
        Self { center, size: self.size * along.hypot(), angle: along.atan2() }
    }

    /// The same rectangle, rotated by 180 degrees.
    pub(crate) fn flipped(self) -> Self {
        Self { angle: wrap(self.angle + PI, TAU), ..self }
    }

    pub(crate) fn bounds(self) -> Rect {
        self.to_page().transform_rect_bbox(self.size.to_rect())
    }

    /// Width divided by height, which is about half the number of characters.
    pub(crate) fn aspect(self) -> f64 {
        self.size.width / self.size.height
    }
}

/// The angle nearest to 0 that differs from `angle` by whole periods.
pub(crate) fn wrap(angle: f64, period: f64) -> f64 {
    angle - (angle / period).round() * period
}

/// The weighted median of `(value, weight)` pairs.
pub(crate) fn median(pairs: impl Iterator<Item = (f64, f64)>) -> Option<f64> {
    let mut pairs: Vec<_> = pairs.collect();
    pairs.sort_by(|a, b| a.0.total_cmp(&b.0));
    let mut rest = pairs.iter().map(|pair| pair.1).sum::<f64>() / 2.0;
    pairs.into_iter().find_map(|(value, weight)| {
        rest -= weight;
        (rest <= 0.0).then_some(value)
    })
}

/// Returns the dominant text angle, modulo `period`.
pub(crate) fn direction(strips: impl Iterator<Item = Strip> + Clone, period: f64) -> f64 {
    let factor = TAU / period;
    let pulls = strips.clone().map(|strip| Vec2::from_angle(strip.angle * factor) * strip.aspect());
    let mean = pulls.fold(Vec2::ZERO, |sum, pull| sum + pull).atan2() / factor;
    // Refine with the median, which resists outliers such as a diagonal stamp.
    let offsets = strips.map(|strip| (wrap(strip.angle - mean, period), strip.aspect()));
    mean + median(offsets).unwrap_or(0.0)
}
