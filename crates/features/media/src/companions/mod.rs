//! The files that a camera, a NAS, an export or an editor puts next to a photo. They show it, or reveal its name, time
//! and often its position, so they must be hidden along with it.

mod forecast;
mod former;
mod names;

pub(crate) use forecast::Forecast;
pub use names::CompanionNames;
pub(crate) use names::preview_folder;

use crate::{Media, MediaKind, dates, media_file::MediaFile, pair};
use althing_capsules::{
    Capsules, FileFacts, FilePath,
    limits::PAGE_ITEMS_MAX,
    moves::{CompanionFinder, FormerCompanion, Kinship, Route, Tie},
    need,
};
use althing_operations::Context;
use althing_protocol::{Result, limits::within};
use althing_realm::{
    Freshness, View,
    access::{ReadCheck, Visible},
};
use futures::{FutureExt, future::BoxFuture};
use names::{describing_paths, destination};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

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
            let paths = namesakes(&media, &path).await?;
            let namesakes = describe(&media, &context, paths).await?;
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

    fn routes_outside<'a>(
        &'a self,
        context: &'a Context,
        photo: &'a Route,
        folder: &'a str,
    ) -> BoxFuture<'a, Result<Vec<Route>>> {
        routes_outside(self, context, photo, folder).boxed()
    }

    fn own_routes<'a>(&'a self, photo: &'a Route) -> BoxFuture<'a, Result<Vec<Route>>> {
        own_routes(self, photo).boxed()
    }

    fn ties(&self, view: &View, context: &Context, path: &str) -> Result<Vec<Tie>> {
        ties(&self.capsules, view, context, path)
    }

    fn kinship(&self, photo: FileFacts, namesake: FileFacts) -> Option<Kinship> {
        pair::kinship(photo, namesake)
    }

    fn are_different_shots(&self, one: FileFacts, other: FileFacts) -> bool {
        pair::are_different_shots(one, other)
    }

    fn name_prefixes(&self, photo: &str) -> Vec<String> {
        CompanionNames::of(photo).map(|names| names.prefixes()).unwrap_or_default()
    }

    fn is_named_after(&self, photo: &str, path: &str) -> bool {
        CompanionNames::of(photo).is_some_and(|names| names.contains(path))
    }

    fn preview_caches(&self, path: &str) -> Vec<String> {
        names::preview_caches(path)
    }

    fn photo_of(&self, path: &str) -> Option<String> {
        names::photo_of(path)
    }
}

async fn routes(media: &Media, context: &Context, photo: &Route) -> Result<Vec<Route>> {
    let paths = namesakes(media, &photo.from).await?;
    read_evidence(media, context, &photo.from, &paths).await?;
    let noted = media.capsules.former_companions(context, photo).await?;
    let (mut separated, sidecars): (Vec<_>, _) =
        noted.into_iter().partition(FormerCompanion::is_namesake);
    separated.retain(|file| file.is_part || !paths.contains(&file.path));
    let mut parts = Vec::new();
    for from in other_parts(&photo.from, &describe(media, context, paths).await?) {
        parts.push(Route { to: destination(photo, &from), from });
    }
    parts.extend(former::parts(media, context, photo, separated).await?);
    routes_of_shot(media, context, photo, sidecars, parts).await
}

async fn routes_outside(
    media: &Media,
    context: &Context,
    photo: &Route,
    folder: &str,
) -> Result<Vec<Route>> {
    let mut noted = media.capsules.former_companions(context, photo).await?;
    noted.retain(|file| !file.path.starts_with(folder));
    if noted.is_empty() {
        return Ok(Vec::new());
    }
    let (separated, sidecars) = noted.into_iter().partition(FormerCompanion::is_namesake);
    let parts = former::parts(media, context, photo, separated).await?;
    let mut routes = routes_of_shot(media, context, photo, sidecars, parts).await?;
    routes.retain(|route| !route.from.starts_with(folder));
    Ok(routes)
}

/// Returns the moves of the other `parts` of a shot, and of the previews and sidecars of all its files.
async fn routes_of_shot(
    media: &Media,
    context: &Context,
    photo: &Route,
    former_sidecars: Vec<FormerCompanion>,
    parts: Vec<Route>,
) -> Result<Vec<Route>> {
    let mut routes = parts.clone();
    // Those with the present name come first, so that a former one gets the number if both want the same path.
    for part in [photo].into_iter().chain(&parts) {
        for from in named_after(media, &part.from).await? {
            routes.push(Route { to: destination(part, &from), from });
        }
    }
    routes.extend(former_sidecars.into_iter().map(|file| former::route(photo, file)));
    for part in &parts {
        let noted = media.capsules.former_companions(context, part).await?;
        let sidecars = noted.into_iter().filter(|file| !file.is_namesake());
        routes.extend(sidecars.map(|file| former::route(part, file)));
    }
    let mut seen = BTreeSet::from([photo.from.clone()]);
    routes.retain(|route| seen.insert(route.from.clone()));
    Ok(routes)
}

async fn own_routes(media: &Media, photo: &Route) -> Result<Vec<Route>> {
    let has_namesake = namesakes(media, &photo.from).await?.iter().any(|it| *it != photo.from);
    let mut paths = named_after(media, &photo.from).await?;
    // Finder moves this one itself, and fails if it is gone.
    paths.remove(&names::attribute_file(&photo.from));
    paths.retain(|path| {
        names::photo_of(path)
            .is_some_and(|it| it == photo.from || (it.ends_with('.') && !has_namesake))
    });
    Ok(paths.into_iter().map(|from| Route { to: destination(photo, &from), from }).collect())
}

/// Blocks.
fn ties(capsules: &Capsules, view: &View, context: &Context, path: &str) -> Result<Vec<Tie>> {
    let mut ties = Vec::new();
    let mut companions = Vec::from_iter(find_named_after(capsules, view, path)?);
    let paths = find_namesakes(capsules, view, path)?;
    let files = match paths.len() {
        0 | 1 => Vec::new(),
        _ => find_files(capsules, view, context, &paths)?,
    };
    for namesake in paths {
        if pair::may_follow(path, &namesake) {
            companions.push(namesake.clone());
        }
        if pair::may_follow(&namesake, path) {
            let parts = kinships(&namesake, &files);
            ties.push(Tie { photo: namesake, companions: vec![path.to_owned()], parts });
        }
    }
    ties.push(Tie { photo: path.to_owned(), companions, parts: kinships(path, &files) });
    Ok(ties)
}

/// Returns the `namesakes` that are or may be parts of the shot at `path`. An ordinary move waits for no decoder.
fn kinships(path: &str, namesakes: &[Arc<MediaFile>]) -> HashMap<String, Kinship> {
    let is_unread = namesakes.iter().any(|file| &*file.path == path && !file.evidence.is_read);
    let unchecked = namesakes
        .iter()
        .filter(|file| (is_unread || !file.evidence.is_read) && pair::may_follow(path, &file.path))
        .map(|file| (file.path.to_string(), Kinship::Unchecked));
    let proven = other_parts(path, namesakes).into_iter().map(|part| (part, Kinship::Proven));
    unchecked.chain(proven).collect()
}

/// Returns the paths of the existing previews and sidecars that are named after `file`.
async fn named_after(media: &Media, file: &str) -> Result<BTreeSet<String>> {
    let file = file.to_owned();
    media.capsules.search(move |capsules, view| find_named_after(capsules, view, &file)).await
}

/// Blocks.
fn find_named_after(capsules: &Capsules, view: &View, file: &str) -> Result<BTreeSet<String>> {
    let previews = capsules.paths_starting_with(view, &preview_folder(file))?;
    let stem = pair::stem(file).unwrap_or(file);
    let mut backups = capsules.paths_starting_with(view, &format!("{stem}."))?;
    backups.retain(|path| names::is_xmp_backup(file, path));
    capsules.existing(view, [names::fixed_paths(file), previews, backups].concat())
}

/// Reads what the camera wrote into `photo` and its `namesakes`, if one of them could be a part of the same shot.
async fn read_evidence(
    media: &Media,
    context: &Context,
    photo: &str,
    namesakes: &[String],
) -> Result<()> {
    let candidates = Vec::from_iter(namesakes.iter().filter(|it| pair::may_follow(photo, it)));
    if candidates.is_empty() {
        return Ok(());
    }
    let Err(error) = dates::read_now(media, namesakes).await else { return Ok(()) };
    for path in candidates {
        // A client that has copied both files is moving them one by one.
        if media.capsules.private_copy(context, path).await?.is_none() {
            return Err(error.at(format!(
                "file {photo} was not hidden, because a file of the same name may be part of the same shot. Put \
                 what belongs together into a folder and move that, or try again once their dates can be read"
            )));
        }
    }
    Ok(())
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

/// Returns the pictures and videos that are named like `photo`, including itself, sorted by path.
async fn namesakes(media: &Media, photo: &str) -> Result<Vec<String>> {
    let photo = photo.to_owned();
    media.capsules.search(move |capsules, view| find_namesakes(capsules, view, &photo)).await
}

/// Blocks.
fn find_namesakes(capsules: &Capsules, view: &View, photo: &str) -> Result<Vec<String>> {
    let Some(stem) = pair::stem(photo) else { return Ok(Vec::new()) };
    let mut paths = capsules.paths_starting_with(view, &format!("{stem}."))?;
    paths.retain(|path| pair::stem(path) == Some(stem));
    Ok(paths)
}

async fn describe(
    media: &Media,
    context: &Context,
    paths: Vec<String>,
) -> Result<Vec<Arc<MediaFile>>> {
    let context = context.clone();
    let find = move |capsules: &Capsules, view: &View| find_files(capsules, view, &context, &paths);
    media.capsules.inspect(Freshness::Local, find).await
}

/// Blocks.
fn find_files(
    capsules: &Capsules,
    view: &View,
    context: &Context,
    paths: &[String],
) -> Result<Vec<Arc<MediaFile>>> {
    let mut files = Vec::new();
    for path in paths {
        let Some(found) = capsules.find(view, path)? else { continue };
        files.extend(MediaFile::of(view, context, &found)?.map(Arc::new));
    }
    Ok(files)
}
