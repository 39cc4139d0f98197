//! Blobs and uploads, on a real disk.
#![allow(clippy::unwrap_used)]

mod blobs;
mod uploads;
