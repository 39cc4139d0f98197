//! The files that an export or an editor puts next to a photo. They reveal its name, time and often its position, so
//! they must be hidden along with it.

use crate::{Media, MediaKind, takeout};
use althing_capsules::{FilePath, limits::PAGE_ITEMS_MAX, need};
use althing_operations::Context;
use althing_protocol::{Result, limits::within};
use althing_realm::access::{ReadCheck, Visible};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// The pictures and videos to find companion files for.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CompanionsInput {
    /// Up to 1,000 file paths.
    pub paths: Vec<String>,
}

/// The Takeout JSON files, XMP files and Live Photo videos that belong to the requested files.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Companions {
    /// The companion file paths that the caller may read.
    pub paths: Visible<String>,
}

pub(crate) async fn find(
    media: Arc<Media>,
    context: Context,
    input: CompanionsInput,
) -> Result<Companions> {
    within("number of paths", input.paths.len(), 1..=PAGE_ITEMS_MAX)?;
    let mut candidates = BTreeSet::new();
    for path in &input.paths {
        let path = FilePath::parse(path)?;
        context.allow(&need("get", &path)).await?;
        candidates.extend(possible_paths(&path));
    }
    let found = media.capsules.inspect(context.read, move |capsules, view| {
        let check = ReadCheck::of(capsules.realm(), &context, need("get", "/"))?;
        let mut paths = Visible::default();
        for path in candidates {
            if let Some(clearance) = check.present(&path)
                && capsules.find(view, &path)?.is_some()
            {
                paths.push(clearance, path);
            }
        }
        Ok(Companions { paths })
    });
    found.await
}

fn possible_paths(photo: &FilePath) -> Vec<String> {
    let Some(kind) = MediaKind::of_name(photo) else { return Vec::new() };
    let (stem, _) = photo.split_extension();
    let xmp = [photo, stem].into_iter().flat_map(|it| [format!("{it}.xmp"), format!("{it}.XMP")]);
    // A Live Photo is a picture and a short video of the same name.
    let is_picture = kind == MediaKind::Picture;
    let videos = ["mov", "MOV", "mp4", "MP4"].into_iter().filter(|_| is_picture);
    xmp.chain(videos.map(|ending| format!("{stem}.{ending}")))
        .chain(takeout::json_paths(photo))
        .collect()
}
