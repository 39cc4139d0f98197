use super::{
    Piece,
    head::{HEAD_BYTES_MAX, MAIL_MARKS_MAX, PART_MARKS_MAX},
    html,
    message::{DEPTH_MAX, Message, PARTS_MAX, TEXT_BYTES_MAX},
    store, tnef,
};
use crate::identity::Identity;
use althing_protocol::Hash;
use data_encoding::BASE64_MIME;
use proptest::{prelude::*, test_runner::RngSeed};

const HEAD: &str = "From: =?utf-8?q?B=C3=A4ckerei?= <till@kern.example>\r\nTo: ada@home.example\r\n\
    Subject: Your\r\n receipt\r\nDate: Mon, 24 Mar 2025 08:15:00 +0100\r\nMessage-ID: <1@kern.example>\r\n";
const PDF: &[u8] = b"%PDF-1.4 \xff\x00\r\n--b";

fn read(bytes: impl Into<Vec<u8>>) -> Message {
    Message::read(bytes.into()).unwrap()
}

fn multipart(subtype: &str, boundary: &str, parts: &[String]) -> String {
    let parts: String =
        parts.iter().flat_map(|part| ["--", boundary, "\r\n", part, "\r\n"]).collect();
    format!(
        "Content-Type: multipart/{subtype}; boundary={boundary}\r\n\r\n{parts}--{boundary}--\r\n"
    )
}

fn mixed(parts: &[String]) -> String {
    HEAD.to_owned() + &multipart("mixed", "b", parts)
}

fn file(headers: &str, bytes: &[u8]) -> String {
    format!("{headers}\r\nContent-Transfer-Encoding: base64\r\n\r\n{}", BASE64_MIME.encode(bytes))
}

fn pdf(name: &str) -> String {
    file(&format!("Content-Type: application/octet-stream; name=\"{name}\""), PDF)
}

fn names(message: &Message) -> Vec<&str> {
    message.files.iter().map(|file| file.name.as_str()).collect()
}

fn usual() -> String {
    let html = "Content-Type: text/html\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
        <p class=x>Sum=\r\nme 4,50 =E2=82=AC</p>";
    let logo = file("Content-Type: image/png\r\nContent-ID: <logo>", b"\x89PNG");
    let related = multipart("related", "bbb", &[html.into(), logo]);
    mixed(&[multipart("alternative", "bb", &["\r\nSee the web".into(), related]), pdf("a.pdf")])
}

#[test]
fn parses_headers_text_and_files_from_each_common_form() {
    let mail = usual();
    let utf16 = format!("\u{feff}{mail}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let forms = [
        mail.replace("\r\n", "\n"),
        mail.replace("\r\n", "\r"),
        mail.replace("Content-Type: multipart", "CONTENT-TYPE: MULTIPART"),
        format!("\u{feff}{mail}"),
        format!("\r\nFrom till Mon Mar 24 08:15:00 2025\n{mail}"),
        mail,
    ];
    for form in forms.map(String::into_bytes).into_iter().chain([utf16]) {
        let message = read(form);
        assert_eq!((message.text.as_str(), message.faults.len()), ("Summe 4,50 €", 0));
        assert_eq!(names(&message), ["attachment.png", "a.pdf"]);
        let Message { head, files, .. } = message;
        assert_eq!(head.from[0].name.as_deref(), Some("Bäckerei"));
        assert_eq!(head.headers[0].value, "Bäckerei <till@kern.example>");
        assert_eq!(head.subject.as_deref(), Some("Your receipt"));
        assert_eq!(head.date.as_deref(), Some("2025-03-24T08:15:00+01:00"));
        assert!(files[0].is_inline && files[0].content_id.as_deref() == Some("logo"));
        assert!(!files[1].is_inline && files[1].content_type == "application/pdf");
        assert_eq!(files[1].bytes, PDF);
    }
}

#[test]
fn phone_and_scanner_files_are_detected_by_content() {
    let heads: [&[u8]; 2] = [b"\0\0\0\x18ftypheic", b"MM\0*"];
    let parts = heads.map(|head| file("Content-Type: application/octet-stream", head));
    let message = read(mixed(&parts));
    assert_eq!(names(&message), ["attachment.heic", "attachment.tiff"]);
    assert_eq!(message.files[1].content_type, "image/tiff");
}

#[test]
fn non_mail_files_are_rejected_with_a_reason() {
    for (bytes, cause) in [
        (&b""[..], "is empty"),
        (PDF, "is not an email"),
        (b"\xD0\xCF\x11\xE0", ".msg"),
        (b"T\0o\0:\0 \0a\0", "byte order mark"),
    ] {
        assert!(Message::read(bytes.into()).err().unwrap().contains(cause), "{cause}");
    }
}

#[test]
fn a_truncated_or_undated_mail_is_still_parsed() {
    for mail in
        ["Subject: a", "Date: soon\nSubject: a\n", "Date: 99 Mar 2025 10:00 +0000\nSubject: a\n\nb"]
    {
        let head = read(mail).head;
        assert_eq!((head.date, head.subject.as_deref()), (None, Some("a")), "{mail}");
    }
    let whole = mixed(&["\r\nHello".into(), pdf("a.pdf")]);
    let message = read(whole.strip_suffix("--b--\r\n").unwrap());
    assert!(message.text == "Hello" && message.files[0].bytes == PDF);
    assert!(message.faults[0].contains("has no end"));
    let message = read("Content-Type: multipart/mixed; boundary=x\n\nTotal 4.50");
    assert!(message.text == "Total 4.50" && message.faults[0].contains("has no parts"));
    let message = read(mixed(&[pdf("a.pdf").replace("JVB", "J!B")]));
    assert!(message.faults[0].contains("a.pdf has damaged base64"));
}

#[test]
fn the_first_non_header_line_starts_the_body() {
    for text in ["Rye 3.40\nTotal: 4.59", "Paid at 10:00\n\nThanks"] {
        for mail in [format!("{HEAD}{text}"), mixed(&[text.into()])] {
            let message = read(mail);
            assert_eq!(message.text, text);
            assert!(message.faults[0].contains("no empty line"));
        }
    }
}

#[test]
fn malformed_encoded_words_are_decoded() {
    let split = "=?UTF-8?Q?B=C3?=\r\n =?UTF-8?Q?=A4ckerei_Sonne?=";
    for from in [
        format!("{split} <till@shop.example>"),
        "=?utf-8?b?QsM=?= =?utf-8?b?pGNrZXJlaSBTb25uZQ==?= <till@shop.example>".into(),
        "=?UTF-8?B?QsOkY2tlcmVpIFNvbm5lIDx0aWxsQHNob3AuZXhhbXBsZT4=?=".into(),
    ] {
        let head = read(format!("From: {from}\r\nSubject: {split}\r\n\r\n")).head;
        assert_eq!(head.from[0].name.as_deref(), Some("Bäckerei Sonne"), "{from}");
        assert_eq!(head.from[0].address.as_deref(), Some("till@shop.example"), "{from}");
        assert_eq!(head.subject.as_deref(), Some("Bäckerei Sonne"));
    }
    assert_eq!(names(&read(mixed(&[pdf(split)]))), ["Bäckerei Sonne"]);
}

#[test]
fn base64_padding_is_optional() {
    for size in 0..6 {
        let part = file("Content-Type: a/b", &PDF[..size]);
        for part in [part.replace('=', ""), part] {
            assert_eq!(read(mixed(&[part])).files[0].bytes, &PDF[..size]);
        }
    }
}

fn in_charset(charset: &str, bytes: &[u8]) -> Message {
    read([format!("Content-Type: text/plain; charset={charset}\n\n").as_bytes(), bytes].concat())
}

#[test]
fn text_is_read_in_its_declared_charset() {
    for (charset, bytes, text) in [
        ("ISO-8859-1", &b"B\xe4ckerei 4,50 \x80"[..], "Bäckerei 4,50 €"),
        ("iso-8859-15", b"\xa4", "€"),
        ("koi8-r", b"\xfe\xc5\xcb", "Чек"),
        ("iso-2022-jp", b"\x1b$B1_\x1b(B", "円"),
        ("US-ASCII", b"B\xc3\xa4cker\x1b[2J", "Bäcker[2J"),
    ] {
        let message = in_charset(charset, bytes);
        assert_eq!((message.text.as_str(), message.faults), (text, Vec::new()));
    }
}

#[test]
fn a_wrong_charset_is_a_fault() {
    for (charset, bytes, text, fault) in [
        ("UTF-8", &b"M\xfcller 4,50"[..], "M\u{fffd}ller 4,50", "line 1 is not valid UTF-8"),
        ("iso-8859-1", b"B\xc3\xa4cker", "BÃ¤cker", "labelled iso-8859-1 is valid UTF-8"),
        ("klingon", b"B\xc3\xa4cker", "Bäcker", "is unknown"),
    ] {
        let message = in_charset(charset, bytes);
        assert_eq!(message.text, text);
        assert!(message.faults[0].contains(fault), "{:?}", message.faults);
    }
    let message = read(b"Subject: Gr\xfcn\n\nHello");
    assert_eq!(message.head.subject.as_deref(), Some("Gr\u{fffd}n"));
    assert!(message.faults[0].contains("headers are not valid UTF-8"));
}

#[test]
fn extracts_text_and_files_from_an_attached_mail() {
    let inner = format!("Content-Type: message/rfc822\r\n\r\n{}", usual());
    let message =
        read(HEAD.to_owned() + &multipart("mixed", "outer", &["\r\nSee below".into(), inner]));
    assert_eq!(message.text, "See below\n\nSumme 4,50 €");
    assert_eq!(names(&message), ["attachment.png", "a.pdf"]);
}

#[test]
fn each_exceeded_limit_is_reported_as_a_fault() {
    let message = read(mixed(&vec![pdf("a.pdf"); 1_000]));
    assert!(message.files.len() == 1_000 && message.faults.is_empty());
    let message = read(mixed(&vec![pdf("a.pdf"); PARTS_MAX + 5]));
    assert!(message.files.len() == PARTS_MAX && message.faults[0].contains("more than 2000 parts"));

    let nested = |depth| "Content-Type: message/rfc822\n\n".repeat(depth) + "\nHello";
    assert_eq!(read(nested(DEPTH_MAX)).text, "Hello");
    let message = read(nested(100_000));
    assert!(message.files.len() == 1 && message.faults[0].contains("too deep"));

    let message = read(format!("Subject: a\n\n{}", "€".repeat(TEXT_BYTES_MAX / 3 + 1)));
    assert!(
        message.text.len() <= TEXT_BYTES_MAX && message.faults[0].contains("the text has more")
    );
    let message = read(format!("Subject: {}\n\nHello", "a".repeat(HEAD_BYTES_MAX)));
    assert!(message.text == "Hello" && message.faults[0].contains("headers have more"));

    let piece = |offset, length| Piece { number: 1, offset, length }.of(b"abc");
    assert_eq!((piece(1, Some(1)).unwrap(), piece(u64::MAX, None).unwrap()), (&b"b"[..], &b""[..]));
    assert!(piece(0, Some(super::PIECE_BYTES_MAX + 1)).is_err());
}

#[test]
fn special_characters_per_header_are_limited() {
    let marks = "?".repeat(MAIL_MARKS_MAX);
    let mail = |end| format!("Subject: {marks}\r\n {end}\r\n{}", HEAD.replace("Subject", "X"));
    let head = read(mail("=?aa?q?x*")).head;
    assert!(head.subject.unwrap().ends_with("? =_aa_q_x_"));
    assert_eq!(head.from[0].name.as_deref(), Some("Bäckerei"));
    let identity = |end| Identity::of(mail(end).as_bytes());
    assert_eq!(identity("=?aa?q?x*"), identity("=_aa_q_x_"));

    let pieces = String::from_iter((0..=PART_MARKS_MAX).map(|at| format!(";\r\n name*{at}={at}.")));
    let message = read(mixed(&[file(&format!("Content-Type: a/b{pieces}"), PDF)]));
    assert!(message.files[0].name.ends_with(&format!(".{}.", PART_MARKS_MAX - 1)));
}

#[test]
fn a_name_may_be_split_inside_a_letter() {
    for sections in [
        "filename*0*=utf-8''Rechnung%20M%C3;\r\n filename*1*=%A4rz.txt",
        "filename*0*=\"utf-8''Rechnung%20M%C3\" ; filename*1*=\"%A4r\"; filename*2=z.txt",
    ] {
        let part = file(&format!("Content-Disposition: attachment;\r\n {sections}"), b"text");
        assert_eq!(names(&read(mixed(&[part]))), ["Rechnung März.txt"], "{sections}");
    }
}

#[test]
fn a_file_has_the_type_of_its_content_or_else_of_its_label_or_name() {
    let late = [b"TEXTmdos\0\x01 ", PDF].concat();
    for (label, bytes, expected) in [
        ("application/octet-stream; name=invoice.pdf", &late[..], "application/pdf"),
        ("text/plain; name=invoice", &late, "application/pdf"),
        ("application/x-tar; name=papers.tar", &late, "application/x-tar"),
        ("application/octet-stream; name=invoice.PDF", b"damaged", "application/pdf"),
        ("application/octet-stream; name=a.HEIC", b"unknown brand", "image/heic"),
        ("application/octet-stream; name=a.tif", b"II+\0", "image/tiff"),
    ] {
        let message = read(mixed(&[file(&format!("Content-Type: {label}"), bytes)]));
        assert_eq!(message.files[0].content_type, expected, "{label}");
    }
}

#[test]
fn file_name_cannot_escape_its_folder() {
    let long = format!("{}.pdf", "é".repeat(300));
    let message = read(mixed(&["../../.vdfs", "..", "a\u{202e}b", &long].map(pdf)));
    assert_eq!(names(&message)[..3], [".vdfs", "attachment.pdf", "ab"]);
    for (number, name) in (1..).zip(names(&message)) {
        let path = store::path("in/", &Hash::of(b""), number, name).unwrap();
        let name = path.strip_prefix("/in/").unwrap();
        assert!(!name.contains('/') && !name.starts_with('.') && name.len() < 256, "{name}");
    }
}

#[test]
fn html_conversion_preserves_table_rows() {
    let page = "<!DOCTYPE html><head><title>Hi</title><STYLE>a>b{}</style></head><!-- <p>x -->\
        <h1>M&amp;M &copy;&zwnj;</h1><table><tr><td title='a>b'><p>Total</p></td>\n<td></td>\
        <td><div><b>4</b>,50&nbsp;&#x20AC;</div></td></tr><tr><td>1 < 2 & 3<br>A&B;</td></table><p";
    assert_eq!(html::text(page), "M&M ©\nTotal  4,50 €\n1 < 2 & 3\nA&B;");
}

fn attribute(id: u32, data: &[u8]) -> Vec<u8> {
    let sum = data.iter().map(|byte| u16::from(*byte)).sum::<u16>().to_le_bytes();
    [&[2][..], &id.to_le_bytes(), &(data.len() as u32).to_le_bytes(), data, &sum].concat()
}

fn winmail() -> Vec<u8> {
    let name: Vec<_> = "März 2025.pdf\0".encode_utf16().flat_map(u16::to_le_bytes).collect();
    // Two properties: a number, and the long name.
    let properties = [2, 0x0E20_0003, 7, 0x3707_001F, 1, name.len() as u32].map(u32::to_le_bytes);
    [
        [tnef::SIGNATURE, &[1, 0]].concat(),
        attribute(0x0002_800C, b"Hello\0"),
        attribute(0x0006_9002, &[0; 14]),
        attribute(0x0001_8010, b"MRZ202~1.PDF\0"),
        attribute(0x0006_800F, PDF),
        attribute(0x0006_9005, &[properties.concat(), name].concat()),
    ]
    .concat()
}

#[test]
fn winmail_is_unpacked_and_kept_if_damaged() {
    let sent = |bytes: &[u8]| {
        read(mixed(&[file("Content-Type: application/ms-tnef; name=winmail.dat", bytes)]))
    };
    let whole = winmail();
    let message = sent(&whole);
    assert_eq!((message.text.as_str(), names(&message)), ("Hello", vec!["März 2025.pdf"]));
    assert!(message.files[0].bytes == PDF && message.faults.is_empty());
    // Newer TNEF writers store the file content in a property.
    let property = [1, 0x3701_0102, 1, 4, u32::from_le_bytes(*b"data")].map(u32::to_le_bytes);
    let second = [attribute(0x0006_9002, &[0; 14]), attribute(0x0006_9005, &property.concat())];
    assert_eq!(sent(&[whole.clone(), second.concat()].concat()).files[1].bytes, b"data");
    let message = sent(&whole[..whole.len() - 9]);
    assert_eq!(names(&message), ["MRZ202~1.PDF", "winmail.dat"]);
    assert!(message.faults[0].contains("winmail.dat"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]
    #[test]
    fn damaged_mail_never_panics(edits in prop::collection::vec((any::<usize>(), any::<u8>()), 0..12), cut: usize) {
        for mut bytes in [usual().into_bytes(), [b"Content-Type: a/b\n\n".to_vec(), winmail()].concat()] {
            let size = bytes.len();
            edits.iter().for_each(|(at, byte)| bytes[at % size] = *byte);
            bytes.truncate(cut % (2 * size));
            prop_assert!(!Identity::of(&bytes).file_name.contains('/'));
            drop(Message::read(bytes));
        }
    }

    #[test]
    fn arbitrary_html_never_panics(page in "(<|>|/|&|;|#|x|=|'|é|!--|style|td|pre| ){0,40}") {
        html::text(&page);
    }
}
