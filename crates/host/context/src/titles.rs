//! Titles: user-assigned Unicode display names.
//!
//! Ids are immutable because keys, grants and programs refer to them; titles are display-only. Each title is stored
//! under a separate key, so that a change of title leaves the main record as it is.

use crate::{
    NodeContext,
    records::{self, Folder, Record},
};
use althing_operations::text::{on_one_line, steers};
use althing_protocol::{Error, Result, people, sys};
use althing_realm::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum title length.
pub const TITLE_CHARS_MAX: usize = 80;
/// Maximum number of titles per kind.
pub const TITLES_MAX: usize = 4_096;
/// Maximum length of a generated id, leaving space for a prefix and a disambiguating number.
const ID_BYTES_MAX: usize = 48;

/// The kind of thing that has a title.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum TitleKind {
    Series,
    Automation,
    Person,
}

#[derive(Serialize, Deserialize)]
struct Title {
    title: String,
}

impl Record for Title {
    const NOUN: &str = "title";
    const VERSION: u32 = 1;
}

impl TitleKind {
    fn folder(self) -> Folder<Title> {
        Folder::new(match self {
            Self::Series => "/.althing/nodes/titles/series/",
            Self::Automation => "/.althing/nodes/titles/automations/",
            Self::Person => people::TITLES,
        })
    }

    /// The title of `id`. Blocks.
    pub fn get(self, view: &View, id: &str) -> Result<Option<String>> {
        Ok(self.folder().get(view, id)?.and_then(shown))
    }

    /// All titles of this kind, by id. Blocks.
    pub fn list(self, view: &View) -> Result<BTreeMap<String, String>> {
        let entries = self.folder().list(view, TITLES_MAX)?.into_iter();
        Ok(entries.filter_map(|(id, entry)| Some((id, shown(entry)?))).collect())
    }

    /// Stores or deletes the title of `id`, signed by the node. Does not check the caller's grants.
    pub async fn store(self, node: &NodeContext, id: &str, title: Option<&str>) -> Result<()> {
        let key = self.folder().key(id);
        let instruction = match title {
            Some(title) => sys::put(key, records::encode(&Title { title: title.into() })?),
            None => sys::delete(key),
        };
        let outcomes = node.realm.submit_as(&node.key, vec![instruction]).await?;
        outcomes.into_iter().try_for_each(|outcome| outcome.into_output().map(drop))
    }
}

/// Sanitises a stored title, since an owner may have edited the key directly.
fn shown(entry: records::Entry<Title>) -> Option<String> {
    Some(on_one_line(&entry.record.ok()?.title, TITLE_CHARS_MAX))
}

/// Checks that `title` is one short line of text.
pub fn check(title: &str) -> Result<()> {
    if title.chars().count() <= TITLE_CHARS_MAX && !title.contains(steers) {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "name {}: must be one line of at most {TITLE_CHARS_MAX} characters, without control characters",
        crate::words::quoted(title)
    )))
}

/// Slugifies `title`, e.g. "Küche oben" becomes `kuche-oben`. Empty if nothing can be transliterated.
pub fn id_of(title: &str) -> String {
    let latin = deunicode::deunicode_with_tofu(title, " ").to_ascii_lowercase();
    let words = latin.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let mut id = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
    id.truncate(ID_BYTES_MAX);
    id.trim_end_matches('-').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn titles_in_any_script_are_transliterated_to_ids() {
        for (title, id) in [
            ("Lüfter  Keller", "lufter-keller"),
            ("Бабушка", "babushka"),
            ("厨房", "chu-fang"),
            ("../<b>", "b"),
            ("?!", ""),
        ] {
            assert_eq!(id_of(title), id);
            assert_eq!(check(title), Ok(()));
        }
        assert_eq!(id_of(&"ж".repeat(500)).len(), ID_BYTES_MAX);
    }

    #[test]
    fn long_or_multiline_titles_are_rejected() {
        for title in ["a\nb", "\u{202e}a", &"ü".repeat(TITLE_CHARS_MAX + 1)] {
            assert!(check(title).is_err(), "{title}");
        }
    }
}
