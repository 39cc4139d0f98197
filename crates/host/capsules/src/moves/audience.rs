//! Compares who can read a file before and after a move.

use super::route::Route;
use crate::{
    Rule,
    access::{GET_RAW, need},
    copy::Transfer,
    hidden_folder, mount,
    share::may_be_link,
};
use althing_machine::Subject;
use althing_protocol::{
    PublicKey, Result, SYS,
    grant::{OPENED, PRESENT},
    is_prefix,
    v1::Grant,
};
use althing_realm::{GrantTable, Realm, View, access::Privacy};
use althing_transforms::Trigger;
use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

/// Whether a move from `from` to `to` hides a file, from other people or in a hidden folder.
pub(crate) fn hides(privacy: &Privacy, from: &str, to: &str) -> bool {
    privacy.shuts_out(from, to) || hidden_folder::is_entered(privacy, from, to)
}

/// A snapshot of the grants and links that decide who reads files.
pub(crate) struct Audiences {
    table: Arc<GrantTable>,
    /// The same with the hidden folders reserved, as links meet it.
    guest_table: GrantTable,
    /// The table without links, which tells their keys from those of people.
    stored: Arc<GrantTable>,
    now_us: u64,
    by_prefix: HashMap<Vec<u8>, Vec<Grant>>,
}

/// The ways in which a move shows more than before.
#[derive(Default)]
pub(super) struct Exposure {
    /// Tokens, keys and links that gain access to a file.
    keys: BTreeSet<PublicKey>,
    programs: BTreeSet<String>,
    /// A private folder that a file leaves for its surroundings, or for a path that is not private.
    pub(super) private: Option<String>,
    /// The prefix of a policy whose `on-read` transforms no longer apply to some reader.
    policy: Option<String>,
}

/// The innermost grant and policy of a path. Paths in the same zone read alike.
#[derive(PartialEq, Eq, Hash)]
struct Zone<'a> {
    grant: Option<&'a [u8]>,
    policy: String,
}

impl Audiences {
    /// Blocks.
    pub(crate) fn of(realm: &Realm) -> Result<Self> {
        let (table, now_us) = realm.grants_with_links()?;
        let mut by_prefix = HashMap::<_, Vec<Grant>>::new();
        // `sys` holds the reservations, and the marks of folders that were private once.
        let subjects = table.subjects().chain([Subject::Program(SYS)]);
        let held = subjects.flat_map(|it| table.live_grants(it, now_us)).map(|(_, grant)| grant);
        let hidden = Vec::from_iter(hidden_folder::reservations(&Privacy::of(&table, now_us)));
        for grant in held.chain(table.exclusive_grants(now_us)).chain(&hidden) {
            if ["get", "list", GET_RAW, OPENED].iter().any(|method| grant.is_for(SYS, method)) {
                by_prefix.entry(grant.prefix.clone()).or_default().push(grant.clone());
            }
        }
        let mut guest_table = GrantTable::clone(&table);
        guest_table.reserve(hidden);
        let (stored, _) = realm.grants()?;
        Ok(Self { table, guest_table, stored, now_us, by_prefix })
    }

    fn table_of(&self, subject: Subject<'_>) -> &GrantTable {
        match subject {
            Subject::Key(key) if may_be_link(&self.stored, key) => &self.guest_table,
            _ => &self.table,
        }
    }

    /// The grants that cover `path`, innermost first.
    fn around(&self, path: &str) -> impl Iterator<Item = &Grant> {
        let path = path.as_bytes();
        let starts = (0..=path.len()).rev().map(move |end| &path[..end]);
        let prefixes = starts.filter(move |start| is_prefix(start, path));
        prefixes.filter_map(|prefix| self.by_prefix.get(prefix)).flatten()
    }

    fn innermost_grant(&self, path: &str) -> Option<&[u8]> {
        self.around(path).next().map(|grant| grant.prefix.as_slice())
    }

    fn zone(&self, path: &str, rule: &Rule) -> Zone<'_> {
        Zone { grant: self.innermost_grant(path), policy: rule.prefix.clone() }
    }

    /// The innermost private folder around `path`.
    fn private_folder(&self, path: &str) -> Option<&[u8]> {
        let mut reservations = self.around(path).filter(|grant| grant.exclusive);
        let innermost = reservations.find(|it| it.is_for(SYS, "get") || it.is_for(SYS, "list"))?;
        Some(&innermost.prefix)
    }

    /// Whether any of `transfers` [`hides`] its file.
    pub(super) fn hides_any(&self, transfers: &[Transfer]) -> bool {
        let privacy = Privacy::of(&self.table, self.now_us);
        let mut compared = HashSet::new();
        transfers.iter().any(|Transfer { source, to }| {
            compared.insert([self.innermost_grant(&source.path), self.innermost_grant(to)])
                && hides(&privacy, &source.path, to)
        })
    }

    /// Whether `companion` would gain a reader that its `photo` does not, or lose a privacy that the photo does not.
    pub(super) fn exposes_more(&self, companion: &Route, photo: &Route) -> bool {
        let folders = |it: &Route| [self.private_folder(&it.from), self.private_folder(&it.to)];
        let [old, new] = folders(companion);
        if old.is_some() && old != new && [old, new] != folders(photo) {
            return true;
        }
        self.table.subjects().any(|subject| {
            let table = self.table_of(subject);
            ["get", "list", GET_RAW].into_iter().any(|method| {
                let may = |path: &str| table.allows(subject, &need(method, path), self.now_us);
                let gains = |route: &Route| may(&route.to) && !may(&route.from);
                gains(companion) && !gains(photo)
            })
        })
    }

    /// Whether an old version that is hidden from somebody at `from` is hidden at `to` as well. This compares grants
    /// and not readers, because a grant's age determines how far back it reaches.
    pub(crate) fn keeps_past_hidden(&self, from: &str, to: &str) -> bool {
        let mut gained = self.around(to).filter(|it| !is_prefix(&it.prefix, from.as_bytes()));
        let mut lost = self.around(from).filter(|it| !is_prefix(&it.prefix, to.as_bytes()));
        gained.all(|grant| grant.method.split('|').any(|method| method == PRESENT))
            && !lost.any(|grant| grant.exclusive || grant.method == OPENED)
    }

    /// Adds what `transfers` would expose to `exposure`, once the `arriving` rules are set. Blocks.
    pub(super) fn compare(
        &self,
        view: &View,
        transfers: &[Transfer],
        arriving: &[Rule],
        exposure: &mut Exposure,
    ) -> Result<()> {
        let mut compared = HashSet::new();
        for transfer @ Transfer { source, to } in transfers {
            let stored = Rule::of(view, to)?;
            let nearer = arriving.iter().rfind(|rule| {
                rule.prefix.len() >= stored.prefix.len()
                    && is_prefix(rule.prefix.as_bytes(), to.as_bytes())
            });
            let rule = nearer.unwrap_or(&stored);
            if compared.insert([self.zone(&source.path, &source.rule), self.zone(to, rule)]) {
                self.compare_one(view, transfer, rule, exposure)?;
            }
        }
        Ok(())
    }

    fn compare_one(
        &self,
        view: &View,
        Transfer { source, to }: &Transfer,
        new_rule: &Rule,
        exposure: &mut Exposure,
    ) -> Result<()> {
        let from = source.path.as_str();
        // This counts even without another reader, since the next member or a link that follows would be one.
        if let Some(folder) = self.private_folder(from) {
            let surrounds = |outer: &[u8]| outer != folder && is_prefix(outer, folder);
            if self.private_folder(to).is_none_or(surrounds) {
                exposure.private = Some(String::from_utf8_lossy(folder).into());
            }
        }
        let transforms = source.rule.transforms(Trigger::OnRead);
        let keeps_transforms = transforms == new_rule.transforms(Trigger::OnRead);
        let mount_program = mount::of(view, to)?.map(|mount| mount.program);
        for subject in self.table.subjects() {
            let table = self.table_of(subject);
            let may = |method, path| table.allows(subject, &need(method, path), self.now_us);
            let gains = |method| may(method, to.as_str()) && !may(method, from);
            // A link may follow the file, so it counts although it does not cover the new path yet.
            let is_filtered = !transforms.is_empty() && may("get", from) && !may(GET_RAW, from);
            if is_filtered && (!keeps_transforms || gains(GET_RAW)) {
                exposure.policy = Some(source.rule.prefix.clone());
            }
            if !gains("get") && !gains("list") {
                continue;
            }
            match subject {
                Subject::Key(key) => exposure.keys.insert(*key),
                // A mount's program is the folder itself, and not one of its readers.
                Subject::Program(id) if mount_program.as_deref() == Some(id) => continue,
                Subject::Program(id) => exposure.programs.insert(id.to_owned()),
            };
        }
        Ok(())
    }
}

impl Exposure {
    /// Describes the exposure, if there is any. Readers are only counted, since few callers may list them.
    pub(super) fn describe(&self, link_keys: &BTreeSet<PublicKey>) -> Option<String> {
        let mut reasons = Vec::new();
        if let Some(folder) = &self.private {
            reasons.push(format!("the new place is less private than {folder}"));
        }
        let links = self.keys.intersection(link_keys).count();
        match links {
            0 => {}
            1 => reasons.push("a link shares the new place".into()),
            _ => reasons.push(format!("{links} links share the new place")),
        }
        match self.keys.len() - links + self.programs.len() {
            0 => {}
            1 => reasons.push("1 more person or program can read there".into()),
            readers => reasons.push(format!("{readers} more people or programs can read there")),
        }
        if let Some(prefix) = &self.policy {
            reasons.push(format!("the policy of {prefix} no longer hides the originals"));
        }
        (!reasons.is_empty()).then(|| reasons.join(", and "))
    }
}
