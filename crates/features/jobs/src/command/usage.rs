//! A host command's input and output requirements. Published in its schema, so clients can reject jobs that are bound
//! to fail.

use althing_protocol::{Error, Result};
use serde::{Deserialize, Serialize};

/// How many inputs a host command takes, and whether it needs an output path.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Usage {
    pub(super) inputs: Inputs,
    /// Whether the command writes files.
    pub needs_place: bool,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Inputs {
    None,
    One,
    Many,
}

impl Usage {
    /// The keyword in the schema.
    pub const KEYWORD: &str = "x-files";

    /// The number of inputs, in words.
    pub fn inputs(self) -> &'static str {
        match self.inputs {
            Inputs::None => "none",
            Inputs::One => "exactly one",
            Inputs::Many => "one or more",
        }
    }

    /// Validates the number of input and output paths.
    ///
    /// # Errors
    /// `invalid`, naming the flag.
    pub fn check(self, inputs: usize, places: usize) -> Result<()> {
        match (self.inputs, inputs) {
            _ if self.needs_place && places == 0 => Err(no_place()),
            (Inputs::None, 0) | (Inputs::One, 1) | (Inputs::Many, 1..) => Ok(()),
            _ => Err(Error::invalid(format!(
                "inputs: the job has {inputs}, and the command takes {}; correct --input",
                self.inputs()
            ))),
        }
    }
}

pub(crate) fn no_place() -> Error {
    Error::invalid(
        "job: has no destination for its command's output files; name a folder with --to PATH",
    )
}
