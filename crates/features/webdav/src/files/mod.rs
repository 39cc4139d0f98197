//! Presents the realm's flat paths as the files and folders that one caller sees.
//!
//! A folder exists while it has a file or a marker, which is an empty file whose path ends with a slash. Unless a
//! function says otherwise, paths here have their stored spelling and no trailing slash, so the root is empty.

mod copy;
mod device;
mod entrances;
mod entry;
mod glance;
mod listing;
mod write;

pub(crate) use device::{Activity, Device};
pub(crate) use entry::Entry;

use crate::{
    camera::Phone,
    drive::Drive,
    limits::MEASURE_WAIT_MAX,
    reply::{Answer, Refusal, except},
    request::{UrlPath, parent_of},
};
use althing_capsules::{FolderPath, Found, Selection, camera::Seen, need, path::is_reserved};
use althing_operations::{Context, Freshness};
use althing_protocol::{Error, Kind, Result};
use futures::FutureExt;
use http::StatusCode;
use tokio::time::Instant;

/// What the caller may not read looks like what does not exist.
const UNSEEN: &[Kind] = &[Kind::NotFound, Kind::Denied];

#[derive(Clone)]
pub(crate) struct Files {
    pub(crate) drive: Drive,
    /// For lookups. Checking the password has just brought this node up to date.
    pub(crate) local: Drive,
    device: Device,
    phone: Option<Phone>,
}

/// A path, and what the caller sees there.
pub(crate) struct Place {
    pub(crate) path: String,
    pub(crate) entry: Option<Entry>,
    found: Option<Found>,
}

impl Place {
    /// The file to read. A phone also sees files that have left.
    pub(crate) fn content(&self) -> Result<&Found> {
        self.found.as_ref().ok_or_else(|| {
            Error::denied(format!(
                "file {} was moved or deleted; a camera folder is for uploads, so set the app to upload only",
                self.path
            ))
        })
    }
}

impl Files {
    pub(crate) fn new(drive: Drive, device: Device, phone: Option<Phone>) -> Self {
        let context = Context { read: Freshness::Local, ..drive.context.clone() };
        Self { local: Drive { context, ..drive.clone() }, drive, device, phone }
    }

    /// If a file and a folder share the name, a trailing slash selects the folder.
    pub(crate) async fn locate(&self, url: &UrlPath) -> Result<Place> {
        let path = self.local.capsules.resolve(&self.local.context, &url.bare).boxed().await?;
        if let Some(phone) = &self.phone {
            phone.check_reach(&path).boxed().await?;
        }
        let file = self.file(&path).boxed().await?;
        if (url.has_slash || file.entry.is_none()) && self.has_folder(&path).boxed().await? {
            return Ok(Place { entry: Some(Entry::folder(&path)), path, found: None });
        }
        Ok(file)
    }

    async fn file(&self, path: &str) -> Result<Place> {
        let Drive { capsules, context, .. } = &self.local;
        let mut place = Place { path: path.to_owned(), entry: None, found: None };
        if path.is_empty() || is_reserved(path) {
            return Ok(place);
        }
        let seen = match &self.phone {
            Some(phone) => except(UNSEEN, phone.sees(path).await)?,
            None if self.is_vacant(path)? => None,
            None => Some(Seen::Actual),
        };
        match seen {
            Some(Seen::Actual) => {
                place.found = except(UNSEEN, capsules.open(context, path, false).await)?;
                if let (Some(phone), Some(found)) = (&self.phone, &place.found)
                    && !phone.sees_without_receipt(found)?
                {
                    place.found = None;
                }
                if let Some(found) = &place.found {
                    let until = Instant::now() + MEASURE_WAIT_MAX;
                    place.entry = Some(Entry::file(&self.local, found, until).await?);
                }
            }
            Some(Seen::Sent(sent)) => {
                place.entry = Some(Entry::original(sent.capsule));
                place.found = sent.file;
            }
            Some(Seen::Deleted) | None => {}
        }
        Ok(place)
    }

    async fn has_folder(&self, path: &str) -> Result<bool> {
        let folder = FolderPath::new(path);
        if is_reserved(&folder) {
            return Ok(false);
        }
        Ok(path.is_empty()
            || (self.may("list", path) && self.is_listed(path).await?)
            || self.entrances()?.iter().any(|entrance| folder.contains(entrance)))
    }

    /// Asks as the parent's listing does, which also shows a folder that has only other people's private files.
    async fn is_listed(&self, path: &str) -> Result<bool> {
        let folder = FolderPath::new(path);
        if let Some(phone) = &self.phone {
            return phone.has_folder(&folder).await;
        }
        if let Some(exists) = self.glance_at_folder(&folder)? {
            return Ok(exists);
        }
        // The dot sorts just before the slash, so this skips the names that merely begin alike.
        let after = Some(format!("{path}.{}", char::MAX));
        let delimiter = Some("/".to_owned());
        let selection =
            Selection { prefix: path.to_owned(), delimiter, after, limit: 1, raw: false };
        let listing = self.local.capsules.list(&self.local.context, selection).await?;
        Ok(listing.folders.first().map(String::as_str) == Some(&*folder))
    }

    /// WebDAV creates no folders on the way. A phone may, since tidying can remove the folder that it uploads to.
    pub(crate) async fn check_parent(&self, place: &Place) -> Answer<()> {
        let parent = parent_of(&place.path);
        let is_exempt = self.phone.is_some() || !self.may("list", parent);
        if is_exempt || place.entry.is_some() || self.has_folder(parent).await? {
            return Ok(());
        }
        let message = format!("folder {parent} does not exist; create it first");
        Err(Refusal::new(StatusCode::CONFLICT, message))
    }

    fn may(&self, method: &str, path: &str) -> bool {
        let context = &self.local.context;
        context.may(&need(method, path))
    }
}
