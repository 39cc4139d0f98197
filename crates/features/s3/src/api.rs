//! The operations that Rust code calls, with their inputs and outputs.

pub use crate::credentials::SealInput;

use althing_capsules::Concluded;
use althing_operations::Op;

/// Enables a token for use as S3 credentials.
pub const TOKEN_SEAL: Op<SealInput, Concluded> = Op::new("action:token.seal.v1");
