//! Moves a file or a whole folder, without replacing or exposing anything by accident.
//!
//! ```text
//!   route      maps old paths to new ones
//!   audience   compares the readers of two paths
//!   check      predicts what a move would replace and expose
//!   step       moves the files that fit into one transaction
//!   hiding     takes a photo's companions along into a private folder
//! ```
//!
//! A move stores no state and changes no stored grant. Each file is at either its old or its new path, and each step
//! checks its files again, so an interrupted move exposes nothing, and repeating it finishes it.

mod audience;
mod check;
mod hiding;
mod recent;
mod route;
mod step;

pub(crate) use audience::Audiences;
pub use check::MoveCheck;
pub(crate) use hiding::HidingState;
pub use hiding::{Accompanied, CompanionFinder, FileMove};
pub use route::Route;
pub use step::{MoveFailure, MoveInput, MoveStep};
