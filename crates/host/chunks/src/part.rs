//! The unit that a member stores: a copy of a chunk, or one shard of it.

use crate::{Chunk, chunk::STORED_BYTES_MAX, layout::Form, shard};
use althing_protocol::{Error, Hash, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Maximum part size, reached when a single data shard holds an entire chunk.
pub(crate) const PART_BYTES_MAX: usize = STORED_BYTES_MAX + shard::FRAME_BYTES;

/// Identifies a full copy or one shard of a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "(String, Form)", try_from = "(String, Form)")]
pub struct Part {
    /// The chunk's hash.
    pub name: Hash,
    /// A copy, or which shard.
    pub form: Form,
}

impl Part {
    /// The full copy of a chunk.
    pub fn copy(name: Hash) -> Self {
        Self { name, form: Form::Copy }
    }

    /// Verifies by hash that `bytes` are this part's intact content.
    pub fn is(self, bytes: &[u8]) -> bool {
        match self.form {
            Form::Copy => Hash::of(bytes) == self.name,
            Form::Shard { stripe, index } => shard::is(bytes, self.name, stripe, index),
        }
    }
}

impl Chunk {
    /// Encodes this chunk into each of `forms`, in order. Erasure coding runs once per stripe.
    pub(crate) fn parts(&self, forms: &[Form]) -> Result<Vec<(Part, Bytes)>> {
        let mut parts = Vec::new();
        for run in forms.chunk_by(|one, next| one.stripe() == next.stripe()) {
            let shards = run[0].stripe().map(|stripe| shard::cut(self, stripe)).transpose()?;
            for &form in run {
                let bytes = match (form, &shards) {
                    (Form::Shard { index, .. }, Some(shards)) => shards.get(usize::from(index)),
                    _ => Some(&self.bytes),
                };
                let bytes = bytes.ok_or_else(|| impossible(form))?;
                parts.push((Part { name: self.name, form }, bytes.clone()));
            }
        }
        Ok(parts)
    }
}

fn impossible(form: Form) -> Error {
    Error::invalid(format!("shard {form}: is not a valid shard of any stripe"))
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.form {
            Form::Copy => write!(f, "chunk {}", self.name),
            Form::Shard { .. } => write!(f, "shard {} of chunk {}", self.form, self.name),
        }
    }
}

impl From<Part> for (String, Form) {
    fn from(part: Part) -> Self {
        (part.name.to_string(), part.form)
    }
}

impl TryFrom<(String, Form)> for Part {
    type Error = Error;

    fn try_from((name, form): (String, Form)) -> Result<Self> {
        if !form.is_possible() {
            return Err(impossible(form));
        }
        Ok(Self { name: name.parse()?, form })
    }
}
