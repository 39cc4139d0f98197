//! The bytes of pushes and answers.
//!
//! ```text
//! letter  length of the head (2 bytes, big-endian) ‖ head ‖ parcel of readings, if the head names one
//! head    an Envelope for the hub's realm with one instruction, sys/push.v1 or sys/answer.v1, whose args are JSON
//! ```
//!
//! The head is small and comes first. So a hub knows the author, the grant and the size before it reads a parcel.

use crate::commands::{Command, Report};
use althing_protocol::{
    Batch, Error, Hash, PublicKey, RealmId, Result, SYS, SecretKey, decode, sign, v1, verify,
};
use prost::Message;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The path at which a hub takes pushes.
pub const PUSH: &str = "/push";
/// A head, in bytes.
pub(crate) const HEAD_BYTES_MAX: usize = 32 << 10;
/// Commands in one answer, and so reports in one push. They fit into a head.
pub(crate) const ORDERS_MAX: usize = 16;
/// No realm opens this session, so a head is never accepted as an instruction.
const SESSION: u64 = u64::MAX;

/// The answer to `GET /push`. It is not signed: the answer to the first push proves it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Greeting {
    /// The id of the hub's realm, in hexadecimal.
    pub realm: String,
    /// The public key of the hub's node, in hexadecimal.
    pub node: String,
}

/// The cursor: the hub has all readings of the spoke's realm up to an entry. The hub only compares marks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    /// The id of the spoke's realm.
    pub(crate) realm: String,
    pub(crate) index: u64,
    /// The time of the entry. After the spoke went back to a backup, another entry has the same index.
    pub(crate) time_us: Option<u64>,
}

/// The head of a push.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Push {
    /// The name that the spoke wants at the hub.
    pub(crate) name: String,
    /// By the spoke's clock. Rises from push to push.
    pub(crate) sent_us: u64,
    /// Chosen at random when the spoke starts.
    pub(crate) run: u64,
    /// The results of all commands that the hub has not confirmed yet.
    pub(crate) reports: Vec<Report>,
    pub(crate) delivery: Option<Delivery>,
}

/// Describes the parcel that follows a head.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Delivery {
    /// If the hub's mark differs, it ignores the parcel.
    pub(crate) from: Option<Mark>,
    pub(crate) to: Mark,
    pub(crate) bytes: usize,
    pub(crate) hash: String,
}

/// The head of an answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Answer {
    /// The hash of the push's head, so that this answer cannot be replayed for another push.
    pub(crate) push: String,
    pub(crate) mark: Option<Mark>,
    pub(crate) orders: Vec<Order>,
}

/// A command for a spoke.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Order {
    pub(crate) id: u64,
    pub(crate) command: Command,
    /// The time that is left. The spoke counts from when it sent the push, so the clocks may differ.
    pub(crate) within_ms: u64,
}

/// The content of a head.
pub(crate) trait Head: Serialize + DeserializeOwned {
    const METHOD: &str;
}

impl Head for Push {
    const METHOD: &str = "push.v1";
}

impl Head for Answer {
    const METHOD: &str = "answer.v1";
}

/// A head with a verified signature.
pub(crate) struct Opened<T> {
    pub(crate) realm: RealmId,
    pub(crate) author: PublicKey,
    pub(crate) content: T,
}

/// Returns a signed, length-prefixed head.
pub(crate) fn seal<T: Head>(secret: &SecretKey, realm: RealmId, content: &T) -> Result<Vec<u8>> {
    let failed = |error: &dyn std::fmt::Display| Error::internal(format!("{}: {error}", T::METHOD));
    let args = serde_json::to_vec(content).map_err(|error| failed(&error))?;
    let instructions = vec![v1::Instruction::new(SYS, T::METHOD, args)];
    let batch =
        Batch { realm, author: secret.public(), session: SESSION, sequence: 0, instructions };
    let head = sign(secret, batch).encode_to_vec();
    let length = u16::try_from(head.len()).map_err(|error| failed(&error))?;
    Ok([&length.to_be_bytes(), head.as_slice()].concat())
}

/// The size of the sealed head that begins with `start`, including the length prefix.
pub(crate) fn sealed_bytes(start: &[u8]) -> Result<usize> {
    let length = start.first_chunk().map(|length| usize::from(u16::from_be_bytes(*length)));
    length.filter(|length| *length <= HEAD_BYTES_MAX).map(|length| 2 + length).ok_or_else(no_letter)
}

/// Reads a sealed head, and checks that its author signed it.
pub(crate) fn open<T: Head>(sealed: &[u8]) -> Result<Opened<T>> {
    let head = sealed.get(2..).filter(|_| sealed_bytes(sealed) == Ok(sealed.len()));
    let envelope: v1::Envelope =
        decode("head", head.ok_or_else(no_letter)?).map_err(|_| no_letter())?;
    let batch = Batch::decode(&envelope).map_err(|_| no_letter())?;
    verify(&envelope, &batch.author)?;
    let content = match &batch.instructions[..] {
        [only] if batch.session == SESSION && only.method == T::METHOD => {
            serde_json::from_slice(&only.args).map_err(|_| no_letter())?
        }
        _ => return Err(no_letter()),
    };
    Ok(Opened { realm: batch.realm, author: batch.author, content })
}

/// The hash of a head or a parcel, as heads name it.
pub(crate) fn hash(bytes: &[u8]) -> String {
    Hash::of(bytes).to_string()
}

pub(crate) fn no_letter() -> Error {
    Error::invalid(
        "body: is not a signed message from a hub or spoke; run the same version of `althing up` on both machines",
    )
}
