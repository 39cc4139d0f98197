//! Detects the garbled text produced by a font with a missing or wrong character map.

/// Whether `text` is gibberish in any language. This needs no model, and detects only clear cases.
pub(super) fn is_rubbish(text: &str) -> bool {
    let count = |test: fn(char) -> bool| text.chars().filter(|c| test(*c)).count();
    // Ruled lines and dot leaders may fill most of a valid page.
    let all = count(|c| !" -=_.*#~+|·…–—".contains(c) && !('\u{2500}'..='\u{259f}').contains(&c));
    let unknown = count(|c| c == char::REPLACEMENT_CHARACTER);
    let accented = count(|c| ('\u{a1}'..='\u{ff}').contains(&c));
    let written = count(char::is_alphanumeric);
    let letters = count(|c| c.is_ascii_alphabetic());
    let vowels = count(|c| "aeiouyAEIOUY".contains(c));
    20 * unknown > all
        || (all >= 20 && (2 * written < all || 2 * accented > all))
        || (letters >= 60 && 2 * letters > all && 7 * vowels < letters)
}

#[cfg(test)]
mod tests {
    use super::is_rubbish;

    #[test]
    fn accepts_languages_and_tables_but_rejects_wrong_character_maps() {
        for text in
            ["Größe 5,85 €", "Итого 120 руб.", "合計 1,200円", "Tea ........ 1.20", "12/03 (4)"]
        {
            assert!(!is_rubbish(&text.repeat(20)), "{text}");
        }
        for text in ["To\u{fffd}al", "!\"#$%&'( )1", "Èòîãî ê îïëàòå", "Wrwdo gxh"] {
            assert!(is_rubbish(&text.repeat(20)), "{text}");
        }
    }
}
