//! Decompresses gzip. Supports concatenated members and trailing zero padding.
//!
//! Truncated or corrupt input fails the run. A 64 KiB chunk expands to at most 65 MiB, DEFLATE's maximum ratio.

use althing_sdk::{
    Result, transform,
    transform::{Args, Transform},
};
use flate2::write::GzDecoder;
use std::{
    io::{self, Write},
    mem,
};

/// The transform.
#[derive(Debug)]
pub struct Gunzip {
    member: GzDecoder<Output>,
    /// Whether a member has ended and the next has not begun.
    is_between: bool,
}

impl Gunzip {
    fn write(&mut self, mut input: &[u8]) -> Result<()> {
        while !input.is_empty() {
            if self.is_between {
                let zeros = input.iter().take_while(|byte| **byte == 0).count();
                input = &input[zeros..];
                self.is_between = input.is_empty();
                continue;
            }
            match self.member.write(input).map_err(damaged)? {
                0 => self.end_member()?,
                taken => input = &input[taken..],
            }
        }
        Ok(())
    }

    /// Verifies the finished gzip member's length and checksum, and resets the decoder.
    fn end_member(&mut self) -> Result<()> {
        let member = mem::replace(&mut self.member, GzDecoder::new(Output::default()));
        *self.member.get_mut() = member.finish().map_err(damaged)?;
        self.is_between = true;
        Ok(())
    }
}

impl Transform for Gunzip {
    fn new(_: &Args) -> Result<Self> {
        Ok(Self { member: GzDecoder::new(Output::default()), is_between: false })
    }

    fn process(&mut self, input: &[u8], output: &mut Vec<u8>) -> Result<()> {
        // Let the decoder write directly to `output`, which can be large.
        mem::swap(&mut self.member.get_mut().0, output);
        self.write(input)?;
        mem::swap(&mut self.member.get_mut().0, output);
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        if !self.is_between {
            self.end_member()?;
        }
        output.append(&mut self.member.get_mut().0);
        Ok(())
    }
}

/// Output buffer that grows by 25 % at a time. `Vec`'s doubling would use too much memory at 65 MiB.
#[derive(Debug, Default)]
struct Output(Vec<u8>);

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.capacity() - self.0.len() < bytes.len() {
            self.0.reserve_exact(bytes.len() + self.0.len() / 4);
        }
        self.0.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn damaged(error: io::Error) -> String {
    format!("the input is no gzip, or cut, or damaged: {error}")
}

transform!(Gunzip);
