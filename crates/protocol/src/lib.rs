//! Definitions shared by all of Althing: messages, identities, signatures, limits and errors.
//!
//! No I/O, clock or randomness. The binary formats are described in `docs/formats.md`.

mod access_token;
pub mod actor;
mod backoff;
mod build;
pub mod capsules;
mod cause;
mod certificate;
mod chain;
pub mod charset;
mod checkpoint;
mod envelope;
mod error;
pub mod grant;
mod head;
pub mod idempotency;
mod identity;
mod instruction;
pub mod jobs;
mod join_token;
pub mod json;
pub mod leases;
pub mod limits;
mod member;
pub mod people;
pub mod phrases;
pub mod prefix;
mod publish;
mod refusal;
mod required_grant;
mod strict;
pub mod tables;
mod text;
mod tls;

/// The messages of `proto/althing/v1`.
#[allow(missing_docs, clippy::doc_markdown, unreachable_pub)]
pub mod v1 {
    include!("generated/althing.v1.rs");
}

pub use access_token::{AccessToken, BEARER_PREFIX, TOKEN_ROLE, TokenRole};
pub use actor::{ACTOR, ActorId};
pub use backoff::Backoff;
pub use build::{Build, Version};
pub use cause::{Cause, UnfitCause};
pub use certificate::CertificateClaim;
pub use chain::{
    actor_chain_start, entry_seed, next_actor_chain, next_entry_chain, next_result_chain, realm_id,
};
pub use checkpoint::CheckpointValues;
pub use envelope::{Batch, sign, verify, verify_all};
pub use error::{Error, Kind, MessageParts, Result, without_subject};
pub use head::Head;
pub use identity::{Hash, PublicKey, RealmId, SecretKey};
pub use instruction::{ProgramId, SYS, sys};
pub use join_token::{Contact, JoinToken};
pub use member::{NODE_ROLE, OFTEN_OFF, check_address, check_labels};
pub use publish::ImageClaim;
pub use required_grant::{EXTENSION_ROLE, RequiredGrant, is_prefix};
pub use strict::decode;
pub use text::{file_error, if_exists, read_text, read_within, text_in, text_of, yaml_words};
pub use tls::tls_failure;

/// The custom section in which a contract describes the arguments of its calls and queries, as JSON.
pub const DESCRIPTION_SECTION: &str = "althing:description";

/// The highest semantics version that this binary supports. A version determines every outcome: methods, error texts,
/// engine features, fuel table and limits.
pub const SEMANTICS: u32 = 4;

/// The lowest semantics version. This binary supports every version from here to [`SEMANTICS`].
pub const SEMANTICS_FIRST: u32 = 1;

/// Version of the formats that are signed and stored.
pub const FORMAT: u32 = 1;
