//! `althing search`: finds papers by their words, files by meaning, and photos by date.

use super::media;
use crate::prelude::*;
use althing_ai::api::{SearchInput, Similar, VDFS_SEARCH_SIMILAR};
use althing_media::Period;
use althing_protocol::without_subject;
use althing_vdfs::{
    api::{SearchInput as NamesInput, VDFS_SEARCH, VDFS_SEARCH_WORDS, WordMatches, WordsInput},
    limits::SEARCH_TEXT_BYTES_MAX,
    words::UnreadCauses,
};
use serde::Serialize;

/// Find papers by the words in them, files by meaning, and photos by date
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing search ZX-448812
  althing search something to eat
  althing search 'repair of the car' --in /receipts --limit 3
  althing search 2022-08-14
  althing search --like /notes/rent.txt")]
pub(crate) struct Args {
    /// Words in the files, or about them; a day like 2022-08-14 finds its photos first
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

/// The output of `--json`.
#[derive(Serialize)]
struct Matches {
    #[serde(flatten)]
    similar: Similar,
    #[serde(skip_serializing_if = "Option::is_none")]
    words: Option<WordMatches>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let Args { words, like, folder, limit } = args;
    let text = like.is_none().then(|| words.join(" "));
    let remote = context.patient_remote().await?;
    // Skip date search for JSON output, where scripts expect scores. They can use `althing media list --taken`.
    let period = text.as_deref().and_then(|text| text.parse::<Period>().ok());
    let period = period.filter(|_| !context.out.json());
    let pictures = async || media::find(&remote, &folder, text.clone()).await;
    let mut has_pictures = false;
    // List photos first only for a single day. A whole month's would bury the text matches.
    if period.is_some_and(Period::is_day)
        && let items = pictures().await?
        && !items.is_empty()
    {
        context.out.say(media::timeline(&items))?;
        has_pictures = true;
    }
    let words = match &text {
        Some(text) => find_words(&remote, &folder, text, limit).await?,
        None => None,
    };
    let has_papers = words.as_ref().is_some_and(|words| !words.entries.is_empty());
    if let Some(words) = words.as_ref().filter(|_| has_papers || period.is_none()) {
        show_words(context.out, words)?;
        if let Some(text) = text.as_deref().filter(|_| !has_papers && !context.out.json()) {
            show_names(&remote, &folder, text, limit).await?;
        }
    }
    let path = folder.clone();
    let limit = Some(limit);
    let input = SearchInput { path, text: text.clone(), embedding: None, like, limit };
    // JSON has no notes, so a script must not mistake a missing model for an empty result.
    let has_answer = has_papers || (words.is_some() && !context.out.json());
    let lacks_model = |error: &Error| matches!(error.kind, Kind::Conflict | Kind::Denied);
    let similar = match remote.send(VDFS_SEARCH_SIMILAR, &input).await {
        Ok(similar) => {
            show_similar(context.out, &folder, &similar)?;
            similar
        }
        // Dates and words are found without the model or permission to use it.
        Err(error) if lacks_model(&error) && period.is_some() => {
            if !has_pictures {
                context.out.say(media::timeline(&pictures().await?))?;
            }
            return Ok(());
        }
        Err(error) if lacks_model(&error) && has_answer => {
            let reason = without_subject(&error.message, "text");
            context.out.note(&format!("not searched by meaning: {reason}"));
            Similar::default()
        }
        Err(error) => return Err(error.into()),
    };
    context.out.show(&Matches { similar, words }, String::new)
}

/// Returns `None` if only a search by meaning is possible, because the text is too long.
async fn find_words(
    remote: &Remote,
    folder: &str,
    text: &str,
    limit: usize,
) -> Result<Option<WordMatches>> {
    if text.len() > SEARCH_TEXT_BYTES_MAX {
        return Ok(None);
    }
    let mut all = WordMatches::default();
    loop {
        let limit = Some(limit - all.entries.len());
        let input = WordsInput { path: folder.into(), text: text.into(), after: all.next, limit };
        let page = remote.send(VDFS_SEARCH_WORDS, &input).await?;
        let is_last = page.next.is_none() || Some(page.entries.len()) >= limit;
        let entries = all.entries.into_cleared().chain(page.entries.into_cleared()).collect();
        all = WordMatches { entries, ..page };
        if is_last {
            return Ok(Some(all));
        }
    }
}

/// A number may be in a file's name instead, and the page would find it there.
async fn show_names(remote: &Remote, folder: &str, text: &str, limit: usize) -> Outcome {
    let input = NamesInput {
        path: folder.into(),
        text: text.into(),
        limit: Some(limit),
        ..NamesInput::default()
    };
    let page = remote.send(VDFS_SEARCH, &input).await?;
    let rows = page.entries.iter().map(|entry| vec![entry.path.clone()]);
    remote.out.say(table(&["FILES WITH THIS IN THEIR NAME OR METADATA"], rows, ""))
}

fn show_words(out: Output, words: &WordMatches) -> Outcome {
    let rows = words.entries.iter().map(|entry| vec![entry.path.clone()]);
    out.say(table(&["PAPERS WITH THESE WORDS"], rows, ""))?;
    if words.entries.is_empty() {
        out.note("no paper that has been read contains these words");
    }
    if words.next.is_some() {
        out.note("there may be more papers; add a word, or raise --limit");
    }
    let UnreadCauses { waiting, model_missing, program_missing, switched_off } =
        words.unread_causes;
    for (count, cause) in [
        (waiting, "reading goes on in the background; search again later"),
        (model_missing, "scans need the OCR model; run `althing models install ocr`"),
        (program_missing, "no member runs althing-models; see `althing models list`"),
        (switched_off, "a policy says `read_papers: false`"),
    ] {
        if count > 0 {
            out.note(&format!("{} not read yet: {cause}", counted(count, "paper")));
        }
    }
    for (path, fault) in &words.faults {
        out.note(&format!("not fully searched: {path}: {fault}"));
    }
    Ok(())
}

fn show_similar(out: Output, folder: &str, similar: &Similar) -> Outcome {
    let remedy = format!("run `althing ai index {}`", printable(folder));
    if similar.outdated > 0 {
        let left_out = number(similar.outdated);
        out.note(&format!("changed since the last indexing, and left out: {left_out}; {remedy}"));
    }
    let rows = similar.results.iter();
    let rows = rows.map(|found| vec![format!("{:.2}", found.score), found.entry.path.clone()]);
    out.say(table(&["SCORE", "PATH"], rows, &format!("no indexed entries; {remedy}")))
}
