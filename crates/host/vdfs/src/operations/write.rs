//! Creating, changing, moving and deleting entries.

use super::{Changed, EntryInput, by_place, on_sys, receive};
use crate::{
    Metadata, api,
    entry::{Head, Loaded},
    tree::{Place, Tree},
};
use althing_capsules::{Attributes, Change, Upload, attached, moves::PlannedMove};
use althing_operations::{Context, Operation, text, with};
use althing_protocol::Result;
use althing_realm::Freshness::{Linearizable, Local};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::sync::Arc;

pub(super) fn operations(tree: &Arc<Tree>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            "action:vdfs.create_entry.v1",
            "Creates an entry at a free path. Its content is a capsule, which may be empty.",
            on_sys(&["get", "put"], "path"),
            by_place,
            with(tree, create),
        )
        .paths(&["path"])
        .example(json!({"name": "Bread", "path": "receipts/new.eml", "entry_type": "Mail"})),
        Operation::local_action(
            api::VDFS_UPDATE_METADATA,
            "Sets and removes fields in one namespace of an entry's metadata.",
            on_sys(&["get", "put"], "entry"),
            by_place,
            with(tree, Tree::update_metadata),
        )
        .paths(&["entry"])
        .example(
            json!({"entry": "/receipts/new.eml", "namespace": "tax", "fields": {"year": 2026}}),
        ),
        Operation::local_action(
            "action:vdfs.move_entry.v1",
            "Moves an entry to a free path, with its UUID, its metadata and its sidecars.",
            on_sys(&["get", "put", "delete"], "entry and to"),
            by_place,
            with(tree, rename),
        )
        .paths(&["entry", "to"])
        .example(json!({"entry": "/receipts/new.eml", "to": "/receipts/bread.eml"})),
        Operation::local_action(
            "action:vdfs.delete_entry.v1",
            "Deletes an entry, with its metadata and its sidecars.",
            on_sys(&["get", "delete"], "entry"),
            by_place,
            with(tree, delete),
        )
        .paths(&["entry"])
        .example(json!({"entry": "/receipts/new.eml"})),
    ]
}

/// What to do if a path is taken.
#[derive(Clone, Copy, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum OnConflict {
    /// Fail with a `conflict` error.
    #[default]
    Fail,
    /// Add a numeric suffix, as in `new-2.eml`.
    Rename,
}

/// A new entry.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct CreateInput {
    /// The path. A leading slash is added if missing.
    path: String,
    /// The display name. Default: the last part of the path.
    name: Option<String>,
    /// A type of the caller's choice. Default: `file`.
    entry_type: Option<String>,
    /// Metadata fields, grouped by namespace.
    #[serde(default)]
    metadata: Metadata,
    /// The content, as text.
    data: Option<String>,
    /// The content, in base64.
    data_base64: Option<String>,
    /// The content, as an upload for `path`.
    upload: Option<Upload>,
    /// The media type. Default: inferred from the file extension.
    content_type: Option<String>,
    /// What to do if the path exists. Default: `fail`.
    #[serde(default)]
    on_conflict: OnConflict,
}

async fn create(tree: Arc<Tree>, context: Context, input: CreateInput) -> Result<Changed> {
    let place = Place::at(&context, &input.path, &["put"]).await?;
    let id = uuid::Builder::from_random_bytes(rand::random()).into_uuid();
    let name = input.name;
    let entry_type = input.entry_type;
    let metadata = input.metadata;
    let head = Head { id, name, entry_type, metadata, embedding: None };
    head.check()?;
    let data = text::optional_bytes("data", input.data, input.data_base64)?;
    let received = receive(&tree, &context, &place.path, data, input.upload).await?;
    let attributes = Attributes { content_type: input.content_type, ..Attributes::default() };
    let capsules = &tree.capsules;
    let renames = input.on_conflict == OnConflict::Rename;
    let prepare = || async {
        let place = place.clone();
        let path = capsules.inspect(Linearizable, move |_, view| place.free(view, renames)).await?;
        let content =
            capsules.seal(&context, &received.clone().at(&path), attributes.clone()).await?;
        Ok((
            content.expect(&path, Some(0)).and(head.write(capsules, &path).await?),
            (id, String::from(path)),
        ))
    };
    tree.change(&context, prepare).await.map(Changed::from)
}

/// An update to one metadata namespace.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UpdateInput {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The namespace. It is removed along with its last field.
    pub namespace: String,
    /// The fields to set. `null` removes a field.
    pub fields: Map<String, Value>,
    /// Remove all other fields of the namespace.
    #[serde(default)]
    pub replace: bool,
    /// Write only if the entry's content is at this revision.
    pub if_revision: Option<u64>,
}

impl UpdateInput {
    fn apply(&self, metadata: &mut Metadata) {
        let mut fields =
            metadata.remove(&self.namespace).filter(|_| !self.replace).unwrap_or_default();
        fields.extend(self.fields.clone());
        fields.retain(|_, value| !value.is_null());
        metadata.extend((!fields.is_empty()).then(|| (self.namespace.clone(), fields)));
    }
}

impl Tree {
    /// Sets and removes fields as the caller, who needs `sys/get` and `sys/put`.
    pub async fn update_metadata(
        self: Arc<Self>,
        context: Context,
        input: UpdateInput,
    ) -> Result<Changed> {
        let place = self.place(&context, &input.entry, &["put"]).await?;
        let prepare = || async {
            let mut entry = self.inspect(&place, Linearizable, |_, _, entry| Ok(entry)).await?;
            entry.check_revision(input.if_revision)?;
            input.apply(&mut entry.head.metadata);
            let head = entry.head.write(&self.capsules, &entry.path).await?;
            Ok((entry.guard().and(head), (entry.head.id, entry.path)))
        };
        self.change(&context, prepare).await.map(Changed::from)
    }
}

/// An entry, and its new path.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct MoveInput {
    /// The UUID or the path of the entry.
    entry: String,
    /// The new path.
    to: String,
    /// What to do if the destination exists. Default: `fail`.
    #[serde(default)]
    on_conflict: OnConflict,
}

async fn rename(tree: Arc<Tree>, context: Context, input: MoveInput) -> Result<Changed> {
    let from = tree.place(&context, &input.entry, &["delete"]).await?;
    let to = Place::at(&context, &input.to, &["put"]).await?;
    let renames = input.on_conflict == OnConflict::Rename;
    let prepare = || async {
        let to = to.clone();
        let found = tree.inspect(&from, Linearizable, move |_, view, entry| {
            Ok((to.free(view, renames)?, entry))
        });
        let (to, entry) = found.await?;
        let change = match entry.capsule {
            None => move_value(&tree, &entry, &to).await?,
            Some(_) => match tree.capsules.plan_move(&context, &entry.path, &to).await? {
                PlannedMove::Ready(change) => change.and(entry.guard()).expect(&to, Some(0)),
                PlannedMove::Done(_) => Change::default(),
            },
        };
        Ok((change, (entry.head.id, String::from(to))))
    };
    tree.change(&context, prepare).await.map(Changed::from)
}

async fn move_value(tree: &Tree, entry: &Loaded, to: &str) -> Result<Change> {
    let (from, new) = (entry.path.clone(), to.to_owned());
    let attached = tree.capsules.inspect(Local, move |it, view| it.reattach(view, &from, &new));
    let change = attached.await?.and(entry.guard()).delete(&entry.path);
    Ok(change.put(to, entry.content.value.clone()).expect(to, Some(0)))
}

async fn delete(tree: Arc<Tree>, context: Context, input: EntryInput) -> Result<Changed> {
    let place = tree.place(&context, &input.entry, &["delete"]).await?;
    let prepare = || async {
        let found = tree.inspect(&place, Linearizable, |_, view, entry| {
            Ok((attached::removal(view, &entry.path)?, entry))
        });
        let (attached, entry) = found.await?;
        let removal = match entry.capsule {
            Some(_) => tree.capsules.remove(&context, &entry.path).await?,
            None => attached.delete(&entry.path),
        };
        Ok((removal.and(entry.guard()), (entry.head.id, entry.path)))
    };
    tree.change(&context, prepare).await.map(Changed::from)
}
