//! Caches membership changes since the token was created.
//!
//! An authenticated node lists the current members. They replace those in the token, so a client finds machines that
//! joined later, and stops trusting removed ones.

use althing_protocol::{Contact, Hash, check_address};
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The membership fields of a node's identity response.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Members {
    /// Empty if no member listens on the network.
    #[serde(default)]
    members: Vec<Member>,
    realm_url: Option<String>,
    authority_id: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Member {
    node: String,
    url: String,
}

impl Members {
    /// Returns a contact for each member, followed by one for the realm's URL and certificate authority.
    fn contacts(&self) -> Vec<Contact> {
        let members = self.members.iter().map(|member| (&member.url, &member.node));
        let realm = self.realm_url.as_ref().zip(self.authority_id.as_ref());
        let contact = |(url, key): (&String, &String)| {
            let address = url.strip_prefix("https://").filter(|it| check_address(it).is_ok())?;
            Some(Contact { address: address.to_owned(), key: key.parse().ok()? })
        };
        members.chain(realm).filter_map(contact).collect()
    }
}

/// The member cache file for one token. An unusable file is treated as missing.
#[derive(Clone, Debug)]
pub(crate) struct Memory(PathBuf);

impl Memory {
    pub(crate) fn new(dir: &Path, token: &str) -> Self {
        Self(dir.join(format!("{}.json", &Hash::of(token.as_bytes()).to_string()[..32])))
    }

    pub(crate) fn recall(&self) -> Option<Vec<Contact>> {
        let members: Members = serde_json::from_slice(&fs::read(&self.0).ok()?).ok()?;
        Some(members.contacts()).filter(|contacts| !contacts.is_empty())
    }

    pub(crate) fn keep(&self, members: &Members) {
        if !members.members.is_empty() && self.recall() != Some(members.contacts()) {
            let _ = self.write(members);
        }
    }

    fn write(&self, members: &Members) -> std::io::Result<()> {
        let dir = self.0.parent().unwrap_or(Path::new("."));
        fs::create_dir_all(dir)?;
        let file = tempfile::NamedTempFile::new_in(dir)?;
        serde_json::to_writer(&file, members)?;
        Ok(file.persist(&self.0).map(drop)?)
    }
}
