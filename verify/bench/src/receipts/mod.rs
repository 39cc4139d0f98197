//! Measures the accuracy of the `receipts` extension on a labelled data set.
//!
//! The files go through a real node, with OCR and the extension's default settings.

mod score;
mod truth;

use crate::{node::Node, say};
use althing_client::Client;
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use score::Scores;
use serde_json::{Value, json};
use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};
use walkdir::WalkDir;

const FILE_EXTENSIONS: [&str; 9] =
    ["pdf", "jpg", "jpeg", "png", "webp", "heic", "heif", "tif", "tiff"];
/// OCR has the lowest priority, so it is slow on a busy machine.
const FILE_TIMEOUT: Duration = Duration::from_secs(600);
const PAUSE: Duration = Duration::from_millis(50);

#[derive(clap::Args)]
pub(crate) struct Args {
    /// A folder of `althing receipts samples`, or receipts with a NAME.json beside each
    dir: PathBuf,
    /// The OCR model
    #[arg(long, default_value = "target/models/ocr")]
    model: String,
}

/// Runs the evaluation on a node in `data`, and returns the results table.
pub(crate) async fn run(args: &Args, althing: &Path, guests: &Path, data: &Path) -> Result<String> {
    let files = files(&args.dir)?;
    let node = Node::start(althing, data, &[]).await?;
    node.althing(&["models", "install", "ocr", "--from", &args.model])?;
    let extension = guests.with_file_name("extensions").join("receipts.wasm");
    node.althing(&["extension", "install", text(&extension)?, "--grant", "all"])?;
    let client = node.client(None).await?;
    let mut scores = Scores::default();
    for file in &files {
        let name = file.strip_prefix(&args.dir)?;
        let path = format!("/receipts/{}", text(name)?);
        let begun = Instant::now();
        node.althing(&["file", "put", text(file)?, &path])?;
        let summary = summary(&client, &path).await?;
        let took = begun.elapsed();
        let truth = match truth::beside(file)? {
            None if ends_with(file, "pdf") => {
                let scan =
                    client.call("query:ai.ocr.v1", json!({"path": path}), Freshness::default());
                scan.await.ok().as_ref().and_then(truth::embedded)
            }
            truth => truth,
        };
        let verdict = match truth {
            Some(truth) => scores.add(kind(file, &truth), &truth, &summary, took),
            None => "has no known values; left out".into(),
        };
        say(format_args!("{}: {verdict}", name.display()));
        // Remove each file after scoring. Public data sets contain duplicates, which would lose their review flags.
        node.althing(&["file", "rm", &path])?;
    }
    node.process.stop()?;
    Ok(scores.table())
}

fn files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in WalkDir::new(dir).min_depth(1).sort_by_file_name() {
        let path = entry.with_context(|| format!("reading {}", dir.display()))?.into_path();
        let is_hidden = text(path.strip_prefix(dir)?)?.split('/').any(|part| part.starts_with('.'));
        if !is_hidden && FILE_EXTENSIONS.iter().any(|ending| ends_with(&path, ending)) {
            files.push(path);
        }
    }
    ensure!(
        !files.is_empty(),
        "{}: has no pictures and no PDFs; `althing receipts samples DIR` makes some",
        dir.display()
    );
    Ok(files)
}

fn ends_with(file: &Path, ending: &str) -> bool {
    file.extension().is_some_and(|own| own.eq_ignore_ascii_case(ending))
}

/// Returns the category under which `file` is reported.
fn kind(file: &Path, truth: &truth::Truth) -> &'static str {
    match (truth.is_embedded, ends_with(file, "pdf")) {
        (true, _) => "PDFs with XML",
        (_, true) => "PDFs",
        _ => "scans",
    }
}

fn text(path: &Path) -> Result<&str> {
    path.to_str().with_context(|| format!("{}: is not UTF-8; rename it", path.display()))
}

/// Waits for the extension's summary of `path`.
async fn summary(client: &Client, path: &str) -> Result<Value> {
    let begun = Instant::now();
    loop {
        let input = json!({"entry": path});
        let entry = client.call("query:vdfs.get_entry.v1", input, Freshness::default()).await?;
        if let Some(summary) = entry["metadata"].get("receipts") {
            ensure!(
                summary["status"] != "waiting",
                "{path}: {}",
                summary["needs_review"][0]["reason"]
            );
            return Ok(summary.clone());
        }
        ensure!(begun.elapsed() < FILE_TIMEOUT, "{path}: is not read after {FILE_TIMEOUT:?}");
        tokio::time::sleep(PAUSE).await;
    }
}
