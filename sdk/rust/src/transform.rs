//! Transforms modify a byte stream, such as a stored file, on the machine that reads or writes it.
//!
//! A transform receives the stream in chunks, and keeps its fields from the first chunk to the last.
//!
//! ```
//! use althing_sdk::{Result, transform, transform::{Args, Transform}};
//!
//! /// Adds `by` to each byte. The default is 13.
//! struct Turn {
//!     by: u8,
//! }
//!
//! impl Transform for Turn {
//!     fn new(args: &Args) -> Result<Self> {
//!         Ok(Self { by: args.parse("by")?.unwrap_or(13) })
//!     }
//!
//!     fn process(&mut self, input: &[u8], output: &mut Vec<u8>) -> Result<()> {
//!         output.extend(input.iter().map(|byte| byte.wrapping_add(self.by)));
//!         Ok(())
//!     }
//! }
//!
//! transform!(Turn);
//!
//! // The same code runs natively. Here the chunks have 2 bytes:
//! use althing_sdk::transform::testing::run;
//! assert_eq!(run::<Turn>(&[("by", "1")], b"HAL", 2).unwrap(), b"IBM");
//! assert!(run::<Turn>(&[("by", "one")], b"HAL", 2).is_err());
//! ```
//!
//! The crate must be a `cdylib`. `althing build` compiles it to a core WebAssembly module with no imports, so the
//! output depends only on the arguments and input. Code that calls the host ([`db`](crate::db),
//! [`context`](crate::context)) does not build.
//!
//! **Failures.** An error or panic aborts the run. Error messages are shown to the stream's reader, so they should not
//! quote the input. Output from the [`log`](crate::log) macros is discarded.

// Non-generic functions in this module are `#[inline]`. Otherwise they would be compiled into the SDK and change the
// link order of every contract and actor, giving the same source a different hash.
#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod abi;
mod args;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;

use crate::Result;
pub use args::Args;

/// A streaming byte transform.
pub trait Transform: Sized {
    /// Creates the transform for one stream. Arguments that it does not read are rejected.
    ///
    /// # Errors
    /// When an argument is missing or wrong.
    fn new(args: &Args) -> Result<Self>;

    /// Processes the next input chunk, at most 64 KiB, and appends any output that is ready. A chunk can end anywhere,
    /// even in the middle of a line or character.
    ///
    /// # Errors
    /// If the input is invalid.
    fn process(&mut self, input: &[u8], output: &mut Vec<u8>) -> Result<()>;

    /// Appends any remaining output at the end of input.
    ///
    /// # Errors
    /// If the input is truncated.
    fn finish(&mut self, output: &mut Vec<u8>) -> Result<()> {
        let _ = output;
        Ok(())
    }
}

/// Exports a [`Transform`] from this crate. Use it once per crate.
#[macro_export]
macro_rules! transform {
    ($transform:ty) => {
        #[cfg(target_arch = "wasm32")]
        const _: () = {
            ::std::thread_local! {
                static RUN: $crate::transform::abi::Run<$transform> =
                    const { $crate::transform::abi::Run::new() };
            }

            #[unsafe(no_mangle)]
            extern "C" fn alloc(len: u32) -> u32 {
                $crate::transform::abi::alloc(len)
            }

            #[unsafe(no_mangle)]
            extern "C" fn dealloc(ptr: u32, len: u32) {
                $crate::transform::abi::dealloc(ptr, len);
            }

            #[unsafe(no_mangle)]
            extern "C" fn configure(ptr: u32, len: u32) {
                RUN.with(|run| run.configure(ptr, len));
            }

            #[unsafe(no_mangle)]
            extern "C" fn process(ptr: u32, len: u32) -> u64 {
                RUN.with(|run| run.process(ptr, len))
            }

            #[unsafe(no_mangle)]
            extern "C" fn finish() -> u64 {
                RUN.with(|run| run.finish())
            }

            #[unsafe(no_mangle)]
            extern "C" fn refusal() -> u64 {
                RUN.with(|run| run.refusal())
            }
        };
    };
}

/// Creates a `T`, rejecting unknown arguments.
fn start<T: Transform>(args: &Args) -> Result<T> {
    let transform = T::new(args)?;
    args.refuse_unknown()?;
    Ok(transform)
}
