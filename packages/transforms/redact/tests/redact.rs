//! Tests what is masked, and that chunk boundaries do not matter.

#![allow(clippy::unwrap_used)]

use althing_sdk::transform::testing::run;
use proptest::{prelude::*, test_runner::RngSeed};
use redact::Redact;

fn redacted(text: &str) -> String {
    String::from_utf8(run::<Redact>(&[], text.as_bytes(), 64 << 10).unwrap()).unwrap()
}

/// Asserts that `text` is redacted to `expected`.
fn check(text: &str, expected: &str) {
    assert_eq!(redacted(text), expected, "{text}");
}

/// Asserts that `text` is unchanged.
fn check_kept(text: &str) {
    check(text, text);
}

#[test]
fn card_numbers_are_masked_with_their_separators() {
    check("4111111111111111", "****************");
    check("pay 4111 1111 1111 1111.", "pay *******************.");
    check("3782-822463-10005,", "*****************,");
    check("4222222222222", "*************");
    check("6304000000000000000", &"*".repeat(19));
    // Adjacent groups that are not part of the number.
    check("2026 4111 1111 1111 1111 12/27", "2026 ******************* 12/27");
}

#[test]
fn other_numbers_are_kept() {
    check_kept("4111111111111112");
    check_kept("4111  1111 1111 1111");
    check_kept("4111 -1111 1111 1111");
    check_kept("4111.1111.1111.1111");
    // 12 digits, then 20.
    check_kept("000000000000");
    check_kept("00000000000000000000");
}

#[test]
fn addresses_are_masked() {
    check("Write to jo.doe+x@mail.example.org.", "Write to *************************.");
    check("<a@b.io>, 'c@d.io'", "<******>, '******'");
    check("o'neill@example.org", "*******************");
    check("müller@example.org", "*******************");
    check("mailto:a@b.io?x=a@b.io", "mailto:******?x=******");
    check("a@b@c.io a@b.io@c.io", "a@****** ***********");
    check("a@b.io...and", "******...and");
    check("4111111111111111@b.io", "*********************");
    check("a@4111111111111111.io", "*********************");
}

#[test]
fn address_lookalikes_are_kept() {
    for text in ["@a.io", "a@b", "a @b.io", "a@ b.io", "react@18.2.0", "a@.io", "a@@b.io", "a@b."] {
        check_kept(text);
    }
}

#[test]
fn redacted_json_is_still_valid() {
    check(r#"{"x":"hi\na@b.io\n"}"#, r#"{"x":"hi\n******\n"}"#);
    check(r#""\u003ca@b.io\u003e""#, r#""\u003c******\u003e""#);
    // An escaped backslash does not start another escape.
    check(r#""HOUSE\\nora@b.io""#, r#""HOUSE\\*********""#);
    check(r"HOUSE\ulrich@b.io", r"HOUSE\***********");
}

/// An endless local part, domain or run of numbers must not grow the buffer.
#[test]
fn buffering_is_bounded() {
    use althing_sdk::transform::{Args, Transform as _};
    for endless in ["a", "a@a.", "1", "1 ", "1-1 "] {
        let mut redact = Redact::new(&Args::default()).unwrap();
        let (mut output, mut input) = (Vec::new(), 0);
        for _ in 0..100 {
            let chunk = endless.repeat(1000);
            redact.process(chunk.as_bytes(), &mut output).unwrap();
            input += chunk.len();
            assert!(input - output.len() < 8 << 10, "{endless}: holds {}", input - output.len());
        }
    }
}

/// A reference implementation that tries every run of whole groups in the entire text.
fn without_cards(text: &[u8]) -> Vec<u8> {
    let mut masked = text.to_vec();
    let is_digit = |at: usize| text.get(at).is_some_and(u8::is_ascii_digit);
    for begin in (0..text.len()).filter(|at| is_digit(*at) && (*at == 0 || !is_digit(at - 1))) {
        let last = text.len().min(begin + 37);
        for end in (begin + 13..=last).filter(|end| is_digit(end - 1) && !is_digit(*end)) {
            let row = &text[begin..end];
            let single = |pair: &[u8]| pair.iter().any(u8::is_ascii_digit);
            let joined = row.iter().all(|byte| matches!(byte, b'0'..=b'9' | b' ' | b'-'));
            let digits: Vec<_> = row.iter().filter(|byte| byte.is_ascii_digit()).collect();
            let sum: u32 = (digits.iter().rev().enumerate())
                .map(|(at, digit)| (u32::from(**digit - b'0'), at % 2 == 1))
                .map(|(digit, twice)| if twice { digit * 2 / 10 + digit * 2 % 10 } else { digit })
                .sum();
            if joined
                && row.windows(2).all(single)
                && (13..=19).contains(&digits.len())
                && sum.is_multiple_of(10)
            {
                masked[begin..end].fill(b'*');
            }
        }
    }
    masked
}

fn seeded() -> ProptestConfig {
    ProptestConfig {
        cases: 512,
        rng_seed: RngSeed::Fixed(7),
        failure_persistence: None,
        ..ProptestConfig::default()
    }
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn chunk_boundaries_do_not_matter(
        parts in prop::collection::vec(
            prop_oneof![
                "[0-9 -]{1,60}",
                "[a-z0-9@.*ü'\\\\-]{1,20}",
                Just("4111 1111 1111 1111".to_owned()),
                Just("jo@example.org".to_owned()),
                "[a1]{250,300}",
            ],
            0..12,
        ),
        chunk_bytes in 1..40_usize,
    ) {
        let text = parts.concat();
        let cut = |bytes| run::<Redact>(&[], text.as_bytes(), bytes).map_err(|it| it.to_string());
        let whole = cut(64 << 10);
        match &whole {
            Ok(masked) => prop_assert_eq!(masked.len(), text.len()),
            // These inputs may only be rejected for an escape that could hide an address.
            Err(reason) => prop_assert!(["\\@", "\\.", "\\-"].iter().any(|it| text.contains(it)), "{}", reason),
        }
        prop_assert_eq!(cut(chunk_bytes), whole);
    }

    #[test]
    fn every_run_of_digit_groups_is_tried(text in "([0-9]{1,8}[ -]{1,2}|[0-9]{12,20}x?|[0-9] ){0,60}") {
        let found = run::<Redact>(&[], text.as_bytes(), 7).unwrap();
        prop_assert_eq!(found, without_cards(text.as_bytes()));
    }
}
