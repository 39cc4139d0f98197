//! The workers: child processes of the program `althing-models`.

mod keeper;
mod process;
mod program;

pub(crate) use keeper::File;
pub use keeper::{Keeper, Turn};
pub use program::Program;
