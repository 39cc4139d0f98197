//! The `[http]` table of a manifest, which makes an extension an app.

use althing_operations::{presets::GUEST, text::steers};
use althing_protocol::{EXTENSION_ROLE, Error, NODE_ROLE, ProgramId, PublicKey, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const TITLE_CHARS_MAX: usize = 60;
const VISITORS_MAX: usize = 32;
const HOOKS_MAX: usize = 32;
const HOOK_BYTES_MAX: usize = 200;

/// How an extension answers HTTP requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Http {
    /// The name on the app's tile. Default: the name of the extension.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// Who may open the app besides the owners: `role:NAME` or `key:HEX`. The token `ann` is `role:token-ann`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub visitors: Vec<String>,
    /// The paths that a webhook's secret opens, like `/ring`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hooks: Vec<String>,
    /// The project's folder of static files, like `public`. Building packs them into the component.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
    /// Whether visitors may upload files. These go to the private folder `/apps/NAME/uploads`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uploads: bool,
}

/// The folder for what the visitors of `app` upload. A manifest cannot choose it, so it is never somebody else's.
pub fn uploads_folder(app: &str) -> String {
    format!("/apps/{app}/uploads")
}

impl Http {
    /// Validates the table of the extension `name`.
    pub(crate) fn check(&self, name: &str) -> Result<()> {
        if name.contains('_') || name.ends_with('-') {
            let usable = name.replace('_', "-");
            return Err(Error::invalid(format!(
                "name {name:?} cannot be part of an app's host name; use {:?}",
                usable.trim_end_matches('-')
            )));
        }
        self.title.as_deref().map_or(Ok(()), check_title)?;
        check_list("visitors", &self.visitors, VISITORS_MAX, visitor_fault)?;
        check_list("hooks", &self.hooks, HOOKS_MAX, hook_fault)?;
        self.files.as_deref().map_or(Ok(()), check_folder)
    }

    /// Describes who can reach the app and could not under `old`, for the owner's approval.
    pub fn news(&self, old: Option<&Self>) -> Vec<String> {
        let mut news = Vec::new();
        if old.is_none() {
            news.push("It is a web app. Owners may open it, and it learns who visits.".to_owned());
        }
        if let Some(visitors) = added(&self.visitors, old.map(|old| old.visitors.as_slice())) {
            news.push(format!(
                "These visitors may open it, and so use whatever it is granted: {visitors}."
            ));
        }
        if let Some(hooks) = added(&self.hooks, old.map(|old| old.hooks.as_slice())) {
            news.push(format!(
                "It takes webhooks at {hooks}, from anyone who has a secret that you create."
            ));
        }
        if self.uploads && !old.is_some_and(|old| old.uploads) {
            news.push(
                "Its visitors may upload files of any size, into a private folder.".to_owned(),
            );
        }
        news
    }
}

/// Lists the items that are not in `old`, if there are any.
fn added(new: &[String], old: Option<&[String]>) -> Option<String> {
    let old = old.unwrap_or_default();
    let added: Vec<_> = new.iter().filter(|item| !old.contains(item)).cloned().collect();
    (!added.is_empty()).then(|| added.join(", "))
}

fn check_title(title: &str) -> Result<()> {
    if title.trim().is_empty() || title.chars().count() > TITLE_CHARS_MAX || title.contains(steers)
    {
        return Err(Error::invalid(format!(
            "http.title does not fit on a tile; use one line of 1 to {TITLE_CHARS_MAX} characters"
        )));
    }
    Ok(())
}

fn check_list(
    key: &str,
    items: &[String],
    items_max: usize,
    fault_of: fn(&str) -> Option<&'static str>,
) -> Result<()> {
    if items.len() > items_max {
        return Err(Error::invalid(format!(
            "http.{key} has more than {items_max} items; list fewer"
        )));
    }
    for (index, item) in items.iter().enumerate() {
        let repeated = items[..index].contains(item).then_some("is listed twice; remove one");
        if let Some(fault) = fault_of(item).or(repeated) {
            return Err(Error::invalid(format!("http.{key}: {item:?} {fault}")));
        }
    }
    Ok(())
}

fn visitor_fault(subject: &str) -> Option<&'static str> {
    let is_key = |text: &str| text.parse::<PublicKey>().is_ok_and(|key| key.to_string() == text);
    match subject.split_once(':') {
        Some(("role", role)) if role == NODE_ROLE || role.starts_with(EXTENSION_ROLE) => {
            Some("is not a role of people; use one like \"role:household\"")
        }
        Some(("role", GUEST)) => {
            Some("is not a role that guests share; name each token, like \"role:token-ann\"")
        }
        Some(("role", role)) if ProgramId::new(role).is_ok() => None,
        Some(("key", key)) if is_key(key) => None,
        // A grant to `any` would make every key known to the realm, including those of revoked tokens.
        None if subject == "any" => {
            Some("would include revoked tokens; use a role like \"role:household\"")
        }
        _ => Some(
            "is not a role or a key; write \"role:household\", \"role:token-ann\" for the token ann, \
             or \"key:HEX\" in lower case",
        ),
    }
}

/// Allows only paths with a single spelling, so that the node and the app agree on what a secret opens.
fn hook_fault(path: &str) -> Option<&'static str> {
    let is_plain = |part: &str| {
        !matches!(part, "" | "." | "..")
            && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
    };
    match path.strip_prefix('/') {
        _ if path.len() > HOOK_BYTES_MAX => Some("is too long; shorten it"),
        Some(rest) if rest.split_terminator('/').all(is_plain) => None,
        _ => Some("is not a plain path; use one like \"/ring\", of letters, digits and - . _ ~"),
    }
}

/// Refuses the project's own folder too, since visitors could then download its source and settings.
fn check_folder(folder: &str) -> Result<()> {
    let is_inside = !folder.starts_with('/')
        && !folder.contains(['\\', ':'])
        && folder.split('/').all(|part| part != "..")
        && folder.split('/').any(|part| !matches!(part, "" | "."));
    if !is_inside || folder.contains(steers) {
        return Err(Error::invalid(format!(
            "http.files: {folder:?} is not a folder inside the project; use one like \"public\""
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn table(json: Value) -> Http {
        serde_json::from_value(json).unwrap()
    }

    #[test]
    fn a_refusal_names_the_key() {
        let many: Vec<_> = (0..=HOOKS_MAX).map(|number| format!("/{number}")).collect();
        for (key, values) in [
            ("title", json!([" ", "a\nb", "x".repeat(TITLE_CHARS_MAX + 1)])),
            ("visitors", json!([["ann"], ["any"], ["program:a"], ["key:12"], ["role:guest"]])),
            ("visitors", json!([["role:node"], ["role:extension-a"], ["role:a", "role:a"]])),
            (
                "hooks",
                json!([[""], ["ring"], ["//"], ["/a/../b"], ["/a?b"], ["/*"], ["/%2e"], many]),
            ),
            ("files", json!(["", ".", "./", "/srv", "a/../..", "C:\\a"])),
        ] {
            for value in values.as_array().unwrap() {
                let error = table(json!({key: value})).check("shop").unwrap_err();
                assert!(error.message.starts_with(&format!("http.{key}")), "{value}: {error}");
            }
        }
    }

    #[test]
    fn the_name_must_be_a_host_label() {
        let http = table(json!({
            "title": "Einkäufe",
            "visitors": ["role:household", "role:token-ann"],
            "hooks": ["/", "/v1/ring", "/bell/"],
            "files": "./web/dist/",
        }));
        assert_eq!(http.check("my-shop"), Ok(()));
        for name in ["my_shop", "my-shop-"] {
            assert!(http.check(name).unwrap_err().message.ends_with("use \"my-shop\""));
        }
    }

    #[test]
    fn only_wider_access_needs_approval() {
        let narrow = table(json!({"visitors": ["role:a"], "hooks": ["/a"]}));
        let wide = table(json!({"visitors": ["role:a", "role:b"], "hooks": ["/a", "/b"]}));
        assert!(narrow.news(Some(&wide)).is_empty());
        let news = wide.news(Some(&narrow));
        assert!(news[0].ends_with(": role:b.") && news[1].contains(" at /b, from"), "{news:?}");
        assert_eq!(Http::default().news(None).len(), 1);
    }
}
