//! A common host interface for WebAssembly guests and native tests.

#[cfg(target_arch = "wasm32")]
mod guest;
#[cfg(target_arch = "wasm32")]
pub(crate) use guest::*;

#[cfg(not(target_arch = "wasm32"))]
pub(crate) use crate::testing::host::*;

/// A page of key-value pairs, and whether another page follows.
pub(crate) type Page = (Vec<(Vec<u8>, Vec<u8>)>, bool);
