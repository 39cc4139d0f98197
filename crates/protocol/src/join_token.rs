//! Join tokens: one line of text, printed by `althing invite` and passed to `althing join`.
//!
//! The format is `althing-join-1.` followed by the unpadded base64url of an encoded [`JoinToken`](v1::JoinToken) and
//! four bytes of its hash. The checksum distinguishes a corrupted token from one that is no longer valid.

use crate::{Error, PublicKey, RealmId, Result, SecretKey, check_address, limits, strict, v1};
use data_encoding::BASE64URL_NOPAD;
use prost::Message;
use std::str::FromStr;
use zeroize::{Zeroize, Zeroizing};

const PREFIX: &str = "althing-join-1.";
const CHECKSUM: &str = "althing join token v1";
const CHECKSUM_BYTES: usize = 4;

/// A member that accepts join requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The member's `HOST:PORT`.
    pub address: String,
    /// The key that the peer must prove it holds.
    pub key: PublicKey,
}

impl Contact {
    pub(crate) fn encode(&self) -> v1::Contact {
        v1::Contact { address: self.address.clone(), key: self.key.0.to_vec() }
    }

    pub(crate) fn decode(contact: v1::Contact) -> Result<Self> {
        check_address(&contact.address)?;
        Ok(Self { address: contact.address, key: contact.key.as_slice().try_into()? })
    }
}

/// Lets one machine join a realm.
#[derive(Clone, Debug)]
pub struct JoinToken {
    /// The realm.
    pub realm: RealmId,
    /// The invitation's secret key.
    pub secret: SecretKey,
    /// Members to contact: 1 to [`limits::JOIN_CONTACTS_MAX`].
    pub contacts: Vec<Contact>,
}

impl JoinToken {
    /// The public key that identifies the invitation in `sys`.
    pub fn invite(&self) -> PublicKey {
        self.secret.public()
    }

    /// Builds the signed join request for the machine with the key `node`. Anyone can submit it, but no one can alter
    /// it.
    pub fn join(&self, node: &PublicKey, address: &str, labels: Vec<v1::Label>) -> v1::MemberJoin {
        let join = v1::MemberJoin {
            invite: self.invite().0.to_vec(),
            key: node.0.to_vec(),
            address: address.to_owned(),
            labels,
            signature: Vec::new(),
        };
        join.signed(&self.realm, &self.secret)
    }

    /// The token as text. Anyone who has it can join.
    pub fn text(&self) -> Zeroizing<String> {
        let mut token = v1::JoinToken {
            realm: self.realm.0.to_vec(),
            secret: self.secret.seed().to_vec(),
            contacts: self.contacts.iter().map(Contact::encode).collect(),
        };
        let mut bytes = Zeroizing::new(token.encode_to_vec());
        token.secret.zeroize();
        let checksum = checksum(&bytes);
        bytes.extend(checksum);
        Zeroizing::new(format!("{PREFIX}{}", BASE64URL_NOPAD.encode(&bytes)))
    }
}

impl FromStr for JoinToken {
    type Err = Error;

    /// Parses a token, ignoring surrounding whitespace. Errors never include the token, because it is secret.
    fn from_str(text: &str) -> Result<Self> {
        let refused = |why: &str| {
            Error::invalid(format!(
                "join token: {why}; copy the whole line that `althing invite` printed"
            ))
        };
        let text = text.trim();
        if text.len() > limits::JOIN_TOKEN_BYTES_MAX {
            return Err(refused("is too long"));
        }
        let encoded = text
            .strip_prefix(PREFIX)
            .ok_or_else(|| refused(&format!("does not begin with {PREFIX}")))?;
        let bytes = BASE64URL_NOPAD
            .decode(encoded.as_bytes())
            .map(Zeroizing::new)
            .map_err(|_| refused("is truncated or contains invalid characters"))?;
        let (message, sum) = bytes
            .split_at_checked(bytes.len().saturating_sub(CHECKSUM_BYTES))
            .ok_or_else(|| refused("is empty"))?;
        if checksum(message) != sum {
            return Err(refused("is truncated or altered: its checksum does not match"));
        }
        let token: v1::JoinToken = strict::decode("join token", message)?;
        let count = token.contacts.len();
        if count == 0 || count > limits::JOIN_CONTACTS_MAX {
            return Err(refused(&format!("lists {count} members to contact")));
        }
        let secret = Zeroizing::new(token.secret);
        let seed = <[u8; 32]>::try_from(secret.as_slice()).map(Zeroizing::new);
        let seed = seed.map_err(|_| refused("its secret is not 32 bytes long"))?;
        Ok(Self {
            realm: RealmId::try_from(token.realm.as_slice())?,
            secret: SecretKey::from_seed(&seed),
            contacts: token.contacts.into_iter().map(Contact::decode).collect::<Result<_>>()?,
        })
    }
}

fn checksum(message: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let hash = blake3::derive_key(CHECKSUM, message);
    std::array::from_fn(|at| hash[at])
}
