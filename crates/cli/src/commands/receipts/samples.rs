//! Generates sample receipts, which are rendered by `althing-models`.

use crate::{models_program, prelude::*};
use std::{
    fs,
    hash::{BuildHasher as _, RandomState},
    io,
    path::{Path, PathBuf},
    process::Command,
};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A new or empty folder
    dir: PathBuf,
    /// The same seed makes the same files [default: a random seed]
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// The number of receipts. Every second receipt is a scan
    #[arg(long, value_name = "N", default_value_t = 14)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=100_000))]
    count: u32,
    /// Make mails (.eml) instead. Every second mail is the receipt, and the others have a PDF
    #[arg(long)]
    mails: bool,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    // Limit the seed to six digits so that it is easy to retype.
    let seed = args.seed.unwrap_or_else(|| RandomState::new().hash_one(0) % 1_000_000);
    let dir = args.dir.display().to_string();
    write(&models_program::find_or_build().await?, args, seed)
        .map_err(|error| Error::invalid(format!("folder {dir}: {error}; name another folder")))?;
    context.out.show(&json!({"dir": dir, "seed": seed, "count": args.count}), || {
        format!("made {} in {dir}, with seed {seed}", counted(args.count.into(), "receipt"))
    })
}

fn write(program: &Path, args: &Args, seed: u64) -> io::Result<()> {
    fs::create_dir_all(&args.dir)?;
    // Require an empty folder, since mixing samples with real receipts would distort the totals.
    if fs::read_dir(&args.dir)?.next().is_some() {
        return Err(io::Error::other("is not empty"));
    }
    let kind = if args.mails { "mails" } else { "receipts" };
    let mut draw = Command::new(program);
    draw.args([kind, &seed.to_string(), &args.count.to_string()]).current_dir(&args.dir);
    let drawn = draw.output()?;
    match String::from_utf8_lossy(&drawn.stderr).trim() {
        _ if drawn.status.success() => Ok(()),
        "" => Err(io::Error::other(format!("althing-models ended ({})", drawn.status))),
        reason => Err(io::Error::other(reason)),
    }
}
