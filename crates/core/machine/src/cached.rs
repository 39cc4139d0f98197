//! A cache for a table that is built from many keys and read often.

use crate::{Fault, Halt, grants::Read};
use althing_protocol::Hash;
use althing_state::{Key, Scope, Value};
use std::sync::{Arc, Mutex, PoisonError};

/// The most recently used table, with its version. The state stores the version, a hash chain over the full content of
/// all changes. So equal versions mean equal tables, even after a savepoint was rolled back.
#[derive(Debug)]
pub(crate) struct Cached<T>(Mutex<Option<(Value, Arc<T>)>>);

impl<T> Default for Cached<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> Cached<T> {
    /// Returns the table for the version stored at `key` in `state`. Calls `load` on a cache miss.
    pub(crate) fn get<S: Read>(
        &self,
        state: &S,
        key: &Key,
        load: impl FnOnce(&S) -> Result<T, Halt>,
    ) -> Result<Arc<T>, Halt> {
        let version = state.read_often(key)?.unwrap_or_default();
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((of, content)) = &*cached
            && *of == version
        {
            return Ok(Arc::clone(content));
        }
        let content = Arc::new(load(state)?);
        *cached = Some((version, Arc::clone(&content)));
        Ok(content)
    }

    /// Applies a state change to the cached table too, if the cache holds `versions.old`.
    pub(crate) fn amend(&self, versions: Versions, amend: impl FnOnce(&mut T))
    where
        T: Clone,
    {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((version, content)) = &mut *cached
            && *version == versions.old
        {
            amend(Arc::make_mut(content));
            *version = versions.new;
        }
    }
}

/// A table's versions before and after a change.
#[derive(Debug)]
pub(crate) struct Versions {
    old: Value,
    pub(crate) new: Value,
}

/// Hashes `change` into the version at `key`.
pub(crate) fn touch(scope: &mut Scope, key: Key, change: &[u8]) -> Result<Versions, Fault> {
    let old = scope.get(&key)?.unwrap_or_default();
    let new = Value::from(Hash::of(&[&old, change].concat()).0.as_slice());
    scope.put(key, Value::clone(&new))?;
    Ok(Versions { old, new })
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_state::{Page, Range, StateError};
    use std::cell::Cell;

    /// A state that has nothing but a version.
    struct At(u8);

    impl Read for At {
        fn read(&self, _: &Key) -> Result<Option<Value>, StateError> {
            Ok(Some(version(self.0)))
        }

        fn page(&self, _: &str, _: Range<'_>, _: usize) -> Result<Page, StateError> {
            Ok(Page::default())
        }
    }

    fn version(n: u8) -> Value {
        Value::from([n])
    }

    #[test]
    fn amending_avoids_a_reload_and_applies_only_to_the_cached_version() {
        let cached = Cached::default();
        let loads = Cell::new(0);
        let get = |at: u8| -> Vec<u8> {
            let load = |_: &At| {
                loads.set(loads.get() + 1);
                Ok(vec![at])
            };
            cached.get(&At(at), &Key::new("k", b""), load).unwrap().to_vec()
        };
        let amend = |old: u8, new: u8| {
            let versions = Versions { old: version(old), new: version(new) };
            cached.amend(versions, |content: &mut Vec<u8>| content.push(new));
        };
        assert_eq!(get(1), [1]);
        amend(1, 2);
        assert_eq!((get(2), loads.get()), (vec![1, 2], 1));
        // The change starts from a version that is not cached.
        amend(1, 3);
        assert_eq!((get(2), loads.get()), (vec![1, 2], 1));
        assert_eq!((get(3), loads.get()), (vec![3], 2));
        // The state rolls back to the version before the change.
        amend(3, 4);
        assert_eq!((get(3), loads.get()), (vec![3], 3));
    }
}
