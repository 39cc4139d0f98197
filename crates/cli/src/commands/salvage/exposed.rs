//! Finds what the other side of a split had closed, and the realm still has open. A salvage deletes and revokes
//! nothing, so it must name these.

use crate::{
    commands::{members, names::Names, recover::paragraph},
    prelude::*,
};
use althing_capsules::limits::PAGE_ITEMS_MAX;
use althing_media::api::{CopiesInput, MEDIA_COPIES};
use althing_node::{
    Salvage,
    api::{
        TOKEN_LIST,
        realm::{GRANT_LIST, REALM_STATUS},
    },
};
use althing_protocol::PublicKey;
use serde::Serialize;
use std::collections::BTreeSet;

#[derive(Default, Serialize)]
pub(super) struct Exposed {
    /// Copies of the private photos that are open to others.
    open_copies: Vec<String>,
    /// The keys that have access here which they lacked on the other side.
    revoked: Vec<String>,
    /// The comparisons that failed or are incomplete, each with the reason.
    not_compared: Vec<String>,
}

impl Exposed {
    /// `shared` is the last entry that both sides have, and `private` the salvaged private files.
    pub(super) async fn find(
        remote: &Remote,
        other_side: &Salvage,
        shared: u64,
        private: &[String],
    ) -> Self {
        let mut exposed = Self::default();
        match revoked_keys(remote, other_side, shared).await {
            Ok(names) => exposed.revoked = names,
            Err(error) if error.kind == Kind::Denied => {
                exposed
                    .not_compared
                    .push("who has access: an owner must repeat the command".into());
            }
            Err(error) => exposed.not_compared.push(format!("who has access: {}", error.message)),
        }
        if let Err(error) = exposed.find_copies(remote, other_side, private).await {
            exposed.not_compared.push(format!("copies of private photos: {}", error.message));
        }
        exposed
    }

    /// Finds the copies of the `private` photos that lie outside the other side's private folders.
    async fn find_copies(
        &mut self,
        remote: &Remote,
        other_side: &Salvage,
        private: &[String],
    ) -> Result<()> {
        let mut copies = BTreeSet::new();
        let mut is_complete = true;
        for paths in private.chunks(PAGE_ITEMS_MAX) {
            let found = remote.send(MEDIA_COPIES, &CopiesInput { paths: paths.to_vec() }).await?;
            copies.extend(found.paths);
            is_complete &= found.complete;
        }
        self.open_copies = copies.into_iter().filter(|path| !other_side.is_private(path)).collect();
        if !is_complete {
            self.not_compared
                .push("copies of private photos: not all folders were searched".into());
        }
        Ok(())
    }

    /// Whether everything was compared, and nothing needs to be closed again.
    pub(super) fn is_settled(&self) -> bool {
        self.open_copies.is_empty() && self.revoked.is_empty() && self.not_compared.is_empty()
    }

    pub(super) fn shown(&self) -> String {
        paragraph(
            "That side had these photos in a private folder, but here they are open; hide them again",
            &self.open_copies,
        ) + &paragraph(
            "These have access that they lacked on that side; unless you gave it after the split, revoke it again",
            &self.revoked,
        ) + &paragraph("NOT compared with that side", &self.not_compared)
    }
}

/// Returns the names of the keys that have access here which they lacked on the other side.
async fn revoked_keys(remote: &Remote, other_side: &Salvage, shared: u64) -> Result<Vec<String>> {
    let mut keys = BTreeSet::<PublicKey>::new();
    for grant in remote.send(GRANT_LIST, &Nothing {}).await?.grants {
        let key = grant.subject.strip_prefix("key:").map(str::parse).transpose()?;
        keys.extend(key.filter(|key| other_side.has_revoked(grant.id, key, shared)));
    }
    // Most people have only a role, which does not say when it was given.
    let mut tokens = remote.send(TOKEN_LIST, &Nothing {}).await?.tokens;
    if has_joined_after(remote, shared).await? {
        // The other side cannot have known this machine's own tokens, whatever its clock says about their age.
        tokens.retain(|it| it.is_everywhere);
    }
    for token in tokens.into_iter().filter(|it| it.ends_us.is_some() && !it.has_ended) {
        let key = token.key.parse()?;
        if other_side.shuts_out(&key, token.created_us) {
            keys.insert(key);
        }
    }
    let names = Names::of(remote).await;
    Ok(keys.iter().map(|key| names.or_key(&key.to_string())).collect())
}

async fn has_joined_after(remote: &Remote, index: u64) -> Result<bool> {
    let me = remote.send(REALM_STATUS, &Nothing {}).await?.member;
    let list = members::list(remote, false).await?;
    Ok(list.members.iter().any(|member| member.id == me && member.joined > index))
}
