//! A list type that only accepts items that passed the read check.

use super::Clearance;
use althing_protocol::Result;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{ops::Deref, slice, vec};

/// The items that the caller may see.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(transparent)]
#[schemars(inline)]
pub struct Visible<T>(Vec<T>);

impl<T> Visible<T> {
    /// Adds an item.
    pub fn push(&mut self, _: Clearance, item: T) {
        self.0.push(item);
    }

    /// Keeps the first `count` items.
    pub fn truncate(&mut self, count: usize) {
        self.0.truncate(count);
    }

    /// Transforms each item.
    pub fn map<U>(self, change: impl FnMut(T) -> U) -> Visible<U> {
        Visible(self.0.into_iter().map(change).collect())
    }

    /// Fallible version of [`Self::map`].
    ///
    /// # Errors
    /// Returns the first error from `change`.
    pub fn try_map<U>(self, change: impl FnMut(T) -> Result<U>) -> Result<Visible<U>> {
        self.0.into_iter().map(change).collect::<Result<_>>().map(Visible)
    }

    /// Yields each item with its clearance, for building another list.
    pub fn into_cleared(self) -> impl Iterator<Item = (Clearance, T)> {
        self.0.into_iter().map(|item| (Clearance(()), item))
    }
}

impl<T> Default for Visible<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> FromIterator<(Clearance, T)> for Visible<T> {
    fn from_iter<I: IntoIterator<Item = (Clearance, T)>>(items: I) -> Self {
        Self(items.into_iter().map(|(_, item)| item).collect())
    }
}

impl<T> Deref for Visible<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T> From<Visible<T>> for Vec<T> {
    fn from(visible: Visible<T>) -> Self {
        visible.0
    }
}

impl<T> IntoIterator for Visible<T> {
    type Item = T;
    type IntoIter = vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'a, T> IntoIterator for &'a Visible<T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}
