//! Transform arguments.

use crate::{Error, Result, ensure};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

/// The named string arguments of a run.
///
/// Arguments that [`Transform::new`](super::Transform::new) does not read are rejected, so typos are caught.
#[derive(Debug, Default)]
pub struct Args {
    texts: BTreeMap<String, String>,
    asked: RefCell<BTreeSet<String>>,
}

impl Args {
    /// Returns the argument `name` as a string, if present.
    #[inline]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.asked.borrow_mut().insert(name.to_owned());
        self.texts.get(name).map(String::as_str)
    }

    /// Parses the argument `name`, if present.
    ///
    /// # Errors
    /// If the text cannot be parsed as `T`. The error includes the argument's name and text.
    pub fn parse<T: FromStr<Err: fmt::Display>>(&self, name: &str) -> Result<Option<T>> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let value = text.parse().map(Some);
        value.map_err(|e| Error::new(format!("argument `{name}`: does not take `{text}`: {e}")))
    }

    /// Parses a JSON object of strings.
    #[cfg(any(target_arch = "wasm32", test))]
    #[inline]
    pub(super) fn from_json(json: &[u8]) -> Result<Self> {
        let texts = serde_json::from_slice(json)
            .map_err(|e| Error::new(format!("arguments: are no JSON object of texts: {e}")))?;
        Ok(Self { texts, asked: RefCell::default() })
    }

    /// Rejects arguments that the transform did not read.
    #[inline]
    pub(super) fn refuse_unknown(&self) -> Result<()> {
        let asked = self.asked.borrow();
        let unknown = self.texts.keys().find(|name| !asked.contains(*name));
        let Some(unknown) = unknown else { return Ok(()) };
        ensure!(!asked.is_empty(), "argument `{unknown}`: this transform takes no arguments");
        let known: Vec<_> = asked.iter().map(|name| format!("`{name}`")).collect();
        Err(Error::new(format!(
            "argument `{unknown}`: is not known to this transform; it takes {}",
            known.join(", ")
        )))
    }
}

impl<N: Into<String>, T: Into<String>> FromIterator<(N, T)> for Args {
    fn from_iter<I: IntoIterator<Item = (N, T)>>(args: I) -> Self {
        let texts = args.into_iter().map(|(name, text)| (name.into(), text.into())).collect();
        Self { texts, asked: RefCell::default() }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn a_parse_error_names_the_argument() {
        let args = Args::from_json(br#"{"width": "80", "font": "serif"}"#).unwrap();
        assert_eq!((args.get("font"), args.get("colour")), (Some("serif"), None));
        assert_eq!(args.parse("width"), Ok(Some(80)));
        assert_eq!(args.parse::<u8>("height"), Ok(None));
        let message = args.parse::<u8>("font").unwrap_err().into_text();
        assert!(message.contains("argument `font`") && message.contains("`serif`"), "{message}");
    }

    #[test]
    fn an_unread_argument_is_rejected() {
        let args: Args = [("widht", "80")].into_iter().collect();
        let refused = |args: &Args| args.refuse_unknown().unwrap_err().into_text();
        assert!(refused(&args).ends_with("`widht`: this transform takes no arguments"));
        args.get("width");
        args.get("font");
        assert!(refused(&args).ends_with("it takes `font`, `width`"), "{}", refused(&args));
        args.get("widht");
        assert_eq!(args.refuse_unknown(), Ok(()));
    }

    #[test]
    fn arguments_are_an_object_of_strings() {
        for json in ["", "[]", "{\"width\": 80}", "{} {}"] {
            let message = Args::from_json(json.as_bytes()).unwrap_err().into_text();
            assert!(message.starts_with("arguments: are no JSON object of texts"), "{message}");
        }
    }
}
