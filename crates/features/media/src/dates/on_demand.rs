//! Reads files ahead of the leader, for a request that depends on what the camera wrote.

use super::{Dates, read::Unread};
use crate::Media;
use althing_protocol::Result;
use althing_realm::Freshness;

/// After this, the local state has the dates of the files at `paths`. Needs a decoder only if one of them is unread.
pub(crate) async fn read_now(media: &Media, paths: &[String]) -> Result<()> {
    let node = media.node.as_caller(Freshness::Local);
    let paths = paths.to_vec();
    let unread = media.capsules.inspect(Freshness::Local, move |capsules, view| {
        let mut unread = Vec::new();
        for path in &paths {
            let Some(found) = capsules.find(view, path)? else { continue };
            if Dates::get(view, &found)?.is_none_or(|dates| !dates.is_current()) {
                unread.extend(Unread::at(capsules, view, &node, path)?);
            }
        }
        Ok(unread)
    });
    for file in unread.await? {
        let member = media.decoder.choose().await?;
        media.capsules.commit_as_node(file.read(media, member).await?).await?;
    }
    media.capsules.realm().view(Freshness::Linearizable).await.map(drop)
}
