//! Email and attachment helpers. The node does the parsing, so guests need no parser.

use super::{
    Client,
    bytes::{changed, decode, room},
    ops::{MailAttachment, MailPiece, ParseMail, ParsedMail},
};
use crate::{Error, Kind, Result};

/// The node's size limit for one attachment read.
const PIECE_BYTES_MAX: usize = 8 << 20;

/// An email in `.eml` format.
#[derive(Clone, Copy, Debug)]
pub enum MailSource<'a> {
    /// The capsule at this path. The mail does not pass through the guest.
    Path(&'a str),
    /// An email held in memory.
    Bytes(&'a [u8]),
}

impl Client {
    /// Parses an email into its headers, body text and attachment list.
    pub fn parse_mail(&self, mail: MailSource<'_>) -> Result<ParsedMail> {
        self.send_mail(mail, ParseMail::default())
    }

    /// Reads an attachment listed by [`parse_mail`](Self::parse_mail).
    pub fn attachment(&self, mail: MailSource<'_>, file: &MailAttachment) -> Result<Vec<u8>> {
        // Reserve half of each reply for the headers.
        let length = room(self.config().limits.reply_bytes_max / 2, 0).clamp(1, PIECE_BYTES_MAX);
        let mut bytes = Vec::new();
        while (bytes.len() as u64) < file.size {
            let (offset, length) = (bytes.len() as u64, Some(length as u64));
            let piece = Some(MailPiece { number: file.number, offset, length });
            let mut parsed = self.send_mail(mail, ParseMail { piece, ..Default::default() })?;
            let same = parsed.attachments.pop().filter(|now| now.size == file.size);
            let data = same.and_then(|now| now.data_base64).filter(|data| !data.is_empty());
            bytes.extend(decode(&data.ok_or_else(|| changed("mail"))?)?);
        }
        Ok(bytes)
    }

    /// Extracts an email's first PDF, including inline PDFs and those inside an attached email or `winmail.dat`.
    ///
    /// # Errors
    /// `not-found` if the mail has no PDF.
    pub fn extract_pdf(&self, mail: MailSource<'_>) -> Result<Vec<u8>> {
        let files = self.parse_mail(mail)?.attachments;
        let pdf = files.iter().find(|file| file.content_type == "application/pdf");
        let missing = || Error::of(Kind::NotFound, "mail: has no PDF; `parse_mail` gives its text");
        self.attachment(mail, pdf.ok_or_else(missing)?)
    }

    fn send_mail(&self, mail: MailSource<'_>, input: ParseMail) -> Result<ParsedMail> {
        match mail {
            MailSource::Path(path) => self.send(&ParseMail { path: Some(path.into()), ..input }),
            MailSource::Bytes(bytes) => self.send_with(input, bytes),
        }
    }
}

/// [`Client::extract_pdf`] with the client of the running extension.
pub fn extract_pdf(mail: &[u8]) -> Result<Vec<u8>> {
    Client::current()?.extract_pdf(MailSource::Bytes(mail))
}
