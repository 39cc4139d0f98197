//! The reading order of right-to-left scripts.

use unicode_bidi::{BidiClass, Level, ParagraphBidiInfo, bidi_class};

/// Reorders the `parts` of a line, such as its letters, which are given as they stand from left to right.
pub(crate) fn in_reading_order(parts: Vec<&str>) -> Vec<&str> {
    if !parts.iter().flat_map(|part| part.chars()).any(runs_leftwards) {
        return parts;
    }
    // A ligature is in reading order already, and an accent stays behind its letter.
    let firsts = String::from_iter(parts.iter().map(|part| part.chars().next().unwrap_or(' ')));
    let direction = if is_right_to_left(firsts.chars()) { Level::rtl() } else { Level::ltr() };
    // The algorithm that lays text out is nearly its own inverse.
    let levels =
        ParagraphBidiInfo::new(&firsts, Some(direction)).reordered_levels_per_char(0..firsts.len());
    ParagraphBidiInfo::reorder_visual(&levels).into_iter().map(|at| parts[at]).collect()
}

/// Whether most letters of a line are read from right to left.
pub(crate) fn is_right_to_left(line: impl Iterator<Item = char>) -> bool {
    let letters = line.filter(|character| character.is_alphabetic());
    letters.map(|letter| if runs_leftwards(letter) { 1 } else { -1 }).sum::<i64>() > 0
}

fn runs_leftwards(character: char) -> bool {
    !character.is_ascii() && matches!(bidi_class(character), BidiClass::R | BidiClass::AL)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_latin_words_and_ligatures_keep_their_direction() {
        for (shown, read) in [
            ("1|2|.|5|0| |ם|ו|ל|ש", "שלום 12.50"),
            ("P|D|F| |ץ|ב|ו|ק", "קובץ PDF"),
            ("F|r|o|m| |ן|ד", "From דן"),
            ("م|لا|س", "سلام"),
        ] {
            assert_eq!(in_reading_order(shown.split('|').collect()).concat(), read);
        }
    }
}
