//! Access tokens: one line of text that identifies a person, phone or program to every node of a realm.
//!
//! The format is `SECRET.NODES`. A client sends the secret, from which the node derives the caller's key, whose grants
//! then apply. The rest never has to be sent. It gives our clients the nodes' addresses and keys, so they can
//! authenticate a node before revealing the secret. A browser needs only the secret.

use crate::{Contact, Error, RealmId, Result, SecretKey, limits, strict, v1};
use data_encoding::{BASE32_NOPAD, BASE64URL_NOPAD};
use prost::Message;
use std::{fmt, str::FromStr};
use zeroize::Zeroizing;

/// The prefix of every token's secret.
pub const BEARER_PREFIX: &str = "althing_";
/// Role prefix for token names. The token NAME has the role `token-NAME`, so that every node can look up its name.
pub const TOKEN_ROLE: &str = "token-";

/// A token attribute, stored as a role of the token's key. Changes to grants do not affect it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenRole<'a> {
    /// The name.
    Name(&'a str),
    /// The expiry, in microseconds since the Unix epoch. This role also starts with [`TOKEN_ROLE`], because released
    /// nodes never expire a token that has any other role.
    End(u64),
}

impl<'a> TokenRole<'a> {
    /// Parses a token attribute. Returns `None` for an ordinary role.
    pub fn parse(role: &'a str) -> Option<Self> {
        let name = role.strip_prefix(TOKEN_ROLE)?;
        let digits = name.strip_prefix("until-").filter(|digits| digits.len() >= 16);
        Some(digits.and_then(|digits| digits.parse().ok()).map_or(Self::Name(name), Self::End))
    }

    /// The name of the role.
    pub fn role(self) -> String {
        match self {
            Self::Name(name) => format!("{TOKEN_ROLE}{name}"),
            Self::End(us) => format!("{TOKEN_ROLE}until-{us:016}"),
        }
    }
}

const KEY_DOMAIN: &str = "althing key of an access token v1";
const CHECKSUM: &str = "althing access token v1";
const CHECKSUM_BYTES: usize = 4;

/// Gives access to every node of a realm.
#[derive(Clone)]
pub struct AccessToken {
    /// The bearer secret, sent as `authorization: Bearer SECRET`.
    secret: Zeroizing<String>,
    /// The realm, and its nodes' HTTPS `HOST:PORT` and keys. `None` in a token from an older version, or one that
    /// consists only of the secret.
    nodes: Option<(RealmId, Vec<Contact>)>,
}

impl AccessToken {
    /// Creates a token from 32 random bytes.
    pub fn new(random: &[u8; 32], realm: RealmId, nodes: Vec<Contact>) -> Self {
        let digits = Zeroizing::new(BASE32_NOPAD.encode(random));
        let secret = Zeroizing::new(format!("{BEARER_PREFIX}{}", digits.to_lowercase()));
        Self { secret, nodes: Some((realm, nodes)) }
    }

    /// Adds the realm and its nodes to a bare secret.
    pub fn with_nodes(secret: &str, realm: RealmId, nodes: Vec<Contact>) -> Self {
        Self { secret: Zeroizing::new(secret.to_owned()), nodes: Some((realm, nodes)) }
    }

    /// Extracts the secret from `text`, which may be a full token.
    pub fn secret_in(text: &str) -> &str {
        text.split_once('.').map_or(text, |(secret, _)| secret)
    }

    /// Derives the caller's signing key from `secret`.
    pub fn key_of(secret: &str) -> SecretKey {
        SecretKey::from_seed(&Zeroizing::new(blake3::derive_key(KEY_DOMAIN, secret.as_bytes())))
    }

    /// Returns the bearer secret.
    pub fn secret(&self) -> &str {
        &self.secret
    }

    /// Returns the realm id, if the token includes one.
    pub fn realm(&self) -> Option<RealmId> {
        self.nodes.as_ref().map(|(realm, _)| *realm)
    }

    /// Returns the nodes listed in the token.
    pub fn nodes(&self) -> &[Contact] {
        self.nodes.as_ref().map_or(&[], |(_, nodes)| nodes)
    }

    /// Encodes the token as text. Anyone who has the text can use the token.
    pub fn text(&self) -> Zeroizing<String> {
        let Some((realm, nodes)) = &self.nodes else { return self.secret.clone() };
        let nodes = nodes.iter().map(Contact::encode).collect();
        let mut bytes = v1::AccessContacts { realm: realm.0.to_vec(), nodes }.encode_to_vec();
        let checksum = self.checksum(&bytes);
        bytes.extend(checksum);
        Zeroizing::new(format!("{}.{}", *self.secret, BASE64URL_NOPAD.encode(&bytes)))
    }

    fn checksum(&self, nodes: &[u8]) -> [u8; CHECKSUM_BYTES] {
        let hash = blake3::derive_key(CHECKSUM, &[self.secret.as_bytes(), b".", nodes].concat());
        std::array::from_fn(|at| hash[at])
    }
}

impl FromStr for AccessToken {
    type Err = Error;

    /// Parses a token, ignoring surrounding whitespace. Errors never include the token, because it is secret.
    fn from_str(text: &str) -> Result<Self> {
        let refused = |why: &str| {
            Error::invalid(format!(
                "token: {why}; copy the whole line that `althing token new` printed"
            ))
        };
        let text = text.trim();
        if text.len() > limits::ACCESS_TOKEN_BYTES_MAX {
            return Err(refused("is too long"));
        }
        let secret = Zeroizing::new(Self::secret_in(text).to_owned());
        let token = Self { secret, nodes: None };
        let Some((_, nodes)) = text.split_once('.') else { return Ok(token) };
        let bytes = BASE64URL_NOPAD
            .decode(nodes.as_bytes())
            .map_err(|_| refused("is truncated or contains invalid characters"))?;
        let (message, sum) = bytes
            .split_at_checked(bytes.len().saturating_sub(CHECKSUM_BYTES))
            .ok_or_else(|| refused("is truncated"))?;
        if token.checksum(message) != sum {
            return Err(refused("is truncated or altered: its checksum does not match"));
        }
        let read: v1::AccessContacts = strict::decode("token", message)?;
        if read.nodes.len() > limits::ACCESS_CONTACTS_MAX {
            return Err(refused("names too many nodes"));
        }
        let realm = RealmId::try_from(read.realm.as_slice())?;
        let nodes = read.nodes.into_iter().map(Contact::decode).collect::<Result<_>>()?;
        Ok(Self { nodes: Some((realm, nodes)), ..token })
    }
}

impl fmt::Debug for AccessToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccessToken").field("nodes", &self.nodes).finish_non_exhaustive()
    }
}
