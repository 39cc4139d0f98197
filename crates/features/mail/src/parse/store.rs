//! Stores attachments as capsules.
//!
//! Clients retry queries automatically, so storing is idempotent: paths are derived from the message and never
//! overwritten.

use super::message::File;
use althing_capsules::{Announced, Attributes, Capsules, FolderPath, body_of, path};
use althing_operations::{Context, RequiredGrant};
use althing_protocol::{Hash, Kind, Result, SYS};
use althing_realm::{Freshness, kv};
use std::sync::Arc;

/// Length of the hash suffix. Enough for millions of attachments named `invoice.pdf` in one folder.
const TAG_DIGITS: usize = 16;

/// `FOLDER/invoice-TAG.pdf`. The tag is a hash of the whole mail, so it does not reveal the attachment's content.
pub(super) fn path(folder: &str, mail: &Hash, number: u32, name: &str) -> Result<String> {
    let tag = blake3::hash(format!("{mail} {number}").as_bytes()).to_hex();
    // A leading dot would hide the file.
    let name = name.trim_start_matches('.');
    let (stem, ending) = name.split_at(name.rfind('.').unwrap_or(name.len()));
    let name = format!("{stem}-{}{ending}", &tag[..TAG_DIGITS]);
    FolderPath::trimmed(folder).join(&name).map(String::from)
}

/// Stores `file` as a capsule, unless `path` exists.
pub(super) async fn keep(
    capsules: &Arc<Capsules>,
    context: &Context,
    path: &str,
    file: &File,
) -> Result<()> {
    for method in ["put", "get"] {
        context.allow(&RequiredGrant::new(SYS, method).at(path)).await?;
    }
    path::check_is_free(path)?;
    if is_taken(capsules, path).await? {
        return Ok(());
    }
    let received = capsules
        .receive(context, path, false, Announced::default(), body_of(file.bytes.clone()))
        .await?;
    let attributes =
        Attributes { content_type: Some(file.content_type.clone()), ..Attributes::default() };
    let change = capsules.seal(context, &received, attributes).await?;
    match capsules.commit(context, change.expect(path, Some(0))).await {
        // A concurrent call for the same message stored the file first.
        Err(error) if error.kind == Kind::Conflict && is_taken(capsules, path).await? => Ok(()),
        committed => committed.map(drop),
    }
}

async fn is_taken(capsules: &Arc<Capsules>, path: &str) -> Result<bool> {
    let path = path.to_owned();
    capsules
        .inspect(Freshness::Linearizable, move |_, view| Ok(kv::get(view, &path)?.is_some()))
        .await
}
