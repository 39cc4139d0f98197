//! Capsule formats that need no encryption key: links, a record's plaintext header, ids, and the `sys/capsules.*`
//! instructions.

use crate::{Hash, SYS, decode, sys::instruction, v1};

/// The `sys` method that calls a contract and gives it access to a list of capsules.
pub const CALL: &str = "capsules.call";
/// The `sys` method that runs a transaction, delegating keys inside a mount to the mount's program.
pub const WRITE: &str = "capsules.write";
/// The `sys` method whose grant allows reading a capsule's original, bypassing `on-read` transforms.
pub const GET_RAW: &str = "get_raw";

/// Key prefix for policies, followed by the path prefix that a policy applies to.
pub const POLICIES: &str = "/.althing/policies";
/// Key prefix for mounts. The key for NAME holds the id of the program that manages `/NAME`.
pub const MOUNTS: &str = "/.althing/mounts/";
/// Virtual path prefix for sealing the records of capsules written by contracts. No keys are stored under it.
pub const WRITTEN: &str = "/.althing/written/";

/// Maximum size of a capsule, in bytes.
pub const CAPSULE_BYTES_MAX: u64 = 1 << 40;
/// Maximum number of capsules referenced by one instruction.
pub const NAMED_MAX: usize = 64;
/// Maximum total number of capsules referenced by one envelope.
pub const ENVELOPE_NAMED_MAX: usize = 256;

/// Valid UTF-8 never starts with these bytes. The last byte is the version.
const MAGIC: &[u8] = b"\xffcapsule\x01";
const ID_DOMAIN: &[u8] = b"althing capsule id v1";

/// A fingerprint: the keyed hash of a chunk's plaintext. It is the same for equal data, even though each chunk has its
/// own salt.
pub type Print = [u8; 16];

/// A reference to a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Link {
    /// The hash of the stored bytes.
    pub name: Hash,
    /// Deduplication fingerprint, or `None` if the chunk must not be shared with other capsules.
    pub print: Option<Print>,
    /// Number of capsule bytes in this chunk, or in all the chunks it lists.
    pub size: u64,
    /// Whether the chunk lists other chunks.
    pub is_list: bool,
}

impl Link {
    /// The size of an encoded link, in bytes.
    pub const BYTES: usize = 32 + 16 + 8 + 1;

    /// Encodes and concatenates the links.
    pub fn encode_all(links: &[Self]) -> Vec<u8> {
        let mut out = Vec::with_capacity(links.len() * Self::BYTES);
        for link in links {
            out.extend(link.name.0);
            out.extend(link.print.unwrap_or_default());
            out.extend(link.size.to_le_bytes());
            out.push(link.is_list.into());
        }
        out
    }

    /// Returns `None` if the last link is truncated.
    pub fn decode_all(bytes: &[u8]) -> Option<Vec<Self>> {
        let decode = |bytes: &[u8]| {
            let (name, rest) = bytes.split_first_chunk()?;
            let (print, rest) = rest.split_first_chunk()?;
            let (size, kind) = rest.split_first_chunk()?;
            Some(Self {
                name: Hash(*name),
                print: (*print != Print::default()).then_some(*print),
                size: u64::from_le_bytes(*size),
                is_list: *kind.first()? == 1,
            })
        };
        bytes.chunks(Self::BYTES).map(decode).collect()
    }
}

/// Encodes a record's plaintext header, which holds `links` and precedes the sealed details.
pub fn clear_part(links: &[Link]) -> Vec<u8> {
    [MAGIC, &(links.len() as u32).to_le_bytes(), &Link::encode_all(links)].concat()
}

/// Splits a record into its links and sealed details, without verifying the seal. Returns `None` if `value` is not a
/// record.
pub fn split(value: &[u8]) -> Option<(Vec<Link>, &[u8])> {
    let (count, rest) = value.strip_prefix(MAGIC)?.split_first_chunk()?;
    let length = (u32::from_le_bytes(*count) as usize).checked_mul(Link::BYTES)?;
    let (links, sealed) = rest.split_at_checked(length)?;
    Some((Link::decode_all(links)?, sealed))
}

/// Returns the capsule size if `value` is a record. The seal is not verified, so no key is needed.
pub fn claimed_size(value: &[u8]) -> Option<u64> {
    split(value)?.0.iter().try_fold(0_u64, |sum, link| sum.checked_add(link.size))
}

/// Computes the id of the capsule whose record is sealed for `path`. Every put produces a new id.
pub fn id(path: &str, record: &[u8]) -> Hash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(ID_DOMAIN).update(&(path.len() as u64).to_le_bytes());
    Hash(hasher.update(path.as_bytes()).update(record).finalize().into())
}

/// Iterates over `path` and its ancestors, longest first. The first one that has a policy takes effect.
pub fn prefixes(path: &str) -> impl Iterator<Item = &str> {
    let above = path.rmatch_indices('/').map(|(at, _)| &path[..at.max(1)]);
    std::iter::once(path).chain(above)
}

/// Splits an attached key into the path it is attached to and its name. Returns `None` for other keys.
pub fn attached(key: &str) -> Option<(&str, &str)> {
    key.split_once("/.vdfs/").or_else(|| Some((key.strip_suffix("/.vdfs")?, "")))
}

/// Whether `path` belongs to the realm itself, or is attached to another path.
pub fn is_reserved(path: &str) -> bool {
    crate::is_prefix(b"/.althing", path.as_bytes()) || attached(path).is_some()
}

/// Returns whether policies apply at `path`. Reserved paths are exempt so that transforms never run on pinned modules,
/// which could form a cycle. Folder markers are exempt because they have no content.
pub fn has_policy(path: &str) -> bool {
    !is_reserved(path) && !path.ends_with('/')
}

/// Calls a contract that may open `capsules`, and may write new capsules.
pub fn call(inner: v1::Instruction, capsules: Vec<String>) -> v1::Instruction {
    instruction(CALL, &v1::CapsulesCall { instruction: Some(inner), capsules })
}

/// Decodes the arguments of `outer` if it is a well-formed [`call`].
pub fn called(outer: &v1::Instruction) -> Option<v1::CapsulesCall> {
    let is_call = outer.program_id == SYS && outer.method == CALL;
    is_call.then(|| decode("args of sys", &outer.args).ok())?
}

/// Runs a transaction whose keys may be inside a mount.
pub fn write(txn: &v1::Txn) -> v1::Instruction {
    instruction(WRITE, txn)
}
