//! `althing media`: the dates and thumbnails of pictures and videos.

mod take_over;

use crate::prelude::*;
use althing_media::api::{
    DateDetail, DateSource, MEDIA_LIST, MEDIA_SET_DATE, MEDIA_SHOW, MEDIA_THUMBNAIL, MediaItem,
    MediaListInput, MediaShowInput, SetDateInput, ThumbnailInput, ThumbnailSize,
};
use althing_operations::text::decode_base64;
use chrono::{Local, TimeDelta};
use std::io::{IsTerminal as _, stdout};

/// List pictures and videos by date, correct a date, get a thumbnail
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing media list /photos --taken 2022-08
  althing media date /photos/scans/wedding.jpg 1965-06-01
  althing media thumbnail /photos/a.heic > small.jpg")]
pub(crate) enum Command {
    /// List the pictures and videos in a folder and its subfolders, the oldest first
    #[command(visible_alias = "ls")]
    List {
        /// The folder
        #[arg(default_value = "/")]
        folder: String,
        /// Only this year, month or day, like 2022, 2022-08 or 2022-08-14
        #[arg(long, value_name = "WHEN")]
        taken: Option<String>,
    },
    /// Show or correct when a picture or a video was taken
    Date(Date),
    /// Print a small JPEG of a picture, or of a page of a PDF
    Thumbnail(Thumbnail),
    TakeOver(take_over::Args),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Date {
    /// The file
    path: String,
    /// The true date, like 1965-06-01 or 1965-06-01T14:30
    date: Option<String>,
    /// Undo the correction
    #[arg(long, conflicts_with = "date")]
    reset: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Thumbnail {
    /// The file
    path: String,
    /// Large enough for a screen: 1,600 pixels
    #[arg(long)]
    large: bool,
    /// The page of a PDF or a TIFF
    #[arg(long)]
    page: Option<u32>,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.patient_remote().await?;
    match command {
        Command::List { folder, taken } => {
            let items = find(&remote, &folder, taken).await?;
            context.out.show(&json!({ "items": items }), || timeline(&items))
        }
        Command::Date(args) => date(context, &remote, args).await,
        Command::Thumbnail(args) => thumbnail(&remote, args).await,
        Command::TakeOver(args) => take_over::run(context, &remote, &args).await,
    }
}

/// Lists the pictures and videos below `folder`, oldest first.
pub(super) async fn find(
    remote: &Remote,
    folder: &str,
    taken: Option<String>,
) -> Result<Vec<MediaItem>> {
    let offset = TimeDelta::seconds(Local::now().offset().local_minus_utc().into());
    let mut input = MediaListInput {
        path: folder.into(),
        recursive: true,
        taken,
        utc_offset_minutes: offset.num_minutes() as i16,
        ..MediaListInput::default()
    };
    let mut items = Vec::new();
    let mut pending = 0;
    loop {
        let page = remote.send(MEDIA_LIST, &input).await?;
        items.extend(page.items);
        pending += page.pending;
        let Some(next) = page.next else { break };
        input.after = Some(next);
    }
    note_pending(remote, pending);
    items.sort_by_key(|item| item.taken.on_clock(offset));
    Ok(items)
}

fn note_pending(remote: &Remote, files: u64) {
    if files > 0 {
        remote.out.note(&format!(
            "the nodes have yet to read the date of {}; if that lasts, run `althing models list`, which \
             warns if no machine has the program althing-models",
            counted(files, "file")
        ));
    }
}

pub(super) fn timeline(items: &[MediaItem]) -> String {
    let row = |item: &MediaItem| {
        vec![item.taken.to_string(), source(item).into(), item.capsule.path.clone()]
    };
    table(&["TAKEN", "ACCORDING TO", "PATH"], items.iter().map(row), "no pictures or videos")
}

fn source(item: &MediaItem) -> &'static str {
    match item.taken_from {
        _ if item.taken_detail == Some(DateDetail::Xmp) => "an XMP file",
        _ if item.taken_detail == Some(DateDetail::Name) => "a guess: the file's name",
        DateSource::Person => "a person",
        DateSource::Camera => "the camera",
        DateSource::Takeout => "Google Takeout",
        DateSource::Uploader => "the uploader",
        DateSource::FileTime => "a guess: the file's time",
        DateSource::UploadTime => "a guess: the upload",
    }
}

async fn date(context: &Context, remote: &Remote, Date { path, date, reset }: Date) -> Outcome {
    let item = if date.is_some() || reset {
        context.refuse_key("dates")?;
        remote
            .send(MEDIA_SET_DATE, &SetDateInput { path, taken: date, ..SetDateInput::default() })
            .await?
    } else {
        remote.send(MEDIA_SHOW, &MediaShowInput { path }).await?
    };
    note_pending(remote, item.pending.into());
    context.out.show(&item, || format!("{}, according to {}", item.taken, source(&item)))
}

async fn thumbnail(remote: &Remote, Thumbnail { path, large, page }: Thumbnail) -> Outcome {
    if stdout().is_terminal() && !remote.out.json() {
        return Err(Error::invalid("thumbnail: is a JPEG; send it to a file with > FILE").into());
    }
    let size = if large { ThumbnailSize::Screen } else { ThumbnailSize::Tile };
    let made =
        remote.send(MEDIA_THUMBNAIL, &ThumbnailInput { path, size, page, deleted: None }).await?;
    match remote.out.json() {
        true => remote.out.show(&made, String::new),
        false => remote.out.bytes(&decode_base64("thumbnail", &made.data_base64)?),
    }
}
