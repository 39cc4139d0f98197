//! `althing search`: semantic search, and photo lookup by date.

use super::media;
use crate::prelude::*;
use althing_ai::api::{SearchInput, VDFS_SEARCH_SIMILAR};
use althing_media::Period;

/// Find files by meaning, after `althing models install embeddings`
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing search something to eat
  althing search 'repair of the car' --in /receipts --limit 3
  althing search 2022-08-14
  althing search --like /notes/rent.txt")]
pub(crate) struct Args {
    /// Words that describe the files; a day like 2022-08-14 finds its pictures and videos first
    #[arg(required_unless_present = "like")]
    words: Vec<String>,
    /// Find the entries that resemble this one: its path or UUID
    #[arg(long, value_name = "ENTRY", conflicts_with = "words")]
    like: Option<String>,
    /// Search only this folder and its subfolders
    #[arg(long = "in", value_name = "FOLDER", default_value = "/")]
    folder: String,
    /// The maximum number of entries to show, up to 100
    #[arg(long, default_value_t = 10)]
    limit: usize,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let Args { words, like, folder, limit } = args;
    let text = like.is_none().then(|| words.join(" "));
    let remote = context.patient_remote().await?;
    // Skip date search for JSON output, where scripts expect scores. They can use `althing media list --taken`.
    let period = text.as_deref().and_then(|text| text.parse::<Period>().ok());
    let period = period.filter(|_| !context.out.json());
    // Older nodes do not support date search.
    let pictures =
        async || none_if(&[Kind::NotFound], media::find(&remote, &folder, text.clone()).await);
    let mut has_pictures = false;
    // List photos first only for a single day. A whole month's would bury the text matches.
    if period.is_some_and(Period::is_day)
        && let Some(items) = pictures().await?.filter(|items| !items.is_empty())
    {
        context.out.say(media::timeline(&items))?;
        has_pictures = true;
    }
    let path = folder.clone();
    let limit = Some(limit);
    let input = SearchInput { path, text: text.clone(), embedding: None, like, limit };
    let similar = match remote.send(VDFS_SEARCH_SIMILAR, &input).await {
        // Date search still works without the model or permission to use it.
        Err(error) if period.is_some() && matches!(error.kind, Kind::Conflict | Kind::Denied) => {
            if !has_pictures {
                context.out.say(media::timeline(&pictures().await?.ok_or(error)?))?;
            }
            return Ok(());
        }
        similar => similar?,
    };
    let remedy = format!("run `althing ai index {}`", printable(&folder));
    if similar.outdated > 0 {
        let left_out = number(similar.outdated);
        let note = format!("changed since the last indexing, and left out: {left_out}; {remedy}");
        context.out.note(&note);
    }
    let rows = similar.results.iter();
    let rows = rows.map(|found| vec![format!("{:.2}", found.score), found.entry.path.clone()]);
    context.out.show(&similar, || {
        table(&["SCORE", "PATH"], rows, &format!("no indexed entries; {remedy}"))
    })
}
