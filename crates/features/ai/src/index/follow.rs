//! Automatic indexing on the leader. Runs if the model is installed and `role:node` has the required grants.

use super::{embed, partial_source};
use crate::{Ai, limits::INDEX_ENTRIES_MAX};
use althing_capsules::need;
use althing_context::{Followed, Follower, Wake, note_error};
use althing_ocr::model::EMBEDDINGS;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, blocking};
use althing_vdfs::{Entry, changed_paths};
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep};

const FOLLOWER: Follower = Follower { entries_max: 1_024, bytes_max: 1 << 20 };
const PAUSE: Duration = Duration::from_secs(2);
/// Interval between full scans, which retry failed files and pick up policy and grant changes.
const SCAN_EVERY: Duration = Duration::from_secs(3_600);

/// Scans all files once while also tailing the log, so new files do not wait behind the backlog.
pub(crate) async fn round(ai: Arc<Ai>) -> Result<Wake> {
    let (ai, context) = (&*ai, &ai.node.as_caller(Freshness::Local));
    let realm = &ai.node.realm;
    let begun = Instant::now();
    let (mut position, mut after) = (*realm.applied().borrow(), Some(String::new()));
    let wanted = |entry: &Entry| entry.content_type.is_some().then(|| partial_source(entry));
    while (after.is_some() || begun.elapsed() < SCAN_EVERY)
        && context.allow(&need("list", "/")).await.is_ok()
        && EMBEDDINGS.is_installed(&ai.capsules, context.read).await?
    {
        let last = *realm.applied().borrow();
        if position < last {
            let paths = |log: Vec<_>| blocking(move || changed_paths(&log));
            let followed = FOLLOWER.follow(realm, position + 1, last, paths).await?;
            let Followed::Entries(end, paths) = followed else { break };
            position = end;
            for path in paths {
                // A path in a mount has no entry.
                if let Ok((page, _)) = ai.tree.unembedded(context, path, None, 1, wanted).await {
                    index(ai, context, page.entries.into()).await?;
                }
            }
        }
        if after.is_some() {
            let found = ai.tree.unembedded(context, "/".into(), after, INDEX_ENTRIES_MAX, wanted);
            let (page, _) = found.await?;
            index(ai, context, page.entries.into()).await?;
            after = page.next;
        } else if position >= last {
            sleep(PAUSE).await;
        }
    }
    Ok(Wake::Poll(PAUSE))
}

/// Indexes `entries`, continuing past per-file errors. Fails only if no member can run the model.
async fn index(ai: &Ai, context: &Context, entries: Vec<Entry>) -> Result<()> {
    for entry in entries {
        if ai.tree.check_may_embed(context, &entry.path).await.is_ok() {
            ai.embeddings.of(&[], context.read).await?;
            let begun = Instant::now();
            let new = embed(ai, context, &entry, drop);
            let kept = async { ai.tree.embed(context, vec![new.await?]).await };
            let _ = kept.await.inspect_err(note_error);
            // Leave half of the time for other users of the models.
            sleep(begun.elapsed()).await;
        }
    }
    Ok(())
}
