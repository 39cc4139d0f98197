//! Convenience methods for common operations. Use [`Client::send`] to set every field.

use super::{Client, Entry, EntryPage, OcrOutput, ops};
use crate::Result;
use serde::Serialize;
use serde_json::Value;
use std::fmt::Display;
use uuid::Uuid;

/// Input for creating an empty entry. See [`ops::CreateEntry`] for more options.
#[derive(Clone, Copy, Debug)]
pub struct CreateEntryInput<'a> {
    /// The display name.
    pub name: &'a str,
    /// The path. If it is taken, a numeric suffix is added, as in `scan-2.pdf`.
    pub path: &'a str,
    /// A type of the caller's choice.
    pub entry_type: &'a str,
}

/// OCR options.
#[derive(Clone, Debug, Default)]
pub struct OcrOptions {
    /// The pages to read. Default: all pages.
    pub pages: Option<ops::OcrPages>,
}

impl Client {
    /// Creates an entry and returns its UUID.
    pub fn create_entry(&self, input: CreateEntryInput<'_>) -> Result<Uuid> {
        let input = ops::CreateEntry {
            name: Some(input.name.into()),
            path: input.path.into(),
            entry_type: Some(input.entry_type.into()),
            on_conflict: Some(ops::OnConflict::Rename),
            ..Default::default()
        };
        Ok(self.send(&input)?.id)
    }

    /// Describes an entry.
    pub fn get_entry(&self, entry: impl Display) -> Result<Entry> {
        self.send(&ops::GetEntry { entry: entry.to_string() })
    }

    /// Lists one page of the entries under `folder`, recursively. Pass the previous page's `next` as `after`.
    pub fn list_entries(&self, folder: &str, after: Option<&str>) -> Result<EntryPage> {
        let after = after.map(str::to_owned);
        self.send(&ops::ListEntries { path: folder.into(), recursive: true, after, limit: None })
    }

    /// Merges the object `fields` into a metadata namespace. A null value removes a field.
    pub fn update_metadata(
        &self,
        entry: impl Display,
        namespace: &str,
        fields: &impl Serialize,
    ) -> Result<()> {
        let input = ops::UpdateMetadata {
            entry: entry.to_string(),
            namespace: namespace.into(),
            fields: serde_json::from_value(serde_json::to_value(fields)?)?,
            ..Default::default()
        };
        self.send(&input).map(drop)
    }

    /// Moves an entry to a free path, with its UUID, its metadata and its sidecars.
    pub fn move_entry(&self, entry: impl Display, to: &str) -> Result<()> {
        let input = ops::MoveEntry { entry: entry.to_string(), to: to.into(), on_conflict: None };
        self.send(&input).map(drop)
    }

    /// Deletes an entry, with its metadata and its sidecars.
    pub fn delete_entry(&self, entry: impl Display) -> Result<()> {
        self.send(&ops::DeleteEntry { entry: entry.to_string() }).map(drop)
    }

    /// Writes this extension's sidecar `name`, of any size.
    pub fn write_sidecar(&self, entry: impl Display, name: &str, data: &[u8]) -> Result<()> {
        let (entry, name) = (entry.to_string(), name.to_owned());
        self.send_with(ops::WriteSidecar { entry, name, ..Default::default() }, data).map(drop)
    }

    /// Reads the text of a picture or PDF.
    pub fn ocr(&self, data: &[u8], options: OcrOptions) -> Result<OcrOutput> {
        self.send_with(ops::Ocr { pages: options.pages, ..Default::default() }, data)
    }

    /// Reads the text of the capsule at `path`. The bytes do not pass through the guest.
    pub fn ocr_at(&self, path: &str, options: OcrOptions) -> Result<OcrOutput> {
        self.send(&ops::Ocr { path: Some(path.into()), pages: options.pages, ..Default::default() })
    }

    /// Sends `prompt` and `text` to a model and returns its JSON response. The text may leave this machine.
    ///
    /// The response is not validated. Use [`ops::ClassifyText`] to supply a schema or see which model responded.
    pub fn classify_text(&self, text: &str, prompt: &str) -> Result<Value> {
        let (text, prompt) = (text.to_owned(), Some(prompt.to_owned()));
        Ok(self.send(&ops::ClassifyText { text, prompt, ..Default::default() })?.result)
    }

    /// Returns the label that best fits `text`. Uses the realm's own model, so the text never leaves the realm.
    pub fn label_text(&self, text: &str, labels: &[&str]) -> Result<String> {
        let labels = Some(labels.iter().map(|label| (*label).to_owned()).collect());
        let answer =
            self.send(&ops::ClassifyText { text: text.into(), labels, ..Default::default() })?;
        Ok(serde_json::from_value(answer.result["label"].clone())?)
    }

    /// Computes the embedding of `text`, for use with [`ops::SearchSimilar`].
    pub fn embed(&self, text: &str) -> Result<Vec<f64>> {
        Ok(self.send(&ops::GenerateEmbedding { text: text.into() })?.embedding)
    }

    /// Sends a GET request. The node adds the `credential`'s secret. A status like 404 is not an error.
    pub fn http_get(&self, url: &str, credential: Option<&str>) -> Result<ops::HttpAnswer> {
        let credential = credential.map(str::to_owned);
        self.send(&ops::HttpQuery { url: url.into(), credential, ..Default::default() })
    }

    /// Sends a notice to the credential `webhook`. The key lets the receiver detect duplicates.
    pub fn notify(&self, webhook: &str, text: &str, idempotency_key: Option<&str>) -> Result<()> {
        let input = ops::Notify {
            webhook: Some(webhook.into()),
            text: text.into(),
            idempotency_key: idempotency_key.map(str::to_owned),
            ..Default::default()
        };
        self.send(&input).map(drop)
    }

    /// Publishes a message at the realm's MQTT broker.
    pub fn publish_mqtt(&self, topic: &str, payload: &str) -> Result<()> {
        let input =
            ops::PublishMqtt { topic: topic.into(), payload: payload.into(), retain: false };
        self.send(&input).map(drop)
    }

    /// Asks for a device's state, which the node weighs like a rule. Unless renewed within 15 minutes, the device
    /// returns to its safe state. `None` withdraws the demand.
    pub fn demand(&self, device: &str, state: Option<ops::SwitchState>) -> Result<()> {
        self.send(&ops::Demand { name: device.into(), state, ..Default::default() }).map(drop)
    }

    /// Publishes an event and returns the index of its log entry.
    pub fn publish(&self, topic: &str, payload: &impl Serialize) -> Result<u64> {
        let payload = Some(serde_json::to_value(payload)?);
        Ok(self.send(&ops::Publish { topic: topic.into(), payload })?.index)
    }
}
