//! Resolves a time zone name to its POSIX TZ rule, the last line of its TZif file. The realm stores the rule because
//! tzdata may differ between machines.

use crate::tzdata::{LOCALTIME, has_localtime};
use althing_protocol::{Error, Result, file_error};
use std::{
    env, fs,
    io::Read as _,
    path::{Path, PathBuf},
};

const TABLES: &str = "/usr/share/zoneinfo";
const FILE_BYTES_MAX: u64 = 1 << 20;
const HEADER_BYTES: usize = 44;
const REMEDY: &str =
    "give --zone a name like Europe/Berlin, or a POSIX rule like CET-1CEST,M3.5.0,M10.5.0/3";

/// A time zone.
#[derive(Debug, PartialEq, Eq)]
pub struct Zone {
    /// The POSIX TZ rule, such as `CET-1CEST,M3.5.0,M10.5.0/3`.
    pub rule: String,
    /// The IANA name, such as `Europe/Berlin`.
    pub name: Option<String>,
    /// Whether the zone has future transitions that the rule cannot express, such as Morocco's for Ramadan.
    pub is_irregular: bool,
}

impl Zone {
    /// Returns the zone set by `TZ`, or else the system zone.
    pub fn of_machine() -> Result<Self> {
        match env::var("TZ") {
            Ok(text) if text.is_empty() => Self::find("UTC"),
            Ok(text) => Self::find(text.trim_start_matches(':')),
            Err(_) if has_localtime() => Self::find(LOCALTIME),
            Err(_) => Self::find("UTC"),
        }
    }

    /// Resolves a zone given on the command line.
    pub fn of_flag(text: &str) -> Result<Self> {
        let upper = text.to_ascii_uppercase();
        if ["UTC+", "UTC-", "GMT+", "GMT-"].iter().any(|start| upper.starts_with(start)) {
            return Err(Error::invalid(format!(
                "zone {text:?}: is ambiguous, because POSIX reverses the sign of the offset; {REMEDY}"
            )));
        }
        Self::find(text)
    }

    /// Resolves a zone sent by a client. Rejects paths, so that clients cannot make the node read arbitrary files.
    pub fn of_caller(text: &str) -> Result<Self> {
        if text.starts_with('/') || text.contains("..") {
            return Err(Error::invalid(format!("zone {text:?}: is a path; {REMEDY}")));
        }
        Self::of_flag(text)
    }

    /// Resolves a zone name, absolute file path or POSIX rule. Rules are validated later by the realm.
    fn find(text: &str) -> Result<Self> {
        if text.eq_ignore_ascii_case("UTC") {
            return Ok(Self { rule: "UTC0".into(), name: Some("UTC".into()), is_irregular: false });
        }
        let tables = env::var_os("TZDIR").map_or_else(|| TABLES.into(), PathBuf::from);
        let spelt = spelling(&tables, text).unwrap_or_else(|| text.into());
        let file = tables.join(&spelt);
        if file.is_file() {
            let mut bytes = Vec::new();
            fs::File::open(&file)
                .and_then(|it| it.take(FILE_BYTES_MAX).read_to_end(&mut bytes))
                .map_err(|error| file_error(&file, &error))?;
            let zone = Self::decode(&bytes).ok_or_else(|| {
                Error::invalid(format!("{}: contains no time zone rule; {REMEDY}", file.display()))
            })?;
            let name = if text.starts_with('/') { name_of(&file) } else { Some(spelt) };
            return Ok(Self { name, ..zone });
        }
        // A digit before the first slash indicates a POSIX rule's UTC offset.
        if text.chars().take_while(|c| *c != '/').any(|c| c.is_ascii_digit()) {
            return Ok(Self { rule: text.into(), name: None, is_irregular: false });
        }
        Err(Error::not_found(format!(
            "zone {text:?}: is not in {}, the folder of the package tzdata; {REMEDY}",
            tables.display()
        )))
    }

    /// Parses a TZif file: a 32-bit data block, a 64-bit data block, and the rule.
    fn decode(file: &[u8]) -> Option<Self> {
        let (_, rest) = block(file, 4)?;
        let (changes, footer) = block(rest, 8)?;
        let rule = str::from_utf8(footer).ok()?.strip_prefix('\n')?.strip_suffix('\n')?;
        // Regular transitions may be listed up to 2038 for legacy readers, so any later one is irregular.
        let last = changes.last_chunk().map(|time| i64::from_be_bytes(*time));
        let is_irregular = last.is_some_and(|time| time > i32::MAX.into());
        (!rule.is_empty()).then(|| Self { rule: rule.into(), name: None, is_irregular })
    }
}

/// The name of a zone, capitalized as in the time zone database.
fn spelling(tables: &Path, name: &str) -> Option<String> {
    let path = name.split('/').try_fold(PathBuf::new(), |above, part| {
        let mut entries = fs::read_dir(tables.join(&above)).ok()?.flatten();
        let entry = entries.find(|entry| entry.file_name().eq_ignore_ascii_case(part))?;
        Some(above.join(entry.file_name()))
    })?;
    path.to_str().map(Into::into)
}

/// Parses a TZif data block. Returns its transition times and the remaining input.
fn block(bytes: &[u8], time_bytes: usize) -> Option<(&[u8], &[u8])> {
    let (header, body) =
        bytes.split_at_checked(HEADER_BYTES).filter(|_| bytes.starts_with(b"TZif"))?;
    // The header ends with six counts: two kinds of indicators, leap seconds, transitions, time types and abbreviation
    // bytes.
    let counts = header[20..].as_chunks().0.iter().map(|count| u32::from_be_bytes(*count) as usize);
    let item_bytes = [1, 1, time_bytes + 4, time_bytes + 1, 6, 1];
    let mut sizes = counts.clone().zip(item_bytes).map(|(count, bytes)| count.checked_mul(bytes));
    let rest = body.get(sizes.try_fold(0_usize, |sum, size| sum.checked_add(size?))?..)?;
    Some((body.get(..counts.clone().nth(3)? * time_bytes)?, rest))
}

/// Derives the zone name from a path, following symlinks such as `/etc/localtime`.
fn name_of(file: &Path) -> Option<String> {
    let target = fs::read_link(file).unwrap_or_else(|_| file.into());
    Some(target.to_str()?.rsplit_once("zoneinfo/")?.1.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{prelude::*, test_runner::RngSeed};

    fn file(changes: &[i64], rule: &str) -> Vec<u8> {
        let mut bytes = Vec::new();
        for time_bytes in [4, 8] {
            bytes.extend(b"TZif2".iter().chain(&[0; 15]));
            bytes.extend([0, 0, 0, changes.len() as u32, 1, 4].map(u32::to_be_bytes).concat());
            changes.iter().for_each(|time| bytes.extend(&time.to_be_bytes()[8 - time_bytes..]));
            bytes.extend(vec![0; changes.len() + 6 + 4]);
        }
        [bytes, format!("\n{rule}\n").into()].concat()
    }

    #[test]
    fn transitions_after_2038_mark_a_zone_irregular() {
        let is_irregular =
            |time| Zone::decode(&file(&[0, time], "X0")).map(|zone| zone.is_irregular);
        assert_eq!([(1 << 31) - 1, 1 << 31].map(is_irregular), [Some(false), Some(true)]);
        assert_eq!(Zone::decode(&file(&[0], "")), None);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn truncated_tzif_file_is_rejected(
            changes: Vec<i64>, rule in "[!-~]{1,40}", at: prop::sample::Index, byte: u8,
        ) {
            let mut bytes = file(&changes, &rule);
            prop_assert_eq!(Zone::decode(&bytes).map(|zone| zone.rule), Some(rule));
            prop_assert_eq!(Zone::decode(&bytes[..at.index(bytes.len())]), None);
            // A corrupt header count must not cause a panic.
            bytes[at.index(HEADER_BYTES)] = byte;
            Zone::decode(&bytes);
        }
    }
}
