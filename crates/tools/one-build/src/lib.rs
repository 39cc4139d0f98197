//! Unifies dependency features so that all cargo commands share one build. This crate has no code.
//!
//! Cargo enables only the features that the selected packages request, and recompiles a dependency for each distinct
//! set. So this crate's manifest enables every feature used in the workspace, and each member lists it in
//! `dev-dependencies`. Matching features also let cargo compile a crate once for both macros and regular code.
//!
//! An `xtask` test reports any line missing from the manifest.
