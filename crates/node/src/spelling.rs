//! Resolves the file paths in an operation's input to their stored Unicode spelling, before its grant is checked.
//!
//! Operations on keys are left alone, since a key is just bytes.

use althing_capsules::{
    Capsules,
    api::{CAPSULE_LIST, FOLDER_REMOVE_SNAPSHOT, FOLDER_SCHEDULE_SNAPSHOTS},
    path::rooted,
    spelling::Among,
};
use althing_operations::{Context, Freshness};
use althing_protocol::{Error, Result, SYS};
use serde_json::Value;
use std::sync::Arc;

/// The fields that hold a path, or a list or object with paths.
const PATH_FIELDS: [&str; 12] = [
    "attachments_to",
    "capsule",
    "entries",
    "entry",
    "folder",
    "from",
    "like",
    "path",
    "paths",
    "prefix",
    "source",
    "to",
];
/// The fields with paths in the output of [`CAPSULE_LIST`].
const LISTED_FIELDS: [&str; 4] = ["capsules", "folders", "next", "path"];
/// Maximum non-ASCII paths in one input. They are looked up before the operation can apply its own limit.
const PATHS_MAX: usize = 10_000;

/// Returns which files the paths in `input` refer to, or `None` if nothing needs resolving.
pub(crate) fn scope(operation: &str, input: &mut Value) -> Option<Among> {
    // The snapshots of a twin must stay removable after its files have moved.
    let removes_snapshots = operation == FOLDER_REMOVE_SNAPSHOT.name()
        || (operation == FOLDER_SCHEDULE_SNAPSHOTS.name() && input["every_seconds"].is_null());
    let among = match operation.split([':', '.']).nth(1)? {
        "trash" | "audit" => Among::History,
        "media" if !input["deleted"].is_null() => Among::History,
        "folder" if !removes_snapshots => Among::Present,
        "grant" if input["program"] == SYS => Among::Present,
        "access" | "ai" | "camera" | "capsule" | "download" | "http" | "mail" | "media"
        | "placement" | "policy" | "share" | "token" | "vdfs" => Among::Present,
        _ => return None,
    };
    (!non_ascii(input, &PATH_FIELDS).is_empty()).then_some(among)
}

/// Resolves the paths in `input`. Returns the change that the output needs, if any.
pub(crate) async fn resolve(
    capsules: &Arc<Capsules>,
    context: &Context,
    operation: &str,
    input: &mut Value,
    among: Among,
) -> Result<Option<ListedPrefix>> {
    let prefix = |input: &Value| rooted(input["prefix"].as_str().unwrap_or_default());
    let typed = prefix(input);
    let cursor = input["after"].as_str().filter(|_| operation.starts_with("action:"));
    let cursor = cursor.unwrap_or_default().to_owned();
    let mut paths = non_ascii(input, &PATH_FIELDS);
    // A cursor has the stored spelling. An action that has just emptied one twin must not go on with the other.
    paths.retain(|path| !cursor.contains(path.as_str()));
    if paths.len() > PATHS_MAX {
        return Err(Error::invalid(format!(
            "input of {operation}: has more than {PATHS_MAX} paths; split it"
        )));
    }
    capsules.realm().view(context.read).await?;
    let context = Context { read: Freshness::Local, ..context.clone() };
    for path in paths {
        *path = capsules.resolve_among(&context, path, among).await?;
    }
    let stored = prefix(input);
    if operation != CAPSULE_LIST.name() || stored == typed {
        return Ok(None);
    }
    replace_prefix(non_ascii(input, &["after"]), &typed, &stored);
    Ok(Some(ListedPrefix { typed, stored }))
}

/// A listing's prefix in both spellings. Clients rely on each listed path starting with the prefix that they sent.
pub(crate) struct ListedPrefix {
    typed: String,
    stored: String,
}

impl ListedPrefix {
    pub(crate) fn restore(&self, output: &mut Value) {
        replace_prefix(non_ascii(output, &LISTED_FIELDS), &self.stored, &self.typed);
    }
}

fn replace_prefix(paths: Vec<&mut String>, old: &str, new: &str) {
    for path in paths.into_iter().filter(|path| path.starts_with(old)) {
        path.replace_range(..old.len(), new);
    }
}

/// Collects the non-ASCII strings that are reached through `fields` alone, so never those in metadata.
fn non_ascii<'a>(value: &'a mut Value, fields: &[&str]) -> Vec<&'a mut String> {
    match value {
        Value::String(text) if !text.is_ascii() => vec![text],
        Value::Array(items) => items.iter_mut().flat_map(|item| non_ascii(item, fields)).collect(),
        Value::Object(object) => {
            let named = object.iter_mut().filter(|(name, _)| fields.contains(&name.as_str()));
            named.flat_map(|(_, value)| non_ascii(value, fields)).collect()
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn ascii_paths_metadata_and_keys_need_no_lookup() {
        let put = "action:capsule.put.v1";
        assert_eq!(scope(put, &mut json!({"path": "/ü"})), Some(Among::Present));
        assert_eq!(scope(put, &mut json!({"path": "/a", "metadata": {"path": "/ü"}})), None);
        assert_eq!(scope("query:kv.list.v1", &mut json!({"prefix": "/ü"})), None);
    }
}
