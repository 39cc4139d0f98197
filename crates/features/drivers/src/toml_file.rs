//! Parses user-edited TOML files, with one-line errors suitable for lists and the web page.

use althing_operations::text::on_one_line;
use serde::de::DeserializeOwned;
use std::path::Path;

/// Maximum length of the source line quoted in an error.
const QUOTE_CHARS_MAX: usize = 80;
/// The maximum length of the parser's message, which quotes keys and values that may be long.
const CAUSE_CHARS_MAX: usize = 300;
/// Maximum edit distance for typo suggestions.
const TYPO_DISTANCE_MAX: usize = 2;

/// A TOML parse error.
pub(crate) struct ParseError {
    /// The message, including file and line number.
    pub(crate) message: String,
    /// The offending source line, trimmed.
    pub(crate) source_line: String,
}

pub(crate) fn parse<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, ParseError> {
    toml::from_str(text).map_err(|error| {
        let line = line_at(text, error.span().map_or(0, |span| span.start));
        let source_line = text.lines().nth(line - 1).unwrap_or_default().trim().replace('\t', " ");
        let quote = on_one_line(&source_line, QUOTE_CHARS_MAX);
        let cause = on_one_line(&cause(&error), CAUSE_CHARS_MAX);
        let message = format!("{}, line {line} (`{quote}`): {cause}", path.display());
        ParseError { message, source_line }
    })
}

/// The number of the line that contains the byte `at`.
pub(crate) fn line_at(text: &str, at: usize) -> usize {
    1 + text.bytes().take(at).filter(|byte| *byte == b'\n').count()
}

fn cause(error: &toml::de::Error) -> String {
    let Some(UnknownName { name, expected }) = unknown_name(error) else {
        return error.message().trim().replace('\n', "; ");
    };
    match nearest(name, expected.iter().copied()) {
        Some(near) => format!("{name} is not known; did you mean {near}?"),
        None => format!("{name} is not known here; use one of: {}", expected.join(", ")),
    }
}

/// An unknown field or enum variant.
struct UnknownName<'a> {
    name: &'a str,
    expected: Vec<&'a str>,
}

/// serde reports an unknown field or variant only as text: "unknown field `a`, expected `b` or `c`". If that
/// wording changes, the user sees serde's own message instead of a suggestion.
fn unknown_name(error: &toml::de::Error) -> Option<UnknownName<'_>> {
    let rest = error.message().strip_prefix("unknown ")?;
    let mut quoted = rest.split('`').skip(1).step_by(2);
    let name = quoted.next()?;
    Some(UnknownName { name, expected: quoted.collect() })
}

/// Returns the closest match for a misspelt name.
pub(crate) fn nearest<'a>(typo: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let typo = typo.to_lowercase();
    let (distance, name) =
        names.map(|name| (strsim::damerau_levenshtein(&typo, name), name)).min()?;
    (distance <= TYPO_DISTANCE_MAX.min(name.len() / 2)).then_some(name)
}
