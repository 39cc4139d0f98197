//! Finds receipts in an email's PDFs and photos, falling back to its body.
//!
//! The first receipt is recorded on the email itself. Each additional receipt becomes a separate file.

use crate::{
    read::{Envelope, Scan, is_labelled, read, read_mail},
    receipt::{Doubt, Receipt, Subject, name, value},
    settings::Settings,
};
use althing_sdk::extension::{
    Client, Kind, MailSource, OcrOptions, Result,
    ops::{MailAttachment, ParseMail, ParsedMail},
};

/// The maximum number of PDFs and photos read per email.
const DOCUMENTS_MAX: usize = 20;
/// Inline images below this size are treated as logos.
const PHOTO_BYTES_MIN: u64 = 20_000;
/// If the body is longer than this, inline images are treated as decoration.
const NOTE_CHARS_MAX: usize = 500;
/// Parts of the media types of signatures, keys, contact cards and appointments. None of them is a receipt.
const ACCESSORIES: [&str; 5] =
    ["pkcs7-signature", "pgp-signature", "pgp-keys", "vcard", "calendar"];
/// The folder for additional receipts, next to the email.
const FOLDER: &str = "attachments";

pub(crate) fn is_mail(path: &str, content_type: Option<&str>) -> bool {
    path.to_ascii_lowercase().ends_with(".eml") || content_type == Some("message/rfc822")
}

/// A receipt, with the text that it was read from.
#[derive(Default)]
pub(crate) struct Found {
    pub(crate) scan: Scan,
    pub(crate) receipt: Receipt,
}

impl Found {
    fn is_labelled(&self) -> bool {
        is_labelled(&self.scan, &self.receipt)
    }
}

pub(crate) struct Mail<'a> {
    pub(crate) client: &'a Client,
    pub(crate) settings: &'a Settings,
    pub(crate) path: &'a str,
    pub(crate) parsed: ParsedMail,
}

impl Mail<'_> {
    /// Returns the email's own receipt, and the paths of the additional ones.
    pub(crate) fn read(&self) -> Result<(Found, Vec<String>)> {
        let scan = Scan { text: self.parsed.text.clone(), ..Scan::default() };
        let text = Found { receipt: read_mail(&scan, &self.envelope(), self.settings), scan };
        let has_photos = text.receipt.total.is_none() && text.scan.text.len() <= NOTE_CHARS_MAX;
        let documents: Vec<_> =
            self.parsed.attachments.iter().filter(|file| is_document(file, has_photos)).collect();
        let mut faults = self.parsed.faults.clone();
        let passed_over = self.parsed.attachments.iter().filter(|file| is_passed_over(file));
        faults.extend(passed_over.take(DOCUMENTS_MAX).map(|file| {
            let name = name(&file.name);
            format!("attachment {name}: was not read; if it holds a receipt, add that as a PDF")
        }));
        let mut purchases = self.purchases(&documents, &mut faults)?;
        // Prefer documents with a labelled total, since terms and price lists contain amounts too.
        if text.is_labelled() || purchases.iter().any(|(_, found)| found.is_labelled()) {
            purchases.retain(|(_, found)| found.is_labelled());
        }
        let mut purchases = purchases.into_iter();
        let mut own = purchases.next().map_or(text, |(_, first)| first);
        let is_attached = documents.iter().any(|file| !file.inline);
        if own.receipt.is_letter && (is_attached || !faults.is_empty()) {
            own.receipt = Receipt::unread("the mail shows no total; it may be no receipt");
        }
        let doubts = faults.into_iter().map(|fault| Doubt::new(Subject::File, fault));
        own.receipt.needs_review.extend(doubts);
        Ok((own, self.unpack(purchases.map(|(number, _)| number).collect())?))
    }

    fn envelope(&self) -> Envelope<'_> {
        let ParsedMail { subject, from, date, .. } = &self.parsed;
        Envelope {
            subject: subject.as_deref().unwrap_or_default(),
            sender: from.first().and_then(|sender| sender.name.as_deref()),
            day: date.as_deref().and_then(|date| date.get(..10)?.parse().ok()),
        }
    }

    /// Returns the attachments that show a total, with their numbers, deduplicated by purchase.
    fn purchases(
        &self,
        documents: &[&MailAttachment],
        faults: &mut Vec<String>,
    ) -> Result<Vec<(u32, Found)>> {
        if documents.len() > DOCUMENTS_MAX {
            faults.push(format!(
                "the mail has more than {DOCUMENTS_MAX} documents; the rest is not read"
            ));
        }
        let mut purchases: Vec<(u32, Found)> = Vec::new();
        for file in documents.iter().take(DOCUMENTS_MAX) {
            let found = match self.document(file) {
                Err(error) if error.kind() == Kind::Invalid => {
                    faults.push(format!("attachment {}: {}", name(&file.name), error.message()));
                    continue;
                }
                found => found?,
            };
            if found.receipt.total.is_some()
                && !purchases.iter().any(|(_, other)| is_same(&found.receipt, &other.receipt))
            {
                purchases.push((file.number, found));
            }
        }
        Ok(purchases)
    }

    fn document(&self, file: &MailAttachment) -> Result<Found> {
        let bytes = self.client.attachment(MailSource::Path(self.path), file)?;
        let scan = self.client.ocr(&bytes, OcrOptions::default())?;
        let receipt = Receipt { attachment: Some(file.name.clone()), ..read(&scan, self.settings) };
        Ok(Found { scan, receipt })
    }

    /// Extracts attachments into a folder next to the email, so that the same policy applies to them.
    fn unpack(&self, numbers: Vec<u32>) -> Result<Vec<String>> {
        if numbers.is_empty() {
            return Ok(Vec::new());
        }
        let (folder, _) = self.path.rsplit_once('/').unwrap_or_default();
        let unpacked = self.client.send(&ParseMail {
            path: Some(self.path.into()),
            attachments_to: Some(format!("{folder}/{FOLDER}")),
            only: Some(numbers),
            ..Default::default()
        })?;
        Ok(unpacked.attachments.into_iter().filter_map(|file| file.path).collect())
    }
}

/// Returns whether an attachment may be a receipt. Inline images can be, since phones send photos inline with little or
/// no text.
fn is_document(file: &MailAttachment, has_photos: bool) -> bool {
    let is_photo = !file.inline || (has_photos && file.size >= PHOTO_BYTES_MIN);
    is_pdf(file) || (is_picture(file) && is_photo)
}

/// Returns whether an attachment may hold a receipt, but has a format that cannot be read.
fn is_passed_over(file: &MailAttachment) -> bool {
    let is_accessory = ACCESSORIES.iter().any(|part| file.content_type.contains(part));
    !is_pdf(file) && !is_picture(file) && !is_accessory
}

fn is_pdf(file: &MailAttachment) -> bool {
    file.content_type == "application/pdf"
}

fn is_picture(file: &MailAttachment) -> bool {
    file.content_type.starts_with("image/")
}

/// Returns whether both show the same purchase. Many shops attach both an invoice and a receipt, with different
/// numbers.
fn is_same(a: &Receipt, b: &Receipt) -> bool {
    fn agree<T: PartialEq>(a: Option<T>, b: Option<T>) -> bool {
        a.zip(b).is_none_or(|(a, b)| a == b)
    }
    value(&a.total) == value(&b.total)
        && agree(value(&a.date), value(&b.date))
        && agree(value(&a.time), value(&b.time))
}
