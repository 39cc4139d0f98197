//! Programs, plugins and extensions as their authors have them: a project, how it is built and tested, the package
//! it becomes.
//!
//! ```text
//!   Project       a directory with `althing.toml` and sources in Rust, Python or JavaScript
//!   Tools         what builds need besides: installed where the system has it, else in a directory
//!   ManifestFile  `althing.toml`
//!   Plugin        what a component or module is that runs on one machine
//! ```
//!
//! A build shows what the compiler says as it says it, on stderr. The error that comes back has one
//! line more: what to do.

mod command;
mod description;
mod fresh;
mod install;
mod js;
mod manifest;
mod patience;
mod plugin;
mod prepare;
mod project;
mod python;
mod rust;
mod script;
mod single_file;
mod transform;
mod world;

pub use install::Tools;
pub use manifest::{ManifestFile, read_manifest};
pub use patience::Patience;
pub use plugin::{Plugin, is_extension, is_task};
pub use project::{Built, Language, Project, write_if_changed};
pub use single_file::compile_single_file;
