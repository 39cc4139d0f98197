//! `althing ocr`: extracts text from an image or PDF.

use super::capsule::upload;
use crate::{prelude::*, values::Source};
use althing_capsules::path::SCRATCH;
use althing_ocr::{
    OcrPages,
    api::{AI_OCR, OcrInput},
    limits::FILE_BYTES_MAX,
};
use althing_protocol::released;

/// Print the text of a picture or PDF
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing ocr receipt.jpg
  althing ocr invoice.pdf --pages 2-3 --json
  althing ocr --capsule /receipts/bakery.jpg")]
pub(crate) struct Args {
    /// A JPEG, PNG, WebP, HEIC, TIFF or PDF, or - for stdin
    file: String,
    /// FILE is the path of a file in the realm
    #[arg(long)]
    capsule: bool,
    /// Only these pages, like 3, 1-50 or 51- [default: all]
    #[arg(long, value_name = "RANGE", value_parser = pages)]
    pages: Option<OcrPages>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.patient_remote().await?;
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
        |error| if args.capsule { error } else { released::naming_upload(error, &args.file) };
    let output = remote.send(AI_OCR, &input).await.map_err(named)?;
    if output.lines.is_empty() {
        context.out.note("found no text");
    }
    context.out.show(&output, || output.text.lines().map(printable).collect::<Vec<_>>().join("\n"))
}

fn pages(text: &str) -> Result<OcrPages, &'static str> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let number = |text: &str| text.trim().parse().map_err(|_| "write 3, 1-50 or 51-");
    let last = (!last.is_empty()).then(|| number(last)).transpose()?;
    Ok(OcrPages { first: Some(number(first)?), last })
}
