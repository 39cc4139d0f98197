//! Tells whether most of a text survives in the file that replaces it.

use althing_capsules::Body;
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;
use std::{collections::HashSet, mem, sync::Arc};

/// How much of the new file is searched. The sample comes from half as much, which leaves room for insertions.
pub(super) const COMPARED_BYTES_MAX: usize = 128 << 10;
const PIECE_BYTES: usize = 12;
const PIECES_MAX: usize = 64;
/// Programs fill these formats with boilerplate, which unrelated documents share.
const GENERATED: [&[u8]; 4] = [b"{\\rtf", b"%PDF", b"%!PS", b"<?xml"];

/// Evenly spaced pieces of a text.
#[derive(Clone)]
pub(super) struct Sample(HashSet<[u8; PIECE_BYTES]>);

impl Sample {
    /// Returns `None` unless `content` is plain text, and long enough to recognise.
    pub(super) fn of(content: &[u8]) -> Option<Self> {
        let text = &content[..content.len().min(COMPARED_BYTES_MAX / 2)];
        let (pieces, _) = text.as_chunks::<PIECE_BYTES>();
        if pieces.is_empty() || text.contains(&0) || GENERATED.iter().any(|it| text.starts_with(it))
        {
            return None;
        }
        Some(Self(pieces.iter().step_by(pieces.len().div_ceil(PIECES_MAX)).copied().collect()))
    }

    pub(super) fn survives_in(&self, content: &[u8]) -> bool {
        let mut missing = self.0.clone();
        content
            .windows(PIECE_BYTES)
            .any(|piece| missing.remove(piece) && 2 * missing.len() < self.0.len())
    }
}

/// The first bytes of an upload, copied as they stream past.
#[derive(Clone, Default)]
pub(crate) struct Beginning(Arc<Mutex<Vec<u8>>>);

impl Beginning {
    pub(crate) fn watch(&self, body: Body) -> Body {
        let copy = Arc::clone(&self.0);
        let watched = body.inspect_ok(move |piece| {
            let mut copy = copy.lock();
            let room = COMPARED_BYTES_MAX - copy.len();
            copy.extend_from_slice(&piece[..piece.len().min(room)]);
        });
        watched.boxed()
    }

    pub(crate) fn take(&self) -> Vec<u8> {
        mem::take(&mut *self.0.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::Sample;

    #[test]
    fn only_plain_text_that_mostly_survives_is_recognised() {
        let text: String = (0..20_000).map(|number| format!("line {number}\n")).collect();
        let sample = Sample::of(text.as_bytes()).unwrap();
        assert!(sample.survives_in(format!("A new start\n{}", &text[9_000..]).as_bytes()));
        assert!(!sample.survives_in(&text.as_bytes()[..9_000]));
        for other in ["short", "PK\x03\x04\0\0 a zipped document", "{\\rtf1 a table of fonts}"] {
            assert!(Sample::of(other.as_bytes()).is_none(), "{other}");
        }
    }
}
