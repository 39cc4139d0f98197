//! The extension `photos`: asks for a thumbnail of each picture below `/photos`. Workers make the thumbnails.

use althing_sdk::{extension, extension::*, warn};

const PICTURES: &str = "/photos";
const THUMBNAILS: &str = "/processed_photos";
/// The formats that the task `photo-thumbnails` reads.
const TYPES: [&str; 5] = ["image/heic", "image/heif", "image/jpeg", "image/png", "image/webp"];
/// Some clients give each file the type `application/octet-stream`.
const ENDINGS: [&str; 9] = ["heic", "heif", "hif", "jfif", "jpe", "jpeg", "jpg", "png", "webp"];

struct Photos {
    /// The last path that a resync has finished.
    after: Option<String>,
}

impl Extension for Photos {
    fn init(_: &Client) -> Result<Self> {
        Ok(Self { after: None })
    }

    fn on_event(&mut self, client: &Client, event: Event) -> Result<Progress> {
        match event {
            Event::Entry(Change { kind: ChangeKind::Written, path, .. }) => {
                if let Some(picture) = client.get_entry(path).optional()?.filter(is_picture) {
                    dispatch(client, &picture)?;
                }
            }
            Event::Resync { .. } => return self.resync(client),
            _ => {}
        }
        Ok(Progress::Done)
    }
}

impl Photos {
    /// The realm forgets old jobs, so only the thumbnail itself tells that a picture is done.
    fn resync(&mut self, client: &Client) -> Result<Progress> {
        // Each picture may wait for a free job. A small page stays within the time for one event.
        let (path, after) = (PICTURES.into(), self.after.clone());
        let page =
            client.send(&ops::ListEntries { path, after, recursive: true, limit: Some(8) })?;
        for picture in page.entries.into_iter().filter(is_picture) {
            let thumbnail = format!("{THUMBNAILS}{}.jpg", &picture.path[PICTURES.len()..]);
            let made = client.get_entry(thumbnail).optional().or_else(skip)?;
            if made.is_none_or(|made| made.revision < picture.revision) {
                dispatch(client, &picture)?;
            }
        }
        self.after = page.next;
        Ok(if self.after.is_some() { Progress::More } else { Progress::Done })
    }
}

fn is_picture(entry: &Entry) -> bool {
    let ending = entry.path.rsplit('.').next().unwrap_or_default().to_lowercase();
    let is_readable = |kind: &str| TYPES.contains(&kind) || ENDINGS.contains(&&*ending);
    entry.path.starts_with(&format!("{PICTURES}/"))
        && entry.content_type.as_deref().is_some_and(is_readable)
}

fn dispatch(client: &Client, picture: &Entry) -> Result<()> {
    let folder = picture.path[PICTURES.len() + 1..].rsplit_once('/');
    let job = client.send(&ops::DispatchJob {
        r#type: "photo-thumbnails".into(),
        inputs: vec![picture.path.clone()],
        places: vec![THUMBNAILS.into()],
        folder: folder.map(|(folder, _)| folder.into()),
        // An event may come twice.
        idempotency_key: Some(format!("{}-{}", picture.id, picture.revision)),
        ..Default::default()
    });
    // `althing extension remove` has cancelled the jobs of an earlier installation.
    if let Some(job) = job.map(Some).or_else(skip)?
        && job.state == ops::JobState::Cancelled
    {
        client.send(&ops::RetryJob { id: job.id })?;
    }
    Ok(())
}

/// A path that no job can take must not hold up the other pictures.
fn skip<T>(error: Error) -> Result<Option<T>> {
    if error.kind() != Kind::Invalid {
        return Err(error);
    }
    warn!("a picture gets no thumbnail: {}", error.message());
    Ok(None)
}

extension!(Photos);
