//! Shrinks photos to a box.
//!
//! | argument | meaning |
//! |---|---|
//! | `width`, `height` | the box in pixels; one of them may be missing |
//! | `quality` | of a JPEG: 1 to 100, and 85 if left out |
//!
//! JPEG, PNG and WebP are told by their first bytes. Everything else comes out unchanged, because photos lie
//! beside other files. So do animations, and images that fit already.
//!
//! A photo of 12 megapixels takes 74 MiB of memory, and one of 48 takes 204 MiB.

mod exif;
mod picture;

use althing_sdk::{
    Result, ensure, transform,
    transform::{Args, Transform},
};
use pictures::{Format, Size};
use std::mem;

const QUALITY_DEFAULT: u8 = 85;
/// More than any photo has, in its file.
const FILE_BYTES_MAX: usize = 256 << 20;

/// The transform.
#[derive(Debug)]
pub struct Resize {
    bounds: Size,
    quality: u8,
    input: Input,
}

/// The kind of the input.
#[derive(Debug)]
enum Input {
    /// Too little is there to tell.
    Unknown(Vec<u8>),
    /// An image, of which this much is there.
    Image(Format, Vec<u8>),
    /// Something else, which passes.
    Other,
}

impl Transform for Resize {
    fn new(args: &Args) -> Result<Self> {
        let (width, height) = (args.parse("width")?, args.parse("height")?);
        ensure!(width.or(height).is_some(), "argument `width` or `height` is missing");
        let bounds = Size { width: width.unwrap_or(u32::MAX), height: height.unwrap_or(u32::MAX) };
        ensure!(bounds.width > 0 && bounds.height > 0, "`width` and `height` begin at 1");
        let quality = args.parse("quality")?.unwrap_or(QUALITY_DEFAULT);
        ensure!((1..=100).contains(&quality), "argument `quality`: is {quality}, wants 1 to 100");
        Ok(Self { bounds, quality, input: Input::Unknown(Vec::new()) })
    }

    fn process(&mut self, chunk: &[u8], output: &mut Vec<u8>) -> Result<()> {
        match &mut self.input {
            Input::Unknown(head) => {
                head.extend(chunk);
                if head.len() >= Format::HEAD_BYTES {
                    self.recognise(output);
                }
            }
            Input::Image(_, file) => {
                let fits = file.len() + chunk.len() <= FILE_BYTES_MAX;
                ensure!(fits, "the image has more than {FILE_BYTES_MAX} bytes");
                file.extend(chunk);
            }
            Input::Other => output.extend(chunk),
        }
        Ok(())
    }

    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        if matches!(self.input, Input::Unknown(_)) {
            self.recognise(output);
        }
        if let Input::Image(format, file) = mem::replace(&mut self.input, Input::Other) {
            *output = picture::fit(format, file, self.bounds, self.quality)?;
        }
        Ok(())
    }
}

impl Resize {
    /// Keeps an image until all of it is there, and lets everything else pass.
    fn recognise(&mut self, output: &mut Vec<u8>) {
        let Input::Unknown(head) = &mut self.input else { return };
        self.input = match Format::of(head) {
            Some(format) => Input::Image(format, mem::take(head)),
            None => {
                output.append(head);
                Input::Other
            }
        };
    }
}

transform!(Resize);
