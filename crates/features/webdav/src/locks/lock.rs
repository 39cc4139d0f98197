//! One lock, as it is stored and as clients see it.

use althing_capsules::path::composed;
use dav_server::{davpath::DavPath, ls::DavLock};
use serde::{Deserialize, Serialize};
use std::time::Duration;
use xmltree::{Element, XMLNode};

/// A longer description of a lock's owner is cut.
const OWNER_CHARS_MAX: usize = 256;
/// Stands in for the token of somebody else's lock.
const HIDDEN_TOKEN: &str = "opaquelocktoken:00000000-0000-0000-0000-000000000000";

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Lock {
    /// The last part of its key.
    pub(super) name: String,
    pub(super) token: String,
    /// The key of the caller that took it.
    pub(super) holder: String,
    /// The name of the device, if a Mac took it. All programs of a Mac share one lock on a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) mac: Option<String>,
    pub(super) scope: Scope,
    /// The path of its URL.
    pub(super) href: String,
    pub(super) owner: Option<Owner>,
    pub(super) is_shared: bool,
    pub(super) ends_us: u64,
}

/// The paths that a lock or a request concerns.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Scope {
    /// In the stored spelling, to which grants apply.
    pub(super) path: String,
    /// Composed, and with a trailing slash, so that all names of a resource compare equal.
    normalised: String,
    is_deep: bool,
}

impl Scope {
    pub(super) fn new(path: String, is_deep: bool) -> Self {
        let normalised = format!("{}/", composed(path.trim_end_matches('/')));
        Self { path, normalised, is_deep }
    }

    /// Whether the top of `other` lies within this scope.
    pub(super) fn covers(&self, other: &Self) -> bool {
        self.normalised == other.normalised
            || (self.is_deep && other.normalised.starts_with(&self.normalised))
    }

    /// The inner of the two scopes, if they overlap.
    pub(super) fn overlap<'a>(&'a self, other: &'a Self) -> Option<&'a Self> {
        if self.covers(other) { Some(other) } else { other.covers(self).then_some(self) }
    }
}

/// How the client describes its user to others. Only text is kept, so no client can put markup into their listings.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Owner {
    text: String,
    is_href: bool,
}

impl Owner {
    pub(super) fn of(element: &Element) -> Self {
        let href = element.get_child("href");
        let text = href.unwrap_or(element).get_text().unwrap_or_default();
        let text = text.chars().filter(|it| !it.is_control()).take(OWNER_CHARS_MAX).collect();
        Self { text, is_href: href.is_some() }
    }

    fn element(&self) -> Element {
        let wrap = |name: &str, child: XMLNode| {
            let mut element = Element::new(name);
            element.prefix = Some("D".into());
            element.children.push(child);
            element
        };
        let text = XMLNode::Text(self.text.clone());
        wrap("owner", if self.is_href { XMLNode::Element(wrap("href", text)) } else { text })
    }
}

impl Lock {
    /// Describes the lock to `reader`, who has asked about `path`.
    pub(super) fn show(&self, reader: &str, path: &DavPath, left: Duration) -> DavLock {
        DavLock {
            token: if self.holder == reader { self.token.clone() } else { HIDDEN_TOKEN.into() },
            path: Box::new(DavPath::new(&self.href).unwrap_or_else(|_| path.clone())),
            owner: self.owner.as_ref().map(|owner| Box::new(owner.element())),
            timeout: Some(left),
            shared: self.is_shared,
            deep: self.scope.is_deep,
            ..refusal(path)
        }
    }
}

/// The library takes a conflicting lock as the only reason for a refusal. This one reveals nothing.
pub(super) fn refusal(path: &DavPath) -> DavLock {
    DavLock {
        token: HIDDEN_TOKEN.into(),
        path: Box::new(path.clone()),
        principal: None,
        owner: None,
        timeout_at: None,
        timeout: None,
        shared: false,
        deep: false,
    }
}

#[cfg(test)]
mod tests {
    use super::Scope;

    #[test]
    fn scopes_compare_whole_names_in_any_spelling() {
        let scope = |path: &str, is_deep| Scope::new(path.into(), is_deep);
        assert!(scope("/B\u{fc}ro/", false).covers(&scope("/Bu\u{308}ro", false)));
        assert!(scope("/", true).covers(&scope("/a/b", false)));
        assert!(!scope("/a", false).covers(&scope("/a/b", false)));
        assert!(scope("/a", true).overlap(&scope("/ab", true)).is_none());
    }
}
