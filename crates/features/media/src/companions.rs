//! The files that a camera, a NAS, an export or an editor puts next to a photo. They show it, or reveal its name, time
//! and often its position, so they must be hidden along with it.

use crate::{Media, MediaKind, dates::xmp_paths, media_file::MediaFile, pair, takeout};
use althing_capsules::{
    Change, FilePath, Found, Selection,
    limits::PAGE_ITEMS_MAX,
    moves::{CompanionFinder, Route},
    need,
};
use althing_operations::Context;
use althing_protocol::{Kind, Result, limits::within};
use althing_realm::{
    Freshness,
    access::{ReadCheck, Visible},
};
use futures::{FutureExt, future::BoxFuture};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maximum number of namesakes, and of previews, that are examined for one photo.
const LISTED_MAX: usize = 64;
/// What QNAP's previews and macOS's attribute files have before the photo's name.
const NAME_PREFIXES: [&str; 7] = [
    ".@__thumb/",
    ".@__thumb/default",
    ".@__thumb/s100",
    ".@__thumb/s800",
    ".@__thumb/s2000",
    ".AppleDouble/",
    "._",
];
/// What Synology's attribute files in `@eaDir` have after the photo's name.
const SYNOLOGY_SUFFIXES: [&str; 2] = ["@SynoEAStream", "@SynoResource"];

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
    // Wait for a fresh state once, not for each path.
    media.capsules.realm().view(context.read).await?;
    let context = Context { read: Freshness::Local, ..context };
    let mut candidates = BTreeSet::new();
    for path in &input.paths {
        let path = FilePath::parse(path)?;
        context.allow(&need("get", &path)).await?;
        if MediaKind::of_name(&path).is_some() {
            candidates.extend(describing_paths(&path));
            let namesakes = namesakes(&media, &context, &path).await?;
            if let Some(video) = pair::videos_by_picture(&namesakes).get(&*path) {
                candidates.extend(describing_paths(&video.path));
                candidates.insert(video.path.to_string());
            }
        }
    }
    Ok(Companions { paths: readable(&media, context, candidates).await? })
}

impl CompanionFinder for Media {
    fn routes<'a>(
        &'a self,
        context: &'a Context,
        photo: &'a Route,
    ) -> BoxFuture<'a, Result<Vec<Route>>> {
        routes(self, context, photo).boxed()
    }

    fn keep_id(&self, companion: Route) -> BoxFuture<'_, Result<Change>> {
        self.tree.keep_id(companion).boxed()
    }
}

async fn routes(media: &Media, context: &Context, photo: &Route) -> Result<Vec<Route>> {
    if MediaKind::of_name(&photo.from).is_none() {
        return Ok(Vec::new());
    }
    let mut parts = vec![photo.clone()];
    for from in other_parts(&photo.from, &namesakes(media, context, &photo.from).await?) {
        parts.push(Route { to: beside(photo, &from), from });
    }
    let mut destinations = BTreeMap::new();
    for part in parts {
        for path in describing_paths(&part.from) {
            let to = beside(&part, &path);
            destinations.insert(path, to);
        }
        destinations.extend(system_paths(&part.from).into_iter().zip(system_paths(&part.to)));
        let previews = preview_folder(&part.from);
        for found in files_starting_with(media, context, previews.clone()).await? {
            let to = found.path().replacen(&previews, &preview_folder(&part.to), 1);
            destinations.insert(found.path().to_owned(), to);
        }
        destinations.insert(part.from, part.to);
    }
    destinations.remove(&photo.from);
    let candidates: BTreeSet<String> = destinations.keys().cloned().collect();
    let present = readable(media, context.clone(), candidates).await?;
    destinations.retain(|from, _| present.contains(from));
    Ok(destinations.into_iter().map(|(from, to)| Route { from, to }).collect())
}

/// Returns the raw twins and Live Photo videos of the shot at `path`.
fn other_parts(path: &str, namesakes: &[Arc<MediaFile>]) -> Vec<String> {
    let Some(photo) = namesakes.iter().find(|file| &*file.path == path) else { return Vec::new() };
    let videos = pair::videos_by_picture(namesakes);
    let mut parts = Vec::new();
    parts.extend(videos.get(path).copied());
    for twin in namesakes.iter().filter(|file| pair::are_raw_twins(photo, file)) {
        parts.push(twin);
        parts.extend(videos.get(&*twin.path).copied());
    }
    parts.iter().map(|file| file.path.to_string()).collect()
}

/// Returns the new path for a file in the photo's folder. If it is named after the photo, it is renamed with it.
fn beside(photo: &Route, path: &str) -> String {
    if let Some(rest) = path.strip_prefix(&photo.from) {
        return format!("{}{rest}", photo.to);
    }
    if let Some(rest) = pair::stem(&photo.from).and_then(|stem| path.strip_prefix(stem)) {
        return format!("{}{rest}", pair::stem(&photo.to).unwrap_or(&photo.to));
    }
    let (folder, _) = split_name(&photo.to);
    let (_, name) = split_name(path);
    format!("{folder}/{name}")
}

fn split_name(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

/// Returns the paths at which a NAS or a Mac may keep something for `file`, in a fixed order.
fn system_paths(file: &str) -> Vec<String> {
    let (folder, name) = split_name(file);
    let mut paths = Vec::from(NAME_PREFIXES.map(|prefix| format!("{folder}/{prefix}{name}")));
    paths.extend(SYNOLOGY_SUFFIXES.map(|suffix| format!("{folder}/@eaDir/{name}{suffix}")));
    paths
}

/// Returns those of the `candidates` that exist and that the caller may read.
async fn readable(
    media: &Media,
    context: Context,
    candidates: BTreeSet<String>,
) -> Result<Visible<String>> {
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
        Ok(paths)
    });
    found.await
}

/// `a.xmp` may describe `a.jpg` or `a.mov`. It is hidden with either, because it may have that file's position.
fn describing_paths(file: &str) -> Vec<String> {
    [xmp_paths(file), takeout::json_paths(file)].concat()
}

/// Returns the folder in which a Synology NAS keeps the previews of `file`.
pub(crate) fn preview_folder(file: &str) -> String {
    let (folder, name) = split_name(file);
    format!("{folder}/@eaDir/{name}/")
}

/// The result is empty if the caller may not list there.
async fn files_starting_with(
    media: &Media,
    context: &Context,
    prefix: String,
) -> Result<Visible<Found>> {
    let selection = Selection {
        prefix,
        delimiter: Some("/".into()),
        limit: LISTED_MAX,
        ..Selection::default()
    };
    match media.capsules.list(context, selection).await {
        Err(error) if error.kind == Kind::Denied => Ok(Visible::default()),
        listing => Ok(listing?.capsules),
    }
}

/// Returns the pictures and videos that are named like `photo`, including itself, sorted by path.
async fn namesakes(media: &Media, context: &Context, photo: &str) -> Result<Vec<Arc<MediaFile>>> {
    let Some(stem) = pair::stem(photo) else { return Ok(Vec::new()) };
    let namesakes = files_starting_with(media, context, format!("{stem}.")).await?;
    let context = context.clone();
    let files = media.capsules.inspect(Freshness::Local, move |_, view| {
        let mut files = Vec::new();
        for found in &namesakes {
            files.extend(MediaFile::of(view, &context, found)?.map(Arc::new));
        }
        Ok(files)
    });
    files.await
}
