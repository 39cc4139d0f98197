//! `query:mail.parse.v1`: parses a mail.
//!
//! ```text
//!   message    the parts of a mail, within limits      head    the header lines
//!   decode     transfer encodings and character sets   html    HTML as rows of text
//!   tnef       Outlook's winmail.dat                   store   attachments as capsules
//!   recent     caches the last parsed mail
//! ```
//!
//! Only `store` and this file access the realm.

mod decode;
pub(crate) mod head;
mod html;
mod message;
mod recent;
mod store;
#[cfg(test)]
mod tests;
mod tnef;

use althing_capsules::{Body, Capsules, Upload, WHOLE, body_of, collect, path::SCRATCH};
use althing_operations::{Context, Operation, RequiredGrant, task::spawn_blocking, text, with};
use althing_protocol::{Error, Hash, Result, limits};
use head::Head;
use message::Message;
use recent::Recent;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Maximum message size, including encoded attachments.
const MAIL_BYTES_MAX: usize = 64 << 20;
/// Maximum attachment bytes per response.
const PIECE_BYTES_MAX: u64 = 8 << 20;
/// Maximum number of messages that a node parses concurrently. Further calls wait.
const AT_ONCE_MAX: usize = 4;

struct Parser {
    capsules: Arc<Capsules>,
    turns: Arc<Semaphore>,
    recent: Recent<Hashed>,
}

/// The bytes of a mail.
struct Source {
    /// Cache key for the content, if it comes from a stored file.
    version: Option<String>,
    body: Body,
}

/// A message, and the hash of the bytes that it was read from.
struct Hashed {
    hash: Hash,
    message: Message,
}

pub(crate) fn operation(capsules: &Arc<Capsules>) -> Operation {
    let parser = Parser {
        capsules: Arc::clone(capsules),
        turns: Arc::new(Semaphore::new(AT_ONCE_MAX)),
        recent: Recent::new(),
    };
    Operation::needing(
        "query:mail.parse.v1",
        "Returns the headers, the text and the attachments of a mail.",
        RequiredGrant::new("node", "mail_parse"),
        with(&Arc::new(parser), parse),
    )
    .paths(&["path", "attachments_to"])
    .example(json!({"path": "/receipts/order.eml"}))
}

/// An email in `.eml` format. Set one of `path`, `data_base64` and `upload`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ParseInput {
    /// The path of a file. The caller needs `sys/get` there. The policy's transforms run first.
    path: Option<String>,
    /// The bytes, in base64.
    data_base64: Option<String>,
    /// Data that the caller has uploaded to `/.althing/scratch`.
    upload: Option<Upload>,
    /// The folder in which the attachments are stored as files. The caller needs `sys/get` and `sys/put` there.
    /// The call never replaces a file, so a repeated call changes nothing.
    attachments_to: Option<String>,
    /// Only the attachments with these numbers are stored. Default: all.
    only: Option<Vec<u32>>,
    /// Requests a byte range of one attachment. The response then omits the text and other attachments.
    piece: Option<Piece>,
}

/// A byte range of an attachment.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Piece {
    /// The number of the attachment.
    number: u32,
    /// The start offset in bytes. Default: 0.
    #[serde(default)]
    offset: u64,
    /// The maximum number of bytes to return, up to 8 MiB, which is the default.
    length: Option<u64>,
}

/// A parsed email.
#[derive(Serialize, JsonSchema)]
struct Parsed {
    #[serde(flatten)]
    head: Head,
    /// The body text, including attached emails. HTML tables become one line per row, with two spaces between cells.
    text: String,
    /// All attachments, including inline files and those inside attached emails and `winmail.dat`.
    attachments: Vec<Attachment>,
    /// Corruption found and limits exceeded while parsing. Everything else was parsed.
    faults: Vec<String>,
}

/// An email attachment.
#[derive(Serialize, JsonSchema)]
struct Attachment {
    /// The attachment's position, starting at 1.
    number: u32,
    /// The file name, without folders.
    name: String,
    /// The media type. PDF, JPEG, PNG, WebP, HEIC and TIFF are detected from the content.
    content_type: String,
    /// The number of bytes.
    size: u64,
    /// Whether the mail shows the file inside its text.
    inline: bool,
    /// The name by which HTML refers to the file, after `cid:`.
    #[serde(skip_serializing_if = "Option::is_none")]
    content_id: Option<String>,
    /// With `attachments_to`: the path of the stored file.
    #[serde(skip_serializing_if = "Option::is_none")]
    path: Option<String>,
    /// With `piece`: the bytes, in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    data_base64: Option<String>,
}

async fn parse(parser: Arc<Parser>, context: Context, mut input: ParseInput) -> Result<Parsed> {
    let name = input.path.clone().unwrap_or_else(|| "mail".into());
    let turn = Arc::clone(&parser.turns).acquire_owned().await;
    let Source { version, body } = open(&parser.capsules, &context, &mut input).await?;
    let (mail, _turn) = match version.as_deref().and_then(|it| parser.recent.get(it)) {
        Some(mail) => (mail, turn),
        None => {
            let bytes = collect(&name, body, MAIL_BYTES_MAX).await?;
            // Parsing continues even if the request is cancelled, so the task must own the permit.
            let work = spawn_blocking(move || (Hash::of(&bytes), Message::read(bytes), turn));
            let (hash, message, turn) = work
                .await
                .map_err(|_| Error::invalid(format!("{name}: is too damaged to read")))?;
            let message = message.map_err(|reason| Error::invalid(format!("{name}: {reason}")))?;
            (Arc::new(Hashed { hash, message }), turn)
        }
    };
    if let Some(version) = version.filter(|_| input.piece.is_some()) {
        parser.recent.keep(version, Arc::clone(&mail));
    }
    answer(&parser.capsules, &context, &name, &input, &mail).await
}

async fn answer(
    capsules: &Arc<Capsules>,
    context: &Context,
    name: &str,
    input: &ParseInput,
    mail: &Hashed,
) -> Result<Parsed> {
    let Message { head, text, files, faults } = &mail.message;
    let numbers = input.only.iter().flatten().chain(input.piece.iter().map(|piece| &piece.number));
    if let Some(number) = numbers.into_iter().find(|n| !(1..=files.len()).contains(&(**n as usize)))
    {
        let count = files.len();
        return Err(Error::not_found(format!(
            "{name}: has {count} attachments, and none with the number {number}"
        )));
    }
    let mut attachments = Vec::new();
    for (number, file) in (1..).zip(files) {
        let mut attachment = Attachment {
            number,
            name: file.name.clone(),
            content_type: file.content_type.clone(),
            size: file.bytes.len() as u64,
            inline: file.is_inline,
            content_id: file.content_id.clone(),
            path: None,
            data_base64: None,
        };
        if let Some(piece) = &input.piece {
            if piece.number != number {
                continue;
            }
            attachment.data_base64 = Some(text::encode_base64(piece.of(&file.bytes)?));
        }
        if let Some(folder) = &input.attachments_to
            && input.only.as_ref().is_none_or(|only| only.contains(&number))
        {
            let path = store::path(folder, &mail.hash, number, &file.name)?;
            store::keep(capsules, context, &path, file).await?;
            attachment.path = Some(path);
        }
        attachments.push(attachment);
    }
    let text = if input.piece.is_some() { String::new() } else { text.clone() };
    Ok(Parsed { head: head.clone(), text, attachments, faults: faults.clone() })
}

/// Opens the input. This checks grants and policies even if the parsed message is cached.
async fn open(
    capsules: &Arc<Capsules>,
    context: &Context,
    input: &mut ParseInput,
) -> Result<Source> {
    match (&input.path, input.data_base64.take(), &input.upload) {
        (Some(path), None, None) => {
            let found = capsules.open(context, path, false).await?;
            let body = capsules.read(context, &found, WHOLE).await?;
            Ok(Source { version: Some(found.version()), body })
        }
        (None, Some(data), None) => {
            Ok(Source { version: None, body: body_of(text::decode_base64("data", &data)?) })
        }
        (None, None, Some(upload)) => {
            let received = capsules.uploaded(context, SCRATCH, upload).await?;
            Ok(Source { version: None, body: capsules.received_bytes(&received) })
        }
        _ => Err(Error::invalid("input: give exactly one of path, data_base64 and upload")),
    }
}

impl Piece {
    fn of<'a>(&self, bytes: &'a [u8]) -> Result<&'a [u8]> {
        let length = self.length.unwrap_or(PIECE_BYTES_MAX);
        limits::within("length", length, 1..=PIECE_BYTES_MAX)?;
        let within = |offset: u64| offset.min(bytes.len() as u64) as usize;
        Ok(&bytes[within(self.offset)..within(self.offset.saturating_add(length))])
    }
}
