//! This binary as the child that compiles a large guest for a node.

use crate::bundle;
use althing_operations::memory::Memory;
use althing_protocol::{Error, Hash, Result};
use althing_sandbox::Compilation;
use std::{io, io::Read as _, process};

/// If a node started this process to compile a guest, does that work and exits. Call it first in `main`.
pub(crate) fn serve_if_child() {
    let Some(compilation) = Compilation::of_this_process() else { return };
    let Err(error) = serve(&compilation) else { process::exit(0) };
    eprintln!("{}", error.message);
    process::exit(1)
}

fn serve(compilation: &Compilation) -> Result<()> {
    let mut guest = Vec::new();
    io::stdin().read_to_end(&mut guest).map_err(|error| Error::unavailable(error.to_string()))?;
    // An image is code, so only this binary itself may bring one along.
    if compilation.is_plain() && bundle::compiled_interpreter()? == Some(Hash::of(&guest)) {
        drop(guest);
        return bundle::copy_image(&mut io::stdout());
    }
    compilation.run(&guest, Memory::now().map_or(u64::MAX, |memory| memory.free_bytes))
}
