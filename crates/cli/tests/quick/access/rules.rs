//! A minimal reference model of the read permissions in `docs/guides/people/access.md`.

use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct Rules {
    /// Tokens that are still valid.
    pub(super) people: BTreeSet<String>,
    /// Role memberships, as pairs of person and `role:NAME`.
    pub(super) roles: BTreeSet<(String, String)>,
    /// Get and list grants, as pairs of subject (person or role) and folder.
    pub(super) grants: Vec<(String, &'static str)>,
    /// Grants that also allow access to history.
    pub(super) holders: Vec<(String, &'static str)>,
    pub(super) private: BTreeSet<&'static str>,
    pub(super) links: Vec<Link>,
}

/// A file or folder that was shared while it was not private.
pub(super) struct Link {
    guest: String,
    /// Where it is now.
    pub(super) path: String,
}

pub(super) fn is_within(path: &str, folder: &str) -> bool {
    format!("{path}/").starts_with(&format!("{folder}/"))
}

impl Rules {
    pub(super) fn share(&mut self, guest: &str, path: &str) {
        self.links.push(Link { guest: guest.into(), path: path.into() });
    }

    pub(super) fn reads(&self, person: &str, path: &str) -> bool {
        let shows = |link: &Link| self.is(person, &link.guest) && is_within(path, &link.path);
        if self.links.iter().any(shows) && !self.is_private(path) {
            return true;
        }
        let private = self.private.iter().filter(|folder| is_within(path, folder));
        let nearest = private.max().copied().unwrap_or_default();
        self.grants.iter().chain(&self.holders).any(|(subject, folder)| {
            self.is(person, subject) && is_within(path, folder) && is_within(folder, nearest)
        })
    }

    pub(super) fn is_private(&self, path: &str) -> bool {
        self.private.iter().any(|folder| is_within(path, folder))
    }

    pub(super) fn holds(&self, person: &str, path: &str) -> bool {
        self.holders
            .iter()
            .any(|(subject, folder)| self.is(person, subject) && is_within(path, folder))
    }

    pub(super) fn reads_log(&self, person: &str) -> bool {
        self.is(person, "role:reader")
    }

    pub(super) fn is(&self, person: &str, subject: &str) -> bool {
        self.people.contains(person)
            && (subject == person || self.roles.contains(&(person.into(), subject.into())))
    }
}
