//! Parses and formats worker requirements like `gpu=yes`, `cores>=4` and `memory>=8GiB`.

use crate::text::{on_one_line, steers};
use althing_protocol::{Error, Result, check_labels, v1};
use v1::job_requirement::Test;

/// The memory label, whose value is in MiB.
const MEMORY: &str = "memory";
const MIB: u64 = 1 << 20;
const UNITS: [(&str, u64); 7] = [
    ("", MIB),
    ("MiB", MIB),
    ("GiB", 1 << 30),
    ("TiB", 1 << 40),
    ("MB", 1_000_000),
    ("GB", 1_000_000_000),
    ("TB", 1_000_000_000_000),
];

/// Parses `LABEL=VALUE` or `LABEL>=NUMBER`.
///
/// # Errors
/// `invalid` if malformed. The message shows the expected syntax.
pub fn requirement(text: &str) -> Result<v1::JobRequirement> {
    parse(text).map_err(|reason| {
        Error::invalid(format!("requirement {:?}: {reason}", on_one_line(text, 100)))
    })
}

/// Formats a requirement. The inverse of [`requirement`].
pub fn requirement_text(requirement: &v1::JobRequirement) -> String {
    match (requirement.label.as_str(), &requirement.test) {
        (MEMORY, Some(Test::AtLeast(mib))) if mib.is_multiple_of(1_024) => {
            format!("{MEMORY}>={}GiB", mib / 1_024)
        }
        (MEMORY, Some(Test::AtLeast(_))) => format!("{requirement}MiB"),
        _ => requirement.to_string(),
    }
}

/// Rejects a selector that can never match, because its pause or limit would silently have no effect.
pub(super) fn check_selector(selector: &str) -> Result<()> {
    let is_value = |value: &str| !value.is_empty() && value == value.trim();
    match selector.split_once('=') {
        Some((label, value)) if is_label(label) && is_value(value) => Ok(()),
        None if selector == "*" || is_label(selector) => Ok(()),
        _ => Err(Error::invalid(format!(
            "selector {:?}: matches no job; write *, type=NAME, LABEL or LABEL=VALUE",
            on_one_line(selector, 100)
        ))),
    }
}

fn is_label(name: &str) -> bool {
    check_labels(&[v1::Label { name: name.into(), value: String::new() }]).is_ok()
}

fn parse(text: &str) -> Result<v1::JobRequirement, &'static str> {
    const FORM: &str = "expected LABEL=VALUE or LABEL>=NUMBER, like gpu=yes or memory>=8GiB; a label \
                        name may only contain a-z 0-9 - _ .; a shell needs quotes around >=";
    let (left, value) = text.split_once('=').ok_or(FORM)?;
    let label = left.strip_suffix('>').unwrap_or(left).trim();
    let value = value.trim();
    let is_value = !value.is_empty() && !value.starts_with(['=', '<', '>']);
    if !is_label(label) || !is_value || value.contains(steers) {
        return Err(FORM);
    }
    let test = match (label, left.ends_with('>')) {
        _ if value.contains('=') && value.contains([',', ' ']) => {
            return Err("looks like several requirements; give each one separately");
        }
        (MEMORY, false) => {
            return Err("memory takes a minimum, not an exact size; write it like memory>=8GiB");
        }
        (MEMORY, true) => Test::AtLeast(
            mib(value)
                .ok_or("expected a whole number of MiB, GiB, TiB, MB, GB or TB, like 8GiB")?,
        ),
        (_, true) => Test::AtLeast(
            value.parse().map_err(|_| "expected a whole number; only memory takes a unit")?,
        ),
        (_, false) => Test::Equals(value.to_owned()),
    };
    Ok(v1::JobRequirement { label: label.to_owned(), test: Some(test) })
}

/// Parses a size as MiB, rounding up so that a worker never has less than requested.
fn mib(size: &str) -> Option<u64> {
    let digits = size.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = size.split_at(digits);
    let (_, bytes) = UNITS.iter().find(|(name, _)| name.eq_ignore_ascii_case(unit.trim()))?;
    let bytes = number.parse::<u128>().ok()?.checked_mul(u128::from(*bytes))?;
    bytes.div_ceil(MIB.into()).try_into().ok()
}
