//! Normalizes text so that equivalent spellings compare equal.

use unicode_normalization::UnicodeNormalization;

/// Case-folds `text` and normalises it to NFC, since macOS encodes `ü` as two code points and phones as one.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    // Round-tripping through upper case unifies `ß` with `ss`, and both forms of lower-case sigma.
    let upper = text.nfd().flat_map(char::to_lowercase).flat_map(char::to_uppercase);
    let lower: String = upper.flat_map(char::to_lowercase).nfc().collect();
    // Remove the combining dot left by lower-casing Turkish `İ`.
    lower.replace("i\u{307}", "i")
}

#[cfg(test)]
mod tests {
    use super::fold;

    #[test]
    fn fold_ignores_case_and_unicode_form_but_not_accents() {
        for (name, typed) in [
            ("Ku\u{308}che", "KÜCH"),
            ("KÜCHE", "u\u{308}che"),
            ("Straße", "STRASSE"),
            ("STRAẞE", "straße"),
            ("Κόσμος", "ΚΌΣ"),
            ("İzmir", "izmir"),
            ("\u{1112}\u{1161}\u{11ab}", "한"),
        ] {
            assert!(fold(name).contains(&fold(typed)), "{name} {typed}");
        }
        assert!(!fold("Ku\u{308}che").contains("ku"));
    }
}
