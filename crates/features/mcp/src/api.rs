//! The operations that Rust code calls, with their inputs and outputs.

pub use crate::operations::{PickInput, Tool, Tools, ToolsInput};

use althing_context::Concluded;
use althing_operations::Op;

/// Lists the caller's tools.
pub const MCP_TOOLS: Op<ToolsInput, Tools> = Op::new("query:mcp.tools.v1");
/// Selects the tools that the realm offers.
pub const MCP_PICK: Op<PickInput, Concluded> = Op::new("action:mcp.pick.v1");
