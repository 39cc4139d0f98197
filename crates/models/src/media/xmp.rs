//! Reads the capture date from XMP, whether embedded or in a file of its own.

use super::written_date;
use althing_models_wire::Moment;
use althing_protocol::charset::{UTF_8, decode_lossy};
use quick_xml::{
    NsReader,
    events::Event,
    name::{LocalName, ResolveResult},
};
use std::collections::BTreeMap;

/// The properties with a capture date, most reliable first.
const PROPERTIES: [&str; 4] = [
    "http://ns.adobe.com/exif/1.0/DateTimeOriginal",
    "http://ns.adobe.com/photoshop/1.0/DateCreated",
    "http://ns.adobe.com/xap/1.0/CreateDate",
    "http://ns.adobe.com/exif/1.0/DateTimeDigitized",
];

pub(crate) fn xmp_date(packet: &[u8]) -> Option<Moment> {
    // A title in another encoding must not make the date unreadable.
    let text = decode_lossy(packet, UTF_8);
    let mut reader = NsReader::from_str(&text);
    reader.config_mut().expand_empty_elements = true;
    reader.config_mut().allow_dangling_amp = true;
    let mut dates = BTreeMap::new();
    loop {
        let element = match reader.read_event() {
            Ok(Event::Start(element)) => element,
            Ok(Event::Eof) | Err(_) => return dates.into_values().next(),
            Ok(_) => continue,
        };
        for attribute in element.attributes().flatten() {
            let rank = rank(reader.resolver().resolve_attribute(attribute.key));
            dates.extend(rank.zip(written_date::parse(&attribute.value)));
        }
        let rank = rank(reader.resolver().resolve_element(element.name()));
        // The pantry is skipped, because it describes the files that this one was made from.
        if (rank.is_some() || element.local_name().into_inner() == "Pantry")
            && let Ok(content) = reader.read_text(element.name())
        {
            dates.extend(rank.zip(written_date::parse(&content)));
        }
    }
}

fn rank((namespace, name): (ResolveResult, LocalName)) -> Option<usize> {
    let ResolveResult::Bound(namespace) = namespace else { return None };
    PROPERTIES.iter().position(|it| it.strip_prefix(namespace.0) == Some(name.into_inner()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet(content: &str) -> String {
        let exif = "xmlns:e='http://ns.adobe.com/exif/1.0/'";
        format!("\u{feff}<r {exif}\r\nxmlns:x='http://ns.adobe.com/xap/1.0/'>Bäume{content}</r>")
    }

    #[test]
    fn reads_attributes_and_elements_in_utf8_and_utf16() {
        for content in [
            "<d e:DateTimeOriginal='1987-05-04' x:CreateDate='2020-01-01'/>",
            "<e:DateTimeOriginal>\n 1987-05-04\n</e:DateTimeOriginal>",
            "<e:DateTimeOriginal/><x:CreateDate>1987-05-04</x:CreateDate>",
        ] {
            let text = packet(content);
            let utf16: Vec<_> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for file in [text.as_bytes(), &utf16] {
                assert_eq!(xmp_date(file), Some("1987-05-04".parse().unwrap()), "{content}");
            }
        }
    }

    #[test]
    fn ignores_unrelated_and_truncated_dates() {
        for content in [
            "<d x:ModifyDate='2020-01-01' CreateDate='2020-01-01'/>",
            "<!-- <d x:CreateDate='2020-01-01'/> -->",
            "<Pantry><d x:CreateDate='2020-01-01'/></Pantry>",
            "<x:CreateDate>2020",
        ] {
            assert_eq!(xmp_date(packet(content).as_bytes()), None, "{content}");
        }
    }
}
