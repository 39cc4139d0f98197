//! Lets all commands of cargo share one build. This crate has no code.
//!
//! Cargo gives a dependency only the features that the selected packages ask for, and compiles it anew for each other
//! set. So the manifest of this crate asks for every feature that any member asks for, and each member names this crate
//! among its `dev-dependencies`. If a crate serves both macros and programs, equal features let cargo compile it once.
//!
//! If a line is missing, a test of `xtask` fails and names the line.
