//! The `althing-models` binary, which a node spawns to run file decoders and ML models.
//!
//! Input files are untrusted, and decoders can panic, hang or exhaust memory. A separate process isolates the node from
//! that and releases all memory on exit.
//!
//! ```text
//!   serve ─> document ─> pdf/ or pixels/ ─> layout: rows
//!     ├────> media/: thumbnails, and the dates of pictures and videos
//!     └────> embeddings
//!   confine: limits, and no files or sockets  samples: synthetic receipts
//! ```
//!
//! Out of scope: realms, capsules and networking.

mod bidi;
mod confine;
mod document;
mod embeddings;
mod geometry;
mod layout;
mod media;
mod pdf;
mod pixels;
mod samples;
mod serve;

use althing_models_wire::GREETING;
use mimalloc::MiMalloc;
use serve::{Model, serve};
use std::{
    env,
    io::{self, Write as _},
    path::Path,
    process::ExitCode,
};

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

const HELP: &str = "\
althing-models reads pictures and PDFs, makes thumbnails, and computes embeddings. A node starts it when needed.
Keep it in the folder of althing, and see `althing models --help`.
";

fn main() -> ExitCode {
    let args: Vec<_> =
        env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned()).collect();
    match run(&args.iter().map(String::as_str).collect::<Vec<_>>()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &[&str]) -> io::Result<()> {
    match *args {
        ["ocr"] => serve(Some(Model::Ocr)),
        ["embeddings"] => serve(Some(Model::Embeddings)),
        ["media"] => serve(None),
        ["background-media"] => confine::yield_to_others().and_then(|()| serve(None)),
        [kind @ ("receipts" | "mails"), seed, count] => {
            let seed = seed.parse().map_err(io::Error::other)?;
            let count = count.parse().map_err(io::Error::other)?;
            samples::write(Path::new("."), seed, count, kind == "mails")
        }
        ["confinement"] => {
            let confinement = serde_json::to_string(&confine::confine()?)?;
            writeln!(io::stdout(), "{GREETING}{confinement}")
        }
        ["--version"] => io::stdout().write_all(GREETING.as_bytes()),
        ["--help" | "-h"] => io::stdout().write_all(HELP.as_bytes()),
        _ => Err(io::Error::other(HELP.trim_end())),
    }
}

// A dependency for the sake of its features alone.
#[cfg(test)]
use althing_one_build as _;
