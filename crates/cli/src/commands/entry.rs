//! `althing entry`: shows a key or capsule with its metadata and sidecars.

use super::sidecar;
use crate::prelude::*;
use althing_vdfs::{
    Entry,
    api::{EntryInput, VDFS_GET_ENTRY},
};

/// Inspect an entry of the tree: a key or a file, with its metadata and sidecars
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Show the UUID, type, metadata and sidecars of an entry
    Show {
        /// Path or UUID of the entry
        path: String,
    },
}

pub(crate) async fn run(context: &Context, Command::Show { path }: Command) -> Outcome {
    let remote = context.remote().await?;
    let entry = find(&remote, &path).await?;
    let sidecars = sidecar::all(&remote, &entry.path).await?;
    let mut document = json!(entry);
    document["sidecars"] = json!(sidecars);
    context.out.show(&document, || {
        let metadata = entry.metadata.iter().flat_map(|(namespace, all)| {
            all.iter()
                .map(|(field, value)| vec![namespace.clone(), field.clone(), value.to_string()])
        });
        let metadata = table(&["NAMESPACE", "FIELD", "VALUE"], metadata, "no metadata");
        let facts = fields(&[
            ("path", entry.path),
            ("id", entry.id),
            ("name", entry.name),
            ("type", entry.entry_type),
            ("size", size(entry.size)),
            ("revision", entry.revision.to_string()),
        ]);
        format!("{facts}\n\n{metadata}\n\n{}", sidecar::listed(&sidecars))
    })
}

pub(super) async fn find(remote: &Remote, entry: &str) -> Result<Entry> {
    remote.send(VDFS_GET_ENTRY, &EntryInput { entry: entry.into() }).await
}
