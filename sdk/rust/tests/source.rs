//! Tests the embedded enum source that `althing build` uses to describe a contract.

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
fn enum_declared_without_the_macro_has_no_source_text() {
    assert_eq!(SourceOf::<Query>::TEXT, "");
}

#[test]
fn call_and_query_sources_are_separated_by_a_zero_byte() {
    const BOTH: [u8; 6] = both("ab", "cde");
    assert_eq!(&BOTH, b"ab\0cde");
}
