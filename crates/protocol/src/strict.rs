//! Protobuf decoding that accepts only the canonical encoding.

use crate::{Error, Result};
use prost::Message;

/// Decodes `bytes` as `M`, rejecting unknown fields and any encoding other than ours, so that equal messages have equal
/// bytes on every node.
///
/// # Errors
/// `invalid`, naming `what`.
pub fn decode<M: Message + Default>(what: &str, bytes: &[u8]) -> Result<M> {
    let message = M::decode(bytes)
        .map_err(|e| Error::invalid(format!("{what}: not a valid message: {e}")))?;
    if message.encode_to_vec() != bytes {
        return Err(Error::invalid(format!(
            "{what}: has unknown fields or is not in canonical form; encode the fields in order, \
             once, without defaults"
        )));
    }
    Ok(message)
}
