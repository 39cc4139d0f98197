//! Runs transforms in native tests.

use super::{Args, Transform, start};
use crate::Result;

/// Runs `input` through the transform `T` in chunks of `chunk_bytes`, and returns the whole output.
///
/// The output should not depend on `chunk_bytes`. Test with one-byte chunks to find state that is lost between chunks.
///
/// # Errors
/// If the transform fails or an argument is unknown.
///
/// # Panics
/// When `chunk_bytes` is 0.
pub fn run<T: Transform>(
    args: &[(&str, &str)],
    input: &[u8],
    chunk_bytes: usize,
) -> Result<Vec<u8>> {
    let mut transform: T = start(&args.iter().copied().collect::<Args>())?;
    let mut output = Vec::new();
    for chunk in input.chunks(chunk_bytes) {
        transform.process(chunk, &mut output)?;
    }
    transform.finish(&mut output)?;
    Ok(output)
}
