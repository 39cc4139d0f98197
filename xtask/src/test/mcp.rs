//! Tests the unmodified official MCP client against a real node. The tests are in `crates/features/mcp/tests`.

use super::{s3::lint, tested};
use crate::{
    Result,
    checkout::{debug_althing, root},
    counts::{Runner, Tested},
    tools::python,
};
use std::process::Command;

const CLIENT: &str = "mcp==2.4.1";

pub(super) fn test() -> Result<Tested> {
    let tests = root().join("crates/features/mcp/tests");
    lint(&tests)?;
    let mut unittest = Command::new(python::environment(&[CLIENT])?.join("python"));
    unittest.args(["-B", "-m", "unittest"]).env("ALTHING_BINARY", debug_althing()?);
    tested(Runner::Python, unittest.current_dir(tests))
}
