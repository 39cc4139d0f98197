//! Small TOML files that people edit while the node runs. An error has one line, for a list and a page.

use althing_operations::text::on_one_line;
use althing_protocol::parser_words;
use serde::de::DeserializeOwned;
use std::path::Path;

/// Characters of the faulty line that an error quotes.
const QUOTE_CHARS_MAX: usize = 80;
/// The maximum length of the parser's message, which quotes keys and values that may be long.
const CAUSE_CHARS_MAX: usize = 300;
/// A name that differs in more characters is probably not a typo.
const TYPO_DISTANCE_MAX: usize = 2;

/// A mistake in a file.
pub(crate) struct ParseError {
    /// Names the file, the line and the mistake.
    pub(crate) message: String,
    /// The line of the file that has the mistake, trimmed.
    pub(crate) source_line: String,
}

pub(crate) fn parse<T: DeserializeOwned>(path: &Path, text: &str) -> Result<T, ParseError> {
    toml::from_str(text).map_err(|error| {
        let line = line_at(text, error.span().map_or(0, |span| span.start));
        let source_line = text.lines().nth(line - 1).unwrap_or_default().trim().replace('\t', " ");
        let quote = on_one_line(&source_line, QUOTE_CHARS_MAX);
        let cause = on_one_line(&cause(&error), CAUSE_CHARS_MAX);
        let message = format!("{}, line {line} (`{quote}`): {cause}", path.display());
        ParseError { message: parser_words(text, message), source_line }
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

/// A key or an enum value that the type does not have.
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

/// The name that was probably meant.
pub(crate) fn nearest<'a>(typo: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let typo = typo.to_lowercase();
    let (distance, name) =
        names.map(|name| (strsim::damerau_levenshtein(&typo, name), name)).min()?;
    (distance <= TYPO_DISTANCE_MAX.min(name.len() / 2)).then_some(name)
}
