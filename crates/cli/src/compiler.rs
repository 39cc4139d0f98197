//! Guest compilation: the shared cache, and the child process that compiles a large guest for a node.

use crate::{allocator, bundle};
use althing_operations::memory::Memory;
use althing_protocol::{Error, Hash, Result};
use althing_sandbox::Compilation;
use std::{env, io, io::Read as _, path, process};

/// Environment variable for the cache directory shared by a user's nodes, workers and commands.
const CACHE_VARIABLE: &str = "ALTHING_CACHE";
/// The cache uses this subdirectory, because it deletes old files and restricts its directory's permissions.
const CACHE_SUBDIR: &str = "compiled";

/// Enables the shared cache if `ALTHING_CACHE` is set. Call this in `main` before any guest is compiled.
pub(crate) fn share_if_asked() {
    // `path::absolute` rejects an empty value, so that counts as unset.
    if let Some(folder) = env::var_os(CACHE_VARIABLE).and_then(|it| path::absolute(it).ok()) {
        althing_sandbox::share_compiled_guests(folder.join(CACHE_SUBDIR));
    }
}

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
    // An image is native code, so only trust one that is bundled with this binary.
    if compilation.is_plain() && bundle::compiled_interpreter()? == Some(Hash::of(&guest)) {
        drop(guest);
        return bundle::copy_image(&mut io::stdout());
    }
    let free_bytes = Memory::now().map_or(u64::MAX, |memory| memory.free_bytes);
    compilation.run(&guest, free_bytes, allocator::spill_into)
}
