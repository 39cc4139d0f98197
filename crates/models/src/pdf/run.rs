//! Lines of text. A PDF only has positioned glyphs, so words and lines are inferred from their spacing.

use super::letter::Letter;
use crate::{bidi, geometry::Strip, layout::Piece};
use hayro::kurbo::{Point, Size, Vec2};
use unicode_normalization::UnicodeNormalization;

/// Maximum gap between letters, in ems. A wider gap counts as a space.
const LETTER_GAP_MAX: f64 = 0.16;
/// Maximum gap between words, in ems. A wider gap starts a new line.
const WORD_GAP_MAX: f64 = 0.9;
/// This many letters in a row with gaps between them are a letter-spaced word.
const SPACED_LETTERS_MIN: usize = 4;

/// Groups `letters`, which are in the order of drawing, into lines.
pub(super) fn lines(letters: Vec<Letter>) -> Vec<Piece> {
    let mut runs = Vec::from_iter(letters.into_iter().map(Run::of));
    runs.dedup_by(|next, run| run.absorb(next));
    // Some PDF writers draw the parts of a word out of order, or from right to left.
    runs.sort_by_key(|run| (run.start.y.round() as i64, run.start.x.round() as i64));
    runs.dedup_by(|next, run| run.absorb(next));
    runs.into_iter().map(Run::into_piece).collect()
}

/// Letters on one baseline, from left to right.
struct Run {
    letters: Vec<String>,
    /// The gap after each letter but the last, in ems.
    gaps: Vec<f64>,
    start: Point,
    end: Point,
    along: Vec2,
    em: f64,
}

impl Run {
    fn of(Letter { text, start, end, along, em, .. }: Letter) -> Self {
        Self { letters: vec![text], gaps: Vec::new(), start, end, along, em }
    }

    /// Takes the letters of `next` if it continues this run.
    fn absorb(&mut self, next: &mut Self) -> bool {
        let step = (next.start - self.end) / self.em.max(next.em);
        let gap = self.along.dot(step);
        let continues = self.along.dot(next.along) > 0.99
            && self.along.cross(step).abs() < 0.2
            && (-0.5..WORD_GAP_MAX).contains(&gap);
        if continues {
            self.letters.append(&mut next.letters);
            self.gaps.push(gap);
            self.gaps.append(&mut next.gaps);
            self.end = next.end;
        }
        continues
    }

    fn into_piece(self) -> Piece {
        // The middle of the letters lies about a third of an em above the baseline.
        let center = self.start.midpoint(self.end) - self.along.turn_90() * 0.3 * self.em;
        let size = Size::new(self.start.distance(self.end), 1.1 * self.em);
        let text = self.text();
        let unknown = text.matches(char::REPLACEMENT_CHARACTER).count();
        let confidence = 1.0 - unknown as f64 / text.chars().count() as f64;
        Piece { text, strip: Strip { center, size, angle: self.along.atan2() }, confidence }
    }

    fn text(&self) -> String {
        let mut shown = vec![self.letters[0].as_str()];
        let excesses = self.gaps.iter().zip(self.tracking()).map(|(gap, usual)| gap - usual);
        for (letter, excess) in self.letters[1..].iter().zip(excesses) {
            shown.extend((excess > LETTER_GAP_MAX).then_some(" "));
            shown.push(letter);
        }
        let text = String::from_iter(bidi::in_reading_order(shown).concat().nfc());
        Vec::from_iter(text.split_whitespace()).join(" ")
    }

    /// Returns for each gap how much of it is the spacing between the letters of a word.
    fn tracking(&self) -> Vec<f64> {
        let mut tracking = vec![0.0; self.gaps.len()];
        let is_open = |gap: &f64| *gap > LETTER_GAP_MAX / 2.0;
        // Single digits in a row are usually the cells of a table, unless a spaced word precedes them.
        let mut is_spaced = false;
        for (at, gaps) in self.gaps.windows(SPACED_LETTERS_MIN - 1).enumerate() {
            let narrowest = gaps.iter().copied().fold(f64::INFINITY, f64::min);
            let letters = &self.letters[at..at + SPACED_LETTERS_MIN];
            // The outer letters must not belong to ordinary words, as in "am I a cat".
            let around = &self.gaps[at.saturating_sub(1)..self.gaps.len().min(at + gaps.len() + 1)];
            is_spaced = around.iter().all(is_open)
                && (is_spaced || letters.iter().all(|it| it.starts_with(char::is_alphabetic)));
            if is_spaced {
                for usual in &mut tracking[at..at + gaps.len()] {
                    *usual = narrowest.max(*usual);
                }
            }
        }
        tracking
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sets `text` with `tracking` after each character, and reads it again.
    fn read(text: &str, tracking: f64) -> String {
        let gaps = text.chars().skip(1).scan(tracking, |gap, next| {
            let before = std::mem::replace(gap, tracking);
            if next == ' ' {
                *gap = before + 0.28 + tracking;
            }
            Some((next != ' ').then_some(before))
        });
        let letters = text.chars().filter(|it| *it != ' ').map(String::from).collect();
        let (start, end, along) = (Point::ZERO, Point::ZERO, Vec2::ZERO);
        Run { letters, gaps: gaps.flatten().collect(), start, end, along, em: 1.0 }.text()
    }

    #[test]
    fn spaced_words_are_closed_and_stay_apart() {
        for tracking in [-0.02, 0.0, 0.1, 0.21, 0.3] {
            assert_eq!(read("RECHNUNG NR. 2026 A", tracking), "RECHNUNG NR. 2026 A", "{tracking}");
        }
        assert_eq!(read("T O T A L", 0.0), "TOTAL");
    }

    #[test]
    fn short_words_and_the_digits_of_a_table_keep_their_spaces() {
        for text in ["am I a cat", "1 2 3 4 5", "Tea 2 x 1 A", "a + b = c"] {
            assert_eq!(read(text, 0.0), text);
        }
    }
}
