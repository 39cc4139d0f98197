//! The words that a program has supplied for an entry. They are attached to it, and so are moved and deleted with it.

use super::Words;
use crate::entry::Loaded;
use althing_capsules::{
    Capsules, Change,
    attached::{self, WORDS},
};
use althing_context::json::encode;
use althing_protocol::Result;
use althing_realm::{View, kv};

impl Words {
    /// Returns the supplied words of the content that a read of `entry` currently returns. Blocks.
    pub(super) fn supplied(
        capsules: &Capsules,
        view: &View,
        entry: &Loaded,
    ) -> Result<Option<Self>> {
        let key = attached::key(&entry.path, WORDS);
        let stored = kv::get(view, &key)?.filter(|stored| stored.modify >= entry.content.create);
        let Some(stored) = stored else { return Ok(None) };
        let plain = capsules.keyring.unseal_value(view, &key, &stored.value)?;
        // The paper can be read again, so an unknown format only makes it unread.
        let words = plain.and_then(|plain| serde_json::from_slice::<Self>(&plain).ok());
        Ok(words.filter(|words| words.content == entry.hash() && !words.words.is_empty()))
    }

    /// Builds a change that attaches the words to `path`. The same transaction must write the entry's header.
    pub(crate) async fn write(&self, capsules: &Capsules, path: &str) -> Result<Change> {
        capsules.seal_value(&attached::key(path, WORDS), &encode(self)).await
    }
}
