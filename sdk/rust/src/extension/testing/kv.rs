//! The mock's operations on keys. Keys and entries share one tree, as in a realm.

use super::{
    error,
    tree::{File, Tree, page_length},
};
use crate::{
    Kind, Result,
    extension::{bytes::text_or_base64, ops},
};
use data_encoding::BASE64;

impl Tree {
    pub(super) fn kv_get(&mut self, input: ops::KvGet) -> Result<ops::KvItem> {
        let key = key(input.key, input.key_base64)?;
        let item = self.files.get(&key).map(|file| item(file, false));
        item.ok_or_else(|| error(Kind::NotFound, format!("key {key}: does not exist")))
    }

    pub(super) fn kv_list(&mut self, input: ops::KvList) -> Result<ops::KvPage> {
        let prefix = key(input.prefix, input.prefix_base64)?;
        let after = key(input.after, input.after_base64)?;
        let found = self.files.iter().filter(|(key, _)| key.starts_with(&prefix) && **key > after);
        let mut found = found.map(|(_, file)| item(file, input.keys_only));
        let items = found.by_ref().take(page_length(input.limit)?).collect();
        Ok(ops::KvPage { items, more: found.next().is_some(), index: self.index })
    }

    pub(super) fn kv_put(&mut self, input: ops::KvPut) -> Result<ops::KvWritten> {
        let key = key(input.key, input.key_base64)?;
        self.write(&key, text_or_base64(input.value, input.value_base64)?, None);
        Ok(ops::KvWritten { create: self.files[&key].created, modify: self.index })
    }

    pub(super) fn kv_delete(&mut self, input: ops::KvDelete) -> Result<ops::KvDeleted> {
        let existed = self.remove(&key(input.key, input.key_base64)?).is_some();
        Ok(ops::KvDeleted { existed, index: self.index })
    }
}

fn key(text: Option<String>, base64: Option<String>) -> Result<String> {
    String::from_utf8(text_or_base64(text, base64)?)
        .map_err(|_| error(Kind::Internal, "key: the mock keeps only UTF-8; use MockHost::answer"))
}

/// Converts a file to a key-value item. Capsules get no value, because the mock has no sealed records.
fn item(file: &File, keys_only: bool) -> ops::KvItem {
    let is_capsule = file.entry.content_type.is_some();
    let (value, value_base64) = match str::from_utf8(&file.bytes) {
        _ if keys_only || is_capsule => (None, None),
        Ok(text) => (Some(text.into()), None),
        Err(_) => (None, Some(BASE64.encode(&file.bytes))),
    };
    ops::KvItem {
        key: Some(file.entry.path.clone()),
        key_base64: None,
        value,
        value_base64,
        capsule_bytes: is_capsule.then_some(file.entry.size),
        create: file.created,
        modify: file.entry.revision,
    }
}
