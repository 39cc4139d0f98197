//! The operations that Rust code calls, with their inputs and outputs.

pub use crate::credentials::SealInput;

use althing_capsules::Concluded;
use althing_operations::Op;

/// Makes a token work as credentials for S3.
pub const TOKEN_SEAL: Op<SealInput, Concluded> = Op::new("action:token.seal.v1");
