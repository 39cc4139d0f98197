//! The data of every release opens whole, and its backup restores.
//!
//! `verify/corpus/releases/` has an archive of each release. The README in an archive says what must hold.

mod archive;
mod of_14e018d7;
mod of_34baeae;
mod of_5662a800;
mod of_5919ea28;
mod of_6f6f575;
mod s3;
