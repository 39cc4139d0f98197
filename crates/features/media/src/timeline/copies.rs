//! Finds the copies that remain when a photo is deleted or hidden.

use super::{
    cache,
    index::{Scope, first_at},
};
use crate::{
    Media,
    companions::{Forecast, preview_folder},
    media_file::MediaFile,
    pair,
};
use althing_capsules::{FilePath, FolderPath, limits::PAGE_ITEMS_MAX, need};
use althing_operations::Context;
use althing_protocol::{Result, limits::within};
use althing_realm::{
    Freshness,
    access::{ReadCheck, Visible},
};
use chrono::TimeDelta;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeSet, HashMap, HashSet},
    hash::Hash,
    sync::Arc,
};

/// The pictures and videos to find copies of.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CopiesInput {
    /// Up to 1,000 file paths.
    pub paths: Vec<String>,
}

/// The other places that show the requested pictures and videos.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Copies {
    /// Up to 1,000 files with the same content, and folders with Synology's previews, that the caller may list.
    pub paths: Visible<String>,
    /// Up to 1,000 files with similar names that may show the same shots, but would not be hidden with them.
    pub namesakes: Visible<String>,
    /// Up to 1,000 companions in other folders or under other names. A move into a private folder takes them along.
    pub companions: Visible<String>,
    /// False if a limit was reached, or if the caller may not list `/`.
    pub complete: bool,
}

pub(crate) async fn find(
    media: Arc<Media>,
    context: Context,
    input: CopiesInput,
) -> Result<Copies> {
    within("number of paths", input.paths.len(), 1..=PAGE_ITEMS_MAX)?;
    // Wait for a fresh state once, not for each path.
    media.capsules.realm().view(context.read).await?;
    let context = Context { read: Freshness::Local, ..context };
    let mut asked = BTreeSet::new();
    let mut found = Vec::new();
    for path in &input.paths {
        let path = FilePath::parse(path)?;
        context.allow(&need("get", &path)).await?;
        found.extend(synology_previews(&media, &context, &path).await?);
        asked.insert(String::from(path));
    }
    let Forecast { following, beside, mut staying } =
        Forecast::of(&media, &context, &asked).await?;
    let folder = widest_folder(&context, &FilePath::parse(&input.paths[0])?);
    let index = cache::current(&media, &context, Scope { folder, is_recursive: true }).await?;
    let copies = media.capsules.inspect(context.read, move |capsules, _| {
        let is_hidden =
            |path: &str| [&asked, &following, &beside].iter().any(|it| it.contains(path));
        let (hidden, others): (Vec<_>, Vec<_>) =
            index.files().partition(|file| is_hidden(&file.path));
        let (originals, companions): (Vec<_>, Vec<_>) =
            hidden.into_iter().partition(|file| asked.contains(&*file.path));
        let contents: HashSet<_> = originals.iter().map(|file| file.content).collect();
        let (copies, others): (Vec<_>, Vec<_>) =
            others.into_iter().partition(|file| contents.contains(&file.content));
        found.extend(copies.iter().map(|file| file.path.to_string()));
        let name = |file: &MediaFile| pair::similar_name(&file.path);
        let time = |file: &MediaFile| Some(file.evidence.taken?.on_clock(TimeDelta::zero()));
        staying.extend(similar(&originals, &others, name, pair::may_be_same_shot));
        staying.extend(similar(&companions, &others, name, pair::may_be_variant));
        staying.extend(similar(&originals, &others, time, pair::extends_name));
        for copy in &found {
            staying.remove(copy);
        }
        let covers_all = index.is_complete() && &*index.scope.folder == "/";
        let longest = found.len().max(staying.len()).max(following.len());
        let check = ReadCheck::of_list(capsules.realm(), &context, "/")?;
        let visible = |paths: Vec<String>| {
            check.filter(paths.into_iter().take(PAGE_ITEMS_MAX), String::clone)
        };
        Ok(Copies {
            paths: visible(found),
            namesakes: visible(Vec::from_iter(staying)),
            companions: visible(Vec::from_iter(following)),
            complete: covers_all && longest <= PAGE_ITEMS_MAX,
        })
    });
    copies.await
}

/// Returns those of `others` that have the `key` of one of the `hidden` files, and that `resembles` confirms.
fn similar<Key: Eq + Hash>(
    hidden: &[&Arc<MediaFile>],
    others: &[&Arc<MediaFile>],
    key: impl Fn(&MediaFile) -> Option<Key>,
    resembles: fn(&MediaFile, &MediaFile) -> bool,
) -> Vec<String> {
    let mut by_key = HashMap::<_, Vec<_>>::new();
    for photo in hidden {
        if let Some(key) = key(photo) {
            by_key.entry(key).or_default().push(photo);
        }
    }
    let similar = others.iter().filter(|other| {
        let mut photos = key(other).and_then(|key| by_key.get(&key)).into_iter().flatten();
        photos.any(|photo| resembles(photo, other))
    });
    similar.map(|file| file.path.to_string()).collect()
}

/// Returns the outermost folder around `path` that the caller may list, or else `/`.
fn widest_folder(context: &Context, path: &str) -> FolderPath {
    let mut folders = path.match_indices('/').map(|(slash, _)| &path[..=slash]);
    let may_list = |folder: &&str| context.may(&need("list", folder));
    FolderPath::new(folders.find(may_list).unwrap_or("/"))
}

/// The timeline leaves these out, so nothing else would reveal that they still show a deleted photo.
async fn synology_previews(media: &Media, context: &Context, path: &str) -> Result<Option<String>> {
    let previews = preview_folder(path);
    let exists = !first_at(media, context, &previews).await?.capsules.is_empty();
    Ok(exists.then_some(previews))
}
