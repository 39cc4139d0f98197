//! Finds phrases in text whose blanks, case and accents OCR may have lost.

/// The letters of a text in lower case and without accents, and the bounds of its words.
#[derive(Clone, Debug, Default)]
pub(super) struct Words {
    letters: String,
    /// Ascending offsets into `letters`: the start of each word, and the end of the last.
    bounds: Vec<usize>,
}

impl Words {
    pub(super) fn of(text: &str) -> Self {
        let mut words = Self::default();
        let mut before = ' ';
        let mut chars = text.chars().peekable();
        while let Some(mut c) = chars.next() {
            // OCR prints T0TAL.
            if c == '0' && before.is_alphabetic() && chars.peek().is_some_and(|c| c.is_alphabetic())
            {
                c = if before.is_uppercase() { 'O' } else { 'o' };
            }
            if c.is_alphabetic() {
                if !before.is_alphabetic() || (before.is_lowercase() && c.is_uppercase()) {
                    words.bounds.push(words.letters.len());
                }
                match c {
                    'ß' => words.letters.push_str("ss"),
                    _ => words.letters.extend(c.to_lowercase().map(plain)),
                }
            }
            before = c;
        }
        words.bounds.push(words.letters.len());
        words
    }

    pub(super) fn letters(&self) -> &str {
        &self.letters
    }

    pub(super) fn count(&self) -> usize {
        self.bounds.len().saturating_sub(1)
    }

    /// Whether one of `phrases` occurs.
    ///
    /// `|` separates the phrases. A phrase begins and ends with a word, except on a side that has
    /// `*`. Blanks count neither in the phrase nor in the text.
    pub(super) fn has(&self, phrases: &str) -> bool {
        phrases.split('|').any(|phrase| self.find(phrase).is_some())
    }

    /// The offset of the first of `phrases` that occurs.
    pub(super) fn position(&self, phrases: &str) -> Option<usize> {
        phrases.split('|').filter_map(|phrase| self.find(phrase)).min()
    }

    /// Whether the text is short and begins with one of `phrases`.
    pub(super) fn is_titled(&self, phrases: &str) -> bool {
        self.count() <= 4 && self.position(phrases) == Some(0)
    }

    fn find(&self, phrase: &str) -> Option<usize> {
        match phrase.strip_prefix('*') {
            Some(phrase) => (0..self.letters.len()).find(|at| self.is_at(phrase, *at)),
            None => self.bounds.iter().copied().find(|at| self.is_at(phrase, *at)),
        }
    }

    fn is_at(&self, phrase: &str, mut at: usize) -> bool {
        // In a short phrase, a look-alike would make another word.
        let is_lenient = phrase.len() >= 5;
        let fits =
            |wanted: u8, read: u8| wanted == read || (is_lenient && is_misread(wanted, read));
        for byte in phrase.bytes() {
            match byte {
                b' ' => {}
                b'*' => return true,
                _ if self.letters.as_bytes().get(at).is_some_and(|read| fits(byte, *read)) => {
                    at += 1
                }
                _ => return false,
            }
        }
        self.bounds.binary_search(&at).is_ok()
    }
}

/// Whether OCR takes a worn letter `printed` for the letter `read`.
fn is_misread(printed: u8, read: u8) -> bool {
    matches!(
        (printed, read),
        (b't', b'i' | b'l' | b'f') | (b'l', b'i') | (b'i', b'l') | (b'o', b'u')
    )
}

fn plain(letter: char) -> char {
    match letter {
        'à'..='å' | 'ą' | 'ă' => 'a',
        'ç' | 'ć' | 'č' => 'c',
        'è'..='ë' | 'ę' | 'ě' => 'e',
        'ì'..='ï' | 'ı' => 'i',
        'ł' => 'l',
        'ñ' | 'ń' => 'n',
        'ò'..='ö' | 'ø' | 'ő' => 'o',
        'ř' => 'r',
        'ś' | 'š' | 'ş' => 's',
        'ù'..='ü' | 'ů' => 'u',
        'ź' | 'ż' | 'ž' => 'z',
        other => other,
    }
}
