//! Tests deriving series names from titles in various scripts and encodings.

use super::*;
use crate::csv_file::{Encoding, Text};

/// Returns each series name without its prefix, plus its title if any.
fn names_with(text: &str, choices: &Choices) -> Vec<String> {
    let describe = |series: crate::csv_file::Series| {
        let name = series.name.trim_start_matches("import/cellar-1/");
        series.title.map_or(name.to_owned(), |title| format!("{name}: {title}"))
    };
    Sheet::read(text, choices).unwrap().series.into_iter().map(describe).collect()
}

fn columns(titles: &[&str]) -> Vec<String> {
    let cells = ";1".repeat(titles.len());
    names_with(&format!("time;{}\n2026-01-20 14:00{cells}\n", titles.join(";")), &choices())
}

fn rooms(rooms: &[&str]) -> Vec<String> {
    let rows: String = rooms.iter().map(|room| format!("2026-01-20 14:00;{room};1\n")).collect();
    names_with(&format!("time;room;value\n{rows}"), &choices())
}

#[test]
fn non_latin_title_produces_a_readable_name() {
    let expected = ["kukhnia: Кухня", "cherdak-1: Чердак 1", "wen-du: 温度"];
    assert_eq!(columns(&["Кухня (°C)", "Чердак 1", "温度（℃）"]), expected);
    assert_eq!(rooms(&["Кухня", "Чердак 1", "温度"]), expected);

    let named = Choices { stem: "Кухня".into(), ..choices() };
    assert_eq!(names_with("time,t\n2026-01-20 14:00,1\n", &named), ["import/kukhnia/t"]);
}

#[test]
fn names_are_stable() {
    assert_eq!(
        columns(&["Küche, °C", "Baño", "CO2 Кухня", "Living room", "temp_c"]),
        ["kuche: Küche", "bano: Baño", "co2: CO2 Кухня", "living-room", "temp"]
    );
    assert_eq!(rooms(&["Küche", "T Кухня"]), ["kuche: Küche", "t-fe87e97c: T Кухня"]);
    assert_eq!(rooms(&["a/b/c", "a/b/d"]), ["a/b/c", "a/b/d"]);
}

#[test]
fn colliding_transliterations_get_order_independent_names() {
    for names in [columns, rooms] {
        let mut reversed = names(&["冬屋", "东屋"]);
        reversed.reverse();
        assert_eq!(names(&["东屋", "冬屋"]), reversed);
        assert!(reversed.iter().all(|name| name.starts_with("dong-wu-")), "{reversed:?}");
    }
}

#[test]
fn flags_match_columns_by_title_or_name() {
    let text = "Ώρα;Кухня (°C);Чердак (°C)\n2026-01-20 14:00;1;2\n";
    for name in ["кухня", "кухня (°C)", "kukhnia"] {
        let skipping = Choices { skipped: vec![name.into()], ..choices() };
        assert_eq!(names_with(text, &skipping), ["cherdak: Чердак"], "{name}");
    }
}

fn decode(bytes: &[u8], encoding: Option<&str>) -> Result<Text, String> {
    let encoding = encoding.map(|name| Encoding::parse(name).unwrap());
    Text::decode("log.csv", bytes, encoding).map_err(|error| error.message)
}

#[test]
fn windows_1252_is_read_with_a_note() {
    let text = decode(b"Gr\xf6\xdfe (\xb0C);\xb5g/m\xb3;\x80", None).unwrap();
    assert_eq!(text.content, "Größe (°C);µg/m³;€");
    assert!(text.note.unwrap().contains("--encoding"));
    for unicode in ["\u{feff}Größe".as_bytes(), b"\xff\xfeG\0r\0\xf6\0\xdf\0e\0"] {
        let text = decode(unicode, None).unwrap();
        assert_eq!((text.content.as_str(), text.note), ("Größe", None));
    }
}

#[test]
fn other_encodings_must_be_specified_explicitly() {
    for (bytes, encoding, title) in [
        (&b"\n\xca\xf3\xf5\xed\xff"[..], "windows-1251", "\nКухня"),
        (b"\n\xce\xc2\xb6\xc8", "gbk", "\n温度"),
        (b"\n\x89\xb7\x93\x78\x81\x8e", "shift_jis", "\n温度℃"),
    ] {
        let note = decode(bytes, None).unwrap().note.unwrap();
        assert!(note.starts_with("line 2 is not valid UTF-8") && note.contains("--encoding"));
        assert_eq!(decode(bytes, Some(encoding)).unwrap().content, title);
    }
    let damaged_utf8 = b"K\xc3\xbcche\n\n\xb0";
    assert!(decode(damaged_utf8, None).unwrap().note.unwrap().contains("line 3"));
    assert!(decode(damaged_utf8, Some("utf-8")).unwrap_err().contains("not valid UTF-8"));
    let unmarked_utf16 = b"G\0r\0\xf6\0\xdf\0e\0";
    assert!(decode(unmarked_utf16, None).unwrap_err().contains("without a byte order mark"));
    assert_eq!(decode(unmarked_utf16, Some("utf-16le")).unwrap().content, "Größe");
    assert!(Encoding::parse("klingon").is_err());
}

#[test]
fn composed_and_decomposed_titles_produce_the_same_name() {
    for titles in [["België", "Île", "Łódź"], ["Belgie\u{308}", "I\u{302}le", "Ło\u{301}dz\u{301}"]]
    {
        for found in [columns(&titles), rooms(&titles)] {
            let names: Vec<_> = found.iter().filter_map(|it| it.split(':').next()).collect();
            assert_eq!(names, ["belgie", "ile", "lodz"]);
        }
    }
}
