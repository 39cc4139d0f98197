//! Makes the sample folder.

use crate::{context::Context, exit::Outcome, output::counted};
use althing_protocol::Error;
use althing_receipt_samples::{TRUTH_FILE, mail, sample};
use serde_json::json;
use std::{
    collections::BTreeMap,
    fs,
    hash::{BuildHasher as _, RandomState},
    io,
    path::PathBuf,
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

pub(super) fn run(context: &Context, args: &Args) -> Outcome {
    // Six digits are easy to type again.
    let seed = args.seed.unwrap_or_else(|| RandomState::new().hash_one(0) % 1_000_000);
    let dir = args.dir.display().to_string();
    write(args, seed)
        .map_err(|error| Error::invalid(format!("folder {dir}: {error}; name another folder")))?;
    context.out.show(&json!({"dir": dir, "seed": seed, "count": args.count}), || {
        format!("made {} in {dir}, with seed {seed}", counted(args.count.into(), "receipt"))
    })
}

fn write(args: &Args, seed: u64) -> io::Result<()> {
    fs::create_dir_all(&args.dir)?;
    // Invented receipts among real ones would spoil the totals.
    if fs::read_dir(&args.dir)?.next().is_some() {
        return Err(io::Error::other("is not empty"));
    }
    let mut truths = BTreeMap::new();
    for number in 1..=args.count {
        let sample = if args.mails { mail(seed, number) } else { sample(seed, number)? };
        fs::write(args.dir.join(&sample.name), sample.bytes)?;
        truths.insert(sample.name, sample.truth);
    }
    fs::write(args.dir.join(TRUTH_FILE), serde_json::to_vec_pretty(&truths)?)
}
