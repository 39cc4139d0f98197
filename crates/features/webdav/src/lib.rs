//! WebDAV, classes 1 and 2. The URL `/dav/photos/a.jpg` is the file `/photos/a.jpg`.
//!
//! ```text
//!   passwords ─> service ─> request ─> methods ─> files ─> saves, or camera ─> capsules, vdfs
//!                                         └─> call ─> dav-server ─> snapshot, locks
//! ```
//!
//! `dav-server` evaluates conditions, locks and ranges, but never changes a file.
//! `docs/internals/webdav.md` explains why.
//!
//! Out of scope: sockets, TLS and the checks of `Host` and `Origin`.

mod agent;
pub mod api;
mod call;
mod camera;
mod checksums;
mod cleanups;
mod drive;
mod edits;
mod files;
mod limits;
mod locks;
mod methods;
mod moves;
mod passwords;
mod reply;
mod request;
mod saves;
mod service;
mod snapshot;
#[cfg(test)]
mod tests;

pub use agent::Agent;
pub use methods::{metric_name, probe};
pub use passwords::{Guesses, Login, Password, PasswordId, Passwords, Signers};
pub use reply::refuse;
pub use request::{ROOT, split_url};
pub use service::{Admitted, Service};
