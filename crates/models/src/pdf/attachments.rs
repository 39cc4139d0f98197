//! Extracts XML attachments from a PDF.

use super::text_of;
use althing_models_wire::{
    OcrAttachment,
    limits::{ATTACHMENTS_BYTES_MAX, ATTACHMENTS_MAX},
};
use althing_protocol::{
    Error, Result,
    charset::{Encoding, UTF_8, decode},
};
use hayro::hayro_syntax::{
    Pdf,
    object::{self, Array, Dict, Object, Stream},
};
use quick_xml::{Reader, events::Event};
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
        let text =
            decode(&bytes, declared_encoding(&bytes).unwrap_or(UTF_8)).map_err(|malformed| {
                Error::invalid(format!(
                    "the attachment {name:?}: {malformed}; export the PDF again"
                ))
            })?;
        found.push(OcrAttachment { name, text: text.into_owned() });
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
    let name = text_of(&name);
    let streams = specification.get::<Dict>("EF")?;
    let stream = ["UF", "F"].iter().find_map(|key| streams.get::<Stream>(key))?;
    name.to_ascii_lowercase().ends_with(".xml").then_some((name, stream))
}

/// The encoding in `<?xml encoding="..."?>`.
fn declared_encoding(xml: &[u8]) -> Option<&'static Encoding> {
    let Ok(Event::Decl(declaration)) = Reader::from_reader(xml).read_event() else { return None };
    let label = declaration.encoding()?.ok()?;
    // A declaration that can be read as ASCII is not in UTF-16, whatever it says.
    Some(Encoding::for_label(label.as_bytes())?.output_encoding())
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::charset::WINDOWS_1252;

    #[test]
    fn xml_declares_its_encoding() {
        let latin = b"<?xml version='1.0' encoding='ISO-8859-1'?><a>K\xe4se</a>";
        assert_eq!(declared_encoding(latin), Some(WINDOWS_1252));
        assert_eq!(declared_encoding(b"<?xml version='1.0' encoding='utf-16'?><a/>"), Some(UTF_8));
        assert_eq!(declared_encoding(b"<a/>"), None);
    }
}
