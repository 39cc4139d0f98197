//! Round trips through `gzip` and `gunzip`, in chunks of any size.

#![allow(clippy::unwrap_used)]

use althing_sdk::transform::testing::run;
use gunzip::Gunzip;
use gzip::Gzip;

/// Compressible text that is larger than a chunk.
fn text() -> Vec<u8> {
    (0..20_000).flat_map(|line| format!("line {line}\n").into_bytes()).collect()
}

fn packed(level: &str) -> Vec<u8> {
    run::<Gzip>(&[("level", level)], &text(), 64 << 10).unwrap()
}

#[test]
fn every_level_round_trips() {
    for (level, most) in
        [("0", text().len() + 1000), ("1", text().len() / 4), ("9", text().len() / 4)]
    {
        let packed = packed(level);
        assert!(packed.len() < most, "level {level}: {} bytes", packed.len());
        assert!(run::<Gunzip>(&[], &packed, 1000).unwrap() == text(), "level {level}");
    }
    let error = run::<Gzip>(&[("level", "10")], b"", 1).unwrap_err();
    assert!(error.message().contains("`level`"), "{error}");
}

#[test]
fn concatenated_members_are_unpacked() {
    let empty = run::<Gzip>(&[], b"", 1).unwrap();
    let other = run::<Gzip>(&[], b"and more", 3).unwrap();
    let file = [&packed("6")[..], &empty, &other, &[0; 512]].concat();
    let expected = [&text()[..], b"and more"].concat();
    // One-byte chunks split the header and the checksum at every position.
    for chunk_bytes in [1, 7, 64 << 10] {
        assert!(run::<Gunzip>(&[], &file, chunk_bytes).unwrap() == expected, "{chunk_bytes}");
    }
}

#[test]
fn truncated_or_corrupt_input_is_rejected() {
    let whole = run::<Gzip>(&[], b"a few words, a few words", 64).unwrap();
    for end in 0..whole.len() {
        assert!(run::<Gunzip>(&[], &whole[..end], 64).is_err(), "cut after {end} bytes");
        let second = [&whole, &whole[..end]].concat();
        assert_eq!(run::<Gunzip>(&[], &second, 5).is_err(), end > 0, "second cut after {end}");
    }
    // Corrupt each byte after the header in turn.
    for at in 10..whole.len() {
        let mut damaged = whole.clone();
        damaged[at] ^= 0x10;
        assert!(run::<Gunzip>(&[], &damaged, 64).is_err(), "damaged at {at}");
    }
    assert!(run::<Gunzip>(&[], &[&whole[..], b"x"].concat(), 64).is_err(), "more after the end");
    assert!(run::<Gunzip>(&[], b"no gzip at all", 64).is_err());
}
