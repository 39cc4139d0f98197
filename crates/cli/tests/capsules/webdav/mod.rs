//! Tests WebDAV against real nodes.

mod camera;
mod device;
mod locks;
mod passwords;
mod saves;
