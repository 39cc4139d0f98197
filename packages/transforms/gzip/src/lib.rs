//! Compresses with gzip. The `level` argument ranges from 0 (no compression) to 9, and defaults to 6.

use althing_sdk::{
    Result, ensure, transform,
    transform::{Args, Transform},
};
use flate2::{Compression, write::GzEncoder};
use std::io::Write as _;

const LEVEL_MAX: u32 = 9;

/// The transform.
#[derive(Debug)]
pub struct Gzip(GzEncoder<Vec<u8>>);

impl Transform for Gzip {
    fn new(args: &Args) -> Result<Self> {
        let level = args.parse("level")?.unwrap_or_else(|| Compression::default().level());
        ensure!(level <= LEVEL_MAX, "argument `level`: is {level}, wants 0 to {LEVEL_MAX}");
        // The header omits the file name and timestamp, so the output is deterministic.
        Ok(Self(GzEncoder::new(Vec::new(), Compression::new(level))))
    }

    fn process(&mut self, input: &[u8], output: &mut Vec<u8>) -> Result<()> {
        self.0.write_all(input).map_err(|e| format!("compressing: {e}"))?;
        output.append(self.0.get_mut());
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        self.0.try_finish().map_err(|e| format!("compressing: {e}"))?;
        output.append(self.0.get_mut());
        Ok(())
    }
}

transform!(Gzip);
