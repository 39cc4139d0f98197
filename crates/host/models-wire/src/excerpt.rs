//! Some parts of a file. The date of a long video is in a few kilobytes, often at its end.

/// The size of the file, then the offset, the length and the bytes of each part. Numbers have 8 bytes, big-endian.
#[derive(Clone, Debug)]
pub struct Excerpt(Vec<u8>);

impl Excerpt {
    /// An excerpt without parts.
    pub fn new(file_size: u64) -> Self {
        Self(file_size.to_be_bytes().into())
    }

    /// The excerpt that [`Self::as_bytes`] has encoded.
    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    /// The bytes to send.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Adds the part that begins at `offset` of the file.
    pub fn add(&mut self, offset: u64, part: &[u8]) {
        self.0.extend(offset.to_be_bytes());
        self.0.extend((part.len() as u64).to_be_bytes());
        self.0.extend(part);
    }

    /// The size of the whole file.
    pub fn file_size(&self) -> u64 {
        take_number(&mut &self.0[..]).unwrap_or_default()
    }

    /// The bytes from `offset` of the file to the end of their part. None if no part has that offset.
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
