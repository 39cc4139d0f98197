//! Manages `althing-models` child processes.

mod keeper;
mod process;
mod program;

pub(crate) use keeper::File;
pub use keeper::{Keeper, Turn};
pub use program::Program;
