//! Extracts XML attachments from a PDF.

use althing_models_wire::{
    OcrAttachment,
    limits::{ATTACHMENTS_BYTES_MAX, ATTACHMENTS_MAX},
};
use althing_protocol::{Error, Result};
use hayro::hayro_syntax::{
    Pdf,
    object::{self, Array, Dict, Object, Stream},
};
use std::collections::HashSet;

pub(crate) fn attachments(pdf: &Pdf) -> Result<Vec<OcrAttachment>> {
    let mut found = Vec::new();
    let mut seen = HashSet::new();
    let mut size = 0;
    for (name, stream) in specifications(pdf).iter().filter_map(xml_file) {
        if !seen.insert(stream.obj_id()) {
            continue;
        }
        let bytes = stream.decoded().map_err(|_| {
            Error::invalid(format!("the attachment {name:?} is damaged; export the PDF again"))
        })?;
        size += bytes.len();
        if found.len() == ATTACHMENTS_MAX || size > ATTACHMENTS_BYTES_MAX {
            return Err(Error::invalid(format!(
                "embeds more than {ATTACHMENTS_MAX} XML files or {} MiB of XML; print the pages \
                 to a new PDF",
                ATTACHMENTS_BYTES_MAX >> 20
            )));
        }
        found.push(OcrAttachment { name, text: decode(&bytes) });
    }
    Ok(found)
}

/// Collects the file specifications from the catalog's `AF` array and `EmbeddedFiles` name tree.
fn specifications(pdf: &Pdf) -> Vec<Dict<'_>> {
    let Some(catalog) = pdf.xref().get::<Dict>(pdf.xref().root_id()) else { return Vec::new() };
    let mut files = dictionaries(&catalog, "AF");
    let root = catalog.get::<Dict>("Names").and_then(|names| names.get::<Dict>("EmbeddedFiles"));
    let mut open = Vec::from_iter(root);
    let mut seen = HashSet::new();
    while let Some(node) = open.pop() {
        // A corrupt name tree may contain a cycle.
        if seen.insert(node.data()) {
            files.extend(dictionaries(&node, "Names"));
            open.extend(dictionaries(&node, "Kids"));
        }
    }
    files
}

fn dictionaries<'a>(parent: &Dict<'a>, key: &str) -> Vec<Dict<'a>> {
    let Some(array) = parent.get::<Array>(key) else { return Vec::new() };
    array.iter::<Object>().filter_map(Object::into_dict).collect()
}

fn xml_file<'a>(specification: &Dict<'a>) -> Option<(String, Stream<'a>)> {
    let name = ["UF", "F"].iter().find_map(|key| specification.get::<object::String>(key))?;
    let name = decode(name.as_bytes());
    let streams = specification.get::<Dict>("EF")?;
    let stream = ["UF", "F"].iter().find_map(|key| streams.get::<Stream>(key))?;
    name.to_ascii_lowercase().ends_with(".xml").then_some((name, stream))
}

/// Decodes as UTF-16 if there is a byte order mark, else as UTF-8 if valid, else as Latin-1.
fn decode(bytes: &[u8]) -> String {
    let wide = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };
    match (bytes, str::from_utf8(bytes)) {
        ([0xfe, 0xff, rest @ ..], _) => wide(rest, u16::from_be_bytes),
        ([0xff, 0xfe, rest @ ..], _) => wide(rest, u16::from_le_bytes),
        (_, Ok(text)) => text.trim_start_matches('\u{feff}').to_owned(),
        (_, Err(_)) => bytes.iter().copied().map(char::from).collect(),
    }
}
