//! The names that the responder answers for. Each has its own claim and turns, so one conflict affects no other name.

use super::{claim::Claim, packet::Subject, turns::Turns};
use crate::{Directory, names::LOCAL, standing::AppConflict};
use althing_protocol::RealmId;
use std::iter::once;
use tokio::time::Instant;

pub(super) struct Entry {
    pub(super) subject: Subject,
    pub(super) claim: Claim,
    pub(super) turns: Turns,
}

impl Entry {
    fn new(name: &str, realm_id: &RealmId, links: usize) -> Self {
        Self {
            subject: Subject::new(name, realm_id),
            claim: Claim::new(Instant::now()),
            turns: Turns::new(links),
        }
    }

    fn next_due(&self) -> Instant {
        let query = self.claim.next();
        self.turns.next().map_or(query, |answer| answer.min(query))
    }
}

pub(super) struct Entries {
    pub(super) realm: Entry,
    apps: Vec<Entry>,
    realm_id: RealmId,
    links: usize,
}

impl Entries {
    pub(super) fn new(name: &str, realm_id: RealmId, links: usize) -> Self {
        Self { realm: Entry::new(name, &realm_id, links), apps: Vec::new(), realm_id, links }
    }

    /// Adds and removes the names of apps. The other names keep their claims, and are answered without a gap.
    pub(super) fn follow(&mut self, directory: &Directory) {
        // While another realm has `home.local`, its people expect their own app at `shop-home.local`.
        if !self.realm.claim.is_held() {
            return;
        }
        let hosts = directory.app_hosts();
        self.apps.retain(|app| hosts.iter().any(|host| host == app.subject.name()));
        for host in hosts.iter().filter(|host| host.ends_with(LOCAL)) {
            if self.apps.iter().all(|app| app.subject.name() != host) {
                self.apps.push(Entry::new(host, &self.realm_id, self.links));
            }
        }
    }

    pub(super) fn all(&mut self) -> impl Iterator<Item = &mut Entry> {
        once(&mut self.realm).chain(&mut self.apps)
    }

    pub(super) fn next_due(&self) -> Instant {
        self.apps.iter().map(Entry::next_due).fold(self.realm.next_due(), Instant::min)
    }

    pub(super) fn app_conflict(&self) -> Option<AppConflict> {
        self.apps.iter().find_map(|app| {
            let rival = app.claim.standing().rival()?;
            Some(AppConflict { host: app.subject.name().to_owned(), rival })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_apps(apps: &[&str]) -> Directory {
        Directory {
            apps: apps.iter().map(|app| (*app).to_owned()).collect(),
            ..Directory::default()
        }
    }

    fn holding_shop() -> Entries {
        let mut entries = Entries::new("home.local", RealmId([1; 32]), 1);
        entries.follow(&with_apps(&["shop"]));
        assert!(entries.apps.is_empty(), "the realm's name comes first");
        entries.realm.claim.note_member();
        entries.follow(&with_apps(&["shop"]));
        entries.apps[0].claim.note_member();
        entries
    }

    fn held(entries: &mut Entries) -> Vec<(&str, bool)> {
        entries.all().map(|entry| (entry.subject.name(), entry.claim.is_held())).collect()
    }

    #[test]
    fn installing_or_removing_an_app_leaves_other_names_held() {
        let mut entries = holding_shop();
        entries.follow(&with_apps(&["bell", "shop"]));
        assert_eq!(
            held(&mut entries),
            [("home.local", true), ("shop-home.local", true), ("bell-home.local", false)]
        );
        entries.follow(&with_apps(&[]));
        assert_eq!(held(&mut entries), [("home.local", true)]);
    }

    #[test]
    fn a_conflict_is_reported_with_the_host_of_the_app() {
        let mut entries = holding_shop();
        assert_eq!(entries.app_conflict(), None);
        let rival = [10, 0, 0, 9].into();
        entries.apps[0].claim.note_rival(rival, Instant::now());
        assert_eq!(
            entries.app_conflict(),
            Some(AppConflict { host: "shop-home.local".into(), rival })
        );
    }
}
