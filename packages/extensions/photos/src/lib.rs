//! The extension `photos`: keeps the thumbnail of each picture below `/photos` as a sidecar.
//!
//! A sidecar shares its picture's permissions, and is moved and deleted with it.

use althing_sdk::{extension, extension::*, warn};
use serde::Deserialize;
use serde_json::json;

/// The nodes look for a tile under this name before they make one.
const SIDECAR: &str = "thumbnail.jpg";
const TYPES: [&str; 5] = ["image/heic", "image/heif", "image/jpeg", "image/png", "image/webp"];
/// Some clients give each file the type `application/octet-stream`.
const ENDINGS: [&str; 9] = ["heic", "heif", "hif", "jfif", "jpe", "jpeg", "jpg", "png", "webp"];

struct Photos {
    /// The last path that a resync has finished.
    after: Option<String>,
}

#[derive(Deserialize)]
struct Thumbnail {
    data_base64: String,
}

impl Extension for Photos {
    fn init(_: &Client) -> Result<Self> {
        Ok(Self { after: None })
    }

    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        match event {
            Event::Entry(Change { kind: ChangeKind::Written, path, .. }) => {
                if let Some(picture) = client.get_entry(path).optional()?.filter(is_picture) {
                    keep_thumbnail(client, picture).optional()?;
                }
            }
            Event::Resync { .. } => return self.resync(client),
            _ => {}
        }
        Ok(Progress::Done)
    }
}

impl Photos {
    fn resync(&mut self, client: &Client) -> Result<Progress> {
        // A small page stays within the time for one event.
        let page = client.send(&ops::ListEntries {
            path: "/photos".into(),
            after: self.after.clone(),
            recursive: true,
            limit: Some(8),
        })?;
        for picture in page.entries.into_iter().filter(is_picture) {
            let kept = client.send(&ops::ListSidecars { entry: picture.path.clone() })?.sidecars;
            let is_current = |it: &ops::Sidecar| Some(it.modified_us) >= picture.modified_us;
            if !kept.iter().any(|sidecar| sidecar.name == SIDECAR && is_current(sidecar)) {
                keep_thumbnail(client, picture).optional()?;
            }
        }
        self.after = page.next;
        Ok(if self.after.is_some() { Progress::More } else { Progress::Done })
    }
}

fn is_picture(entry: &Entry) -> bool {
    let ending = entry.path.rsplit('.').next().unwrap_or_default().to_lowercase();
    let is_readable = |kind: &str| TYPES.contains(&kind) || ENDINGS.contains(&&*ending);
    entry.content_type.as_deref().is_some_and(is_readable)
}

fn keep_thumbnail(client: &Client, picture: Entry) -> Result<ops::Changed> {
    let jpeg = match client.call("query:media.thumbnail.v1", &json!({ "path": picture.path })) {
        Ok(Thumbnail { data_base64 }) => data_base64,
        // The empty sidecar replaces the thumbnail of earlier content, and marks the picture as done.
        Err(error) if matches!(error.kind(), Kind::Invalid | Kind::GuestFailed) => {
            warn!("a picture gets no thumbnail: {}", error.message());
            String::new()
        }
        Err(error) => return Err(error),
    };
    client.send(&ops::WriteSidecar {
        entry: picture.path,
        name: SIDECAR.into(),
        data_base64: Some(jpeg),
        if_revision: Some(picture.revision),
        ..Default::default()
    })
}

extension!(Photos);
