//! Makes a small, upright JPEG of each photo.

mod heic;
mod photo;

use althing_sdk::{
    task,
    task::{Failure, Job, Result, Task},
};
use photo::Photo;
use schemars::JsonSchema;
use serde::Deserialize;
use std::io::Read;

/// Input size limit, larger than any real photo.
const FILE_BYTES_MAX: u64 = 200 << 20;

/// Makes a small, upright JPEG of each input.
#[derive(Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Thumbnails {
    /// The longer side, in pixels. A smaller photo keeps its size.
    #[schemars(range(min = 1, max = 4096))]
    size: u32,
    /// Quality of the JPEG.
    #[schemars(range(min = 1, max = 100))]
    quality: u8,
}

impl Default for Thumbnails {
    fn default() -> Self {
        Self { size: 256, quality: 80 }
    }
}

impl Task for Thumbnails {
    const PLACE: Option<&'static str> = Some("/processed_photos");

    fn run(self, job: &dyn Job) -> Result<String> {
        let total = job.inputs().len() as u64;
        if total == 0 {
            return Err(Failure::Permanent(
                "job: has no photo; submit it with --input PATH".into(),
            ));
        }
        let shared = shared_folder(job.inputs());
        for (done, input) in (1..).zip(job.inputs()) {
            // Keep the old extension, so that a.jpg and a.png get separate thumbnails.
            let mut output = job.create(&format!("{}.jpg", &input[shared.len()..]))?;
            let mut file = Vec::new();
            job.open(input)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut file)?;
            let made =
                self.make(file).map_err(|reason| Failure::Permanent(format!("{input}: {reason}")));
            output.write_all(&made?)?;
            job.progress(done, total, input);
        }
        Ok(format!("{total} thumbnail{}", if total == 1 { "" } else { "s" }))
    }
}

impl Thumbnails {
    fn make(&self, file: Vec<u8>) -> Result<Vec<u8>, String> {
        if file.len() as u64 > FILE_BYTES_MAX {
            return Err(format!("has more than {FILE_BYTES_MAX} bytes; leave it out"));
        }
        let photo = Photo::read(&file)?;
        drop(file);
        photo.thumbnail(self.size, self.quality).map_err(|error| format!("no thumbnail: {error}"))
    }
}

/// Returns the deepest common folder of `paths`, with a trailing slash. Paths relative to it are unique.
fn shared_folder(paths: &[String]) -> &str {
    let first = paths.first().map_or("", String::as_str);
    let mut folders = first.rmatch_indices('/').map(|(at, _)| &first[..=at]);
    folders.find(|folder| paths.iter().all(|path| path.starts_with(folder))).unwrap_or_default()
}

task!(Thumbnails);
