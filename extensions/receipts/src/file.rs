//! One file of the folder, with its sidecars and its metadata.
//!
//! The summary is written last. So if an instance ends halfway, the next one does the file again.

use crate::{
    correction,
    ledger::Ledger,
    read::{Scan, read},
    receipt::Receipt,
    settings::Settings,
    summary::Summary,
};
use althing_sdk::extension::{Client, Entry, Kind, Operation as _, Optional as _, Result, ops};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// The namespaces of the metadata.
const SUMMARY: &str = "receipts";
const CORRECTION: &str = "receipts_correction";
const READING: &str = "reading.json";

/// The values before any correction. With this sidecar, a correction and its undoing need no OCR.
#[derive(Serialize, Deserialize)]
struct Reading {
    content: String,
    edition: Option<String>,
    receipt: Receipt,
}

pub(crate) struct File<'a> {
    pub(crate) client: &'a Client,
    pub(crate) settings: &'a Settings,
    pub(crate) entry: &'a Entry,
}

impl File<'_> {
    /// The summary that the file has now, if it is of the present bytes.
    pub(crate) fn summary(&self) -> Option<Summary> {
        let summary = Summary::deserialize(json!(self.entry.metadata.get(SUMMARY)?)).ok()?;
        (summary.content == self.entry.hash).then_some(summary)
    }

    /// Whether `summary` is by this reader, and includes the present correction.
    pub(crate) fn is_current(&self, summary: &Summary) -> bool {
        summary.edition == Some(self.settings.edition()) && summary.correction == self.correction()
    }

    fn correction(&self) -> Map<String, Value> {
        self.entry.metadata.get(CORRECTION).cloned().into_iter().flatten().collect()
    }

    /// Brings sidecars and summary up to date. If OCR fails at the last try, the file waits.
    pub(crate) fn update(&self, ledger: &Ledger, is_last_try: bool) -> Result<Summary> {
        let Reading { content, edition, mut receipt } = self.reading(is_last_try)?;
        let (stored, correction) = (self.summary(), self.correction());
        let corrected = correction::apply(&correction, &content, &mut receipt);
        let since = stored.as_ref().map_or(self.entry.revision, |stored| stored.since);
        let mut summary =
            Summary { corrected, correction, content, since, edition, ..Summary::of(&receipt) };
        summary.settle(ledger.verdict(&self.entry.path, &summary));
        if stored.as_ref() != Some(&summary) {
            self.publish(&receipt, &summary)?;
        }
        Ok(summary)
    }

    fn reading(&self, is_last_try: bool) -> Result<Reading> {
        let (content, edition) = (self.entry.hash.clone(), Some(self.settings.edition()));
        if self.entry.content_type.is_none() {
            let reason = "the key holds a value and no file; use `althing ingest --contents`";
            return Ok(Reading { content, edition, receipt: Receipt::unread(reason) });
        }
        let kept = self.client.read_sidecar(&self.entry.path, READING).optional()?;
        let kept = kept.and_then(|json| serde_json::from_slice::<Reading>(&json).ok());
        let older = match kept.filter(|kept| kept.content == content) {
            Some(kept) if kept.edition == edition => return Ok(kept),
            older => older.filter(|older| older.edition.is_some()),
        };
        let scan: Result<Scan> =
            self.client.call(ops::Ocr::NAME, &json!({"path": self.entry.path}));
        let (receipt, edition) = match &scan {
            Ok(scan) => (read(scan, self.settings), edition),
            Err(error) if error.kind() == Kind::Invalid => {
                (Receipt::unread(error.message()), edition)
            }
            Err(error) if error.kind() == Kind::Denied => return Err(error.clone()),
            // A conflict means that the model is missing. Later files may need no model.
            Err(error) if error.kind() == Kind::Conflict || is_last_try => match older {
                Some(older) => return Ok(older),
                None => (Receipt::unread(error.message()), None),
            },
            Err(error) => return Err(error.clone()),
        };
        let reading = Reading { content, edition, receipt };
        self.write("ocr.txt", scan.unwrap_or_default().text.as_bytes())?;
        self.write(READING, &serde_json::to_vec(&reading)?)?;
        Ok(reading)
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

    /// The revision keeps the values of old bytes away from new bytes.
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
