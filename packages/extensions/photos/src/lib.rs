//! The `photos` extension, which stores a thumbnail sidecar for each picture under `/photos`.
//!
//! A sidecar shares its picture's permissions, and is moved and deleted with it.

use althing_sdk::{extension, extension::*, warn};
use serde::Deserialize;
use serde_json::json;

/// Nodes check for a sidecar with this name before generating a thumbnail themselves.
const SIDECAR: &str = "thumbnail.jpg";
const TYPES: [&str; 5] = ["image/heic", "image/heif", "image/jpeg", "image/png", "image/webp"];
/// Picture file extensions, needed because some clients upload everything as `application/octet-stream`.
const FILE_EXTENSIONS: [&str; 9] =
    ["heic", "heif", "hif", "jfif", "jpe", "jpeg", "jpg", "png", "webp"];

struct Photos {
    /// Resync cursor: the last path processed.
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
        // Keep the page small to stay within the per-event time limit.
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
    let is_readable = |kind: &str| TYPES.contains(&kind) || FILE_EXTENSIONS.contains(&&*ending);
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
