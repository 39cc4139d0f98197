//! A picture or video and its most reliable known date.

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

/// Entry metadata namespace for manual date corrections.
pub(crate) const NAMESPACE: &str = "media";
/// Metadata field for the capture date, used both in corrections and in uploaded capsule metadata.
pub(crate) const TAKEN: &str = "taken";

/// A picture or a video.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct MediaItem {
    /// The file.
    pub capsule: Capsule,
    /// The media kind.
    pub kind: MediaKind,
    /// The capture time: `2019-07-01T12:30:00` in local time, or with a trailing `Z` in UTC.
    #[schemars(with = "String")]
    pub taken: Moment,
    /// The source of `taken`.
    pub taken_from: DateSource,
    /// Whether date extraction is still pending, so that `taken` may change.
    pub pending: bool,
}

/// Where the date of a picture or a video comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DateSource {
    /// Set manually by a user.
    Person,
    /// Embedded in the file by the camera.
    Camera,
    /// Read from a Google Takeout JSON file.
    Takeout,
    /// Sent by the uploader in the `taken` metadata field.
    Uploader,
    /// Estimated from the file's modification time before upload.
    FileTime,
    /// Estimated from the upload time.
    UploadTime,
}

impl MediaItem {
    /// Builds the item, or returns `None` if the file is not a picture or video. Blocks.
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
        // Only expose dates to callers who can see the original, since a transform may be meant to hide them.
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
    // A difference too large for a time zone means that the date was corrected in Google Photos.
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

/// Returns the uploaded modification time. The web UI, `althing file put` and rclone send seconds as `mtime`; `althing
/// ingest` sends them as the second word of its stamp.
fn file_time(sent: &BTreeMap<String, String>) -> Option<Moment> {
    let of_ingest = || sent.get("ingest-stamp")?.split(' ').nth(1);
    let seconds = sent.get("mtime").map(String::as_str).or_else(of_ingest)?;
    Moment::of_unix(seconds.split('.').next()?.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn takeout_date_overrides_camera_date_only_if_they_disagree() {
        let source = |takeout: &str| {
            let dates =
                Dates { camera: "2019-07-01T23:30".parse().ok(), takeout: takeout.parse().ok() };
            best(None, dates, &BTreeMap::new()).map(|(source, _)| source)
        };
        assert_eq!(source("2019-07-02T09:30Z"), Some(DateSource::Camera));
        assert_eq!(source("1965-06-01T12:00Z"), Some(DateSource::Takeout));
    }

    #[test]
    fn arbitrary_uploader_metadata_is_tolerated() {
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
