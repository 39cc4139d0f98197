//! Installs and removes an application's tasks.

use super::parts::Task;
use althing_capsules::{Announced, Attributes, Capsules, Change, body_of};
use althing_operations::Context;
use althing_protocol::{Result, jobs::package_path};
use std::{collections::BTreeMap, sync::Arc};

/// The change from the tasks named `old` to `new`. Their bytes are stored, but nothing is installed until it is committed.
pub(crate) async fn replacing(
    capsules: &Arc<Capsules>,
    context: &Context,
    old: &[String],
    new: BTreeMap<String, Task>,
) -> Result<Change> {
    let mut change =
        old.iter().fold(Change::default(), |change, name| change.delete(&package_path(name)));
    for (name, Task { image, metadata }) in new {
        let attributes =
            Attributes { content_type: Some("application/wasm".into()), metadata, etag: None };
        let announced = Announced { attributes: attributes.clone(), ..Announced::default() };
        let received = capsules
            .receive(context, &package_path(&name), false, announced, body_of(image))
            .await?;
        change = change.and(capsules.seal(context, &received, attributes).await?);
    }
    Ok(change)
}
