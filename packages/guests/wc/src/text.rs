//! Counts lines and words. A line ends with `\n`. A word is a run of bytes other than ASCII whitespace.
//!
//! To save fuel, the loop processes eight bytes at a time. Masks have the top bit set in each matching byte.

const EACH_BYTE: u64 = u64::from_le_bytes([1; 8]);
const TOP_BITS: u64 = EACH_BYTE << 7;

/// Line and word counts for one block.
pub(crate) struct Tally {
    pub(crate) lines: u64,
    /// Words that begin in the block.
    pub(crate) words: u64,
    /// Whether the block ends inside a word. Valid if the length of the block is a multiple of eight.
    pub(crate) is_in_word: bool,
}

impl Tally {
    /// Counts `block`. `is_in_word` is carried over from the previous block.
    pub(crate) fn of(block: &[u8], is_in_word: bool) -> Self {
        let (groups, rest) = block.as_chunks::<8>();
        let (mut lines, mut words) = (0, 0);
        let mut spaces_before = if is_in_word { 0 } else { TOP_BITS };
        let mut add = |group: [u8; 8]| {
            let bytes = u64::from_le_bytes(group);
            let spaces = between(bytes, b'\t', b'\r') | between(bytes, b' ', b' ');
            let follows_space = spaces << 8 | spaces_before >> 56;
            words += (follows_space & !spaces).count_ones();
            lines += between(bytes, b'\n', b'\n').count_ones();
            spaces_before = spaces;
        };
        groups.iter().copied().for_each(&mut add);
        if !rest.is_empty() {
            add(std::array::from_fn(|at| rest.get(at).copied().unwrap_or(b' ')));
        }
        Self { lines: lines.into(), words: words.into(), is_in_word: spaces_before >> 63 == 0 }
    }
}

/// Returns a mask of the bytes in the ASCII range `first..=last`.
fn between(bytes: u64, first: u8, last: u8) -> u64 {
    // Clear the top bits so that the addition cannot carry between bytes.
    let at_least = |low: u8| (bytes & !TOP_BITS).wrapping_add(EACH_BYTE * u64::from(0x80 - low));
    at_least(first) & !at_least(last + 1) & !bytes & TOP_BITS
}
