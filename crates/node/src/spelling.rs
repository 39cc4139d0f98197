//! Resolves the paths that an operation declares to their stored Unicode spelling, before its grant is checked.

use althing_capsules::{Capsules, path::rooted};
use althing_operations::{Among, Context, Freshness, GrantCheck, Operation, Paths};
use althing_protocol::{Error, Result};
use serde_json::Value;
use std::sync::Arc;

/// Maximum non-ASCII paths in one input. They are looked up before the operation can apply its own limit.
const PATHS_MAX: usize = 10_000;

/// The work of resolving the paths in one input.
pub(crate) struct Lookup<'a> {
    operation: &'a Operation,
    paths: Paths,
    among: Among,
}

impl<'a> Lookup<'a> {
    /// Returns `None` if no path in `input` can have another spelling.
    pub(crate) fn of(operation: &'a Operation, input: &mut Value) -> Option<Self> {
        let paths = operation.terms().paths?;
        let among = (paths.among)(input)?;
        (!non_ascii(input, paths.fields).is_empty()).then_some(Self { operation, paths, among })
    }

    /// Resolves the paths in `input`. Returns the change that the output needs, if any.
    pub(crate) async fn run(
        self,
        capsules: &Arc<Capsules>,
        context: &Context,
        input: &mut Value,
    ) -> Result<Option<Echo>> {
        let Paths { fields, cursor, echoed, .. } = self.paths;
        let first_path = |input: &Value| rooted(input[fields[0]].as_str().unwrap_or_default());
        let typed = first_path(input);
        // Such a cursor has the stored spelling. An action that has just emptied one twin must not go on with the other.
        let stored_cursor = cursor.filter(|_| echoed.is_empty()).and_then(|it| input[it].as_str());
        let stored_cursor = stored_cursor.unwrap_or_default().to_owned();
        let mut paths = non_ascii(input, fields);
        paths.retain(|path| !stored_cursor.contains(path.as_str()));
        self.resolve(capsules, context, paths).await?;
        let stored = first_path(input);
        if echoed.is_empty() || stored == typed {
            return Ok(None);
        }
        replace_prefix(non_ascii(input, cursor.as_slice()), &typed, &stored);
        Ok(Some(Echo { fields: echoed, typed, stored }))
    }

    async fn resolve(
        &self,
        capsules: &Arc<Capsules>,
        context: &Context,
        paths: Vec<&mut String>,
    ) -> Result<()> {
        if paths.len() > PATHS_MAX {
            return Err(Error::invalid(format!(
                "input of {}: has more than {PATHS_MAX} paths; split it",
                self.operation.descriptor().name
            )));
        }
        // The paths must fit the state that the operation will work on.
        let read = match self.operation.terms().check {
            GrantCheck::AfterCatchingUp => Freshness::Linearizable,
            GrantCheck::BeforeAnswer | GrantCheck::Once => context.read,
        };
        capsules.realm().view(read).await?;
        let context = Context { read: Freshness::Local, ..context.clone() };
        for path in paths {
            *path = capsules.resolve_among(&context, path, self.among).await?;
        }
        Ok(())
    }
}

/// A listing's prefix in both spellings. Clients rely on each listed path starting with the prefix that they sent.
pub(crate) struct Echo {
    fields: &'static [&'static str],
    typed: String,
    stored: String,
}

impl Echo {
    pub(crate) fn restore(&self, output: &mut Value) {
        replace_prefix(non_ascii(output, self.fields), &self.stored, &self.typed);
    }
}

fn replace_prefix(paths: Vec<&mut String>, old: &str, new: &str) {
    for path in paths.into_iter().filter(|path| path.starts_with(old)) {
        path.replace_range(..old.len(), new);
    }
}

/// Collects the non-ASCII strings in the `fields` of `value`. The empty field is `value` itself.
fn non_ascii<'a>(value: &'a mut Value, fields: &[&str]) -> Vec<&'a mut String> {
    match value {
        Value::String(text) if fields.contains(&"") && !text.is_ascii() => vec![text],
        Value::Array(items) => items.iter_mut().flat_map(|item| non_ascii(item, fields)).collect(),
        Value::Object(object) if !fields.is_empty() => {
            let inside = |(name, value): (&String, &'a mut Value)| {
                let split = fields.iter().map(|field| field.split_once('.').unwrap_or((field, "")));
                let inner = split.filter(|(outer, _)| outer == name).map(|(_, inner)| inner);
                non_ascii(value, &Vec::from_iter(inner))
            };
            object.iter_mut().flat_map(inside).collect()
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_non_ascii_text_in_the_declared_fields_is_looked_up() {
        let mut input = json!({
            "path": "/ä", "paths": ["/a", "/ö"], "to": "/é", "metadata": {"path": "/è"},
            "entries": [{"entry": "/ü", "text": "ß"}],
        });
        let mut found = non_ascii(&mut input, &["path", "paths", "entries.entry"]);
        found.sort();
        assert_eq!(found, ["/ä", "/ö", "/ü"]);
    }
}
