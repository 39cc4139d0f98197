//! An embedding quantized to one byte per dimension.

use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use serde::{Deserialize, Serialize};

/// The numbers in an embedding.
pub const DIMENSIONS: usize = 384;
/// Divides [`DIMENSIONS`].
const LANES: usize = 16;

/// The direction of an embedding. The largest number is 127 or -127. As JSON, the bytes are in base64.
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
    /// `invalid` for another count of numbers, for a number that is too large, and if all numbers are 0.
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

/// The hot loop of a search. One side is widened beforehand, and each lane has a sum of its own, so that the compiler
/// makes short vector code. No sum reaches 2^23.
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
    fn rounding_hardly_moves_a_score() {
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
    fn a_vector_needs_a_direction() {
        for bad in [vec![1.0; 383], vec![0.0; DIMENSIONS], vec![f32::INFINITY; DIMENSIONS]] {
            assert!(Vector::new(&bad).is_err());
        }
    }
}
