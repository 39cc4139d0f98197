//! Wire format for pushes and their responses.
//!
//! ```text
//! letter  length of the head (2 bytes, big-endian) ‖ head ‖ parcel of readings, if the head names one
//! head    an Envelope for the hub's realm with one instruction, sys/push.v1 or sys/answer.v1, whose args are JSON
//! ```
//!
//! The small header comes first, so that a hub can check the author, grant and size before reading the payload.

use crate::commands::{Command, Report};
use althing_protocol::{
    Batch, Error, Hash, PublicKey, RealmId, Result, SYS, SecretKey, decode, sign, v1, verify,
};
use prost::Message;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

/// The hub's HTTP path for pushes.
pub const PUSH: &str = "/push";
/// Maximum header size.
pub(crate) const HEAD_BYTES_MAX: usize = 32 << 10;
/// Maximum commands per response, and therefore reports per push. Chosen to fit in a header.
pub(crate) const ORDERS_MAX: usize = 16;
/// A session id that no realm opens, so that a header can never be accepted as an instruction.
const SESSION: u64 = u64::MAX;

/// The response to `GET /push`. It is unsigned, and verified by the signed response to the first push.
#[derive(Debug, Serialize, Deserialize)]
pub struct Greeting {
    /// The id of the hub's realm, in hexadecimal.
    pub realm: String,
    /// The public key of the hub's node, in hexadecimal.
    pub node: String,
}

/// A replication cursor: the hub has all readings up to this entry in the spoke's log. Opaque to the hub.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    /// The id of the spoke's realm.
    pub(crate) realm: String,
    pub(crate) index: u64,
    /// The entry's timestamp. Detects an index that was reused after the spoke was restored from a backup.
    pub(crate) time_us: Option<u64>,
}

/// The header of a push.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Push {
    /// The name that the spoke requests on the hub.
    pub(crate) name: String,
    /// Send time on the spoke's clock. Increases with each push.
    pub(crate) sent_us: u64,
    /// Chosen at random when the spoke starts.
    pub(crate) run: u64,
    /// The results of all commands that the hub has not confirmed yet.
    pub(crate) reports: Vec<Report>,
    pub(crate) delivery: Option<Delivery>,
}

/// Describes the payload that follows a header.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Delivery {
    /// The cursor that the hub is expected to have. On a mismatch, it ignores the payload.
    pub(crate) from: Option<Mark>,
    pub(crate) to: Mark,
    pub(crate) bytes: usize,
    pub(crate) hash: String,
}

/// The header of a hub's response.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Answer {
    /// Hash of the push's header, so that this response cannot be replayed for another push.
    pub(crate) push: String,
    pub(crate) mark: Option<Mark>,
    pub(crate) orders: Vec<Order>,
}

/// A command for a spoke.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Order {
    pub(crate) id: u64,
    pub(crate) command: Command,
    /// Remaining timeout. The spoke measures it from when it sent the push, so clock skew does not matter.
    pub(crate) within_ms: u64,
}

/// A message that can be sent as a signed header.
pub(crate) trait Head: Serialize + DeserializeOwned {
    const METHOD: &str;
}

impl Head for Push {
    const METHOD: &str = "push.v1";
}

impl Head for Answer {
    const METHOD: &str = "answer.v1";
}

/// A header with a verified signature.
pub(crate) struct Opened<T> {
    pub(crate) realm: RealmId,
    pub(crate) author: PublicKey,
    pub(crate) content: T,
}

/// Encodes a signed, length-prefixed header.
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

/// Returns the size of the header that begins with `start`, including the length prefix.
pub(crate) fn sealed_bytes(start: &[u8]) -> Result<usize> {
    let length = start.first_chunk().map(|length| usize::from(u16::from_be_bytes(*length)));
    length.filter(|length| *length <= HEAD_BYTES_MAX).map(|length| 2 + length).ok_or_else(no_letter)
}

/// Decodes a header and verifies its signature.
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

/// Hashes a header or payload, in the string form used in headers.
pub(crate) fn hash(bytes: &[u8]) -> String {
    Hash::of(bytes).to_string()
}

pub(crate) fn no_letter() -> Error {
    Error::invalid(
        "body: is not a signed message from a hub or spoke; run the same version of `althing up` on both machines",
    )
}
