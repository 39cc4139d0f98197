//! Where the chunks of a capsule are stored, and in which form.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt};

/// Maximum members per layout. Reads query all of them in parallel.
pub const MEMBERS_MAX: usize = 32;

/// Any `data` of the `data + parity` shards of a chunk are enough to rebuild it.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub struct Stripe {
    /// Number of data shards.
    pub data: u8,
    /// Number of parity shards. This many nodes can fail without data loss.
    pub parity: u8,
}

/// The members that store a capsule's chunks.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Layout {
    /// Erasure coding parameters. Absent if every member stores full copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stripe: Option<Stripe>,
    /// Distinct member ids. With erasure coding, the nth member stores the nth shard of each chunk.
    pub members: Vec<u64>,
}

/// How a member stores a chunk: as a full copy or as one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Form {
    /// The whole chunk.
    Copy,
    /// One of its shards.
    Shard {
        /// How the chunk was split.
        stripe: Stripe,
        /// Data shards come first.
        index: u8,
    },
}

impl Stripe {
    /// The number of all shards.
    pub fn shards(self) -> usize {
        usize::from(self.data) + usize::from(self.parity)
    }
}

impl Form {
    /// `None` for a copy.
    pub fn stripe(self) -> Option<Stripe> {
        match self {
            Self::Copy => None,
            Self::Shard { stripe, .. } => Some(stripe),
        }
    }

    pub(crate) fn is_parity(self) -> bool {
        matches!(self, Self::Shard { stripe, index } if index >= stripe.data)
    }

    /// Whether `forms` can rebuild the chunk: one copy, or enough distinct shards of one stripe.
    pub fn suffice(forms: impl IntoIterator<Item = Self>) -> bool {
        let forms = BTreeSet::from_iter(forms);
        let count = |stripe| forms.iter().filter(|form| form.stripe() == Some(stripe)).count();
        let is_enough = |stripe: Stripe| count(stripe) >= usize::from(stripe.data);
        forms.iter().any(|form| form.stripe().is_none_or(is_enough))
    }

    /// Parses a shard form.
    pub(crate) fn of_shard(text: &str) -> Option<Self> {
        let (data, rest) = text.split_once('+')?;
        let (parity, index) = rest.split_once('.')?;
        let stripe = Stripe { data: data.parse().ok()?, parity: parity.parse().ok()? };
        let form = Self::Shard { stripe, index: index.parse().ok()? };
        (form.is_possible() && form.to_string() == text).then_some(form)
    }

    /// Whether a chunk can have this form.
    pub fn is_possible(self) -> bool {
        let Self::Shard { stripe, index } = self else { return true };
        let shards = usize::from(index) + 1..=MEMBERS_MAX;
        stripe.data > 0 && stripe.parity > 0 && shards.contains(&stripe.shards())
    }
}

impl fmt::Display for Form {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Copy => f.write_str("copy"),
            Self::Shard { stripe, index } => write!(f, "{}+{}.{index}", stripe.data, stripe.parity),
        }
    }
}

impl Layout {
    /// A full copy on each of the `members`.
    pub fn copies(members: Vec<u64>) -> Self {
        Self { stripe: None, members }
    }

    /// Validates the layout.
    pub fn check(&self) -> Result<(), String> {
        let count = self.members.len();
        let fault = match self.stripe {
            _ if !(1..=MEMBERS_MAX).contains(&count) => format!("needs 1 to {MEMBERS_MAX} nodes"),
            _ if BTreeSet::from_iter(&self.members).len() < count => "names a node twice".into(),
            Some(stripe) if stripe.data == 0 || stripe.parity == 0 => {
                "needs at least one shard of data and one of parity".into()
            }
            Some(stripe) if stripe.shards() != count => {
                format!("needs {} nodes, and has {count}", stripe.shards())
            }
            _ => return Ok(()),
        };
        Err(format!("{self}: {fault}"))
    }

    /// Pairs each member with the copy or shard it should store. List chunks are small, so they are always replicated.
    pub fn forms(&self, is_list: bool) -> impl Iterator<Item = (u64, Form)> {
        let stripe = self.stripe.filter(|_| !is_list);
        let form = move |index| stripe.map_or(Form::Copy, |stripe| Form::Shard { stripe, index });
        self.members.iter().copied().zip((0..=u8::MAX).map(form))
    }
}

impl fmt::Display for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.stripe {
            Some(Stripe { data, parity }) => write!(f, "erasure {data}+{parity}"),
            None => write!(f, "replicate {}", self.members.len()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_layouts_are_rejected() {
        let check = |stripe: Option<(u8, u8)>, members: &[u64]| {
            let stripe = stripe.map(|(data, parity)| Stripe { data, parity });
            Layout { stripe, members: members.to_vec() }.check()
        };
        let many = Vec::from_iter(0..=MEMBERS_MAX as u64);
        assert_eq!(check(None, &many[1..]), Ok(()));
        assert_eq!(check(Some((2, 1)), &[3, 1, 2]), Ok(()));
        assert_eq!(check(Some((2, 1)), &[1, 2, 1]), Err("erasure 2+1: names a node twice".into()));
        assert!(check(None, &many).is_err() && check(None, &[]).is_err());
        for stripe in [(0, 2), (2, 0), (2, 1), (255, 3)] {
            assert!(check(Some(stripe), &[1, 2]).is_err(), "{stripe:?}");
        }
    }

    #[test]
    fn rebuilding_requires_distinct_shards_of_the_same_stripe() {
        let suffice =
            |texts: &[&str]| Form::suffice(texts.iter().filter_map(|text| Form::of_shard(text)));
        assert!(Form::suffice([Form::Copy]) && suffice(&["2+1.2", "4+2.0", "2+1.0"]));
        for other in ["2+1.0", "2+2.1", "2+1.3", "2+1.01", "0+1.0", "1+0.0", "copy", ""] {
            assert!(!suffice(&["2+1.0", other]), "{other}");
        }
    }
}
