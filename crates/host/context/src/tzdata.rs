//! Time zones from the system's database, for work that decides no outcome. The realm stores a [`crate::zone::Zone`]
//! instead.

use althing_protocol::{Error, Result};
use jiff::tz::{self, TimeZone};
use std::{env, fs};

/// The file that sets the system's zone.
pub(crate) const LOCALTIME: &str = "/etc/localtime";
/// The database answers to these names too, with UTC or a zone that differs between machines.
const PLACEHOLDERS: [&str; 4] = ["Etc/Unknown", "Factory", "localtime", "posixrules"];

/// Finds a zone by its name, in any case.
///
/// # Errors
/// `invalid`, with the package to install.
pub fn named(name: &str) -> Result<TimeZone> {
    let is_placeholder = PLACEHOLDERS.iter().any(|it| it.eq_ignore_ascii_case(name));
    TimeZone::get(name).ok().filter(|_| !is_placeholder).ok_or_else(|| {
        let reason = if tz::db().is_definitively_empty() {
            "this machine has no time zone database; install the package tzdata"
        } else {
            "is not in this machine's time zone database; write it like Europe/Berlin, or update the \
             package tzdata. Old names like US/Pacific may need tzdata-legacy"
        };
        Error::invalid(format!("zone {name:?}: {reason}"))
    })
}

/// Returns the zone set by `TZ`, or else the system's. A machine that sets neither, like a container, uses UTC.
///
/// # Errors
/// `invalid` if the zone is set but cannot be read.
pub fn of_machine() -> Result<TimeZone> {
    if env::var_os("TZ").is_none() && !has_localtime() {
        return Ok(TimeZone::UTC);
    }
    TimeZone::try_system().map_err(|_| {
        Error::invalid(format!(
            "this machine's time zone cannot be read; install the package tzdata, or correct TZ or {LOCALTIME}"
        ))
    })
}

/// A link counts even if tzdata is missing, so that its zone is an error and not UTC.
pub(crate) fn has_localtime() -> bool {
    fs::symlink_metadata(LOCALTIME).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_real_zones_are_found() {
        assert_eq!(named("europe/BERLIN").unwrap().iana_name(), Some("Europe/Berlin"));
        for name in
            ["Berlin", "", "LocalTime", "Factory", "etc/unknown", "zone.tab", "../zoneinfo/UTC"]
        {
            assert!(named(name).unwrap_err().message.contains("tzdata"), "{name}");
        }
    }
}
