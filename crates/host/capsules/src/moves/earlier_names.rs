//! Remembers where a photo has left previews and sidecars. S3 clients rename by a copy and a delete, which moves only
//! the photo, and hiding it later must still find them.

use super::Route;
use crate::{Capsules, Change, Found, derive::fact_key};
use althing_media_kinds::MediaKind;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::{Freshness, kv};
use std::{ops::ControlFlow, sync::Arc};

/// Followed by a tag for the path.
const FACT: &str = "earlier-names/";

impl Capsules {
    /// Call this before committing `copy`, which may be the first half of a rename.
    pub(crate) async fn note_earlier_name(
        self: &Arc<Self>,
        context: &Context,
        source: &Found,
        copy: &Change,
    ) -> Result<()> {
        let (Some(target), Some(finder)) = (&copy.target, self.hiding.finder()) else {
            return Ok(());
        };
        let route = Route { from: source.path.clone(), to: target.path.to_string() };
        let is_photo = |path: &str| MediaKind::of_name(path).is_some();
        if !is_photo(&route.from)
            || !is_photo(&route.to)
            || finder.own_routes(context, &route).await?.is_empty()
        {
            return Ok(());
        }
        let tag = target.keys.hash("earlier name", source.path.as_bytes());
        let note = source.note_fact(&format!("{FACT}{tag}"), source.path.as_bytes())?;
        self.commit_as_node(note).await
    }

    /// Returns the noted paths of the photo at `path` that no file has now.
    pub(super) async fn earlier_names(self: &Arc<Self>, path: &str) -> Result<Vec<String>> {
        let Some(photo) = self.records.fetch(Freshness::Local, path).await? else {
            return Ok(Vec::new());
        };
        let vacant = self.inspect(Freshness::Local, move |this, view| {
            let mut vacant = Vec::new();
            for id in photo.record.details.ids() {
                kv::each(view, &fact_key(id, FACT), None, |key, stored| {
                    if let Some(name) = photo.keys.unseal(&key, &stored.value)?
                        && let Ok(name) = str::from_utf8(&name)
                        && this.find(view, name)?.is_none()
                    {
                        vacant.push(name.to_owned());
                    }
                    Ok(ControlFlow::Continue(()))
                })?;
            }
            Ok(vacant)
        });
        vacant.await
    }
}
