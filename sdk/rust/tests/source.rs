//! The text of a contract's messages, from which `althing build` makes its description.

use althing_sdk::{
    methods,
    serde::Deserialize,
    source::{SourceOf, Unknown as _, both},
};

methods! {
    /// One.
    /// Two.
    /// Three.
    /// Four.
    /// Five.
    #[derive(Clone)]
    enum Call {
        /// Adds.
        Add {
            #[serde(default)]
            by: u64,
        },
    }
}

methods! {
    #[cfg(any())]
    /// Left out.
    enum Query {}
}

/// Made by hand.
#[derive(Deserialize)]
#[serde(crate = "althing_sdk::serde")]
enum Query {}

#[test]
fn an_enums_source_text_is_complete() {
    let text = SourceOf::<Call>::TEXT;
    for part in ["Five.", "derive(Clone)", "enum Call", "Adds.", "serde(default)", "by: u64"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    let Call::Add { by } = Call::Add { by: 1 }.clone();
    assert_eq!(by, 1);
}

#[test]
fn an_enum_that_was_made_by_hand_has_no_text() {
    assert_eq!(SourceOf::<Query>::TEXT, "");
}

#[test]
fn a_zero_byte_separates_the_two_texts() {
    const BOTH: [u8; 6] = both("ab", "cde");
    assert_eq!(&BOTH, b"ab\0cde");
}
