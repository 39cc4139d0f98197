//! Live queries: a client follows a query of a contract, and gets each changed answer.
//!
//! ```text
//!   stream   a client's queries as server-sent events, within its grants
//!   runs     runs each distinct query again when its sources change, for all its followers
//! ```
//!
//! A follower that waits holds no instance, and only the latest answer.

mod runs;
mod stream;

pub(crate) use runs::Runs;
pub(crate) use stream::open;

use althing_operations::text::encode_base64;
use althing_protocol::{Error, ProgramId, RequiredGrant, Result};
use althing_realm::Consulted;
use axum::body::Bytes;
use serde_json::{Value, json};

const ARGS_BYTES_MAX: usize = 4 << 10;

/// A query of a contract.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(crate) struct Query {
    program: String,
    method: String,
    /// JSON.
    args: String,
}

impl Query {
    pub(crate) fn new(program: &str, method: String, args: &Value) -> Result<Self> {
        let args = args.to_string();
        if method.len() + args.len() > ARGS_BYTES_MAX {
            return Err(Error::invalid(format!(
                "live query: its method and args have more than {ARGS_BYTES_MAX} bytes; send less"
            )));
        }
        Ok(Self { program: ProgramId::new(program)?.to_string(), method, args })
    }

    fn need(&self) -> RequiredGrant {
        RequiredGrant::new(&self.program, &self.method)
    }
}

/// What a query has answered. A refusal is an answer too, since the next change may end it.
#[derive(Debug)]
struct Answer {
    /// The entry after which the query ran.
    index: u64,
    /// A JSON object on one line, with `output`, `output_base64` or `error`.
    json: Bytes,
    consulted: Consulted,
}

impl Answer {
    fn new(index: u64, output: Result<Vec<u8>>, consulted: Consulted) -> Self {
        let json =
            match output.as_deref().map(|bytes| (serde_json::from_slice::<Value>(bytes), bytes)) {
                Ok((Ok(output), _)) => json!({ "output": output }),
                Ok((Err(_), bytes)) => json!({ "output_base64": encode_base64(bytes) }),
                Err(error) => error.to_json(),
            };
        Self { index, json: json.to_string().into(), consulted }
    }
}
