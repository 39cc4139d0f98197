//! The log over real files and over a network of threads.
//!
//! All files are modules of one program: each program of its own would compile the consensus engine
//! anew.
#![allow(missing_docs)]

mod cluster;
mod damage;
mod directory;
mod failstop;
mod log;
mod members;
mod partition;
mod pipeline;
mod survival;
mod toy;
