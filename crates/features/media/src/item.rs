//! A picture or a video, with the best of the dates that are known for it.

use crate::{Media, MediaKind, dates::Dates};
use althing_capsules::{Capsule, Found};
use althing_models_wire::Moment;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::View;
use chrono::{DateTime, TimeDelta};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The namespace of an entry's metadata that holds a person's correction.
pub(crate) const NAMESPACE: &str = "media";
/// The field of that correction. Uploaders use the same name in the metadata of a capsule.
pub(crate) const TAKEN: &str = "taken";

/// A picture or a video.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MediaItem {
    /// The file.
    pub capsule: Capsule,
    /// Its kind.
    pub kind: MediaKind,
    /// When it was taken: `2019-07-01T12:30:00` on the local clock, or with a final `Z` in UTC.
    #[schemars(with = "String")]
    pub taken: Moment,
    /// Where that time comes from.
    pub taken_from: DateSource,
    /// Whether the nodes have yet to read the file, so that the time may still change.
    pub pending: bool,
}

/// Where the date of a picture or a video comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DateSource {
    /// A person has set it.
    Person,
    /// The camera wrote it into the file.
    Camera,
    /// A JSON file of Google Takeout has it.
    Takeout,
    /// The uploader sent it as the metadata `taken`.
    Uploader,
    /// A guess: the time at which the file was last changed before its upload.
    FileTime,
    /// A guess: the time of the upload.
    UploadTime,
}

impl MediaItem {
    /// None for any other kind of file. Blocks.
    pub(crate) fn of(
        media: &Media,
        view: &View,
        context: &Context,
        found: &Found,
    ) -> Result<Option<Self>> {
        let capsule = found.show(context);
        let Some(kind) = MediaKind::of(&capsule.path, &capsule.content_type) else {
            return Ok(None);
        };
        let metadata = media.tree.metadata(view, &capsule.path)?;
        let corrected =
            metadata.get(NAMESPACE).and_then(|fields| fields.get(TAKEN)?.as_str()?.parse().ok());
        let dates = Dates::get(view, found)?;
        let pending = dates.is_none() && corrected.is_none();
        // The dates come from the original, and a transform may be there to hide them.
        let sees_original = capsule.transforms.is_empty() || capsule.hash.is_some();
        let dates = dates.filter(|_| sees_original).unwrap_or_default();
        let (taken_from, taken) = best(corrected, dates, &capsule.metadata).unwrap_or_else(|| {
            let uploaded = DateTime::from_timestamp_micros(capsule.modified_us as i64);
            (DateSource::UploadTime, Moment::Utc(uploaded.unwrap_or_default()))
        });
        Ok(Some(Self { capsule, kind, taken, taken_from, pending }))
    }
}

fn best(
    corrected: Option<Moment>,
    Dates { camera, takeout }: Dates,
    sent: &BTreeMap<String, String>,
) -> Option<(DateSource, Moment)> {
    // A difference that no time zone explains means that somebody has corrected the date in Google Photos.
    let agrees_with_takeout = |camera: &Moment| {
        let clock = |moment: Moment| moment.on_clock(TimeDelta::zero());
        takeout.is_none_or(|takeout| (clock(takeout) - clock(*camera)).abs() < TimeDelta::days(1))
    };
    let candidates = [
        (DateSource::Person, corrected),
        (DateSource::Camera, camera.filter(agrees_with_takeout)),
        (DateSource::Takeout, takeout),
        (DateSource::Uploader, sent.get(TAKEN).and_then(|text| text.parse().ok())),
        (DateSource::FileTime, file_time(sent)),
    ];
    candidates.into_iter().find_map(|(source, moment)| Some((source, moment?)))
}

/// The page, `althing file put` and rclone send seconds as `mtime`. `althing ingest` has them in the second word of its stamp.
fn file_time(sent: &BTreeMap<String, String>) -> Option<Moment> {
    let of_ingest = || sent.get("ingest-stamp")?.split(' ').nth(1);
    let seconds = sent.get("mtime").map(String::as_str).or_else(of_ingest)?;
    Moment::of_unix(seconds.split('.').next()?.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takeout_beats_the_camera_only_if_they_disagree() {
        let source = |takeout: &str| {
            let dates =
                Dates { camera: "2019-07-01T23:30".parse().ok(), takeout: takeout.parse().ok() };
            best(None, dates, &BTreeMap::new()).map(|(source, _)| source)
        };
        assert_eq!(source("2019-07-02T09:30Z"), Some(DateSource::Camera));
        assert_eq!(source("1965-06-01T12:00Z"), Some(DateSource::Takeout));
    }

    #[test]
    fn an_uploader_may_send_any_text() {
        for (name, value, expected) in [
            ("taken", "1965-06-01 14:30", Some("1965-06-01T14:30:00")),
            ("mtime", "1660471200.25", Some("2022-08-14T10:00:00Z")),
            ("ingest-stamp", "12 -86400.000000000 7", Some("1969-12-31T00:00:00Z")),
            ("taken", "01-02-03", None),
            ("mtime", "0", None),
            ("mtime", "9223372036854775807", None),
        ] {
            let found = best(None, Dates::default(), &[(name.into(), value.into())].into());
            assert_eq!(found.map(|(_, moment)| moment.to_string()).as_deref(), expected, "{value}");
        }
    }
}
