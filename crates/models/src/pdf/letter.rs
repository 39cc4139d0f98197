//! The glyphs of a page as characters with a place.

use hayro::{
    hayro_interpret::{font::Glyph, hayro_cmap::BfString},
    kurbo::{Affine, Point, Shape, Vec2},
};
use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

/// Glyph units per em (the font size).
const UNITS: f64 = 1000.0;
/// How far the baseline of an accent may be from that of its letter, in ems. TeX raises it over capitals.
const ACCENT_RISE_MAX: f64 = 0.6;

/// One glyph, with the accents that are drawn over or under it.
pub(super) struct Letter {
    pub(super) text: String,
    pub(super) start: Point,
    pub(super) end: Point,
    /// The direction of the baseline, as a unit vector.
    pub(super) along: Vec2,
    pub(super) em: f64,
    /// Set if the glyph may be an accent of another.
    accent: Option<Accent>,
}

#[derive(Clone, Copy)]
struct Accent {
    /// The combining character.
    mark: char,
    /// The point of the baseline under the middle of its ink.
    middle: Point,
}

impl Letter {
    pub(super) fn of(glyph: &Glyph<'_>, to_page: Affine) -> Self {
        let advance = match glyph {
            Glyph::Outline(glyph) => glyph.advance_width(),
            Glyph::Type3(glyph) => glyph.advance_width(),
        };
        let advance = advance.map_or(UNITS / 2.0, f64::from);
        let text = match glyph.as_unicode() {
            Some(BfString::Char(character)) => plain(character),
            Some(BfString::String(text)) => text.chars().map(plain).collect(),
            None if matches!(glyph, Glyph::Outline(g) if g.outline().is_empty()) => " ".into(),
            None => char::REPLACEMENT_CHARACTER.into(),
        };
        let at = |x, y| to_page * Point::new(x, y);
        let middle = || match glyph {
            Glyph::Outline(glyph) => glyph.outline().bounding_box().center().x,
            Glyph::Type3(_) => advance / 2.0,
        };
        let mark = text.parse().ok().and_then(combining_form);
        let accent = mark.map(|mark| Accent { mark, middle: at(middle(), 0.0) });
        let start = at(0.0, 0.0);
        let along = (at(UNITS, 0.0) - start).normalize();
        let em = along.cross(at(0.0, UNITS) - start).abs();
        Self { text, start, end: at(advance, 0.0), along, em, accent }
    }

    /// Takes `other` if it is an accent of this letter.
    fn take_accent(&mut self, other: &Self) -> bool {
        let Some(Accent { mark, middle }) = other.accent else { return false };
        let offset = middle - self.start;
        let is_own = self.accent.is_none()
            && self.text.starts_with(char::is_alphabetic)
            && (0.0..self.start.distance(self.end)).contains(&self.along.dot(offset))
            && self.along.cross(offset).abs() < ACCENT_RISE_MAX * self.em;
        if is_own {
            // An accent replaces the dot.
            self.text = self.text.replace('ı', "i");
            self.text.push(mark);
        }
        is_own
    }
}

/// Joins each accent with the letter that was drawn just before or after it at the same place.
pub(super) fn attach_accents(drawn: Vec<Letter>) -> Vec<Letter> {
    let mut letters = Vec::<Letter>::with_capacity(drawn.len());
    for mut letter in drawn {
        if letters.last_mut().is_some_and(|last| last.take_accent(&letter)) {
            continue;
        }
        while letters.pop_if(|last| letter.take_accent(last)).is_some() {}
        letters.push(letter);
    }
    letters
}

/// Returns the combining character that looks like `character`, if that is an accent.
fn combining_form(character: char) -> Option<char> {
    match character {
        // Unicode does not decompose these.
        '`' | 'ˋ' => Some('\u{300}'),
        '^' | 'ˆ' => Some('\u{302}'),
        '~' => Some('\u{303}'),
        'ˉ' => Some('\u{304}'),
        'ˇ' => Some('\u{30c}'),
        _ if character.is_ascii() => None,
        // The others become a space and the combining character.
        _ => character.nfkd().find(|part| *part != ' ').filter(|part| is_combining_mark(*part)),
    }
}

/// Normalizes a character for search and terminal output.
pub(super) fn plain(character: char) -> String {
    match character {
        // Ligatures, the shapes of Arabic letters, and the radicals that fonts map Chinese characters to.
        '\u{fb00}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}' | '\u{2f00}'..='\u{2fdf}' => {
            character.nfkc().collect()
        }
        // A visible soft hyphen is really a hyphen or a minus sign.
        '\u{ad}' => "-".into(),
        '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{2069}'
        | '\u{feff}' => String::new(),
        _ if character.is_whitespace() => " ".into(),
        '\0'..='\u{1f}' | '\u{7f}'..='\u{9f}' | '\u{e000}'..='\u{f8ff}' | '\u{f0000}'.. => {
            char::REPLACEMENT_CHARACTER.into()
        }
        _ => character.into(),
    }
}
