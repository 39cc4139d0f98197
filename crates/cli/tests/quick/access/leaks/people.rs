//! The steps that change who may read: people, grants, roles and private folders.

use super::{ELDER, NAMESAKE, Run, marker};
use rand::{
    RngExt,
    seq::{IndexedRandom, IteratorRandom, SliceRandom},
};
use serde_json::json;

impl Run {
    fn person(&mut self) -> String {
        let others = self.rules.people.iter().filter(|name| *name != ELDER);
        others.choose(&mut self.random).unwrap().clone()
    }

    fn subject(&mut self) -> String {
        if self.random.random_ratio(1, 3) { "role:parents".into() } else { self.person() }
    }

    pub(super) fn token(&mut self, flags: &str) -> String {
        let name = format!("person{}", self.credentials.len());
        eprintln!("  token new {name} {flags}");
        let mut credentials = self.home.s3_token(&name, flags);
        if let Err(refusal) = self.home.add_password(&mut credentials) {
            // Guests get no password, and a short-lived token may have expired already.
            assert!(flags.contains("guest") || flags.contains("--ttl"), "{refusal}");
        }
        self.credentials.insert(name.clone(), credentials);
        self.rules.people.insert(name.clone());
        name
    }

    pub(super) fn add_member(&mut self, role: &str) -> String {
        let name = self.token(&format!("--role {role}"));
        self.rules.roles.insert((name.clone(), format!("role:{role}")));
        name
    }

    pub(super) fn add_person(&mut self) {
        let folder = self.folder();
        let is_private = self.rules.is_private(folder);
        let right = match self.random.random_range(0..4) {
            0 => return drop(self.add_member("household")),
            1 if !is_private => {
                let guest = self.token(&format!("--role guest --ttl 1h --prefix {folder}"));
                return self.rules.share(&guest, folder);
            }
            2 if !is_private => "--role writer",
            _ => "--grant sys/*",
        };
        let name = self.token(&format!("{right} --prefix {folder}"));
        self.rules.grants.push((name, folder));
    }

    pub(super) fn end_person(&mut self) {
        let name = if self.random.random() && self.rules.people.len() > 2 {
            let name = self.person();
            self.does(format!("token revoke {name}"));
            name
        } else {
            let name = self.token("--role household --ttl 2s");
            self.home.waits_for_denial(&format!("as {name} kv get /none"));
            self.home.call(
                "action:role.add.v1",
                json!({"role": "reader", "key": self.credentials[&name]["key"]}),
            );
            name
        };
        self.rules.people.remove(&name);
        self.given.retain(|(_, (subject, _))| *subject != name);
    }

    /// Gives a person a second device, which must see what she sees, and a lost one, which must see nothing.
    pub(super) fn add_devices(&mut self, name: &str) {
        let [kept, lost] = ["laptop", "phone"].map(|device| {
            self.does(format!("as {name} person add-device {device}"))["token"].clone()
        });
        self.does(format!("as {name} person sign-out phone"));
        self.credentials.get_mut(name).unwrap()["device"] = kept;
        let finder = format!("finder-of-{name}");
        self.home.user.write(&finder, lost.as_str().unwrap());
        self.credentials.insert(finder, json!({"secret_key": lost}));
    }

    /// Removes the person who has left a marker in her private folder, and adds another of the same name. To the model,
    /// that folder has no holder, so this must follow the steps that open folders.
    pub(super) fn replace_namesake(&mut self) {
        const HOME: &str = "/home/robin";
        self.rules.private.insert(HOME);
        let path = self.new_path(HOME);
        let text = marker(self.mark(&path));
        self.does(format!("as {NAMESAKE} kv put {path} {text}"));
        self.does(format!("person remove {NAMESAKE} --leave"));
        let added = self.does(format!("person add {NAMESAKE}"));
        let id = added["id"].as_str().unwrap().to_owned();
        self.home.user.write(&id, added["token"].as_str().unwrap());
        self.credentials
            .insert(id.clone(), json!({"key": added["key"], "secret_key": added["token"]}));
        self.rules.people.insert(id.clone());
        self.rules.roles.insert((id, "role:household".into()));
    }

    pub(super) fn give_grant(&mut self) {
        self.grant("sys/get|list");
    }

    fn grant(&mut self, right: &str) -> &'static str {
        let subject = self.subject();
        let folder = self.folder();
        let id = self.does(format!("grant {subject} {right} --prefix {folder}"))["id"].clone();
        self.given.push((id, (subject.clone(), folder)));
        self.rules.grants.push((subject, folder));
        folder
    }

    pub(super) fn revoke_grant(&mut self) {
        self.given.shuffle(&mut self.random);
        let Some((id, grant)) = self.given.pop() else { return };
        self.does(format!("revoke {id}"));
        let place = self.rules.grants.iter().position(|other| *other == grant);
        self.rules.grants.remove(place.unwrap());
    }

    pub(super) fn change_role(&mut self) {
        let name = self.person();
        let role = ["household", "parents"].choose(&mut self.random).unwrap();
        let membership = (name.clone(), format!("role:{role}"));
        let had = self.rules.roles.remove(&membership);
        self.rules.roles.extend((!had).then_some(membership));
        self.does(format!("role {} {role} {name}", if had { "remove" } else { "add" }));
    }

    pub(super) fn close(&mut self) {
        let folder = match self.random.random_range(0..3) {
            0 => self.grant("sys/get|list|put|delete --exclusive"),
            1 => {
                let folder = self.folder();
                self.does(format!("grant local sys/get --prefix {folder} --exclusive"));
                folder
            }
            _ => {
                let subject = self.subject();
                let folder = self.folder();
                self.does(format!("private add {folder} {subject}"));
                self.rules.holders.push((subject, folder));
                folder
            }
        };
        self.rules.private.insert(folder);
    }

    pub(super) fn open(&mut self) {
        let Some(&folder) = self.rules.private.iter().choose(&mut self.random) else { return };
        self.does(format!("private open {folder}"));
        self.rules.private.remove(folder);
        // Opening the folder replaces its exclusive grants with plain ones that have new ids.
        self.given.retain(|(_, (_, other))| *other != folder);
    }
}
