//! Processes one receipt file and updates its sidecars and metadata.
//!
//! The summary is written last, so if an instance stops halfway, the next one reprocesses the file.

use crate::{
    correction,
    ledger::Ledger,
    mail::{Found, Mail, is_mail},
    model,
    read::{is_guess, read},
    receipt::{Field, Receipt, Subject},
    settings::Settings,
    summary::Summary,
};
use althing_sdk::extension::{Client, Entry, Error, Kind, MailSource, Optional as _, Result, ops};
use althing_sdk::warn;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// Metadata namespaces.
const SUMMARY: &str = "receipts";
const CORRECTION: &str = "receipts_correction";
/// The error cause that a node reports when the OCR program is missing.
const NO_PROGRAM: &str = "models-program-missing";
const READING: &str = "reading.json";

/// The uncorrected values. This sidecar lets a correction be applied or undone without OCR.
#[derive(Serialize, Deserialize)]
struct Reading {
    content: String,
    edition: Option<String>,
    receipt: Receipt,
    /// The paths of an email's additional receipts.
    #[serde(default)]
    unpacked: Vec<String>,
}

#[derive(Default)]
pub(crate) struct Updated {
    /// `None` if the file no longer exists.
    pub(crate) summary: Option<Summary>,
    /// The paths of an email's additional receipts.
    pub(crate) unpacked: Vec<String>,
}

pub(crate) struct File<'a> {
    pub(crate) client: &'a Client,
    pub(crate) settings: &'a Settings,
    pub(crate) entry: &'a Entry,
}

impl File<'_> {
    /// The stored summary, if it matches the file's current content.
    pub(crate) fn summary(&self) -> Option<Summary> {
        let summary = Summary::deserialize(json!(self.entry.metadata.get(SUMMARY)?)).ok()?;
        (summary.content == self.entry.hash).then_some(summary)
    }

    /// Returns whether `summary` matches the current reader version, settings and correction.
    pub(crate) fn is_current(&self, summary: &Summary) -> bool {
        summary.edition == Some(self.settings.edition()) && summary.correction == self.correction()
    }

    fn correction(&self) -> Map<String, Value> {
        self.entry.metadata.get(CORRECTION).cloned().into_iter().flatten().collect()
    }

    /// Updates the sidecars and summary. If OCR fails on the last attempt, the file is marked as waiting.
    pub(crate) fn update(&self, ledger: &Ledger, is_last_try: bool) -> Result<Updated> {
        let Reading { content, edition, mut receipt, unpacked } = self.reading(is_last_try)?;
        let (stored, correction) = (self.summary(), self.correction());
        let corrected = correction::apply(&correction, &content, &mut receipt);
        let since = stored.as_ref().map_or(self.entry.revision, |stored| stored.since);
        let mut summary =
            Summary { corrected, correction, content, since, edition, ..Summary::of(&receipt) };
        summary.taught = ledger.taught(&self.entry.path, &summary);
        if let Some(name) = summary.taught.clone() {
            summary.merchant = Some(name.clone());
            summary.needs_review.retain(|doubt| doubt.field != Subject::Merchant);
            receipt.merchant = Some(Field::given_by("a correction of another receipt", name));
        }
        summary.settle(ledger.verdict(&self.entry.path, &summary));
        if stored.as_ref() != Some(&summary) {
            self.publish(&receipt, &summary)?;
        }
        Ok(Updated { summary: Some(summary), unpacked })
    }

    fn reading(&self, is_last_try: bool) -> Result<Reading> {
        let (content, edition) = (self.entry.hash.clone(), Some(self.settings.edition()));
        if self.entry.content_type.is_none() {
            let reason = "the key holds a value and no file; use `althing ingest --contents`";
            let receipt = Receipt::unread(reason);
            return Ok(Reading { content, edition, receipt, unpacked: Vec::new() });
        }
        let kept = self.client.read_sidecar(&self.entry.path, READING).optional()?;
        let kept = kept.and_then(|json| serde_json::from_slice::<Reading>(&json).ok());
        let older = match kept.filter(|kept| kept.content == content) {
            Some(kept) if kept.edition == edition => return Ok(kept),
            older => older.filter(|older| older.edition.is_some()),
        };
        let unread = |error: Error| {
            (Found { receipt: Receipt::unread(error.message()), ..Found::default() }, Vec::new())
        };
        let ((Found { scan, mut receipt }, unpacked), mut edition) = match self.read() {
            Ok(read) => (read, edition),
            Err(error) if error.kind() == Kind::Invalid => (unread(error), edition),
            Err(error) if error.kind() == Kind::Denied => return Err(error),
            // Installing the OCR program triggers no event, so fail to have this event redelivered.
            Err(error) if error.cause() == Some(NO_PROGRAM) => {
                return Err(Error::new(error.message()));
            }
            // A conflict means that the OCR model is missing. Carry on, since later files may not need it.
            Err(error) if error.kind() == Kind::Conflict || is_last_try => match older {
                Some(older) => return Ok(older),
                None => (unread(error), None),
            },
            Err(error) => return Err(error),
        };
        if let Err(error) = model::consult(self.client, self.settings, &scan, &mut receipt) {
            warn!("{}: is read without a model until the next reload: {error}", self.entry.path);
            edition = Some(Settings { asks_model: false, ..self.settings.clone() }.edition());
        }
        // The suffix marks the result as stale, so the file is read again once the OCR model is installed.
        if is_guess(&scan) {
            edition = edition.map(|edition| edition + " guess");
        }
        let reading = Reading { content, edition, receipt, unpacked };
        self.write("ocr.txt", scan.text.as_bytes())?;
        self.write(READING, &serde_json::to_vec(&reading)?)?;
        Ok(reading)
    }

    fn read(&self) -> Result<(Found, Vec<String>)> {
        let Self { client, settings, entry: Entry { path, content_type, .. } } = *self;
        if is_mail(path, content_type.as_deref()) {
            let parsed = client.parse_mail(MailSource::Path(path))?;
            self.write("email.json", &serde_json::to_vec_pretty(&parsed)?)?;
            return Mail { client, settings, path, parsed }.read();
        }
        let scan = client.ocr_at(path, Default::default())?;
        Ok((Found { receipt: read(&scan, settings), scan }, Vec::new()))
    }

    fn publish(&self, receipt: &Receipt, summary: &Summary) -> Result<()> {
        let (mut receipt, summary) = (json!(receipt), json!(summary));
        for field in ["status", "same_as", "needs_review", "corrected"] {
            receipt[field] = summary[field].clone();
        }
        self.write("receipt.json", &serde_json::to_vec_pretty(&receipt)?)?;
        let input = ops::UpdateMetadata {
            entry: self.entry.path.clone(),
            namespace: SUMMARY.into(),
            fields: serde_json::from_value(summary)?,
            replace: true,
            if_revision: Some(self.entry.revision),
        };
        self.client.send(&input).map(drop)
    }

    /// The revision check prevents attaching stale values to new content.
    fn write(&self, name: &str, data: &[u8]) -> Result<()> {
        let input = ops::WriteSidecar {
            entry: self.entry.path.clone(),
            name: name.into(),
            if_revision: Some(self.entry.revision),
            ..Default::default()
        };
        self.client.send_with(input, data).map(drop)
    }
}
