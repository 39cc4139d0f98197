//! The first frame of a stream: `version u8 | form u8 | kind u8 | realm [32]`.

use crate::Kind;
use althing_protocol::RealmId;

pub(crate) const HEADER_BYTES: usize = 35;
const VERSION: u8 = 1;

/// How a stream is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// One request frame and one response frame.
    Call = 0,
    /// The receiver accepts with an empty frame. Then frames flow both ways.
    Pipe = 1,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) form: Form,
    pub(crate) kind: Kind,
    pub(crate) realm: RealmId,
}

impl Header {
    pub(crate) fn encode(&self) -> Vec<u8> {
        [&[VERSION, self.form as u8, self.kind.0][..], &self.realm.as_bytes()[..]].concat()
    }

    /// Returns `None` if the bytes are not a valid header.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let ([version, form, kind], realm) = bytes.split_first_chunk()?;
        let form = match form {
            0 => Form::Call,
            1 => Form::Pipe,
            _ => return None,
        };
        let realm = RealmId::try_from(realm).ok()?;
        (*version == VERSION).then_some(Self { form, kind: Kind(*kind), realm })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn a_header_round_trips(kind: u8, realm: [u8; 32], pipe: bool) {
            let form = if pipe { Form::Pipe } else { Form::Call };
            let header = Header { form, kind: Kind(kind), realm: RealmId(realm) };
            prop_assert_eq!(Header::decode(&header.encode()), Some(header));
        }

        #[test]
        fn a_decoded_header_reencodes_identically(bytes in prop::collection::vec(0..4u8, 34..37)) {
            if let Some(header) = Header::decode(&bytes) {
                prop_assert_eq!(header.encode(), bytes);
            }
        }
    }
}
