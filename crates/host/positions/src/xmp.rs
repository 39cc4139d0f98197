//! Overwrites XMP location elements and attributes with spaces, keeping the XML well-formed.

use crate::{
    Obstacle, Result,
    blanks::overlap,
    scan::{METADATA_BYTES_MAX, Scan, span},
    signs::{self, names_position},
    text,
};
use memchr::{memchr, memmem};
use std::ops::Range;

/// Google's portraits carry their original here, in base64 and with its own Exif.
const ORIGINAL_PICTURE: &[u8] = b"GImage:Data";
const USUAL_BYTES_MAX: u64 = 64 << 10;

pub(crate) fn blank(scan: &mut Scan, range: Range<u64>) -> Result {
    let xml = scan.read(range.clone())?;
    // Old editors wrote UTF-16.
    if signs::contains(&xml, b"r\0d\0f\0") && next_position(&text::narrow(&xml), 0)?.is_some() {
        return Err(Obstacle::UnknownFormat);
    }
    let mut at = 0;
    while let Some(Range { start, end }) = next_position(&xml, at)? {
        scan.blanks.fill(range.start + start as u64..range.start + end as u64, b' ')?;
        at = end;
    }
    scan.mark_parsed(range);
    Ok(())
}

/// Blanks XMP of unknown length by searching for its closing tag.
pub(crate) fn blank_to_closing_tag(scan: &mut Scan, range: Range<u64>) -> Result {
    let mut xml = Vec::new();
    for bytes in [USUAL_BYTES_MAX, METADATA_BYTES_MAX] {
        xml = scan.read(overlap(&span(range.start, bytes), &range))?;
        if let Some(end) = memmem::find(&xml, b"</rdf:RDF") {
            return blank(scan, span(range.start, end as u64));
        }
    }
    if signs::has_position(&xml) { Err(Obstacle::Damaged) } else { Ok(()) }
}

fn next_position(xml: &[u8], mut at: usize) -> Result<Option<Range<usize>>> {
    while at < xml.len() {
        let word = at..at + xml[at..].iter().take_while(|byte| is_in_name(**byte)).count();
        at = word.end + 1;
        if let Some(position) = position_at(xml, word)? {
            return Ok(Some(position));
        }
    }
    Ok(None)
}

fn is_in_name(byte: u8) -> bool {
    matches!(byte, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b':' | b'-' | b'_' | b'.')
}

/// Returns the range of the element or attribute whose name is at `word`, if it holds location data.
fn position_at(xml: &[u8], word: Range<usize>) -> Result<Option<Range<usize>>> {
    let name = &xml[word.clone()];
    if name.is_empty() || name.starts_with(b"xmlns:") {
        return Ok(None);
    }
    let is_position = || names_position(name) || name == ORIGINAL_PICTURE;
    let rest = xml[word.end..].trim_ascii_start();
    if xml[..word.start].ends_with(b"<") && is_position() {
        let after = after_element(rest, name).ok_or(Obstacle::Damaged)?;
        return Ok(Some(word.start - 1..xml.len() - after.len()));
    }
    if let Some(value) = rest.strip_prefix(b"=")
        && let [quote @ (b'"' | b'\''), value @ ..] = value.trim_ascii_start()
        && name.contains(&b':')
        && is_position()
    {
        let after = after_byte(value, *quote).ok_or(Obstacle::Damaged)?;
        return Ok(Some(word.start..xml.len() - after.len()));
    }
    Ok(None)
}

/// The text after the element `name`. `rest` begins inside its opening tag.
fn after_element<'a>(mut rest: &'a [u8], name: &[u8]) -> Option<&'a [u8]> {
    loop {
        rest = match rest {
            [] => return None,
            [b'/', b'>', after @ ..] => return Some(after),
            [b'>', ..] => break,
            [quote @ (b'"' | b'\''), value @ ..] => after_byte(value, *quote)?,
            [_, after @ ..] => after,
        };
    }
    let closing = [b"</", name].concat();
    memmem::find_iter(rest, &closing)
        .find_map(|at| rest[at + closing.len()..].trim_ascii_start().strip_prefix(b">"))
}

fn after_byte(text: &[u8], byte: u8) -> Option<&[u8]> {
    Some(&text[memchr(byte, text)? + 1..])
}
