//! The paths of files in an operation's input. The node gives them their stored Unicode spelling before it checks a grant.
//!
//! Operations on keys declare none, since a key is just bytes.

use serde_json::Value;

/// The files that a path may refer to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Among {
    /// The files that exist now.
    Present,
    /// Also deleted files and earlier versions.
    History,
}

/// Where an operation has paths. A field inside an object, or inside each object of a list, is written like `source.path`.
#[derive(Clone, Copy, Debug)]
pub struct Paths {
    /// The fields of the input that hold a path, or a list of them.
    pub fields: &'static [&'static str],
    /// Tells from an input which files its paths refer to, if any.
    pub among: fn(&Value) -> Option<Among>,
    /// The field of the input that says where the previous call has stopped.
    pub cursor: Option<&'static str>,
    /// The fields of the output whose paths begin with the first of `fields` as the caller has spelled it. The cursor
    /// then does so too.
    pub echoed: &'static [&'static str],
}

impl Paths {
    /// Paths of the files that exist now.
    pub const fn of(fields: &'static [&'static str]) -> Self {
        Self { fields, among: |_| Some(Among::Present), cursor: None, echoed: &[] }
    }

    /// Paths that may also be those of deleted files.
    pub const fn in_history(fields: &'static [&'static str]) -> Self {
        Self::of(fields).among(|_| Some(Among::History))
    }

    /// Lets the input decide which files the paths refer to.
    #[must_use]
    pub const fn among(self, among: fn(&Value) -> Option<Among>) -> Self {
        Self { among, ..self }
    }

    /// Names the cursor.
    #[must_use]
    pub const fn resumed_at(self, cursor: &'static str) -> Self {
        Self { cursor: Some(cursor), ..self }
    }

    /// Names the fields of the output that keep the caller's spelling.
    #[must_use]
    pub const fn echoed_in(self, echoed: &'static [&'static str]) -> Self {
        Self { echoed, ..self }
    }

    /// The fields of the input itself that this declaration names.
    pub(crate) fn outer_fields(&self) -> impl Iterator<Item = &'static str> {
        let named = self.fields.iter().copied().chain(self.cursor);
        named.map(|field| field.split_once('.').map_or(field, |(outer, _)| outer))
    }
}

impl<const N: usize> From<&'static [&'static str; N]> for Paths {
    fn from(fields: &'static [&'static str; N]) -> Self {
        Self::of(fields)
    }
}
