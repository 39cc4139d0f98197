//! The encrypted, tamper-proof part of a download URL. Only members can read it.

use crate::{names::portable, selections::SelectionId};
use althing_capsules::Capsules;
use althing_context::json;
use althing_operations::{Caller, Freshness};
use althing_protocol::{Error, PublicKey, Result};
use data_encoding::BASE64URL_NOPAD;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The prefix of every address.
pub const ROOT: &str = "/v1/downloads/";
/// Versioned encryption context. Cannot collide with stored values, whose context is a key starting with a slash.
const PURPOSE: &str = "download ticket v1";
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_');

/// Identifies a download and the caller who requested it.
#[derive(Serialize, Deserialize)]
pub struct Ticket {
    key: [u8; 32],
    caller: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    device: Option<[u8; 32]>,
    expires_us: u64,
    pub(crate) target: Target,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Target {
    File { path: String, version: String, raw: bool, inline: bool },
    Zip { folder: String, selection: Option<SelectionId> },
}

impl Ticket {
    pub(crate) fn new(caller: &Caller, target: Target, expires_us: u64) -> Self {
        Self {
            key: caller.key.0,
            caller: caller.name.clone(),
            device: caller.device.map(|key| key.0),
            expires_us,
            target,
        }
    }

    /// The caller whose token and grants authorize the download.
    pub fn caller(&self) -> Caller {
        Caller {
            key: PublicKey(self.key),
            name: self.caller.clone(),
            device: self.device.map(PublicKey),
        }
    }

    /// The name under which a browser saves the download, percent-encoded.
    pub fn encoded_name(&self) -> String {
        let name = match &self.target {
            Target::File { path, .. } => last_part(path).to_owned(),
            Target::Zip { folder, .. } => format!("{}.zip", last_part(folder)),
        };
        utf8_percent_encode(&portable(&name), ENCODED).to_string()
    }

    pub(crate) async fn address(&self, capsules: &Capsules) -> Result<String> {
        let sealed = capsules.keyring.seal_bytes(PURPOSE, &json::encode(self)).await?;
        Ok(format!("{ROOT}{}/{}", BASE64URL_NOPAD.encode(&sealed), self.encoded_name()))
    }

    /// Decrypts a ticket without contacting other members, since the request is unauthenticated.
    pub(crate) async fn read(capsules: &Arc<Capsules>, address: &str, now_us: u64) -> Result<Self> {
        let parts = address.strip_prefix(ROOT).and_then(|rest| rest.split_once('/'));
        let (text, _name) = parts.ok_or_else(unknown)?;
        let sealed = BASE64URL_NOPAD.decode(text.as_bytes()).map_err(|_| unknown())?;
        let plain = capsules.inspect(Freshness::Local, move |capsules, view| {
            capsules.keyring.unseal_value(view, PURPOSE, &sealed)?.ok_or_else(unknown)
        });
        let ticket: Self = serde_json::from_slice(&plain.await?).map_err(|_| unknown())?;
        if ticket.expires_us <= now_us {
            return Err(Error::denied("download address: has expired; start the download again"));
        }
        Ok(ticket)
    }
}

fn last_part(path: &str) -> &str {
    path.rsplit('/').find(|part| !part.is_empty()).unwrap_or("files")
}

fn unknown() -> Error {
    Error::denied(
        "download address: is incomplete, or belongs to another realm; start the download again",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_test_host::{OWNER, TestHost, context};

    #[tokio::test]
    async fn an_address_expires() {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.capsules();
        let caller = context(&node.realm, OWNER).caller;
        let target = Target::Zip { folder: "/".into(), selection: None };
        let address = Ticket::new(&caller, target, 100).address(&capsules).await.unwrap();
        assert_eq!(Ticket::read(&capsules, &address, 99).await.unwrap().caller(), caller);
        let error = Ticket::read(&capsules, &address, 100).await.err().unwrap();
        assert!(error.message.contains("has expired"), "{error}");
    }
}
