//! The description of a contract, read from its component without running it.

use althing_protocol::{DESCRIPTION_SECTION, limits::DESCRIPTION_BYTES_MAX};
use wasmparser::{BinaryReader, Parser};

/// Bytes of a component before its first section.
const HEADER_BYTES: usize = 8;
/// The identifier of custom sections.
const CUSTOM: u8 = 0;
/// Maximum number of sections to search. Python's runtime has a few hundred.
const SECTIONS_MAX: usize = 65_536;

/// Extracts the JSON description that the SDK embedded in a component. Returns `None` if it is missing or too long.
///
/// Only top-level sections are searched.
pub fn description(bytes: &[u8]) -> Option<&str> {
    if !Parser::is_component(bytes) {
        return None;
    }
    let mut sections = BinaryReader::new(bytes.get(HEADER_BYTES..)?, HEADER_BYTES);
    for _ in 0..SECTIONS_MAX {
        let id = sections.read_u8().ok()?;
        let size = sections.read_var_u32().ok()? as usize;
        let mut section = BinaryReader::new(sections.read_bytes(size).ok()?, 0);
        if id == CUSTOM && section.read_string().is_ok_and(|name| name == DESCRIPTION_SECTION) {
            let json = section.read_bytes(section.bytes_remaining()).ok()?;
            return std::str::from_utf8(json).ok().filter(|_| json.len() <= DESCRIPTION_BYTES_MAX);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn component(name: &str, json: &str) -> Vec<u8> {
        let text = format!(
            r#"(component (core module (@custom "{name}" "inner") (func)) (@custom "z" "z")
              (@custom "{name}" "{json}"))"#
        );
        wat::parse_str(text).unwrap()
    }

    #[test]
    fn description_is_read_from_the_top_level_section() {
        assert_eq!(description(&component(DESCRIPTION_SECTION, "{}")), Some("{}"));
        assert_eq!(description(&component("althing:other", "{}")), None);
        assert_eq!(description(&component(DESCRIPTION_SECTION, "\\ff")), None, "no text");
    }

    #[test]
    fn oversized_description_is_ignored() {
        let json = " ".repeat(DESCRIPTION_BYTES_MAX);
        assert_eq!(description(&component(DESCRIPTION_SECTION, &json)), Some(json.as_str()));
        assert_eq!(description(&component(DESCRIPTION_SECTION, &format!("{json} "))), None);
    }

    #[test]
    fn invalid_bytes_have_no_description() {
        let whole = component(DESCRIPTION_SECTION, "{}");
        for len in 0..whole.len() {
            assert_eq!(description(&whole[..len]), None, "{len} bytes");
        }
        assert_eq!(description(&wat::parse_str("(module)").unwrap()), None);
        let endless = [&whole[..HEADER_BYTES], &[CUSTOM, 0xff, 0xff, 0xff, 0xff, 0x0f]].concat();
        assert_eq!(description(&endless), None);
        let mut many = whole[..HEADER_BYTES].to_vec();
        (0..SECTIONS_MAX).for_each(|_| many.extend([CUSTOM, 1, 0]));
        many.extend(&whole[HEADER_BYTES..]);
        assert_eq!(description(&many), None);
    }
}
