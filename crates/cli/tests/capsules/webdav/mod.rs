//! Tests WebDAV against real nodes.

mod bad_input;
mod camera;
mod clients;
mod device;
mod litmus;
mod locks;
mod mounts;
mod passwords;
mod requests;
mod saves;
