//! A picture or video and its most reliable known date.

use crate::{
    MediaKind,
    dates::{Dates, date_in_name},
};
use althing_capsules::{Capsule, Found, path};
use althing_models_wire::Moment;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::View;
use chrono::{DateTime, TimeDelta, Timelike, Utc};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The metadata field in which an uploader may send the capture date.
const TAKEN: &str = "taken";
const NOON_SECONDS: u32 = 12 * 60 * 60;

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
    /// A more exact source than `taken_from`, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_detail: Option<DateDetail>,
    /// Whether the time of day in `taken` is only a guess or a placeholder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub day_only: bool,
    /// The camera's make and model.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub camera: Option<String>,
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
    /// Estimated from the file's name, or its modification time before upload.
    FileTime,
    /// Estimated from the upload time.
    UploadTime,
}

/// A refinement of a date's source.
// These are not variants of `DateSource`, because clients reject variants that they do not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DateDetail {
    /// With `person`: read from an XMP file beside the picture.
    Xmp,
    /// With `file-time`: estimated from the file's name.
    Name,
}

impl MediaItem {
    /// Builds the item, or returns `None` if the file is not a picture or video. Blocks.
    pub(crate) fn of(view: &View, context: &Context, found: &Found) -> Result<Option<Self>> {
        let capsule = found.show(context);
        let Some(kind) = MediaKind::of(&capsule.path, &capsule.content_type) else {
            return Ok(None);
        };
        let corrected = found.corrected_date(view)?.and_then(|date| date.parse().ok());
        let dates = Dates::get(view, found)?;
        let pending = dates.is_none() && corrected.is_none();
        // Only expose dates to callers who can see the original, since a transform may be meant to hide them.
        let sees_original = capsule.transforms.is_empty() || capsule.hash.is_some();
        let dates = dates.filter(|_| sees_original).unwrap_or_default();
        let taken = Taken::known(corrected, &dates, &capsule.metadata)
            .unwrap_or_else(|| Taken::guessed(&capsule));
        Ok(Some(Self {
            capsule,
            kind,
            taken: taken.moment,
            taken_from: taken.source,
            taken_detail: taken.detail,
            day_only: taken.is_day_only(),
            camera: dates.capture.camera_name,
            pending,
        }))
    }
}

/// A date and its source.
struct Taken {
    moment: Moment,
    source: DateSource,
    detail: Option<DateDetail>,
}

impl Taken {
    fn known(
        corrected: Option<Moment>,
        dates: &Dates,
        sent: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let clock = |moment: Moment| moment.on_clock(TimeDelta::zero());
        // A difference too large for a time zone means that the date was corrected in Google Photos.
        let camera = dates.capture.taken.filter(|camera| {
            dates.takeout.is_none_or(|it| (clock(it) - clock(*camera)).abs() < TimeDelta::days(1))
        });
        // Most XMP files only repeat the camera's date.
        let xmp = dates.xmp.filter(|xmp| Some(clock(*xmp)) != camera.map(clock));
        let candidates = [
            (corrected, DateSource::Person, None),
            (xmp, DateSource::Person, Some(DateDetail::Xmp)),
            (camera, DateSource::Camera, None),
            (dates.takeout, DateSource::Takeout, None),
            (sent.get(TAKEN).and_then(|text| text.parse().ok()), DateSource::Uploader, None),
        ];
        candidates
            .into_iter()
            .find_map(|(moment, source, detail)| Some(Self { moment: moment?, source, detail }))
    }

    /// A day without a time is stored as its noon, which a camera's clock can also show.
    fn is_day_only(&self) -> bool {
        match self.source {
            DateSource::Camera | DateSource::Takeout => false,
            DateSource::FileTime | DateSource::UploadTime => true,
            DateSource::Person | DateSource::Uploader => {
                matches!(self.moment, Moment::Local(time) if time.num_seconds_from_midnight() == NOON_SECONDS)
            }
        }
    }

    fn guessed(file: &Capsule) -> Self {
        let uploaded = DateTime::from_timestamp_micros(file.modified_us as i64).unwrap_or_default();
        // Allow one day for time zones.
        let latest = uploaded.date_naive() + TimeDelta::days(1);
        if let Some(moment) = date_in_name(path::name(&file.path), latest) {
            Self { moment, source: DateSource::FileTime, detail: Some(DateDetail::Name) }
        } else if let Some(time) = file_time(&file.metadata) {
            Self { moment: Moment::Utc(time), source: DateSource::FileTime, detail: None }
        } else {
            Self { moment: Moment::Utc(uploaded), source: DateSource::UploadTime, detail: None }
        }
    }
}

/// Returns the modification time in a file's metadata, if a picture may be from then.
fn file_time(sent: &BTreeMap<String, String>) -> Option<DateTime<Utc>> {
    let time = DateTime::from_timestamp(althing_capsules::FileTime::of(sent)?.seconds(), 0)?;
    Moment::Utc(time).plausible().map(|_| time)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source_beside_camera(mut dates: Dates) -> DateSource {
        dates.capture.taken = "2019-07-01T23:30".parse().ok();
        Taken::known(None, &dates, &BTreeMap::new()).unwrap().source
    }

    #[test]
    fn takeout_date_overrides_camera_date_only_if_they_disagree() {
        let source = |date: &str| {
            source_beside_camera(Dates { takeout: date.parse().ok(), ..Dates::default() })
        };
        assert_eq!(source("2019-07-02T09:30Z"), DateSource::Camera);
        assert_eq!(source("1965-06-01T12:00Z"), DateSource::Takeout);
    }

    #[test]
    fn xmp_date_is_a_correction_only_if_it_differs_from_the_camera() {
        let source =
            |date: &str| source_beside_camera(Dates { xmp: date.parse().ok(), ..Dates::default() });
        assert_eq!(source("2019-07-01T23:30"), DateSource::Camera);
        assert_eq!(source("2019-07-01T22:30"), DateSource::Person);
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
            let sent = [(name.into(), value.into())].into();
            let known = Taken::known(None, &Dates::default(), &sent).map(|taken| taken.moment);
            let found = known.or(file_time(&sent).map(Moment::Utc));
            assert_eq!(found.map(String::from).as_deref(), expected, "{value}");
        }
    }
}
