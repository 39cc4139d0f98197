//! Sidecars: capsules that belong to an entry.
//!
//! A sidecar's key includes its writer, and the seal binds the record to the key, so writers cannot impersonate each
//! other.

use super::{Changed, EntryInput, by_place, on_sys, receive};
use crate::{
    api,
    entry::{Loaded, SIDECARS, check_name},
    events::writer,
    limits::{SIDECARS_MAX, TEXT_SIDECAR_BYTES_MAX},
    tree::Tree,
    words::Words,
};
use althing_capsules::{Capsules, Change, Found, Received, Upload, api::Piece, attached, collect};
use althing_operations::{Context, Operation, text, with};
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, View, blocking};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// A sidecar of this name holds the text of its entry, whose words a search then finds.
const TEXT_SIDECAR: &str = "ocr.txt";

pub(super) fn operations(tree: &Arc<Tree>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::VDFS_WRITE_SIDECAR,
            "Writes the caller's sidecar of this name. Sidecars of other writers are not changed.",
            on_sys(&["get", "put"], "entry"),
            by_place,
            with(tree, write),
        )
        .paths(&["entry"])
        .example(json!({"entry": "/receipts/new.eml", "name": "note.txt", "data": "paid"})),
        Operation::query(
            api::VDFS_READ_SIDECAR,
            "Reads a sidecar, a piece at a time.",
            on_sys(&["get"], "entry"),
            by_place,
            with(tree, read),
        )
        .paths(&["entry"])
        .example(json!({"entry": "/receipts/new.eml", "name": "note.txt"})),
        Operation::query(
            api::VDFS_LIST_SIDECARS,
            "Lists the sidecars of an entry, of all writers.",
            on_sys(&["get"], "entry"),
            by_place,
            with(tree, list),
        )
        .paths(&["entry"])
        .example(json!({"entry": "/receipts/new.eml"})),
    ]
}

/// The sidecars of an entry.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Sidecars {
    /// The sidecars, by writer and name.
    pub sidecars: Vec<Sidecar>,
}

/// A capsule that belongs to an entry.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Sidecar {
    /// The name chosen by the writer.
    pub name: String,
    /// The writer: `extension:NAME` or `key:HEX`.
    pub writer: String,
    /// The sidecar's storage key, for use with `althing kv del`.
    pub path: String,
    /// The number of bytes.
    pub size: u64,
    /// The time of the write, in microseconds since the Unix epoch.
    pub modified_us: u64,
}

/// Lists an entry's sidecars. Blocks.
fn all(
    capsules: &Capsules,
    view: &View,
    context: &Context,
    entry: &Loaded,
) -> Result<Vec<(Sidecar, Found)>> {
    let mut all = Vec::new();
    for key in attached::names(view, &entry.path, entry.content.create)? {
        let path = attached::key(&entry.path, &key);
        if let Some((writer, name)) =
            key.strip_prefix(SIDECARS).and_then(|rest| rest.split_once('/'))
            && let Some(found) = capsules.find(view, &path)?
        {
            let name = name.to_owned();
            let writer = writer.to_owned();
            let shown = found.show(context);
            let size = shown.size;
            let modified_us = shown.modified_us;
            all.push((Sidecar { name, writer, path, size, modified_us }, found));
        }
    }
    Ok(all)
}

impl Tree {
    /// The sidecars of `entry`, each with its capsule. The caller needs `sys/get`.
    pub async fn sidecars(&self, context: &Context, entry: &str) -> Result<Vec<(Sidecar, Found)>> {
        let place = self.place(context, entry, &[]).await?;
        let context = context.clone();
        self.inspect(&place, context.read, move |capsules, view, entry| {
            all(capsules, view, &context, &entry)
        })
        .await
    }
}

async fn list(tree: Arc<Tree>, context: Context, input: EntryInput) -> Result<Sidecars> {
    let all = tree.sidecars(&context, &input.entry).await?;
    Ok(Sidecars { sidecars: all.into_iter().map(|(sidecar, _)| sidecar).collect() })
}

/// The byte range to read from a sidecar.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadInput {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The name of the sidecar.
    pub name: String,
    /// `extension:NAME` or `key:HEX`. Default: the caller.
    pub writer: Option<String>,
    /// The byte offset to start at. Default: 0.
    #[serde(default)]
    pub offset: u64,
    /// The maximum number of bytes to return, up to 1 MiB, which is the default.
    pub length: Option<usize>,
}

async fn read(tree: Arc<Tree>, context: Context, input: ReadInput) -> Result<Piece> {
    let ReadInput { entry, name, writer: wanted, offset, length } = input;
    let mut named = tree.sidecars(&context, &entry).await?;
    named.retain(|(sidecar, _)| sidecar.name == name);
    let wanted = wanted.map_or_else(|| writer(tree.capsules.realm(), &context.caller.key), Ok)?;
    let Some((_, found)) = named.iter().find(|(sidecar, _)| sidecar.writer == wanted) else {
        let writers: Vec<_> = named.iter().map(|(sidecar, _)| sidecar.writer.as_str()).collect();
        let remedy = match writers.is_empty() {
            true => format!("{} shows the sidecars", api::VDFS_LIST_SIDECARS),
            false => format!("set writer to {}", writers.join(" or ")),
        };
        return Err(Error::not_found(format!(
            "sidecar {name:?} of {entry}: {wanted} has not written it; {remedy}"
        )));
    };
    tree.capsules.piece(&context, found, offset, length).await
}

/// The sidecar to write.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WriteInput {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The sidecar's name.
    pub name: String,
    /// The bytes, as text.
    pub data: Option<String>,
    /// The bytes, in base64.
    pub data_base64: Option<String>,
    /// The content, as an upload to the entry's path plus `/.vdfs`.
    pub upload: Option<Upload>,
    /// Write only if the entry's content is at this revision.
    pub if_revision: Option<u64>,
}

async fn write(tree: Arc<Tree>, context: Context, input: WriteInput) -> Result<Changed> {
    let place = tree.place(&context, &input.entry, &["put"]).await?;
    check_name("name", &input.name)?;
    let data = text::optional_bytes("data", input.data, input.data_base64)?;
    let sent_for = format!("{}/{}", place.path, attached::PART);
    let received = receive(&tree, &context, &sent_for, data, input.upload).await?;
    let name =
        format!("{SIDECARS}{}/{}", writer(tree.capsules.realm(), &context.caller.key)?, input.name);
    let prepare = || async {
        let found = tree.inspect(&place, Freshness::Linearizable, |_, view, entry| {
            Ok((attached::names(view, &entry.path, entry.content.create)?, entry))
        });
        let (names, entry) = found.await?;
        entry.check_revision(input.if_revision)?;
        let others = names.iter().filter(|it| it.starts_with(SIDECARS) && **it != name).count();
        // The words take the place of one sidecar.
        let has_words = names.iter().any(|it| it == attached::WORDS);
        if others + usize::from(has_words) >= SIDECARS_MAX {
            return Err(Error::conflict(format!(
                "entry {}: has {others} sidecars, which is the limit; delete one with `althing kv del`",
                entry.path
            )));
        }
        let sidecar = tree.capsules.keep(&received, &attached::key(&entry.path, &name))?;
        let head = entry.head.write(&tree.capsules, &entry.path).await?;
        let words = if input.name == TEXT_SIDECAR && others + 1 < SIDECARS_MAX {
            words_of(&tree, &context, &entry, &received).await?
        } else {
            Change::default()
        };
        Ok((entry.guard().and(sidecar).and(head).and(words), (entry.head.id, entry.path)))
    };
    tree.change(&context, prepare).await.map(Changed::from)
}

/// Builds the change that makes `text` the words of `entry`.
async fn words_of(
    tree: &Tree,
    context: &Context,
    entry: &Loaded,
    text: &Received,
) -> Result<Change> {
    // The writer may have seen the original, whose words a transform hides from readers.
    if entry.capsule.as_ref().is_none_or(|found| !found.show(context).transforms.is_empty()) {
        return Ok(Change::default());
    }
    let body = tree.capsules.received_bytes(text);
    let text = match collect(TEXT_SIDECAR, body, TEXT_SIDECAR_BYTES_MAX).await {
        Err(error) if error.kind == Kind::Invalid => Vec::new(),
        text => text?,
    };
    // An empty or oversized text makes the file unread. Deleting the earlier words would require `sys/delete`, so
    // replace them with a list that belongs to no content.
    let content = if text.is_empty() { String::new() } else { entry.hash() };
    let mut words = Words::of(content);
    let words = blocking(move || {
        words.add(&String::from_utf8_lossy(&text));
        Ok(words)
    });
    words.await?.write(&tree.capsules, &entry.path).await
}
