//! Remembers where each file in a hidden folder came from. A path there proves nothing: its holder may have chosen it.

use crate::{
    Capsules, Change, access::may, hidden_folder, keys::Keys, path::composed, sealed, share::Move,
};
use althing_context::records::Record;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use futures::FutureExt;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const ORIGINS: &str = "/.althing/nodes/hidden-from/";

#[derive(Serialize, Deserialize)]
struct Origin {
    /// The file's last path outside hidden folders, if that is known.
    path: Option<String>,
}

impl Record for Origin {
    const NOUN: &str = "origin of a hidden file";
    const VERSION: u32 = 1;
}

fn key(keys: &Keys, hidden: &str) -> String {
    format!("{ORIGINS}{}", keys.hash("hidden file", composed(hidden).as_bytes()))
}

/// Blocks.
fn origin(view: &View, keys: &Keys, hidden: &str) -> Result<Option<String>> {
    Ok(sealed::get::<Origin>(view, keys, &key(keys, hidden))?.and_then(|origin| origin.path))
}

impl Capsules {
    /// The path from which the file at `hidden` was hidden.
    pub(super) async fn origin_of(self: &Arc<Self>, hidden: &str) -> Result<Option<String>> {
        let hidden = hidden.to_owned();
        let found = self.inspect(Freshness::Local, move |this, view| {
            this.keyring.get(view)?.map_or(Ok(None), |keys| origin(view, &keys, &hidden))
        });
        found.await
    }

    /// Notes the origins of the files that `change` moves into a hidden folder, or within one. The node signs that, so it
    /// comes before the change, and stays unused if the change fails.
    pub(crate) async fn note_origins(
        self: &Arc<Self>,
        context: &Context,
        change: &Change,
    ) -> Result<()> {
        let arrivals = change.moves.iter().filter_map(|it| match it {
            // Somebody who only prepares writes must not choose where another person's file returns to.
            Move::File { from, to }
                if to.contains(hidden_folder::SEGMENT) && may(context, "get", to) =>
            {
                Some((from.clone(), to.clone()))
            }
            _ => None,
        });
        let arrivals = Vec::from_iter(arrivals);
        if arrivals.is_empty() {
            return Ok(());
        }
        let notes = self.inspect(Freshness::Local, move |this, view| {
            let mut notes = Change::default();
            let Some(keys) = this.keyring.get(view)? else { return Ok(notes) };
            let privacy = this.realm.privacy()?;
            for (from, to) in arrivals {
                if !hidden_folder::contains(&privacy, &to) {
                    continue;
                }
                let path = match hidden_folder::contains(&privacy, &from) {
                    true => origin(view, &keys, &from)?,
                    false => Some(from),
                };
                notes = notes.and(sealed::put(&keys, &key(&keys, &to), &Origin { path })?);
            }
            Ok(notes)
        });
        // Boxed, to keep this rare path out of the future of every write.
        async { self.commit_as_node(notes.await?).await }.boxed().await
    }
}
