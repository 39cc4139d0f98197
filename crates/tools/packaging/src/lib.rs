//! Builds, tests and packages the source projects of programs, plugins and extensions.
//!
//! ```text
//!   Project       a directory with `althing.toml` and sources in Rust, Python or JavaScript
//!   BuiltParts    the contract, extension, tasks and screen of a project that is an application
//!   Tools         build tools, from the system's packages or in a directory of their own
//!   ManifestFile  `althing.toml`
//!   Plugin        the kind of a component or module that runs on one machine
//!   WebHandler    the interfaces of a component that answers web requests
//! ```
//!
//! A build streams the compiler's output to stderr. The error of a failed build adds one line of advice.

mod application;
mod command;
mod description;
mod fresh;
mod handler;
mod inputs;
mod install;
mod js;
mod manifest;
mod patience;
mod plugin;
mod prepare;
mod project;
mod python;
mod rust;
mod screen;
mod script;
mod single_file;
mod transform;
mod world;

pub use application::BuiltParts;
pub use handler::WebHandler;
pub use inputs::is_modified_since;
pub use install::Tools;
pub use manifest::{ManifestFile, read_manifest};
pub use patience::Patience;
pub use plugin::{Plugin, is_extension, is_task};
pub use project::{Built, Language, Project, write_if_changed};
pub use single_file::compile_single_file;
