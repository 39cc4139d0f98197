//! In-memory capsules for tests to set up and inspect.

pub(crate) mod host;

use std::{collections::BTreeMap, sync::Arc};

/// The capsules of a [`Realm`](super::Realm), with their holds and grants.
///
/// As in a real realm, a program needs a grant to access a path.
#[derive(Clone, Debug, Default)]
pub struct Capsules {
    paths: BTreeMap<String, Capsule>,
    /// Holds, keyed by program and capsule id.
    pub(super) holds: BTreeMap<(String, String), Hold>,
    /// `sys/get` grants, as (program, prefix) pairs.
    grants: Vec<(String, String)>,
    /// `sys/get_raw` grants, as (program, prefix) pairs.
    raw_grants: Vec<(String, String)>,
    on_read: Vec<String>,
    /// A counter that makes each id unique.
    versions: u64,
    /// Capsule ids declared by the current instruction, or `None` if it has no capsule list.
    pub(super) named: Option<Vec<String>>,
    pub(super) handles: host::Handles,
}

#[derive(Clone, Debug)]
struct Capsule {
    id: String,
    /// The original path, or `None` for a capsule created by a program.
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

    /// Deletes `path` and returns whether it existed. A capsule with a hold remains accessible by id.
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

    /// Returns a capsule's content, looked up by path or, if it has a hold, by id.
    pub fn content(&self, capsule: &str) -> Option<&[u8]> {
        self.find(capsule).map(|capsule| &*capsule.content)
    }

    /// Returns `program`'s hold count for each capsule id.
    pub fn held(&self, program: &str) -> BTreeMap<String, u64> {
        let holds = self.holds.iter().filter(|((holder, _), _)| holder == program);
        holds.map(|((_, id), hold)| (id.clone(), hold.count)).collect()
    }

    /// Resolves an instruction's declared capsules to ids.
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
