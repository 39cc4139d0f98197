//! The part of capsules that needs no key: links, the clear part of a record, ids, and the instructions
//! `sys/capsules.*`.

use crate::{Hash, SYS, decode, sys::instruction, v1};

/// The method of `sys` that calls a contract with the capsules that the contract may open.
pub const CALL: &str = "capsules.call";
/// The method of `sys` that runs a transaction, and hands the keys in a mount to the mount's program.
pub const WRITE: &str = "capsules.write";
/// The method of `sys` whose grant gives the original of a capsule under `on-read` transforms.
pub const GET_RAW: &str = "get_raw";

/// A prefix's rule is stored at this path followed by the prefix.
pub const POLICIES: &str = "/.althing/policies";
/// The key at this path followed by NAME holds the id of the program that manages the tree under `/NAME`.
pub const MOUNTS: &str = "/.althing/mounts/";
/// The record of a capsule written by a contract is sealed for a path under this one. No keys are stored there.
pub const WRITTEN: &str = "/.althing/written/";

/// Maximum size of a capsule, in bytes.
pub const CAPSULE_BYTES_MAX: u64 = 1 << 40;
/// Maximum number of capsules that one instruction can name.
pub const NAMED_MAX: usize = 64;
/// Maximum number of capsules that one envelope's instructions can name in total.
pub const ENVELOPE_NAMED_MAX: usize = 256;

/// Valid UTF-8 never starts with these bytes. The last byte is the version.
const MAGIC: &[u8] = b"\xffcapsule\x01";
const ID_DOMAIN: &[u8] = b"althing capsule id v1";

/// The keyed hash of a chunk's plaintext. Equal data has equal prints, although each chunk has its own salt.
pub type Print = [u8; 16];

/// A reference to a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Link {
    /// The hash of the stored bytes.
    pub name: Hash,
    /// None if other capsules must not share the chunk.
    pub print: Option<Print>,
    /// Bytes of the capsule in the chunk, or in all chunks of the list.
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

/// The beginning of a record with `links`. The sealed details follow.
pub fn clear_part(links: &[Link]) -> Vec<u8> {
    [MAGIC, &(links.len() as u32).to_le_bytes(), &Link::encode_all(links)].concat()
}

/// If `value` looks like a record, its links and its sealed details. The seal is not checked.
pub fn split(value: &[u8]) -> Option<(Vec<Link>, &[u8])> {
    let (count, rest) = value.strip_prefix(MAGIC)?.split_first_chunk()?;
    let length = (u32::from_le_bytes(*count) as usize).checked_mul(Link::BYTES)?;
    let (links, sealed) = rest.split_at_checked(length)?;
    Some((Link::decode_all(links)?, sealed))
}

/// If `value` looks like a record, the size of its capsule. The seal is not checked, so no key is needed.
pub fn claimed_size(value: &[u8]) -> Option<u64> {
    split(value)?.0.iter().try_fold(0_u64, |sum, link| sum.checked_add(link.size))
}

/// The id of the capsule whose record is sealed for `path`. Each put gives a new id.
pub fn id(path: &str, record: &[u8]) -> Hash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(ID_DOMAIN).update(&(path.len() as u64).to_le_bytes());
    Hash(hasher.update(path.as_bytes()).update(record).finalize().into())
}

/// `path` and the folders above it, the longest first. The first of them with a rule decides.
pub fn prefixes(path: &str) -> impl Iterator<Item = &str> {
    let above = path.rmatch_indices('/').map(|(at, _)| &path[..at.max(1)]);
    std::iter::once(path).chain(above)
}

/// If `key` is attached to a path, that path and the name of the key.
pub fn attached(key: &str) -> Option<(&str, &str)> {
    key.split_once("/.vdfs/").or_else(|| Some((key.strip_suffix("/.vdfs")?, "")))
}

/// Whether `path` belongs to the realm itself, or is attached to another path.
pub fn is_reserved(path: &str) -> bool {
    crate::is_prefix(b"/.althing", path.as_bytes()) || attached(path).is_some()
}

/// Whether policies apply at `path`. No transform runs on a pinned module, so modules cannot form a cycle. A folder
/// marker has no content.
pub fn has_policy(path: &str) -> bool {
    !is_reserved(path) && !path.ends_with('/')
}

/// Calls a contract that may open `capsules`, and may write new capsules.
pub fn call(inner: v1::Instruction, capsules: Vec<String>) -> v1::Instruction {
    instruction(CALL, &v1::CapsulesCall { instruction: Some(inner), capsules })
}

/// If `outer` is a well-formed [`call`], its args.
pub fn called(outer: &v1::Instruction) -> Option<v1::CapsulesCall> {
    let is_call = outer.program_id == SYS && outer.method == CALL;
    is_call.then(|| decode("args of sys", &outer.args).ok())?
}

/// Runs a transaction whose keys may be inside a mount.
pub fn write(txn: &v1::Txn) -> v1::Instruction {
    instruction(WRITE, txn)
}
