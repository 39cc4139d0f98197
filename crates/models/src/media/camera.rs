//! Reads the capture date from picture and video metadata.

use althing_models_wire::{DateSearch, Excerpt, Moment};
use nom_exif::{Exif, ExifDateTime, ExifTag, MediaKind, MediaParser, MediaSource, TrackInfoTag};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};

pub(crate) fn camera_date(excerpt: &Excerpt) -> DateSearch {
    let mut reader = Reader { excerpt, position: 0, gap: None };
    let date = read_date(&mut reader);
    match (date, reader.gap) {
        (Some(date), _) => DateSearch::Found(date),
        (None, Some(offset)) => DateSearch::Needs { offset },
        (None, None) => DateSearch::Absent,
    }
}

fn read_date(file: impl Read + Seek) -> Option<Moment> {
    let source = MediaSource::seekable(file).ok()?;
    let mut parser = MediaParser::new();
    match source.kind() {
        MediaKind::Image => {
            let exif = Exif::from(parser.parse_exif(source).ok()?);
            [ExifTag::DateTimeOriginal, ExifTag::CreateDate].into_iter().find_map(|tag| {
                Moment::Local(exif.get(tag)?.as_datetime()?.into_naive()).plausible()
            })
        }
        MediaKind::Track => {
            let track = parser.parse_track(source).ok()?;
            let moment = match track.get(TrackInfoTag::CreateDate)?.as_datetime()? {
                // Containers store UTC. Only Apple's own field includes the time zone.
                ExifDateTime::Aware(time) if time.offset().local_minus_utc() == 0 => {
                    Moment::Utc(time.to_utc())
                }
                local => Moment::Local(local.into_naive()),
            };
            moment.plausible()
        }
    }
}

/// Reads an excerpt as if it were the whole file.
struct Reader<'a> {
    excerpt: &'a Excerpt,
    position: u64,
    /// The first requested offset that is missing from the excerpt.
    gap: Option<u64>,
}

impl Read for Reader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.excerpt.file_size() {
            return Ok(0);
        }
        let Some(mut part) = self.excerpt.at(self.position) else {
            self.gap.get_or_insert(self.position);
            return Err(ErrorKind::NotFound.into());
        };
        let count = part.read(buffer)?;
        self.position += count as u64;
        Ok(count)
    }
}

impl Seek for Reader<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(offset) => Some(offset),
            SeekFrom::End(distance) => self.excerpt.file_size().checked_add_signed(distance),
            SeekFrom::Current(distance) => self.position.checked_add_signed(distance),
        };
        self.position = position.ok_or(ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
