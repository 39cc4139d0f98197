//! Decides whether a picture and a video are the halves of a Live Photo.
//!
//! A shared name is not enough, because cameras restart their counters.

use crate::{MediaKind, dates::Dates, media_file::MediaFile};
use althing_capsules::{FileFacts, moves::Kinship};
use althing_models_wire::Moment;
use chrono::TimeDelta;
use std::{collections::HashMap, sync::Arc};

/// Phones record about three seconds around the shot.
const DURATION_MS_MAX: u64 = 6_000;
const APART_SECONDS_MAX: i64 = 5;
/// Every UTC offset is a multiple of this.
const ZONE_STEP_SECONDS: i64 = 15 * 60;
const ZONE_SECONDS_MAX: i64 = 14 * 3_600;

/// What the camera wrote into a file. Corrections and guesses are no evidence.
#[derive(Debug, Default)]
pub(crate) struct Evidence {
    /// False until the present parser has read the file.
    pub(crate) is_read: bool,
    pub(crate) content_id: Option<String>,
    pub(crate) taken: Option<Moment>,
    pub(crate) duration_ms: Option<u64>,
}

impl From<Dates> for Evidence {
    fn from(dates: Dates) -> Self {
        Self {
            is_read: dates.is_current(),
            content_id: dates.capture.content_id,
            taken: dates.capture.taken,
            duration_ms: dates.capture.duration_ms,
        }
    }
}

impl Evidence {
    /// Unreadable dates count as unread, because they must not stop the trash. Blocks.
    fn among(facts: FileFacts) -> Self {
        Dates::among(facts).ok().flatten().unwrap_or_default().into()
    }
}

/// Maps the path of each Live Photo among `files` to its video. A video belongs to the first matching picture only, so
/// `files` must be sorted by path.
pub(crate) fn videos_by_picture(files: &[Arc<MediaFile>]) -> HashMap<&str, &Arc<MediaFile>> {
    let of_kind = |kind| files.iter().filter(move |file| file.kind == kind);
    let mut unpaired: HashMap<&str, Vec<_>> = HashMap::new();
    for video in of_kind(MediaKind::Video) {
        if let Some(stem) = stem(&video.path) {
            unpaired.entry(stem).or_default().push(video);
        }
    }
    let pairs = of_kind(MediaKind::Picture).filter_map(|picture| {
        let videos = unpaired.get_mut(stem(&picture.path)?)?;
        let at = videos.iter().position(|video| is_pair(&picture.evidence, &video.evidence))?;
        Some((&*picture.path, videos.remove(at)))
    });
    pairs.collect()
}

/// Returns `path` without its extension, if that is one of a picture or video.
pub(crate) fn stem(path: &str) -> Option<&str> {
    MediaKind::of_name(path)?;
    Some(path.rsplit_once('.')?.0)
}

/// Whether, going by their kinds alone, `namesake` could have to be hidden with `photo`.
pub(crate) fn may_follow(photo: &str, namesake: &str) -> bool {
    matches!(
        MediaKind::of_name(photo).zip(MediaKind::of_name(namesake)),
        Some(
            (MediaKind::Picture, MediaKind::Raw | MediaKind::Video)
                | (MediaKind::Raw, MediaKind::Picture)
        )
    )
}

/// Whether two files of the same name are the raw file and the picture of one shot.
pub(crate) fn are_raw_twins(one: &MediaFile, other: &MediaFile) -> bool {
    [one.kind, other.kind].contains(&MediaKind::Raw)
        && stem(&one.path) == stem(&other.path)
        && belongs_to_shot(one, other)
}

/// Whether `other` is the raw twin or the Live Photo video of `photo`, if they ever had the same name.
pub(crate) fn belongs_to_shot(photo: &MediaFile, other: &MediaFile) -> bool {
    is_part(photo.kind, &photo.evidence, other.kind, &other.evidence)
}

fn is_part(photo_kind: MediaKind, photo: &Evidence, kind: MediaKind, other: &Evidence) -> bool {
    match (photo_kind, kind) {
        (MediaKind::Picture, MediaKind::Video) => is_pair(photo, other),
        (MediaKind::Picture, MediaKind::Raw) | (MediaKind::Raw, MediaKind::Picture) => {
            photo.taken.zip(other.taken).is_some_and(|(one, other)| coincide(one, other))
        }
        _ => false,
    }
}

/// Whether `namesake` is or may be the raw twin or the Live Photo video of `photo`, going by the stored dates. Blocks.
pub(crate) fn kinship(photo: FileFacts, namesake: FileFacts) -> Option<Kinship> {
    if stem(photo.path) != stem(namesake.path) || !may_follow(photo.path, namesake.path) {
        return None;
    }
    let (photo_kind, kind) =
        MediaKind::of_name(photo.path).zip(MediaKind::of_name(namesake.path))?;
    let [photo, namesake] = [photo, namesake].map(Evidence::among);
    if is_part(photo_kind, &photo, kind, &namesake) {
        return Some(Kinship::Proven);
    }
    (!photo.is_read || !namesake.is_read).then_some(Kinship::Unchecked)
}

/// Whether the stored dates show that two files are of different shots. Blocks.
pub(crate) fn are_different_shots(one: FileFacts, other: FileFacts) -> bool {
    let [one, other] = [one, other].map(Evidence::among);
    match one.content_id.zip(other.content_id) {
        Some((one, other)) => one != other,
        None => one.taken.zip(other.taken).is_some_and(|(one, other)| !coincide(one, other)),
    }
}

/// Returns what the names of files that [`may_be_same_shot`] have in common.
pub(crate) fn similar_name(path: &str) -> Option<String> {
    let (_, name) = stem(path)?.rsplit_once('/')?;
    Some(without_number(name).to_lowercase())
}

/// Whether `other`, which has the same [`similar_name`], may show the same shot as `photo`, although its folder, its
/// name or its kind keeps it from being hidden along.
pub(crate) fn may_be_same_shot(photo: &MediaFile, other: &MediaFile) -> bool {
    let place = |path| stem(path)?.rsplit_once('/');
    let places = place(&photo.path).zip(place(&other.path));
    let Some(((folder, name), (other_folder, other_name))) = places else { return false };
    match may_follow(&photo.path, &other.path) {
        true if folder == other_folder => name != other_name,
        true => belongs_to_shot(photo, other),
        false => may_be_variant(photo, other),
    }
}

/// Whether `other`, which has the same [`similar_name`], may be an edit or another upload of `file`.
pub(crate) fn may_be_variant(file: &MediaFile, other: &MediaFile) -> bool {
    let times = file.evidence.taken.zip(other.evidence.taken);
    (file.kind == other.kind && times.is_some_and(|(one, two)| coincide_in_some_zone(one, two)))
        || file.path.eq_ignore_ascii_case(&other.path)
}

/// Whether one name is the other with an ending, as in `a.jpg` and `a-edit.jpg`. The frames of a burst are not.
pub(crate) fn extends_name(one: &MediaFile, other: &MediaFile) -> bool {
    let names = similar_name(&one.path).zip(similar_name(&other.path));
    names.is_some_and(|(one, other)| {
        let ending = one.strip_prefix(&other).or_else(|| other.strip_prefix(&one));
        ending.is_some_and(|it| it.starts_with(|first: char| !first.is_alphanumeric()))
    })
}

/// Strips the ` (2)` that a file gets if its name is taken.
fn without_number(stem: &str) -> &str {
    let split = stem.strip_suffix(')').and_then(|it| it.rsplit_once(" ("));
    split.filter(|(_, number)| number.parse::<u32>().is_ok()).map_or(stem, |(name, _)| name)
}

fn is_pair(picture: &Evidence, video: &Evidence) -> bool {
    if let (Some(one), Some(other)) = (&picture.content_id, &video.content_id) {
        return one == other;
    }
    // Fragmented videos declare a duration of zero, however long they are.
    let is_short = video.duration_ms.is_some_and(|ms| (1..=DURATION_MS_MAX).contains(&ms));
    is_short && picture.taken.zip(video.taken).is_some_and(|(one, other)| coincide(one, other))
}

fn coincide(one: Moment, other: Moment) -> bool {
    match (one, other) {
        (Moment::Local(_), Moment::Local(_)) | (Moment::Utc(_), Moment::Utc(_)) => {
            seconds_apart(one, other) <= APART_SECONDS_MAX
        }
        // Pictures usually have local time and videos UTC.
        _ => coincide_in_some_zone(one, other),
    }
}

/// Whether two times differ only by an unknown UTC offset.
fn coincide_in_some_zone(one: Moment, other: Moment) -> bool {
    let apart = seconds_apart(one, other);
    let offset = (apart + APART_SECONDS_MAX) / ZONE_STEP_SECONDS * ZONE_STEP_SECONDS;
    offset <= ZONE_SECONDS_MAX && (apart - offset).abs() <= APART_SECONDS_MAX
}

fn seconds_apart(one: Moment, other: Moment) -> i64 {
    let clock = |moment: Moment| moment.on_clock(TimeDelta::zero());
    (clock(one) - clock(other)).num_seconds().abs()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shot(taken: &str, duration_ms: Option<u64>) -> Evidence {
        Evidence { is_read: true, content_id: None, taken: taken.parse().ok(), duration_ms }
    }

    #[test]
    fn video_must_be_short_and_from_the_same_moment() {
        let picture = shot("2019-07-04T12:00:00", None);
        for (taken, duration_ms, expected) in [
            ("2019-07-04T11:59:58", Some(3_000), true),
            ("2019-07-04T10:00:02Z", Some(3_000), true),
            ("2019-07-04T06:14:58Z", Some(3_000), true),
            ("2019-07-04T10:00:00", Some(3_000), false),
            ("2019-07-04T10:01:00Z", Some(3_000), false),
            ("2008-07-04T12:00:00Z", Some(3_000), false),
            ("2019-07-04T12:00:00", Some(60_000), false),
            ("2019-07-04T12:00:00", Some(0), false),
            ("2019-07-04T12:00:00", None, false),
            ("undated", Some(3_000), false),
        ] {
            let video = shot(taken, duration_ms);
            assert_eq!(is_pair(&picture, &video), expected, "{video:?}");
        }
        assert!(!is_pair(&Evidence::default(), &shot("undated", Some(3_000))));
    }

    #[test]
    fn content_identifiers_override_times() {
        let with_id =
            |id: &str, taken| Evidence { content_id: Some(id.into()), ..shot(taken, Some(3_000)) };
        assert!(is_pair(&with_id("A", "2019-07-04"), &with_id("A", "undated")));
        assert!(!is_pair(&with_id("A", "2019-07-04"), &with_id("B", "2019-07-04")));
    }
}
