//! Tells beforehand what hiding a photo does to the files that its user may not think of.

use super::{CompanionNames, describe, named_after, names, namesakes};
use crate::{Media, dates, pair};
use althing_operations::Context;
use althing_protocol::Result;
use std::collections::{BTreeSet, HashMap};

/// Present paths, which the caller may not be allowed to see.
#[derive(Default)]
pub(crate) struct Forecast {
    /// The companions that go along from another folder, or from under another name.
    pub(crate) following: BTreeSet<String>,
    /// The raw twins and videos that go along from beside their photo.
    pub(crate) beside: BTreeSet<String>,
    /// The files that have or had a photo's name, but stay: for lack of evidence, or as another picture of its raw file.
    pub(crate) staying: BTreeSet<String>,
}

/// A photo, and a file that goes along with it on evidence.
struct Candidate<'a> {
    photo: &'a str,
    namesake: String,
}

impl Forecast {
    /// Leaves out the `photos` themselves.
    pub(crate) async fn of(
        media: &Media,
        context: &Context,
        photos: &BTreeSet<String>,
    ) -> Result<Self> {
        let mut forecast = Self::default();
        let mut candidates = Vec::new();
        for photo in photos {
            let mut paths = forecast.add_certain(media, photo).await?;
            paths.retain(|path| !photos.contains(path));
            candidates.extend(paths.into_iter().map(|namesake| Candidate { photo, namesake }));
        }
        forecast.judge(media, context, candidates).await?;
        let results = photos.iter().filter_map(|photo| names::processed_path(photo));
        let results = Vec::from_iter(results);
        let existing = media.capsules.search(|capsules, view| capsules.existing(view, results));
        forecast.following.extend(existing.await?);
        forecast.following.retain(|path| !photos.contains(path));
        forecast.staying.retain(|path| !photos.contains(path));
        forecast.staying = &(&forecast.staying - &forecast.following) - &forecast.beside;
        Ok(forecast)
    }

    /// Adds the former companions of `photo` that need no evidence. Returns the files that do.
    async fn add_certain(&mut self, media: &Media, photo: &str) -> Result<BTreeSet<String>> {
        let Some(names) = CompanionNames::of(photo) else { return Ok(BTreeSet::new()) };
        let mut uncertain = BTreeSet::from_iter(namesakes(media, photo).await?);
        uncertain.retain(|path| pair::may_follow(photo, path));
        let mut parts = BTreeSet::new();
        for file in media.capsules.noted_companions(photo).await? {
            if file.is_part {
                parts.insert(file.path);
            } else if file.is_namesake() {
                uncertain.insert(file.path);
            } else if !names.contains(&file.path) {
                self.following.insert(file.path);
            }
        }
        for part in &parts {
            self.add_part(media, photo, part).await?;
        }
        Ok(&uncertain - &parts)
    }

    async fn add_part(&mut self, media: &Media, photo: &str, part: &str) -> Result<()> {
        if pair::stem(part) == pair::stem(photo) {
            self.beside.insert(part.to_owned());
        } else {
            self.following.insert(part.to_owned());
            self.following.extend(named_after(media, part).await?);
        }
        // An original that was kept under another name is tied only to its raw file.
        let noted = media.capsules.noted_companions(part).await?;
        self.staying.extend(noted.into_iter().filter(|it| it.is_namesake()).map(|it| it.path));
        Ok(())
    }

    async fn judge(
        &mut self,
        media: &Media,
        context: &Context,
        candidates: Vec<Candidate<'_>>,
    ) -> Result<()> {
        if candidates.is_empty() {
            return Ok(());
        }
        let paths = candidates.iter().flat_map(|it| [it.photo.to_owned(), it.namesake.clone()]);
        let paths = Vec::from_iter(BTreeSet::from_iter(paths));
        // Without their dates, a move is refused, and a folder that becomes private leaves them open.
        let _ = dates::read_now(media, &paths).await;
        let files = describe(media, context, paths).await?;
        let read: HashMap<_, _> =
            files.iter().filter(|it| it.evidence.is_read).map(|it| (&*it.path, it)).collect();
        for Candidate { photo, namesake } in candidates {
            let both = read.get(photo).zip(read.get(namesake.as_str()));
            if both.is_some_and(|(one, other)| pair::belongs_to_shot(one, other)) {
                self.add_part(media, photo, &namesake).await?;
            } else {
                self.staying.insert(namesake);
            }
        }
        Ok(())
    }
}
