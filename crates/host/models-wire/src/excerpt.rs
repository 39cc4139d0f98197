//! Sparse file excerpts. Finding a long video's date takes only a few kilobytes, often from the end.

/// Selected byte ranges of a file, encoded as the file size followed by each range's offset, length and data. Integers
/// are big-endian `u64`.
#[derive(Clone, Debug)]
pub struct Excerpt(Vec<u8>);

impl Excerpt {
    /// Creates an empty excerpt.
    pub fn new(file_size: u64) -> Self {
        Self(file_size.to_be_bytes().into())
    }

    /// Wraps bytes produced by [`Self::as_bytes`].
    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    /// Returns the wire encoding.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Adds a range that starts at file position `offset`.
    pub fn add(&mut self, offset: u64, part: &[u8]) {
        self.0.extend(offset.to_be_bytes());
        self.0.extend((part.len() as u64).to_be_bytes());
        self.0.extend(part);
    }

    /// The size of the whole file.
    pub fn file_size(&self) -> u64 {
        take_number(&mut &self.0[..]).unwrap_or_default()
    }

    /// Returns the data from `offset` to the end of the range containing it, or `None` if no range does.
    pub fn at(&self, offset: u64) -> Option<&[u8]> {
        let mut rest = self.0.get(size_of::<u64>()..)?;
        loop {
            let start = take_number(&mut rest)?;
            let length = take_number(&mut rest)?;
            let part = rest.split_off(..usize::try_from(length).ok()?)?;
            if let Some(skipped) = offset.checked_sub(start).filter(|skipped| *skipped < length) {
                return Some(&part[skipped as usize..]);
            }
        }
    }
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let (number, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(u64::from_be_bytes(*number))
}
