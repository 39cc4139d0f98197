//! Generates deterministic test files with no duplicate chunks.

use super::MIB;
use crate::Bench;
use anyhow::{Context, Result};
use rand::{Rng, RngExt, SeedableRng, rngs::StdRng};
use std::{io::Write, time::Instant};
use tempfile::{NamedTempFile, TempPath};

#[derive(Clone, Copy)]
pub(crate) enum Kind {
    Random,
    /// Lines that resemble a sensor log.
    Text,
}

impl Kind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Random => "random",
            Self::Text => "text",
        }
    }

    fn block(self, chance: &mut StdRng) -> Result<Vec<u8>> {
        let mut block = Vec::new();
        if let Self::Random = self {
            block.resize(MIB as usize, 0);
            chance.fill_bytes(&mut block);
        }
        while block.len() < MIB as usize {
            let room = ["kitchen", "cellar", "attic", "workshop"][chance.random_range(..4_usize)];
            let (second, pressure): (u32, u16) = chance.random();
            writeln!(block, "at {second} the sensor in the {room} measured {pressure} Pa")?;
        }
        block.truncate(MIB as usize);
        Ok(block)
    }
}

/// A file that is deleted on drop.
pub(crate) struct Data {
    pub(crate) file: TempPath,
    pub(crate) bytes: u64,
    pub(super) kind: Kind,
}

impl Data {
    pub(crate) fn write(bench: &Bench, kind: Kind, mebibytes: u64) -> Result<Self> {
        let mut file = NamedTempFile::new_in(bench.dir.path()).context("making a file to put")?;
        let mut chance = StdRng::seed_from_u64(mebibytes);
        for _ in 0..mebibytes {
            file.write_all(&kind.block(&mut chance)?).context("writing a file to put")?;
        }
        // Flush now, so that writeback does not disturb the measurement.
        file.as_file().sync_all()?;
        Ok(Self { file: file.into_temp_path(), bytes: mebibytes * MIB, kind })
    }

    /// Runs `work`, and returns its throughput for this file in bytes per second.
    pub(crate) fn speed_of(&self, work: impl FnOnce() -> Result<()>) -> Result<f64> {
        let begun = Instant::now();
        work().map(|()| self.bytes as f64 / begun.elapsed().as_secs_f64())
    }
}
