//! `althing ocr`: extracts text from an image or PDF, and makes stored papers searchable.

use super::capsule::upload;
use crate::{prelude::*, values::Source};
use althing_ai::api::{FailedPaper, PapersRead, ReadPapersInput, VDFS_READ_PAPERS};
use althing_capsules::path::SCRATCH;
use althing_ocr::{
    OcrPages,
    api::{AI_OCR, OcrInput},
    limits::FILE_BYTES_MAX,
};
use althing_operations::text::shell_word;
use althing_protocol::phrases;

/// Print the text of a picture or PDF, or read stored papers for `althing search`
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing ocr receipt.jpg
  althing ocr invoice.pdf --pages 2-3 --json
  althing ocr --capsule /receipts/bakery.jpg
  althing ocr --index /papers")]
pub(crate) struct Args {
    /// A JPEG, PNG, WebP, HEIC, TIFF or PDF, or - for stdin
    file: String,
    /// FILE is the path of a file in the realm; `althing search` then finds its words
    #[arg(long)]
    capsule: bool,
    /// FILE is a folder or file in the realm: read it for `althing search` now
    #[arg(long, conflicts_with = "pages")]
    index: bool,
    /// With --index, read JPEG, PNG, WebP and HEIC files as well as PDFs and TIFFs
    #[arg(long, requires = "index")]
    pictures: bool,
    /// Only these pages, like 3, 1-50 or 51- [default: all]
    #[arg(long, value_name = "RANGE", value_parser = pages)]
    pages: Option<OcrPages>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.patient_remote().await?;
    if args.index {
        let all = index(context, &remote, &args).await?;
        context.out.show(&all, || summary(&all, &args))?;
        return verdict(all.failed.is_empty());
    }
    let mut input = OcrInput { pages: args.pages, ..OcrInput::default() };
    if args.capsule {
        input.path = Some(args.file.clone());
    } else {
        let source = Source::file_or_stdin(&args.file);
        let bytes = source.read(FILE_BYTES_MAX).map_err(|error| match error.kind {
            Kind::NotFound => {
                Error::not_found(error.message + "; for a file in the realm, add --capsule")
            }
            _ => error,
        })?;
        input.upload = Some(upload(&remote.client, SCRATCH, bytes).await?);
    }
    let named =
        |error| if args.capsule { error } else { phrases::naming_upload(error, &args.file) };
    let output = remote.send(AI_OCR, &input).await.map_err(named)?;
    if output.lines.is_empty() {
        context.out.note("found no text");
    }
    if args.capsule && args.pages.is_some() {
        let command = format!("althing ocr --index {}", shell_word(&args.file));
        context.out.note(&format!("to make the whole file searchable, run `{command}`"));
    } else if args.capsule {
        // The node has cached the pages. A caller who may not write still gets the text.
        if let Err(error) = index(context, &remote, &args).await {
            context.out.note(&format!("not stored for the search: {}", error.message));
        }
    }
    context.out.show(&output, || output.text.lines().map(printable).collect::<Vec<_>>().join("\n"))
}

/// Has the node store the words of the file or folder, and reports each failure as a note.
async fn index(context: &Context, remote: &Remote, args: &Args) -> Result<PapersRead> {
    context.refuse_key("the words of papers")?;
    let bar = context.out.bar("{spinner} {pos} read");
    let mut all = PapersRead::default();
    loop {
        let input =
            ReadPapersInput { path: args.file.clone(), pictures: args.pictures, after: all.next };
        let page = remote.send(VDFS_READ_PAPERS, &input).await?;
        for FailedPaper { path, reason } in &page.failed {
            let note = format!("indexing {path}: {reason}");
            bar.suspend(|| context.out.note(&note));
        }
        bar.inc(page.read);
        all.read += page.read;
        all.failed.extend(page.failed);
        all.next = page.next;
        if all.next.is_none() {
            return Ok(all);
        }
    }
}

fn summary(all: &PapersRead, args: &Args) -> String {
    let folder = printable(&args.file);
    match (all.read, all.failed.len() as u64) {
        (0, 0) if args.pictures => format!("no unread PDFs or pictures below {folder}"),
        (0, 0) => format!("no unread PDFs or TIFFs below {folder}; --pictures reads photos too"),
        (read, 0) => format!("{} read", counted(read, "paper")),
        (read, failed) => format!("{} read, {} failed", counted(read, "paper"), number(failed)),
    }
}

fn pages(text: &str) -> Result<OcrPages, &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let number = |text: &str| text.trim().parse().map_err(|_| "write 3, 1-50 or 51-");
    let last = (!last.is_empty()).then(|| number(last)).transpose()?;
    Ok(OcrPages { first: Some(number(first)?), last })
}
