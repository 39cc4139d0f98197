//! Width and height.

/// Image dimensions in pixels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    pub width: u32,
    pub height: u32,
}

impl Size {
    /// Returns the size after a 90 degree rotation.
    pub fn turned(self) -> Self {
        Self { width: self.height, height: self.width }
    }

    /// The largest size with this aspect ratio that fits `bounds`. Never scales up.
    pub fn within(self, bounds: Self) -> Self {
        if self.width <= bounds.width && self.height <= bounds.height {
            return self;
        }
        let [width, height] = [self.width, self.height].map(u64::from);
        let [most_wide, most_high] = [bounds.width, bounds.height].map(u64::from);
        // Determine whether width or height limits the scale.
        if width * most_high > height * most_wide {
            Self { width: bounds.width, height: scaled(height, most_wide, width) }
        } else {
            Self { width: scaled(width, most_high, height), height: bounds.height }
        }
    }
}

/// `length * part / whole`, rounded, and at least a pixel.
fn scaled(length: u64, part: u64, whole: u64) -> u32 {
    let rounded = (length * part + whole / 2) / whole;
    u32::try_from(rounded).unwrap_or(u32::MAX).max(1)
}

#[cfg(test)]
mod tests {
    use super::Size;

    #[test]
    fn fitting_a_box_keeps_the_aspect_ratio() {
        let check = |from: (u32, u32), bounds: (u32, u32), expected: (u32, u32)| {
            let size = |(width, height)| Size { width, height };
            assert_eq!(size(from).within(size(bounds)), size(expected), "{from:?} in {bounds:?}");
        };
        check((4000, 3000), (1920, u32::MAX), (1920, 1440));
        check((4000, 3000), (u32::MAX, 300), (400, 300));
        check((4000, 3000), (1000, 1000), (1000, 750));
        check((3000, 4000), (1000, 1000), (750, 1000));
        check((4000, 3000), (4000, 3000), (4000, 3000));
        check((1, 1), (u32::MAX, 1), (1, 1));
        check((65_535, 1), (10, 10), (10, 1));
        check((u32::MAX, u32::MAX), (1, u32::MAX), (1, 1));
    }
}
