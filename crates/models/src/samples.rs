//! Writes the sample files for `althing receipts samples`.

use althing_receipt_samples::{TRUTH_FILE, mail, sample};
use std::{collections::BTreeMap, fs, io, path::Path};

pub(crate) fn write(dir: &Path, seed: u64, count: u32, are_mails: bool) -> io::Result<()> {
    let mut truths = BTreeMap::new();
    for number in 1..=count {
        let sample = if are_mails { mail(seed, number) } else { sample(seed, number)? };
        fs::write(dir.join(&sample.name), sample.bytes)?;
        truths.insert(sample.name, sample.truth);
    }
    fs::write(dir.join(TRUTH_FILE), serde_json::to_vec_pretty(&truths)?)
}
