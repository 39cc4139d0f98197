//! An embedding quantized to one byte per dimension.

use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};

/// Number of dimensions in an embedding.
pub const DIMENSIONS: usize = 384;
/// SIMD lanes for the dot product. Must divide [`DIMENSIONS`].
const LANES: usize = 16;

/// An embedding scaled so that its largest component is 127 or -127. Serialised as base64.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Vector {
    numbers: [i8; DIMENSIONS],
    length: f32,
}

impl Vector {
    /// Quantizes `embedding`, which may have any nonzero magnitude.
    ///
    /// # Errors
    /// `invalid` if the length is wrong, a component is too large, or all components are 0.
    pub fn new(embedding: &[f32]) -> Result<Self> {
        let largest = embedding.iter().fold(0.0_f32, |largest, number| largest.max(number.abs()));
        if embedding.len() != DIMENSIONS || !largest.is_normal() {
            return Err(Error::invalid(format!(
                "embedding: expected {DIMENSIONS} numbers that are not all 0; \
                 query:ai.generate_embedding.v1 returns them"
            )));
        }
        Ok(Self::of(std::array::from_fn(|at| (embedding[at] / largest * 127.0).round() as i8)))
    }

    fn of(numbers: [i8; DIMENSIONS]) -> Self {
        Self { length: (dot(&numbers, &numbers.map(i16::from)) as f32).sqrt().max(1.0), numbers }
    }

    /// Returns a function that computes the cosine similarity to this vector.
    pub(super) fn similarity(&self) -> impl Fn(&Self) -> f32 + use<> {
        let wide = self.numbers.map(i16::from);
        let length = self.length;
        move |other| (dot(&other.numbers, &wide) as f32 / (length * other.length)).clamp(-1.0, 1.0)
    }
}

/// Computes the dot product, the search's hot loop. One pre-widened operand and per-lane sums let it vectorise well.
/// Sums stay below 2^23.
fn dot(one: &[i8; DIMENSIONS], other: &[i16; DIMENSIONS]) -> i32 {
    let mut sums = [0_i32; LANES];
    for (one, other) in one.as_chunks::<LANES>().0.iter().zip(other.as_chunks::<LANES>().0) {
        for lane in 0..LANES {
            sums[lane] += i32::from(one[lane]) * i32::from(other[lane]);
        }
    }
    sums.iter().sum()
}

impl From<Vector> for String {
    fn from(vector: Vector) -> Self {
        BASE64.encode(&vector.numbers.map(i8::cast_unsigned))
    }
}

impl TryFrom<String> for Vector {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let bytes = BASE64.decode(text.as_bytes()).ok();
        let bytes = bytes.and_then(|bytes| <[u8; DIMENSIONS]>::try_from(bytes).ok());
        bytes.map(|bytes| Self::of(bytes.map(u8::cast_signed))).ok_or("a vector of another size")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wave(step: f32) -> Vec<f32> {
        (0..DIMENSIONS).map(|at| (at as f32 * step).sin() + (at as f32 * 0.7).cos()).collect()
    }

    #[test]
    fn quantisation_barely_changes_similarity() {
        let dot = |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f32>();
        for step in [0.1, 0.101, 0.3, 2.0, -0.1] {
            let a = wave(0.1);
            let b = wave(step);
            let exact = dot(&a, &b) / (dot(&a, &a) * dot(&b, &b)).sqrt();
            let stored = Vector::try_from(String::from(Vector::new(&b).unwrap())).unwrap();
            assert!((Vector::new(&a).unwrap().similarity()(&stored) - exact).abs() < 0.003);
        }
    }

    #[test]
    fn degenerate_vectors_are_rejected() {
        for bad in [vec![1.0; 383], vec![0.0; DIMENSIONS], vec![f32::INFINITY; DIMENSIONS]] {
            assert!(Vector::new(&bad).is_err());
        }
    }
}
