//! Tests that input which cannot be inspected is rejected before any of it is output.

#![allow(clippy::unwrap_used)]

use althing_sdk::transform::{Args, Transform as _, testing::run};
use redact::Redact;

const PASS: &[(&str, &str)] = &[("other", "pass")];

#[track_caller]
fn refused(args: &[(&str, &str)], input: &[u8], reason: &str) {
    let error = run::<Redact>(args, input, 7).unwrap_err().to_string();
    assert!(error.contains(reason), "{error}");
}

#[test]
fn non_text_files_pass_through_only_if_enabled() {
    for head in [&b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..], b"%PDF-1.4\n", b"{\\rtf1"] {
        let file = [head, &b" ann@example.org".repeat(999)].concat();
        refused(&[], &file, "`other: pass`");
        assert_eq!(run::<Redact>(PASS, &file, 7).unwrap(), file);
    }
    assert_eq!(run::<Redact>(PASS, b"a@b.io", 7).unwrap(), b"******");
    refused(&[("other", "yes")], b"", "use `refuse` or `pass`");
}

#[test]
fn non_utf8_text_never_passes() {
    for text in ["\u{FEFF}ann@example.org", "ann@example.org"] {
        for order in [u16::to_le_bytes, u16::to_be_bytes] {
            refused(PASS, &text.encode_utf16().flat_map(order).collect::<Vec<_>>(), "UTF-16");
        }
    }
    for text in [&b"\nann@m\xFCller.de"[..], b"a@b.io\n\0", b"\n\xC3"] {
        refused(PASS, text, "line 2 is no text");
    }
}

#[test]
fn encoded_text_is_rejected_at_any_offset_without_leaking() {
    for (text, reason) in [
        ("Content-Transfer-Encoding:\r\n BASE64", "base64"),
        ("Content-Transfer-Encoding: quoted-printable", "quoted-printable"),
        ("Subject: =?utf-8?Q?ann?=", "header"),
        ("begin 644 a.txt", "uuencode"),
        ("to=YW5uQGV4YW1wbGUub3Jn", "base64"),
        (&format!("{}\r\n", "q8Zv".repeat(19)).repeat(11), "base64"),
        ("616e6e406578616d706c652e6f7267", "hexadecimal"),
        ("ann%40example.org", "escapes"),
        ("ann%2540example.org", "escapes"),
        ("ann&#64;example.org", "escapes"),
        (r"ann\u0040example.org", "escapes"),
        ("ann@exam=\r\nple.org", "escapes"),
        (&format!("{}:ann@exam\r\n ple.org", "X;".repeat(33)), "escapes"),
        ("4111+1111+1111+1111", "escapes"),
        ("4111\u{A0}1111\u{A0}1111\u{A0}1111", "escapes"),
    ] {
        for before in [0, 2_040, 3_065, 9_000] {
            let input = ["\n".repeat(before), text.into(), "\n".repeat(4_000)].concat();
            refused(PASS, input.as_bytes(), reason);
            let (mut redact, mut output) = (Redact::new(&Args::default()).unwrap(), Vec::new());
            redact.process(input.as_bytes(), &mut output).unwrap_err();
            assert!(output.len() <= before, "{text}");
        }
    }
}

#[test]
fn harmless_escapes_and_tokens_are_kept() {
    let text =
        "GET /a%20b?id=4012&amp;t=aGVsbG8gd29ybGQ= 9f86d081884c7d65 \x1b[1m5\u{A0}€ 日本語\r\n"
            .repeat(999);
    assert_eq!(run::<Redact>(&[], text.as_bytes(), 7).unwrap(), text.as_bytes());
}
