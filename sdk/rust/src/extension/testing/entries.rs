//! The mock's operations on entries.

use super::{
    bytes::media_type,
    error,
    tree::{Tree, check_revision, folder, page_length, rooted},
};
use crate::{
    Kind, Result,
    extension::{ChangeKind, Entry, EntryPage, ops},
};
use serde_json::{Value, json};

impl Tree {
    pub(super) fn create(&mut self, input: ops::CreateEntry) -> Result<ops::Changed> {
        let bytes = self.receive(&input.path, input.data, input.data_base64, input.upload)?;
        let path = self.free(&input.path, input.on_conflict)?;
        let changed = self.write(&path, bytes, Some(media_type(input.content_type)));
        let entry = &mut self.find(&path)?.entry;
        entry.name = input.name.unwrap_or_default();
        entry.entry_type = input.entry_type.unwrap_or_default();
        entry.metadata = input.metadata;
        Ok(changed)
    }

    pub(super) fn update(&mut self, input: ops::UpdateMetadata) -> Result<ops::Changed> {
        let entry = &mut self.find(&input.entry)?.entry;
        check_revision(entry.revision, input.if_revision)?;
        let old = entry.metadata.remove(&input.namespace);
        let mut fields = old.filter(|_| !input.replace).unwrap_or_default();
        fields.extend(input.fields);
        fields.retain(|_, value| !value.is_null());
        if !fields.is_empty() {
            entry.metadata.insert(input.namespace, fields);
        }
        let entry = entry.clone();
        Ok(self.note(entry, ChangeKind::Metadata, None))
    }

    pub(super) fn rename(&mut self, input: ops::MoveEntry) -> Result<ops::Changed> {
        let from = self.find(&input.entry)?.show();
        let to = self.free(&input.to, input.on_conflict)?;
        let mut file = self.remove(&from.path).unwrap_or_default();
        let bytes = std::mem::take(&mut file.bytes);
        self.files.insert(to.clone(), file);
        Ok(self.write(&to, bytes, from.content_type))
    }

    pub(super) fn delete(&mut self, input: ops::DeleteEntry) -> Result<ops::Changed> {
        let Entry { id, path, .. } = self.find(&input.entry)?.show();
        self.remove(&path);
        Ok(ops::Changed { id, path, index: self.index })
    }

    pub(super) fn get(&mut self, input: ops::GetEntry) -> Result<Entry> {
        Ok(self.find(&input.entry)?.show())
    }

    pub(super) fn list(&mut self, input: ops::ListEntries) -> Result<EntryPage> {
        self.page(input, |_| true)
    }

    pub(super) fn search(&mut self, input: ops::Search) -> Result<EntryPage> {
        let ops::Search { path, text, entry_type, metadata, after, limit } = input;
        self.page(ops::ListEntries { path, recursive: true, after, limit }, |entry| {
            let has_fields = metadata.iter().all(|(namespace, wanted)| {
                let Some(fields) = entry.metadata.get(namespace) else { return false };
                wanted.iter().all(|(name, value)| fields.get(name) == Some(value))
            });
            has_fields
                && entry_type.as_ref().is_none_or(|wanted| *wanted == entry.entry_type)
                && has_text(&json!([entry.name, entry.path, entry.metadata]), &text.to_lowercase())
        })
    }

    fn page(&self, input: ops::ListEntries, takes: impl Fn(&Entry) -> bool) -> Result<EntryPage> {
        let (folder, length) = (folder(&input.path), page_length(input.limit)?);
        let (mut page, mut last) =
            (EntryPage::default(), input.after.as_deref().unwrap_or_default());
        for (path, file) in self.files.range(last.max(&folder).to_owned()..) {
            let Some(rest) = path.strip_prefix(&folder) else { break };
            let slash = rest.find('/').filter(|_| !input.recursive);
            let item = slash.map_or(path.as_str(), |slash| &path[..=folder.len() + slash]);
            if item <= last {
                continue;
            }
            if page.entries.len() + page.folders.len() == length {
                return Ok(EntryPage { next: Some(last.into()), ..page });
            }
            match slash {
                Some(_) => page.folders.push(item.into()),
                None => page.entries.extend(Some(file.show()).filter(&takes)),
            }
            last = item;
        }
        Ok(page)
    }

    fn free(&self, path: &str, on_conflict: Option<ops::OnConflict>) -> Result<String> {
        let path = rooted(path);
        let name_start = path.rfind('/').map_or(0, |slash| slash + 1);
        let dot = path.rfind('.').filter(|dot| *dot > name_start);
        let (stem, ending) = path.split_at(dot.unwrap_or(path.len()));
        let numbers = (2_u64..).take_while(|_| on_conflict == Some(ops::OnConflict::Rename));
        std::iter::once(path.clone())
            .chain(numbers.map(|number| format!("{stem}-{number}{ending}")))
            .find(|path| !self.files.contains_key(path))
            .ok_or_else(|| error(Kind::Conflict, format!("entry {path}: exists")))
    }
}

fn has_text(value: &Value, lowercase: &str) -> bool {
    match value {
        Value::String(text) => text.to_lowercase().contains(lowercase),
        Value::Array(items) => items.iter().any(|item| has_text(item, lowercase)),
        Value::Object(fields) => fields.values().any(|field| has_text(field, lowercase)),
        _ => false,
    }
}
