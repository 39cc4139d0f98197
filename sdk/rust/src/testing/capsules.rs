//! In-memory capsules for tests to set up and inspect.

pub(crate) mod host;

use std::{collections::BTreeMap, sync::Arc};

/// The capsules of a [`Realm`](super::Realm), with their holds and grants.
///
/// As in a real realm, a program needs a grant to access a path.
#[derive(Clone, Debug, Default)]
pub struct Capsules {
    paths: BTreeMap<String, Capsule>,
    /// By program and id.
    pub(super) holds: BTreeMap<(String, String), Hold>,
    /// Programs and prefixes with `sys/get`.
    grants: Vec<(String, String)>,
    /// Programs and prefixes with `sys/get_raw`.
    raw_grants: Vec<(String, String)>,
    on_read: Vec<String>,
    /// A counter that makes each id unique.
    versions: u64,
    /// The ids that the running instruction names. A plain instruction has no list.
    pub(super) named: Option<Vec<String>>,
    pub(super) handles: host::Handles,
}

#[derive(Clone, Debug)]
struct Capsule {
    id: String,
    /// The first path. A capsule that a program wrote has none.
    path: Option<String>,
    content: Arc<[u8]>,
}

#[derive(Clone, Debug)]
pub(super) struct Hold {
    capsule: Capsule,
    count: u64,
}

impl Capsules {
    /// Stores a new capsule at `path` and returns its id.
    pub fn put(&mut self, path: &str, content: impl AsRef<[u8]>) -> String {
        let capsule = self.version(Some(path), content.as_ref());
        let id = capsule.id.clone();
        self.paths.insert(path.to_owned(), capsule);
        id
    }

    /// Deletes `path`; true if the path was there. A held capsule stays.
    pub fn delete(&mut self, path: &str) -> bool {
        self.paths.remove(path).is_some()
    }

    /// Gives `program` the grant `sys/get` on `prefix`. By default, the program under test is `test`.
    pub fn grant(&mut self, program: &str, prefix: &str) {
        self.grants.push((program.to_owned(), prefix.to_owned()));
    }

    /// Gives `program` the grant `sys/get_raw` on `prefix`.
    pub fn grant_raw(&mut self, program: &str, prefix: &str) {
        self.raw_grants.push((program.to_owned(), prefix.to_owned()));
    }

    /// Gives `prefix` a policy with `on-read` transforms, so that `open` needs [`Self::grant_raw`] there.
    pub fn transform_on_read(&mut self, prefix: &str) {
        self.on_read.push(prefix.to_owned());
    }

    /// The content at a path, or of a held capsule with this id.
    pub fn content(&self, capsule: &str) -> Option<&[u8]> {
        self.find(capsule).map(|capsule| &*capsule.content)
    }

    /// The ids that `program` holds, each with its number of holds.
    pub fn held(&self, program: &str) -> BTreeMap<String, u64> {
        let holds = self.holds.iter().filter(|((holder, _), _)| holder == program);
        holds.map(|((_, id), hold)| (id.clone(), hold.count)).collect()
    }

    /// The ids of the capsules that an instruction names.
    pub(super) fn ids(&self, capsules: &[&str]) -> Result<Vec<String>, String> {
        let id = |name: &&str| match self.find(name) {
            Some(capsule) => Ok(capsule.id.clone()),
            None => Err(format!("capsule {name}: not in this test realm; put it first")),
        };
        capsules.iter().map(id).collect()
    }

    fn find(&self, capsule: &str) -> Option<&Capsule> {
        let mut held = self.holds.values().map(|hold| &hold.capsule);
        self.paths.get(capsule).or_else(|| held.find(|held| held.id == capsule))
    }

    fn version(&mut self, path: Option<&str>, content: &[u8]) -> Capsule {
        self.versions += 1;
        let id = blake3::hash(&self.versions.to_le_bytes()).to_string();
        Capsule { id, path: path.map(str::to_owned), content: content.into() }
    }
}
