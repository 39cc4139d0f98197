//! Converts HTML to text. A table row stays on one line, so that a label is next to its amount.

use mail_parser::decoders::html::add_html_token;

/// The longest HTML entity name has 31 characters.
const ENTITY_BYTES_MAX: usize = 34;

/// The space between two words. With several tags in between, the largest gap wins.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Gap {
    #[default]
    None,
    Blank,
    Line,
    /// A cell boundary. Overrides an adjacent paragraph break, to keep the row on one line.
    Cell,
    Row,
}

#[derive(Default)]
struct Page {
    text: String,
    gap: Gap,
    is_preformatted: bool,
}

pub(super) fn text(html: &str) -> String {
    let mut page = Page::default();
    let mut rest = html;
    while let Some(at) = rest.find('<') {
        page.write(&rest[..at]);
        rest = page.tag(&rest[at + 1..]);
    }
    page.write(rest);
    page.text
}

impl Page {
    /// Consumes the tag whose `<` preceded `rest`, and returns the remaining HTML.
    fn tag<'a>(&mut self, rest: &'a str) -> &'a str {
        if let Some(comment) = rest.strip_prefix("!--") {
            return comment.split_once("-->").map_or("", |(_, after)| after);
        }
        if !rest.starts_with(|c: char| c.is_ascii_alphabetic() || "/!?".contains(c)) {
            self.put('<');
            return rest;
        }
        let (is_end, named) = rest.strip_prefix('/').map_or((false, rest), |named| (true, named));
        let name = named.split(|c: char| !c.is_ascii_alphanumeric()).next().unwrap_or_default();
        let after = after_tag(rest);
        match name.to_ascii_lowercase().as_str() {
            "style" | "script" | "title" if !is_end => return at_end_of(name, after),
            "tr" | "table" => self.widen(Gap::Row),
            "td" | "th" | "dd" => {
                self.widen(if name == "dd" && is_end { Gap::Row } else { Gap::Cell })
            }
            "pre" => {
                self.is_preformatted = !is_end;
                self.widen(Gap::Line);
            }
            "br" | "p" | "div" | "li" | "hr" | "dt" | "blockquote" | "center" | "section"
            | "header" | "footer" | "address" | "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => {
                self.widen(Gap::Line)
            }
            _ => {}
        }
        after
    }

    fn widen(&mut self, gap: Gap) {
        self.gap = self.gap.max(gap);
    }

    fn write(&mut self, mut rest: &str) {
        while let Some(c) = rest.chars().next() {
            let name = || rest.bytes().take(ENTITY_BYTES_MAX).position(|byte| byte == b';');
            let end = (c == '&').then(name).flatten().filter(|end| !rest[1..*end].contains('&'));
            let (token, after) = rest.split_at(end.map_or(c.len_utf8(), |end| end + 1));
            if end.is_some() {
                let mut decoded = String::new();
                add_html_token(&mut decoded, token.as_bytes(), false);
                decoded.chars().for_each(|c| self.put(c));
            } else {
                self.put(c);
            }
            rest = after;
        }
    }

    fn put(&mut self, c: char) {
        match c {
            // Senders pad preview text with these invisible characters.
            '\u{ad}' | '\u{34f}' | '\u{200b}' | '\u{200c}' | '\u{feff}' => {}
            _ if c.is_whitespace() && !self.is_preformatted => self.widen(Gap::Blank),
            _ => {
                self.text += match std::mem::take(&mut self.gap) {
                    _ if self.text.is_empty() => "",
                    Gap::None => "",
                    Gap::Blank => " ",
                    Gap::Cell => "  ",
                    Gap::Line | Gap::Row => "\n",
                };
                self.text.push(c);
            }
        }
    }
}

/// Returns the HTML after the tag's closing `>`, ignoring any `>` in quoted values.
fn after_tag(tag: &str) -> &str {
    let mut quote = None;
    let mut before = 0;
    for (at, byte) in tag.bytes().enumerate() {
        match (quote, byte) {
            (None, b'>') => return &tag[at + 1..],
            (None, b'"' | b'\'') if before == b'=' => quote = Some(byte),
            (Some(open), _) if open == byte => quote = None,
            _ => {}
        }
        if !byte.is_ascii_whitespace() {
            before = byte;
        }
    }
    ""
}

/// Skips ahead to the closing tag for `name`.
fn at_end_of<'a>(name: &str, html: &'a str) -> &'a str {
    let is_end = |at: &usize| {
        html.get(at + 2..at + 2 + name.len()).is_some_and(|tag| tag.eq_ignore_ascii_case(name))
    };
    html.match_indices("</").map(|(at, _)| at).find(is_end).map_or("", |at| &html[at..])
}
