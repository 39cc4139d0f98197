//! Small TOML files that people edit while the node runs. An error has one line, for a list and a page.

use althing_operations::text::on_one_line;
use althing_protocol::parser_words;
use serde::de::DeserializeOwned;
use std::path::Path;

/// Characters of the faulty line that an error quotes.
const QUOTE_CHARS_MAX: usize = 80;
/// Characters of the parser's own words. They repeat keys and values, which may be long.
const CAUSE_CHARS_MAX: usize = 300;
/// A name that differs in more characters is no slip of the finger.
const SLIPS_MAX: usize = 2;

/// Reads `text`. The error names the file, the line and the mistake.
pub(crate) fn parse<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, String> {
    toml::from_str(text).map_err(|error| {
        let line = line_at(text, error.span().map_or(0, |span| span.start));
        let quote = text.lines().nth(line - 1).unwrap_or_default().trim().replace('\t', " ");
        let quote = on_one_line(&quote, QUOTE_CHARS_MAX);
        let cause = on_one_line(&cause(error.message()), CAUSE_CHARS_MAX);
        parser_words(text, format!("{}, line {line} (`{quote}`): {cause}", path.display()))
    })
}

/// The number of the line that has the byte `at`.
pub(crate) fn line_at(text: &str, at: usize) -> usize {
    1 + text.bytes().take(at).filter(|byte| *byte == b'\n').count()
}

fn cause(message: &str) -> String {
    // serde quotes the unknown name first, and then the known ones.
    let mut names = message.split('`').skip(1).step_by(2);
    let (true, Some(typo)) = (message.starts_with("unknown "), names.next()) else {
        return message.trim().replace('\n', "; ");
    };
    let known: Vec<_> = names.collect();
    match nearest(typo, known.iter().copied()) {
        Some(near) => format!("{typo} is not known; did you mean {near}?"),
        None => format!("{typo} is not known here; use one of: {}", known.join(", ")),
    }
}

/// The name that was probably meant.
pub(crate) fn nearest<'a>(typo: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let typo = typo.to_lowercase();
    let near = names.map(|name| (strsim::damerau_levenshtein(&typo, name), name)).min()?;
    (near.0 <= SLIPS_MAX.min(near.1.len() / 2)).then_some(near.1)
}
