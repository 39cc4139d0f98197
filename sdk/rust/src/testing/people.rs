//! The person who calls in a test realm.

use super::{Realm, host::with};
use crate::{context::Caller, people::Person};

impl Realm {
    /// Lets the person `id`, a member of `roles`, make the next calls. Each id has its own key.
    pub fn sign_in(&mut self, id: &str, name: &str, roles: &[&str]) {
        self.context.author = blake3::hash(id.as_bytes()).into();
        let roles = roles.iter().map(|role| (*role).to_owned()).collect();
        self.people
            .insert(self.context.author, (Person { id: id.into(), name: name.into() }, roles));
    }

    fn calling_person(&self) -> Option<(Person, Vec<String>)> {
        let unnamed = || {
            let id = Caller::Key(self.context.author).to_string();
            (Person { name: id.clone(), id }, Vec::new())
        };
        self.context
            .caller
            .is_none()
            .then(|| self.people.get(&self.context.author).cloned().unwrap_or_else(unnamed))
    }
}

pub(crate) fn caller() -> Option<Person> {
    with(|realm| realm.calling_person()).map(|(person, _)| person)
}

pub(crate) fn has_role(role: &str) -> bool {
    with(|realm| realm.calling_person()).is_some_and(|(_, roles)| roles.iter().any(|it| it == role))
}
