//! From the name of a time zone to its POSIX rule. The realm keeps the rule, because the tables of two
//! machines may differ. The rule is the last line of the zone's TZif file.

use althing_protocol::{Error, Result, file_error};
use std::{
    env, fs,
    io::Read as _,
    path::{Path, PathBuf},
};

const TABLES: &str = "/usr/share/zoneinfo";
const LOCAL: &str = "/etc/localtime";
const FILE_BYTES_MAX: u64 = 1 << 20;
const HEADER_BYTES: usize = 44;
const REMEDY: &str =
    "give --zone a name like Europe/Berlin, or a POSIX rule like CET-1CEST,M3.5.0,M10.5.0/3";

/// A time zone.
#[derive(Debug, PartialEq, Eq)]
pub struct Zone {
    /// Like `CET-1CEST,M3.5.0,M10.5.0/3`.
    pub rule: String,
    /// Like `Europe/Berlin`.
    pub name: Option<String>,
    /// Whether the zone plans changes that the rule lacks, as Morocco does for Ramadan.
    pub is_irregular: bool,
}

impl Zone {
    /// The zone that `TZ` names, else the zone of the system.
    pub fn of_machine() -> Result<Self> {
        match env::var("TZ") {
            Ok(text) if text.is_empty() => Self::find("UTC"),
            Ok(text) => Self::find(text.trim_start_matches(':')),
            Err(_) if Path::new(LOCAL).exists() => Self::find(LOCAL),
            Err(_) => Self::find("UTC"),
        }
    }

    /// The zone that a person has named.
    pub fn of_flag(text: &str) -> Result<Self> {
        let upper = text.to_ascii_uppercase();
        if ["UTC+", "UTC-", "GMT+", "GMT-"].iter().any(|start| upper.starts_with(start)) {
            return Err(Error::invalid(format!(
                "zone {text:?}: is ambiguous, because POSIX reverses the sign of the offset; {REMEDY}"
            )));
        }
        Self::find(text)
    }

    /// The zone that a client has named. A client must not choose a file of the node.
    pub fn of_caller(text: &str) -> Result<Self> {
        if text.starts_with('/') || text.contains("..") {
            return Err(Error::invalid(format!("zone {text:?}: is a path; {REMEDY}")));
        }
        Self::of_flag(text)
    }

    /// `text` is a name, the absolute path of a file, or a rule. The realm checks a rule.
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
        // A rule has its offset before any slash.
        if text.chars().take_while(|c| *c != '/').any(|c| c.is_ascii_digit()) {
            return Ok(Self { rule: text.into(), name: None, is_irregular: false });
        }
        Err(Error::not_found(format!(
            "zone {text:?}: is not in {}, the folder of the package tzdata; {REMEDY}",
            tables.display()
        )))
    }

    /// A file has a block with times of 4 bytes, a block with times of 8 bytes, and the rule.
    fn decode(file: &[u8]) -> Option<Self> {
        let (_, rest) = block(file, 4)?;
        let (changes, footer) = block(rest, 8)?;
        let rule = str::from_utf8(footer).ok()?.strip_prefix('\n')?.strip_suffix('\n')?;
        // For old readers, a file may list the changes of its rule until 2038, but no later ones.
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

/// The times at which the clock changes, and the bytes after the block.
fn block(bytes: &[u8], time_bytes: usize) -> Option<(&[u8], &[u8])> {
    let (header, body) =
        bytes.split_at_checked(HEADER_BYTES).filter(|_| bytes.starts_with(b"TZif"))?;
    // The header ends with six counts: two kinds of flags, leap seconds, changes, types, letters.
    let counts = header[20..].as_chunks().0.iter().map(|count| u32::from_be_bytes(*count) as usize);
    let item_bytes = [1, 1, time_bytes + 4, time_bytes + 1, 6, 1];
    let mut sizes = counts.clone().zip(item_bytes).map(|(count, bytes)| count.checked_mul(bytes));
    let rest = body.get(sizes.try_fold(0_usize, |sum, size| sum.checked_add(size?))?..)?;
    Some((body.get(..counts.clone().nth(3)? * time_bytes)?, rest))
}

/// `/etc/localtime` is usually a link into the tables.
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
        fn only_a_complete_file_decodes_to_a_rule(
            changes: Vec<i64>, rule in "[!-~]{1,40}", at: prop::sample::Index, byte: u8,
        ) {
            let mut bytes = file(&changes, &rule);
            prop_assert_eq!(Zone::decode(&bytes).map(|zone| zone.rule), Some(rule));
            prop_assert_eq!(Zone::decode(&bytes[..at.index(bytes.len())]), None);
            // Damage to a count must not panic.
            bytes[at.index(HEADER_BYTES)] = byte;
            Zone::decode(&bytes);
        }
    }
}
